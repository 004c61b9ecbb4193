/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Adds points to a player, and prints the three best. docs/using/collections.md explains it.
 *
 *   ranking 10.0.0.1,10.0.0.2 anna 5
 */
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <torc/actions.h>

#define SECOND 1000000000ull

int main(int argc, char **argv)
{
    struct torc_client *client;
    struct torc_acted acted = {0};
    uint8_t points[TORC_SCORE_BYTES];
    char error[256];
    if (argc != 4)
        errx(2, "usage: ranking NODE[,NODE...] PLAYER POINTS");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    torc_score_write((double)strtol(argv[3], NULL, 10), points);
    const struct torc_action actions[] = {
        {.verb = TORC_DO_INCREASE,
            .type = TORC_TYPE_SORTED,
            .flags = TORC_MUST,
            .key = TORC_TEXT("ranking"),
            .name = {argv[2], strlen(argv[2])},
            .value = {points, sizeof points}},
        {.verb = TORC_DO_RANGE,
            .type = TORC_TYPE_SORTED,
            .flags = TORC_REVERSE,
            .key = TORC_TEXT("ranking"),
            .last_number = -1,
            .limit = 3},
    };
    const struct torc_list list = {.action = actions, .count = 2, .timeout_ns = 5 * SECOND};
    const int code = torc_act(client, &list, &acted);
    if (code != 0)
        errx(1, "%s: %s", torc_strerror(code), torc_status_text((int)acted.status));
    struct torc_bytes best = acted.done[1].elements;
    for (struct torc_element player; torc_elements_next(&best, &player);)
        printf("%.*s %g\n", (int)player.name.bytes, (const char *)player.name.data,
            torc_score_read(player.value.data));
    torc_client_close(client);
    return 0;
}
