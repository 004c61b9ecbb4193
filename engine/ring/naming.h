/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Valid names and addresses: one rule for configurations, for operators and for packets.
 *
 * Context: pure functions; any thread.
 */
#ifndef RING_NAMING_H
#define RING_NAMING_H

#include "engine/ring/ring.h"

/* Letters, digits, dots, hyphens and underscores: names stand in lines that programs read. */
static inline bool ring_name_takes(char letter)
{
    return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
           (letter >= '0' && letter <= '9') || letter == '.' || letter == '_' || letter == '-';
}

/* True for 1 to 31 of these characters and a final 0. Reads at most RING_NAME_BYTES. */
static inline bool ring_name_is_valid(const char *name)
{
    unsigned length = 0;
    while (length < RING_NAME_BYTES && ring_name_takes(name[length]))
        length++;
    return length > 0 && length < RING_NAME_BYTES && name[length] == 0;
}

/* True if a host can have the address: it is below the multicast range, and not 0.x.x.x. */
bool ring_host_address(uint32_t ip);
/* Likewise. A link-local address is none, since it means nothing without its interface. */
bool ring_host_ipv6(const struct ipv6 *ipv6);

/* Reads a rack: a number up to 65535, or a name, which is hashed to a number from 1024 on. */
bool ring_rack_read(const char *text, uint16_t *rack);

/*
 * What is wrong with a member that is to be added, in a sentence for the operator; NULL: nothing.
 * `name` has RING_NAME_BYTES, or ends before.
 */
const char *ring_naming_fault(
    const char *name, struct torc_addr address, const struct ipv6 *ipv6, uint32_t workers);

#endif
