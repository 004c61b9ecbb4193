/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/operators/upgrades.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/disk/sim.h"
#include "engine/base/prng.h"
#include "engine/node/internal.h"
#include "tests/releases/judge.h"

#define MS           1000000ull
#define LOCK_NS_MAX  (3 * MS) /* that a disk takes to record the level */
#define PATIENCE_NS  (30000 * MS)
#define BACK_ONE_OF  8u /* restarts installs the older release */
#define RELEASES_MAX 6u

struct old_release {
    const struct judge *judge;
    struct judge_state *state;
};

struct upgrades {
    struct world *world;
    const struct plan *plan;
    const struct fate *fate;
    struct prng prng;
    bool is_over;
    uint16_t level;                           /* of the cluster, when it was last looked at */
    struct old_release release[RELEASES_MAX]; /* that judge this run */
    unsigned releases;
    uint64_t ring_epoch;                       /* of the last ring that was judged */
    uint32_t knows_newer[WORLD_NODES_MAX + 1]; /* by node: bits of peers that asked for addresses */
    uint32_t recovering[WORLD_NODES_MAX + 1];  /* and of those that announced LEVEL_RECOVERY */
    bool is_jumbo_asked, are_results_asked;
    char broken[200];
};

void upgrades_draw(struct plan *plan, bool always, bool may)
{
    struct prng prng = {plan->seed ^ 0x1e7e1ull};
    const bool is_drawn = prng_below(&prng, 4) == 0 && may && plan->kind != PLAN_PAIR;
    if (!is_drawn && !always)
        return;
    /* The fewer nodes are older, the more often the level can rise before the run ends. */
    const unsigned members = plan->world.members != 0 ? plan->world.members : plan->world.nodes;
    plan->world.older = prng_below(&prng, 4) == 0 ? ~0u : 1u << prng_below(&prng, members);
    /* The last release is the most common one. */
    static const uint16_t levels[] = {0, 2, 3, 4, 5, 6, 6};
    plan->world.older_level = levels[prng_below(&prng, sizeof levels / sizeof *levels)];
    if (plan->kind != PLAN_VARIED) /* max_lag needs level 5 */
        plan->world.older_level = prng_below(&prng, 3) == 0 ? LEVEL_0_5 : LEVEL_0_6;
}

/* ---- the judge ---- */

static void load_judges(struct upgrades *upgrades, const char *paths)
{
    const struct world_config *world = &upgrades->plan->world;
    char *copy = strdup(paths), *rest = copy;
    while (rest != NULL) {
        void *object = dlopen(strsep(&rest, ":"), RTLD_NOW | RTLD_LOCAL);
        const struct judge *judge = object != NULL ? dlsym(object, JUDGE_SYMBOL) : NULL;
        if (judge == NULL || upgrades->releases == RELEASES_MAX) {
            fprintf(stderr, "torc-sim: TORC_JUDGE: %s\n", judge == NULL ? dlerror() : "too many");
            exit(2);
        }
        if (!world->ipv6 || judge->level >= LEVEL_ADDRESSES)
            upgrades->release[upgrades->releases++] = (struct old_release){
                judge, judge->state_create(plan_places(world), WORLD_NODES_MAX + 1)};
    }
    free(copy);
}

/* `objection` may be NULL. `what` and `number` say what it is about. */
static void object(struct upgrades *upgrades, const struct judge *judge, const char *objection,
    const char *what, uint64_t number)
{
    if (objection != NULL && upgrades->broken[0] == 0)
        snprintf(upgrades->broken, sizeof upgrades->broken, "release %s: %s (%s %llu)",
            judge->release, objection, what, (unsigned long long)number);
}

static void judge_state_image(
    struct upgrades *upgrades, struct old_release old, const struct state *state)
{
    const size_t bytes = state_image_bytes(state);
    uint8_t *image = malloc(bytes);
    state_image_write(state, image);
    object(upgrades, old.judge, old.judge->state_image(old.state, image, bytes), "epoch",
        state->epoch);
    free(image);
}

static void judge_command(void *context, const void *command, size_t bytes)
{
    struct upgrades *upgrades = context;
    const struct state *state = fate_state(upgrades->fate);
    for (unsigned i = 0; i < upgrades->releases; i++) {
        const struct old_release old = upgrades->release[i];
        if (state->level > old.judge->level)
            continue;
        if (command != NULL)
            object(upgrades, old.judge,
                old.judge->command(old.state, command, bytes, state_digest(state)), "type",
                command_type(command));
        if (state->formed && (command == NULL || command_type(command) != COMMAND_STEPS))
            judge_state_image(upgrades, old, state);
    }
}

static void judge_ring(
    struct upgrades *upgrades, const struct judge *judge, const struct ring *ring)
{
    uint16_t buckets = (uint16_t)(ring->buckets - ring->buckets_gone);
    if (judge->level < LEVEL_DIVISION) { /* it cannot use divided partitions */
        if (ring->class[0].divisions != 0)
            return;
        for (uint16_t i = 0; i < ring->buckets; i++)
            buckets -= ring->bucket[i].state != RING_BUCKET_GOES &&
                       ring->class[ring->bucket[i].class].divisions != 0;
    }
    const size_t bytes = ring_image_bytes(ring);
    uint8_t *image = malloc(bytes);
    ring_image_write(ring, image);
    object(upgrades, judge, judge->ring(image, bytes, buckets), "epoch", ring->epoch);
    free(image);
}

/* True if the sender asks for addresses, or says from a new address that it can read them. */
static bool reads_addresses(const struct upgrades *upgrades, const struct world_heard *heard,
    const struct wire_present *present, uint32_t sender)
{
    const struct state_member *member =
        state_member(world_state(upgrades->world, heard->id), sender);
    return wire_present_address(present) != NULL || (present->flags & WIRE_PRESENT_NAME_ADDRESS) ||
           (present->level >= LEVEL_ADDRESSES &&
               (member == NULL || member->address.ip != heard->other.ip));
}

static bool limits_results(const struct wire_request *write)
{
    return (write->operation == WIRE_OP_COMMIT || write->operation == WIRE_OP_HOLD) &&
           write->argument != 0;
}

/* Notes what release 0.1 never asks for: an address in a PRESENT, jumbo fragments, results. */
static void note_question(
    struct upgrades *upgrades, const struct world_heard *heard, const struct wire_view *view)
{
    const struct wire_frame *frame;
    for (const uint8_t *at = view->frames; (frame = wire_next(view, &at)) != NULL;) {
        const struct wire_present *present = (const void *)frame;
        const struct wire_request *request = (const void *)(frame + 1);
        if (frame->type == WIRE_FRAME_READ) {
            upgrades->is_jumbo_asked |= request->awaited_behind > WIRE_REPLY_VALUE_MAX;
            upgrades->are_results_asked |= request->operation == WIRE_OP_ANSWER;
        }
        const struct wire_write_fragment *fragment = (const void *)frame;
        if (frame->type == WIRE_FRAME_WRITE)
            upgrades->are_results_asked |= limits_results(request);
        if (frame->type == WIRE_FRAME_WRITE_FRAGMENT && fragment->offset == 0)
            upgrades->are_results_asked |= limits_results((const void *)(fragment + 1));
        if (frame->type == WIRE_FRAME_WRITE_FRAGMENT)
            upgrades->is_jumbo_asked |= frame->flags >= WIRE_FRAGMENT_JUMBO;
        if (frame->type != WIRE_FRAME_PRESENT || view->header.sender > WORLD_NODES_MAX)
            continue;
        if (present->level >= LEVEL_RECOVERY)
            upgrades->recovering[heard->id] |= 1u << view->header.sender;
        if (reads_addresses(upgrades, heard, present, view->header.sender))
            upgrades->knows_newer[heard->id] |= 1u << view->header.sender;
    }
}

/* True for a REPLY packet with a jumbo fragment, the acknowledgement of one, or TOO_OLD or
 * TOO_LARGE for the results of a list, if a client has asked for such. The same holds for
 * WRONG_TYPE, which needs a collection. A call of release 0.1 would end as unknown then. */
static bool reply_was_asked_for(const struct upgrades *upgrades, const struct wire_packet *header)
{
    const uint8_t *at = (const uint8_t *)(header + 1);
    bool is_jumbo = header->length > WIRE_LENGTH_MAX, is_of_results = false;
    bool is_of_collection = false;
    for (uint32_t i = 0; i < header->frames; i++) {
        const struct wire_frame *frame = (const void *)at;
        const struct wire_reply *reply = (const void *)at;
        is_jumbo |= frame->type == WIRE_FRAME_FRAGMENT_ACK && frame->flags >= WIRE_FRAGMENT_JUMBO;
        is_of_results |=
            frame->type == WIRE_FRAME_REPLY &&
            (reply->status == TORC_STATUS_TOO_OLD || reply->status == TORC_STATUS_TOO_LARGE);
        is_of_collection |=
            frame->type == WIRE_FRAME_REPLY && reply->status == TORC_STATUS_WRONG_TYPE;
        at += frame->length;
    }
    if (is_of_collection && fate_state(upgrades->fate)->level >= LEVEL_ACTIONS)
        return true;
    return (is_jumbo && upgrades->is_jumbo_asked) || (is_of_results && upgrades->are_results_asked);
}

/* True for a packet that a node sends in a form which was asked for that way. */
static bool was_asked_for(const struct upgrades *upgrades, const struct world_heard *heard)
{
    const struct wire_packet *header = heard->packet;
    uint32_t peers = upgrades->knows_newer[heard->id];
    if (header->type == WIRE_REPLY)
        return reply_was_asked_for(upgrades, header);
    if (header->type == WIRE_CHUNK) /* the CRC of this kind lacks the cluster id */
        return ((const struct wire_chunk *)(header + 1))->kind == WIRE_INFO_RECOVERY;
    if (header->type == WIRE_CONTROL &&
        ((const struct wire_frame *)(header + 1))->type == WIRE_FRAME_RECOVERY)
        peers = upgrades->recovering[heard->id];
    else if (header->type != WIRE_PRESENT ||
             wire_present_address((const void *)(header + 1)) == NULL)
        return false;
    for (unsigned id = 1; id <= upgrades->plan->world.nodes; id++)
        if (header->receiver_incarnation == world_incarnation(upgrades->world, id))
            peers &= 1u << id;
    return peers != 0;
}

/* A node that has yet to apply level 4 answers a voter that has. No older node runs by then. */
static bool answers_reach(const struct upgrades *upgrades, const struct wire_packet *header)
{
    const struct wire_frame *frame = (const void *)(header + 1);
    return header->type == WIRE_CONTROL && frame->type == WIRE_FRAME_REACH &&
           frame->flags == WIRE_REACH_ANSWER && fate_state(upgrades->fate)->level >= LEVEL_0_4;
}

/* Only a client that has seen level 4 asks for trains. */
static bool has_scan_piece(const struct upgrades *upgrades, const struct wire_packet *header)
{
    const uint8_t *at = (const uint8_t *)(header + 1);
    for (uint32_t i = 0; header->type == WIRE_REPLY && i < header->frames; i++) {
        const struct wire_frame *frame = (const void *)at;
        if (frame->type == WIRE_FRAME_SCAN_PIECE)
            return fate_state(upgrades->fate)->level >= LEVEL_0_4;
        at += frame->length;
    }
    return false;
}

/* True for a packet that a release of this level has to understand. */
static bool concerns_old_release(
    const struct upgrades *upgrades, uint16_t level, const struct world_heard *heard)
{
    const uint8_t type = ((const struct wire_packet *)heard->packet)->type;
    if (heard->sent && level < LEVEL_0_4 &&
        (answers_reach(upgrades, heard->packet) || has_scan_piece(upgrades, heard->packet)))
        return false;
    if (heard->sent && level == 0 && was_asked_for(upgrades, heard))
        return false;
    if (heard->sent)
        return world_state(upgrades->world, heard->id)->level <= level || type == WIRE_REPLY ||
               type == WIRE_CHUNK || type == WIRE_ANSWER || type == WIRE_REFUSE;
    /* U9: no client has a ring of a higher level yet. */
    return fate_state(upgrades->fate)->level <= level &&
           heard->other.ip - world_client_address(0).ip <= upgrades->plan->clients;
}

void upgrades_hear(struct upgrades *upgrades, const struct world_heard *heard)
{
    struct wire_view view;
    if (upgrades->releases == 0 || heard->bytes < WIRE_PACKET_MIN)
        return;
    const uint8_t type = ((const struct wire_packet *)heard->packet)->type;
    if (!heard->sent && (type == WIRE_DATA || type == WIRE_CONTROL))
        return;
    if (!heard->sent) {
        if (wire_open(heard->packet, heard->bytes, WORLD_CLUSTER, &view) != WIRE_TAKEN)
            return; /* damaged */
        note_question(upgrades, heard, &view);
    }
    for (unsigned i = 0; i < upgrades->releases; i++) {
        const struct judge *judge = upgrades->release[i].judge;
        if (concerns_old_release(upgrades, judge->level, heard))
            object(upgrades, judge, judge->packet(heard->packet, heard->bytes, WORLD_CLUSTER),
                "packet of type", type);
    }
}

/* ---- nodes ---- */

struct upgrades *upgrades_create(struct world *world, const struct plan *plan, struct fate *fate)
{
    struct upgrades *upgrades = calloc(1, sizeof *upgrades);
    *upgrades = (struct upgrades){.world = world,
        .plan = plan,
        .fate = fate,
        .prng = {plan->seed ^ 0x2e1ea5eull},
        .is_over = plan->world.older == 0};
    const char *judges = getenv("TORC_JUDGE");
    if (judges != NULL) {
        load_judges(upgrades, judges);
        fate_watch(fate, judge_command, upgrades);
    }
    for (unsigned id = 1; id <= plan->world.nodes; id++)
        upgrades_started(upgrades, id);
    return upgrades;
}

void upgrades_destroy(struct upgrades *upgrades)
{
    for (unsigned i = 0; i < upgrades->releases; i++)
        upgrades->release[i].judge->state_destroy(upgrades->release[i].state);
    free(upgrades);
}

/* Draws the release of the node's next start. */
void upgrades_started(struct upgrades *upgrades, unsigned id)
{
    if (!upgrades->is_over)
        world_release(upgrades->world, id,
            prng_below(&upgrades->prng, BACK_ONE_OF) == 0 ? upgrades->plan->world.older_level
                                                          : LEVEL_MAX);
}

static void broken(struct upgrades *upgrades, unsigned id, const char *what)
{
    if (upgrades->broken[0] == 0)
        snprintf(upgrades->broken, sizeof upgrades->broken, "node %u %s", id, what);
}

/* Call when the level has risen. Disks take a while to record it. */
static void delay_locks(struct upgrades *upgrades)
{
    for (unsigned id = 1; id <= upgrades->plan->world.nodes; id++)
        disk_sim_lock(world_disk(upgrades->world, id))->hangs_ns =
            world_now_ns(upgrades->world) + prng_below(&upgrades->prng, LOCK_NS_MAX);
}

void upgrades_look(struct upgrades *upgrades, unsigned id)
{
    struct world *world = upgrades->world;
    const struct ring *ring = world_node(world, id)->control->current;
    if (ring != NULL && ring->epoch > upgrades->ring_epoch) {
        upgrades->ring_epoch = ring->epoch;
        for (unsigned i = 0; i < upgrades->releases; i++)
            judge_ring(upgrades, upgrades->release[i].judge, ring);
    }
    if (upgrades->plan->world.older == 0)
        return;
    const struct state *state = fate_state(upgrades->fate);
    const struct state_member *member = state_member(state, id);
    const uint16_t locked = disk_sim_lock(world_disk(world, id))->level;
    if (state->level > upgrades->level)
        delay_locks(upgrades);
    upgrades->level = state->level;
    if (locked >
        upgrades->plan->world.older_level) /* the older release would refuse the directory */
        world_release(world, id, LEVEL_MAX);
    if (ring != NULL && ring->level > locked)
        broken(upgrades, id, "uses a ring above the level of its data directory (U5)");
    if (member != NULL && member->state == STATE_UP &&
        member->incarnation == world_incarnation(world, id) &&
        world_level_max(world, id) < state->level)
        broken(upgrades, id, "is up, although it does not support the cluster's level (U3, U7)");
}

void upgrades_stop(struct upgrades *upgrades)
{
    upgrades->is_over = true;
    for (unsigned id = 1; id <= upgrades->plan->world.nodes; id++)
        world_release(upgrades->world, id, LEVEL_MAX);
}

/* A node that has stopped for its release, or will be refused for it; 0: none. */
static unsigned too_old(const struct upgrades *upgrades)
{
    for (unsigned id = 1; id <= upgrades->plan->world.nodes; id++) {
        const struct membership *m = world_node(upgrades->world, id)->control->membership;
        if (level_own(m) < fate_state(upgrades->fate)->level || m->consensus.fault == FAULT_RELEASE)
            return id;
    }
    return 0;
}

/* True once a node is too old, or no LEVEL can be on its way. */
static bool is_decided(struct world *world, void *context)
{
    const unsigned leader = world_leader(world);
    return too_old(context) != 0 ||
           (leader != 0 && world_node(world, leader)->control->membership->consensus.inflight == 0);
}

void upgrades_mend(struct upgrades *upgrades)
{
    while (upgrades->plan->world.older != 0) {
        (void)world_run_until(upgrades->world, is_decided, upgrades, PATIENCE_NS);
        const unsigned id = too_old(upgrades);
        if (id == 0 || world_level_max(upgrades->world, id) == LEVEL_MAX)
            return;
        world_kill(upgrades->world, id);
        world_start(upgrades->world, id);
    }
}

const char *upgrades_broken(const struct upgrades *upgrades)
{
    return upgrades->broken[0] != 0 ? upgrades->broken : NULL;
}
