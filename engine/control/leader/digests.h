/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What control keeps of comparisons of replicas (digests.c). Nothing of it is in the cluster state:
 * a new leader begins without outcomes.
 *
 * Context: control's thread.
 */
#ifndef LEADER_DIGESTS_H
#define LEADER_DIGESTS_H

#include "engine/base/text.h"
#include "engine/control/admin/operators.h"

#define DIGESTS_RUNNING      64u                      /* comparisons in the cluster at a time */
#define DIGESTS_FINDINGS     16u                      /* that the status lists */
#define DIGESTS_MEMBERS      (TORC_REPLICAS_MAX + 1u) /* full members of a chain */
#define DIGESTS_STATUS_BYTES (1024u + DIGESTS_FINDINGS * 512u)

/* X(outcome, its name in the status) */
#define DIGEST_OUTCOMES(X)                                                                         \
    X(EQUAL, equal)                                                                                \
    X(REPAIRED, repaired)     /* a minority differed, and joins anew */                            \
    X(UNDECIDED, no_majority) /* replicas differ, and an operator has to choose */                 \
    X(NEEDED, needs_restart)  /* a minority differs, and min_members keeps it in the chain */      \
    X(CHANGING, changing)     /* not compared: the chain changes, or has one member */             \
    X(BUSY, busy)             /* not compared: a member gave up its digest, or did not answer */   \
    X(OLDER, older_release)   /* never: it stays for programs that read the status */              \
    X(NO_DIGEST, no_digest)   /* not compared: the service computes none */

#define DIGEST_OUTCOME(outcome, name) DIGEST_##outcome,
enum digest_outcome { DIGEST_NONE, DIGEST_OUTCOMES(DIGEST_OUTCOME) DIGEST_OUTCOME_COUNT };
#undef DIGEST_OUTCOME

/* Where an operator's request for a chain stands. */
enum digest_request { DIGEST_UNASKED, DIGEST_ASKED, DIGEST_ASKED_RUNS };

struct digest_chain {
    uint64_t due_ns;  /* earliest time of the next attempt */
    uint64_t epoch;   /* DIGEST_NEEDED: the chain epoch in which that holds */
    uint64_t equal;   /* chain epoch in which the replicas were last found equal; 0: none */
    uint32_t trusted; /* id of the member that is right by the operator's request; 0: none */
    uint8_t tries;    /* attempts that are left; 0: no comparison is due */
    uint8_t outcome;  /* enum digest_outcome, of the last comparison */
    uint8_t request;  /* enum digest_request */
    bool is_pinned;   /* a member is being told that it differs */
};

struct digest_member {
    uint64_t number, sum, keys; /* as in its answer */
    uint64_t heard_ns;          /* its last answer, or the beginning of the phase */
    uint32_t id;
    uint16_t slot, worker;
    bool is_done; /* it has sent its digest; after the verdict: it does not have to be told */
    bool differs;
};

enum digest_phase { DIGEST_SUMS, DIGEST_VERDICT };

struct digest_comparison {
    uint64_t id;    /* as DIGEST frames name it */
    uint64_t epoch; /* of the chain */
    uint64_t begun_ns, ask_ns;
    uint32_t place;
    uint32_t trusted; /* as in struct digest_chain */
    uint8_t phase;    /* enum digest_phase */
    uint8_t failed;   /* enum digest_outcome: why there will be no verdict; DIGEST_NONE */
    uint8_t members;
    bool is_kept; /* min_members keeps one of the replicas that differ in the chain */
    struct digest_member member[DIGESTS_MEMBERS];
};

/* A chain whose replicas differed. */
struct digest_finding {
    uint64_t found_ns; /* 0: none */
    uint32_t place;
    uint8_t outcome; /* enum digest_outcome: REPAIRED, UNDECIDED or NEEDED */
    uint8_t members;
    struct digest_member member[DIGESTS_MEMBERS];
};

struct digests {
    struct digest_chain *chain; /* [places] */
    uint64_t *summing;          /* [members_max] by slot: bit of each worker in a comparison */
    struct digest_comparison *running; /* [DIGESTS_RUNNING] the first `count` */
    uint32_t count;
    uint32_t next;                           /* place at which the search for due chains goes on */
    uint32_t serial;                         /* of the newest comparison */
    uint32_t tick_places;                    /* how many chains there were at `tick` */
    uint64_t tick;                           /* of the schedule: with each, the next chain is due */
    uint64_t look_ns;                        /* when to search for due chains */
    uint32_t asked;                          /* chains that operators still wait for */
    uint32_t answered[DIGEST_OUTCOME_COUNT]; /* the other chains of their requests, by outcome */
    uint64_t compared, differed;             /* chains and replicas, since this node started */
    struct digest_finding finding[DIGESTS_FINDINGS];
    uint32_t findings; /* the first so many are in use */
    /* As a member: the last replica of this node that differed. */
    uint64_t own_ns; /* 0: none */
    uint32_t own_place;
};

/* ---- digests.c ---- */

/* Allocates the leader's records. */
void digests_create(struct membership *m, struct arena *arena, uint32_t places);
/* Call when this node becomes leader. */
void digests_begin(struct membership *m);
/* Begins, continues and ends comparisons of replicas. Returns when to call it again. */
uint64_t digests_step(struct membership *m);
/* Handles an operator's request to compare now, and answers it. */
void digests_request(
    struct membership *m, const struct operator_request *to, const struct wire_admin *admin);
/* Notes the answer of the member with that id. */
void digests_note(struct membership *m, uint32_t id, const struct wire_digest *answer);
/* Notes that a full member reported its replica as differing. True if the chain can spare it. */
bool digests_may_leave(struct membership *m, uint32_t place, uint16_t slot);
/* True if the plan must not change the chain now: a member is being told that it differs. */
bool digests_hold(const struct membership *m, uint32_t place);

/* ---- digests_member.c ---- */

/* Handles a DIGEST frame. `from` is NULL if this node leads and asks itself. */
void digests_receive(
    struct membership *m, const struct peer *from, const struct wire_digest *digest);

/* ---- digests_text.c ---- */

/* Appends the leader's lines about comparisons to the status. */
void digests_tell(const struct membership *m, struct text *text);
/* Names replicas that differ among the facts of the diagnosis, and so in the log. */
void digests_name(struct membership *m);

#endif
