/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Live control under whatever may happen, drawn from a seed: crashes, wiped disks, pauses, clocks
 * that step, parted networks, loss, members added, drained and removed. At all times no member
 * could answer for a chain that it is out of, and equal epochs mean equal states (the fixture looks
 * at each tick). When all is mended, all is balanced again.
 *
 * usage: [SEEDS [FIRST]]
 */
#include "tests/harness/group.h"
#include "tests/harness/membership_fixture.h"

#define CHAOS_NS (1500 * MS)

static unsigned chaos_seeds = 10;
static unsigned chaos_first = 1;

static bool all_well(const struct sim *sim)
{
    uint32_t leader = sim_leader(sim);
    unsigned voters = 0;
    if (leader == SIM_NODES)
        return false;
    const struct membership *live = sim->node[leader].control->membership;
    for (uint32_t i = 0; i < raft_member_count(live->consensus.raft); i++)
        voters += raft_member(live->consensus.raft, i).role == RAFT_VOTER &&
                  live->control->now_ns - raft_member(live->consensus.raft, i).heard_ns < 5 * MS;
    for (uint32_t i = 0; i < sim->members; i++)
        if (!sim->node[i].alive || sim->now_ns < sim->node[i].paused_to_ns)
            return false;
    return voters >= live->peers.voters;
}

static void one_fault(struct sim *sim)
{
    uint32_t index = prng_below(&sim->prng, sim->nodes);
    struct sim_node *node = &sim->node[index];
    uint32_t other = prng_below(&sim->prng, sim->nodes);
    switch (prng_below(&sim->prng, 9)) {
    case 0:
        if (node->alive)
            sim_kill(sim, index);
        break;
    case 1:
    case 2:
        if (!node->alive) /* with the configuration of another day */
            node->lease_ns = (10 << prng_below(&sim->prng, 4)) * MS;
        if (!node->alive)
            sim_start(sim, index);
        break;
    case 3:
        node->paused_to_ns = sim->now_ns + (1 + prng_below(&sim->prng, 120)) * MS;
        break;
    case 4:
        if (node->alive && sim->now_ns >= node->paused_to_ns)
            node->clock_ns +=
                prng_below(&sim->prng, 2) ? (int64_t)(3600000 * MS) : -(int64_t)(3600000 * MS);
        break;
    case 5:
        sim->cut[index][other] = index != other;
        if (prng_below(&sim->prng, 2))
            sim->cut[other][index] = index != other;
        break;
    case 6:
        memset(sim->cut, 0, sizeof sim->cut);
        break;
    case 7:
        sim->loss = prng_below(&sim->prng, 3) == 0 ? prng_below(&sim->prng, 300) : 0;
        break;
    case 8: /* a disk may be lost where the others still have it all */
        if (node->alive && all_well(sim)) {
            sim_kill(sim, index);
            sim_wipe(sim, index);
        }
        break;
    }
}

static void one_wish(struct sim *sim)
{
    static const uint32_t verbs[] = {
        WIRE_VERB_ADD, WIRE_VERB_DRAIN, WIRE_VERB_REMOVE, WIRE_VERB_TRANSFER, WIRE_VERB_ADD};
    uint32_t verb = verbs[prng_below(&sim->prng, 5)];
    uint32_t id = verb == WIRE_VERB_ADD || verb == WIRE_VERB_REMOVE
                      ? sim->nodes
                      : 1 + prng_below(&sim->prng, sim->nodes);
    struct wire_admin admin = {.request = prng_next(&sim->prng),
        .verb = verb,
        .id = id,
        .first = prng_below(&sim->prng, 2),
        .ip = sim_address(id - 1).ip,
        .port = 7000,
        .workers = 1};
    (void)snprintf(admin.name, sizeof admin.name, "node%u", id);
    sim_admin(sim, prng_below(&sim->prng, sim->nodes), &admin);
}

static void mend(struct sim *sim)
{
    memset(sim->cut, 0, sizeof sim->cut);
    sim->loss = 0;
    for (uint32_t i = 0; i < sim->nodes; i++) {
        sim->node[i].paused_to_ns = 0;
        if (!sim->node[i].alive)
            sim_start(sim, i);
    }
    (void)SIM_UNTIL(sim, sim_leader(sim) < SIM_NODES, 2000 * MS);
    sim_run(sim, 100 * MS);
    for (uint32_t i = 0; i < sim->members; i++)
        (void)sim_ask(sim, WIRE_VERB_DRAIN, i + 1, 0);
    (void)sim_ask(sim, WIRE_VERB_RESET, 1, 0);
    (void)sim_ask(sim, WIRE_VERB_ADD, sim->nodes, 0);
    (void)sim_ask(sim, WIRE_VERB_DRAIN, sim->nodes, 0);
    (void)SIM_UNTIL(sim, sim_balanced(sim, 3), 5000 * MS);
    for (uint32_t i = 0; i < sim->nodes; i++)
        (void)SIM_UNTIL(sim, sim_leased(sim, i), 500 * MS);
}

static void whatever_happens_it_is_safe_and_mends(void **unused)
{
    (void)unused;
    for (unsigned seed = chaos_first; seed < chaos_first + chaos_seeds; seed++) {
        struct sim *sim = sim_begin(seed, 5, 6, 3);
        print_message("seed %u\n", seed);
        sim->join_ns = (1 + prng_below(&sim->prng, 20)) * MS;
        sim->on_loss = prng_below(&sim->prng, 3) == 0 ? COMMAND_LOSS_EMPTY : COMMAND_LOSS_WAIT;
        sim_boot(sim);
        for (uint64_t end_ns = sim->now_ns + CHAOS_NS; sim->now_ns < end_ns;) {
            sim_run(sim, prng_below(&sim->prng, 60) * MS);
            if (prng_below(&sim->prng, 4) == 0)
                one_wish(sim);
            else
                one_fault(sim);
        }
        mend(sim);
        sim_end(sim);
    }
}

TEST_GROUP(membership_chaos)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whatever_happens_it_is_safe_and_mends),
    };
    if (argc > 1)
        chaos_seeds = (unsigned)atoi(argv[1]);
    if (argc > 2)
        chaos_first = (unsigned)atoi(argv[2]);
    return GROUP_RUN(tests);
}
