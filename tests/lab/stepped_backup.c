/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Makes torc-stepped of torc, for lab_backup_rounds. Before its backup scans a group of buckets, it
 * prints "free" or "paused", and waits for a line: "go", or "fail" for a scan that reads nothing.
 */
#include <poll.h>
#include <unistd.h>

#include "lib/backup/frozen.h"

static int stepped_run(struct frozen_scan *scan);
#define frozen_run stepped_run
#include "lib/backup/backup_cluster.c" /* NOLINT(bugprone-suspicious-include) */
#undef frozen_run

static int stepped_run(struct frozen_scan *scan)
{
    const struct cluster *cluster = scan->context;
    char line[8];
    puts(cluster->renew_ns != 0 ? "paused" : "free");
    fflush(stdout);
    while (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 10) == 0) {
        scan->tick(scan->context);
        torc_client_poll(scan->client, 0);
    }
    if (fgets(line, sizeof line, stdin) == NULL)
        return CLI_NO;
    if (strcmp(line, "fail\n") != 0)
        return frozen_run(scan);
    for (uint32_t p = 0; p < cluster->group.partitions; p++)
        scan->unread(scan->context, p, cluster->group.range[p]);
    return CLI_DONE;
}
