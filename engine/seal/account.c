/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/seal/account.h"

#include <string.h>

#include "engine/base/counters.h"
#include "engine/seal/hkdf.h"

/* ---- refusals ---- */

void account_refuse(struct account_refusals *refusals, enum account_refusal why, uint32_t id,
    struct torc_addr from, uint64_t now_ns)
{
    __atomic_store_n(&refusals->last[why],
        (uint64_t)from.ip << 32 | (uint64_t)from.port << 16 | (id & UINT16_MAX), __ATOMIC_RELAXED);
    __atomic_store_n(&refusals->last_ns[why], now_ns, __ATOMIC_RELAXED);
    COUNT(refusals->count[why]);
}

void account_refusals_add(struct account_refusals *sum, const struct account_refusals *more)
{
    for (unsigned why = 0; why < ACCOUNT_TAKEN; why++) {
        sum->count[why] += COUNT_READ(more->count[why]);
        if (COUNT_READ(more->last_ns[why]) <= sum->last_ns[why])
            continue;
        sum->last[why] = COUNT_READ(more->last[why]);
        sum->last_ns[why] = COUNT_READ(more->last_ns[why]);
    }
}

const char *account_refusal_name(enum account_refusal why)
{
#define REFUSAL_NAME(name, text) "refused_" #name,
    static const char *const names[] = {ACCOUNT_REFUSALS(REFUSAL_NAME)};
    return names[why];
}

const char *account_refusal_text(enum account_refusal why)
{
#define REFUSAL_TEXT(name, text) text,
    static const char *const texts[] = {ACCOUNT_REFUSALS(REFUSAL_TEXT)};
    return texts[why];
}

/* ---- rows ---- */

const struct account *account_named(const struct account_table *table, const char *name)
{
    for (uint32_t i = 0; i < table->slots; i++)
        if (table->row[i].id != 0 && strcmp(table->row[i].name, name) == 0)
            return &table->row[i];
    return NULL;
}

const char *account_name_fault(const char *name)
{
    uint32_t i = 0;
    for (; i < ACCOUNT_NAME_BYTES && name[i] != 0; i++) {
        const char c = name[i];
        const bool is_letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
        const bool is_sign = i > 0 && (c == '.' || c == '_' || c == '-');
        if (!is_letter && !is_sign && (c < '0' || c > '9'))
            return "an account's name has letters and digits, and after the first also . _ -";
    }
    return i == 0 || i == ACCOUNT_NAME_BYTES ? "an account's name has 1 to 31 characters" : NULL;
}

const char *account_fault(const struct account *account)
{
    const char *fault = account_name_fault(account->name);
    if (fault != NULL)
        return fault;
    if (account->rights == 0 || account->rights >= 2 * ACCOUNT_ADMIN)
        return "an account needs at least one of the rights read, write and admin";
    if (account->rate > ACCOUNT_RATE_MAX)
        return "an account's rate is at most 10,000,000 requests a second";
    if (account->prefixes > ACCOUNT_PREFIXES || account->buckets > ACCOUNT_BUCKETS)
        return "an account has at most 4 prefixes and 6 buckets";
    for (unsigned i = 0; i < account->prefixes; i++)
        if (account->prefix[i].bytes == 0 || account->prefix[i].bytes > ACCOUNT_PREFIX_BYTES)
            return "a prefix has 1 to 63 bytes";
    return account->salt == 0 || account->restored != 0
               ? "the account is malformed: use a torc of the cluster's release"
               : NULL;
}

/* ---- keys that an account may use ---- */

bool account_has_bucket(const struct account *account, uint16_t bucket)
{
    for (unsigned i = 0; i < account->buckets; i++)
        if (account->bucket[i] == bucket)
            return true;
    return account->buckets == 0;
}

bool account_has_key(const struct account *account, const uint8_t *key, uint32_t bytes)
{
    for (unsigned i = 0; i < account->prefixes; i++) {
        const struct account_prefix *prefix = &account->prefix[i];
        if (prefix->bytes <= bytes && memcmp(key, prefix->text, prefix->bytes) == 0)
            return true;
    }
    return account->prefixes == 0;
}

const struct account_prefix *account_prefix_under(
    const struct account *account, const uint8_t *text, uint32_t bytes)
{
    const struct account_prefix *found = NULL;
    for (unsigned i = 0; i < account->prefixes; i++) {
        const struct account_prefix *prefix = &account->prefix[i];
        if (prefix->bytes < bytes || memcmp(text, prefix->text, bytes) != 0)
            continue;
        if (found != NULL)
            return NULL;
        found = prefix;
    }
    return found;
}

/* ---- secrets ---- */

void account_secret(const struct torc_crypt *crypt, const uint8_t prk[TORC_CRYPT_HASH_BYTES],
    const struct account *account, uint8_t secret[SEAL_SECRET_BYTES])
{
    const uint16_t id = account->id;
    const uint64_t salt = account->salt;
    uint8_t info[17] = "account";
    memcpy(info + 7, &id, sizeof id);
    memcpy(info + 9, &salt, sizeof salt);
    hkdf_expand(crypt, prk, info, sizeof info, secret, SEAL_SECRET_BYTES);
}

void account_client_secret(const struct torc_crypt *crypt, const char *name,
    const uint8_t secret[SEAL_SECRET_BYTES], uint8_t client[SEAL_SECRET_BYTES])
{
    hkdf_extract(crypt, name, (uint32_t)strlen(name), secret, SEAL_SECRET_BYTES, client);
}
