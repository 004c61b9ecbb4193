/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Gives the client's seeds to its core, and looks their names up again while no node answers.
 */
#include <string.h>

#include "drivers/net/socket/socket_address.h"
#include "drivers/os.h"
#include "engine/base/address_book.h"
#include "lib/client/client_host.h"
#include "lib/client/port.h"

#define LOST_NS  100000000u  /* without a node, before the first look-up */
#define RENEW_NS 1000000000u /* between two look-ups */

static_assert(SEEDS_MAX == CLIENT_SEEDS_MAX, "the core takes all seeds");

/* Lists the seeds that the client's port can reach. False if there is none. */
static bool list_seeds(struct torc_client *client)
{
    struct torc_addr all[SEEDS_MAX];
    const uint32_t count = seeds_list(&client->seeds, all);
    uint32_t taken = 0;
    for (uint32_t i = 0; i < count; i++)
        if (!ip_is_handle(all[i].ip) || ip_is_handle(client->local.ip))
            all[taken++] = all[i];
    if (taken == 0)
        return false;
    memcpy(client->config.seed, all, sizeof all[0] * taken);
    client->config.seeds = taken;
    return true;
}

int client_seeds_open(struct torc_client *client, const char *text,
    const struct torc_client_options *options, char *error, size_t error_bytes)
{
    struct torc_addr all[SEEDS_MAX];
    const struct ipv6 any = {0};
    const int status = seeds_read(text, &client->seeds, error, error_bytes);
    if (status != 0)
        return status;
    const uint32_t count = seeds_list(&client->seeds, all);
    uint32_t ipv6 = 0;
    for (uint32_t i = 0; i < count; i++)
        ipv6 += ip_is_handle(all[i].ip);
    if (ipv6 > 0 && client->local.ip == 0 && client->net == NULL && options->net == NULL &&
        !port_has_queues(options->port)) {
        client->local.ip = ipv6_handle(&any); /* such a socket takes both families */
        address_book_add(client->local, &any);
        address_book_add((struct torc_addr){.ip = client->local.ip}, &any);
        if (ipv6 < count && socket_try_route(client->local.ip, (struct torc_addr){0}) != 0)
            client->local.ip = 0; /* this kernel has no IPv6 */
    }
    if (list_seeds(client))
        return 0;
    return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
        "the seeds have IPv6 addresses, which need the driver socket, and no local IPv4 address");
}

void client_seeds_replace(struct torc_client *client, const char *text)
{
    struct seeds seeds;
    char unread[ENDPOINT_ERROR_BYTES];
    if (seeds_read(text, &seeds, unread, sizeof unread) != 0)
        return;
    seeds_end(&client->seeds);
    client->seeds = seeds;
    if (list_seeds(client))
        client_core_seeds(client->core, client->config.seed, client->config.seeds);
}

void client_seeds_follow(struct torc_client *client, uint64_t now_ns)
{
    client->seeds_ns = now_ns + LOST_NS;
    if (seeds_collect(&client->seeds) && list_seeds(client))
        client_core_seeds(client->core, client->config.seed, client->config.seeds);
    if (!client_core_is_lost(client->core)) {
        client->renew_ns = 0;
    } else if (client->renew_ns == 0) {
        client->renew_ns = now_ns + LOST_NS;
    } else if (now_ns >= client->renew_ns) {
        client->renew_ns = now_ns + RENEW_NS;
        seeds_renew(&client->seeds);
    }
}

int torc_address_read(const char *text, struct torc_addr *address, char *error, size_t error_bytes)
{
    char why[ENDPOINT_ERROR_BYTES] = "no address was given";
    struct endpoint endpoint;
    if (text == NULL || address == NULL || !endpoint_read(text, ENDPOINT_OF_NODE, &endpoint, why))
        return FAIL_WITH(-TORC_EINVAL, error, error != NULL ? error_bytes : 0, "%s", why);
    *address = endpoint.address;
    if (address->port == 0)
        address->port = TORC_PORT_DEFAULT;
    return 0;
}

char *torc_address_text(struct torc_addr address, char text[TORC_ADDRESS_TEXT_BYTES])
{
    static_assert(sizeof(struct address_text) <= TORC_ADDRESS_TEXT_BYTES, "it fits");
    snprintf(text, TORC_ADDRESS_TEXT_BYTES, ADDRESS_FORMAT, ADDRESS_PARTS(address));
    return text;
}
