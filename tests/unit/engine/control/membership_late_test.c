/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rule H6: operators' requests that the network delays.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/control/membership_story.h"

#define DELAYED (UINT64_C(1) << 40) /* a request's number that sim_tell never uses */

static struct wire_admin about_prices(enum wire_bucket_verb what)
{
    const struct ring_bucket row = {.name = "prices"};
    struct wire_admin admin = {.request = DELAYED, .verb = WIRE_VERB_BUCKET, .first = what};
    memcpy(admin.bucket, &row, sizeof row);
    return admin;
}

static bool has_prices(const struct sim *sim)
{
    return state_bucket_named(sim_newest(sim), "prices") != NULL;
}

/* Lets one packet arrive at a leader that has nothing else to do. */
static uint16_t deliver(struct sim *sim, const struct wire_admin *admin)
{
    sim_run(sim, 50 * MS);
    sim_admin(sim, sim_leader(sim), admin);
    (void)SIM_UNTIL(sim, sim->answered, 100 * MS);
    sim_run(sim, 10 * MS); /* until all members have applied it */
    return sim->answer.status;
}

static struct wire_admin stamped(struct sim *sim, struct wire_admin admin)
{
    admin.flags = WIRE_ADMIN_STAMPED;
    assert_int_equal(deliver(sim, &admin), TORC_STATUS_WRONG_EPOCH);
    admin.epoch = wire_answer_stamp(&sim->answer);
    return admin;
}

static void change_the_leader(struct sim *sim)
{
    const uint32_t next = (sim_leader(sim) + 1) % 3;
    assert_int_equal(sim_ask(sim, WIRE_VERB_TRANSFER, next + 1, 0), TORC_STATUS_OK);
    (void)SIM_UNTIL(sim, sim_leader(sim) == next, 1000 * MS);
}

/* The sender of the drain has given up, and the operator has called it off. */
static void a_request_that_arrives_after_a_later_one_does_nothing(void **unused)
{
    (void)unused;
    for (unsigned leaders = 1; leaders <= 2; leaders++) {
        struct sim *sim = story_served(3, 3, 2);
        struct wire_admin drain = stamped(sim,
            (struct wire_admin){.request = DELAYED, .verb = WIRE_VERB_DRAIN, .id = 3, .first = 1});
        assert_int_equal(sim_ask(sim, WIRE_VERB_DRAIN, 3, 0), TORC_STATUS_OK);
        if (leaders == 2)
            change_the_leader(sim);
        assert_int_equal(deliver(sim, &drain), TORC_STATUS_WRONG_EPOCH);
        assert_int_equal(sim_member(sim, 2)->flags, 0);

        drain = stamped(sim, drain); /* as a sender does that still waits */
        assert_int_equal(deliver(sim, &drain), TORC_STATUS_OK);
        assert_int_equal(sim_member(sim, 2)->flags, STATE_DRAINING);
        sim_end(sim);
    }
}

static void a_duplicate_from_an_old_client_does_nothing(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    const struct wire_admin removal = about_prices(WIRE_BUCKET_REMOVE);
    assert_int_equal(sim_tell(sim, about_prices(WIRE_BUCKET_CREATE)), TORC_STATUS_OK);
    assert_int_equal(deliver(sim, &removal), TORC_STATUS_OK);
    assert_false(has_prices(sim));
    assert_int_equal(sim_tell(sim, about_prices(WIRE_BUCKET_CREATE)), TORC_STATUS_OK);
    for (unsigned copies = 0; copies < 2; copies++) {
        assert_int_equal(deliver(sim, &removal), TORC_STATUS_OK);
        assert_true(has_prices(sim));
    }
    sim_end(sim);
}

/* The answer to the removal was lost, so its sender repeats it to the next leader. */
static void a_sender_that_still_waits_spares_a_new_bucket(void **unused)
{
    (void)unused;
    struct sim *sim = story_served(3, 3, 3);
    assert_int_equal(sim_tell(sim, about_prices(WIRE_BUCKET_CREATE)), TORC_STATUS_OK);
    struct wire_admin removal = stamped(sim, about_prices(WIRE_BUCKET_REMOVE));
    assert_int_equal(deliver(sim, &removal), TORC_STATUS_OK);
    change_the_leader(sim);
    assert_int_equal(sim_tell(sim, about_prices(WIRE_BUCKET_CREATE)), TORC_STATUS_OK);
    removal = stamped(sim, removal);
    assert_int_equal(deliver(sim, &removal), TORC_STATUS_MISMATCH);
    assert_non_null(strstr(sim->answer.text, "created after this command began"));
    assert_true(has_prices(sim));
    sim_end(sim);
}

TEST_GROUP(membership_late)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_that_arrives_after_a_later_one_does_nothing),
        cmocka_unit_test(a_duplicate_from_an_old_client_does_nothing),
        cmocka_unit_test(a_sender_that_still_waits_spares_a_new_bucket),
    };
    return GROUP_RUN(tests);
}
