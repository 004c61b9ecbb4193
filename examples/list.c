/* SPDX-License-Identifier: BSD-3-Clause
 *
 * All keys that begin with "user:". docs/using/client.md explains it.
 *
 *   list 10.0.0.1,10.0.0.2
 */
#include <err.h>
#include <stdio.h>

#include <torc/scan.h>

#define SECOND 1000000000ull

static bool print(void *context, const struct torc_scanned *piece)
{
    (void)context;
    struct torc_scanned_key key = {0};
    while (torc_scanned_next(piece, &key))
        printf("%.*s\n", (int)key.key_bytes, (const char *)key.key);
    return true; /* go on */
}

int main(int argc, char **argv)
{
    struct torc_client *client;
    char error[256];
    int code;
    if (argc != 2)
        errx(2, "usage: list NODE[,NODE...]");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    const struct torc_scan users = {.prefix = "user:", .prefix_bytes = 5, .timeout_ns = 5 * SECOND};
    code = torc_scan(client, &users, print, NULL, NULL);
    if (code != 0)
        errx(1, "%s. %s", torc_strerror(code), torc_client_trouble(client));
    torc_client_close(client);
    return 0;
}
