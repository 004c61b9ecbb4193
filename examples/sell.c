/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Takes one item from a stock, and finds out whether it did, even if the cluster does not answer
 * for a while. docs/using/client.md explains it.
 *
 *   sell 10.0.0.1,10.0.0.2
 */
#include <err.h>
#include <stdio.h>

#include <torc/client.h>

#define SECOND 1000000000ull

int main(int argc, char **argv)
{
    struct torc_client *client;
    struct torc_result result;
    char error[256];
    int64_t stock = 0;
    if (argc != 2)
        errx(2, "usage: sell NODE[,NODE...]");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    int code = torc_add(client, "stock", 5, -1, 5 * SECOND, &stock, &result);
    if (code == -TORC_EUNKNOWN) {
        code = torc_settle(client, 60 * SECOND, &result);
        stock = torc_result_number(&result);
    }
    if (code != 0)
        errx(1, "add: %s: %s", torc_strerror(code), torc_status_text((int)result.status));
    printf("%lld left\n", (long long)stock);
    torc_client_close(client);
    return 0;
}
