/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A real client reads a snapshot in trains from a real node, while the input damages their
 * messages. Each three bytes are one edit: which message, which of its bytes, and the bits to flip.
 * Requests and pieces are counted together, as they are sent. Each call must end in time, and its
 * result must lie within the client's buffer.
 */
#include <stdlib.h>
#include <string.h>

#include "engine/client/client.h"
#include "engine/client/trains.h"
#include "engine/wire/frames.h"
#include "tests/harness/load.h"

#define MS    UINT64_C(1000000)
#define CALLS 4u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct world *world;
static struct client_core *core;
static struct client_train train;
static struct torc_scan_frozen question;
static const uint8_t *edits, *edits_end;
static unsigned messages;

static void damage(uint8_t *message, size_t bytes)
{
    for (const uint8_t *edit = edits; edits_end - edit >= 3; edit += 3)
        if (edit[0] == messages && edit[1] < bytes)
            message[edit[1]] ^= edit[2];
    messages++;
}

static uint32_t damage_piece(void *context, uint8_t *packet, uint32_t bytes)
{
    uint32_t crc;
    (void)context;
    if (((const struct wire_frame *)(packet + WIRE_PACKET_MIN))->type != WIRE_FRAME_SCAN_PIECE)
        return bytes;
    damage(packet + WIRE_PACKET_MIN, bytes - WIRE_PACKET_MIN);
    if (wire_packet_crc(packet, bytes, WORLD_CLUSTER, &crc) == WIRE_TAKEN)
        ((struct wire_packet *)packet)->crc = crc;
    return bytes;
}

static void take(void *context, const struct client_result *result)
{
    (void)context;
    if (result->value != train.answers)
        return;
    TORC_ASSERT(result->value_bytes >= sizeof(struct torc_scan_frozen_head) &&
                result->value_bytes <= sizeof train.answers && result->version != 0);
    question.snapshot = result->version;
    memcpy(&question.from, result->value, sizeof question.from);
}

static void step(void *context, struct torc_burst *burst)
{
    (void)context;
    client_core_step(core, burst);
}

static void begin(void)
{
    world = world_create(&(struct world_config){
        .nodes = 1, .partitions = 1, .heartbeat_ns = 100 * MS, .lease_ns = 1000 * MS});
    const bool serves = world_serving(world, 60000 * MS);
    static struct load *load;
    load = load_create(world,
        &(struct load_config){
            .keys = 60, .value_bytes = 700, .deadline_ns = 5000 * MS, .every_ns = MS, .client = 1});
    const unsigned keys = load_all(load, LOAD_PUT, NULL, NULL);
    TORC_ASSERT(serves && keys == 60);
    struct client_config config = {
        .seeds = 1, .seed = {world_address(1, 0)}, .random = 1, .partitions_max = 4, .large = 1};
    client_config_defaults(&config);
    const size_t bytes = (client_core_bytes(&config) + 63) / 64 * 64;
    void *memory = aligned_alloc(64, bytes);
    TORC_ASSERT(memory != NULL);
    core = client_core_create(&config, memset(memory, 0, bytes), bytes);
    client_core_look(core);
    world_client(world, 0, step, NULL);
    world_rewrite(world, damage_piece, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (world == NULL)
        begin();
    world_run(world, 600 * MS); /* the last input's snapshot makes way */
    edits = data;
    edits_end = data + size;
    messages = 0;
    train.path = (struct client_train_path){0};
    question = (struct torc_scan_frozen){.wanted = TORC_SCAN_RECORDS};
    for (unsigned i = 0; i < CALLS; i++) {
        client_train_prepare(&train, &question, TRAIN_REQUEST_PIECES);
        damage((uint8_t *)&train.ask, sizeof train.ask);
        train.ask.pieces += train.ask.pieces == 0; /* the client reads this field again */
        struct client_call call = {.key = &train.ask,
            .key_bytes = sizeof train.ask,
            .level = WIRE_READ_TAIL,
            .deadline_ns = world_now_ns(world) + 20 * MS,
            .done = take};
        const int code = client_core_scan(core, &call, 0);
        world_client(world, 0, step, NULL);
        world_run(world, 25 * MS);
        TORC_ASSERT(code == 0 && client_core_pending(core) == 0);
    }
    edits = edits_end = NULL;
    return 0;
}
