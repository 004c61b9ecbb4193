/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Both tables are set-associative. Threads may write an entry while others read it. A reader
 * notices that, since the address that it has read must hash to the handle.
 *
 * A sender whose handle and port are taken gets an alias, which differs from its handle in a few
 * bits and so lies in the same sets.
 */
#include "engine/base/address_book.h"

#define WAYS         8u
#define MEMBER_SETS  2048u
#define SENDER_SETS  8192u
#define SECOND_SHIFT 30u            /* of ns: a sender's time of use counts in about seconds */
#define ALIASES      (2 * WAYS + 1) /* more than two sets can hold; the first is the handle itself */

struct entry {
    uint64_t word[2];
    uint64_t key;   /* handle << 32 | first port << 16 | last port; 0: free */
    uint64_t used;  /* larger is later */
    uint32_t alias; /* the bits in which the key differs from the address's handle */
};

static struct entry members[MEMBER_SETS][WAYS], senders[SENDER_SETS][WAYS];
static uint64_t members_added;

#define LOAD(field)         __atomic_load_n(&(field), __ATOMIC_RELAXED)
#define STORE(field, value) __atomic_store_n(&(field), value, __ATOMIC_RELAXED)

static uint64_t key_of(uint32_t handle, uint32_t first, uint32_t last)
{
    return (uint64_t)handle << 32 | first << 16 | (last < UINT16_MAX ? last : UINT16_MAX);
}

/* True if the entry has an address with that handle. Then sets *ipv6 and *key. */
static bool entry_read(const struct entry *entry, uint32_t handle, struct ipv6 *ipv6, uint64_t *key)
{
    *key = LOAD(entry->key);
    if (*key >> 32 != handle)
        return false;
    const uint64_t word[2] = {LOAD(entry->word[0]), LOAD(entry->word[1])};
    memcpy(ipv6, word, sizeof word);
    return (ipv6_handle(ipv6) ^ LOAD(entry->alias)) == handle;
}

/* Writes over the entry that was used longest ago. Two threads never choose the same one, unless
 * all entries of the set were used at this time. */
static void set_insert(struct entry *set, uint64_t key, const struct ipv6 *ipv6, uint64_t used)
{
    uint64_t word[2], before;
    struct entry *oldest;
    do {
        oldest = set;
        before = LOAD(set->used);
        for (unsigned i = 1; i < WAYS; i++) {
            const uint64_t its = LOAD(set[i].used);
            oldest = its < before ? &set[i] : oldest;
            before = its < before ? its : before;
        }
    } while (!__atomic_compare_exchange_n(
        &oldest->used, &before, used, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED));
    memcpy(word, ipv6, sizeof word);
    STORE(oldest->word[0], word[0]);
    STORE(oldest->word[1], word[1]);
    STORE(oldest->alias, (uint32_t)(key >> 32) ^ ipv6_handle(ipv6));
    STORE(oldest->key, key);
}

void address_book_add(struct torc_addr address, const struct ipv6 *ipv6)
{
    if (!ip_is_handle(address.ip))
        return;
    struct entry *set = members[address.ip % MEMBER_SETS];
    const uint64_t used = __atomic_add_fetch(&members_added, 1, __ATOMIC_RELAXED);
    uint32_t first = address.port, last = first + TORC_WORKERS_MAX - 1;
    for (unsigned i = 0; i < WAYS; i++) {
        struct ipv6 known;
        uint64_t key;
        if (!entry_read(&set[i], address.ip, &known, &key) || !ipv6_equals(&known, ipv6))
            continue;
        /* Members on one machine share an entry. */
        first = (uint16_t)(key >> 16) < first ? (uint16_t)(key >> 16) : first;
        last = (uint16_t)key > last ? (uint16_t)key : last;
        STORE(set[i].key, key_of(address.ip, first, last));
        STORE(set[i].used, used);
        return;
    }
    set_insert(set, key_of(address.ip, first, last), ipv6, used);
}

/* Returns the entry that has the handle and, unless it is 0, the port; or NULL. */
static struct entry *set_find(struct entry *set, struct torc_addr address, struct ipv6 *ipv6)
{
    for (unsigned i = 0; i < WAYS; i++) {
        uint64_t key;
        if (entry_read(&set[i], address.ip, ipv6, &key) &&
            (address.port == 0 ||
                (address.port >= (uint16_t)(key >> 16) && address.port <= (uint16_t)key)))
            return &set[i];
    }
    return NULL;
}

static struct entry *sender_set(struct torc_addr address)
{
    return senders[(address.ip + address.port) % SENDER_SETS];
}

uint32_t address_book_add_sender(const struct ipv6 *ipv6, uint16_t port, uint64_t now_ns)
{
    const uint32_t handle = ipv6_handle(ipv6);
    const uint64_t now = 1 + (now_ns >> SECOND_SHIFT);
    struct torc_addr unused = {0};
    for (uint32_t i = 0; i < ALIASES; i++) {
        const struct torc_addr address = {.ip = handle ^ i * SENDER_SETS, .port = port};
        struct ipv6 known;
        if (set_find(members[address.ip % MEMBER_SETS], address, &known) != NULL) {
            if (ipv6_equals(&known, ipv6))
                return address.ip;
            continue;
        }
        struct entry *entry = set_find(sender_set(address), address, &known);
        if (entry != NULL && ipv6_equals(&known, ipv6)) {
            if (LOAD(entry->used) != now)
                STORE(entry->used, now);
            return address.ip;
        }
        if (entry == NULL && unused.ip == 0)
            unused = address;
    }
    if (unused.ip != 0)
        set_insert(sender_set(unused), key_of(unused.ip, port, port), ipv6, now);
    return unused.ip;
}

bool address_book_find(struct torc_addr address, struct ipv6 *ipv6)
{
    struct entry *set = members[address.ip % MEMBER_SETS];
    return set_find(set, address, ipv6) != NULL ||
           set_find(sender_set(address), address, ipv6) != NULL ||
           set_find(set, (struct torc_addr){.ip = address.ip}, ipv6) != NULL;
}
