/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/seal/hkdf.h"

#include <string.h>

#include "engine/base/assert.h"

void hkdf_extract(const struct torc_crypt *crypt, const void *salt, uint32_t salt_bytes,
    const void *secret, uint32_t secret_bytes, uint8_t prk[TORC_CRYPT_HASH_BYTES])
{
    static const uint8_t no_salt[TORC_CRYPT_HASH_BYTES];
    if (salt_bytes == 0)
        crypt->hmac(crypt->context, no_salt, sizeof no_salt, secret, secret_bytes, prk);
    else
        crypt->hmac(crypt->context, salt, salt_bytes, secret, secret_bytes, prk);
}

void hkdf_expand(const struct torc_crypt *crypt, const uint8_t prk[TORC_CRYPT_HASH_BYTES],
    const void *info, uint32_t info_bytes, uint8_t *key, uint32_t bytes)
{
    /* The last block, the info, and the number of the next block. */
    uint8_t text[TORC_CRYPT_HASH_BYTES + HKDF_INFO_BYTES_MAX + 1];
    uint8_t block[TORC_CRYPT_HASH_BYTES];
    uint32_t last = 0; /* bytes of the last block in `text` */
    TORC_ASSERT(info_bytes <= HKDF_INFO_BYTES_MAX && bytes <= 255 * sizeof block);
    for (uint8_t number = 1; bytes > 0; number++) {
        memcpy(text + last, info, info_bytes);
        text[last + info_bytes] = number;
        crypt->hmac(crypt->context, prk, TORC_CRYPT_HASH_BYTES, text, last + info_bytes + 1, block);
        const uint32_t part = bytes < sizeof block ? bytes : (uint32_t)sizeof block;
        memcpy(key, block, part);
        key += part;
        bytes -= part;
        memcpy(text, block, sizeof block);
        last = sizeof block;
    }
}
