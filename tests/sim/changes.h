/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a command of the cluster changed, as lines of the story (--trace).
 */
#ifndef TESTS_SIM_CHANGES_H
#define TESTS_SIM_CHANGES_H

#include <stdio.h>

#include "engine/cluster/state.h"

/* The state before a command. Places that the command adds have zeroed chains. */
struct changes_before {
    const struct state_member *member; /* [slots] */
    const struct state_chain *chain;   /* [places] */
};

/* Prints one line with the command's type, and the members and chains that it changed. */
void changes_tell(FILE *out, uint64_t at_us, uint8_t command, const struct changes_before *before,
    const struct state *state);

/* Prints a chain, for example "p7 1 2(leaves) 3(joins)". */
void changes_tell_chain(FILE *out, const struct state *state, uint32_t place);

#endif
