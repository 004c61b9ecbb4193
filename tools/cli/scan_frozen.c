/* SPDX-License-Identifier: BSD-3-Clause
 *
 * keys, scan and count with --frozen: what they print is each partition at one moment.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/frozen.h"
#include "tools/cli/scan.h"

struct print {
    const struct cli *cli;
    uint64_t keys;
    /* The record that is put together: key, then value. */
    struct torc_scanned_record record;
    uint8_t bytes[TORC_KEY_BYTES_MAX + TORC_VALUE_BYTES_MAX];
};

static void take_records(struct print *print, const struct torc_scanned *piece)
{
    struct torc_scanned_record part = {0};
    while (torc_scanned_record_next(piece, &part)) {
        if (part.key_bytes != 0) {
            print->record = part;
            memcpy(print->bytes, part.key, part.key_bytes);
        }
        const struct torc_scanned_key key = {
            .key = print->bytes, .key_bytes = print->record.key_bytes};
        uint8_t *value = print->bytes + key.key_bytes;
        memcpy(value + part.value_from, part.value, part.value_bytes);
        if (part.value_from + part.value_bytes == part.value_total)
            scan_print_item(
                print->cli, &key, print->record.version, value, print->record.value_total);
    }
}

static bool take(void *context, const struct frozen_partition *partition)
{
    struct print *print = context;
    print->keys += partition->keys;
    for (struct frozen_chunk *chunk = partition->first; chunk != NULL; chunk = chunk->next) {
        const struct torc_scanned piece = {
            .result = {.value = chunk->data, .value_bytes = chunk->bytes}};
        struct torc_scanned_key key = {0};
        if (print->cli->variant == SCAN_VALUES)
            take_records(print, &piece);
        else
            while (torc_scanned_next(&piece, &key))
                scan_print_key(print->cli, &key);
    }
    return true;
}

int scan_frozen(struct cli *cli)
{
    const char *prefix = cli->prefix != NULL ? cli->prefix : "";
    int status = CLI_USAGE;
    if (cli->cursor != 0 || cli->keys_max != 0)
        return CLI_FAIL(
            cli, CLI_USAGE, "--frozen reads all partitions at once: leave out --from and --max");
    if (strlen(prefix) > TORC_SCAN_FROZEN_PREFIX_BYTES_MAX)
        return CLI_FAIL(cli, CLI_USAGE, "with --frozen, a prefix has at most %u bytes",
            TORC_SCAN_FROZEN_PREFIX_BYTES_MAX);
    struct print *print = calloc(1, sizeof *print);
    struct torc_client *client = print != NULL ? cli_connect(cli, &status) : NULL;
    if (client != NULL) {
        struct frozen_scan scan = {.cli = cli,
            .client = client,
            .scan = {.prefix = prefix,
                .prefix_bytes = strlen(prefix),
                .count = cli->variant == SCAN_COUNT,
                .records = cli->variant == SCAN_VALUES},
            .take = take,
            .context = print,
            .patience_ns = FROZEN_PATIENCE_NS};
        print->cli = cli;
        status = frozen_run(&scan);
        if (status == CLI_DONE)
            scan_print_end(cli, print->keys, 0);
    }
    torc_client_close(client);
    free(print);
    return status;
}
