/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the files behind act.h share. A job is a list, a decision or an ending. It is one block of
 * memory, and is either running, with calls in the core, or paused. Only an open attempt has calls
 * while it is paused.
 *
 *   act_job.c    pauses, and the end of all jobs
 *   act_plan.c   a list's keys, their partitions, and the bodies of its requests
 *   act.c        a list's attempts
 *   act_pause.c  how long a list waits between two attempts
 *   act_end.c    what follows a decision: END for holds and records
 */
#ifndef CLIENT_TX_ACT_JOB_H
#define CLIENT_TX_ACT_JOB_H

#include "engine/client/tx/act.h"

struct act_job_kind {
    void (*resume)(struct act_job *job); /* after a pause */
    void (*stop)(struct act_job *job);   /* tells the caller, and frees the job */
    void (*free)(struct act_job *job);
    /* Of a job that can be acts->unknown. `settle` sets `settler`. */
    int (*settle)(struct act_job *job, uint64_t deadline_ns);
    void (*interrupt)(struct act_job *job);
    /* True if the job was chosen. It moves no job to another list. NULL: the job has no caller. */
    bool (*cancel)(struct act_job *job, struct client_choice choice);
};

struct act_job {
    const struct act_job_kind *kind;
    struct client_acts *acts;
    struct act_job *next, *before;
    const void *settler; /* as in client_acts_interrupt; NULL: it is not being settled */
    uint64_t due_ns;
    uint32_t calls; /* in the core */
    bool is_paused;
    bool awaits_unlock; /* its pause ends when the client has released some locks */
    bool awaits_ring;   /* a new ring ends the pause */
};

#define ACT_CROWDED_NS   200000u   /* pause of a job that found no room in the core */
#define ACT_RING_LOOK_NS 10000000u /* between two looks for a ring */

/* ---- act_job.c ---- */

void act_job_add(struct client_acts *acts, struct act_job *job, const struct act_job_kind *kind);
/* Frees the job's own block. */
void act_job_free(struct act_job *job);
void act_job_pause(struct act_job *job, uint64_t due_ns);
/* As client_core_submit; SESSION_OPEN: as client_core_open_session. The call's done() must begin
 * with act_job_answered. */
int act_job_submit(struct act_job *job, const struct client_call *call);
void act_job_answered(struct act_job *job);
/* As client_core_settle. */
int act_job_settle(struct act_job *job, uint64_t deadline_ns);

/* ---- act.c ---- */

/* Returns why a call cannot wait for the first ring any longer, as the core would; OK: it can. */
enum torc_status act_without_ring(const struct client_acts *acts, uint64_t deadline_ns);
/* Calls client_config.held. */
void act_note_held(
    const struct client_acts *acts, struct wire_key key, uint64_t deadline_ns, bool has_failed);

/* ---- act_end.c ---- */

struct act_ending;

/* T20: a job's wait for some steps of an ending. */
struct act_wait {
    struct act_job *job;       /* resumes when the wait is over */
    struct act_ending *ending; /* NULL: it is over */
    uint32_t open;             /* steps that are not known to have written their keys */
};

/* Returns an ending with room for so many steps and bytes of keys. NULL: there is no memory, and
 * the resolver will do its work. The calls below take NULL. */
struct act_ending *act_ending_new(struct client_acts *acts, uint32_t steps, size_t key_bytes);
/* Copies a step, whose bucket is an id. */
void act_ending_add(struct act_ending *ending, const struct wire_end_step *step);
/* Adds the last step to the wait. `held_at` is the version in the answer to its HOLD. */
void act_ending_await(struct act_ending *ending, struct act_wait *wait, uint64_t held_at);
/* Call before the memory of a wait is freed. Its ending continues. */
void act_wait_cancel(struct act_wait *wait);
/* T9: the record under `anchor` is removed after all steps. That takes the room of one step. */
void act_ending_forgets(struct act_ending *ending, const struct wire_tx_name *name,
    struct wire_key anchor, enum wire_end_verb verb);
/* Sends the steps. The ending frees itself. */
void act_ending_start(struct act_ending *ending);

#endif
