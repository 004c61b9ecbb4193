/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The cluster state under random commands, sensible, stale and damaged: it stays sound, the same
 * commands give the same state, and a snapshot and the rest give what all give.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/cluster/cluster_state_fixture.h"

#define SEEDS    150u
#define COMMANDS 400u
#define PLACES   32u /* partitions of all classes */

/* A command that may or may not fit. */
static uint16_t command_random(struct prng *prng, const struct state *state, uint8_t *out)
{
    uint32_t id = 1 + prng_below(prng, 8);
    unsigned life = 1 + prng_below(prng, 4);
    uint32_t partition = prng_below(prng, state->places);
    uint16_t slot = (uint16_t)prng_below(prng, 8);
    switch (prng_below(prng, 18)) {
    case 0:
        return command_add_of(out, id);
    case 1:
        return command_up_of(out, id, life);
    case 2:
        return command_down_of(out, id, life);
    case 3: {
        uint16_t bytes = command_start(out, COMMAND_DRAIN, 0);
        ((struct command_member *)out)->id = id;
        ((struct command_member *)out)->on = prng_below(prng, 2);
        return bytes;
    }
    case 4: {
        uint16_t bytes = command_start(out, COMMAND_REMOVE, 0);
        ((struct command_member *)out)->id = id;
        return bytes;
    }
    case 5: {
        uint16_t bytes = command_start(out, COMMAND_RESET, 0);
        ((struct command_reset *)out)->first = state_name_of(state, partition);
        ((struct command_reset *)out)->last = state_name_of(state, partition);
        ((struct command_reset *)out)->epoch = UINT64_MAX;
        return bytes;
    }
    case 6:
        return command_sever_of(out, id, life, prng_below(prng, 3) > 0);
    case 7:
        return command_move_of(out, id, 1 + prng_below(prng, 20));
    case 8: {
        uint16_t bytes = command_start(out, COMMAND_TUNE, 0);
        ((struct command_tune *)out)->min_members = (uint8_t)prng_below(prng, 4);
        return bytes;
    }
    case 9: {
        uint16_t bytes = command_start(out, COMMAND_QUOTA, 0);
        ((struct command_quota *)out)->class_number = prng_below(prng, 8) == 0;
        ((struct command_quota *)out)->kv_blocks = 1000 * prng_below(prng, 4);
        return bytes;
    }
    case 10:
        return command_class_of(out, (uint16_t)(state->classes - 1 + prng_below(prng, 3)),
            prng_below(prng, 10), (uint8_t)prng_below(prng, 6));
    case 11: {
        uint16_t bytes = command_add_of(out, id);
        ((struct command_add *)out)->staged = 1;
        return bytes;
    }
    case 12: {
        uint16_t bytes = command_start(out, COMMAND_PLAN, 0);
        const uint32_t stage = COMMAND_STAGE_RETURN + prng_below(prng, 5);
        struct command_member *plan = (struct command_member *)out;
        plan->id = id;
        plan->on = stage;
        if (stage >= COMMAND_STAGES) {
            plan->id = 0;
            plan->on = stage == COMMAND_STAGES ? COMMAND_PLAN_COMMIT : COMMAND_PLAN_CLEAR;
        }
        return bytes;
    }
    case 13:
        return command_step_of(
            out, state, (uint8_t)(COMMAND_COPY_FOUND + prng_below(prng, 6)), partition, slot);
    default:
        return command_step_of(out, state, (uint8_t)(1 + prng_below(prng, 6)), partition, slot);
    }
}

/* What must hold between the state before and after a command. */
struct before {
    uint64_t epoch, digest;
    uint32_t places;
    uint64_t chain_epoch[PLACES];
};

static void must_grow(const struct before *before, const struct states *states)
{
    const struct state *state = &states->state;
    assert_true(state->epoch == before->epoch + (states->result.ring ? 1 : 0));
    for (uint32_t p = 0; p < before->places; p++)
        assert_true(state->chain[p].epoch == before->chain_epoch[p] ||
                    (state->chain[p].epoch == state->epoch && states->result.ring));
    assert_true((state_digest(state) != before->digest) == states->result.changed);
}

static struct before look(const struct states *states)
{
    struct before before = {.epoch = states->state.epoch,
        .digest = state_digest(&states->state),
        .places = states->state.places};
    for (uint32_t p = 0; p < states->state.places; p++)
        before.chain_epoch[p] = states->state.chain[p].epoch;
    return before;
}

/* Goes on from a snapshot of `from`. */
static void restore(struct states *to, const struct states *from)
{
    size_t bytes = state_image_bytes(&from->state);
    uint8_t *image = malloc(bytes);
    assert_non_null(image);
    assert_true(bytes <= state_image_bytes_max(&from->state));
    state_image_write(&from->state, image);
    assert_true(state_image_read(&to->state, image, bytes));
    assert_true(state_sound(&to->state));
    assert_true(state_digest(&to->state) == state_digest(&from->state));
    for (unsigned i = 0; i < 20; i++) { /* damaged ones are refused, and change nothing */
        image[(bytes - 1) * i / 19] ^= 1;
        assert_false(state_image_read(&to->state, image, bytes));
        image[(bytes - 1) * i / 19] ^= 1;
        assert_false(state_image_read(&to->state, image, bytes - 1 - i));
    }
    assert_true(state_digest(&to->state) == state_digest(&from->state));
    free(image);
}

static void random_commands_keep_it_sound_and_alike(void **unused)
{
    (void)unused;
    unsigned changed = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct prng prng = {.state = seed};
        struct states all, twin;
        uint8_t command[COMMAND_BYTES];
        uint16_t replicas = (uint16_t)(1 + prng_below(&prng, 3));
        uint8_t on_loss = (uint8_t)(1 + prng_below(&prng, 2));
        uint32_t snapshot = prng_below(&prng, COMMANDS);
        states_begin(&all, PLACES, 4);
        states_go(&all, 16, replicas, 3 + prng_below(&prng, 3), on_loss);
        const struct command_raise raise = {
            .head = command_head(COMMAND_LEVEL, 0), .level = LEVEL_MAX};
        if (seed % 2 == 0)
            (void)states_apply(&all, &raise, sizeof raise);
        states_begin(&twin, PLACES, 4);
        for (uint32_t i = 0; i < COMMANDS; i++) {
            uint16_t bytes = command_random(&prng, &all.state, command);
            struct before before = look(&all);
            if (prng_below(&prng, 20) == 0)
                command[prng_below(&prng, bytes)] ^= (uint8_t)(1u << prng_below(&prng, 8));
            (void)states_apply(&all, command, bytes);
            must_grow(&before, &all);
            changed += all.result.changed;
            if (i > snapshot)
                (void)states_apply(&twin, command, bytes);
            else if (i == snapshot)
                restore(&twin, &all);
        }
        assert_true(state_digest(&all.state) == state_digest(&twin.state));
        states_end(&all);
        states_end(&twin);
    }
    assert_true(changed > SEEDS * 20); /* they do something */
}

static void bytes_that_are_no_command_change_nothing(void **unused)
{
    (void)unused;
    struct states states;
    struct prng prng = {.state = 7};
    uint8_t command[COMMAND_BYTES + 8];
    states_serve(&states, 16, 3, 3, COMMAND_LOSS_WAIT);
    uint64_t before = state_digest(&states.state);
    for (unsigned i = 0; i < 20000; i++) {
        size_t bytes = prng_below(&prng, sizeof command);
        for (size_t j = 0; j < bytes; j++)
            command[j] = (uint8_t)prng_next(&prng);
        if (bytes >= 4 && i % 2 == 0) { /* the length, at least, is right */
            command[2] = (uint8_t)bytes;
            command[3] = (uint8_t)(bytes >> 8);
        }
        assert_int_equal(states_apply(&states, command, bytes)->status, TORC_STATUS_INVALID);
    }
    assert_true(state_digest(&states.state) == before);
    states_end(&states);
}

/* Commands assert what a chain is, so no image may bring another one in. */
static void an_image_with_a_member_twice_in_a_chain_is_refused(void **unused)
{
    (void)unused;
    struct states from, to;
    states_serve(&from, 16, 3, 3, COMMAND_LOSS_WAIT);
    states_begin(&to, PLACES, 4);
    restore(&to, &from);
    state_replicas(&from.state, 5)[2] = state_replicas(&from.state, 5)[0];
    const size_t bytes = state_image_bytes(&from.state);
    uint8_t *image = malloc(bytes);
    assert_non_null(image);
    state_image_write(&from.state, image);
    assert_false(state_image_read(&to.state, image, bytes));
    assert_true(state_sound(&to.state));
    free(image);
    states_end(&from);
    states_end(&to);
}

TEST_GROUP(cluster_state_model)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(random_commands_keep_it_sound_and_alike),
        cmocka_unit_test(bytes_that_are_no_command_change_nothing),
        cmocka_unit_test(an_image_with_a_member_twice_in_a_chain_is_refused),
    };
    return GROUP_RUN(tests);
}
