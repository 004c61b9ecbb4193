/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of divisions (docs/internals/divisions.md). They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_DIVIDE_H
#define BASE_MUTANT_LIST_DIVIDE_H

#define DIVIDE_MUTANTS(X)                                                                          \
    X(writes_behind_divide, "D1: the head takes writes while its partition is divided")            \
    X(first_head_divides, "D1: only the first head appends DIVIDE")                                \
    X(divides_unapplied, "D2: a member divides before it has applied DIVIDE")                      \
    X(child_begins_at_1, "D3: a child's log begins at 1")                                          \
    X(halved_reads, "D4: a member answers reads while half of its keys are gone")                  \
    X(join_during_division, "D5: a member joins a chain that is being divided")                    \
    X(one_report_divides, "D6: one report ends a phase of a division")                             \
    X(child_goes_with_parent, "D7: a worker that skips a ring drops the child")                    \
    X(sent_write_follows_key, "D8: a client repeats its write at the child")                       \
    X(key_before_session, "D8: the parent refuses a key whose write it has executed")              \
    X(heir_unsynced, "D9: a member reports a division before HEIR is synced")                      \
    X(child_needs_old_parent, "D9: a child is lost once its parent has a new snapshot")            \
    X(division_called_off_late, "D10: a division is called off while members move keys")           \
    X(undivided_copy_counts, "a copy from before a division stays in use")                         \
    X(tags_separated, "a division goes by the whole key, whatever part is hashed")                 \
    X(child_forgets_expiry, "keys that move to a child never expire")                              \
    X(quota_halved_blindly, "each half gets half of the quota, whatever it uses")                  \
    X(places_stay, "a worker's vnodes keep their places when a class grows")                       \
    X(scan_parts_overlap, "a piece of a divided range keeps keys behind its end")                  \
    X(scan_of_half, "a scan of a range that was divided reads only its parent")                    \
    X(children_stay, "children stay on the workers of their parents")

#endif
