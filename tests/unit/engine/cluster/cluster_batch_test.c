/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The command BATCH: its packing, and that it has the effect of its single steps.
 */
#include "engine/base/prng.h"
#include "engine/cluster/batch.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/cluster/cluster_state_fixture.h"

#define STEPS_MAX  (COMMAND_BATCH_WORDS * 64u)
#define PARTITIONS 250u

static struct prng prng;

static uint64_t draw_bits(unsigned bits)
{
    return bits != 0 ? prng_next(&prng) >> (64 - bits) : 0;
}

static void steps_come_back_as_they_were_added(void **unused)
{
    (void)unused;
    static struct batch_step added[STEPS_MAX + 1];
    for (unsigned bits = 0; bits <= 64; bits++) {
        struct command_batch batch = {.of = COMMAND_LOGS};
        struct batch_cursor end = {0}, at = {0};
        struct batch_step step = {.place = UINT16_MAX};
        do {
            step.place = (uint16_t)(step.place + 1 + draw_bits(bits % 17));
            step.type = (uint8_t)draw_bits(bits % 6);
            step.worker = (uint8_t)draw_bits(bits % 7);
            step.slot = (uint16_t)draw_bits(bits % 11);
            step.value = draw_bits(bits);
            added[batch.steps] = step;
        } while (batch_add(&batch, &end, step));
        assert_true(command_sound(&batch, batch.head.bytes));
        assert_in_range(batch.steps, bits == 0 ? STEPS_MAX : COMMAND_LOGS_MAX, STEPS_MAX);
        for (const struct batch_step *one = added; batch_unpack_next(&batch, &at, &step); one++)
            assert_true(step.place == one->place && step.type == one->type &&
                        step.slot == one->slot && step.worker == one->worker &&
                        step.value == one->value);
        assert_int_equal(at.steps, batch.steps);
    }
}

static void each_order_has_its_own_number(void **unused)
{
    (void)unused;
    for (unsigned length = 1, orders = 1; length <= TORC_REPLICAS_MAX; orders *= ++length) {
        for (unsigned number = 0; number < orders; number++) {
            uint8_t from[TORC_REPLICAS_MAX];
            unsigned taken = 0;
            batch_order_from(number, from, length);
            for (unsigned i = 0; i < length; i++)
                taken |= 1u << from[i];
            assert_int_equal(taken, (1u << length) - 1);
            assert_int_equal(batch_order_number(from, length), number);
        }
    }
}

/* The first member is to join all chains. So many steps come first whose chains have it already. */
static struct command_batch joins(const struct state *state, uint32_t *unfit)
{
    struct command_batch batch = {.of = COMMAND_STEPS, .epoch = state->epoch};
    struct batch_cursor end = {0};
    for (int is_member = 1; is_member >= 0; is_member--) {
        *unfit = batch.steps;
        for (uint16_t p = 0; p < PARTITIONS; p++)
            if ((state_position(state, p, 0) >= 0) == is_member)
                assert_true(
                    batch_add(&batch, &end, (struct batch_step){.place = p, .type = COMMAND_JOIN}));
    }
    /* No chain takes a second step in one command. */
    for (uint16_t p = 0; p < PARTITIONS; p++)
        assert_true(
            batch_add(&batch, &end, (struct batch_step){.place = p, .type = COMMAND_PROMOTE}));
    return batch;
}

static void it_takes_the_steps_that_fit_in_one_epoch(void **unused)
{
    (void)unused;
    struct states states;
    uint32_t unfit;
    states_serve(&states, PARTITIONS, 3, 5, COMMAND_LOSS_WAIT);
    const struct command_batch batch = joins(&states.state, &unfit);
    assert_true(unfit > COMMAND_STEPS_MAX);
    assert_int_equal(states_apply(&states, &batch, batch.head.bytes)->status, TORC_STATUS_OK);
    assert_int_equal(states.state.epoch, batch.epoch + 1);
    for (uint32_t p = 0; p < PARTITIONS; p++)
        assert_true(states.state.chain[p].length == 3 && state_has_replica(&states.state, p, 0));
    states_end(&states);
}

static void it_counts_only_in_its_own_state(void **unused)
{
    (void)unused;
    struct states states;
    uint32_t unfit;
    states_serve(&states, PARTITIONS, 3, 5, COMMAND_LOSS_WAIT);
    const struct command_batch batch = joins(&states.state, &unfit);
    assert_true(states_apply(&states, &batch, batch.head.bytes)->changed);
    assert_int_equal(states_apply(&states, &batch, batch.head.bytes)->status, TORC_STATUS_MISMATCH);
    states_end(&states);
}

static void a_damaged_one_leaves_the_state_sound(void **unused)
{
    (void)unused;
    struct states states;
    uint32_t unfit;
    states_serve(&states, PARTITIONS, 3, 5, COMMAND_LOSS_WAIT);
    struct command_batch batch = joins(&states.state, &unfit);
    const uint16_t bytes = batch.head.bytes;
    uint8_t *damaged = malloc(bytes);
    assert_non_null(damaged);
    for (unsigned bit = 0; bit < 8u * bytes; bit++) {
        batch.epoch = states.state.epoch;
        memcpy(damaged, &batch, bytes);
        damaged[bit / 8] ^= (uint8_t)(1u << bit % 8);
        (void)states_apply(&states, damaged, bytes); /* it checks the state */
    }
    free(damaged);
    batch.width[BATCH_VALUE] = 65;
    assert_int_equal(states_apply(&states, &batch, bytes)->status, TORC_STATUS_INVALID);
    states_end(&states);
}

TEST_GROUP(cluster_batch)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steps_come_back_as_they_were_added),
        cmocka_unit_test(each_order_has_its_own_number),
        cmocka_unit_test(it_takes_the_steps_that_fit_in_one_epoch),
        cmocka_unit_test(it_counts_only_in_its_own_state),
        cmocka_unit_test(a_damaged_one_leaves_the_state_sound),
    };
    return GROUP_RUN(tests);
}
