/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A joiner needed a snapshot, and the answer that named it was lost, until its tail took the
 * snapshot for idle and let it go. Asked again, the tail named the snapshot's number as the end of
 * a log that they have in common. The joiner has no such log: it dropped that answer, asked again,
 * and so for ever. Had its log been that long, it would have kept entries of another history.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/flux/flux.h"
#include "tests/harness/group.h"

static enum wire_frame_type lost;

static bool is_lost(
    struct flux *flux, struct torc_addr from, struct torc_addr to, const struct wire_frame *frame)
{
    (void)flux;
    (void)from;
    (void)to;
    return frame->type == lost;
}

static bool caught_up(struct flux *flux)
{
    return flux_caught_up(flux, 0);
}

static void write_one(struct flux *flux)
{
    for (unsigned tries = 0; tries < 2; tries++) { /* to open the session, then for itself */
        flux_client_begin(flux, 0, 0, 0, WIRE_OP_PUT, 0);
        flux_client_send_to(flux, 0, 0);
        flux_run(flux, 3 * FLUX_MS);
    }
}

static void join_after_losing(enum wire_frame_type type)
{
    lost = type;
    struct flux *flux = flux_create(&(struct flux_config){.seed = 1, .length = 1});
    flux->by_hand = flux->clients_stop = true;
    flux->lend = false;
    flux_show_all(flux);
    flux_run(flux, 2 * FLUX_MS);
    write_one(flux);
    assert_true(flux_applied(flux, 0, 0) > 0); /* and so its log has let it go */
    flux->lose = is_lost;
    flux_join(flux, 0, 1);
    flux_commit(flux, 1);
    flux_show_all(flux);
    flux_run(flux, 10 * FLUX_MS);
    assert_int_equal(FLUX_COUNTER(flux, snapshots_begun), 1);
    flux->node[0].clock_ns += 3000 * (int64_t)FLUX_MS;
    flux_run(flux, FLUX_MS);
    flux->lose = NULL;
    assert_true(flux_run_until(flux, caught_up, 100 * FLUX_MS));
    assert_int_equal(FLUX_COUNTER(flux, drop_bad_sync), 0);
    assert_int_equal(FLUX_COUNTER(flux, snapshots_begun), 2);
    flux_destroy(flux);
}

static void a_joiner_gets_another_snapshot(void **state)
{
    (void)state;
    join_after_losing(WIRE_FRAME_JOIN_AGREED);
    join_after_losing(WIRE_FRAME_SNAPSHOT_ASK); /* it asks for pieces of a snapshot that is gone */
}

TEST_GROUP(snapshot_thawed_before_its_answer)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_joiner_gets_another_snapshot)};
    return GROUP_RUN(tests);
}
