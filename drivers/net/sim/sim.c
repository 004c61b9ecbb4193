/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/sim/sim.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/prng.h"

#define SIM_FRAME_BYTES 66u  /* of a packet on the wire, beside its payload */
#define SIM_CHUNK       256u /* packets allocated at once */

struct sim_chunk {
    struct sim_chunk *next;
    struct net_sim_packet packet[SIM_CHUNK];
};

/* The heap holds keys beside pointers: comparing touches no packet. */
struct sim_slot {
    uint64_t at_ns, order;
    struct net_sim_packet *packet;
};

struct net_sim {
    struct net_sim_faults faults;
    bool fair; /* every packet comes once, whole, after delay_ns */
    struct net_sim_counters counters;
    struct prng prng;
    uint64_t orders;
    struct sim_slot *heap;
    size_t count, capacity;
    struct net_sim_packet *free;
    struct sim_chunk *chunks;
    unsigned fresh;                           /* of the first chunk: never used, nor touched */
    uint64_t cut[NET_SIM_HOSTS_MAX];          /* by sender: bit i: nothing reaches host i */
    uint64_t port_free_ns[NET_SIM_HOSTS_MAX]; /* when the host's port has sent its queue */
};

uint64_t net_sim_random(struct net_sim *net, uint64_t limit)
{
    uint64_t x = prng_next(&net->prng);
    return limit == 0 ? x : (uint64_t)((unsigned __int128)x * limit >> 64);
}

static bool sim_chance(struct net_sim *net, uint32_t of_65536)
{
    return of_65536 > 0 && net_sim_random(net, 65536) < of_65536;
}

struct net_sim *net_sim_create(uint64_t seed, const struct net_sim_faults *faults)
{
    struct net_sim *net = calloc(1, sizeof *net);
    if (net == NULL)
        abort();
    net->prng.state = seed;
    net_sim_faults(net, faults);
    return net;
}

void net_sim_destroy(struct net_sim *net)
{
    while (net->chunks != NULL) {
        struct sim_chunk *next = net->chunks->next;
        free(net->chunks);
        net->chunks = next;
    }
    free(net->heap);
    free(net);
}

void net_sim_faults(struct net_sim *net, const struct net_sim_faults *faults)
{
    net->faults = *faults;
    net->fair = (faults->loss | faults->trains | faults->duplication | faults->corruption |
                    faults->straggle | faults->jitter_ns | faults->port.mbit | faults->far_ns) == 0;
}

void net_sim_cut(struct net_sim *net, unsigned from_host, unsigned to_host, bool cut)
{
    uint64_t bit = (uint64_t)1 << to_host;
    net->cut[from_host] = cut ? net->cut[from_host] | bit : net->cut[from_host] & ~bit;
}

bool net_sim_is_cut(const struct net_sim *net, unsigned from_host, unsigned to_host)
{
    return net->cut[from_host] >> to_host & 1;
}

void net_sim_heal(struct net_sim *net)
{
    memset(net->cut, 0, sizeof net->cut);
}

/* ---- packets ---- */

/* A packet that was never used. */
static struct net_sim_packet *sim_fresh(struct net_sim *net)
{
    if (net->fresh == 0) {
        struct sim_chunk *chunk = malloc(sizeof *chunk);
        if (chunk == NULL)
            abort();
        chunk->next = net->chunks;
        net->chunks = chunk;
        net->fresh = SIM_CHUNK;
    }
    return &net->chunks->packet[--net->fresh];
}

struct net_sim_packet *net_sim_blank(struct net_sim *net)
{
    struct net_sim_packet *packet = net->free;
    if (packet == NULL)
        return sim_fresh(net);
    net->free = packet->next;
    return packet;
}

void net_sim_done(struct net_sim *net, struct net_sim_packet *packet)
{
    packet->next = net->free;
    net->free = packet;
}

/* ---- the heap ---- */

/* Time and order as one number, so that a comparison needs no branch. */
static inline unsigned __int128 slot_key(const struct sim_slot *slot)
{
    return (unsigned __int128)slot->at_ns << 64 | slot->order;
}

static inline bool slot_before(const struct sim_slot *a, const struct sim_slot *b)
{
    return slot_key(a) < slot_key(b);
}

__attribute__((cold, noinline)) static void heap_grow(struct net_sim *net)
{
    net->capacity = net->capacity * 2 + SIM_CHUNK;
    struct sim_slot *heap = realloc(net->heap, net->capacity * sizeof *heap);
    if (heap == NULL)
        abort();
    net->heap = heap;
}

static inline void heap_put(struct net_sim *net, uint64_t at_ns, struct net_sim_packet *packet)
{
    if (net->count == net->capacity)
        heap_grow(net);
    const struct sim_slot slot = {at_ns, net->orders++, packet};
    size_t i = net->count++;
    while (i > 0 && slot_before(&slot, &net->heap[(i - 1) / 2])) {
        net->heap[i] = net->heap[(i - 1) / 2];
        i = (i - 1) / 2;
    }
    net->heap[i] = slot;
}

static struct net_sim_packet *heap_take(struct net_sim *net)
{
    struct net_sim_packet *first = net->heap[0].packet;
    struct sim_slot last = net->heap[--net->count];
    size_t i = 0;
    while (2 * i + 1 < net->count) {
        size_t child = 2 * i + 1;
        if (child + 1 < net->count && slot_before(&net->heap[child + 1], &net->heap[child]))
            child++;
        if (!slot_before(&net->heap[child], &last))
            break;
        net->heap[i] = net->heap[child];
        i = child;
    }
    net->heap[i] = last;
    return first;
}

/* ---- sending and receiving ---- */

/* How a packet passes the port to its host. */
struct sim_passage {
    uint64_t left_ns; /* when it has left the port */
    bool is_dropped, is_marked;
};

static struct sim_passage sim_pass_port(
    struct net_sim *net, uint64_t now_ns, unsigned to_host, uint32_t bytes)
{
    const struct net_sim_port *port = &net->faults.port;
    uint64_t *free_ns = &net->port_free_ns[to_host];
    if (port->mbit == 0)
        return (struct sim_passage){.left_ns = now_ns};
    const uint64_t from_ns = *free_ns > now_ns ? *free_ns : now_ns;
    const uint64_t queued_bytes = (from_ns - now_ns) * port->mbit / 8000;
    if (queued_bytes + bytes + SIM_FRAME_BYTES > port->buffer_bytes) {
        net->counters.overflowed++;
        return (struct sim_passage){.left_ns = now_ns, .is_dropped = true};
    }
    const bool is_marked = port->mark_bytes != 0 && queued_bytes > port->mark_bytes;
    net->counters.marked += is_marked;
    *free_ns = from_ns + (uint64_t)(bytes + SIM_FRAME_BYTES) * 8000 / port->mbit;
    return (struct sim_passage){.left_ns = *free_ns, .is_marked = is_marked};
}

/* One copy, with its own delay and its own damage. */
static void sim_send_copy(struct net_sim *net, struct sim_passage passage, struct torc_addr from,
    struct torc_addr to, const void *data, uint32_t bytes)
{
    const struct net_sim_faults *faults = &net->faults;
    uint64_t at_ns = passage.left_ns + faults->delay_ns;
    if (faults->jitter_ns > 0)
        at_ns += net_sim_random(net, faults->jitter_ns);
    if (sim_chance(net, faults->straggle))
        at_ns += net_sim_random(net, faults->straggle_ns);
    struct net_sim_packet *packet = net_sim_blank(net);
    packet->from = from;
    packet->to = to;
    packet->bytes = bytes;
    packet->is_marked = passage.is_marked;
    memcpy(packet->data, data, bytes);
    heap_put(net, at_ns, packet);
    if (!sim_chance(net, faults->corruption))
        return;
    packet->data[net_sim_random(net, bytes)] ^= (uint8_t)(1u << net_sim_random(net, 8));
    net->counters.corrupted++;
}

/*
 * Kernels send packets in a row as one, and some devices lose such a train whole. What is sent
 * again later belongs to another train. Takes no number of the network's own stream.
 */
static bool sim_loses_train(
    const struct net_sim *net, uint64_t now_ns, unsigned from_host, unsigned to_host)
{
    struct prng prng = {now_ns ^ (uint64_t)from_host << 56 ^ (uint64_t)to_host << 48};
    return net->faults.trains > 0 && prng_below(&prng, 65536) < net->faults.trains;
}

static void sim_count(struct net_sim *net, uint32_t bytes)
{
    net->counters.sent++;
    if (bytes > net->counters.largest_bytes)
        net->counters.largest_bytes = bytes;
}

bool net_sim_send(struct net_sim *net, uint64_t now_ns, unsigned from_host, unsigned to_host,
    struct torc_addr from, struct torc_addr to, const void *data, uint32_t bytes, bool *lost)
{
    if (bytes == 0 || bytes > NET_SIM_PACKET_BYTES)
        return false;
    sim_count(net, bytes);
    bool cut = net_sim_is_cut(net, from_host, to_host);
    *lost = cut || sim_loses_train(net, now_ns, from_host, to_host) ||
            sim_chance(net, net->faults.loss);
    net->counters.partitioned += cut;
    net->counters.lost += *lost && !cut;
    struct sim_passage passage = {.left_ns = now_ns};
    if (!*lost)
        passage = sim_pass_port(net, now_ns, to_host, bytes);
    *lost |= passage.is_dropped;
    if (((net->faults.far_hosts >> from_host ^ net->faults.far_hosts >> to_host) & 1) != 0)
        passage.left_ns += net->faults.far_ns;
    if (!*lost)
        sim_send_copy(net, passage, from, to, data, bytes);
    if (!cut && sim_chance(net, net->faults.duplication)) {
        net->counters.duplicated++;
        sim_send_copy(net, passage, from, to, data, bytes);
    }
    return true;
}

bool net_sim_post(struct net_sim *net, uint64_t now_ns, unsigned from_host, unsigned to_host,
    struct net_sim_packet *packet)
{
    if (!net->fair || net_sim_is_cut(net, from_host, to_host) ||
        packet->bytes - 1 >= NET_SIM_PACKET_BYTES)
        return false;
    sim_count(net, packet->bytes);
    packet->is_marked = false;
    heap_put(net, now_ns + net->faults.delay_ns, packet);
    return true;
}

uint64_t net_sim_next_ns(const struct net_sim *net)
{
    return net->count > 0 ? net->heap[0].at_ns : UINT64_MAX;
}

struct net_sim_packet *net_sim_receive(struct net_sim *net, uint64_t now_ns)
{
    if (net->count == 0 || net->heap[0].at_ns > now_ns)
        return NULL;
    net->counters.delivered++;
    return heap_take(net);
}

const struct net_sim_counters *net_sim_counters(const struct net_sim *net)
{
    return &net->counters;
}

size_t net_sim_under_way(const struct net_sim *net)
{
    return net->count;
}
