/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/crypt/crypt.h"

bool crypt_create(struct torc_crypt *crypt, uint32_t places)
{
    return crypt_create_ipsec(crypt, places) || crypt_create_libcrypto(crypt, places);
}

static const struct crypt_library *library_of(const struct torc_crypt *crypt)
{
    return *(const struct crypt_library *const *)crypt->context;
}

void crypt_destroy(struct torc_crypt *crypt)
{
    if (crypt->context != NULL)
        library_of(crypt)->destroy(crypt->context);
    *crypt = (struct torc_crypt){0};
}

crypt_prefetch *crypt_prefetch_of(const struct torc_crypt *crypt)
{
    return library_of(crypt)->prefetch;
}

const char *crypt_name(const struct torc_crypt *crypt)
{
    return library_of(crypt)->name;
}
