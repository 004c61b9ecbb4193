/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Checks a ring of unknown processes against the client's other seeds (survey.c).
 */
#ifndef CLIENT_RING_SURVEY_H
#define CLIENT_RING_SURVEY_H

#include <stdbool.h>
#include <stdint.h>

struct client_core;
struct ring;
struct wire_chunk;
struct wire_packet;

/* What a fetched ring is to the client, as far as the ring in use can tell. */
enum client_kinship {
    CLIENT_RING_UNWANTED,     /* older, too large, or of a stranger */
    CLIENT_RING_OWN,          /* the first ring, or a later one of the same cluster */
    CLIENT_RING_OF_SUCCESSOR, /* of another cluster, and the own one seems to be gone */
};

struct client_survey {
    struct ring *ring; /* that waits for the answers; NULL: no survey is under way */
    enum client_kinship kinship;
    uint64_t due_ns; /* of the next questions */
    uint64_t ends_ns;
    uint32_t awaited; /* bitmap of seeds */
    bool has_waited, is_contested;
};

enum client_survey_result { CLIENT_SURVEY_WAITS, CLIENT_SURVEY_ACCEPTS, CLIENT_SURVEY_REFUSES };

/* Call it for each ring that the client would take. */
void client_survey_begin(struct client_core *core, struct ring *ring, enum client_kinship kinship);
/* Call it right after that, and again in each step while it waits. */
enum client_survey_result client_survey_step(struct client_core *core);
/* True if the CHUNK answers a question of the survey. */
bool client_survey_chunk(
    struct client_core *core, const struct wire_packet *header, const struct wire_chunk *chunk);

/* history.c: true if a node with that epoch and generation has another history than `own`. */
bool client_history_differs(const struct ring *own, uint64_t epoch, uint32_t generation);

#endif
