/* SPDX-License-Identifier: BSD-3-Clause */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "lib/client/client_host.h"
#include "tools/cli/bench/bench.h"

/* Opens the port of device `number`. What to exit with, after a line on stderr. */
static int open_port(struct bench *bench, uint32_t number, uint32_t clients)
{
    const struct bench_options *options = bench->options;
    char ip[INET_ADDRSTRLEN], address[sizeof ip + 4], error[512];
    inet_ntop(AF_INET, &(struct in_addr){htonl(options->ip + number)}, ip, sizeof ip);
    snprintf(address, sizeof address, "%s/%u", ip, options->ip_bits);
    const struct torc_port_options port = {.driver = options->net,
        .device = options->device[number],
        .address = options->ip != 0 ? address : NULL,
        .gateway = options->gateway,
        .clients = clients,
        .hugepages = options->hugepages};
    const int code = torc_port_open(&port, &bench->port[number], error, sizeof error);
    if (code == 0)
        return CLI_DONE;
    cli_say(options->cli, "%s", error);
    return code == -TORC_EINVAL ? CLI_USAGE : CLI_UNREACHABLE;
}

int bench_connect(struct bench *bench)
{
    const struct bench_options *options = bench->options;
    const uint32_t clients = (uint32_t)load_options.clients;
    const uint32_t ports = options->devices > 1 ? options->devices : 1;
    const uint32_t each = strcmp(options->net, "xdp") == 0 ? clients : 1;
    int status = CLI_DONE;
    bench->client = calloc(clients, sizeof(struct torc_client *));
    if (bench->client == NULL)
        return CLI_NO;
    for (uint32_t i = 0; i < ports && status == CLI_DONE; i++)
        status = open_port(bench, i, each);
    for (uint32_t i = 0; i < clients && status == CLI_DONE; i++) {
        const struct client_extras extras = {
            .packet_requests = (uint32_t)options->batch, .port = bench->port[i % ports]};
        bench->client[i] = cli_connect_with(options->cli, &extras, &status);
        bench->clients += bench->client[i] != NULL;
    }
    return status;
}

void bench_disconnect(struct bench *bench)
{
    for (uint32_t i = 0; i < bench->clients; i++)
        torc_client_close(bench->client[i]);
    free(bench->client);
    for (uint32_t i = 0; i < BENCH_DEVICES_MAX; i++)
        torc_port_close(bench->port[i]);
}
