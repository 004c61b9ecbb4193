/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The steps of thousands of chains in one command, from level 6 on. When a member returns, its
 * chains all take the same step, or nearly so. A BATCH therefore stores its first step in full, and
 * then for each step, as a stream of bits:
 *
 *   - how many places it lies after the step before, in Elias's gamma code: one bit for the next;
 *   - each field's exclusive or with the first step, in the width that the command names. A field
 *     that is equal in all steps takes no bits.
 *
 * A batch has no rules of its own. It is unpacked into STEPS, LOGS or ORDER, which are applied.
 *
 * Context: pure functions; any thread.
 */
#ifndef CLUSTER_BATCH_H
#define CLUSTER_BATCH_H

#include "engine/cluster/state.h"

struct batch_step {
    uint16_t place;
    uint8_t type; /* enum command_step_type; ORDER: enum command_order_what */
    uint8_t worker;
    uint16_t slot;
    uint64_t value; /* LOGS: the last entry; ORDER: batch_order_number */
};

/* A position in a batch's stream. All zeros is its beginning. */
struct batch_cursor {
    uint32_t bit;
    uint16_t steps; /* that lie before it */
    uint16_t place; /* the one after that of the last step */
};

/* Appends a step, best by rising place. The batch begins as zeros, and the caller sets `epoch` and
 * `of`. Returns false, and changes nothing, if the step does not fit. */
bool batch_add(struct command_batch *batch, struct batch_cursor *end, struct batch_step step);

/* Reads the next step. False: there is none, or the stream ends within it. */
bool batch_unpack_next(
    const struct command_batch *batch, struct batch_cursor *at, struct batch_step *step);

/* For command_sound, which has checked the head. */
bool batch_is_sound(const struct command_batch *batch);

/* Numbers the permutations that struct command_reorder has in `from`: 0 to 5 for three members. */
uint64_t batch_order_number(const uint8_t *from, unsigned length);
void batch_order_from(uint64_t number, uint8_t *from, unsigned length);

/* ---- state_batch.c ---- */

/* The most steps of one STEPS, LOGS or ORDER. */
unsigned batch_unpacked_max(enum command_type of);

/* Writes the next steps as a command of type `of`, with the chain epochs of the state. Returns
 * false if none are left. */
bool batch_unpack(const struct state *state, const struct command_batch *batch,
    struct batch_cursor *at, uint8_t command[COMMAND_BYTES]);

#endif
