/* SPDX-License-Identifier: BSD-3-Clause
 *
 * When a worker grants read leases, and which rings have to wait for their end (rules F2 and F3).
 */
#include <string.h>

#include "tests/decisions/worker.h"

static struct ring *next;

static void begin(void)
{
    rig_begin();
    next = rig_ring(EPOCH + 1, "AD", NULL);
    next->member[B].ousted_ago = 0;
}

/* Acknowledges a packet of the peer. True if that gives it a read lease. */
static bool grants(uint16_t peer)
{
    uint64_t packet[WIRE_PACKET_BYTES / 8];
    struct wire_builder builder;
    struct link *link = &rig.link[peer];
    worker_grant(rig.worker);
    link->received_largest++;
    link_withheld(link, rig.chains->now_ns);
    link_packet_start(
        link, &builder, packet, sizeof packet, &(struct wire_packet){0}, rig.chains->now_ns);
    struct wire_link_ack ack;
    memcpy(&ack, (const uint8_t *)packet + sizeof(struct wire_packet), sizeof ack);
    return (ack.state & WIRE_ACK_GRANTS) != 0;
}

static bool waits(void)
{
    rig.probed = 0;
    return worker_keeps_ring(rig.worker, next);
}

static void run(unsigned ms)
{
    while (ms-- > 0) {
        rig_pass(MS);
        worker_grant(rig.worker);
    }
}

static void it_promises_only_what_it_can_keep(void **unused)
{
    (void)unused;
    CASE(grants(B));
    CASE(rig.chains->lease = false, !grants(B));
    CASE(rig_pass(396 * MS), !grants(B));
    CASE(rig.link[B].lease.is_suspect = true, !grants(B));
    CASE(rig.ring->read_lease_ns = 0, worker_grants_follow_ring(rig.worker), !grants(B));
    THEN(rig.worker->grants.decide_ns == UINT64_MAX);
    CASE(!waits() && !grants(B) && grants(A));
    THEN(worker_grants_begin_link(rig.worker, &rig.link[B]), !grants(B));
}

static void a_ring_waits_for_the_read_lease_of_a_member_that_it_takes_out(void **unused)
{
    (void)unused;
    CASE(grants(B), run(5), waits());
    THEN(run(1), !waits());
    CASE(grants(A), !waits());
    CASE(grants(B), rig.link[B].lease.peer_epoch = EPOCH + 1, !waits());
    CASE(grants(C), next->members = C, waits());
    CASE(grants(B), worker_grants_forget_link(rig.worker, &rig.link[B]),
        rig.link[B].lease = (struct link_lease){0}, waits());
}

static void it_waits_only_for_a_member_that_was_not_asked(void **unused)
{
    (void)unused;
    CASE(grants(B), next->member[B].ousted_ago = 1, !waits());
    THEN(next->epoch++, waits()); /* it skips the ring that took the member out */
    THEN(rig.link[B].lease.peer_epoch = EPOCH + 1, !waits());
}

static void another_length_waits_for_all_read_leases(void **unused)
{
    (void)unused;
    CASE(grants(A), next->read_lease_ns = MS, waits());
    THEN(rig.link[A].lease.peer_epoch = EPOCH + 1, !waits());
    THEN(rig.worker->ring = next, worker_grants_follow_ring(rig.worker),
        rig.link[A].lease.granted_until == 0 && rig.worker->links.epoch == EPOCH + 1);
    CASE(grants(B), worker_grants_forget_link(rig.worker, &rig.link[B]),
        rig.worker->links.lease_ns = 0, !waits());
}

static void it_asks_the_holder_for_its_ring_while_it_waits(void **unused)
{
    (void)unused;
    CASE(grants(B),
        waits() && rig.probed == BIT(B) && rig.chains->burst->wake_ns == START_NS + MS / 2);
    THEN(rig.chains->burst->wake_ns = START_NS, waits() && rig.probed == 0);
    THEN(rig.chains->burst->wake_ns == START_NS);
    THEN(next->revision++, waits() && rig.probed == BIT(B));
    THEN(run(1), waits() && rig.probed == BIT(B));
    CASE(!waits() && rig.chains->burst->wake_ns == UINT64_MAX);
}

TEST_GROUP(grants)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_promises_only_what_it_can_keep),
        cmocka_unit_test(a_ring_waits_for_the_read_lease_of_a_member_that_it_takes_out),
        cmocka_unit_test(it_waits_only_for_a_member_that_was_not_asked),
        cmocka_unit_test(another_length_waits_for_all_read_leases),
        cmocka_unit_test(it_asks_the_holder_for_its_ring_while_it_waits),
    };
    return GROUP_RUN(tests);
}
