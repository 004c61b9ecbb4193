/* SPDX-License-Identifier: BSD-3-Clause
 *
 * ring, hash, replicas, peer: what the ring says, of a cluster or computed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/ring/range.h"
#include "lib/client/client_host.h"
#include "tools/cli/bench/load.h"

#define WATCH_NS 500000000u /* between two checks whether to end */

/* ---- words ---- */

static const char *hash_name(unsigned hash)
{
    return hash == TORC_HASH_SHA1 ? "sha1" : "xxh3";
}

static const char *claim_name(unsigned claim)
{
    return claim == TORC_CLAIM_BLOCKS ? "blocks" : "spread";
}

static const char *state_name(const struct ring_member *member)
{
    static const char *const names[] = {"ok", "unknown", "down", "draining", "unused"};
    if (member->state != RING_MEMBER_OK && member->state < CLI_COUNT(names))
        return names[member->state];
    return member->incarnation != 0 ? "ok" : "unheard";
}

static const char *role_name(uint32_t at, uint32_t length)
{
    if (length == 1)
        return "only";
    return at == 0 ? "head" : at + 1 == length ? "tail" : "middle";
}

static char role_letter(uint32_t at, uint32_t length)
{
    if (at >= length)
        return 'j';
    if (at == 0)
        return 'H';
    return at + 1 == length ? 'T' : 'm';
}

/* ---- JSON ---- */

static json_t *json_chain(const struct ring *ring, uint32_t partition)
{
    json_t *chain = json_array();
    for (uint32_t i = 0; i < ring->chain_length[partition]; i++)
        json_array_append_new(
            chain, cli_json_u64(ring->member[ring_chain(ring, partition)[i].member].id));
    return chain;
}

/* The id of the member that joins a chain, or null. */
static json_t *json_joiner(const struct ring *ring, uint32_t partition)
{
    if (ring->joined[partition] == 0)
        return json_null();
    const struct ring_replica *joiner = &ring_chain(ring, partition)[ring->chain_length[partition]];
    return cli_json_u64(ring->member[joiner->member].id);
}

/* Returns the node that the claim gave the partition to; 0 if it is no longer a member. */
static uint32_t owner_id(const struct ring *ring, uint32_t partition)
{
    const uint16_t owner = ring->owner[partition];
    return owner < ring->members ? ring->member[owner].id : 0;
}

/* The point of the partition at that place of the ring. */
static const char *point_text(const struct ring *ring, uint32_t place)
{
    static char point[RING_DECIMAL_BYTES];
    const struct ring_name name = ring_name_of(ring, place);
    return ring_partition_point(&ring->class[name.class], name.partition, point);
}

/* Sets the partition's index, and its class unless that is 0. */
static void json_name(json_t *json, const struct ring *ring, uint32_t place)
{
    const struct ring_name name = ring_name_of(ring, place);
    cli_set_number(json, "index", name.partition);
    if (name.class != 0)
        cli_set_number(json, "class", name.class);
}

static json_t *json_member(const struct ring_member *member)
{
    char incarnation[24];
    snprintf(incarnation, sizeof incarnation, "%016llx", (unsigned long long)member->incarnation);
    json_t *json = json_object();
    cli_set_number(json, "node", member->id);
    cli_set_text(json, "name", member->name);
    cli_set_text(json, "address", address_text(member->address).text);
    cli_set_number(json, "workers", member->workers);
    cli_set_text(json, "state", state_name(member));
    cli_set_text(json, "incarnation", incarnation);
    return json;
}

static json_t *ring_json(const struct ring *ring)
{
    json_t *json = json_object(), *partitions = json_array(), *nodes = json_array();
    for (uint32_t i = 0; i < ring->partitions; i++) {
        if (ring_class_is_retired(ring_class_of(ring, i)))
            continue;
        json_t *one = json_object();
        json_name(one, ring, i);
        cli_set_text(one, "point", point_text(ring, i));
        cli_set_number(one, "owner", owner_id(ring, i));
        json_object_set_new(one, "chain", json_chain(ring, i));
        json_object_set_new(one, "joiner", json_joiner(ring, i));
        json_array_append_new(partitions, one);
    }
    for (uint32_t i = 0; i < ring->members; i++)
        if (ring->member[i].id != 0)
            json_array_append_new(nodes, json_member(&ring->member[i]));
    cli_set_number(json, "epoch", ring->epoch);
    cli_set_text(json, "hash", hash_name(ring->class[0].hash));
    cli_set_text(json, "claim", claim_name(ring->claim));
    cli_set_number(json, "replicas", ring->class[0].replicas);
    json_object_set_new(json, "nodes", nodes);
    json_object_set_new(json, "partitions", partitions);
    return json;
}

/* ---- the picture ---- */

#define PICTURE_NODES 32u

/*
 *                                                        node 1 2 3
 *   index                    point   owner  chain             -----
 *       0   1217918031109085765...       1  1 > 2 > 3         H m T
 */
static void print_row(const struct ring *ring, uint32_t partition, int width)
{
    char chain[128];
    char role[PICTURE_NODES];
    int used = 0;
    const uint32_t length = ring->chain_length[partition];
    memset(role, '.', sizeof role);
    chain[0] = 0;
    for (uint32_t i = 0; i < ring_chain_places(ring, partition); i++) {
        const uint16_t member = ring_chain(ring, partition)[i].member;
        used += snprintf(chain + used, sizeof chain - (size_t)used, "%s%u",
            i >= length ? " + "
            : i == 0    ? ""
                        : " > ",
            ring->member[member].id);
        if (member < PICTURE_NODES)
            role[member] = role_letter(i, length);
    }
    if (length == 0)
        snprintf(chain, sizeof chain, "waits");
    printf("%7u  %49s  %5u  %-*s", ring_name_of(ring, partition).partition,
        point_text(ring, partition), owner_id(ring, partition), width, chain);
    for (uint32_t i = 0; ring->members <= PICTURE_NODES && i < ring->members; i++)
        if (ring->member[i].id != 0)
            printf(" %3c", role[i]);
    putchar('\n');
}

static void print_picture(const struct ring *ring)
{
    const int longest = ring->stride - 2;
    const int width = longest * 7 - 3 < 6 ? 6 : longest * 7 - 3;
    printf("epoch %llu: %u partitions, %u nodes, chains of %u, hash %s, claim %s\n\n",
        (unsigned long long)ring->epoch, ring->class[0].partitions, ring->members,
        ring->class[0].replicas, hash_name(ring->class[0].hash), claim_name(ring->claim));
    printf("%7s  %49s  %5s  %-*s", "index", "point", "owner", width, "chain");
    for (uint32_t i = 0; ring->members <= PICTURE_NODES && i < ring->members; i++)
        if (ring->member[i].id != 0)
            printf(" %3u", ring->member[i].id);
    putchar('\n');
    for (uint32_t i = 0; i < ring->partitions; i++) {
        const struct ring_class *class = ring_class_of(ring, i);
        if (ring_class_is_retired(class))
            continue;
        if (i == class->first && i > 0)
            printf("\nclass %u: %u partitions, chains of %u, hash %s\n", class->number,
                class->partitions, class->replicas, hash_name(class->hash));
        print_row(ring, i, width);
    }
    for (uint32_t i = 0; i < ring->members; i++)
        if (ring->member[i].state == RING_MEMBER_DOWN)
            printf("node %u (%s) is down: torc status shows which partitions wait for it\n",
                ring->member[i].id, ring->member[i].name);
}

/* ---- watching ---- */

static void print_change_json(const struct ring *ring, uint64_t before)
{
    json_t *all = json_object(), *changed = json_array();
    for (uint32_t i = 0; i < ring->partitions; i++) {
        if (ring->chain_epoch[i] <= before)
            continue;
        json_t *one = json_object();
        json_name(one, ring, i);
        json_object_set_new(one, "chain", json_chain(ring, i));
        json_object_set_new(one, "joiner", json_joiner(ring, i));
        json_array_append_new(changed, one);
    }
    cli_set_number(all, "epoch", ring->epoch);
    json_object_set_new(all, "changed", changed);
    cli_print_json_line(all);
}

/* Prints the ring's epoch, and the chains that changed after epoch `before`. */
static void print_change(const struct ring *ring, uint64_t before)
{
    unsigned changed = 0;
    for (uint32_t i = 0; i < ring->partitions; i++)
        changed += ring->chain_epoch[i] > before;
    printf("epoch %llu: %u chains changed\n", (unsigned long long)ring->epoch, changed);
    for (uint32_t i = 0; i < ring->partitions; i++) {
        if (ring->chain_epoch[i] <= before)
            continue;
        const struct ring_name name = ring_name_of(ring, i);
        if (name.class == 0)
            printf("  partition %u:", name.partition);
        else
            printf("  partition %u of class %u:", name.partition, name.class);
        for (uint32_t j = 0; j < ring_chain_places(ring, i); j++)
            printf("%s%u",
                j == 0                      ? " "
                : j < ring->chain_length[i] ? " > "
                                            : ", joining: ",
                ring->member[ring_chain(ring, i)[j].member].id);
        putchar('\n');
    }
    fflush(stdout);
}

static int watch(const struct cli *cli, struct cli_ring *view)
{
    uint64_t epoch = client_ring_table(view->client)->epoch;
    load_catch_signals();
    while (!load_interrupted())
        if (client_ring_look(view->client, cli_now_ns() + WATCH_NS)) {
            (cli->json ? print_change_json : print_change)(client_ring_table(view->client), epoch);
            epoch = client_ring_table(view->client)->epoch;
        }
    return CLI_DONE;
}

static int run_ring(struct cli *cli)
{
    struct cli_ring view;
    int status = cli_ring_open(cli, &view);
    if (status == CLI_DONE && cli->json && cli->watch)
        cli_print_json_line(ring_json(view.ring));
    else if (status == CLI_DONE && cli->json)
        cli_print_json(ring_json(view.ring));
    else if (status == CLI_DONE)
        print_picture(view.ring);
    if (status == CLI_DONE && cli->watch) {
        fflush(stdout);
        status = watch(cli, &view);
    }
    cli_ring_close(&view);
    return status;
}

/* ---- hash and replicas ---- */

struct located {
    const struct ring *ring;
    const struct ring_class *class; /* that has the key's bucket */
    struct ring_hash hash;
    char hash_hex[48];
    char hash_decimal[RING_DECIMAL_BYTES];
    char point[RING_DECIMAL_BYTES];
    uint32_t partition; /* index in the class */
    uint32_t place;     /* in the ring */
    uint32_t owner;
};

/* The bucket of that name, or the first one if it is NULL. NULL: there is none, after a line. */
static const struct ring_bucket *bucket_of(const struct cli *cli, const struct ring *ring)
{
    for (uint16_t i = 0; i < ring->buckets; i++)
        if (cli->bucket == NULL || strcmp(ring->bucket[i].name, cli->bucket) == 0)
            return &ring->bucket[i];
    cli_say(cli, "there is no bucket %s: torc bucket list shows those that exist", cli->bucket);
    return NULL;
}

static void locate(struct located *at, const struct ring *ring, const struct ring_bucket *bucket,
    const void *key, size_t key_bytes)
{
    at->ring = ring;
    at->class = &ring->class[bucket->class];
    at->hash = ring_hash_part((enum torc_hash)at->class->hash, bucket,
        ring_hash_in(bucket->id, key, key_bytes), key, key_bytes);
    for (unsigned i = 0; i < 5; i++)
        snprintf(at->hash_hex + (size_t)8 * i, 9, "%08x", at->hash.word[i]);
    ring_decimal(&at->hash, at->hash_decimal);
    at->partition = ring_partition(at->class, &at->hash);
    at->place = at->class->first + at->partition;
    ring_partition_point(at->class, at->partition, at->point);
    at->owner = owner_id(ring, at->place);
}

static json_t *located_json(const struct located *at)
{
    json_t *json = json_object();
    cli_set_text(json, "hash", at->hash_hex);
    cli_set_text(json, "hash_decimal", at->hash_decimal);
    cli_set_number(json, "partition", at->partition);
    cli_set_text(json, "point", at->point);
    cli_set_number(json, "owner", at->owner);
    json_object_set_new(json, "replicas", json_chain(at->ring, at->place));
    return json;
}

static void print_hash(const struct located *at)
{
    const struct ring *ring = at->ring;
    printf("hash       %s (%s)\n           %s\n", at->hash_hex, hash_name(at->class->hash),
        at->hash_decimal);
    printf("partition  %u (index from 0, of %u)\npoint      %s\nowner      %u\nreplicas   ",
        at->partition, at->class->partitions, at->point, at->owner);
    for (uint32_t i = 0; i < ring->chain_length[at->place]; i++)
        printf("%s%u", i == 0 ? "" : ",", ring->member[ring_chain(ring, at->place)[i].member].id);
    putchar('\n');
}

static void print_replicas(const struct located *at, bool json)
{
    const struct ring *ring = at->ring;
    json_t *all = located_json(at), *chain = json_array();
    const uint32_t length = ring->chain_length[at->place];
    for (uint32_t i = 0; i < length; i++) {
        const struct ring_replica *replica = &ring_chain(ring, at->place)[i];
        const struct ring_member *member = &ring->member[replica->member];
        json_t *one = json_member(member);
        cli_set_text(one, "role", role_name(i, length));
        cli_set_number(one, "worker", replica->worker);
        json_array_append_new(chain, one);
        if (!json)
            printf("%-7s node %u  %s  %s  worker %u\n", role_name(i, length), member->id,
                member->name, address_text(member->address).text, replica->worker);
    }
    json_object_set_new(all, "chain", chain);
    if (json)
        cli_print_json(all);
    else
        json_decref(all);
}

enum locate_verb { LOCATE_HASH, LOCATE_REPLICAS };

static int run_located(struct cli *cli)
{
    struct cli_ring view = {0};
    struct located at;
    size_t key_bytes = 0;
    const void *key = cli_key(cli, &key_bytes);
    int status = key == NULL ? CLI_USAGE : cli_ring_open(cli, &view);
    const struct ring_bucket *bucket = status == CLI_DONE ? bucket_of(cli, view.ring) : NULL;
    if (status == CLI_DONE && bucket == NULL)
        status = CLI_NO;
    if (status == CLI_DONE) {
        locate(&at, view.ring, bucket, key, key_bytes);
        if (cli->variant == LOCATE_REPLICAS)
            print_replicas(&at, cli->json);
        else if (cli->json)
            cli_print_json(located_json(&at));
        else
            print_hash(&at);
    }
    cli_ring_close(&view);
    return status;
}

/* ---- peer ---- */

static json_t *peer_json(const struct ring *ring, uint16_t index)
{
    uint64_t owned = 0, heads = 0, tails = 0, replicas = 0, joining = 0;
    for (uint32_t i = 0; i < ring->partitions; i++) {
        const struct ring_replica *chain = ring_chain(ring, i);
        const uint32_t length = ring->chain_length[i];
        owned += ring->owner[i] == index;
        heads += length > 0 && chain[0].member == index;
        tails += length > 0 && chain[length - 1].member == index;
        joining += ring->joined[i] != 0 && chain[length].member == index;
        for (uint32_t j = 0; j < length; j++)
            replicas += chain[j].member == index;
    }
    json_t *json = json_member(&ring->member[index]);
    cli_set_number(json, "owned", owned);
    cli_set_number(json, "replicas", replicas);
    cli_set_number(json, "heads", heads);
    cli_set_number(json, "tails", tails);
    cli_set_number(json, "joining", joining);
    return json;
}

/* For people a member is up or down, as torc status has it; JSON says "ok" of one that is up. */
static void print_peer(json_t *json)
{
    const char *name;
    json_t *value;
    if (strcmp(json_string_value(json_object_get(json, "state")), "ok") == 0)
        cli_set_text(json, "state", "up");
    json_object_foreach(json, name, value)
    {
        if (json_is_string(value))
            printf("%-12s %s\n", name, json_string_value(value));
        else
            printf("%-12s %lld\n", name, (long long)json_integer_value(value));
    }
    json_decref(json);
}

static int run_peer(struct cli *cli)
{
    struct cli_ring view;
    uint32_t id;
    if (!cli_node(cli, cli->argument[0], &id))
        return CLI_USAGE;
    int status = cli_ring_open(cli, &view);
    if (status == CLI_DONE) {
        const uint16_t member = ring_member_by_id(view.ring, id);
        if (member == RING_NO_MEMBER) {
            cli_say(cli, "there is no node %u in the ring", id);
            status = CLI_NO;
        } else if (cli->json) {
            cli_print_json(peer_json(view.ring, member));
        } else {
            print_peer(peer_json(view.ring, member));
        }
    }
    cli_ring_close(&view);
    return status;
}

/* ---- options and help ---- */

#define COMPUTED                                                                                   \
    "A key's hash selects its partition, as it selects a slot in Redis Cluster. The ring is the "  \
    "table that maps partitions to nodes. With --nodes, torc computes the ring that such a "       \
    "cluster would have, and asks no cluster.\n\nHashes have 160 bits. Their range is cut into "   \
    "equal parts, one for each partition, numbered from 0. A partition's point is the hash at "    \
    "which its part ends. Its owner is the node that it was assigned to; the replicas show where " \
    "its data is now."

#define MEMBER_FIELDS                                                                              \
    {"node, name, address, workers", "the node"},                                                  \
        {"state", "ok (the node is up), unheard (it has not started yet), down or draining"},      \
    {                                                                                              \
        "incarnation", "a number, in hexadecimal digits, that changes with each start of the node" \
    }

#define LOCATED_FIELDS                                                                             \
    {"hash, hash_decimal", "the hash of the key: 40 hexadecimal digits, and a decimal string"},    \
        {"partition, point", "the partition's index, and its point as a decimal string"},          \
    {                                                                                              \
        "owner, replicas", "numbers of nodes; replicas begins with the head, which accepts writes" \
    }

const struct cli_verb cli_verbs_ring[] = {
    {.name = "ring",
        .usage = "[--watch]\n--nodes N [--partitions Q] [--replicas N] ...",
        .what = "show which nodes hold which partition",
        .more = COMPUTED
        "\n\n"
        "Each row is a partition. Its chain lists the nodes in the order in which a write passes "
        "them. The columns on the right show the role of each node: H head (accepts writes), m "
        "middle, T tail (answers writes), j joining (receives a copy; after + in the chain). "
        "Buckets with partitions of their own follow as class 1, class 2, and so on. The epoch "
        "counts changes of the ring.\n\n"
        "--watch then prints each change of the ring. With --json it prints one object a line: "
        "first the whole ring, then epoch and changed (index, chain, joiner).",
        .exits = cli_exits_show,
        .fields = CLI_ITEMS({"epoch, hash, claim, replicas", "of the ring"},
            {"nodes", "node, name, address, workers, state (ok: up), incarnation"},
            {"partitions", "index, point as a decimal string, owner (0: a former member), chain, "
                           "joiner (null if none)"}),
        .examples = CLI_ITEMS({"ring", "the ring of the cluster"},
            {"ring --nodes 5 --partitions 12", "a computed ring"}),
        .also = "topology shards chains",
        .options = CLI_CLUSTER | CLI_WATCH,
        .family = cli_ring_rows,
        .run = run_ring},
    {.name = "hash",
        .usage = "KEY [--nodes N ...]\n--hex DIGITS [--nodes N ...]",
        .what = "show the hash and the partition of a key",
        .more = COMPUTED,
        .exits = cli_exits_show,
        .fields = CLI_ITEMS(LOCATED_FIELDS),
        .examples = CLI_ITEMS({"hash greeting", "like CLUSTER KEYSLOT in Redis"}),
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET,
        .family = cli_ring_rows,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_located,
        .variant = LOCATE_HASH},
    {.name = "replicas",
        .usage = "KEY [--nodes N ...]\n--hex DIGITS [--nodes N ...]",
        .what = "show the nodes that hold a key",
        .more = COMPUTED,
        .exits = cli_exits_show,
        .fields = CLI_ITEMS(
            LOCATED_FIELDS, {"chain", "the replicas, beginning with the head: node, name, address, "
                                      "workers, state (ok: up), incarnation, role, worker"}),
        .also = "replica where locate",
        .options = CLI_CLUSTER | CLI_HEX | CLI_BUCKET,
        .family = cli_ring_rows,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_located,
        .variant = LOCATE_REPLICAS},
    {.name = "peer",
        .usage = "N",
        .what = "show the address of a node and how many partitions it holds",
        .exits = cli_exits_show,
        .fields = CLI_ITEMS(MEMBER_FIELDS,
            {"owned, replicas, heads, tails, joining", "number of partitions in each role"}),
        .options = CLI_CLUSTER,
        .family = cli_ring_rows,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_peer},
    {0}};
