/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Tables that have lost keys or their last writes, before, during and after a repair.
 */
#include "lib/table/call.h"
#include "tests/unit/lib/table/table_fixture.h"

#define DOCUMENTS 24u

static const struct torc_table_call repair = {.verb = TABLE_REPAIR};

static struct table_schema *schema_of(const struct site *site)
{
    return site->client[0].table->schema;
}

static struct site *site_with_unique_index(uint64_t seed)
{
    struct site *site = site_with_documents(seed, 3, DOCUMENTS);
    SUCCEEDS(site, CALL(CREATE_INDEX, .index = "a", .unique = true));
    return site;
}

/* Returns what the document {"_id": id, "a": id} has in an index. */
static struct table_entry entry_of(
    const struct site *site, const struct table_index *index, unsigned id)
{
    struct table_buffer scratch = {0};
    json_t *document = json_pack("{si si}", "_id", id, "a", id);
    const struct table_entry entry = table_entry_of(schema_of(site), index, document, &scratch);
    json_decref(document);
    table_buffer_free(&scratch);
    return entry;
}

static struct table_key claim_of(const struct site *site, unsigned value)
{
    return entry_of(site, schema_of(site)->index, value).claim;
}

static uint32_t shard_of(const struct site *site, unsigned id)
{
    const struct table_name name = entry_of(site, &table_primary, id).name;
    return table_shard_of(schema_of(site), &name);
}

/* Returns the least _id from `id` on that is stored in this shard. */
static unsigned id_in(const struct site *site, uint32_t shard, unsigned id)
{
    while (shard_of(site, id) != shard)
        id++;
    return id;
}

/* Loses shard 1 and every other claim. Returns the number of documents that are left. */
static unsigned partition_lose(struct site *site)
{
    unsigned left = 0;
    site_lose(site, table_shard_key(schema_of(site), 1));
    for (unsigned i = 0; i < DOCUMENTS; i++) {
        left += shard_of(site, i) != 1;
        if (i % 2 == 0)
            site_lose(site, claim_of(site, i));
    }
    return left;
}

static void assert_survivors_unique(struct site *site)
{
    for (unsigned i = 0; i < DOCUMENTS; i++) {
        if (shard_of(site, i) == 1)
            continue;
        RETURNS(site, CALL(FIND_ONE, .query = json("{'a':%u}", i)),
            json("{'_id':%u,'a':%u,'k':1}", i, i));
        FAILS(site, CALL(INSERT_ONE, .document = json("{'_id':%u,'a':%u}", id_in(site, 0, 100), i)),
            EINUSE, json("_id %u has", i));
    }
}

static void assert_repairs(struct site *site)
{
    SUCCEEDS(site, repair);
    assert_int_equal(site->result.count, 0);
    site_check(site, 0);
    SUCCEEDS(site, CALL(DESCRIBE));
    assert_null(strstr(site->result.json, "needs_repair"));
    assert_null(strstr(site->result.json, "building"));
}

static void revision_set(struct site *site, uint32_t shard, uint64_t revision)
{
    const struct table_key key = table_shard_key(schema_of(site), shard);
    uint8_t value[TABLE_REVISION_BYTES];
    struct torc_action set = table_action(TORC_DO_SET, &key, TABLE_REVISION_NAME);
    table_schema_revision(&(struct table_schema){.revision = revision}, value);
    set.value = (struct torc_bytes){value, sizeof value};
    assert_int_equal(site_act(site, set), 0);
}

/* Sets a shard back to the time before its first index. */
static void shard_set_back(struct site *site, uint32_t shard)
{
    const struct table_key key = table_shard_key(schema_of(site), shard);
    struct torc_action range =
        table_span_action(&key, &(struct table_span){.from = {1, {'i'}}, .to = {1, {'j'}}});
    range.flags |= TORC_COUNTS | TORC_REMOVES;
    assert_int_equal(site_act(site, range), 0);
    revision_set(site, shard, 1);
}

/* Writes the first description of that incarnation, and leaves the copies as they are. */
static void description_set_back_to(struct site *site, uint32_t incarnation)
{
    const struct table_key key = table_key("t", "");
    struct table_schema *first =
        table_schema_new("t", schema_of(site)->shards, incarnation, &site->bucket);
    struct table_buffer text = {0};
    struct torc_action put = table_action(TORC_DO_PUT, &key, TABLE_NO_NAME);
    table_schema_put(&text, first);
    put.value = table_buffer_bytes(&text);
    assert_int_equal(site_act(site, put), 0);
    table_buffer_free(&text);
    table_schema_release(first);
}

static void description_set_back(struct site *site)
{
    description_set_back_to(site, schema_of(site)->incarnation);
}

static void a_unique_index_answers_rightly_without_its_claims(void **state)
{
    (void)state;
    struct site *site = site_with_unique_index(1);
    const unsigned left = partition_lose(site);
    assert_survivors_unique(site);
    FAILS(site, CALL(FIND_ONE, .query = json("{'a':%u}", id_in(site, 1, 0))), EIO, "table repair");
    FAILS(site, CALL(COUNT), EIO, "table repair");
    SUCCEEDS(site, CALL(INSERT_ONE, .document = json("{'_id':%u,'a':-1}", id_in(site, 2, 200))));
    site->extras.salvages = true;
    RETURNS(site, CALL(COUNT, .query = json("{'a':{'gte':0}}")), json("%u", left));
    site->extras.salvages = false;
    assert_repairs(site);
    assert_survivors_unique(site);
    const uint64_t before = site->sent;
    RETURNS(site, CALL(FIND_ONE, .query = json("{'a':-2}")), "null");
    assert_int_equal(site->sent - before, 2);
    /* The values of lost documents are free, but not their ids. */
    for (unsigned i = 0; i < DOCUMENTS; i++)
        if (shard_of(site, i) == 1)
            SUCCEEDS(site, CALL(INSERT_ONE, .document = json("{'a':%u}", i)));
    RETURNS(site, CALL(COUNT, .query = json("{'_id':{'lt':1000}}")), json("%u", left + 1));
    site_check(site, 0);
    site_free(site);
}

static void a_loss_at_any_step_of_a_call_changes_no_answer(void **state)
{
    (void)state;
    for (unsigned steps = 0; steps < 16; steps++) {
        struct site *site = site_with_unique_index(1);
        const bool inserts = steps % 2 == 0;
        site_pause_after(site,
            inserts ? CALL(INSERT_ONE, .document = json("{'_id':99,'a':5}"))
                    : CALL(COUNT, .query = json("{'a':5}")),
            steps / 2);
        site_lose(site, claim_of(site, 5));
        assert_int_equal(site_resume(site), inserts ? -TORC_EINUSE : 0);
        assert_int_equal(site->result.count, !inserts);
        site_free(site);
    }
}

static void a_repair_may_stop_at_any_step(void **state)
{
    (void)state;
    for (uint64_t lists = 1;; lists++) {
        struct site *site = site_with_unique_index(lists);
        const unsigned left = partition_lose(site);
        site->client[1].lists_left = lists;
        const int error = site_run(site, 1, repair);
        assert_survivors_unique(site);
        assert_repairs(site);
        RETURNS(site, CALL(COUNT), json("%u", left));
        site_free(site);
        if (error == 0)
            return;
    }
}

static void duplicates_are_found_and_left_to_the_operator(void **state)
{
    (void)state;
    for (unsigned steps = 0;; steps++) {
        struct site *site = site_with_unique_index(1);
        const struct table_key claim = claim_of(site, 5);
        site_act(site, table_action(TORC_DO_DELETE, &claim, TABLE_NO_NAME));
        SUCCEEDS(site, CALL(INSERT_ONE, .document = json("{'_id':-1,'a':5}")));
        SUCCEEDS(site, repair);
        assert_non_null(strstr(site->result.json, "unique value of another, in index +a: _id 5"));
        RETURNS(
            site, CALL(FIND, .query = json("{'a':5}")), "[{'_id':-1,'a':5},{'_id':5,'a':5,'k':1}]");
        const bool runs = site_pause_after(site, repair, steps);
        RETURNS(site, CALL(DELETE_ONE, .query = json("{'_id':5}")), "1");
        assert_int_equal(site_resume(site), 0);
        site_check(site, 0);
        assert_repairs(site);
        site_free(site);
        if (!runs)
            return;
    }
}

static void copies_stand_in_for_a_lost_description(void **state)
{
    (void)state;
    struct site *site = site_with_unique_index(1);
    const uint32_t keys = site_keys(site);
    site_lose(site, table_key("t", ""));
    for (uint32_t i = 1; i < TABLE_COPIES; i++)
        site_lose(site, table_copy_key("t", i));
    FAILS(site, CALL(CREATE), EINUSE, "exists");
    assert_survivors_unique(site);
    assert_repairs(site);
    assert_int_equal(site_keys(site), keys + 1); /* the counter of ids */
    /* A removal by release 0.2 leaves the copies. */
    site_lose(site, table_key("t", ""));
    for (uint32_t shard = 0; shard < 3; shard++)
        site_lose(site, table_shard_key(schema_of(site), shard));
    FAILS(site, CALL(COUNT), ENOTFOUND, "no table");
    RETURNS(site, CALL(CREATE, .shards = 1), "{'name':'t','shards':1,'indexes':[]}");
    site_free(site);
}

static void a_shard_or_description_that_went_back_is_repaired(void **state)
{
    (void)state;
    struct site *site = site_with_unique_index(1);
    const struct torc_table_call count = CALL(COUNT, .query = "{\"a\":{\"gte\":0}}");
    shard_set_back(site, 1);
    site->loss_epoch++;
    FAILS(
        site, CALL(INSERT_ONE, .document = json("{'_id':%u}", id_in(site, 1, 100))), EIO, "repair");
    FAILS(site, CALL(CREATE_INDEX, .index = "k"), EIO, "repair");
    FAILS(site, count, EIO, "repair");
    assert_repairs(site);
    RETURNS(site, count, json("%u", DOCUMENTS));
    description_set_back(site);
    for (uint32_t i = 0; i < TABLE_COPIES; i++)
        site_lose(site, table_copy_key("t", i));
    assert_int_equal(site_run(site, 1, count), -TORC_EIO);
    assert_repairs(site);
    SUCCEEDS(site, CALL(CREATE_INDEX, .index = "a", .unique = true));
    site_check(site, 0);
    site_free(site);
}

/* As when the description's partition continues from a stale copy. */
static void a_description_that_went_back_keeps_its_unique_index(void **state)
{
    (void)state;
    struct site *site = site_with_unique_index(1);
    description_set_back(site);
    shard_set_back(site, 1);
    site->loss_epoch++;
    const struct torc_table_call duplicate = CALL(
        INSERT_ONE, .document = json("{'_id':%u,'a':%u}", id_in(site, 1, 100), id_in(site, 0, 0)));
    assert_int_not_equal(site_run(site, 1, duplicate), 0);
    assert_repairs(site);
    assert_survivors_unique(site);
    site_free(site);
}

static void a_description_of_a_former_table_gives_no_wrong_answer(void **state)
{
    (void)state;
    struct site *site = site_with_unique_index(1);
    description_set_back_to(site, schema_of(site)->incarnation + 1000000);
    site->loss_epoch++;
    assert_int_equal(site_run(site, 1, CALL(COUNT)), -TORC_EIO);
    assert_int_equal(
        site_run(site, 1, CALL(INSERT_ONE, .document = json("{'_id':99}"))), -TORC_EIO);
    site_free(site);
}

static void indexes_can_change_after_a_loss_that_hit_no_shard(void **state)
{
    (void)state;
    struct site *site = site_with_unique_index(1);
    site_lose(site, claim_of(site, id_in(site, 0, 0)));
    SUCCEEDS(site, CALL(CREATE_INDEX, .index = "k"));
    assert_non_null(strstr(site->result.json, "needs_repair"));
    assert_survivors_unique(site);
    SUCCEEDS(site, CALL(REMOVE_INDEX, .index = "a"));
    assert_null(strstr(site->result.json, "needs_repair"));
    site_free(site);
}

/* Clients 1 to 3 know an index that the restored table never had. */
static void a_description_from_before_a_restore_does_no_harm(void **state)
{
    (void)state;
    struct site *site = site_with_documents(1, 3, DOCUMENTS);
    for (uint32_t client = 1; client <= 3; client++)
        assert_int_equal(site_run(site, client, CALL(CREATE_INDEX, .index = "a")), 0);
    description_set_back(site);
    for (uint32_t shard = 0; shard < 3; shard++)
        shard_set_back(site, shard);
    assert_int_equal(site_run(site, 1, CALL(COUNT, .query = json("{'a':5}"))), 0);
    assert_int_equal(site->result.count, 1);
    assert_int_equal(site_run(site, 2, CALL(INSERT_ONE, .document = json("{'_id':98}"))), 0);
    site_check(site, 0);
    SUCCEEDS(site, CALL(CREATE_INDEX, .index = "k"));
    assert_int_equal(site_run(site, 3, CALL(INSERT_ONE, .document = json("{'_id':99,'k':1}"))), 0);
    site_check(site, 0);
    site_free(site);
}

TEST_GROUP(table_repair)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_unique_index_answers_rightly_without_its_claims),
        cmocka_unit_test(a_loss_at_any_step_of_a_call_changes_no_answer),
        cmocka_unit_test(a_repair_may_stop_at_any_step),
        cmocka_unit_test(duplicates_are_found_and_left_to_the_operator),
        cmocka_unit_test(copies_stand_in_for_a_lost_description),
        cmocka_unit_test(a_shard_or_description_that_went_back_is_repaired),
        cmocka_unit_test(a_description_that_went_back_keeps_its_unique_index),
        cmocka_unit_test(a_description_of_a_former_table_gives_no_wrong_answer),
        cmocka_unit_test(indexes_can_change_after_a_loss_that_hit_no_shard),
        cmocka_unit_test(a_description_from_before_a_restore_does_no_harm)};
    return GROUP_RUN(tests);
}
