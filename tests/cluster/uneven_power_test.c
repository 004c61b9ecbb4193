/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The power of one node fails before that of the others (rules N10 to N12).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/cluster/state.h"
#include "engine/node/internal.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/replication/stale.h"
#include "tests/harness/divide.h"
#include "tests/harness/durable.h"
#include "tests/harness/group.h"
#include "tests/harness/health.h"
#include "tests/harness/scar.h"
#include "tests/harness/upgrade.h"
#include "tests/harness/world_inside.h"

#define MS      TALE_MS
#define AWAY_NS (1000 * MS)

static struct world *world;
static struct hand hand;
static unsigned head, middle, tail; /* ids, as partition 0 began */

static struct world_config shipped(void)
{
    struct world_config config = world_shipped();
    config.protect = 0; /* for the operator's requests */
    config.partitions = 1;
    config.places = 8;
    config.class.kv_blocks = 2000;
    config.data_away_ns = AWAY_NS;
    config.restart_wait_ns = WORLD_NO_RESTART_WAIT;
    config.large_logs = true;
    return config;
}

/* Key 0 has the value 1. */
static void begin(struct world_config config)
{
    world = world_create(&config);
    assert_true(world_serving(world, 10000 * MS));
    world_run(world, 500 * MS);
    head = divide_member(world, 0, 0);
    middle = divide_member(world, 0, 1);
    tail = divide_member(world, 0, config.replicas - 1);
    hand = hand_new(world, 0);
    assert_true(hand_open(&hand, 0, 1));
    durable_put(&hand, 0, 0, 1);
}

static struct vnode_set *set_of(unsigned id)
{
    return &world_node(world, id)->worker[0]->vnodes;
}

static void send_put(unsigned key, const char *value)
{
    char name[16];
    hand_key(world, 0, key, name);
    hand_send(&hand, 0, 0, WIRE_OP_PUT, ++hand.number, name, value, 0);
}

static bool has_dropped(struct world *in, void *unused)
{
    (void)unused;
    return world_newest(in)->chain[0].dropped.count > 0;
}

/* The node dies with a write under way, and the others go on without it. */
static void fails_first(unsigned id)
{
    send_put(2, "v2");
    world_run(world, 20000);
    world_kill(world, id);
    assert_true(world_run_until(world, has_dropped, NULL, 3000 * MS));
    world_run(world, 20 * MS);
}

static void all_fail(void)
{
    for (unsigned id = 1; id <= 3; id++)
        if (world_state(world, id) != NULL)
            world_kill(world, id);
}

static void all_start_but(unsigned absent)
{
    for (unsigned id = 1; id <= 3; id++)
        if (id != absent)
            world_start(world, id);
}

/* True if each chain takes writes, and has only members that run. */
static bool are_writable(struct world *in, void *unused)
{
    (void)unused;
    const struct state *state = world_leader(in) != 0 ? world_newest(in) : NULL;
    for (uint32_t p = 0; state != NULL && p < state->places; p++) {
        for (unsigned i = 0; i < state->chain[p].length; i++) {
            const struct state_member *member = &state->member[state_replicas(state, p)[i].member];
            if (world_state(in, member->id) == NULL ||
                member->incarnation != world_incarnation(in, member->id))
                return false;
        }
        if (state_is_read_only(state, p))
            return false;
    }
    return state != NULL && state->claimed;
}

static bool resumes(void)
{
    const bool has_resumed = world_run_until(world, are_writable, NULL, 15000 * MS);
    world_run(world, 100 * MS);
    assert_true(state_sound(world_newest(world)));
    return has_resumed && world_newest(world)->losses.count == 0;
}

static bool status_has(const char *words)
{
    json_t *status = health_verdict(world, world_leader(world));
    char *text = json_dumps(status, JSON_COMPACT);
    const bool has = strstr(text, words) != NULL;
    free(text);
    json_decref(status);
    return has;
}

static void any_two_of_three_resume(void **unused)
{
    (void)unused;
    for (unsigned order = 0; order < 6; order++) {
        const unsigned first = 1 + order % 3, absent = 1 + (first + order / 3) % 3;
        struct world_config config = shipped();
        config.partitions = 2; /* one stays empty */
        begin(config);
        fails_first(first);
        world_run(world, order % 2 * 1000 * MS); /* it lags, or is down */
        durable_put(&hand, 0, 1, 3);
        all_fail();
        all_start_but(absent);
        assert_true(resumes());
        durable_is_there(&hand, 0, 0, 1);
        durable_is_there(&hand, 0, 1, 3);
        durable_put(&hand, 0, 1, 4);
        world_destroy(world);
    }
}

static void a_short_holder_loses_no_write_from_before_the_drop(void **unused)
{
    (void)unused;
    begin(shipped());
    const unsigned batches = scar_batches(world, tail, TORC_DISK_STREAM_WORKER);
    durable_put(&hand, 0, 0, 2);
    fails_first(head);
    const uint32_t era = world_newest(world)->eras.lowest;
    all_fail();
    scar_shorten(world, tail, TORC_DISK_STREAM_WORKER, batches, DISK_SIM_ZEROED);
    all_start_but(middle);
    assert_true(resumes());
    durable_is_there(&hand, 0, 0, 2);
    assert_true(world_newest(world)->eras.lowest > era);
    world_destroy(world);
}

static void the_status_names_the_copy_of_a_dropped_member(void **unused)
{
    (void)unused;
    begin(shipped());
    world_run(world, 200 * MS);
    durable_put(&hand, 0, 0, 2); /* so that the logs know of a commit */
    fails_first(head);
    all_fail();
    assert_int_not_equal(scar_delete_files(world, tail, TORC_DISK_STREAM_WORKER, SCAR_ALL), 0);
    all_start_but(middle);
    world_run(world, 4 * AWAY_NS);
    assert_true(state_consults(world_newest(world), 0, (uint16_t)(head - 1)));
    char words[16];
    (void)snprintf(words, sizeof words, "\"copy\":%u", head);
    assert_true(status_has(words));
    world_destroy(world);
}

static bool consults(struct world *in, void *unused)
{
    (void)unused;
    return world_leader(in) != 0 && world_newest(in)->chain[0].dropped.are_consulted != 0;
}

/* Only the middle still has the last write, and is late. */
static void lose_write_on_the_tail(void)
{
    begin(shipped());
    fails_first(head);
    const unsigned batches = scar_batches(world, tail, TORC_DISK_STREAM_WORKER);
    durable_put(&hand, 0, 0, 2);
    world_run(world, 1500 * MS); /* for the commit index on disk */
    all_fail();
    scar_shorten(world, tail, TORC_DISK_STREAM_WORKER, batches, DISK_SIM_ZEROED);
    all_start_but(middle);
    assert_true(world_run_until(world, consults, NULL, 5000 * MS));
    world_run(world, AWAY_NS / 4);
}

static void the_other_holder_gets_data_away_to_return(void **unused)
{
    (void)unused;
    lose_write_on_the_tail();
    assert_true(status_has("\"cause\":\"grace\""));
    world_start(world, middle);
    assert_true(resumes());
    durable_is_there(&hand, 0, 0, 2);
    world_destroy(world);
}

static void a_loss_that_shows_later_is_reported(void **unused)
{
    (void)unused;
    lose_write_on_the_tail();
    assert_true(resumes());
    world_start(world, middle);
    world_run(world, 2000 * MS);
    assert_int_equal(world_newest(world)->chain[0].resumed.ahead, middle);
    world_destroy(world);
}

static void a_trimmed_copy_confirms_no_short_log(void **unused)
{
    (void)unused;
    begin(shipped());
    const unsigned batches = scar_batches(world, tail, TORC_DISK_STREAM_WORKER);
    durable_put(&hand, 0, 0, 2);
    world_kill(world, head); /* its disk does not know of that commit */
    const struct wire_admin drain = {.verb = WIRE_VERB_DRAIN, .id = head, .first = 1};
    world_run(world, 2000 * MS);
    assert_int_equal(operator_ask(world, &drain).status, TORC_STATUS_OK);
    world_start(world, head);
    world_run(world, 500 * MS);
    stale_trim(set_of(head), set_of(head)->stale.by_place[0]); /* as if log memory were short */
    world_run(world, 100 * MS);
    all_fail();
    scar_shorten(world, tail, TORC_DISK_STREAM_WORKER, batches, DISK_SIM_ZEROED);
    all_start_but(middle);
    assert_false(resumes());
    assert_true(status_has("\"cause\":\"absent\""));
    world_start(world, middle);
    assert_true(resumes());
    durable_is_there(&hand, 0, 0, 2);
    world_destroy(world);
}

static void both_halves_of_a_later_split_resume(void **unused)
{
    (void)unused;
    begin(shipped());
    fails_first(head);
    world_run(world, 1000 * MS);
    assert_int_equal(divide_ask(world, 0, 2).status, TORC_STATUS_OK);
    world_run(world, 1000 * MS);
    assert_int_equal(world_newest(world)->places, 2);
    all_fail();
    all_start_but(middle);
    assert_true(resumes());
    assert_int_equal(divide_keys(world, 0) + divide_keys(world, 1), 2);
    world_destroy(world);
}

/* ---- stamps ---- */

static void restart_and_find_stamps(unsigned workers)
{
    const struct state *state = world_newest(world);
    const uint64_t stamp = state->chain[0].stamp;
    const uint32_t places = state->places;
    assert_true(stamp != 0);
    world_kill(world, head);
    world_workers(world, head, workers);
    world_start(world, head);
    for (uint32_t p = 0; p < places; p++)
        assert_int_equal(shared_kept_named(world_meeting(world, head), p)->lineage.stamp, stamp);
    world_run(world, 1500 * MS);
    assert_true(world_whole(world));
}

static void stamps_outlast_snapshots_splits_and_other_workers(void **unused)
{
    (void)unused;
    struct world_config config = shipped();
    config.workers = 2;
    config.partitions = 2;
    begin(config);
    all_fail();
    all_start_but(0);
    assert_true(resumes());
    world_run(world, 1000 * MS);
    restart_and_find_stamps(2);
    const uint64_t snapshots = WORLD_COUNTER(world, head, disk_snapshots);
    world_meeting(world, head)->renew++;
    world_run(world, 1000 * MS);
    assert_true(WORLD_COUNTER(world, head, disk_snapshots) > snapshots);
    restart_and_find_stamps(2);
    divide_to(world, 3);
    restart_and_find_stamps(1);
    restart_and_find_stamps(1);
    world_destroy(world);
}

static void a_failover_commits_synced_entries_without_the_disk(void **unused)
{
    (void)unused;
    begin(shipped());
    all_fail();
    all_start_but(0);
    assert_true(resumes());
    world_run(world, 1000 * MS);
    const unsigned first = divide_member(world, 0, 0);
    const uint32_t serial = set_of(first)->disk->journal->vnode[set_of(first)->by_place[0]].serial;
    fails_first(divide_member(world, 0, 2));
    durable_is_there(&hand, 0, 2, 2);
    assert_int_equal(
        set_of(first)->disk->journal->vnode[set_of(first)->by_place[0]].serial, serial);
    world_destroy(world);
}

static void note_commit_without_stamp(void *committed, unsigned id, unsigned worker)
{
    (void)worker;
    const struct vnode_set *set = set_of(id);
    const uint32_t vnode = set->by_place[0];
    if (id == head && vnode != VNODE_NONE && set->disk->vnode[vnode].stamp.is_uncut)
        *(uint64_t *)committed = set->chains.chain[vnode].committed;
}

/* The head resumes alone, with a synced entry that nobody else has. If it committed that at once,
 * a second outage could erase the stamp, and another log might then count as the newer one. */
static void a_resumed_chain_commits_nothing_before_its_stamp_is_synced(void **unused)
{
    (void)unused;
    struct world_config config = shipped();
    config.replicas = 2;
    config.witness = 3;
    config.class.min_members = 1;
    config.trust_sync = true;
    begin(config);
    world_run(world, 100 * MS);
    const uint64_t before = set_of(head)->chains.chain[set_of(head)->by_place[0]].committed;
    world_kill(world, tail);
    send_put(2, "v2");
    world_run(world, 20 * MS);
    all_fail();
    uint64_t committed = UINT64_MAX;
    world_watch(world, note_commit_without_stamp, &committed);
    all_start_but(tail);
    assert_true(resumes());
    assert_in_range(committed, 0, before);
    durable_is_there(&hand, 0, 2, 2);
    world_destroy(world);
}

/* ---- cuts that are not synced ---- */

static void stop_log_at_cut(void *has_cut, unsigned id, unsigned worker)
{
    (void)worker;
    struct vnode_set *set = set_of(id);
    if (id != head || set->by_place[0] == VNODE_NONE || *(bool *)has_cut ||
        !set->disk->vnode[set->by_place[0]].stamp.is_uncut)
        return;
    journal_void(set->disk->journal, set->by_place[0]); /* its sync is not reported */
    *(bool *)has_cut = true;
}

static bool is_set(struct world *in, void *flag)
{
    (void)in;
    return *(bool *)flag;
}

static void no_chain_resumes_from_a_cut_that_is_not_synced(void **unused)
{
    (void)unused;
    struct world_config config = shipped();
    config.replicas = 2;
    config.witness = 3;
    begin(config);
    for (unsigned id = 1; id <= 3; id++)
        world_cut(world, head, id, id != head);
    send_put(0, "v2");
    world_run(world, 2000 * MS);
    bool has_cut = false;
    world_watch(world, stop_log_at_cut, &has_cut);
    world_heal(world);
    assert_true(world_run_until(world, is_set, &has_cut, 5000 * MS));
    world_kill(world, tail);
    world_run(world, 3000 * MS);
    assert_int_equal(state_full_up(world_newest(world), 0), 0);
    assert_true(status_has("\"cause\":\"unreported\""));
    world_meeting(world, head)->renew++; /* the next sync is reported */
    world_run(world, 1000 * MS);
    durable_is_there(&hand, 0, 0, 1);
    world_destroy(world);
}

TEST_GROUP(uneven_power)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_two_of_three_resume),
        cmocka_unit_test(a_short_holder_loses_no_write_from_before_the_drop),
        cmocka_unit_test(the_other_holder_gets_data_away_to_return),
        cmocka_unit_test(a_loss_that_shows_later_is_reported),
        cmocka_unit_test(a_trimmed_copy_confirms_no_short_log),
        cmocka_unit_test(both_halves_of_a_later_split_resume),
        cmocka_unit_test(stamps_outlast_snapshots_splits_and_other_workers),
        cmocka_unit_test(a_failover_commits_synced_entries_without_the_disk),
        cmocka_unit_test(a_resumed_chain_commits_nothing_before_its_stamp_is_synced),
        cmocka_unit_test(no_chain_resumes_from_a_cut_that_is_not_synced),
        cmocka_unit_test(the_status_names_the_copy_of_a_dropped_member),
    };
    return GROUP_RUN(tests);
}
