/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client that bypasses the kernel: times 1,000 puts, one after the other.
 * docs/using/bypass.md explains it.
 *
 *   bypass 10.0.0.1 socket
 *   bypass 10.0.0.1 xdp eth1
 *   bypass 10.0.0.1 dpdk 0000:03:00.0 10.0.0.9/24
 */
#include <err.h>
#include <stdio.h>
#include <time.h>

#include <torc/client.h>
#include <torc/port.h>

#define SECOND 1000000000ull
#define PUTS   1000

static double now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void put(struct torc_client *client)
{
    const int code = torc_put(client, "fruit", 5, "apple", 5, 5 * SECOND, NULL);
    if (code != 0)
        errx(1, "put: %s. %s", torc_strerror(code), torc_client_trouble(client));
}

int main(int argc, char **argv)
{
    struct torc_client_options options = {0};
    struct torc_client *client;
    char error[512];
    if (argc < 3 || argc > 5)
        errx(2, "usage: bypass NODE[,NODE...] socket|xdp|dpdk [DEVICE [ADDRESS/BITS]]");
    const struct torc_port_options where = {
        .driver = argv[2], .device = argv[3], .address = argc > 4 ? argv[4] : NULL};
    if (torc_port_open(&where, &options.port, error, sizeof error) != 0 ||
        torc_client_create(argv[1], &options, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    put(client); /* the first one fetches the ring, and opens a session */
    const double begun_us = now_us();
    for (int i = 0; i < PUTS; i++)
        put(client);
    printf("%.1f us per put with %s\n", (now_us() - begun_us) / PUTS, torc_port_text(options.port));
    torc_client_close(client);
    torc_port_close(options.port);
    return 0;
}
