/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/seeds.h"

#include <string.h>

#include <torc/client.h>

#include "drivers/os.h"
#include "engine/base/address_book.h"

#define SEED_BYTES     256u
#define OTHERS_WAIT_NS 250000000u /* once a name has resolved */

void seeds_await(struct seeds *seeds, uint64_t until_ns)
{
    while (seeds->resolver != NULL && resolver_wait(seeds->resolver, until_ns))
        (void)seeds_collect(seeds);
}

/* Returns 0 if one of the names resolves. Slow look-ups of the others go on. */
static int look_up_all(struct seeds *seeds, char *error, size_t error_bytes)
{
    char why[ENDPOINT_ERROR_BYTES];
    bool any = false;
    if (seeds->count > 1)
        seeds_renew(seeds);
    for (uint32_t i = 0; seeds->resolver == NULL && i < seeds->count; i++)
        any |= endpoint_look_up(seeds->seed[i].name, ENDPOINT_BOTH, &seeds->seed[i].found);
    while (!any && seeds->resolver != NULL && resolver_wait(seeds->resolver, INT64_MAX))
        any = seeds_collect(seeds);
    const uint64_t until_ns = os_clock_ns(CLOCK_MONOTONIC) + OTHERS_WAIT_NS;
    seeds_await(seeds, until_ns);
    if (!any || os_clock_ns(CLOCK_MONOTONIC) < until_ns) /* all look-ups have ended */
        seeds_end(seeds);
    if (any)
        return 0;
    endpoint_not_found(&seeds->seed[0].found, why);
    return FAIL_WITH(-TORC_EINVAL, error, error_bytes, "seed \"%s\": %s", seeds->seed[0].name, why);
}

int seeds_read(const char *text, struct seeds *seeds, char *error, size_t error_bytes)
{
    bool has_address = false;
    *seeds = (struct seeds){0};
    do {
        char one[SEED_BYTES], why[ENDPOINT_ERROR_BYTES];
        struct endpoint endpoint;
        text += strspn(text, " ");
        const size_t length = strcspn(text, ",");
        if (length >= sizeof one || seeds->count == SEEDS_MAX)
            return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
                "at most %u seeds, each shorter than %u characters", SEEDS_MAX, SEED_BYTES);
        memcpy(one, text, length);
        one[length] = 0;
        if (!endpoint_parse(one, ENDPOINT_OF_NODE, &endpoint, why))
            return FAIL_WITH(-TORC_EINVAL, error, error_bytes, "seed \"%s\": %s", one, why);
        struct seed *seed = &seeds->seed[seeds->count++];
        seed->port = endpoint.address.port != 0 ? endpoint.address.port : TORC_PORT_DEFAULT;
        memcpy(seed->name, endpoint.name, sizeof seed->name);
        seed->found.count = seed->name[0] == 0;
        seed->found.at[0] = (struct endpoint_ip){endpoint.address.ip, endpoint.ipv6};
        has_address |= seed->name[0] == 0;
        text += length;
    } while (*text++ != 0);
    return has_address ? 0 : look_up_all(seeds, error, error_bytes);
}

uint32_t seeds_list(const struct seeds *seeds, struct torc_addr out[SEEDS_MAX])
{
    uint32_t count = 0;
    for (uint32_t turn = 0; turn < ENDPOINT_FOUND_MAX; turn++) {
        for (uint32_t i = 0; i < seeds->count && count < SEEDS_MAX; i++) {
            const struct seed *seed = &seeds->seed[i];
            const struct torc_addr address = {seed->found.at[turn].ip, seed->port};
            bool is_new = turn < seed->found.count;
            for (uint32_t j = 0; j < count; j++)
                is_new &= !address_equals(out[j], address);
            if (!is_new)
                continue;
            address_book_add(address, &seed->found.at[turn].ipv6);
            out[count++] = address;
        }
    }
    return count;
}

void seeds_renew(struct seeds *seeds)
{
    for (uint32_t i = 0; i < seeds->count; i++) {
        if (seeds->seed[i].name[0] == 0)
            continue;
        if (seeds->resolver == NULL)
            seeds->resolver = resolver_start(seeds->count, ENDPOINT_BOTH);
        if (seeds->resolver != NULL)
            resolver_ask(seeds->resolver, i, seeds->seed[i].name);
    }
}

bool seeds_collect(struct seeds *seeds)
{
    struct endpoint_found found;
    bool has_changed = false;
    for (uint32_t i = 0; seeds->resolver != NULL && i < seeds->count; i++) {
        if (!resolver_answer(seeds->resolver, i, &found))
            continue;
        seeds->seed[i].found.error = found.error;
        if (found.count == 0)
            continue;
        has_changed |= memcmp(&found, &seeds->seed[i].found, sizeof found) != 0;
        seeds->seed[i].found = found;
    }
    return has_changed;
}

void seeds_end(struct seeds *seeds)
{
    resolver_end(seeds->resolver);
    seeds->resolver = NULL;
}
