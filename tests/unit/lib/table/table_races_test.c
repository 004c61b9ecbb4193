/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Several clients on one table: they write while indexes come and go, and they fail. An argument
 * sets the number of seeds.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/table/call.h"
#include "tests/harness/table_load.h"
#include "tests/unit/lib/table/table_fixture.h"

static uint64_t seeds = 12;

static void clients_that_race_and_fail_keep_the_rules(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct site *site = site_new(seed, 4000);
        struct table_load *load = table_load_new(seed, "w");
        for (uint32_t i = 0; i < SITE_CLIENTS; i++)
            table_load_join(load, &site->client[i].store);
        for (uint32_t step = 0; !load->has_ended && *load->failure == 0; step++) {
            struct site_client *client = &site->client[prng_below(&site->random, SITE_CLIENTS)];
            load->stops = load->calls > 1500;
            if (step % 16 == 0)
                client->is_paused = prng_below(&site->random, 5) == 0;
            site->is_full = !load->stops && step % 1024 > 800;
            if (step % 64 == 0)
                client->lists_left = prng_below(&site->random, 20) == 0 ? step % 7 : UINT64_MAX;
            table_load_step(load, (uint32_t)(client - site->client));
            site_step(site);
            assert_true(step < 1000000);
        }
        if (*load->failure != 0)
            fail_msg("seed %llu: %s", (unsigned long long)seed, load->failure);
        assert_true(load->is_checked && load->done > 500 && load->builds > 3);
        table_load_free(load);
        site_free(site);
    }
}

static struct site *site_with_documents(uint64_t seed, uint32_t shards, unsigned count)
{
    struct site *site = site_new(seed, 4000);
    SUCCEEDS(site, CALL(CREATE, .shards = shards));
    for (unsigned i = 0; i < count; i++)
        SUCCEEDS(site, CALL(INSERT_ONE, .document = json("{'_id':%u,'a':%u,'k':1}", i, i)));
    return site;
}

static void an_interrupted_build_or_removal_is_continued(void **state)
{
    (void)state;
    for (uint64_t lists = 1; lists < 70; lists += 1 + lists / 12) {
        struct site *site = site_with_documents(lists, 2, 40);
        const struct torc_table_call build =
            CALL(CREATE_INDEX, .index = "a", .unique = lists % 3 != 0);
        const uint32_t keys = site_keys(site);
        site->client[1].lists_left = lists;
        site_run(site, 1, build);
        RETURNS(site, CALL(COUNT, .query = json("{'a':{'gte':0}}")), "40");
        RETURNS(site, CALL(UPDATE_ONE, .query = json("{'a':7}"), .document = json("{'a':70}")),
            "{'_id':7,'a':70,'k':1}");
        SUCCEEDS(site, build);
        assert_non_null(strstr(site->result.json, "ready"));
        site_check(site, 0);
        assert_non_null(strstr(site->result.json, "\"elements\":40"));
        site->client[1].lists_left = lists;
        site_run(site, 1, CALL(REMOVE_INDEX, .index = "a"));
        RETURNS(site, CALL(COUNT, .query = json("{'a':9}")), "1");
        RETURNS(site, CALL(DELETE, .query = json("{'a':{'lt':3}}")), "3");
        const int error = site_run(site, 0, CALL(REMOVE_INDEX, .index = "a"));
        assert_true(error == 0 || error == -TORC_ENOTFOUND);
        site_check(site, 0);
        assert_int_equal(site_keys(site), keys);
        site_free(site);
    }
}

static void a_client_with_an_old_description_notices_it(void **state)
{
    (void)state;
    struct site *site = site_with_documents(1, 2, 10);
    assert_int_equal(site_run(site, 1, CALL(CREATE_INDEX, .index = "k")), 0);
    SUCCEEDS(site, CALL(INSERT_ONE, .document = json("{'_id':10,'k':1}")));
    site_check(site, 0);
    assert_int_equal(site_run(site, 1, CALL(REMOVE_INDEX, .index = "k")), 0);
    RETURNS(site, CALL(COUNT, .query = json("{'k':1}")), "11");
    SUCCEEDS(site, CALL(CREATE_INDEX, .index = "a", .unique = true));
    assert_int_equal(site_run(site, 1, CALL(REMOVE_INDEX, .index = "a")), 0);
    RETURNS(site, CALL(COUNT, .query = json("{'a':3}")), "1");
    site_free(site);
}

/* Lets a call of client 1 make so many steps. False: it has ended. */
static bool pause_after(struct site *site, struct torc_table_call call, unsigned steps)
{
    site_begin(site, 1, call);
    while (steps-- > 0 && site_step(site))
        continue;
    site->client[1].is_paused = !site->has_ended;
    return !site->has_ended;
}

static int resume(struct site *site)
{
    site->client[1].is_paused = false;
    while (site_step(site))
        continue;
    return site->result.error;
}

static void a_write_at_any_step_of_a_build_is_in_the_index(void **state)
{
    (void)state;
    for (unsigned steps = 0;; steps++) {
        struct site *site = site_with_documents(1, 3, 6);
        /* The first and the last shard are raised with the description. */
        struct table_name name = {4, {'d', TABLE_TAG_ZERO + 1}};
        while (table_shard_of(site->client[0].table->schema, &name) != 1)
            name.data[2]++;
        const bool runs = pause_after(site, CALL(CREATE_INDEX, .index = "a"), steps);
        SUCCEEDS(site, CALL(UPDATE_ONE, .query = json("{'_id':%u}", name.data[2]),
                           .document = json("{'a':6}")));
        SUCCEEDS(site, CALL(INSERT_ONE, .document = json("{'a':7}")));
        assert_int_equal(resume(site), 0);
        RETURNS(site, CALL(COUNT, .query = json("{'a':{'gt':5}}")), "2");
        site_check(site, 0);
        site_free(site);
        if (!runs)
            return;
    }
}

/* Documents 0 and 1 have the same value until the build has claimed it for document 0. */
static void a_write_during_a_build_leaves_other_claims(void **state)
{
    (void)state;
    for (unsigned steps = 0;; steps++) {
        struct site *site = site_with_documents(1, 1, 2);
        RETURNS(site, CALL(UPDATE, .document = json("{'a':5}")), "2");
        const bool runs =
            pause_after(site, CALL(CREATE_INDEX, .index = "a", .unique = true), steps);
        SUCCEEDS(site, CALL(UPDATE_ONE, .query = json("{'_id':1}"), .document = json("{'a':6}")));
        const int error = resume(site);
        assert_true(error == 0 || error == -TORC_EINUSE);
        site_check(site, 0);
        site_free(site);
        if (!runs)
            return;
    }
}

static void a_delete_without_memory_may_stop_at_any_step(void **state)
{
    (void)state;
    for (uint64_t trial = 0; trial < 40; trial++) {
        struct site *site = site_with_documents(trial, 2, 3);
        SUCCEEDS(site, CALL(CREATE_INDEX, .index = "a", .unique = true));
        const struct table_key claim = table_claim_key(site->client[0].table->schema,
            site->client[0].table->schema->index, (struct torc_bytes)TORC_TEXT("\x29\x01\x00"));
        assert_int_equal(site_act(site, table_action(TORC_DO_LOOK, &claim, TABLE_NO_NAME)), 0);
        site->is_full = true;
        site->client[1].lists_left = trial / 4;
        const int error = site_run(site, 1, CALL(DELETE_ONE, .query = json("{'_id':1}")));
        site->is_full = false;
        SUCCEEDS(site, CALL(COUNT));
        const bool stays = site->result.count == 3;
        assert_true(error == -TORC_EUNKNOWN || stays == (error != 0));
        RETURNS(site, CALL(COUNT, .query = json("{'a':1}")), stays ? "1" : "0");
        const struct torc_bytes key = table_key_bytes(&claim);
        site_check_claim(site, &key);
        const char *document = json("{'_id':%u,'a':1}", trial % 2 == 0 ? 1 : 7);
        assert_int_equal(
            site_run(site, 0, CALL(INSERT_ONE, .document = document)), stays ? -TORC_EINUSE : 0);
        site_check(site, 0);
        site_free(site);
    }
}

static void a_build_at_any_step_of_such_a_delete_leaves_no_claim(void **state)
{
    (void)state;
    for (unsigned steps = 0;; steps++) {
        struct site *site = site_with_documents(1, 1, 1);
        const uint32_t keys = site_keys(site);
        const struct torc_table_call build = CALL(CREATE_INDEX, .index = "a", .unique = true);
        site->client[2].lists_left = 4; /* it has raised the shard */
        site_run(site, 2, build);
        site->is_full = true;
        const bool runs = pause_after(site, CALL(DELETE_ONE, .query = json("{'_id':0}")), steps);
        site->is_full = false;
        site->client[2].lists_left = 4; /* it has added the element */
        site_run(site, 2, build);
        site->is_full = true;
        resume(site);
        RETURNS(site, CALL(COUNT), "0");
        assert_int_equal(site_keys(site), keys);
        site_free(site);
        if (!runs)
            return;
    }
}

static void a_duplicate_after_an_interrupted_removal_is_found(void **state)
{
    (void)state;
    for (uint64_t lists = 1; lists < 24; lists++) {
        struct site *site = site_with_documents(lists, 8, 8);
        SUCCEEDS(site, CALL(CREATE_INDEX, .index = "a", .unique = true));
        site->client[1].lists_left = lists;
        site_run(site, 1, CALL(REMOVE_INDEX, .index = "a"));
        const uint64_t value = lists % 8;
        const int error = site_run(
            site, 2, CALL(INSERT_ONE, .document = json("{'_id':9,'a':%u}", (unsigned)value)));
        RETURNS(
            site, CALL(COUNT, .query = json("{'a':%u}", (unsigned)value)), error == 0 ? "2" : "1");
        site_free(site);
    }
}

static void swap(struct site *site, unsigned from, unsigned to)
{
    SUCCEEDS(
        site, CALL(UPDATE_ONE, .query = json("{'_id':%u}", from), .document = json("{'a':null}")));
    SUCCEEDS(site, CALL(UPDATE_ONE, .query = json("{'_id':%u}", to), .document = json("{'a':0}")));
}

/* The value moves on whenever the store has applied a list of the find. */
static void a_find_never_has_a_unique_value_twice(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct site *site = site_with_documents(seed, 4, 8);
        SUCCEEDS(site, CALL(CREATE_INDEX, .index = "a", .unique = true));
        bool runs = pause_after(site, CALL(FIND, .query = json("{'a':0}")), 3);
        for (unsigned at = 0; runs; at++) {
            if (at < 16)
                swap(site, at % 8, (at + 1) % 8);
            site->has_ended = site->client[1].is_paused = false;
            site_step(site);
            runs = site->client[1].is_paused = !site->has_ended;
        }
        assert_int_equal(site->result.count, 1);
        site_free(site);
    }
}

/* Another client inserts the document after each search, and deletes it after each refusal. */
static void an_upsert_by_id_meets_no_duplicate(void **state)
{
    (void)state;
    struct site *site = site_with_documents(1, 1, 0);
    assert_true(pause_after(site, CALL(UPSERT, .query = json("{'_id':1}"), .document = "{}"), 4));
    for (unsigned round = 0; round < 6; round++) {
        if (round % 2 == 0)
            SUCCEEDS(site, CALL(INSERT_ONE, .document = json("{'_id':1}")));
        else
            RETURNS(site, CALL(MAKE_EMPTY), "1");
        site->client[1].is_paused = false;
        assert_true(site_step(site) && site_step(site));
        site->client[1].is_paused = true;
    }
    assert_int_equal(resume(site), 0);
    RETURNS(site, CALL(COUNT), "1");
    site_free(site);
}

static void a_change_of_many_checks_each_document_again(void **state)
{
    (void)state;
    struct site *site = site_with_documents(1, 1, 5);
    assert_true(pause_after(site, CALL(DELETE, .query = json("{'k':1}")), 4));
    SUCCEEDS(site, CALL(UPDATE_ONE, .query = json("{'_id':2}"), .document = json("{'k':2}")));
    SUCCEEDS(site, CALL(UPDATE_ONE, .query = json("{'_id':3}"), .document = json("{'a':9}")));
    assert_int_equal(resume(site), 0);
    assert_int_equal(site->result.count, 4);
    RETURNS(site, CALL(FIND), "[{'_id':2,'a':2,'k':2}]");
    site_free(site);
}

static void an_update_that_moves_documents_counts_each_once(void **state)
{
    (void)state;
    struct site *site = site_with_documents(1, 1, 100);
    SUCCEEDS(site, CALL(CREATE_INDEX, .index = "a"));
    RETURNS(
        site, CALL(UPDATE, .query = json("{'a':{'gte':0}}"), .document = json("{'a':500}")), "100");
    site_free(site);
}

TEST_GROUP(table_races)
{
    if (argc > 1)
        seeds = strtoull(argv[1], NULL, 10);
    const struct CMUnitTest tests[] = {cmocka_unit_test(clients_that_race_and_fail_keep_the_rules),
        cmocka_unit_test(an_interrupted_build_or_removal_is_continued),
        cmocka_unit_test(a_client_with_an_old_description_notices_it),
        cmocka_unit_test(a_write_at_any_step_of_a_build_is_in_the_index),
        cmocka_unit_test(a_write_during_a_build_leaves_other_claims),
        cmocka_unit_test(a_delete_without_memory_may_stop_at_any_step),
        cmocka_unit_test(a_build_at_any_step_of_such_a_delete_leaves_no_claim),
        cmocka_unit_test(a_duplicate_after_an_interrupted_removal_is_found),
        cmocka_unit_test(a_find_never_has_a_unique_value_twice),
        cmocka_unit_test(an_upsert_by_id_meets_no_duplicate),
        cmocka_unit_test(a_change_of_many_checks_each_document_again),
        cmocka_unit_test(an_update_that_moves_documents_counts_each_once)};
    return GROUP_RUN(tests);
}
