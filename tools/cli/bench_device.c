/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Clients over DPDK ports. Only build/bench/torc-dpdk has them, so that torc starts without DPDK.
 */
#include "drivers/net/dpdk/dpdk.h"
#include "drivers/net/dpdk/dpdk_eal.h"
#include "tools/cli/bench.h"

#define BENCH_PORT 7499u

int bench_devices_start(const struct bench_options *options)
{
    char error[256];
    const struct torc_dpdk_eal_config eal = {
        .device = options->device, .devices = options->devices};
    if (torc_dpdk_eal_start(&eal, error, sizeof error) == 0)
        return CLI_DONE;
    cli_say(options->cli, "%s", error);
    return CLI_UNREACHABLE;
}

int bench_device_open(const struct bench_options *options, uint32_t number, struct torc_net **net)
{
    char error[256];
    const struct torc_dpdk_config config = {.device = options->device[number],
        .ip = options->ip + number,
        .gateway = options->gateway,
        .prefix = options->ip_bits,
        .base_port = BENCH_PORT,
        .ports = 1,
        .queues = 1};
    if (torc_dpdk_open(&config, net, error, sizeof error) == 0)
        return CLI_DONE;
    cli_say(options->cli, "%s", error);
    return CLI_UNREACHABLE;
}

void bench_devices_stop(void)
{
    torc_dpdk_eal_stop();
}

void bench_device_thread_start(void)
{
    torc_dpdk_thread_start();
}

void bench_device_thread_stop(void)
{
    torc_dpdk_thread_stop();
}
