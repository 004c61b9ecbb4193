/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Makes torc-stepped of torc, for lab_backup_rounds. Before its backup scans a group of buckets, it
 * prints "free" or "paused", and waits for a line: "go", or "fail" for a scan that reads nothing.
 */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/ring/range.h"
#include "lib/backup/frozen.h"
#include "lib/client/client_host.h"

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's --wrap */
int __real_frozen_run(struct frozen_scan *scan);
int __wrap_frozen_run(struct frozen_scan *scan);
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

int __wrap_frozen_run(struct frozen_scan *scan)
{
    char line[8];
    puts(scan->tick != NULL ? "paused" : "free");
    fflush(stdout);
    while (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 10) == 0) {
        if (scan->tick != NULL)
            scan->tick(scan->context);
        torc_client_poll(scan->client, 0);
    }
    if (fgets(line, sizeof line, stdin) == NULL)
        exit(1);
    if (strcmp(line, "fail\n") != 0)
        return __real_frozen_run(scan);
    const struct ring_class *class = client_bucket_class(scan->client, scan->client->bucket);
    for (uint32_t p = 0; p < class->partitions; p++)
        scan->unread(scan->context, p, ring_range_of(class, p));
    return 0;
}
