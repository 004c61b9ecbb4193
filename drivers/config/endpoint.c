/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/endpoint.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/os.h"
#include "engine/base/address_book.h"
#include "engine/ring/naming.h"

static bool refuse(char error[ENDPOINT_ERROR_BYTES], const char *why)
{
    return FAIL_WITH(false, error, ENDPOINT_ERROR_BYTES, "%s", why);
}

/* True if the last label is a number. No host name ends so (RFC 1123, 2.1): an address was meant.
 */
static bool is_numeric(const char *host)
{
    const char *dot = strrchr(host, '.');
    const char *last = dot != NULL ? dot + 1 : host;
    return *last != 0 && last[strspn(last, "0123456789")] == 0;
}

static bool is_name(const char *host)
{
    const char *at = host;
    while (ring_name_takes(*at))
        at++;
    return at != host && *at == 0 && *host != '.' && strstr(host, "..") == NULL;
}

static bool is_of_host(const struct endpoint_ip *at)
{
    return ipv6_fits(at->ip, &at->ipv6) && (ring_host_address(at->ip) || ring_host_ipv6(&at->ipv6));
}

/* ---- look-ups ---- */

static struct endpoint_ip ip_of(const struct sockaddr *address)
{
    struct endpoint_ip at = {0};
    if (address->sa_family == AF_INET) {
        at.ip = ntohl(((const struct sockaddr_in *)(const void *)address)->sin_addr.s_addr);
    } else if (address->sa_family == AF_INET6) {
        memcpy(&at.ipv6, &((const struct sockaddr_in6 *)(const void *)address)->sin6_addr,
            sizeof at.ipv6);
        at.ip = ipv6_handle(&at.ipv6);
    }
    return at;
}

static int compare_ips(const void *one, const void *other)
{
    const struct endpoint_ip *a = one, *b = other;
    const int by_loopback = endpoint_is_loopback(a->ip) - endpoint_is_loopback(b->ip);
    const int by_bytes = memcmp(&a->ipv6, &b->ipv6, sizeof a->ipv6);
    if (by_loopback != 0 || by_bytes != 0)
        return by_loopback != 0 ? by_loopback : by_bytes;
    return (a->ip > b->ip) - (a->ip < b->ip);
}

static void look_up_in(const char *name, int family, struct endpoint_found *found)
{
    const struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_DGRAM};
    struct addrinfo *list = NULL;
    found->error = getaddrinfo(name, NULL, &hints, &list);
    if (found->error != 0)
        return;
    uint32_t room[2] = {ENDPOINT_FOUND_MAX, ENDPOINT_FOUND_MAX}; /* for IPv4, and for IPv6 */
    for (const struct addrinfo *i = list; i != NULL; i = i->ai_next)
        room[i->ai_family != AF_INET6] = ENDPOINT_FOUND_MAX / 2; /* the other family shares it */
    for (const struct addrinfo *i = list; i != NULL; i = i->ai_next) {
        const struct endpoint_ip at = ip_of(i->ai_addr);
        uint32_t *left = &room[i->ai_family == AF_INET6];
        bool is_new = *left > 0 && is_of_host(&at);
        for (uint32_t j = 0; j < found->count; j++)
            is_new &= found->at[j].ip != at.ip;
        if (is_new)
            found->at[found->count++] = at;
        *left -= is_new;
    }
    freeaddrinfo(list);
    qsort(found->at, found->count, sizeof found->at[0], compare_ips);
}

bool endpoint_look_up(const char *name, enum endpoint_family family, struct endpoint_found *found)
{
    *found = (struct endpoint_found){0};
    if (family != ENDPOINT_IPV6)
        look_up_in(name, family == ENDPOINT_BOTH ? AF_UNSPEC : AF_INET, found);
    /* A name server that did not answer is not awaited twice. */
    if (family == ENDPOINT_IPV6 ||
        (family == ENDPOINT_EITHER && found->count == 0 && found->error != EAI_AGAIN))
        look_up_in(name, AF_INET6, found);
    return found->count > 0;
}

void endpoint_not_found(const struct endpoint_found *found, char error[ENDPOINT_ERROR_BYTES])
{
    snprintf(error, ENDPOINT_ERROR_BYTES,
        "this machine cannot resolve the name (%s); write the address, or correct DNS or "
        "/etc/hosts",
        found->error != 0 ? gai_strerror(found->error) : "it has no address of a host");
}

/* ---- texts ---- */

static bool read_port(const char *text, uint16_t *port)
{
    char *end = NULL;
    const unsigned long value = strtoul(text, &end, 10);
    *port = (uint16_t)value;
    return *text >= '0' && *text <= '9' && *end == 0 && value >= 1 && value <= UINT16_MAX;
}

/* Finds the host in "HOST", "HOST:PORT", "[HOST]", "[HOST]:PORT", or a bare IPv6 address. Returns
 * what follows it; NULL if the bracket is not closed. */
static const char *split(const char *text, const char **host, size_t *length)
{
    *host = text + (*text == '[');
    if (*text == '[') {
        *length = strcspn(*host, "]");
        return (*host)[*length] == ']' ? *host + *length + 1 : NULL;
    }
    *length = strchr(text, ':') != strrchr(text, ':') ? strlen(text) : strcspn(text, ":");
    return text + *length;
}

static bool parse_ipv6(
    const char *host, struct endpoint *endpoint, char error[ENDPOINT_ERROR_BYTES])
{
    if (strchr(host, '%') != NULL)
        return refuse(error, "a link-local address; write a global or unique local IPv6 address");
    if (inet_pton(AF_INET6, host, &endpoint->ipv6) != 1)
        return refuse(error, "not an IPv6 address, such as 2001:db8::1 or [2001:db8::1]:7400");
    endpoint->address.ip = ipv6_handle(&endpoint->ipv6);
    endpoint->is_any = ipv6_equals(&endpoint->ipv6, &(struct ipv6){0});
    address_book_add(endpoint->address, &endpoint->ipv6);
    return true;
}

bool endpoint_parse(const char *text, enum endpoint_use use, struct endpoint *endpoint,
    char error[ENDPOINT_ERROR_BYTES])
{
    char host[ENDPOINT_NAME_BYTES];
    struct in_addr literal;
    const char *begin;
    size_t length;
    const char *rest = split(text, &begin, &length);
    *endpoint = (struct endpoint){0};
    if (strstr(text, "://") != NULL)
        return refuse(error, "a URL; write ADDRESS or ADDRESS:PORT");
    if (rest == NULL)
        return refuse(error, "the ] is missing; write [ADDRESS] or [ADDRESS]:PORT");
    if (*rest != 0 && (*rest != ':' || !read_port(rest + 1, &endpoint->address.port)))
        return refuse(error, "the port must be a number from 1 to 65535");
    if (length == 0 || length >= sizeof host)
        return refuse(error, "the address is missing; write ADDRESS or ADDRESS:PORT");
    memcpy(host, begin, length);
    host[length] = 0;
    if (*text == '[' || strchr(host, ':') != NULL) {
        if (!parse_ipv6(host, endpoint, error))
            return false;
    } else if (inet_pton(AF_INET, host, &literal) == 1) {
        endpoint->address.ip = ntohl(literal.s_addr);
        endpoint->is_any = endpoint->address.ip == 0;
    } else if (!is_name(host) || is_numeric(host)) {
        return refuse(error, "neither an IP address, such as 10.0.0.1, nor a host name");
    } else {
        memcpy(endpoint->name, host, length + 1);
        return true;
    }
    if (is_of_host(&(struct endpoint_ip){endpoint->address.ip, endpoint->ipv6}) ||
        (endpoint->is_any && use == ENDPOINT_TO_BIND))
        return true;
    return refuse(error, strchr(host, ':') != NULL
                             ? "not the address of a host: ::, multicast, link-local and "
                               "IPv4-mapped addresses are not allowed"
                             : "not the address of a host: 0.x.x.x, multicast and broadcast "
                               "addresses are not allowed");
}

bool endpoint_read(const char *text, enum endpoint_use use, struct endpoint *endpoint,
    char error[ENDPOINT_ERROR_BYTES])
{
    struct endpoint_found found;
    if (!endpoint_parse(text, use, endpoint, error))
        return false;
    if (endpoint->name[0] == 0)
        return true;
    if (!endpoint_look_up(endpoint->name, ENDPOINT_EITHER, &found)) {
        endpoint_not_found(&found, error);
        return false;
    }
    for (uint32_t i = 0; i < found.count; i++)
        address_book_add(
            (struct torc_addr){found.at[i].ip, endpoint->address.port}, &found.at[i].ipv6);
    endpoint->address.ip = found.at[0].ip;
    endpoint->ipv6 = found.at[0].ipv6;
    if (found.count == 1)
        return true;
    return FAIL_WITH(false, error, ENDPOINT_ERROR_BYTES,
        "the name resolves to several addresses, such as %s and %s; write the address that the "
        "node listens on",
        address_text((struct torc_addr){.ip = found.at[0].ip}).text,
        address_text((struct torc_addr){.ip = found.at[1].ip}).text);
}
