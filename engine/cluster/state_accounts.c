/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Accounts in the cluster state: their commands, and their part of an image. A command may come
 * twice, or late. So it names the salt that it sets, and the account as the operator saw it.
 *
 * No command changes what an account may do. Clients rely on that: FORBIDDEN for one copy of a
 * write shows that no other copy takes effect.
 */
#include <string.h>

#include <xxhash.h>

#include "engine/cluster/state_internal.h"

/* ---- commands ---- */

static bool has_free_slot(const struct state *state, uint16_t id)
{
    const uint32_t slot = id % ACCOUNTS_MAX;
    return id != 0 && (slot >= state->accounts.slots || state->accounts.row[slot].id == 0);
}

/* Returns the next id whose slot is free; 0 if all slots are in use. Ids come round only after
 * 65,535 others, so a new account does not inherit the sessions of a removed one. */
static uint16_t next_id(const struct state *state)
{
    uint16_t id = state->account_last;
    for (uint32_t tried = 0; tried < 2 * ACCOUNTS_MAX; tried++)
        if (has_free_slot(state, ++id))
            return id;
    return 0;
}

static void add(
    struct state *state, const struct account *wanted, uint16_t id, struct state_result *result)
{
    struct account_table *table = &state->accounts;
    const struct account *named = account_named(table, wanted->name);
    if (named != NULL) {
        if (named->salt != wanted->salt || named->restored != wanted->restored)
            state_refuse(result, TORC_STATUS_MISMATCH,
                "account %s exists already: torc account renew gives it a new secret",
                wanted->name);
        return;
    }
    if (id == 0) {
        state_refuse(result, TORC_STATUS_FULL, "a cluster has at most 256 accounts: remove one");
        return;
    }
    while (table->slots <= id % ACCOUNTS_MAX)
        table->row[table->slots++] = (struct account){0};
    struct account *row = &table->row[id % ACCOUNTS_MAX];
    TORC_ASSERT(row->id == 0);
    *row = *wanted;
    row->id = state->account_last = id;
    row->renewals = 0;
    result->ring = true;
}

/* An account of a backup needs its former id, since its secret is derived from that. An id that
 * this cluster has given out is refused, so no restore brings back an account that was removed
 * here, or hands it the sessions of another. A repetition succeeds only for an account that was
 * restored, which is how a client tells it from one that was added here. */
static void restore(struct state *state, const struct account *saved, struct state_result *result)
{
    const bool is_unused = saved->id > state->account_last && has_free_slot(state, saved->id);
    struct account marked = *saved;
    marked.restored = 1;
    if (is_unused || account_named(&state->accounts, saved->name) != NULL)
        add(state, &marked, saved->id, result);
    else
        state_refuse(result, TORC_STATUS_MISMATCH,
            "this cluster has already used the id of account %s", saved->name);
}

static void renew(struct state *state, const struct account *seen, struct state_result *result)
{
    struct account *row = &state->accounts.row[seen->id % ACCOUNTS_MAX];
    if (account_find(&state->accounts, seen->id) == NULL) {
        state_refuse(result, TORC_STATUS_NOT_FOUND, "account %s was removed meanwhile", seen->name);
    } else if (row->renewals == seen->renewals) {
        row->salt = seen->salt;
        row->renewals++;
        row->restored = 0;
        result->ring = true;
    } else if (row->salt != seen->salt) {
        state_refuse(result, TORC_STATUS_MISMATCH,
            "account %s was renewed by somebody else meanwhile: try again", seen->name);
    }
}

static void remove_seen(
    struct state *state, const struct account *seen, struct state_result *result)
{
    struct account_table *table = &state->accounts;
    if (account_find(table, seen->id) == NULL)
        return;
    table->row[seen->id % ACCOUNTS_MAX] = (struct account){0};
    while (table->slots > 0 && table->row[table->slots - 1].id == 0)
        table->slots--;
    result->ring = true;
}

void state_apply_account(
    struct state *state, const struct command_account *command, struct state_result *result)
{
    const char *fault = account_fault(&command->account);
    if (fault != NULL)
        state_refuse(result, TORC_STATUS_INVALID, "%s", fault);
    else if (command->what == WIRE_ACCOUNT_ADD)
        add(state, &command->account, next_id(state), result);
    else if (command->what == WIRE_ACCOUNT_RESTORE)
        restore(state, &command->account, result);
    else if (command->what == WIRE_ACCOUNT_RENEW)
        renew(state, &command->account, result);
    else
        remove_seen(state, &command->account, result);
    state->accounts.changes += result->ring;
}

/* ---- the end of an image: each slot's row, then this ---- */

struct COMMAND_PACKED accounts_tail {
    uint32_t changes;
    uint16_t slots;
    uint16_t last;
};

static struct accounts_tail tail_of(const struct state *state)
{
    return (struct accounts_tail){.changes = state->accounts.changes,
        .slots = (uint16_t)state->accounts.slots,
        .last = state->account_last};
}

static uint64_t digest_of(const void *rows, const struct accounts_tail *tail, uint64_t digest)
{
    if (tail->changes == 0)
        return digest;
    digest = XXH3_64bits_withSeed(rows, sizeof(struct account) * tail->slots, digest);
    return XXH3_64bits_withSeed(tail, sizeof *tail, digest);
}

size_t state_accounts_bytes(uint32_t slots)
{
    return sizeof(struct account) * slots + sizeof(struct accounts_tail);
}

uint64_t state_accounts_digest(const struct state *state, uint64_t digest)
{
    const struct accounts_tail tail = tail_of(state);
    return digest_of(state->accounts.row, &tail, digest);
}

void state_accounts_write(const struct state *state, uint8_t *out)
{
    const struct accounts_tail tail = tail_of(state);
    memcpy(out, state->accounts.row, sizeof(struct account) * tail.slots);
    memcpy(out + sizeof(struct account) * tail.slots, &tail, sizeof tail);
}

static bool is_sound(struct account row)
{
    const bool has_valid_mark = row.restored <= 1;
    row.restored = 0;
    return has_valid_mark && account_fault(&row) == NULL;
}

size_t state_accounts_open(const uint8_t *image, size_t bytes)
{
    struct accounts_tail tail;
    if (bytes < sizeof tail)
        return 0;
    memcpy(&tail, image + bytes - sizeof tail, sizeof tail);
    if (tail.changes == 0 || tail.slots > ACCOUNTS_MAX || bytes < state_accounts_bytes(tail.slots))
        return 0;
    const struct account *row =
        (const struct account *)(image + bytes - state_accounts_bytes(tail.slots));
    for (uint32_t i = 0; i < tail.slots; i++)
        if (row[i].id != 0 && (row[i].id % ACCOUNTS_MAX != i || !is_sound(row[i])))
            return 0;
    return state_accounts_bytes(tail.slots);
}

static struct accounts_tail tail_in(const uint8_t *part, size_t bytes)
{
    struct accounts_tail tail = {0};
    if (bytes != 0)
        memcpy(&tail, part + bytes - sizeof tail, sizeof tail);
    return tail;
}

uint64_t state_accounts_digest_of(const uint8_t *part, size_t bytes, uint64_t digest)
{
    const struct accounts_tail tail = tail_in(part, bytes);
    return digest_of(part, &tail, digest);
}

void state_accounts_read(struct state *state, const uint8_t *part, size_t bytes)
{
    const struct accounts_tail tail = tail_in(part, bytes);
    memcpy(state->accounts.row, part, sizeof(struct account) * tail.slots);
    state->accounts.slots = tail.slots;
    state->accounts.changes = tail.changes;
    state->account_last = tail.last;
}
