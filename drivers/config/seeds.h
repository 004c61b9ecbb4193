/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client's seeds: "ADDRESS[:PORT],...", where a name stands for all its addresses.
 *
 * Context: one thread at a time.
 */
#ifndef CONFIG_SEEDS_H
#define CONFIG_SEEDS_H

#include "drivers/config/resolver.h"

#define SEEDS_MAX 16u

struct seeds {
    uint32_t count;
    struct seed {
        uint16_t port;
        char name[ENDPOINT_NAME_BYTES]; /* "": an address */
        struct endpoint_found found;    /* by the last look-up that found any */
    } seed[SEEDS_MAX];
    struct resolver *resolver; /* NULL until the first seeds_renew that needs it */
};

/*
 * Reads a list. If it has only names, it waits until one resolves, and briefly for the others.
 * Returns 0, and then needs seeds_end; or -TORC_EINVAL with a line in `error`.
 */
int seeds_read(const char *text, struct seeds *seeds, char *error, size_t error_bytes);

/* Lists different addresses, of all seeds in turn. Returns their number. */
uint32_t seeds_list(const struct seeds *seeds, struct torc_addr out[SEEDS_MAX]);

/* Lets a thread look the names up again. Does not wait. */
void seeds_renew(struct seeds *seeds);
/* Takes what that thread has found. True if a name has other addresses now. */
bool seeds_collect(struct seeds *seeds);
/* The same, but waits for all look-ups, at most until `until_ns` of CLOCK_MONOTONIC. */
void seeds_await(struct seeds *seeds, uint64_t until_ns);
/* Ends that thread, or forgets the one of a parent process. */
void seeds_end(struct seeds *seeds);

#endif
