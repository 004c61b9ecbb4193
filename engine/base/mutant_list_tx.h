/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of transactions. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_TX_H
#define BASE_MUTANT_LIST_TX_H

#define TX_MUTANTS(X)                                                                              \
    X(no_holds_for_reading, "T2: a key that is only read gets no hold")                            \
    X(hold_not_padded, "T2: a hold has fewer blocks than its END needs")                           \
    X(restored_key_not_held, "T2: a key that is restored after its hold is not marked")            \
    X(commit_ignores_voids, "T5: a COMMIT counts with any void count")                             \
    X(void_keeps_count, "T6: VOID does not raise the void count")                                  \
    X(void_ignores_record, "T7: VOID answers never for a transaction with a record")               \
    X(end_of_any_hold, "T8: END removes the hold of another transaction")                          \
    X(end_of_all_readers, "T8: END removes a hold that other transactions share")                  \
    X(commit_cleared_with_bucket, "T9: a committed record goes with its removed bucket")           \
    X(scan_passes_holds, "T12: a scan misses a key that a transaction has created")                \
    X(long_doubts_left_out, "DOUBTS leaves out the holders of a key that fit no answer")           \
    X(heir_without_removals, "T16: the child of a division knows no earlier removal")              \
    X(held_key_written, "T11: a plain write changes a held key")                                   \
    X(held_key_read, "T12: a read shows a key that is held for writing")                           \
    X(prepared_record_forgotten, "T13: FORGET removes a prepared record")                          \
    X(missing_key_unchanged, "T16: a key that came and went counts as unchanged")                  \
    X(held_key_expires, "T17: a held key expires")                                                 \
    X(held_key_evicted, "T17: a held key is evicted")                                              \
    X(branch_not_counted, "T18: a branch that becomes committed is not counted")                   \
    X(snapshot_without_counts, "T19: a snapshot lacks both counts")                                \
    X(digest_without_counts, "T19: a digest leaves both counts out")                               \
    X(heir_without_counts, "T19: the child of a division begins without counts")                   \
    X(tx_name_reused, "T1: all transactions of a client have one name")                            \
    X(tx_anchor_least_durable, "T1: the anchor is in the least durable class")                     \
    X(tx_keeps_holds, "T3: a client leaves its holds after a refusal")                             \
    X(tx_commits_unheld, "T4: a client commits although a HOLD was refused")                       \
    X(tx_voids_unlearnt, "T5: a client does not learn the void count")                             \
    X(tx_forgets_early, "T9: a commit record is removed together with the holds")                  \
    X(tx_unknown_hold_counts, "T10: a HOLD with an unknown outcome counts as done")                \
    X(tx_unknown_drops, "T6: a client drops its holds after a COMMIT with an unknown outcome")     \
    X(unknown_bucket_is_final, "T6: a head that lacks a later key's bucket refuses for good")      \
    X(list_awaits_removed_bucket, "a list is repeated although a later key's bucket is gone")      \
    X(list_keeps_bucket_ids, "a list goes to a new cluster with the ids of the old one")           \
    X(tx_spans_clusters, "an attempt goes on in a cluster that was created again")                 \
    X(tx_holds_without_session, "T3: a client holds keys while it waits for a session")            \
    X(tx_pauses_too_short, "T3: pauses do not grow with the time that attempts take")              \
    X(long_read_needs_writing, "an account that may only read cannot read many keys")              \
    X(branch_less_durable, "T1: a branch is prepared in a less durable bucket than a key's")       \
    X(branch_of_any_account, "T13: an account decides the branch of another one")                  \
    X(committed_branch_rolled_back, "T13: a rollback removes a committed record")                  \
    X(branch_bucket_removed, "T13: a bucket is removed with its prepared branches")                \
    X(xa_prepare_commits, "XA: a prepare commits the branch")                                      \
    X(xa_reads_unchecked, "XA: a branch without writes is not checked")                            \
    X(xa_failed_branch_commits, "XA: a branch that has failed is prepared or committed")           \
    X(xa_recovers_any_account, "XA: a scan returns branches that the account cannot end")          \
    X(xa_silence_is_success, "XA: a decision without an answer counts as done")                    \
    X(tx_unordered, "T14: a client always sends all HOLDs at once")                                \
    X(tx_reads_once, "T16: a list over several partitions reads each only once")                   \
    X(tx_misses_removal, "T16: a key that came and went counts as unchanged")                      \
    X(tx_reads_for_ever, "T16: a list that only reads never takes holds")

#endif
