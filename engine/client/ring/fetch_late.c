/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Late answers about the ring. A client asks the next node after 10 to 25 ms, since the first may
 * have failed. If its round trips are longer, each answer is for a question that it has given up.
 * So it remembers the questions of a fetch, and goes on with the node that answers first.
 *
 * That answer's round trip also bounds the timeout of the other pieces, so the client soon leaves a
 * node that fails in between.
 */
#include "engine/base/mutant.h"
#include "engine/client/core.h"

void client_question_note(struct client_core *core)
{
    const struct client_fetch *fetch = &core->ring_fetch;
    struct client_questions *questions = &core->ring_questions;
    questions->question[questions->count++ % CLIENT_QUESTIONS] =
        (struct client_question){.nonce = fetch->nonce,
            .asked_ns = core->now_ns,
            .to = fetch->to,
            .packet_bytes = fetch->packet_bytes};
}

static const struct client_question *find(const struct client_questions *questions, uint64_t number)
{
    for (uint32_t i = 0; i < questions->count && i < CLIENT_QUESTIONS; i++)
        if (questions->question[i].nonce >> 32 == number >> 32)
            return &questions->question[i];
    return NULL;
}

void client_question_resume(struct client_core *core, uint64_t number)
{
    struct client_fetch *fetch = &core->ring_fetch;
    const struct client_question *question =
        fetch->active && fetch->first ? find(&core->ring_questions, number) : NULL;
    if (question == NULL)
        return;
    const uint64_t round_trip_ns = core->now_ns - question->asked_ns;
    const uint64_t max_ns = core->config.rto_max_ns;
    fetch->timeout_max_ns = core->config.ring_poll_ns + 2 * round_trip_ns;
    if (question->nonce == fetch->nonce || MUTANT(late_ring_dropped))
        return;
    /* That question did not time out: it made way for one to a node that has a newer ring. */
    if (round_trip_ns < core->config.ring_poll_ns)
        return;
    fetch->nonce = question->nonce;
    fetch->to = question->to;
    fetch->packet_bytes = question->packet_bytes;
    if (!MUTANT(late_pieces_hurried))
        fetch->slow_ns = round_trip_ns < max_ns ? round_trip_ns : max_ns;
}
