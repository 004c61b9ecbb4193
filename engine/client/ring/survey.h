/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Checks a client's first ring against the seeds that it does not list (survey.c).
 */
#ifndef CLIENT_RING_SURVEY_H
#define CLIENT_RING_SURVEY_H

#include <stdbool.h>
#include <stdint.h>

struct client_core;
struct ring;
struct wire_chunk;

struct client_survey {
    const struct ring *ring; /* that waits for the answers; NULL: no survey is under way */
    uint64_t ends_ns;
    uint32_t awaited; /* bitmap of seeds */
    bool is_contested;
};

enum client_survey_result { CLIENT_SURVEY_WAITS, CLIENT_SURVEY_ACCEPTS, CLIENT_SURVEY_REFUSES };

/* Call it for a ring that would be the client's first, and again in each step while it waits. */
enum client_survey_result client_survey_step(struct client_core *core, const struct ring *ring);
/* True if the CHUNK of that number answers a question of the survey. */
bool client_survey_chunk(struct client_core *core, uint64_t number, const struct wire_chunk *chunk);

/* history.c: true if a node with that epoch and generation has another history than `own`. */
bool client_history_differs(const struct ring *own, uint64_t epoch, uint32_t generation);

#endif
