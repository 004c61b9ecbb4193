/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/tale.h"

#include "engine/wire/control.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct world *tale_world(const struct world_config *config)
{
    struct world_config patient = *config;
    if (patient.heartbeat_ns == 0) {
        patient.heartbeat_ns = 20 * TALE_MS;
        patient.lease_ns = 5000 * TALE_MS;
        patient.data_away_ns = 60000 * TALE_MS;
    }
    struct world *world = world_create(&patient);
    assert_true(world_serving(world, 5000 * TALE_MS));
    world_run(world, 100 * TALE_MS); /* all hold leases by then */
    world_zero_counters(world);      /* each chain has begun with a LIMITS entry */
    return world;
}

struct world *tale_chain(unsigned members)
{
    return tale_world(
        &(struct world_config){.nodes = members, .partitions = members, .replicas = members});
}

struct hand tale_hand(struct world *world, unsigned client, char key[16])
{
    struct hand hand = hand_new(world, client);
    hand_key(world, 0, 0, key);
    if (!hand_open(&hand, 0, 77 + client)) { /* BUSY: the head begins a new era first */
        assert_int_not_equal(world_ring(world)->era, 0);
        world_run(world, TALE_MS);
        assert_true(hand_open(&hand, 0, 77 + client));
    }
    world_run(world, 10 * TALE_MS);
    return hand;
}

static unsigned tale_host(struct torc_addr address)
{
    return address.ip & 0xffffu;
}

static bool tale_carries(const void *packet, uint32_t bytes, enum wire_frame_type type)
{
    struct wire_view view;
    if (wire_open(packet, bytes, WORLD_CLUSTER, &view) != WIRE_TAKEN)
        return false;
    const uint8_t *cursor = view.frames;
    const struct wire_frame *frame;
    while ((frame = wire_next(&view, &cursor)) != NULL)
        if (frame->type == type)
            return true;
    return false;
}

bool tale_lose(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    struct tale_loss *loss = context;
    if ((loss->from != 0 && loss->from != tale_host(from)) ||
        (loss->to != 0 && loss->to != tale_host(to)) || loss->count == 0 ||
        !tale_carries(packet, bytes, loss->type))
        return false;
    if (loss->skip > 0) {
        loss->skip--;
        return false;
    }
    loss->count--;
    return true;
}

bool tale_keep(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    struct tale_kept *kept = context;
    if (!tale_lose(&kept->which, from, to, packet, bytes))
        return false;
    kept->from = from;
    kept->to = to;
    kept->bytes = bytes;
    memcpy(kept->packet, packet, bytes);
    return true;
}

void tale_deliver(struct world *world, const struct tale_kept *kept)
{
    assert_true(kept->bytes > 0);
    world_send(world, kept->from, kept->to, kept->packet, kept->bytes);
}

void tale_is(const struct world *world, const char *expected)
{
    const char *story = world_story_text(world);
    if (strcmp(story, expected) != 0)
        print_message("--- the story was\n%s--- and should be\n%s---\n", story, expected);
    assert_string_equal(story, expected);
}

unsigned tale_told(const struct world *world, const char *words)
{
    unsigned matches = 0;
    const char *line = world_story_text(world);
    while (*line != 0) {
        size_t bytes = strcspn(line, "\n");
        char text[256];
        snprintf(text, sizeof text, "%.*s", (int)bytes, line);
        matches += strstr(text, words) != NULL && strstr(text, "(lost)") == NULL;
        line += bytes + (line[bytes] == '\n');
    }
    return matches;
}

static bool tale_all_drained(struct world *world, void *context)
{
    (void)context;
    for (unsigned id = 1; id <= world_ring(world)->members; id++)
        if (!node_drained(world_node(world, id)))
            return false;
    return true;
}

void tale_at_rest(struct world *world)
{
    uint64_t created = 0, applied = 0;
    unsigned members = world_ring(world)->members;
    for (unsigned id = 1; id <= members; id++)
        node_drain(world_node(world, id));
    assert_true(world_run_until(world, tale_all_drained, NULL, 5000 * TALE_MS));
    for (unsigned id = 1; id <= members; id++) {
        created += WORLD_COUNTER(world, id, entries_created);
        applied += WORLD_COUNTER(world, id, entries_applied);
    }
    assert_int_equal(applied, created * world_ring(world)->class[0].replicas);
}

void tale_operate(struct world *world, const struct wire_admin *word)
{
    uint8_t packet[WIRE_PACKET_BYTES];
    for (unsigned id = 1; id <= 3 || id <= world_leader(world); id++) {
        struct wire_builder builder;
        const struct wire_packet header = {.type = WIRE_ADMIN,
            .sender_incarnation = 9,
            .receiver_incarnation = world_incarnation(world, id),
            .number = 1};
        wire_start(&builder, packet, sizeof packet, &header);
        struct wire_admin *admin = (struct wire_admin *)wire_add(
            &builder, WIRE_FRAME_ADMIN, (uint32_t)sizeof(struct wire_answer));
        const struct wire_frame frame = admin->frame;
        memset(admin, 0, sizeof(struct wire_answer)); /* as long as its answer */
        *admin = *word;
        admin->frame = frame;
        if (word->request == 0)
            admin->request = world_now_ns(world) + id; /* a later call is no duplicate */
        world_send(world, world_client_address(5), world_address(id, 0), packet,
            wire_seal(&builder, WORLD_CLUSTER));
    }
}
