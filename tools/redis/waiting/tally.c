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
    const struct tally *a = one, *b = other;
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : word_compare(a->name, b->name);
}

struct tally *tally_find(const struct tallies *tallies, enum topic_kind kind, struct word name)
{
    struct tally *const *found =
        tfind(&(struct tally){.name = name, .kind = kind}, &tallies->tree, compare_tallies);
    return found != NULL ? *found : NULL;
}

static struct tally *tally_open(struct tallies *tallies, struct topic_id id)
{
    struct tally *tally = tally_find(tallies, id.kind, id.name);
    if (tally != NULL)
        return tally;
    tally = take(tallies, sizeof *tally + id.name.bytes);
    if (tally == NULL)
        return NULL;
    id.name.at = memcpy(tally + 1, id.name.at, id.name.bytes);
    *tally = (struct tally){.name = id.name, .kind = id.kind};
    if (tsearch(tally, &tallies->tree, compare_tallies) == NULL) {
        give(tallies, tally, sizeof *tally + id.name.bytes);
        return NULL;
    }
    LIST_INSERT_HEAD(&tallies->of_kind[id.kind], tally, listed);
    return tally;
}

static void tally_free_unused(struct tallies *tallies, struct tally *tally)
{
    if (tally == NULL || !LIST_EMPTY(&tally->shares))
        return;
    tdelete(tally, &tallies->tree, compare_tallies);
    LIST_REMOVE(tally, listed);
    give(tallies, tally, sizeof *tally + tally->name.bytes);
}

/* ---- shares ---- */

static int compare_shares(const void *one, const void *other)
{
    const struct topic_id *a = one, *b = other;
    if (a->database != b->database)
        return a->database - b->database;
    if (a->spans != b->spans)
        return a->spans - b->spans;
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : word_compare(a->name, b->name);
}

struct share *share_find(const struct shares *shares, struct topic_id id)
{
    struct share *const *found = tfind(&id, &shares->tree, compare_shares);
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
    *share = (struct share){.id = id, .tally = tally_open(tallies, id)};
    if (share->tally == NULL || tsearch(share, &shares->tree, compare_shares) == NULL) {
        tally_free_unused(tallies, share->tally);
        give(tallies, share, sizeof *share);
        return NULL;
    }
    share->id.name = share->tally->name;
    tallies->wants_rings |= id.database != 0 && !tallies->has_seen[id.database];
    tallies->has_seen[id.database] = true;
    LIST_INSERT_HEAD(&share->tally->shares, share, of_tally);
    TAILQ_INSERT_TAIL(&shares->all, share, listed);
    return share;
}

void share_free(struct tallies *tallies, struct shares *shares, struct share *share)
{
    LIST_REMOVE(share, of_tally);
    tdelete(share, &shares->tree, compare_shares);
    TAILQ_REMOVE(&shares->all, share, listed);
    tally_free_unused(tallies, share->tally);
    give(tallies, share, sizeof *share);
}
