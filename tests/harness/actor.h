/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client in a world that runs lists of actions over any keys, as torc_client_act does.
 */
#ifndef TESTS_HARNESS_ACTOR_H
#define TESTS_HARNESS_ACTOR_H

#include "engine/client/tx/act.h"
#include "tests/harness/caller.h"
#include "tests/harness/doubts.h"

#define ACTOR_RESULTS_MAX 8u

struct actor {
    struct caller *caller; /* has the same core, for single operations */
    struct client_acts acts;
    bool settles; /* an unknown outcome is settled once, for another timeout */
    /* Of the last list. */
    bool has_ended;
    uint64_t took_ns;
    struct torc_acted acted;
    struct torc_done done[ACTOR_RESULTS_MAX]; /* the first results, without their bytes */
    char value[ACTOR_RESULTS_MAX][32];        /* the beginnings of their values */
};

struct actor *actor_create(struct world *world, unsigned client, uint16_t account);
/* The client stops without a word. */
void actor_destroy(struct actor *actor);

/* Fill in the deadline and the callback. */
void actor_begin(struct actor *actor, struct client_list_call call);
void actor_begin_list(struct actor *actor, const struct torc_action *action, size_t count);
/* Runs the world until the list has ended. Returns its status. */
enum torc_status actor_await(struct actor *actor);

/* These wait. */
enum torc_status actor_list(struct actor *actor, const struct torc_action *action, size_t count);
enum torc_status actor_end(struct actor *actor, struct client_ending_call call);

#endif
