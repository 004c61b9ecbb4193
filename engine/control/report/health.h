/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The faults of a node and its cluster, as separate facts. diagnosis.c reports all current ones in
 * every step. They are joined to one text, and each is news once, when it begins.
 *
 *   health_begin; health_report, for each fact; then health_news until there is none
 *
 * Context: control's thread.
 */
#ifndef REPORT_HEALTH_H
#define REPORT_HEALTH_H

#include <stdbool.h>

#include "engine/base/text.h"

#define HEALTH_FACTS      32u /* current and remembered ones */
#define HEALTH_FACT_BYTES 256u
/* A refusal that recurs sooner than this is no news. */
#define HEALTH_QUIET_NS   UINT64_C(600000000000)

#define HEALTH_MTU_SMALL "the network interface's MTU is too small: raise it to 1280 or more"

struct health_fact {
    uint64_t round;    /* in which it was named last; 0: no fact */
    uint64_t seen_ns;  /* when that was */
    uint64_t quiet_ns; /* it is no news if it recurs within this time */
    bool is_known;
    char text[HEALTH_FACT_BYTES];
};

struct health {
    uint64_t round;
    uint64_t now_ns;
    uint32_t named; /* in this round */
    struct text *all;
    struct health_fact fact[HEALTH_FACTS];
};

/* Begins a round without facts. Their texts are appended to `all`. */
void health_begin(struct health *health, uint64_t now_ns, struct text *all);

/* Adds a fact to this round. Beyond HEALTH_FACTS, it appears only in `all`. */
void health_report(struct health *health, const char *text, uint64_t quiet_ns);

/* Returns a fact of this round that was not returned before, or NULL. */
const char *health_news(struct health *health);

#endif
