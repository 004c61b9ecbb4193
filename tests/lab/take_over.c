/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Calls torc_client_recover for lab_pair. usage: take-over SEEDS LOST
 */
#include <stdio.h>
#include <stdlib.h>

#include <torc/client.h>

#define PATIENCE_NS UINT64_C(60000000000)

int main(int argc, char **argv)
{
    struct torc_client *client;
    struct torc_changed result;
    char error[256] = "usage: take-over SEEDS LOST";
    if (argc != 3 || torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0) {
        puts(error);
        return 2;
    }
    const uint32_t lost = (uint32_t)strtoul(argv[2], NULL, 10);
    const int code = torc_client_recover(client, &lost, 1, PATIENCE_NS, &result);
    if (code == 0)
        printf("%u partitions wait\n", result.lost_count);
    else
        printf("%s: %s\n", torc_strerror(code), result.text);
    torc_client_close(client);
    return code != 0;
}
