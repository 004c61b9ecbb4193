/* SPDX-License-Identifier: BSD-3-Clause
 *
 * In place of bench_device.c, in programs without DPDK.
 */
#include "tools/cli/bench.h"

int bench_devices_start(const struct bench_options *options)
{
    cli_say(options->cli, "--device: this program has no DPDK; use torc-dpdk instead, which "
                          "meson configure -Dbench=true -Ddpdk=true builds in bench/");
    return CLI_USAGE;
}

int bench_device_open(const struct bench_options *options, uint32_t number, struct torc_net **net)
{
    (void)number;
    (void)net;
    return bench_devices_start(options);
}

void bench_devices_stop(void) {}

void bench_device_thread_start(void) {}

void bench_device_thread_stop(void) {}
