/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Places of senders, and their windows of received counts (seal.h, "Repeated packets").
 */
#include "engine/seal/inside.h"

/*
 * A sender may have a place in two sets of SEAL_WAYS. With one, some sets would be full when a
 * third of all places is taken, and their senders would be locked out. Returns the first place
 * of the first or second set.
 */
static struct seal_sender *sender_ways(
    struct seal *seal, const struct seal_name *name, unsigned second)
{
    const uint64_t mixed = (name->life ^ (uint64_t)name->core << 32) * 0x9e3779b97f4a7c15u;
    const uint32_t sets = seal->config.senders / SEAL_WAYS;
    const uint32_t first = name->account != 0 ? seal->config.senders : 0;
    return &seal->sender[first + (mixed >> (second != 0 ? 52 : 40) & (sets - 1)) * SEAL_WAYS];
}

static bool is_of_account(const struct seal_sender *sender, const struct seal_name *name)
{
    return sender->account_salt == name->account_salt && sender->account == name->account;
}

const struct seal_sender *seal_sender_home(struct seal *seal, const struct seal_name *name)
{
    return sender_ways(seal, name, 0);
}

struct seal_sender *seal_sender_find(struct seal *seal, const struct seal_name *name)
{
    for (unsigned second = 0; second < 2; second++) {
        struct seal_sender *way = sender_ways(seal, name, second);
        for (unsigned i = 0; i < SEAL_WAYS; i++)
            if (way[i].life == name->life && way[i].core == name->core &&
                is_of_account(&way[i], name))
                return &way[i];
    }
    return NULL;
}

/* Frees the places of a set whose account was renewed or removed. Their packets cannot count again,
 * so the floor stays. */
static void free_revoked(const struct seal *seal, struct seal_sender *way)
{
    for (unsigned i = 0; i < SEAL_WAYS; i++) {
        const struct account *account = seal_account(seal, way[i].account);
        if (way[i].account != 0 && (account == NULL || account->salt != way[i].account_salt))
            way[i] = (struct seal_sender){.number = way[i].number};
    }
}

/* Returns the place of a set that was silent for longest. An account that has half of the set may
 * only take one of its own, so that it cannot lock out other accounts. */
static struct seal_sender *oldest_of(struct seal_sender *way, const struct seal_name *name)
{
    struct seal_sender *oldest = way, *own = NULL;
    unsigned owned = 0;
    for (unsigned i = 0; i < SEAL_WAYS; i++) {
        if (way[i].life == 0 ? oldest->life != 0 : way[i].highest < oldest->highest)
            oldest = &way[i];
        if (name->account == 0 || !is_of_account(&way[i], name))
            continue;
        owned++;
        own = own == NULL || way[i].highest < own->highest ? &way[i] : own;
    }
    return owned >= SEAL_WAYS / 2 ? own : oldest;
}

struct seal_sender *seal_sender_add(struct seal *seal, const struct seal_name *name)
{
    uint64_t *floor = name->account != 0 ? &seal->account_floor : &seal->floor;
    struct seal_sender *oldest = NULL;
    for (unsigned second = 0; second < 2; second++) {
        struct seal_sender *way = sender_ways(seal, name, second);
        free_revoked(seal, way);
        struct seal_sender *found = oldest_of(way, name);
        if (oldest == NULL || found->highest < oldest->highest) /* a free one has the count 0 */
            oldest = found;
    }
    if (oldest->life != 0) {
        const uint64_t heard = oldest->highest >> SEAL_TIME_BITS;
        if (heard + SEAL_SILENT > seal_time(seal))
            return NULL;
        if (heard >= *floor)
            *floor = heard != 0 ? heard : 1;
    }
    const uint32_t number = oldest->number != 0 ? oldest->number : ++seal->numbered;
    TORC_ASSERT(number <= 2 * seal->config.senders);
    *oldest = (struct seal_sender){.life = name->life,
        .number = number,
        .account_salt = name->account_salt,
        .core = name->core,
        .account = name->account};
    return oldest;
}

bool seal_sender_may_reach(
    const struct seal *seal, const struct seal_sender *sender, uint64_t count)
{
    const uint64_t future = (seal_time(seal) + 2) << SEAL_TIME_BITS;
    if (TORC_LIKELY(count < future) || sender->highest >= future)
        return true;
    const struct seal_sender *way = sender - (sender - seal->sender) % SEAL_WAYS;
    unsigned ahead = 0;
    for (unsigned i = 0; i < SEAL_WAYS; i++)
        ahead += way[i].highest >= future;
    return ahead < SEAL_WAYS / 4;
}

bool seal_sender_awaits(const struct seal_sender *sender, uint64_t count)
{
    if (count > sender->highest)
        return true;
    return sender->highest - count < SEAL_WINDOW &&
           (sender->seen[count / 64 % SEAL_SEEN] >> count % 64 & 1) == 0;
}

void seal_sender_heard(struct seal_sender *sender, uint64_t count)
{
    if (count > sender->highest) {
        /* Words between the two counts still have bits of much older ones. */
        const uint64_t words = count / 64 - sender->highest / 64;
        for (uint64_t i = 0; i < words && i < SEAL_SEEN; i++)
            sender->seen[(count / 64 - i) % SEAL_SEEN] = 0;
        sender->highest = count;
    }
    sender->seen[count / 64 % SEAL_SEEN] |= UINT64_C(1) << count % 64;
}
