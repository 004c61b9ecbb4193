/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client settles writes whose outcome is unknown. Each adds 1, so the key tells how many counted.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <torc/error.h>

#include "engine/client/client.h"
#include "tests/harness/group.h"
#include "tests/harness/pages.h"
#include "tests/harness/world.h"

#define MS         1000000ull
#define TIMEOUT_NS (20 * MS)
#define NODES      3u

struct program {
    struct world *world;
    struct client_core *core;
    void *memory;
    size_t bytes;
};

struct call {
    struct program *program;
    unsigned unknowns; /* each was settled */
    int code;          /* of the last client_core_settle */
    bool ended;
    struct client_result result;
    int64_t sum;
    char text[24];
};

static void step(void *context, struct torc_burst *burst)
{
    client_core_step(((struct program *)context)->core, burst);
}

static void done(void *context, const struct client_result *result)
{
    struct call *call = context;
    struct program *program = call->program;
    call->code = client_core_settle(program->core, NULL, world_now_ns(program->world) + TIMEOUT_NS);
    call->unknowns += result->outcome == TORC_OUTCOME_UNKNOWN;
    call->ended = call->code != 0;
    call->result = *result;
    if (result->value_bytes == sizeof call->sum)
        memcpy(&call->sum, result->value, sizeof call->sum);
    else if (result->value != NULL && result->value_bytes < sizeof call->text)
        memcpy(call->text, result->value, result->value_bytes);
}

static void submit(struct program *program, struct call *call, struct client_call what)
{
    *call = (struct call){.program = program};
    what.key = "n";
    what.key_bytes = 1;
    what.deadline_ns = world_now_ns(program->world) + TIMEOUT_NS;
    what.done = done;
    what.context = call;
    assert_int_equal(client_core_submit(program->core, &what), 0);
    world_client(program->world, 0, step, program);
}

static void add(struct program *program, struct call *call)
{
    submit(program, call, (struct client_call){.operation = WIRE_OP_ADD, .argument = 1});
}

static bool has_ended(struct world *world, void *context)
{
    (void)world;
    return ((const struct call *)context)->ended;
}

static void await(struct call *call, enum torc_outcome outcome)
{
    assert_true(world_run_until(call->program->world, has_ended, call, 5000 * MS));
    assert_int_equal(call->result.outcome, outcome);
}

static void number_is(struct program *program, const char *expected)
{
    struct call get;
    submit(program, &get, (struct client_call){.operation = WIRE_OP_GET});
    await(&get, TORC_DONE);
    assert_int_equal(get.code, -TORC_EINVAL); /* only unknown writes are settled */
    assert_string_equal(get.text, expected);
}

/* One chain 1, 2, 3, an open session, and the number 1. */
static void start(struct program *program, uint32_t session_idle_ms)
{
    struct client_config config = {.seed = {world_address(2, 0)},
        .seeds = 1,
        .random = 7,
        .requests = 8,
        .partitions_max = 4,
        .members_max = 16,
        .destinations_max = 64,
        .large = 1};
    client_config_defaults(&config);
    program->world = world_create(&(struct world_config){
        .seed = 1, .nodes = NODES, .partitions = 1, .class = {.session_idle_ms = session_idle_ms}});
    assert_true(world_serving(program->world, 1000 * MS));
    program->bytes = client_core_bytes(&config);
    program->memory = pages_take(program->bytes);
    program->core = client_core_create(&config, program->memory, program->bytes);
    struct call first;
    add(program, &first);
    await(&first, TORC_DONE);
}

static void finish(struct program *program)
{
    world_destroy(program->world);
    pages_give(program->memory, program->bytes);
}

static void lose_answers(const struct program *program)
{
    for (unsigned id = 1; id <= NODES; id++)
        world_cut(program->world, id, WORLD_CLIENT_HOST, true);
}

static void lose_requests(const struct program *program)
{
    for (unsigned id = 1; id <= NODES; id++)
        world_cut(program->world, WORLD_CLIENT_HOST, id, true);
}

/* Lets the call reach its deadline twice. */
static void stays_unknown(const struct call *call)
{
    world_run(call->program->world, 5 * TIMEOUT_NS / 2);
    assert_int_equal(call->unknowns, 2);
    assert_false(call->ended);
}

static void counts_once(void (*lose)(const struct program *), bool head_fails)
{
    struct program program;
    struct call call;
    start(&program, 0);
    lose(&program);
    add(&program, &call);
    stays_unknown(&call);
    if (head_fails)
        world_kill(program.world, 1);
    world_heal(program.world);
    await(&call, TORC_DONE);
    assert_int_equal(call.sum, 2);
    assert_int_equal(client_core_counters(program.core)->moved, head_fails);
    world_run(program.world, 50 * MS);
    number_is(&program, "2");
    assert_int_equal(client_core_pending(program.core), 0);
    finish(&program);
}

static void a_write_whose_answer_was_lost_counts_once(void **state)
{
    (void)state;
    counts_once(lose_answers, false);
}

static void a_write_that_never_arrived_counts_once(void **state)
{
    (void)state;
    counts_once(lose_requests, false);
}

static void a_new_head_has_the_first_answer(void **state)
{
    (void)state;
    counts_once(lose_answers, true);
    counts_once(lose_requests, true);
}

static bool is_forward_of_head(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    (void)context, (void)to, (void)bytes;
    return from.ip == world_address(1, 0).ip &&
           ((const struct wire_packet *)packet)->type == WIRE_DATA;
}

/* This is why a read cannot settle a write. */
static void a_write_that_only_the_head_has_is_not_read_and_still_counts(void **state)
{
    (void)state;
    for (unsigned head_fails = 0; head_fails < 2; head_fails++) {
        struct program program;
        struct call call;
        start(&program, 0);
        world_lose_if(program.world, is_forward_of_head, NULL);
        add(&program, &call);
        stays_unknown(&call);
        number_is(&program, "1");
        if (head_fails)
            world_kill(program.world, 1);
        world_lose_if(program.world, NULL, NULL);
        await(&call, TORC_DONE);
        assert_int_equal(call.sum, 2);
        number_is(&program, "2");
        finish(&program);
    }
}

static void a_later_write_does_not_make_the_session_forget_it(void **state)
{
    (void)state;
    struct program program;
    struct call call, later;
    start(&program, 0);
    lose_answers(&program);
    add(&program, &call);
    stays_unknown(&call);
    add(&program, &later);
    stays_unknown(&later);
    world_heal(program.world);
    await(&call, TORC_DONE);
    await(&later, TORC_DONE);
    assert_int_equal(call.sum, 2);
    assert_int_equal(later.sum, 3);
    finish(&program);
}

/* A second execution of this compare-and-set would be refused. */
static void a_value_in_fragments_gets_its_first_answer(void **state)
{
    (void)state;
    static const char value[5000];
    struct program program;
    struct call call;
    start(&program, 0);
    submit(&program, &call, (struct client_call){.operation = WIRE_OP_DELETE});
    await(&call, TORC_DONE);
    lose_answers(&program);
    submit(&program, &call,
        (struct client_call){
            .operation = WIRE_OP_CAS, .value = value, .value_bytes = sizeof value});
    stays_unknown(&call);
    world_heal(program.world);
    await(&call, TORC_DONE);
    finish(&program);
}

static void a_write_of_a_session_that_ended_is_forgotten_and_never_counts(void **state)
{
    (void)state;
    struct program program;
    struct call call;
    start(&program, 50);
    lose_requests(&program);
    add(&program, &call);
    world_run(program.world, 300 * MS);
    world_heal(program.world);
    await(&call, TORC_OUTCOME_UNKNOWN);
    assert_int_equal(call.code, -TORC_EFORGOTTEN);
    world_run(program.world, 50 * MS);
    number_is(&program, "1");
    finish(&program);
}

static void a_client_that_stops_settles_nothing(void **state)
{
    (void)state;
    struct program program;
    struct call call;
    start(&program, 0);
    lose_answers(&program);
    add(&program, &call);
    stays_unknown(&call);
    assert_int_equal(client_core_settle(program.core, NULL, UINT64_MAX), -TORC_EINVAL);
    client_core_stop(program.core);
    assert_int_equal(call.code, -TORC_ESTOPPED);
    finish(&program);
}

TEST_GROUP(settle)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_whose_answer_was_lost_counts_once),
        cmocka_unit_test(a_write_that_never_arrived_counts_once),
        cmocka_unit_test(a_new_head_has_the_first_answer),
        cmocka_unit_test(a_write_that_only_the_head_has_is_not_read_and_still_counts),
        cmocka_unit_test(a_later_write_does_not_make_the_session_forget_it),
        cmocka_unit_test(a_value_in_fragments_gets_its_first_answer),
        cmocka_unit_test(a_write_of_a_session_that_ended_is_forgotten_and_never_counts),
        cmocka_unit_test(a_client_that_stops_settles_nothing),
    };
    return GROUP_RUN(tests);
}
