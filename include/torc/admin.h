/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What an operator's program asks of a cluster: its status, the counters of its nodes, and changes
 * of members. torc/client.h includes this header, and its rules on threads and timeouts apply.
 */
#ifndef TORC_ADMIN_H
#define TORC_ADMIN_H

#include <torc/error.h>
#include <torc/ring.h>
#include <torc/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct torc_client;

/* ---- statistics ---- */

/*
 * Writes a node's counters as lines "name value", with a final 0, and returns their length.
 * -TORC_ENOTFOUND: no such node; -TORC_ETIMEDOUT; -TORC_ETOOBIG: the text is longer than `bytes`;
 * -TORC_EREFUSED; -TORC_EPERM: the client's account lacks the admin right.
 */
int torc_client_stats(
    struct torc_client *client, uint32_t node, uint64_t timeout_ns, char *text, size_t bytes);

/* Of the buckets that have the same torc_bucket_info.group. Replicas are not counted. */
struct torc_group_usage {
    uint64_t keys;
    uint64_t bytes, quota; /* that are used, and that may be */
    uint64_t evicted;      /* keys, since the nodes started */
    uint64_t reserved[4];
};
#define TORC_GROUPS_MAX 64u

/* With OK, `group` has TORC_GROUPS_MAX entries, which are valid during the callback. Else it is
 * NULL: TIMED_OUT; FORBIDDEN, the client's account lacks the admin right; STOPPED. */
typedef void (*torc_usage_callback)(
    void *context, enum torc_status status, const struct torc_group_usage *group);

/*
 * Asks all nodes that are up for their keys and bytes, and adds these. It does not wait: the
 * callback runs in torc_client_poll. 0; -TORC_EAGAIN: the client has no ring yet, or is asking a
 * node for a text of this header; -TORC_ENOMEM.
 */
int torc_client_usage(
    struct torc_client *client, uint64_t timeout_ns, torc_usage_callback callback, void *context);

/*
 * Asks a node to write a snapshot of each partition to disk, so that it can remove old parts of its
 * logs. Sets *number. The snapshots are complete when the node's counter "node.snapshots_done" has
 * reached this number. A node that is busy with an earlier request gives its number instead.
 * -TORC_EREFUSED: the node keeps no data on disk (durability: memory).
 */
int torc_client_snapshot(
    struct torc_client *client, uint32_t node, uint64_t timeout_ns, uint64_t *number);

/*
 * Writes the state of the cluster as node `node` knows it; 0: any node. The leader knows most. The
 * text has lines such as "cluster.leader 1", "chains.short 3", "member.2 name=n2 state=up ..." and
 * "chain.7 has=2 of=3 why=joining member=3". Returns as torc_client_stats does.
 */
int torc_client_status(
    struct torc_client *client, uint32_t node, uint64_t timeout_ns, char *text, size_t bytes);

/*
 * Writes the plan of the staged changes as node `node` knows it; only the leader has one. The text
 * has lines such as "plan.number 3735928559", "stage.4 name=n4 what=add",
 * "node.4 before=0 after=96 in_bytes=1048576" and "transfer.7 from=1 to=4 bytes=10922 ms=12".
 * Returns as torc_client_stats does.
 */
int torc_client_plan(
    struct torc_client *client, uint32_t node, uint64_t timeout_ns, char *text, size_t bytes);

/* ---- changes ---- */

enum torc_verb {
    TORC_MEMBER_ADD = 1,      /* node, name, address, workers; rack, capacity */
    TORC_MEMBER_REMOVE = 2,   /* node: once it holds no replica any more */
    TORC_MEMBER_DRAIN = 3,    /* node: it is to hold no replica; off: it may again */
    TORC_PARTITION_RESET = 4, /* first to last: those without any member left start empty */
    TORC_LEADER_TRANSFER = 5, /* node; 0: whoever is best */
    /* Staged changes: none takes effect before the commit. See torc_client_plan. */
    TORC_PLAN_ADD = 7,     /* as TORC_MEMBER_ADD */
    TORC_PLAN_DRAIN = 8,   /* as TORC_MEMBER_DRAIN */
    TORC_PLAN_REMOVE = 9,  /* as TORC_MEMBER_REMOVE */
    TORC_PLAN_COMMIT = 10, /* first: the plan's number. Refused if the plan is another one by now */
    TORC_PLAN_CLEAR = 11,  /* nothing is staged any more */
    /*
     * first to last: their replicas are compared now; torc_client_status of the leader has the
     * outcome. node: the member whose replicas count as right; 0: those of the majority.
     */
    TORC_PARTITION_COMPARE = 15,
    /* Raises the level for good. Refused while a member is down, or runs an older release. */
    TORC_UPGRADE_FINISH = 17,
};

enum torc_change_flag {
    /* While a member is down, TORC_MEMBER_REMOVE, TORC_MEMBER_DRAIN and TORC_PLAN_COMMIT are
     * refused with MISMATCH if they would leave partitions with one copy. This flag accepts that.
     */
    TORC_CHANGE_FORCE = 1,
    /* TORC_MEMBER_ADD, TORC_PLAN_ADD: the member may vote, and never holds a replica. Below level
       3, it is refused with UPGRADE. */
    TORC_CHANGE_WITNESS = 2,
};

struct torc_change {
    enum torc_verb verb;
    uint32_t node;
    bool off;
    uint32_t first, last;
    struct torc_addr address;
    uint16_t workers, rack;
    uint32_t capacity;    /* replicas that the member can hold; 0: as configured */
    const char *name;     /* shorter than TORC_MEMBER_NAME_BYTES; NULL: the member's last name */
    uint64_t flags;       /* enum torc_change_flag, or 0 */
    uint64_t reserved[3]; /* 0 */
};

#define TORC_LOST_MAX 16u
struct torc_changed {
    enum torc_status status;
    uint32_t lost_count; /* partitions that the change would lose, or has lost; `lost` has the first
                            ones */
    uint32_t lost[TORC_LOST_MAX];
    char text[208]; /* the reason for a refusal and what to do, or what happens next, or "" */
};

/*
 * Asks the cluster's leader for a change and waits until it is decided. A repeated request does
 * what is left to do. -TORC_EREFUSED, -TORC_ENOTFOUND: the result's text has the reason;
 * -TORC_ETIMEDOUT: no leader answered in time, and the change may still happen.
 */
int torc_client_change(struct torc_client *client, const struct torc_change *change,
    uint64_t timeout_ns, struct torc_changed *result);

/*
 * Lets the surviving members take over from the `count` members in `lost`, and waits until they
 * serve. It forces an election if they have no majority. Partitions that wait for the log of a lost
 * member go on from the survivors' logs, which needs level 3. Writes that only the lost members
 * have are lost. The client's seeds must include a survivor; it needs no ring.
 *
 * The caller must have switched the lost members off. They may return only with an empty data_dir
 * and `cluster.form: never`. The call may be repeated.
 *
 * 0: result->lost_count partitions still wait, since no survivor has their data; see
 * TORC_PARTITION_RESET. -TORC_EREFUSED: `lost` has a node that runs or is no member, or the level
 * is too low; -TORC_ETIMEDOUT: for example, another member does not answer. The result's text has
 * the reason for both. -TORC_EPERM: the client lacks the cluster's key; -TORC_EINVAL; -TORC_ENOMEM.
 */
int torc_client_recover(struct torc_client *client, const uint32_t *lost, uint32_t count,
    uint64_t timeout_ns, struct torc_changed *result);

/* Returns the cluster's level as the client last learned it; 0 before its first answer. It never
 * waits, but below the highest level it asks for the current one. Call it in the client's thread.
 */
uint32_t torc_client_level(struct torc_client *client);

#ifdef __cplusplus
}
#endif
#endif
