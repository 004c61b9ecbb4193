/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A ring to look at: of a cluster, or computed.
 */
#include <stdio.h>
#include <stdlib.h>

#include "lib/client/client_host.h"
#include "tools/cli/cli.h"

static struct {
    uint64_t nodes; /* 0: ask a cluster */
    uint64_t partitions, replicas, hash, claim;
} wanted = {.partitions = 64, .hash = TORC_HASH_XXH3, .claim = TORC_CLAIM_SPREAD};

static const char *const claim_names[] = {
    [TORC_CLAIM_SPREAD] = "spread", [TORC_CLAIM_BLOCKS] = "blocks"};

CLI_TAKE_WORD(take_claim, wanted.claim, claim_names)
CLI_TAKE_WORD(take_hash, wanted.hash, cli_hash_names)
CLI_TAKE_NUMBER(take_replicas, wanted.replicas, 1, TORC_REPLICAS_MAX)
CLI_TAKE_NUMBER(take_partitions, wanted.partitions, 1, TORC_PARTITIONS_MAX)
CLI_TAKE_NUMBER(take_nodes, wanted.nodes, 1, TORC_NODES_MAX)

const struct cli_row cli_ring_rows[] = {
    {"--nodes", "N", "compute a ring of nodes 1 to N, without a cluster", 0, take_nodes},
    {"--partitions", "Q", "with --nodes: number of partitions (64)", 0, take_partitions},
    {"--replicas", "N", "with --nodes: replicas of each partition (3, or the number of nodes)", 0,
        take_replicas},
    {"--hash", "xxh3|sha1", "with --nodes: the hash of keys (xxh3)", 0, take_hash},
    {"--claim", "spread|blocks",
        "with --nodes: spread mixes the partitions of the nodes; blocks gives each node "
        "consecutive partitions (spread)",
        0, take_claim},
    {0}};

static struct ring *build(const struct cli *cli, const struct ring_member *member, void **memory)
{
    const uint64_t default_replicas = wanted.nodes < 3 ? wanted.nodes : 3;
    const struct ring_spec spec = {.cluster = 1,
        .epoch = 1,
        .partitions = (uint32_t)wanted.partitions,
        .replicas = (uint16_t)(wanted.replicas != 0 ? wanted.replicas : default_replicas),
        .members = (uint16_t)wanted.nodes,
        .hash = (uint8_t)wanted.hash,
        .claim = (uint8_t)wanted.claim,
        .class = {.session_window = 1, .sessions = 1, .window = 1},
        .member = member};
    const size_t bytes = ring_bytes(&spec);
    const char *why = "these options do not give a valid ring";
    struct ring *ring = NULL;
    if (spec.replicas > spec.members) {
        why = "there must not be more replicas than nodes";
    } else if (bytes != 0) {
        *memory = aligned_alloc(64, (bytes + 63) & ~(size_t)63);
        ring = *memory == NULL ? NULL : ring_build(&spec, *memory, &why);
    }
    if (ring == NULL)
        cli_say(cli, "%s", why);
    return ring;
}

static int compute(const struct cli *cli, struct cli_ring *view)
{
    struct ring_member *member = calloc(wanted.nodes, sizeof *member);
    if (member == NULL)
        return CLI_NO;
    for (uint32_t i = 0; i < wanted.nodes; i++) {
        member[i].id = i + 1;
        member[i].workers = 1;
        snprintf(member[i].name, sizeof member[i].name, "n%u", i + 1);
    }
    view->ring = build(cli, member, &view->memory);
    free(member);
    return view->ring != NULL ? CLI_DONE : CLI_USAGE;
}

int cli_ring_open(const struct cli *cli, struct cli_ring *view)
{
    int status = CLI_DONE;
    *view = (struct cli_ring){0};
    if (cli->watch && wanted.nodes != 0)
        return CLI_FAIL(
            cli, CLI_USAGE, "--watch: a computed ring does not change; leave out --nodes");
    if (wanted.nodes != 0)
        return compute(cli, view);
    view->client = cli_connect(cli, &status);
    if (view->client != NULL)
        view->ring = client_ring_table(view->client);
    return status;
}

void cli_ring_close(struct cli_ring *view)
{
    torc_client_close(view->client);
    free(view->memory);
}
