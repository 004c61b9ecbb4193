/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Keeps a new client away from a second cluster among its seeds (rule 15b).
 *
 * A node that has lost its disk while it was cut off may form an empty cluster with the old name.
 * In that cluster, no process has ever run at the other seeds. So before a client takes its first
 * ring, it asks each seed of which the ring knows no process. If one has the ring of another
 * history, the client drops the ring, and goes on to its next seed. The older cluster still lists
 * the emptied node, so its ring passes. If neither knows the other, the client takes none.
 *
 * Usually all seeds are members, up or down, and the survey costs no packet and no time.
 */
#include "engine/client/ring/survey.h"

#include <string.h>

#include "engine/base/text.h"
#include "engine/client/core.h"
#include "engine/ring/image.h"

/* A seed that the ring does not know is most often a former member, and will never answer. So the
 * wait is short, unless such seeds outnumber the ring's members. */
#define SHORT_WAIT_NS 5000000u
#define LONG_WAIT_NS  100000000u
#define ROUND_TRIPS   2u /* are added to either */
#define REPEAT_NS     25000000u

static bool has_process_at(const struct ring *ring, struct torc_addr address)
{
    for (uint32_t i = 0; i < ring->members; i++)
        if (ring->member[i].incarnation != 0 && address_equals(ring->member[i].address, address))
            return true;
    return false;
}

static void begin(struct client_core *core, const struct ring *ring)
{
    uint32_t unknown = 0, members = 0;
    for (uint32_t i = 0; i < core->config.seeds && ring->generation != 0; i++) {
        const struct torc_addr seed = core->config.seed[i];
        if (!address_equals(seed, core->ring_fetch.to) && !has_process_at(ring, seed))
            unknown |= 1u << i;
    }
    for (uint32_t i = 0; i < ring->members; i++)
        members += ring->member[i].incarnation != 0;
    const bool is_outnumbered = (uint32_t)__builtin_popcount(unknown) > members;
    core->survey = (struct client_survey){.ring = ring,
        .awaited = unknown,
        .ends_ns = core->now_ns + (is_outnumbered ? LONG_WAIT_NS : SHORT_WAIT_NS) +
                   ROUND_TRIPS * core->ring_trip_ns};
    if (unknown != 0)
        core->ring_next_ns = core->now_ns;
}

/* The numbers of the questions follow that of the fetch. */
static void ask(struct client_core *core)
{
    for (uint64_t i = 0; i < core->config.seeds; i++)
        if ((core->survey.awaited >> i & 1) != 0)
            client_probe(core, core->config.seed[i], core->ring_fetch.nonce + ((i + 1) << 32),
                WIRE_PACKET_BYTES_MIN);
}

enum client_survey_result client_survey_step(struct client_core *core, const struct ring *ring)
{
    struct client_survey *survey = &core->survey;
    TORC_ASSERT(core->ring == NULL && !core->ring_fetch.active);
    if (survey->ring == NULL)
        begin(core, ring);
    else
        core->ring_wanted = false; /* it has only asked for this step */
    if (survey->is_contested || survey->awaited == 0 || core->now_ns >= survey->ends_ns) {
        survey->ring = NULL;
        return survey->is_contested ? CLIENT_SURVEY_REFUSES : CLIENT_SURVEY_ACCEPTS;
    }
    if (core->now_ns >= core->ring_next_ns) {
        const uint64_t repeat_ns = core->now_ns + REPEAT_NS;
        ask(core);
        core->ring_next_ns = repeat_ns < survey->ends_ns ? repeat_ns : survey->ends_ns;
    }
    core->ring_wanted = true; /* so that the next step comes at ring_next_ns */
    return CLIENT_SURVEY_WAITS;
}

bool client_survey_chunk(struct client_core *core, uint64_t number, const struct wire_chunk *chunk)
{
    struct client_survey *survey = &core->survey;
    struct ring_image_head head;
    const uint32_t seed = (uint32_t)((number - core->ring_fetch.nonce) >> 32) - 1;
    if (survey->ring == NULL || chunk->kind != WIRE_INFO_RING || seed >= core->config.seeds)
        return false;
    survey->awaited &= ~(1u << seed);
    if (chunk->status != TORC_STATUS_OK || chunk->offset != 0 || chunk->bytes < sizeof head)
        return true;
    memcpy(&head, chunk + 1, sizeof head);
    if (head.magic != RING_IMAGE_MAGIC || head.cluster != survey->ring->cluster ||
        !client_history_differs(survey->ring, head.epoch, head.generation))
        return true;
    survey->is_contested = true;
    text_print(core->reason, sizeof core->reason,
        "the seeds %s and %s belong to two clusters of the same name: see \"Two histories\" in "
        "troubleshooting.md",
        address_text(core->ring_fetch.to).text, address_text(core->config.seed[seed]).text);
    core->trouble = core->reason;
    return true;
}
