/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Where a node is, as people write it: "10.0.0.1", "10.0.0.1:7400", "[2001:db8::1]:7400", "db1",
 * "db1.example:7400". For configuration files, options and the client's seeds alike.
 *
 * Context: any thread. A look-up takes as long as the system's resolver does.
 */
#ifndef CONFIG_ENDPOINT_H
#define CONFIG_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/base/address.h"

#define ENDPOINT_ERROR_BYTES 256u
#define ENDPOINT_NAME_BYTES  256u /* RFC 1035: a name has at most 253 characters */
#define ENDPOINT_FOUND_MAX   16u

/* Only an address to bind may be 0.0.0.0 or ::, which stand for all addresses of the machine. */
enum endpoint_use { ENDPOINT_OF_NODE, ENDPOINT_TO_BIND };

/* With ENDPOINT_EITHER, a name's IPv6 addresses count only if it has no IPv4 address. */
enum endpoint_family { ENDPOINT_EITHER, ENDPOINT_IPV4, ENDPOINT_IPV6, ENDPOINT_BOTH };

struct endpoint {
    struct torc_addr address; /* port 0: the text has none; ip 0: a name that is not looked up */
    struct ipv6 ipv6;
    bool is_any;                    /* 0.0.0.0 or :: */
    char name[ENDPOINT_NAME_BYTES]; /* "": the text is an address */
};

/* The addresses of a name, in a fixed order, with those of loopback last. */
struct endpoint_found {
    uint32_t count;
    int error; /* of getaddrinfo, if there is none */
    struct endpoint_ip {
        uint32_t ip;
        struct ipv6 ipv6;
    } at[ENDPOINT_FOUND_MAX];
};

/* Reads an endpoint without a look-up, and enters an IPv6 address into the address book. False with
 * what is wrong, as a sentence without a name or place, in `error`. */
bool endpoint_parse(const char *text, enum endpoint_use use, struct endpoint *endpoint,
    char error[ENDPOINT_ERROR_BYTES]);

/* Likewise, but a name is looked up, and must have one address. */
bool endpoint_read(const char *text, enum endpoint_use use, struct endpoint *endpoint,
    char error[ENDPOINT_ERROR_BYTES]);

/* Finds the addresses of a name that a host can have. False if there is none. */
bool endpoint_look_up(const char *name, enum endpoint_family family, struct endpoint_found *found);

/* Writes why a look-up found nothing, as endpoint_parse writes errors. */
void endpoint_not_found(const struct endpoint_found *found, char error[ENDPOINT_ERROR_BYTES]);

static inline enum endpoint_family endpoint_family_of(uint32_t ip)
{
    return ip_is_handle(ip) ? ENDPOINT_IPV6 : ENDPOINT_IPV4;
}

static inline bool endpoint_is_loopback(uint32_t ip)
{
    return ip >> 24 == 127 || ip == ipv6_handle(&(struct ipv6){.byte[15] = 1});
}

#endif
