/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A resolver for the unit tests: it replaces getaddrinfo, knows these names alone, and asks nobody.
 */
#include "tests/unit/drivers/config/host_names.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/net/socket/socket_address.h"

pthread_mutex_t host_names_silence = PTHREAD_MUTEX_INITIALIZER;

static const struct {
    const char *name, *address;
} host_names[] = {
    {"db1", "10.0.0.1"},
    {"db1.example", "10.0.0.1"},
    {"many", "10.0.0.1"},
    {"many", "10.0.0.2"},
    {"myself", "127.0.1.1"}, /* as Debian writes a host's own name to /etc/hosts */
    {"localhost", "127.0.0.1"},
    {"localhost", "::1"},
    {"six", "2001:db8::6"},
    {"slow", "10.0.0.7"},
};

int getaddrinfo(
    const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    struct addrinfo **next = found;
    *found = NULL;
    if (strcmp(name, "slow") == 0) {
        pthread_mutex_lock(&host_names_silence);
        pthread_mutex_unlock(&host_names_silence);
    }
    for (size_t i = 0; i < sizeof host_names / sizeof host_names[0]; i++) {
        const int family = strchr(host_names[i].address, ':') != NULL ? AF_INET6 : AF_INET;
        if (strcmp(host_names[i].name, name) != 0 ||
            (family != hints->ai_family && hints->ai_family != AF_UNSPEC))
            continue;
        struct addrinfo *one = calloc(1, sizeof *one);
        union socket_address *address = calloc(1, sizeof *address);
        if (one == NULL || address == NULL)
            abort();
        address->any.sa_family = (sa_family_t)family;
        inet_pton(family, host_names[i].address,
            family == AF_INET6 ? (void *)&address->v6.sin6_addr : (void *)&address->v4.sin_addr);
        one->ai_family = family;
        one->ai_addr = &address->any;
        one->ai_addrlen = sizeof *address;
        *next = one;
        next = &one->ai_next;
    }
    (void)service;
    return *found != NULL ? 0 : EAI_NONAME;
}

void freeaddrinfo(struct addrinfo *found)
{
    while (found != NULL) {
        struct addrinfo *next = found->ai_next;
        free(found->ai_addr);
        free(found);
        found = next;
    }
}
