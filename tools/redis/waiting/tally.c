/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/waiting/tally.h"

#include <search.h>
#include <string.h>

/* Small pieces are outside the budget, but there may be any number of these. */
static void *take(struct tallies *tallies, size_t bytes)
{
    struct buffer_budget *budget = tallies->budget;
    void *memory = budget->used < budget->max ? budget_take(budget, bytes) : NULL;
    tallies->bytes += memory != NULL ? bytes : 0;
    return memory;
}

static void give(struct tallies *tallies, void *memory, size_t bytes)
{
    tallies->bytes -= bytes;
    budget_return(tallies->budget, memory, bytes);
}

/* ---- tallies ---- */

static int compare_tallies(const void *one, const void *other)
{
    const struct topic_id *a = one, *b = other;
    if (a->bucket != b->bucket)
        return a->bucket - b->bucket;
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : word_compare(a->name, b->name);
}

static struct tally *tally_find(const struct tallies *tallies, struct topic_id id)
{
    struct tally *const *found = tfind(&id, &tallies->tree, compare_tallies);
    return found != NULL ? *found : NULL;
}

int64_t tally_count(const struct tallies *tallies, struct topic_id id)
{
    const struct tally *tally = tally_find(tallies, id);
    return tally != NULL ? tally->count : 0;
}

static struct tally *tally_hold(struct tallies *tallies, struct topic_id id)
{
    struct tally *tally = tally_find(tallies, id);
    if (tally != NULL) {
        tally->shares++;
        return tally;
    }
    tally = take(tallies, sizeof *tally + id.name.bytes);
    if (tally == NULL)
        return NULL;
    id.name.at = memcpy(tally + 1, id.name.at, id.name.bytes);
    *tally = (struct tally){.id = id, .shares = 1};
    if (tsearch(tally, &tallies->tree, compare_tallies) == NULL) {
        give(tallies, tally, sizeof *tally + id.name.bytes);
        return NULL;
    }
    LIST_INSERT_HEAD(&tallies->of_kind[id.kind], tally, listed);
    return tally;
}

static void tally_release(struct tallies *tallies, struct tally *tally)
{
    if (tally == NULL || --tally->shares != 0)
        return;
    tdelete(tally, &tallies->tree, compare_tallies);
    LIST_REMOVE(tally, listed);
    give(tallies, tally, sizeof *tally + tally->id.name.bytes);
}

/* ---- shares ---- */

static int compare_shares(const void *one, const void *other)
{
    return compare_tallies(
        ((const struct share *)one)->tally, ((const struct share *)other)->tally);
}

struct share *share_find(const struct shares *shares, struct topic_id id)
{
    const struct share wanted = {.tally = &(struct tally){.id = id}};
    struct share *const *found = tfind(&wanted, &shares->tree, compare_shares);
    return found != NULL ? *found : NULL;
}

struct share *share_open(struct tallies *tallies, struct shares *shares, struct topic_id id)
{
    struct share *share = share_find(shares, id);
    if (share != NULL)
        return share;
    share = take(tallies, sizeof *share);
    if (share == NULL)
        return NULL;
    *share = (struct share){.tally = tally_hold(tallies, id)};
    if (share->tally == NULL || tsearch(share, &shares->tree, compare_shares) == NULL) {
        tally_release(tallies, share->tally);
        give(tallies, share, sizeof *share);
        return NULL;
    }
    TAILQ_INSERT_TAIL(&shares->all, share, listed);
    return share;
}

void share_set(struct share *share, uint32_t count)
{
    share->tally->count += (int64_t)count - share->count;
    share->count = count;
}

void share_free(struct tallies *tallies, struct shares *shares, struct share *share)
{
    share_set(share, 0);
    tdelete(share, &shares->tree, compare_shares);
    TAILQ_REMOVE(&shares->all, share, listed);
    tally_release(tallies, share->tally);
    give(tallies, share, sizeof *share);
}
