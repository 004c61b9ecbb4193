/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What control keeps of a forced recovery (recovery.c).
 */
#ifndef ADMIN_RECOVERY_H
#define ADMIN_RECOVERY_H

#include "engine/control/admin/types.h"

/*
 *   IDLE --> SURVEY --> READY --> VOTING --> WON
 *               |\--> ELSEWHERE      |
 *               \---> REFUSED <------/        An operator's question begins the next survey.
 */
enum recovery_phase {
    RECOVERY_IDLE,
    RECOVERY_SURVEY,    /* asks all members what they have */
    RECOVERY_ELSEWHERE, /* `newest` has a newer log, so the operator has to ask that node */
    RECOVERY_REFUSED,   /* `why` */
    RECOVERY_READY,     /* waits for the operator to accept the report */
    RECOVERY_VOTING,
    RECOVERY_WON,
};

/* What a survey found out about a member. All but the first count as lost. */
enum recovery_fate {
    FATE_SURVIVES,
    FATE_SILENT,
    FATE_EMPTY,   /* it runs without state */
    FATE_FOREIGN, /* it has another cluster's state, or an earlier recovery left it out */
    FATE_FAILED,  /* it runs, but has stopped serving */
};

struct recovery {
    enum recovery_phase phase;
    uint64_t since_ns;              /* when the phase began */
    uint64_t due_ns;                /* of the next requests */
    uint16_t cursor;                /* index of the next peer to ask */
    uint32_t number;                /* of the survey, which the operator's command repeats; not 0 */
    uint32_t newest;                /* a member's id */
    uint64_t last_index, last_term; /* of this node's log when the survey began */
    uint64_t term;                  /* of the forced election */
    uint64_t safe_ns;               /* see heartbeat.current_ns: the latest of all survivors */
    struct state state;             /* with all entries of this node's log, committed or not */
    struct arena arena;             /* of `state` */
    uint8_t *fate;                  /* [members_max] by slot of `state`: enum recovery_fate */
    uint32_t *voter;                /* [members_max] scratch */
    char why[WIRE_ANSWER_TEXT];
    struct info_text info;
};

#endif
