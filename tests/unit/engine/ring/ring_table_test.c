/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/group.h"
#include "tests/harness/ring_fixture.h"

static struct ring_fixture fixture;

/* What each worker of each member has. */
struct shares {
    uint32_t total[TORC_NODES_MAX][TORC_WORKERS_MAX];
    uint32_t heads[TORC_NODES_MAX][TORC_WORKERS_MAX];
    uint32_t tails[TORC_NODES_MAX][TORC_WORKERS_MAX];
};
static struct shares shares;

static void count_shares(const struct ring *ring)
{
    memset(&shares, 0, sizeof shares);
    for (uint32_t i = 0; i < ring->partitions; i++) {
        const struct ring_replica *row = ring_chain(ring, i);
        for (uint16_t place = 0; place < ring->class[0].replicas; place++) {
            assert_true(row[place].worker < ring->member[row[place].member].workers);
            shares.total[row[place].member][row[place].worker]++;
        }
        const struct ring_replica *tail = &row[ring->class[0].replicas - 1];
        shares.heads[row->member][row->worker]++;
        shares.tails[tail->member][tail->worker]++;
    }
}

static void check_within_one(const uint32_t *count, uint16_t workers)
{
    uint32_t min = count[0];
    uint32_t max = count[0];
    for (uint16_t i = 1; i < workers; i++) {
        min = count[i] < min ? count[i] : min;
        max = count[i] > max ? count[i] : max;
    }
    assert_true(max - min <= 1);
}

static void workers_share_replicas_heads_and_tails_evenly(void **state)
{
    (void)state;
    for (uint32_t partitions = 1; partitions <= 300; partitions += 13) {
        for (uint16_t members = 1; members <= 9; members++) {
            fixture_init(&fixture, partitions, members, members < 4 ? members : 4, 1);
            for (uint16_t i = 0; i < members; i++)
                fixture.member[i].workers = (uint16_t)(1 + (i * 5) % 7); /* not all alike */
            struct ring *ring = fixture_build(&fixture);
            count_shares(ring);
            for (uint16_t i = 0; i < members; i++) {
                check_within_one(shares.total[i], ring->member[i].workers);
                check_within_one(shares.heads[i], ring->member[i].workers);
                check_within_one(shares.tails[i], ring->member[i].workers);
            }
            free(ring);
        }
    }
}

static void the_same_spec_gives_the_same_ring(void **state)
{
    (void)state;
    fixture_init(&fixture, 100, 7, 3, 4);
    struct ring *one = fixture_build(&fixture);
    struct ring *other = fixture_build(&fixture);
    assert_memory_equal(one->chain, other->chain, sizeof *one->chain * 300);
    assert_memory_equal(one->owner, other->owner, sizeof *one->owner * 100);
    free(one);
    free(other);
}

static void a_ring_says_what_its_spec_said(void **state)
{
    (void)state;
    fixture_init(&fixture, 100, 7, 3, 4);
    fixture.spec.epoch = 9;
    struct ring *ring = fixture_build(&fixture);
    assert_int_equal(ring->cluster, fixture.spec.cluster);
    assert_int_equal(ring->epoch, 9);
    assert_int_equal(ring->revision, 0);
    assert_int_equal(ring->partitions, 100);
    assert_int_equal(ring->class[0].replicas, 3);
    assert_int_equal(ring->members, 7);
    assert_int_equal(ring->classes, 1);
    assert_int_equal(ring->class[0].partitions, 100);
    assert_int_equal(ring->class[0].window, fixture.spec.class.window);
    assert_int_equal(ring->class[0].sessions, fixture.spec.class.sessions);
    assert_int_equal(ring->class[0].kv_blocks, fixture.spec.class.kv_blocks);
    assert_memory_equal(ring->member, fixture.member, sizeof *ring->member * 7);
    for (uint32_t i = 0; i < 100; i++) {
        assert_int_equal(ring->chain_epoch[i], 9);
        assert_int_equal(ring->chain_length[i], 3);
    }
    free(ring);
}

static void a_ring_lies_within_its_block(void **state)
{
    (void)state;
    fixture_init(&fixture, 777, 13, 5, 2);
    size_t bytes = ring_bytes(&fixture.spec);
    uint8_t *memory = fixture_memory(bytes + 64);
    const char *why;
    memset(memory, 0xa5, bytes + 64);
    assert_non_null(ring_build(&fixture.spec, memory, &why));
    for (size_t i = bytes; i < bytes + 64; i++)
        assert_int_equal(memory[i], 0xa5);
    free(memory);
}

static void members_are_found_by_id_and_strangers_are_not(void **state)
{
    (void)state;
    for (uint16_t members = 1; members <= TORC_NODES_MAX; members = (uint16_t)(members * 2 + 1)) {
        fixture_init(&fixture, 4, members, 1, 1);
        for (uint16_t i = 0; i < members; i++)
            fixture.member[i].id = 0x80000000u - i * 977u;
        struct ring *ring = fixture_build(&fixture);
        for (uint16_t i = 0; i < members; i++) {
            assert_int_equal(ring_member_by_id(ring, fixture.member[i].id), i);
            assert_int_equal(ring_member_by_id(ring, fixture.member[i].id + 1), RING_NO_MEMBER);
        }
        assert_int_equal(ring_member_by_id(ring, 0), RING_NO_MEMBER);
        free(ring);
    }
}

/* The fixture, spoilt by the caller, is refused with that sentence; ring_bytes agrees if it can. */
static void check_refused(const char *sentence, bool by_shape)
{
    static uint8_t memory[1 << 16] __attribute__((aligned(64)));
    const char *why = NULL;
    assert_null(ring_build(&fixture.spec, memory, &why));
    assert_string_equal(why, sentence);
    assert_int_equal(ring_bytes(&fixture.spec) == 0, by_shape);
    fixture_init(&fixture, 12, 3, 3, 2);
}

static void a_chain_has_no_more_replicas_than_there_are_members(void **state)
{
    (void)state;
    struct ring *ring = fixture_ring(12, 2, 3, 1);
    assert_int_equal(ring->class[0].replicas, 3);
    for (uint32_t i = 0; i < 12; i++) {
        assert_int_equal(ring->chain_length[i], 2);
        assert_int_not_equal(ring_chain(ring, i)[0].member, ring_chain(ring, i)[1].member);
        assert_int_equal(ring_chain(ring, i)[2].member, RING_NO_MEMBER);
    }
    free(ring);
}

static void a_wrong_shape_is_refused_by_name(void **state)
{
    (void)state;
    struct ring_spec *spec = &fixture.spec;
    fixture_init(&fixture, 12, 3, 3, 2);
    spec->cluster = 0;
    check_refused("the cluster id must not be 0", true);
    spec->epoch = 0;
    check_refused("the epoch must not be 0", true);
    spec->partitions = 0;
    check_refused("there must be 1 to 65536 partitions", true);
    spec->partitions = 65537;
    check_refused("there must be 1 to 65536 partitions", true);
    spec->members = 0;
    check_refused("there must be 1 to 1024 nodes", true);
    spec->members = 1025;
    check_refused("there must be 1 to 1024 nodes", true);
    spec->replicas = 0;
    check_refused("there must be 1 to 8 replicas", true);
    spec->replicas = 9;
    check_refused("there must be 1 to 8 replicas", true);
    spec->hash = 3;
    check_refused("the hash must be xxh3 or sha1", true);
    spec->claim = 0;
    check_refused("the claim must be spread or blocks", true);
    spec->class.session_window = 48;
    check_refused("the class's session window must be a power of 2", true);
    spec->class.window = 0;
    check_refused("the class's window must be a power of 2", true);
    spec->class.sessions = 0;
    check_refused("the class must allow at least one session", true);
}

static void a_wrong_member_is_refused_by_name(void **state)
{
    (void)state;
    fixture_init(&fixture, 12, 3, 3, 2);
    struct ring_member *last = &fixture.member[2];
    last->id = 0;
    check_refused("a node's id must not be 0", false);
    last->id = 1;
    check_refused("two nodes have the same id", false);
    last->workers = 0;
    check_refused("a node must have 1 to 64 workers", false);
    last->workers = 65;
    check_refused("a node must have 1 to 64 workers", false);
    last->address.port = 65535;
    check_refused("a node's ports, one a worker, must not pass 65535", false);
    last->state = RING_MEMBER_UNUSED;
    check_refused("a place of no member must be empty", false);
    fixture.member[2] = (struct ring_member){.state = RING_MEMBER_UNUSED};
    check_refused("a node's id must not be 0", false);
    last->state = 5;
    check_refused("a node is in a state that does not exist", false);
    memset(last->name, 'x', sizeof last->name);
    check_refused("a node's name must be shorter than 32 bytes", false);
}

/* ---- given chains ---- */

#define GIVEN 4u

/* Four chains over five places, of which place 3 is no member's. */
static void given_chains(struct ring_chain_spec *chain)
{
    fixture_init(&fixture, GIVEN, 5, 3, 2);
    fixture.spec.epoch = 9;
    fixture.member[3] = (struct ring_member){.state = RING_MEMBER_UNUSED};
    memset(chain, 0, sizeof *chain * GIVEN);
    chain[0] = (struct ring_chain_spec){
        .epoch = 9, .begun = 1, .length = 3, .replica = {{2, 1}, {0, 0}, {4, 1}}};
    chain[1] = (struct ring_chain_spec){
        .epoch = 7, .begun = 2, .length = 2, .joined = 1, .replica = {{0, 0}, {1, 1}, {2, 0}}};
    chain[2] = (struct ring_chain_spec){.epoch = 8,
        .begun = 8,
        .length = 4,
        .leaver = 1,
        .replica = {{0, 1}, {1, 1}, {2, 0}, {4, 0}}};
    chain[3] = (struct ring_chain_spec){.epoch = 6, .begun = 1, .flags = RING_CHAIN_WAITING};
}

static uint8_t given_memory[2][1 << 14] __attribute__((aligned(64)));

static void given_chains_are_in_the_ring(void **state)
{
    (void)state;
    struct ring_chain_spec chain[GIVEN];
    const char *why = NULL;
    given_chains(chain);
    assert_true(ring_bytes(&fixture.spec) <= sizeof given_memory[0]);
    struct ring *ring = ring_build_chains(&fixture.spec, chain, given_memory[0], &why);
    assert_non_null(ring);
    for (uint32_t p = 0; p < GIVEN; p++) {
        uint8_t places = (uint8_t)(chain[p].length + chain[p].joined);
        assert_int_equal(ring->chain_epoch[p], chain[p].epoch);
        assert_int_equal(ring->chain_begun[p], chain[p].begun);
        assert_int_equal(ring->leaver[p], chain[p].leaver);
        assert_int_equal(ring->chain_flags[p], chain[p].flags);
        assert_int_equal(ring->chain_length[p], chain[p].length);
        assert_int_equal(ring_chain_places(ring, p), places);
        assert_memory_equal(ring_chain(ring, p), chain[p].replica, places * sizeof(uint32_t));
        for (uint16_t i = places; i < ring->stride; i++)
            assert_int_equal(ring_chain(ring, p)[i].member, RING_NO_MEMBER);
    }
    assert_int_equal(ring_member_by_id(ring, 5), 4);
    assert_int_equal(ring_member_by_id(ring, 4), RING_NO_MEMBER);
    assert_int_equal(ring_member_by_id(ring, 0), RING_NO_MEMBER);
    struct ring *again = ring_build_chains(&fixture.spec, chain, given_memory[1], &why);
    assert_int_equal(again->bytes, ring->bytes);
    assert_memory_equal(again->chain, ring->chain, sizeof *ring->chain * GIVEN * ring->stride);
}

/* ---- several classes ---- */

/* Beside class 0 with two chains of up to four: class 1, one chain of up to six, synced to disks.
 */
static struct ring_class given_class;
static void given_classes(struct ring_chain_spec *chain)
{
    given_chains(chain);
    given_class = fixture.spec.class;
    given_class.number = 1;
    given_class.partitions = 2;
    given_class.replicas = 5;
    given_class.hash = TORC_HASH_SHA1;
    given_class.durability = RING_DURABILITY_DISK;
    fixture.spec.partitions = 2;
    fixture.spec.more = 1;
    fixture.spec.other = &given_class;
}

static void places_of_classes_follow_each_other(void **state)
{
    (void)state;
    struct ring_chain_spec chain[GIVEN];
    const char *why = NULL;
    given_classes(chain);
    assert_true(ring_bytes(&fixture.spec) <= sizeof given_memory[0]);
    const struct ring *ring = ring_build_chains(&fixture.spec, chain, given_memory[0], &why);
    assert_non_null(ring);
    assert_int_equal(ring->classes, 2);
    assert_int_equal(ring->partitions, GIVEN);
    assert_int_equal(ring->stride, 5 + 2);
    assert_int_equal(ring_place(ring, 0, 1), 1);
    assert_int_equal(ring_place(ring, 0, 2), RING_NO_PLACE); /* although there is such a place */
    assert_int_equal(ring_place(ring, 1, 0), 2);
    assert_int_equal(ring_place(ring, 1, 1), 3);
    assert_int_equal(ring_place(ring, 1, 2), RING_NO_PLACE);
    assert_int_equal(ring_place(ring, 2, 0), RING_NO_PLACE);
    assert_int_equal(ring_place(ring, UINT16_MAX, 0), RING_NO_PLACE);
    for (uint32_t place = 0; place < GIVEN; place++) {
        const struct ring_name name = ring_name_of(ring, place);
        assert_int_equal(ring_place(ring, name.class, name.partition), place);
        assert_ptr_equal(ring_class_of(ring, place), &ring->class[name.class]);
        assert_int_equal(ring->chain_epoch[place], chain[place].epoch);
    }
    assert_int_equal(ring->class[1].durability, RING_DURABILITY_DISK);
    const struct ring_hash hash = {{0x80000000u}}; /* the middle of each class's keys */
    assert_int_equal(ring_partition(&ring->class[1], &hash), 1);
}

static void check_class_refused(const char *sentence)
{
    struct ring_chain_spec chain[GIVEN];
    const struct ring_class wrong = given_class;
    const char *why = NULL;
    given_classes(chain);
    given_class = wrong;
    assert_null(ring_build_chains(&fixture.spec, chain, given_memory[0], &why));
    assert_string_equal(why, sentence);
    given_classes(chain);
}

static void a_wrong_class_is_refused_by_name(void **state)
{
    (void)state;
    struct ring_chain_spec chain[GIVEN];
    given_classes(chain);
    given_class.number = 2;
    check_class_refused("classes must be numbered from 0 on");
    given_class.replicas = 0;
    check_class_refused("there must be 1 to 8 replicas");
    given_class.replicas = 2; /* and a chain has four */
    given_class.partitions = TORC_PARTITIONS_MAX;
    check_class_refused("there must be at most 65536 partitions in all classes");
    given_class.window *= 2;
    check_class_refused("all classes must have the same limits of sessions and logs");
    given_class.durability = 2;
    check_class_refused("durability must be memory or disk");
}

static void check_chain_refused(struct ring_chain_spec *chain, const char *sentence)
{
    const char *why = NULL;
    assert_null(ring_build_chains(&fixture.spec, chain, given_memory[0], &why));
    assert_string_equal(why, sentence);
    given_chains(chain);
}

static void a_wrong_chain_is_refused_by_name(void **state)
{
    (void)state;
    struct ring_chain_spec chain[GIVEN];
    given_chains(chain);
    chain[1].epoch = 10;
    check_chain_refused(chain, "a chain epoch must be 1 to the ring's epoch");
    chain[1].begun = 8;
    check_chain_refused(chain, "a chain must have begun at an epoch of 1 to its own");
    chain[2].length = 5;
    check_chain_refused(chain, "a chain must have at most one member more than replicas");
    chain[3].flags = 0;
    check_chain_refused(chain, "a chain without members must be waiting");
    chain[3].joined = 1;
    check_chain_refused(chain, "a chain must have at most one joiner, behind a tail");
    chain[2].leaver = 5;
    check_chain_refused(chain, "the one that is to leave must be a full member");
    chain[0].replica[1].member = 5;
    check_chain_refused(chain, "a chain has a member that does not exist");
    chain[0].replica[1].member = 3;
    check_chain_refused(chain, "a chain has a worker that does not exist");
    chain[0].replica[1].worker = 2;
    check_chain_refused(chain, "a chain has a worker that does not exist");
    chain[1].replica[2].member = 0;
    check_chain_refused(chain, "a chain has a member twice");
}

TEST_GROUP(ring_table)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(workers_share_replicas_heads_and_tails_evenly),
        cmocka_unit_test(the_same_spec_gives_the_same_ring),
        cmocka_unit_test(a_ring_says_what_its_spec_said),
        cmocka_unit_test(a_ring_lies_within_its_block),
        cmocka_unit_test(members_are_found_by_id_and_strangers_are_not),
        cmocka_unit_test(a_chain_has_no_more_replicas_than_there_are_members),
        cmocka_unit_test(a_wrong_shape_is_refused_by_name),
        cmocka_unit_test(a_wrong_member_is_refused_by_name),
        cmocka_unit_test(given_chains_are_in_the_ring),
        cmocka_unit_test(a_wrong_chain_is_refused_by_name),
        cmocka_unit_test(places_of_classes_follow_each_other),
        cmocka_unit_test(a_wrong_class_is_refused_by_name),
    };
    return GROUP_RUN(tests);
}
