/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Two workers without memory withheld each other's packets, and repeated their acknowledgements.
 * These named the numbers of lone acknowledgements, so the withheld packets counted as overtaken
 * and were sent again at once: 300,000 packets a second, without any backoff.
 */
#include "tests/harness/group.h"
#include "tests/unit/engine/link/link_fixture.h"

#define PACKETS 20u /* that each end wants to deliver */
#define STEP_NS (25 * US)

/* A packet on its way. */
struct packet {
    uint64_t number;
    bool has_frames, has_ack;
    struct wire_link_ack ack;
};

struct end {
    struct link_fixture fixture;
    struct packet out[PACKETS + 1]; /* sent in the last step */
    unsigned out_count, unsent, with_frames;
};

static void send_packet(struct end *end, uint32_t frames)
{
    struct packet *packet = &end->out[end->out_count++];
    packet->has_frames = frames != 0;
    packet->has_ack = end->fixture.link->ack_since_ns != 0;
    packet->number = fixture_send(&end->fixture, frames);
    memcpy(&packet->ack, end->fixture.packet + WIRE_PACKET_MIN, sizeof packet->ack);
    end->with_frames += frames;
}

static void send_what_is_due(struct end *end)
{
    struct link_fixture *fixture = &end->fixture;
    fixture->now_ns += STEP_NS;
    end->out_count = 0;
    link_timer(fixture->link, fixture->now_ns, &fixture->counters);
    end->unsent += fixture_resent(fixture, NULL);
    for (; end->unsent > 0 && link_may_send(fixture->link); end->unsent--)
        send_packet(end, 1);
    if (link_ack_due(fixture->link, fixture->now_ns))
        send_packet(end, 0);
}

static void deliver(const struct end *from, struct link_fixture *to, bool withholds)
{
    for (const struct packet *packet = from->out; packet < from->out + from->out_count; packet++) {
        if (packet->has_ack)
            link_acknowledged(to->link, &packet->ack, to->now_ns, &to->counters);
        if (packet->has_frames && withholds)
            link_withheld(to->link, to->now_ns);
        else
            link_received(to->link, packet->number, packet->has_frames, to->now_ns);
    }
}

/* Lets each end deliver PACKETS more, for `ns`. */
static void run(struct end end[2], uint64_t ns, bool both_withhold)
{
    for (unsigned i = 0; i < 2; i++) {
        end[i].unsent += PACKETS;
        end[i].with_frames = 0;
    }
    for (uint64_t passed_ns = 0; passed_ns < ns; passed_ns += STEP_NS) {
        send_what_is_due(&end[0]);
        send_what_is_due(&end[1]);
        deliver(&end[0], &end[1].fixture, both_withhold);
        deliver(&end[1], &end[0].fixture, both_withhold);
    }
}

static void links_back_off_while_both_ends_withhold(void **unused)
{
    (void)unused;
    static struct end end[2];
    fixture_link(&end[0].fixture, PACKETS);
    fixture_link(&end[1].fixture, PACKETS);
    run(end, 5 * MS, false);
    assert_int_equal(end[0].with_frames, PACKETS);

    run(end, 1000 * MS, true);
    for (unsigned i = 0; i < 2; i++) {
        /* The timeout doubles from 1 to 64 ms, so all packets are sent about 20 times. */
        assert_in_range(end[i].with_frames, 15 * PACKETS, 25 * PACKETS);
        free(end[i].fixture.memory);
    }
}

TEST_GROUP(withheld_packets_in_a_loop)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(links_back_off_while_both_ends_withhold),
    };
    return GROUP_RUN(tests);
}
