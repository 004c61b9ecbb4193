/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a worker concludes from the answers of its peers, and whom it probes (rule F6).
 */
#include "tests/decisions/worker.h"

#include "engine/replication/journal/vnode_journal.h"
#include "engine/replication/send/datagram.h"

#define ALL (BIT(A) | BIT(B) | BIT(C))

static uint64_t wake_ns;

static uint32_t mute; /* the peers that do not answer */

static struct journal_latency *disk;

static void begin(void)
{
    rig_begin();
    MAKE(rig.set->disk, 1);
    disk = &MAKE(rig.set->disk->journal, 1)->latency;
    rig.worker->lag.look_ns = START_NS + MS;
    rig.worker->lag.check_every_ns = 100 * MS;
    mute = 0;
}

static void answer(uint16_t peer, uint32_t sync_us)
{
    const struct wire_link_ack ack = {.frame.epoch = rig.link[peer].lease.peer_epoch,
        .largest = rig.link[peer].next_number - 1,
        .credit = 64,
        .state = sync_us};
    link_acknowledged(&rig.link[peer], &ack, rig.chains->now_ns, rig.set->counters);
}

/* Takes a step in each ms. Returns the peers that were probed. */
static uint32_t run(unsigned ms)
{
    rig.probed = 0;
    while (ms-- > 0) {
        rig_pass(MS);
        for (unsigned peer = A; peer <= C; peer++)
            if ((mute & BIT(peer)) == 0 && rig.link[peer].timing.number != LINK_UNTIMED)
                answer((uint16_t)peer, 0);
        wake_ns = UINT64_MAX;
        worker_measure_lag(rig.worker, &wake_ns);
    }
    return rig.probed;
}

static void ask(uint16_t peer)
{
    vnode_probe(rig.set, peer);
}

static void ask_in_vain(uint16_t peer)
{
    mute |= BIT(peer);
    ask(peer);
}

static uint32_t verdict(uint16_t peer)
{
    return rig.worker->side->lag[peer].verdict;
}

static uint64_t reports(void)
{
    return rig.worker->side->reports;
}

static void control_is_woken_when_a_peer_begins_or_ceases_to_lag(void **unused)
{
    (void)unused;
    CASE(ask(A), run(1), verdict(A) == LAG_KEEPS_UP && verdict(B) == LAG_UNKNOWN && reports() == 0);
    THEN(wake_ns == UINT64_MAX);
    THEN(ask_in_vain(A), run(7), verdict(A) == LAG_KEEPS_UP && wake_ns == rig.chains->now_ns + MS);
    THEN(run(1), verdict(A) == LAG_LINK && reports() == 1 && wake_ns == UINT64_MAX);
    THEN(ask(B), run(1), reports() == 1);
    THEN(mute = 0, run(1), verdict(A) == LAG_LINK && rig.link[A].lease.is_suspect);
    THEN(run(2), verdict(A) == LAG_KEEPS_UP && reports() == 2);
}

static void a_peer_has_time_to_adopt_a_large_ring(void **unused)
{
    (void)unused;
    CASE(rig.ring->partitions = 65536, ask_in_vain(A), run(8), verdict(A) == LAG_UNKNOWN);
    THEN(run(1), verdict(A) == LAG_LINK);
}

static void a_slow_disk_or_a_narrow_path_is_lag_too(void **unused)
{
    (void)unused;
    CASE(ask(A), answer(A, 10000), run(1), verdict(A) == LAG_DISK);
    CASE(ask(A), answer(A, 9000), run(1), verdict(A) == LAG_KEEPS_UP);
    CASE(rig.worker->path[A].is_too_narrow = true, run(1), verdict(A) == LAG_UNKNOWN);
    THEN(rig.worker->lag.peer[A].checks = 3, run(1), verdict(A) == LAG_LINK);
    THEN(rig.worker->path[A].is_too_narrow = false, run(1), verdict(A) == LAG_KEEPS_UP);
}

static void only_overdue_traffic_makes_it_probe_other_members(void **unused)
{
    (void)unused;
    CASE(ask_in_vain(A), run(2) == 0 && run(1) == BIT(A));
    CASE(ask_in_vain(A), rig.link[A].in_flight = 1, run(2) == 0 && run(1) == ALL);
    THEN(run(5), run(1) == BIT(A) && run(100) == BIT(A));
    THEN((run(1) & run(2)) == 0); /* the probes have become rare */
    CASE(rig.set->counters->retry_in_flight++, run(1) == ALL);
    CASE(ask(A), ask_in_vain(B), rig.worker->lag.is_call_overdue = true, run(1) == BIT(C));
    CASE(rig.link[A].dead = true, rig.worker->lag.is_call_overdue = true,
        run(1) == (BIT(B) | BIT(C)));
    CASE(run(1), rig.worker->lag.is_call_overdue = true, worker_measure_lag(rig.worker, &wake_ns),
        wake_ns == rig.chains->now_ns + MS);
}

/* A is about to become late, and B is overdue. */
static void lose_a_and_b(void)
{
    ask_in_vain(A);
    (void)run(4);
    ask_in_vain(B);
    (void)run(3);
}

static void a_worker_that_hears_nobody_accuses_all_at_once(void **unused)
{
    (void)unused;
    CASE(lose_a_and_b(), run(1), verdict(A) == LAG_LINK && verdict(B) == LAG_UNKNOWN);
    THEN(rig.link[C].dead = true, run(1), !rig.worker->lag.peer[B].is_late);
    CASE(rig.link[C].dead = true, lose_a_and_b(), !rig.worker->lag.peer[A].is_late);
    THEN(run(1), verdict(A) == LAG_LINK && verdict(B) == LAG_LINK && verdict(C) == LAG_UNKNOWN);
    /* The third link leads to another worker of B, which is idle, or no longer exists. */
    CASE(rig.link[C].member = B, lose_a_and_b(), run(1), !rig.worker->lag.peer[C].is_late);
    CASE(rig.link[C].member = B, rig.link[C].dead = rig.link[C].lease.is_suspect = true,
        ask_in_vain(A), rig.link[B].path_ns = 6 * MS, run(4), ask_in_vain(B), run(4),
        verdict(B) == LAG_UNKNOWN);
}

static void it_tells_its_peers_while_its_own_sync_is_overdue(void **unused)
{
    (void)unused;
    CASE(disk->since_ns = START_NS, run(9) == 0 && wake_ns == START_NS + 10 * MS);
    THEN(run(1) == ALL && rig.worker->links.sync_us == 10000);
    THEN(rig.link[A].dead = true, run(100) == (BIT(B) | BIT(C)) && (run(1) & run(2)) == 0);
    THEN(disk->since_ns = 0, disk->mean_ns = 50 * MS, run(100) == 0);
    THEN(rig.ring->max_lag_ns = 0, worker_lag_follow_ring(rig.worker),
        rig.worker->links.sync_us == 0);
}

static uint32_t verdict_in_new_ring(uint16_t peer)
{
    worker_lag_follow_ring(rig.worker);
    return verdict(peer);
}

static void a_verdict_ends_with_its_link_or_with_max_lag(void **unused)
{
    (void)unused;
    CASE(ask_in_vain(A), run(8), verdict_in_new_ring(A) == LAG_LINK);
    THEN(rig.link[A].dead = true, verdict_in_new_ring(A) == LAG_UNKNOWN);
    CASE(ask_in_vain(A), run(8), rig.ring->max_lag_ns = 0, verdict_in_new_ring(A) == LAG_UNKNOWN);
}

/* Returns what the worker shares of A after a check that comes so much later. */
static uint32_t check(uint64_t ms)
{
    rig_pass(ms * MS);
    worker_check_silence(rig.worker);
    return rig.worker->side->silent[A];
}

static void silence_counts_from_the_first_unanswered_check(void **unused)
{
    (void)unused;
    CASE(check(0), check(100), check(99) == SHARED_ANSWERS && check(1) == SHARED_ANSWERS + 100);
    THEN(answer(A, 0), check(100) == SHARED_ANSWERS);
    CASE(rig.worker->path[A].is_too_narrow = true, check(0), check(100) == SHARED_ANSWERS);
    THEN(answer(A, 0), check(100) == SHARED_ANSWERS + 100);
    CASE(check(0), check(100), mute = BIT(A), run(3) == ALL);
    CASE(rig.link[A].dead = true, check(0) == 0);
    CASE(rig.worker->ring = NULL, check(0) == 0);
}

/* B is this worker's only neighbour. */
static void adopt_ring(uint64_t chain_epoch, uint64_t read_lease_ns)
{
    worker_lag_follow_ring(rig.worker);
    rig.ring->epoch = EPOCH + 2;
    rig.ring->read_lease_ns = read_lease_ns;
    rig.chain->epoch = chain_epoch;
    worker_lag_follow_ring(rig.worker);
}

static void a_neighbour_lags_while_it_lacks_the_ring_of_their_chain(void **unused)
{
    (void)unused;
    CASE(adopt_ring(EPOCH + 2, 4 * MS), run(2) == 0 && run(5) == BIT(B) && verdict(B) != LAG_LINK);
    THEN(run(2), verdict(B) == LAG_LINK);
    THEN(rig.link[B].lease.peer_epoch = EPOCH + 1, run(7), verdict(B) == LAG_KEEPS_UP);
    THEN(rig.link[B].lease.peer_epoch = EPOCH + 2, run(20) == 0);
    CASE(adopt_ring(EPOCH + 2, 4 * MS), rig_pass(50 * MS), run(1), verdict(B) != LAG_LINK);
    CASE(adopt_ring(EPOCH, 4 * MS), run(20) == 0);
    CASE(adopt_ring(EPOCH + 2, 2 * MS), run(20) == 0);
    CASE(rig.vnode->use = VNODE_STALE, adopt_ring(EPOCH + 2, 4 * MS), run(20) == 0);
    /* The time before this worker had the ring does not count. */
    CASE(rig_pass(50 * MS), adopt_ring(EPOCH + 2, 4 * MS), run(1),
        rig.worker->lag.peer[B].ring.waited_ns == MS);
}

/* F13 */
static void control_learns_for_how_long_a_late_peer_has_been_mute(void **unused)
{
    (void)unused;
    CASE(ask_in_vain(A), run(20), rig.worker->side->lag[A].mute_ms == 20);
    THEN(rig.worker->side->lag[B].mute_ms == 0);
}

TEST_GROUP(lag_verdicts)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(control_is_woken_when_a_peer_begins_or_ceases_to_lag),
        cmocka_unit_test(a_peer_has_time_to_adopt_a_large_ring),
        cmocka_unit_test(a_slow_disk_or_a_narrow_path_is_lag_too),
        cmocka_unit_test(only_overdue_traffic_makes_it_probe_other_members),
        cmocka_unit_test(a_worker_that_hears_nobody_accuses_all_at_once),
        cmocka_unit_test(it_tells_its_peers_while_its_own_sync_is_overdue),
        cmocka_unit_test(a_verdict_ends_with_its_link_or_with_max_lag),
        cmocka_unit_test(silence_counts_from_the_first_unanswered_check),
        cmocka_unit_test(a_neighbour_lags_while_it_lacks_the_ring_of_their_chain),
        cmocka_unit_test(control_learns_for_how_long_a_late_peer_has_been_mute),
    };
    return GROUP_RUN(tests);
}
