/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What members can hold: their memory and services, and the classes that the leader makes of them.
 *
 * Context: control's thread.
 */
#ifndef LEADER_CAPACITY_H
#define LEADER_CAPACITY_H

#include "engine/control/peers/peers.h"
#include "engine/placement/quota_fit.h"

/* What one worker of a member holds by the cluster state, joins included. */
struct worker_load {
    uint32_t vnodes; /* of all classes */
    uint32_t first;  /* of class 0 */
    uint64_t blocks; /* that its vnodes of other classes may hold */
};

/* What follows from the memory of all members. The leader's. Quotas are in blocks. */
struct capacity {
    struct quota_fit_member
        *member;     /* [members_max] memory for class 0; no workers: it gets no replicas */
    uint32_t *share; /* [RING_CLASSES_MAX - 1][members_max] vnodes of class 1 and so on that each
                        member may hold */
    uint64_t news;   /* changes of the state and answers of peers when this was computed */
    bool known;      /* every member that is up has reported its memory */
    bool empties;    /* a drained member still has a replica, or a chain waits for memory */
    bool complete;   /* no member is down, so none will bring more memory */
    uint32_t usable; /* members that may hold replicas */
    uint32_t fits;   /* the largest quota under which all replicas find memory */
    uint32_t now;    /* the largest under which every worker can hold its vnodes */
    uint32_t with_spare; /* the largest under which it can hold one vnode more */
    uint32_t fullest;    /* blocks of the fullest vnode */
    uint64_t lacks_ns;   /* since when the quota in force does not fit; 0: it does */
    uint64_t asked_ns;   /* since when members are asked how full they are; 0: they are not */
};

/* ---- capacity.c ---- */

/* True if this node reports its memory, so that quotas follow it. */
bool capacity_is_configured(const struct membership *m);
/* Memory of this node's workers, and how much of it is in use. */
struct member_memory capacity_own(const struct membership *m);
/* Memory that the member reported under its current incarnation; false: nothing yet. */
bool capacity_of_member(struct membership *m, uint16_t slot, struct member_memory *memory);
/* Fills in m->capacity for these members, by slot. False: one that is up has not reported yet. */
bool capacity_compute(struct membership *m, const struct state_member *members);
/* The same for the members of the cluster state, unless nothing has changed. */
bool capacity_update(struct membership *m);
enum capacity_purpose { CAPACITY_TARGET, CAPACITY_STEPS };
/* Maximum number of vnodes of a class at the member, in the plan's target or while steps are under
 * way. */
uint32_t capacity_vnodes(struct membership *m, uint16_t slot, const struct ring_class *class,
    enum capacity_purpose what);
/* True if every member that is up has reported its memory. A new leader waits for that. */
bool capacity_is_known(struct membership *m);
/* True if another class fits after lowering the quota of class 0 as far as possible. Only while
 * capacity_is_known. */
bool capacity_takes_class(struct membership *m, const struct ring_class *class);
/* The same if one of the classes were `other`, which has its number. */
bool capacity_takes_change(struct membership *m, const struct ring_class *other);
/* Proposes that each vnode of the class may hold so many blocks. */
bool capacity_propose(struct membership *m, uint16_t class, uint32_t blocks);
/* Blocks that the worker has beyond what the vnodes in m->plan.load may hold; negative: too few. */
int64_t capacity_left_of_worker(struct membership *m, uint16_t slot, uint8_t worker);
/* True if all replicas fit without that member after lowering the quota as far as possible, or if
 * that is not known. */
bool capacity_suffices_without(struct membership *m, uint16_t slot);
/* True if each member that is up has reported its memory since. If not, asks them; call again
 * later. */
bool capacity_all_reported_since(struct membership *m, uint64_t at_ns);
/* Proposes another quota if one is due. True if it did. */
bool capacity_propose_quota(struct membership *m);
/* True if the quota is to be lowered, at once or when the wait for a member ends. Call it after
 * capacity_update. */
bool capacity_quota_will_fall(const struct membership *m);

/* ---- services.c ---- */

/* True if every member that is up has reported its services; else ask again later. */
bool services_are_known(struct membership *m, const char *name);
/* Why no bucket can be made with that service, and what to do, for the operator; NULL: it can. The
 * text is valid until the next call. Only while services_are_known. */
const char *services_fault(struct membership *m, const char *name);
/* True if the member has the service of the class, or has not reported yet. */
bool services_suffice(struct membership *m, uint16_t slot, const struct ring_class *class);
/* Name of a service that the member lacks, so that it gets no partitions of some bucket; NULL: it
 * lacks none. */
const char *services_lacked(struct membership *m, uint16_t slot);

/* ---- classes.c ---- */

enum class_answer {
    CLASS_EXISTS,
    CLASS_PENDING, /* not yet: call again after the next step, on the node that leads then */
    CLASS_REFUSED, /* *why has the reason, for the operator */
};
/*
 * The leader finds or proposes a class with the replicas, hash, durability, on_loss and min_members
 * of `wanted`, and with the service of that name. A new class also gets the partitions and
 * kv_blocks of `wanted`. With CLASS_EXISTS, *number is the class.
 */
enum class_answer class_choose(struct membership *m, const struct ring_class *wanted,
    const char *service, uint16_t *number, const char **why);
/* True if the class of that number has these settings and that service. */
bool class_is_such(const struct membership *m, uint16_t number, const struct ring_class *wanted,
    const char *service);
/* The leader lets all partitions of a class other than 0 hold so many bytes together. */
enum class_answer class_resize(
    struct membership *m, uint16_t number, uint64_t bytes, const char **why);

#endif
