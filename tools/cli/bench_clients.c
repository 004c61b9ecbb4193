/* SPDX-License-Identifier: BSD-3-Clause */
#include <stdlib.h>

#include "drivers/client/client_host.h"
#include "tools/cli/bench.h"

static int connect_one(struct bench *bench, uint32_t number)
{
    const struct bench_options *options = bench->options;
    struct client_extras extras = {.packet_requests = (uint32_t)options->batch};
    int status = CLI_DONE;
    if (options->devices != 0)
        status = bench_device_open(options, number, &extras.net);
    if (status != CLI_DONE)
        return status;
    bench->client[number] = cli_connect_with(options->cli, &extras, &status);
    bench->clients += bench->client[number] != NULL;
    return status;
}

int bench_connect(struct bench *bench)
{
    const struct bench_options *options = bench->options;
    int status = options->devices != 0 ? bench_devices_start(options) : CLI_DONE;
    bench->client = calloc(options->cli->clients, sizeof(struct torc_client *));
    if (bench->client == NULL)
        return CLI_NO;
    for (uint32_t i = 0; i < options->cli->clients && status == CLI_DONE; i++)
        status = connect_one(bench, i);
    return status;
}

void bench_disconnect(struct bench *bench)
{
    for (uint32_t i = 0; i < bench->clients; i++)
        torc_client_close(bench->client[i]);
    free(bench->client);
    if (bench->clients != 0 && bench->options->devices != 0)
        bench_devices_stop();
}
