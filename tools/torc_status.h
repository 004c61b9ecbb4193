/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a cluster says of itself, and which of its nodes is to be believed.
 *
 *   torc_status.c        asks, and chooses        torc_status_view.c   what a person reads
 *   torc_cmd_status.c    the verb
 */
#ifndef TOOLS_TORC_STATUS_H
#define TOOLS_TORC_STATUS_H

#include "tools/torc_cli.h"

/*
 * The best status that was to be had. Only the leader's own says what is: a node that restarted
 * without its state knows no member at all, and one that is cut off what was long ago.
 */
struct status {
    json_t *json;    /* as torc status --json prints it; NULL: no node answered */
    bool leads;      /* it is the leader's own */
    json_t *silent;  /* ids of nodes that were asked and did not answer */
    json_t *forgot;  /* ... that answered, and know of no cluster */
    uint32_t leader; /* who was asked last as others named it; 0: nobody */
};

/* Asks members until one of them leads, for so long at most. To be freed by status_free. */
struct status status_ask(struct torc_client *client, uint64_t timeout_ns);
void status_free(struct status *status);

/*
 * Asks each member that answers how full its store is, for so long at most, and adds `store` to it
 * and to the status: keys, bytes, quota, fullest_percent, fullest_partition, and refused, writes
 * refused as FULL. Those of the status count each partition once, and `complete` there says whether
 * all members answered. null: nothing is known.
 */
void status_ask_stores(
    const struct status *status, struct torc_client *client, uint64_t timeout_ns);

/* False after a line on stderr, with what to exit with: it says nothing of members. */
bool status_check(const struct cli *cli, const struct status *status, int *exit);

/* The member of that id, or NULL. */
const json_t *status_member(const struct status *status, uint32_t node);
/* Does a list such as `silent` have this id? */
bool status_lists(const json_t *list, long long node);

long long status_number(const json_t *json, const char *name);
const char *status_text(const json_t *json, const char *name); /* "-" where there is none */

/* ---- torc_cmd_status.c ---- */

/* Asks, and prints JSON or, for people, what `print` does. What to exit with. */
int status_show(const struct cli *cli, void (*print)(const struct status *status));

/*
 * Calls `ask` with whoever leads, until it returns something or the time is over. NULL after a line
 * on stderr, with what to exit with in *exit.
 */
json_t *status_ask_leader(const struct cli *cli, struct torc_client *client,
    json_t *(*ask)(void *context, uint32_t leader, uint64_t timeout_ns), void *context, int *exit);

/* ---- torc_differences.c ---- */

/* Prints the lines of the status about comparisons of replicas. */
void status_print_comparisons(const json_t *status);
/* Prints how many partitions had each outcome, without a line's end, and returns their sum.
 * `prefix`: "digests" for the last comparison of each; "compare" for an operator's request. */
long long status_print_outcomes(const json_t *status, const char *prefix);
/* Prints the partitions whose replicas differ, or were repaired at most so long ago. */
void status_print_differences(const json_t *status, long long max_age_s);
/* Number of partitions whose replicas differ until an operator acts. */
long long status_unrepaired(const json_t *status);

/* ---- torc_status_view.c ---- */

void status_print(const struct status *status);
void status_print_members(const struct status *status);
/* "12.5 MiB" */
const char *status_size(long long bytes, char text[32]);
/* "0.4 s", "3 min"; "-" for 0 */
const char *status_time(long long ms, char text[32]);

/* Why nobody leads, as far as that can be told, and what to do. One line without its end. */
#define STATUS_TEXT_BYTES 512u
void status_no_leader(const struct status *status, char text[STATUS_TEXT_BYTES]);

#endif
