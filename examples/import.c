/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Many calls at the same time: writes each line "KEY VALUE" of standard input. docs/using/client.md
 * explains it.
 *
 *   import 10.0.0.1,10.0.0.2 < pairs
 */
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <torc/client.h>

#define SECOND 1000000000ull

static unsigned long written, failed;

/* Runs inside torc_client_poll. `line` has the key and value, which are no longer needed. */
static void done(void *line, const struct torc_result *result)
{
    written += result->outcome == TORC_DONE;
    failed += result->outcome != TORC_DONE;
    if (result->outcome != TORC_DONE)
        warnx("%s: %s", (char *)line, torc_status_text((int)result->status));
    free(line);
}

static void submit(struct torc_client *client, char *line)
{
    char *value = strchr(line, ' ');
    if (value == NULL)
        errx(1, "%s: a line must have a key, a space and a value", line);
    *value++ = 0;
    int code;
    while ((code = torc_client_put(client, line, strlen(line), value, strlen(value), 10 * SECOND,
                done, line)) == -TORC_EAGAIN)
        torc_client_poll(client, SECOND); /* enough calls are in flight */
    if (code != 0)
        errx(1, "%s: %s", line, torc_strerror(code));
}

int main(int argc, char **argv)
{
    struct torc_client *client;
    char error[256], *line = NULL;
    size_t capacity = 0;
    ssize_t bytes;
    if (argc != 2)
        errx(2, "usage: import NODE[,NODE...] < pairs");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    while ((bytes = getline(&line, &capacity, stdin)) > 0) {
        line[bytes - (line[bytes - 1] == '\n')] = 0;
        submit(client, line);
        line = NULL; /* done() frees it */
        capacity = 0;
    }
    while (torc_client_pending(client) > 0)
        torc_client_poll(client, SECOND);
    free(line);
    torc_client_close(client);
    printf("%lu written, %lu failed\n", written, failed);
    return failed != 0;
}
