/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The correct floor: floor.h says what it does. It shares ports, packets and index with the others.
 */
#include <stdlib.h>
#include <string.h>

#include "bench/floor_internal.h"
#include "bench/memory.h"

#define CORRECT_WINDOW  2048u /* packets and answers that are kept: more than are in flight */
#define CORRECT_STEP_NS 1000u /* a loop, as far as round trips are concerned */

/* A packet in flight on a link, or a request that a client awaits. */
struct floor_sent {
    uint64_t number;
    uint64_t sent_ns;
};

struct floor_answer {
    uint64_t request;
    uint64_t version;
};

struct floor_member {
    uint64_t appended; /* entries */
    uint64_t applied;
    uint64_t packets; /* passed on */
    struct floor_sent sent[CORRECT_WINDOW];
    struct floor_answer answer[CORRECT_WINDOW];
    uint64_t log_mask; /* it keeps one burst, and so stays in the cache as the engine's does */
    uint8_t *log;      /* the last entries, by number */
    uint8_t *value;    /* by key */
};

struct floor_client {
    uint64_t now_ns;
    uint64_t srtt_ns;
    struct floor_sent awaited[CORRECT_WINDOW];
};

static inline size_t correct_value_capacity(const struct floor *floor)
{
    return (floor->config.value_bytes + 63u) & ~63u;
}

void floor_correct_create(struct floor *floor)
{
    floor->client = bench_memory(sizeof *floor->client);
    for (unsigned i = 0; i < FLOOR_REPLICAS; i++) {
        struct floor_member *member = bench_memory(sizeof *member);
        while (member->log_mask + 1 < (uint64_t)FLOOR_BURST * floor->config.batch)
            member->log_mask = 2 * member->log_mask + 1;
        member->log = bench_memory((member->log_mask + 1) * floor->entry_bytes);
        member->value = bench_memory((floor->config.keys + 1) * correct_value_capacity(floor));
        floor->replica[i].member = member;
    }
}

/* The place of an entry in the log, by its number. */
static inline struct floor_entry *correct_logged(
    const struct floor *floor, const struct floor_replica *replica, uint64_t number)
{
    return (struct floor_entry *)(replica->member->log +
                                  (number & replica->member->log_mask) * floor->entry_bytes);
}

static inline bool correct_is_news(const struct floor_member *member, uint64_t request)
{
    const struct floor_answer *answer = &member->answer[request % CORRECT_WINDOW];
    return answer->request < request || request == 0;
}

static inline void correct_apply_one(struct floor *floor, const struct floor_replica *replica,
    const struct floor_entry *entry, struct floor_slot *slot)
{
    struct floor_member *member = replica->member;
    const uint64_t version = ++member->applied;
    floor->bad += !correct_is_news(member, entry->request);
    member->answer[entry->request % CORRECT_WINDOW] =
        (struct floor_answer){.request = entry->request, .version = version};
    slot->version = (uint32_t)version;
    memcpy(member->value + slot->key * correct_value_capacity(floor), entry->value,
        floor->config.value_bytes);
}

/* Applies what the log has up to an entry, a loop for each kind of work. */
static inline void correct_apply(
    struct floor *floor, const struct floor_replica *replica, uint64_t until)
{
    struct floor_slot *slot[CORRECT_WINDOW];
    const uint64_t first = replica->member->applied + 1;
    for (uint64_t i = first; i <= until; i++) {
        const uint64_t key = correct_logged(floor, replica, i)->key;
        __builtin_prefetch(&replica->index[floor_home(floor, key)], 1);
    }
    for (uint64_t i = first; i <= until; i++) {
        slot[i - first] = floor_slot(floor, replica, correct_logged(floor, replica, i)->key);
        const uint8_t *value =
            replica->member->value + slot[i - first]->key * correct_value_capacity(floor);
        for (size_t at = 0; at < floor->config.value_bytes; at += 64)
            __builtin_prefetch(value + at, 1);
    }
    for (uint64_t i = first; i <= until; i++)
        correct_apply_one(floor, replica, correct_logged(floor, replica, i), slot[i - first]);
}

/* The packet came from the predecessor, and goes on to the successor. */
static inline void correct_pass(
    struct floor *floor, const struct floor_replica *replica, struct rte_mbuf *packet)
{
    struct floor_member *member = replica->member;
    struct rte_ipv4_hdr *ip =
        rte_pktmbuf_mtod_offset(packet, struct rte_ipv4_hdr *, sizeof(struct rte_ether_hdr));
    ip->src_addr = (uint32_t)(replica - floor->replica) + 1;
    ip->dst_addr = ip->src_addr + 1;
    const uint64_t number = ++member->packets;
    struct floor_sent *sent = &member->sent[number % CORRECT_WINDOW];
    floor->bad += sent->number >= number;
    *sent = (struct floor_sent){.number = number, .sent_ns = floor->client->now_ns};
}

static inline void correct_append(
    struct floor *floor, const struct floor_replica *replica, const struct floor_entry *entry)
{
    floor->bad += floor_crc(floor, entry) != entry->crc;
    if (replica == floor->replica) /* the head asks before it takes a request */
        floor->bad += !correct_is_news(replica->member, entry->request);
    memcpy(correct_logged(floor, replica, ++replica->member->appended), entry, floor->entry_bytes);
}

/* The answer is the entry's head with the version in it. */
#define CORRECT_REPLY_BYTES (sizeof(struct floor_entry) - offsetof(struct floor_entry, length))
static inline uint32_t correct_reply_crc(const struct floor_entry *reply)
{
    return wire_crc_run(UINT32_MAX, (const uint8_t *)&reply->length, CORRECT_REPLY_BYTES);
}

static inline void correct_answer(
    struct floor *floor, const struct floor_replica *tail, struct rte_mbuf *packet)
{
    for (uint32_t i = 0; i < floor->config.batch; i++) {
        struct floor_entry *reply = floor_entry(floor, packet, i);
        reply->sequence = tail->member->answer[reply->request % CORRECT_WINDOW].version;
        reply->crc = correct_reply_crc(reply);
    }
}

static inline void correct_replica_step(struct floor *floor, unsigned number)
{
    const struct floor_replica *replica = &floor->replica[number];
    struct rte_mbuf *packet[FLOOR_BURST];
    const uint16_t port = floor->port[number + 1];
    const uint16_t got = rte_eth_rx_burst(port, 0, packet, FLOOR_BURST);
    for (uint16_t i = 0; i < got; i++) {
        correct_pass(floor, replica, packet[i]);
        for (uint32_t k = 0; k < floor->config.batch; k++)
            correct_append(floor, replica, floor_entry(floor, packet[i], k));
    }
    if (number + 1 == FLOOR_REPLICAS) {
        correct_apply(floor, replica, replica->member->appended);
        for (uint16_t i = 0; i < got; i++)
            correct_answer(floor, replica, packet[i]);
    }
    floor_send(port, packet, got);
}

static inline void correct_client_sends(struct floor *floor)
{
    struct floor_client *client = floor->client;
    const uint64_t first = floor->sequence;
    client->now_ns += CORRECT_STEP_NS;
    floor_client_sends(floor, true);
    for (uint64_t i = first; i < floor->sequence; i++)
        client->awaited[i % CORRECT_WINDOW] =
            (struct floor_sent){.number = i, .sent_ns = client->now_ns};
}

static inline void correct_client_hears(struct floor *floor, const struct floor_entry *reply)
{
    struct floor_client *client = floor->client;
    struct floor_sent *awaited = &client->awaited[reply->request % CORRECT_WINDOW];
    floor->bad += correct_reply_crc(reply) != reply->crc || awaited->number != reply->request;
    awaited->number = UINT64_MAX;
    client->srtt_ns += (client->now_ns - awaited->sent_ns) / 8 - client->srtt_ns / 8;
}

static inline void correct_loop(struct floor *floor)
{
    struct rte_mbuf *packet[FLOOR_BURST];
    correct_client_sends(floor);
    for (unsigned i = 0; i < FLOOR_REPLICAS; i++)
        correct_replica_step(floor, i);
    /* The commit number goes back to the others; its two packets a burst are left out. */
    const uint64_t committed = floor->replica[FLOOR_REPLICAS - 1].member->applied;
    for (unsigned i = FLOOR_REPLICAS - 1; i-- > 0;)
        correct_apply(floor, &floor->replica[i], committed);
    const uint16_t got = rte_eth_rx_burst(floor->port[0], 0, packet, FLOOR_BURST);
    for (uint16_t i = 0; i < got; i++)
        for (uint32_t k = 0; k < floor->config.batch; k++)
            correct_client_hears(floor, floor_entry(floor, packet[i], k));
    floor->done += (uint64_t)got * floor->config.batch;
    rte_pktmbuf_free_bulk(packet, got);
}

void floor_correct_loops(struct floor *floor, unsigned loops)
{
    for (unsigned i = 0; i < loops; i++)
        correct_loop(floor);
}
