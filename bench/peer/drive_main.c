/* SPDX-License-Identifier: BSD-3-Clause
 *
 * bench-drive: puts the load of drive.h on running servers, which are torc's nodes or speak the
 * Redis protocol. It prints one line of JSON for bench/page.
 */
#include <err.h>
#include <stdio.h>

#include "bench/peer/drive.h"

static const char usage[] =
    "usage: bench-drive STORE [NAME=VALUE...]\n"
    "  seed=NODES [bucket=NAME] [sign=KEY-FILE]       torc, over sockets\n"
    "  port=N [confirm='WAIT 2 0'] [connections=N]    the Redis protocol, on loopback\n"
    "    [type=string|hash|list]\n" DRIVE_USAGE "  expiry=UNIX-MS    of the keys that it writes\n"
    "  cued=1            measures from a byte on stdin until its end\n"
    "  servers=PID,...   whose processor time is reported";

int main(int argc, char **argv)
{
    (void)argc;
    const struct drive_load load = drive_parse(argv, usage);
    const bool is_torc = drive_text("seed", NULL) != NULL;
    if (is_torc == (drive_text("port", NULL) != NULL))
        errx(2, "%s", usage);
    const struct drive_figures figures = drive_run(is_torc ? &drive_torc : &drive_resp, &load);
    printf("{\"servers\": %f, \"client\": %f, ", figures.servers_us, figures.own_us);
    drive_print(&figures);
    puts("}");
    return 0;
}
