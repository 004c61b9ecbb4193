/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The status of a cluster.
 *
 *   status.c        asks the nodes     status_view.c   prints it for people
 *   cmd_status.c    the verb           differences.c   prints comparisons of replicas
 */
#ifndef CLI_ADMIN_STATUS_H
#define CLI_ADMIN_STATUS_H

#include "tools/cli/cli.h"
#include "tools/common/verdict.h"

/*
 * The best status that any node returned. Only the leader's is current: a node that restarted
 * without its state knows no members, and an isolated node knows an old state.
 */
struct status {
    json_t *json;    /* as torc status --json prints it; NULL: no node answered */
    bool leads;      /* it is the leader's own */
    json_t *silent;  /* ids of nodes that were asked and did not answer */
    json_t *tried;   /* addresses of the members that were asked, as text */
    json_t *forgot;  /* ids of nodes that answered, and know no members */
    uint32_t leader; /* the last node that was asked because another named it as leader; 0: none */
};

/* Asks members until the leader answers or the time is over. Free the result with status_free. */
struct status status_ask(struct torc_client *client, uint64_t timeout_ns);
void status_free(struct status *status);
/* Returns one node's own status. NULL: *code is the error. */
json_t *status_ask_node(struct torc_client *client, uint32_t node, uint64_t patience_ns, int *code);

/*
 * Asks all members that are up, for so long at most. Adds the verdict (verdict.h) to the status,
 * and returns its severity. Also adds `store` to each member and to the status: keys, bytes, quota,
 * fullest_percent, fullest_partition, full_partitions, refused (writes refused as FULL), prepared,
 * prepared_oldest_s and open_transactions. Those of the status count each partition once, and
 * `complete` there says whether all members answered. null: nothing is known.
 */
enum severity status_judge(
    const struct status *status, struct torc_client *client, uint64_t timeout_ns);

/* True if any member answered. Otherwise prints a line on stderr, and sets *exit. */
bool status_check(const struct cli *cli, const struct status *status, int *exit);

/* The member of that id, or NULL. */
const json_t *status_member(const struct status *status, uint32_t node);
/* True if a list such as `silent` has this id. */
bool status_lists(const json_t *list, long long node);

/* ---- cmd_status.c ---- */

/* Asks, and prints JSON or, for people, what `print` does. Returns the exit status. */
int status_show(const struct cli *cli, void (*print)(const struct status *status));

/*
 * Calls `ask` with the current leader until it returns an answer or the time is over. NULL after a
 * line on stderr, with the exit status in *exit.
 */
json_t *status_ask_leader(const struct cli *cli, struct torc_client *client,
    json_t *(*ask)(struct torc_client *client, uint32_t leader, uint64_t timeout_ns), int *exit);

/* ---- differences.c ---- */

/* Prints the lines of the status about comparisons of replicas. */
void status_print_comparisons(const json_t *status);
/* Prints how many partitions had each outcome, without a line's end, and returns their sum.
 * `prefix`: "digests" for the last comparison of each; "compare" for an operator's request. */
long long status_print_outcomes(const json_t *status, const char *prefix);
/* Prints the partitions whose replicas differ, or were repaired at most so long ago. */
void status_print_differences(const json_t *status, long long max_age_s);

/* ---- status_view.c ---- */

void status_print(const struct status *status);
/* Prints an entry of the verdict, without a line's end. */
void status_print_condition(const json_t *entry);
void status_print_members(const struct status *status);
/* "12.5 MiB" */
const char *status_size(long long bytes, char text[32]);
/* "0.4 s", "3 min"; "-" for 0 */
const char *status_time(long long ms, char text[32]);

/* The name of the partition of a row that has "class" and "partition": "7", or "2.7". */
const char *status_partition(const json_t *row, char text[48]);
/* Returns the text of the item `name` in a list that ends with zeros, or else `name`. */
const char *status_explain(const struct cli_item *item, const char *name);

/* Writes why there is no leader, and what to do, as one line without a newline. */
#define STATUS_TEXT_BYTES 512u
void status_no_leader(const struct status *status, char text[STATUS_TEXT_BYTES]);

#endif
