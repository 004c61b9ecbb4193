/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of transactions, scripts and pipelines in torc-redis. They are a part of
 * TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_REDIS_H
#define BASE_MUTANT_LIST_REDIS_H

#define REDIS_MUTANTS(X)                                                                           \
    X(draft_expects_nothing, "a transaction commits although what it has read has changed")        \
    X(draft_mixes_versions, "a transaction uses results of two versions of a key")                 \
    X(draft_ignores_history, "an action gets the result that it had before a write")               \
    X(draft_id_drawn_again, "a commit gives a stream's entry another id than was answered")        \
    X(pieces_keep_limit, "each piece of a large range takes the whole limit again")                \
    X(pieces_keep_ranks, "a removal in parts does not move its ranks")                             \
    X(part_replaces_result, "each part of a stored result deletes those before it")                \
    X(refused_entry_trims, "XADD trims although its id is refused")                                \
    X(no_lanes, "transactions on one key do not take turns")                                       \
    X(lane_keeps_deadlines, "transactions time out in a long lane that moves")                     \
    X(blind_writes_pass_lanes, "writes of several keys hold them without taking turns")            \
    X(failed_watch_forgotten, "EXEC runs unguarded behind a WATCH that has failed")                \
    X(list_takes_all_time, "a key that is unavailable fails the commands before it")               \
    X(scan_strands_overlap, "KEYS and DBSIZE read a partition several times")                      \
    X(pipeline_shares_refusal, "one refused command fails the others of its pipeline")             \
    X(split_shares_deadline, "the commands of a split MULTI have the time of one")                 \
    X(failed_script_writes, "the writes of a script that fails stay")                              \
    X(script_replay_unchecked, "a script that runs again gets the replies to other calls")         \
    X(loaded_script_forgotten, "EVALs push out a script of SCRIPT LOAD")

#endif
