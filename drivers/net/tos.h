/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The DSCP and ECN bits of the packets that this process sends. They come from the environment, so
 * that an operator can set them for any program with libtorc. Any thread.
 */
#ifndef NET_TOS_H
#define NET_TOS_H

#include <stdlib.h>
#include <string.h>

#include <torc/driver.h>

/* Sets *tos to the byte of the IP header. Returns NULL, or what is wrong. */
static inline const char *tos_read(uint8_t *tos)
{
    const char *dscp = getenv("TORC_DSCP"), *ecn = getenv("TORC_ECN");
    const unsigned long class = dscp != NULL ? strtoul(dscp, NULL, 10) : 0;
    const bool has_ecn = ecn == NULL || *ecn == 0 || strcmp(ecn, "on") == 0;
    *tos = (uint8_t)(class << 2 | (has_ecn ? TORC_ECN_CAPABLE : TORC_ECN_NONE));
    if (dscp != NULL && (class > 63 || dscp[strspn(dscp, "0123456789")] != 0))
        return "TORC_DSCP must be a number from 0 to 63";
    return has_ecn || strcmp(ecn, "off") == 0 ? NULL : "TORC_ECN must be on or off";
}

#endif
