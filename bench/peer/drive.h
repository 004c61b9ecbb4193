/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The stores that bench-drive can load. A store gets calls from the generator, and reports each
 * result to drive_ended. Any error ends the program.
 */
#ifndef BENCH_PEER_DRIVE_H
#define BENCH_PEER_DRIVE_H

#include "tools/load/generator.h"

struct drive_store {
    void (*open)(const struct load_plan *plan, uint32_t clients);
    load_submit submit;
    /* Sends what was submitted. Returns the ns after which it must be called again. */
    uint64_t (*send)(uint32_t client);
    void (*receive)(uint32_t tag);
};

extern const struct drive_store drive_torc, drive_resp;

/* The argument NAME=VALUE, or `otherwise`. */
const char *drive_text(const char *name, const char *otherwise);
double drive_number(const char *name, double otherwise);

/* The store's `receive` gets the tag whenever the descriptor is readable. -1: it must be polled. */
void drive_watch(int fd, uint32_t tag);
void drive_ended(void *call, const struct torc_result *answer);
void *drive_memory(size_t bytes);

#endif
