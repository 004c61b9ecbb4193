/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/data/scan_ahead.h"

#include <stdlib.h>
#include <string.h>

#include "engine/ring/range.h"
#include "lib/client/client_host.h"
#include "tools/cli/cli.h"

#define AHEAD_BYTES_MAX (UINT64_C(64) << 20) /* of keys that wait */
#define AHEAD_EACH_NS   500000u /* one more partition is read for so much of the round trip */
#define AHEAD_POLL_NS   100000000u

/* Reads one partition, and all parts into which it is divided meanwhile. */
struct lane {
    struct scan_ahead *ahead;
    uint32_t range;
    uint64_t cursor;          /* of its next question */
    struct torc_scanned news; /* the last piece, with the keys of all that were not handed over */
    uint8_t *bytes;
    size_t used, capacity;
    uint64_t asked_ns;
    bool asks, has_news, ended, failed;
};

struct scan_ahead {
    struct torc_client *client;
    struct torc_scan scan;
    struct lane lane[SCAN_AHEAD_MAX]; /* in the order of the scan, modulo their number */
    uint64_t first, end;              /* lanes that are in use; the first one is handed over */
    uint32_t roots;
    uint32_t last; /* the range of the last lane */
    uint32_t partitions_max;
    uint64_t round_trip_ns; /* the mean time of recent pieces */
    uint64_t waiting;       /* bytes in all lanes */
    uint8_t *given;         /* the keys of the last piece that was handed over */
    bool no_memory;
};

static struct lane *lane_of(struct scan_ahead *ahead, uint64_t number)
{
    return &ahead->lane[number % SCAN_AHEAD_MAX];
}

static bool keep(struct lane *lane, const void *bytes, size_t count)
{
    if (count == 0)
        return true;
    if (lane->capacity - lane->used < count) {
        const size_t capacity = 2 * (lane->used + count);
        uint8_t *larger = realloc(lane->bytes, capacity);
        if (larger == NULL)
            return false;
        lane->bytes = larger;
        lane->capacity = capacity;
    }
    memcpy(lane->bytes + lane->used, bytes, count);
    lane->used += count;
    lane->ahead->waiting += count;
    return true;
}

static void take_piece(void *context, const struct torc_scanned *piece)
{
    struct lane *lane = context;
    struct scan_ahead *ahead = lane->ahead;
    lane->asks = false;
    if (piece->result.outcome != TORC_DONE) {
        lane->failed = true;
        if (!lane->has_news)
            lane->news = *piece;
        return;
    }
    const uint64_t took_ns = cli_now_ns() - lane->asked_ns;
    ahead->round_trip_ns += took_ns / 4 - ahead->round_trip_ns / 4;
    const uint64_t keys = (lane->has_news ? lane->news.keys : 0) + piece->keys;
    ahead->no_memory |= !keep(lane, piece->result.value, piece->result.value_bytes);
    lane->news = *piece;
    lane->news.keys = keys;
    lane->has_news = true;
    lane->ended =
        piece->cursor == 0 || !ring_range_is_within(ahead->roots,
                                  (uint32_t)(piece->cursor / TORC_SCAN_PARTITION), lane->range);
    lane->cursor = piece->cursor;
}

static int ask(struct lane *lane)
{
    struct torc_scan scan = lane->ahead->scan;
    if (lane->asks || lane->ended || lane->failed)
        return 0;
    scan.cursor = lane->cursor;
    lane->asked_ns = cli_now_ns();
    const int code = torc_client_scan(lane->ahead->client, &scan, take_piece, lane);
    lane->asks = code == 0;
    return code;
}

static void add_lane(struct scan_ahead *ahead, uint32_t range, uint64_t place)
{
    const struct ring_class *class = client_bucket_class(ahead->client, ahead->client->bucket);
    if (class != NULL && place == 0 && ring_range_exists(ahead->roots, range))
        range = ring_range_narrowed(class, range);
    ahead->last = range;
    *lane_of(ahead, ahead->end++) = (struct lane){
        .ahead = ahead, .range = range, .cursor = range * TORC_SCAN_PARTITION + place};
}

/* Asks in as many of the following partitions as the round trip calls for. One that fails rests
 * until its turn. */
static void ask_ahead(struct scan_ahead *ahead)
{
    const uint64_t wanted = 1 + ahead->round_trip_ns / AHEAD_EACH_NS;
    const uint64_t end =
        ahead->first + (wanted < ahead->partitions_max ? wanted : ahead->partitions_max);
    while (ahead->end < end && ring_range_next(ahead->roots, ahead->last) != RING_NO_RANGE)
        add_lane(ahead, ring_range_next(ahead->roots, ahead->last), 0);
    for (uint64_t i = ahead->first + 1;
         i < end && i < ahead->end && ahead->waiting < AHEAD_BYTES_MAX; i++)
        if (ask(lane_of(ahead, i)) != 0)
            lane_of(ahead, i)->failed = true;
}

struct scan_ahead *scan_ahead_create(
    struct torc_client *client, const struct torc_scan *scan, uint32_t partitions)
{
    struct scan_ahead *ahead = calloc(1, sizeof *ahead);
    if (ahead == NULL)
        return NULL;
    ahead->client = client;
    ahead->scan = *scan;
    ahead->partitions_max = partitions < SCAN_AHEAD_MAX ? partitions : SCAN_AHEAD_MAX;
    const struct ring_class *class = client_bucket_class(client, client->bucket);
    const uint64_t range = scan->cursor / TORC_SCAN_PARTITION;
    ahead->roots = class != NULL ? ring_roots(class) : 1;
    add_lane(ahead, range < RING_RANGES_MAX ? (uint32_t)range : RING_RANGES_MAX,
        scan->cursor % TORC_SCAN_PARTITION);
    return ahead;
}

void scan_ahead_destroy(struct scan_ahead *ahead)
{
    if (ahead == NULL)
        return;
    for (uint32_t i = 0; i < SCAN_AHEAD_MAX; i++)
        free(ahead->lane[i].bytes);
    free(ahead->given);
    free(ahead);
}

int scan_ahead_next(struct scan_ahead *ahead, struct torc_scanned *piece)
{
    if (ahead->first == ahead->end)
        ask_ahead(ahead); /* gives the next partition its lane */
    struct lane *lane = lane_of(ahead, ahead->first);
    lane->failed = false; /* what failed before its turn is tried again */
    while (!lane->has_news && !lane->failed && !ahead->no_memory) {
        const int code = ask(lane);
        if (code != 0)
            return code;
        ask_ahead(ahead);
        torc_client_poll(ahead->client, AHEAD_POLL_NS);
    }
    if (ahead->no_memory)
        return -TORC_ENOMEM;
    free(ahead->given);
    ahead->given = lane->bytes;
    ahead->waiting -= lane->used;
    *piece = lane->news;
    piece->result.value = lane->bytes;
    piece->result.value_bytes = (uint32_t)lane->used;
    lane->bytes = NULL;
    lane->used = lane->capacity = 0;
    lane->has_news = false;
    ahead->first += lane->ended;
    return 0;
}
