/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The first client: writes a key and reads it back. docs/using/client.md explains it.
 *
 *   hello 10.0.0.1,10.0.0.2
 */
#include <err.h>
#include <stdio.h>

#include <torc/client.h>

#define SECOND 1000000000ull

int main(int argc, char **argv)
{
    struct torc_client *client;
    struct torc_result result;
    char value[64], error[256];
    if (argc != 2)
        errx(2, "usage: hello NODE[,NODE...]");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    int code = torc_put(client, "fruit", 5, "apple", 5, 5 * SECOND, &result);
    if (code != 0)
        errx(1, "put: %s: %s", torc_strerror(code), torc_status_text((int)result.status));
    code = torc_get(client, "fruit", 5, value, sizeof value, 5 * SECOND, &result);
    if (code != 0)
        errx(1, "get: %s: %s", torc_strerror(code), torc_status_text((int)result.status));
    printf("fruit: %.*s\n", (int)result.value_bytes, value);
    torc_client_close(client);
    return 0;
}
