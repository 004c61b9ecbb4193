/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Chooses the address of the node on this machine, and checks it. No packet is sent.
 */
#include <errno.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/base/address_book.h"
#include "tools/cli/server/server.h"

static void host_of(struct torc_addr address, char host[ENDPOINT_NAME_BYTES])
{
    const struct address_text written = address_text(address);
    const bool has_brackets = written.text[0] == '[';
    snprintf(host, ENDPOINT_NAME_BYTES, "%s", written.text + has_brackets);
    host[strcspn(host, has_brackets ? "]" : ":")] = 0;
}

void own_address_set(struct server_entry *entry, struct torc_addr address)
{
    entry->member.address = address;
    host_of(address, entry->host);
}

enum socket_end { OWN_END, OTHER_END };

/* Returns a UDP socket that has the address at that end, or a negative errno. */
static int socket_at(const char *host, uint16_t port_number, enum socket_end end)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICHOST};
    char port[8];
    struct addrinfo *at;
    snprintf(port, sizeof port, "%u", port_number);
    if (getaddrinfo(host, port, &hints, &at) != 0)
        return -EADDRNOTAVAIL;
    const int fd = socket(at->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool is_set = fd >= 0 && (end == OWN_END ? bind(fd, at->ai_addr, at->ai_addrlen)
                                                   : connect(fd, at->ai_addr, at->ai_addrlen)) == 0;
    const int result = is_set ? fd : -errno;
    if (!is_set && fd >= 0)
        close(fd);
    freeaddrinfo(at);
    return result;
}

static int socket_with(struct torc_addr address, enum socket_end end)
{
    char host[ENDPOINT_NAME_BYTES];
    host_of(address, host);
    return socket_at(host, address.port, end);
}

/* Returns 0 or an errno. A forwarded address, or that of a card under DPDK, cannot be checked. */
static int try_to_listen(const struct server *server, struct torc_addr address)
{
    if (host_binds(&server->before) || server->before.driver->id == NET_DRIVER_DPDK)
        return 0;
    const int fd = socket_with(address, OWN_END);
    return fd >= 0 ? close(fd) : -fd;
}

int own_address_open(const struct server *server)
{
    const struct endpoint *bound = &server->before.bind;
    struct torc_addr address = server->self.member.address;
    if (host_binds(&server->before)) {
        address.ip = bound->address.ip;
        address.port = bound->address.port != 0 ? bound->address.port : address.port;
        address_book_add(address, &bound->ipv6);
    }
    char host[ENDPOINT_NAME_BYTES];
    host_of(bound->is_any ? server->self.member.address : address, host);
    const char *any = strchr(host, ':') != NULL ? "::" : "0.0.0.0";
    return socket_at(bound->is_any ? any : host, address.port, OWN_END);
}

/* Leaves out 127.0.0.1, where a node may wait, and addresses that cannot be used yet. */
static int open_each(uint16_t port, int fd[OWN_SOCKETS_MAX])
{
    struct ifaddrs *all;
    int count = 0, error = 0;
    if (getifaddrs(&all) != 0)
        return -errno;
    for (const struct ifaddrs *i = all; i != NULL && error == 0; i = i->ifa_next) {
        char host[ENDPOINT_NAME_BYTES];
        if (i->ifa_addr == NULL ||
            getnameinfo(i->ifa_addr, sizeof(struct sockaddr_in6), host, sizeof host, NULL, 0,
                NI_NUMERICHOST) != 0 ||
            strcmp(host, "127.0.0.1") == 0)
            continue;
        const int opened = count < OWN_SOCKETS_MAX ? socket_at(host, port, OWN_END) : -EMFILE;
        if (opened >= 0)
            fd[count++] = opened;
        else if (opened != -EADDRNOTAVAIL)
            error = opened;
    }
    freeifaddrs(all);
    while (error != 0 && count > 0)
        close(fd[--count]);
    return error != 0 ? error : count;
}

int own_address_open_all(const struct server *server, int fd[OWN_SOCKETS_MAX])
{
    const uint16_t port = server->before.member[server->before.self].address.port;
    fd[0] = socket_at("::", port, OWN_END); /* it gets IPv4 as well */
    if (fd[0] < 0)
        fd[0] = socket_at("0.0.0.0", port, OWN_END);
    return fd[0] >= 0 ? 1 : open_each(port, fd);
}

bool own_address_take(struct server *server, const char *text)
{
    char why[ENDPOINT_ERROR_BYTES];
    struct endpoint written, found;
    if (!endpoint_parse(text, ENDPOINT_OF_NODE, &written, why) ||
        !endpoint_read(text, ENDPOINT_OF_NODE, &found, why))
        return SERVER_FAIL(server, CLI_USAGE, "%s: %s", text, why);
    if (written.name[0] != 0 && endpoint_is_loopback(found.address.ip))
        return SERVER_FAIL(server, CLI_USAGE,
            "on this machine, %s resolves to loopback, which others cannot reach: give the address",
            text);
    if (found.address.port == 0)
        found.address.port = server->self.member.address.port;
    address_book_add(found.address, &found.ipv6);
    own_address_set(&server->self, found.address);
    if (written.name[0] != 0)
        memcpy(server->self.host, written.name, sizeof server->self.host);
    return true;
}

bool own_address_choose(struct server *server, struct torc_addr peer)
{
    const struct torc_addr own = server->self.member.address;
    if (own.ip != 0 && endpoint_family_of(own.ip) == endpoint_family_of(peer.ip) &&
        endpoint_is_loopback(own.ip) == endpoint_is_loopback(peer.ip) &&
        try_to_listen(server, own) != EADDRNOTAVAIL)
        return true;
    char host[ENDPOINT_NAME_BYTES];
    struct sockaddr_storage source;
    struct sockaddr *name = (struct sockaddr *)&source;
    socklen_t bytes = sizeof source;
    const int fd = socket_with(peer, OTHER_END);
    const bool is_found = fd >= 0 && getsockname(fd, name, &bytes) == 0 &&
                          getnameinfo(name, bytes, host, sizeof host, NULL, 0, NI_NUMERICHOST) == 0;
    if (fd >= 0)
        close(fd);
    if (!is_found)
        return SERVER_FAIL(server, CLI_USAGE, "this server's address is not known: give --address");
    return own_address_take(server, host);
}

bool own_address_check(struct server *server)
{
    const struct ring_member *self = &server->self.member;
    const struct ring_member *former = &server->before.member[server->before.self];
    const bool has_ports = server->own.is_running && address_equals(former->address, self->address);
    for (uint16_t i = has_ports ? former->workers : 0; i < self->workers; i++) {
        const struct torc_addr at = {self->address.ip, (uint16_t)(self->address.port + i)};
        const int error = try_to_listen(server, at);
        if (error == EADDRNOTAVAIL)
            return SERVER_FAIL(server, CLI_NO,
                "%s is not an address of this server: ip address lists them. If it is forwarded "
                "here, set net.bind first",
                server->self.host);
        if (error != 0)
            return SERVER_FAIL(server, CLI_NO, "the node could not listen at %s: %s",
                address_text(at).text, strerror(error));
    }
    return true;
}
