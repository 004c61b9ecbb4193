/* SPDX-License-Identifier: BSD-3-Clause
 *
 * One simulated world with its actors and checks, shared by run.c and finish.c.
 */
#ifndef SIM_RUN_INTERNAL_H
#define SIM_RUN_INTERNAL_H

#include "tests/sim/checks/caches.h"
#include "tests/sim/checks/echo.h"
#include "tests/sim/checks/fate.h"
#include "tests/sim/checks/progress.h"
#include "tests/sim/checks/rules.h"
#include "tests/sim/checks/transfers.h"
#include "tests/sim/faults/days.h"
#include "tests/sim/faults/digests.h"
#include "tests/sim/faults/disaster.h"
#include "tests/sim/faults/hiccups.h"
#include "tests/sim/faults/stranger.h"
#include "tests/sim/faults/strays.h"
#include "tests/sim/faults/weather.h"
#include "tests/sim/operators/admin.h"
#include "tests/sim/operators/backups.h"
#include "tests/sim/operators/planner.h"
#include "tests/sim/operators/upgrades.h"
#include "tests/sim/record/record.h"
#include "tests/sim/run.h"
#include "tests/sim/workloads/scans.h"
#include "tests/sim/workloads/tables.h"

#define MS 1000000ull
#define S  1000000000ull

/* Numbers of clients. The crew and the operators have lower ones, and guests.c the last three. */
#define RUN_CLIENT_PROBES  (WORLD_CLIENTS_MAX - 6) /* and the next one */
#define RUN_CLIENT_HICCUPS (WORLD_CLIENTS_MAX - 4)

struct run {
    const struct run_options *options;
    struct plan plan;
    struct world *world;
    struct crew *crew;
    struct weather *weather;
    struct rules *rules;
    struct fate *fate;
    struct admin *admin;
    struct history history;
    struct record record;
    struct days days;
    struct hiccups hiccups;
    struct strays strays;
    struct echo *echo;
    struct upgrades *upgrades;
    struct scans *scans;       /* NULL: nobody scans */
    struct logs *logs;         /* NULL: nobody uses a log */
    struct tables *tables;     /* NULL: nobody uses a table */
    struct watching *watching; /* NULL: nobody watches */
    struct planner *planner;   /* NULL, both: nobody plans */
    struct transfer_rules *transfers;
    struct transactions *transactions; /* NULL: nobody runs any */
    struct backups *backups;
    struct stranger stranger;
    struct disaster disaster;
    struct sim_digests digests;
    struct progress_check *progress;
    struct cache_check caches;
    uint8_t division_phase;
    bool is_aimed; /* a fault has been moved to an earlier time */
    uint64_t moments;
    uint64_t healed_ns; /* everything healed then, and all nodes served */
    uint64_t busy_sent; /* answers BUSY that were sent */
    uint64_t stuck;     /* chains found stuck until everything had healed */
    struct run_result result;
};

/* Records a broken invariant, unless another one broke before. */
void run_fail(struct run *run, const char *invariant, const char *why);
/* The same for one that broke at an earlier time. */
void run_fail_at(struct run *run, uint64_t ns, const char *invariant, const char *why);

/* Writes an event to the trace. `context` is the run. */
void run_story(void *context, const char *what);
__attribute__((format(printf, 2, 3))) void run_tell(struct run *run, const char *format, ...);

/* Fails the run if any actor or check has found something. */
void run_look(struct run *run);

/* After all has healed: lets the world go on for so long with new faults. */
void run_new_weather(struct run *run, uint64_t ns);

/* Heals all faults, and checks that everything finishes: liveness is an invariant, too. */
void run_finish(struct run *run);

#endif
