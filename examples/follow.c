/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Prints the changes of all keys that begin with "config/", until "config/stop" is written.
 * docs/using/watches.md explains it.
 *
 *   follow 10.0.0.1,10.0.0.2
 */
#include <err.h>
#include <stdio.h>
#include <string.h>

#include <torc/watch.h>

static bool print(void *context, struct torc_watcher *watcher, const struct torc_event *event)
{
    const int bytes = (int)event->key.bytes;
    const char *key = event->key.data;
    (void)context, (void)watcher;
    if (event->kind == TORC_EVENT_READY || event->kind == TORC_EVENT_GAP)
        puts("read all keys now");
    else if (event->kind == TORC_EVENT_END)
        warnx("%s", torc_status_text((int)event->status));
    else if (event->kind != TORC_EVENT_MESSAGE)
        printf("%.*s %s\n", bytes, key, event->kind == TORC_EVENT_PUT ? "changed" : "is gone");
    return bytes != 11 || memcmp(key, "config/stop", 11) != 0;
}

int main(int argc, char **argv)
{
    struct torc_client *client;
    char error[256];
    if (argc != 2)
        errx(2, "usage: follow NODE[,NODE...]");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    const struct torc_watch config = {.key = TORC_TEXT("config/"), .flags = TORC_WATCH_PREFIX};
    const int code = torc_watch(client, &config, print, NULL);
    torc_client_close(client);
    return code != 0;
}
