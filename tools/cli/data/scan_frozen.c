/* SPDX-License-Identifier: BSD-3-Clause
 *
 * keys, scan and count with --frozen: what they print is each partition at one moment.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/backup/frozen.h"
#include "tools/cli/backup/progress.h"
#include "tools/cli/data/scan.h"

struct print {
    const struct cli *cli;
    uint64_t keys;
};

static bool take_key(void *context, const struct stored_key *key)
{
    struct print *print = context;
    print->keys++;
    if (key->type == TORC_TYPE_STRING) {
        scan_print_item(print->cli, &(struct torc_scanned_key){key->key.data, key->key.bytes},
            key->version, key->value.data, key->value.bytes);
        return true;
    }
    struct collection_view view = {print->cli, key->type, json_array()};
    const bool is_whole = stored_key_walk(key, collection_view_add, &view);
    if (is_whole)
        scan_print_collection(print->cli, key->key, key->version, key->type, view.elements);
    else
        json_decref(view.elements);
    return is_whole;
}

static bool take(void *context, const struct frozen_partition *partition)
{
    struct print *print = context;
    const struct torc_scanned piece = {.result = {.value = partition->chunk.data,
                                           .value_bytes = (uint32_t)partition->chunk.bytes}};
    print->keys += partition->ends ? partition->keys : 0;
    for (struct torc_scanned_key key = {0}; torc_scanned_next(&piece, &key);)
        scan_print_key(print->cli, &key);
    return true;
}

int scan_frozen(struct cli *cli)
{
    const char *prefix = cli->prefix != NULL ? cli->prefix : "";
    int status = CLI_USAGE;
    struct print *print = calloc(1, sizeof *print);
    struct torc_client *client = print != NULL ? cli_connect(cli, &status) : NULL;
    if (client != NULL) {
        struct frozen_scan scan = {.job = cli_job(cli),
            .client = client,
            .scan = {.prefix = prefix,
                .prefix_bytes = strlen(prefix),
                .count = cli->variant == SCAN_COUNT},
            .take = take,
            .context = print,
            .patience_ns = FROZEN_PATIENCE_NS};
        print->cli = cli;
        status = cli_job_exit(cli->variant == SCAN_VALUES ? frozen_each_key(&scan, take_key, print)
                                                          : frozen_run(&scan));
        if (status == CLI_DONE)
            scan_print_end(cli, print->keys, 0);
    }
    torc_client_close(client);
    free(print);
    return status;
}
