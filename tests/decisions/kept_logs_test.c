/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How far a member that has restarted trusts the log that it has kept. A is that member, and the
 * only chain waits for its log. It has also found a log of the child that a split would create.
 */
#include "engine/cluster/log_tally.h"
#include "tests/decisions/control.h"

#define BEGUN 3u
#define SPLIT 5u /* the epoch of a split */

static struct shared *shared;
static struct shared_kept *kept, *child;

static void begin(void)
{
    begin_as(A);
    set_chain("aB");
    chain->begun = BEGUN;
    shared = m->control->shared;
    shared->kept_first = 2;
    kept = MAKE(shared->kept, shared->kept_first);
    child = kept + 1;
    *kept = *child = (struct shared_kept){
        .last = 9, .last_epoch = BEGUN, .committed = 7, .begun = BEGUN, .is_present = 1};
}

static unsigned reported(void)
{
    struct wire_fact fact[KEPT_FACTS_MAX];
    assert_int_not_equal(kept_logs_facts(m, 0, fact), 0);
    return fact[0].suspect;
}

static void a_missing_log_is_reported_with_the_reason(void **unused)
{
    (void)unused;
    CASE(shared->kept_first = 0, reported() == WIRE_KEPT_NOTHING);
    THEN(shared->kept_else = WIRE_KEPT_TORN, reported() == (WIRE_KEPT_NOTHING | WIRE_KEPT_TORN));
    CASE(kept->is_present = 0, reported() == WIRE_KEPT_NOTHING);
    THEN(kept->suspect = WIRE_KEPT_DAMAGED, reported() == (WIRE_KEPT_NOTHING | WIRE_KEPT_DAMAGED));
    THEN(kept->is_left_out = true, reported() == LOG_LEFT_OUT);
}

static void a_log_of_an_earlier_chain_counts_as_none(void **unused)
{
    (void)unused;
    CASE(chain->begun++, reported() == WIRE_KEPT_NOTHING);
    THEN(class->divisions = 1, reported() == (WIRE_KEPT_NOTHING | WIRE_KEPT_DAMAGED));
}

static void halve_log(void)
{
    split_chain();
    state->division.epoch = kept->begun = child->begun = SPLIT;
}

static void a_halved_log_is_only_as_good_as_its_other_half(void **unused)
{
    (void)unused;
    CASE(halve_log(), reported() == 0);
    CASE(halve_log(), child->suspect = WIRE_KEPT_TORN, reported() == WIRE_KEPT_TORN);
    CASE(halve_log(), child->begun = BEGUN, reported() == WIRE_KEPT_DAMAGED);
    CASE(halve_log(), child->worker = 1, reported() == WIRE_KEPT_DAMAGED);
    CASE(halve_log(), shared->kept_first = 1, reported() == WIRE_KEPT_DAMAGED);
    THEN(kept->begun = BEGUN, reported() == 0); /* it has yet to be halved */
    CASE(halve_log(), shared->kept_first = 1, state->division.phase = RING_DIVISION_NONE,
        chain->begun = SPLIT, reported() == 0);
}

static void resume_from_entry(uint64_t last)
{
    chain->resumed.epoch = EPOCH;
    chain->resumed.last = last;
}

static void only_a_sound_log_of_the_last_incarnation_is_proven(void **unused)
{
    (void)unused;
    CASE(reported() == 0);
    CASE(kept->is_marked = true, reported() == WIRE_KEPT_PROVEN);
    THEN(resume_from_entry(7), reported() == WIRE_KEPT_PROVEN);
    THEN(resume_from_entry(6), reported() == WIRE_KEPT_AHEAD);
    CASE(kept->is_marked = true, kept->suspect = WIRE_KEPT_TORN, reported() == WIRE_KEPT_TORN);
    CASE(kept->is_marked = true, shared->stopped = 77, reported() == 0);
}

TEST_GROUP(kept_logs)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_missing_log_is_reported_with_the_reason),
        cmocka_unit_test(a_log_of_an_earlier_chain_counts_as_none),
        cmocka_unit_test(a_halved_log_is_only_as_good_as_its_other_half),
        cmocka_unit_test(only_a_sound_log_of_the_last_incarnation_is_proven),
    };
    return GROUP_RUN(tests);
}
