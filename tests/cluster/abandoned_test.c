/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rule S6: a write that has ended as unknown takes effect before the later writes of its client, or
 * never. Each task of one client writes rising numbers to a key of its own, and so must never read
 * a lower one than was acknowledged. The tasks have different timeouts, packets are late, and nodes
 * stall.
 */
#include <string.h>

#include "engine/client/client.h"
#include "tests/harness/group.h"
#include "tests/harness/pages.h"
#include "tests/harness/world.h"

#define MS    UINT64_C(1000000)
#define TASKS 6u

struct task {
    struct program *program;
    char key;
    bool is_busy;
    uint64_t written, acknowledged;
};

struct program {
    struct world *world;
    struct client_core *core;
    struct task task[TASKS];
    unsigned abandoned, checked;
};

static void step(void *context, struct torc_burst *burst)
{
    client_core_step(((struct program *)context)->core, burst);
}

static uint64_t draw_deadline(struct world *world)
{
    static const uint64_t timeout_ns[] = {MS / 4, MS / 2, MS, 3 * MS, 300 * MS};
    return world_now_ns(world) + timeout_ns[world_random(world, 5)];
}

static void written(void *context, const struct client_result *result)
{
    struct task *task = context;
    struct program *program = task->program;
    if (result->outcome == TORC_OUTCOME_UNKNOWN && world_random(program->world, 4) == 0 &&
        client_core_settle(program->core, NULL, draw_deadline(program->world)) == 0)
        return;
    program->abandoned += result->outcome == TORC_OUTCOME_UNKNOWN;
    if (result->outcome == TORC_DONE)
        task->acknowledged = task->written;
    task->is_busy = false;
}

static void was_read(void *context, const struct client_result *result)
{
    struct task *task = context;
    uint64_t number = 0;
    task->is_busy = false;
    if (result->outcome != TORC_DONE)
        return;
    if (result->status == TORC_STATUS_OK)
        memcpy(&number, result->value, sizeof number);
    assert_in_range(number, task->acknowledged, task->written);
    task->program->checked++;
}

static void begin_call(struct task *task)
{
    struct program *program = task->program;
    const bool writes = task->acknowledged != task->written || world_random(program->world, 8) == 0;
    task->written += writes;
    task->is_busy = true;
    const struct client_call call = {.operation = writes ? WIRE_OP_PUT : WIRE_OP_GET,
        .key = &task->key,
        .key_bytes = 1,
        .value = &task->written,
        .value_bytes = writes ? sizeof task->written : 0,
        .deadline_ns = draw_deadline(program->world),
        .done = writes ? written : was_read,
        .context = task};
    assert_int_equal(client_core_submit(program->core, &call), 0);
    world_client(program->world, 0, step, program);
}

/* ---- a path that holds packets back ---- */

#define LATE_MAX 8u

struct path {
    struct world *world;
    bool is_releasing;
    struct late_packet {
        struct torc_addr to;
        uint32_t bytes; /* 0: there is none */
        uint8_t data[WIRE_PACKET_BYTES];
    } late[LATE_MAX];
};

/* Holds a third of the client's packets back. Some are lost, since a later one replaces them. */
static bool hold_back(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    struct path *path = context;
    if (path->is_releasing || from.ip != world_client_address(0).ip ||
        world_random(path->world, 3) != 0)
        return false;
    struct late_packet *late = &path->late[world_random(path->world, LATE_MAX)];
    late->to = to;
    late->bytes = bytes;
    memcpy(late->data, packet, bytes);
    return true;
}

static void release_one(struct path *path)
{
    struct late_packet *late = &path->late[world_random(path->world, LATE_MAX)];
    path->is_releasing = true;
    if (late->bytes != 0)
        world_send(path->world, world_client_address(0), late->to, late->data, late->bytes);
    path->is_releasing = false;
    late->bytes = 0;
}

static void run_seed(uint64_t seed)
{
    struct world_config cluster = world_shipped();
    cluster.seed = seed;
    cluster.partitions = 1;
    struct world *world = world_create(&cluster);
    assert_true(world_serving(world, 10000 * MS));
    struct client_config config = {.seed = {world_address(1, 0)},
        .seeds = 1,
        .random = seed,
        .is_signed = true,
        .requests = TASKS,
        .partitions_max = 4,
        .members_max = 16,
        .destinations_max = 64,
        .large = 1};
    client_config_defaults(&config);
    const size_t bytes = client_core_bytes(&config);
    struct program program = {
        .world = world, .core = client_core_create(&config, pages_take(bytes), bytes)};
    struct path path = {.world = world};
    world_lose_if(world, hold_back, &path);
    for (unsigned i = 0; i < TASKS; i++)
        program.task[i] = (struct task){.program = &program, .key = (char)('a' + i)};
    for (unsigned tick = 0; tick < 15000; tick++) {
        struct task *task = &program.task[world_random(world, TASKS)];
        if (!task->is_busy)
            begin_call(task);
        if (tick % 8 == 0)
            release_one(&path);
        if (tick % 5000 == 2500)
            world_pause(world, 1 + (unsigned)world_random(world, 3), world_random(world, 30 * MS));
        world_run(world, MS / 10);
    }
    print_message("seed %u: %u writes abandoned, %u reads checked\n", (unsigned)seed,
        program.abandoned, program.checked);
    assert_true(program.abandoned > 50 && program.checked > 200);
    world_destroy(world);
    pages_give(program.core, bytes);
}

static void no_abandoned_write_replaces_a_later_one(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++)
        run_seed(seed);
}

TEST_GROUP(abandoned)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_abandoned_write_replaces_a_later_one)};
    return GROUP_RUN(tests);
}
