/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Clients behind tunnels: the path between them and the nodes takes shorter packets than that
 * between nodes, and drops all others without a word. Clients find out, and everything works.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "tests/harness/group.h"
#include "tests/harness/load.h"

#define MS 1000000ull
#define S  (1000 * MS)

struct path {
    uint32_t mtu;
    uint64_t lost, longest;
};

static bool is_client(struct torc_addr address)
{
    return address.ip == world_client_address(0).ip || address.ip == world_client_address(1).ip;
}

/* Both ways. */
static bool drops(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    struct path *path = context;
    (void)packet;
    if (!is_client(from) && !is_client(to))
        return false;
    const bool lost = bytes + WIRE_IP_UDP_BYTES > path->mtu;
    path->lost += lost;
    if (!lost && bytes > path->longest)
        path->longest = bytes;
    return lost;
}

static const struct load_config work = {.clients = 2,
    .keys = 20,
    .operations = 400,
    .in_flight = 10,
    .value_bytes = 1400,
    .large = 100,
    .large_bytes = 30000,
    .deadline_ns = 5 * S};

static struct world *tunnel(struct path *path, uint64_t delay_ns, uint32_t partitions)
{
    struct world *world = world_create(&(struct world_config){.seed = path->mtu,
        .nodes = 3,
        .delay_ns = delay_ns,
        .partitions = partitions,
        .heartbeat_ns = 2 * delay_ns,
        .lease_ns = 20 * delay_ns});
    assert_true(world_serving(world, 20 * S));
    world_lose_if(world, drops, path);
    return world;
}

static void everything_is_done(struct world *world, struct load *load)
{
    assert_true(load_run(load, 100 * S));
    assert_true(load_verify(load, 100 * S));
    const struct load_counts result = load_counts(load);
    assert_int_equal(result.mismatches, 0);
    assert_int_equal(result.refused, 0);
    assert_int_equal(result.unknown, 0);
    assert_true(result.hits > 20);
    (void)world;
}

static void clients_work_at_every_mtu_down_to_1280(void **state)
{
    (void)state;
    static const uint32_t mtus[] = {1500, 1476, 1475, 1460, 1450, 1420, 1400, 1339, 1281, 1280};
    for (unsigned i = 0; i < sizeof mtus / sizeof mtus[0]; i++) {
        struct path path = {.mtu = mtus[i]};
        /* Few partitions make a ring that fits a short packet, many one that does not. */
        struct world *world = tunnel(&path, 0, i % 2 == 0 ? 4 : 64);
        struct load *load = load_create(world, &work);
        everything_is_done(world, load);
        const uint64_t lost = path.lost;
        assert_int_equal(lost == 0, mtus[i] >= 1476);
        assert_true(lost < 100);
        assert_true(path.longest + WIRE_IP_UDP_BYTES + 70 > mtus[i] || mtus[i] >= 1476);
        load_destroy(load);
        world_destroy(world);
    }
}

static void a_path_may_become_narrower_while_it_is_used(void **state)
{
    (void)state;
    struct path path = {.mtu = 1500};
    struct world *world = tunnel(&path, 0, 4);
    struct load_config longer = work;
    longer.operations = 4000;
    struct load *load = load_create(world, &longer);
    assert_false(load_run(load, MS));
    assert_true(load_counts(load).done > 10);
    path.mtu = 1300;
    everything_is_done(world, load);
    assert_true(path.lost > 0);
    load_destroy(load);
    world_destroy(world);
}

static void a_path_below_1280_is_refused(void **state)
{
    (void)state;
    struct path path = {.mtu = 1270};
    struct world *world = tunnel(&path, 0, 4);
    struct load *load = load_create(world, &work);
    assert_true(load_run(load, 100 * S));
    const struct load_counts result = load_counts(load);
    assert_int_equal(result.refused, work.clients * work.operations);
    assert_int_equal(result.statuses[TORC_STATUS_SMALL_MTU], result.refused);
    load_destroy(load);
    world_destroy(world);
}

/* Control's queue while many clients start. It takes the first probes of a burst, which are the
 * shortest, and little else. */
struct crowd {
    struct world *world;
    uint32_t places; /* that a burst finds free */
    uint32_t loss;   /* of 100 other questions and probes */
    uint32_t left;   /* of the places */
};

static bool crowds_out(
    void *context, struct torc_addr from, struct torc_addr to, const void *packet, uint32_t bytes)
{
    struct crowd *crowd = context;
    const struct wire_packet *header = packet;
    (void)to;
    if (!is_client(from) || header->type != WIRE_INFO)
        return false;
    if (bytes + WIRE_IP_UDP_BYTES <= 576) /* the first probe of a burst */
        crowd->left = crowd->places;
    if (crowd->left == 0)
        return world_random(crowd->world, 100) < crowd->loss;
    crowd->left--;
    return false;
}

static void lost_probes_are_no_narrow_path(void **state)
{
    (void)state;
    struct crowd crowds[] = {{.places = 2, .loss = 100}, {.places = 3, .loss = 100},
        {.places = 3, .loss = 95}, {.loss = 90}, {.loss = 70}};
    for (unsigned i = 0; i < sizeof crowds / sizeof *crowds; i++) {
        struct world *world = crowds[i].world = tunnel(&(struct path){.mtu = 1500}, 0, 4);
        world_lose_if(world, crowds_out, &crowds[i]);
        struct load *load = load_create(world, &work);
        (void)load_run(load, 3 * S);
        world_lose_if(world, NULL, NULL);
        everything_is_done(world, load);
        load_destroy(load);
        world_destroy(world);
    }
}

static void packets_that_lost_probes_shortened_soon_grow_again(void **state)
{
    (void)state;
    struct path path = {.mtu = 1280};
    struct world *world = tunnel(&path, 0, 4);
    struct load *load = load_create(
        world, &(struct load_config){
                   .keys = 20, .value_bytes = 1300, .every_ns = 10 * MS, .deadline_ns = S});
    load_resume(load);
    world_run(world, 500 * MS);
    assert_int_equal(load_client_counters(load, 0)->mtu_changes, 1);
    path.mtu = 1500;
    world_run(world, S);
    path.longest = 0;
    world_run(world, 100 * MS);
    assert_true(path.longest > 1300);
    load_destroy(load);
    world_destroy(world);
}

static void nodes_may_be_far_away(void **state)
{
    (void)state;
    struct path path = {.mtu = 1420};
    struct world *world = tunnel(&path, 70 * MS, 4);
    struct load_config far = work;
    far.operations = 50;
    struct load *load = load_create(world, &far);
    everything_is_done(world, load);
    load_destroy(load);
    world_destroy(world);
}

/* All nodes were away for long, so that searches for the right length are rare by then. */
static void a_client_that_waited_for_long_finds_nodes_soon(void **state)
{
    (void)state;
    struct path path = {.mtu = 1420};
    /* Minutes pass, in which nodes do nothing but send heartbeats. */
    struct world *world = world_create(&(struct world_config){
        .seed = path.mtu, .nodes = 3, .heartbeat_ns = 100 * MS, .lease_ns = S});
    assert_true(world_serving(world, 20 * S));
    world_lose_if(world, drops, &path);
    struct load_config patient = work;
    patient.deadline_ns = 1000 * S;
    for (unsigned id = 1; id <= 3; id++)
        for (unsigned client = 0; client < work.clients; client++)
            world_cut(world, WORLD_CLIENT_HOST + client, id, true);
    struct load *load = load_create(world, &patient);
    assert_false(load_run(load, 300 * S));
    assert_int_equal(load_counts(load).done, 0);
    world_heal(world);
    assert_false(load_run(load, 3 * S) && load_counts(load).done == 0);
    assert_true(load_counts(load).done > 10);
    everything_is_done(world, load);
    load_destroy(load);
    world_destroy(world);
}

static void a_mailbox_takes_no_jumbo_packet(void **state)
{
    (void)state;
    static const uint8_t packet[WIRE_JUMBO_BYTES];
    struct world *world = world_create(
        &(struct world_config){.nodes = 1, .replicas = 1, .partitions = 1, .mtu = 9000});
    struct world_mail mail[2];
    assert_int_equal(world_mail(world, 1, mail, 2), 0);
    world_send(world, world_client_address(0), world_client_address(1), packet, sizeof packet);
    world_send(world, world_client_address(0), world_client_address(1), packet, WIRE_PACKET_BYTES);
    world_run(world, MS);
    assert_int_equal(world_mail(world, 1, mail, 2), 1);
    assert_int_equal(mail->bytes, WIRE_PACKET_BYTES);
    world_destroy(world);
}

TEST_GROUP(mtu)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clients_work_at_every_mtu_down_to_1280),
        cmocka_unit_test(a_path_may_become_narrower_while_it_is_used),
        cmocka_unit_test(a_path_below_1280_is_refused),
        cmocka_unit_test(lost_probes_are_no_narrow_path),
        cmocka_unit_test(packets_that_lost_probes_shortened_soon_grow_again),
        cmocka_unit_test(nodes_may_be_far_away),
        cmocka_unit_test(a_client_that_waited_for_long_finds_nodes_soon),
        cmocka_unit_test(a_mailbox_takes_no_jumbo_packet),
    };
    return GROUP_RUN(tests);
}
