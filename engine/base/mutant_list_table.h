/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of tables. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_TABLE_H
#define BASE_MUTANT_LIST_TABLE_H

#define TABLE_MUTANTS(X)                                                                           \
    X(table_ignores_token, "D1: a write does not expect the token that it has read")               \
    X(table_keeps_old_element, "D1: an update leaves the old index element")                       \
    X(table_writes_any_revision, "D2: a client with an old description writes")                    \
    X(table_reads_any_revision, "D2: a client with an old description reads")                      \
    X(table_builds_before_raise, "D3: a build begins before all shards have its revision")         \
    X(table_builds_without_token, "D3: a build adds the element of a document that has changed")   \
    X(table_uses_building_index, "D3: a query uses an index that is not ready")                    \
    X(table_overwrites_claim, "D4: a write takes a unique value that is claimed")                  \
    X(table_drops_any_claim, "D4: during a build, a write deletes the claim of another document")  \
    X(table_trusts_missing_claim, "D4: a lookup finds nothing in an index that was removed")       \
    X(table_frees_unique_at_once, "D4: a removed index allows duplicates while clients use it")    \
    X(table_claims_stay_firm, "D4: a delete in a full partition leaves a claim that is not loose") \
    X(table_drops_loose_claim, "D4: a write takes a loose claim from a document that has it")      \
    X(table_without_guard, "D5: two upserts with one query both insert")                           \
    X(table_trusts_index, "D6: a search does not check the conditions")                            \
    X(table_trusts_cut_values, "D6: values that are cut off count as ordered by _id")              \
    X(table_changes_unmatched, "D7: an update of many does not check a changed document again")    \
    X(table_updates_twice, "D7: an update of many meets a document again")                         \
    X(table_reads_outside_tx, "D8: a query in a transaction is not checked at the commit")         \
    X(table_publishes_alone, "D10: a backup may have a description and shards that do not fit")    \
    X(table_in_any_bucket, "D9: a table is created in a bucket that evicts")                       \
    X(table_lost_shard_is_empty, "D9: a missing shard counts as empty")

#endif
