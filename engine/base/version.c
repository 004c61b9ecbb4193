/* SPDX-License-Identifier: BSD-3-Clause */
#include <torc/version.h>

const char *torc_version(void)
{
    return TORC_VERSION;
}

uint32_t torc_version_number(void)
{
    return TORC_VERSION_NUMBER;
}
