/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/endpoint.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/os.h"
#include "engine/ring/naming.h"

#define HOST_BYTES 256u /* RFC 1035: a name has at most 253 characters */

static bool refuse(char error[ENDPOINT_ERROR_BYTES], const char *why)
{
    return FAIL_WITH(false, error, ENDPOINT_ERROR_BYTES, "%s", why);
}

/* "::1", "[::1]:7400", "fe80::1%eth0" */
static bool is_ipv6(const char *text)
{
    char plain[HOST_BYTES];
    struct in6_addr address;
    if (*text == '[')
        return true;
    snprintf(plain, sizeof plain, "%.*s", (int)strcspn(text, "%"), text);
    return inet_pton(AF_INET6, plain, &address) == 1;
}

/* True if the last label is a number. No host name ends so (RFC 1123, 2.1): an address was meant.
 */
static bool is_numeric(const char *host)
{
    const char *dot = strrchr(host, '.');
    const char *last = dot != NULL ? dot + 1 : host;
    return last[strspn(last, "0123456789")] == 0;
}

static bool is_name(const char *host)
{
    const char *at = host;
    while (ring_name_takes(*at))
        at++;
    return at != host && *at == 0 && *host != '.' && strstr(host, "..") == NULL;
}

static uint32_t ip_of(const struct addrinfo *found)
{
    return ntohl(((const struct sockaddr_in *)(const void *)found->ai_addr)->sin_addr.s_addr);
}

static bool look_up(
    const char *host, enum endpoint_use use, uint32_t *ip, char error[ENDPOINT_ERROR_BYTES])
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found = NULL;
    const int result = getaddrinfo(host, NULL, &hints, &found);
    if (result != 0) {
        snprintf(error, ENDPOINT_ERROR_BYTES,
            "this machine cannot resolve the name to an IPv4 address (%s); write the address, or "
            "correct DNS or /etc/hosts",
            gai_strerror(result));
        return false;
    }
    *ip = ip_of(found);
    uint32_t other = *ip;
    for (const struct addrinfo *next = found; next != NULL && other == *ip; next = next->ai_next)
        other = ip_of(next);
    freeaddrinfo(found);
    if (use == ENDPOINT_OF_SEED || other == *ip)
        return true;
    const struct in_addr first = {htonl(*ip)}, second = {htonl(other)};
    char text[2][INET_ADDRSTRLEN];
    snprintf(error, ENDPOINT_ERROR_BYTES,
        "the name resolves to several addresses, such as %s and %s; write the address that the "
        "node listens on",
        inet_ntop(AF_INET, &first, text[0], sizeof text[0]),
        inet_ntop(AF_INET, &second, text[1], sizeof text[1]));
    return false;
}

static bool read_port(const char *text, uint16_t *port)
{
    char *end = NULL;
    const unsigned long value = strtoul(text, &end, 10);
    *port = (uint16_t)value;
    return *text >= '0' && *text <= '9' && *end == 0 && value >= 1 && value <= UINT16_MAX;
}

bool endpoint_read(const char *text, enum endpoint_use use, struct endpoint *endpoint,
    char error[ENDPOINT_ERROR_BYTES])
{
    char host[HOST_BYTES];
    struct in_addr literal;
    const size_t length = strcspn(text, ":");
    *endpoint = (struct endpoint){0};
    if (strstr(text, "://") != NULL)
        return refuse(error, "a URL; write ADDRESS or ADDRESS:PORT");
    if (is_ipv6(text))
        return refuse(error, "an IPv6 address; torc supports only IPv4: write the IPv4 address");
    if (text[length] == ':' && !read_port(text + length + 1, &endpoint->address.port))
        return refuse(error, "the port must be a number from 1 to 65535");
    if (length == 0 || length >= sizeof host)
        return refuse(error, "the address is missing; write ADDRESS or ADDRESS:PORT");
    memcpy(host, text, length);
    host[length] = 0;
    if (inet_pton(AF_INET, host, &literal) == 1) {
        endpoint->address.ip = ntohl(literal.s_addr);
    } else if (!is_name(host) || is_numeric(host)) {
        return refuse(error, "neither an IPv4 address, such as 10.0.0.1, nor a host name");
    } else {
        endpoint->is_named = true;
        if (!look_up(host, use, &endpoint->address.ip, error))
            return false;
    }
    if (ring_host_address(endpoint->address.ip))
        return true;
    return refuse(error,
        "not the address of a host: 0.x.x.x, multicast and broadcast addresses are not allowed");
}
