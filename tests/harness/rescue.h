/* SPDX-License-Identifier: BSD-3-Clause
 *
 * An operator who recovers a simulated cluster, with the packets of `torc cluster recover`.
 */
#ifndef TESTS_HARNESS_RESCUE_H
#define TESTS_HARNESS_RESCUE_H

#include "tests/harness/world.h"

struct rescue;

struct rescue_report {
    bool is_ready;
    unsigned node;         /* that wrote it; 0: none answered */
    unsigned lost, silent; /* bit `id` of each member that counts as lost; that did not answer */
    uint32_t number;
    uint64_t incarnation;
    uint64_t safe_ns;                       /* by the world's clock; 0: not known */
    unsigned served, on_disk, without_data; /* partitions */
    char why[WIRE_ANSWER_TEXT];             /* of a refusal */
};

/* Takes the address of that client. */
struct rescue *rescue_create(
    struct world *world, const struct world_config *config, unsigned client);
void rescue_destroy(struct rescue *rescue);

/* Asks that node, and then the one with the newest state. The world goes on meanwhile. */
struct rescue_report rescue_ask(struct rescue *rescue, unsigned id);
/* Begins to tell the report's node to carry it out. */
void rescue_accept(struct rescue *rescue, const struct rescue_report *report);
/* True once that has an answer, or has timed out. */
bool rescue_has_ended(const struct rescue *rescue);
/* Waits for that. */
enum torc_status rescue_wait(struct rescue *rescue);

#endif
