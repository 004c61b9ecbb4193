/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Shared by restart.c, which checks and pauses, and restart_wait.c, which follows the node.
 */
#ifndef CLI_SERVER_RESTART_H
#define CLI_SERVER_RESTART_H

#include <string.h>

#include "tools/cli/server/server.h"

struct restart {
    struct server *server;
    struct torc_client *client;
    struct status status; /* of the last look */
    pid_t systemctl;      /* that restarts the node; 0: none runs */
    int handover;         /* the connection to torcd (tools/common/handover.h); -1: none */
    bool needs_handover;  /* the node serves, and was found safe to stop */
    bool is_forced;       /* a check has failed */
    bool has_paused;      /* this command has paused transfers, and has yet to resume them */
};

/* ---- restart.c ---- */

bool restart_is_interrupted(void);
/* Ends the pause, if this command has begun one. */
bool restart_resume(struct restart *restart);
/* Returns why the leader wants the member of that row to keep running. */
const char *restart_stop_reason(const json_t *member);

/* ---- restart_wait.c ---- */

/* Returns the node's own status, or NULL if it does not answer within a second. */
json_t *restart_ask_node(const struct restart *restart);
/* Call it once `systemctl` runs. Waits until the node is ready, and the next one may stop. */
bool restart_wait(struct restart *restart);

/* ---- what a status shows ---- */

/* `member` is a row of the status. NULL counts as down. */
static inline bool restart_is_down(const json_t *member)
{
    return member == NULL || strcmp(status_text(member, "state"), "down") == 0;
}

static inline bool restart_sees_pause(const struct status *status)
{
    return strcmp(status_text(status->json, "cluster.transfers"), "paused") == 0;
}

/* True if no copy runs or is due. */
static inline bool restart_sees_rest(const struct status *status)
{
    return status_number(status->json, "chains.joining") == 0 &&
           status_number(status->json, "plan.joins") == 0;
}

#endif
