/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Changes a value that others may change at the same time: books one of three places in a course.
 * docs/using/client.md explains it.
 *
 *   book 10.0.0.1,10.0.0.2 NAME
 */
#include <err.h>
#include <stdio.h>
#include <string.h>

#include <torc/client.h>

#define SECOND 1000000000ull
#define PLACES 3

static const char course[] = "course";

/* Finds "NAME\n" in a list of such lines, and counts the lines. */
static bool is_booked(const char *list, const char *name, unsigned *lines)
{
    bool found = false;
    *lines = 0;
    for (const char *end; (end = strchr(list, '\n')) != NULL; list = end + 1) {
        const size_t bytes = (size_t)(end - list);
        found |= strlen(name) == bytes && memcmp(list, name, bytes) == 0;
        ++*lines;
    }
    return found;
}

static const char *book(struct torc_client *client, const char *name)
{
    char list[1024];
    for (;;) {
        struct torc_result result;
        int code =
            torc_get(client, course, strlen(course), list, sizeof list - 1, 5 * SECOND, &result);
        if (code != 0 && code != -TORC_ENOTFOUND)
            errx(1, "get: %s", torc_strerror(code));
        const size_t bytes = code == 0 ? result.value_bytes : 0;
        const uint64_t version = code == 0 ? result.version : 0; /* 0: there is no such key yet */
        unsigned lines;
        list[bytes] = 0;
        if (is_booked(list, name, &lines))
            return "booked";
        if (lines == PLACES)
            return "full";
        const int added = snprintf(list + bytes, sizeof list - bytes, "%s\n", name);
        if (added < 0 || (size_t)added >= sizeof list - bytes)
            errx(1, "the name is too long");
        code = torc_cas(client, course, strlen(course), list, bytes + (size_t)added, version,
            5 * SECOND, &result);
        if (code == 0)
            return "booked";
        const bool changed = code == -TORC_EREFUSED && result.status == TORC_STATUS_MISMATCH;
        if (!changed && code != -TORC_EUNKNOWN)
            errx(1, "cas: %s: %s", torc_strerror(code), torc_status_text((int)result.status));
        /* Somebody was faster, or the outcome is not known: the next get tells. */
    }
}

int main(int argc, char **argv)
{
    struct torc_client *client;
    char error[256];
    if (argc != 3 || strchr(argv[2], '\n') != NULL)
        errx(2, "usage: book NODE[,NODE...] NAME");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    puts(book(client, argv[2]));
    torc_client_close(client);
    return 0;
}
