/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/protocol/words.h"

#include <openssl/evp.h>
#include <string.h>

#include <xxhash.h>

bool words_take(struct words *words, const struct request_parser *parser, struct input *input,
    const uint8_t *base)
{
    const size_t bytes = parser->word.used;
    *words = (struct words){.count = request_words(parser), .base = base};
    if (words->count > WORDS_FEW) {
        words->many = budget_take(input->budget, bytes);
        if (words->many == NULL)
            return false;
    }
    if (bytes != 0)
        memcpy(words->count > WORDS_FEW ? words->many : words->few, parser->word.bytes, bytes);
    words->input = input_hold(input);
    return true;
}

void words_release(struct words *words)
{
    if (words->input == NULL)
        return;
    if (words->count > WORDS_FEW)
        budget_return(words->input->budget, words->many, words->count * sizeof *words->many);
    input_release(words->input);
    *words = (struct words){0};
}

static uint8_t small_letter(uint8_t letter)
{
    return letter >= 'A' && letter <= 'Z' ? letter | 0x20 : letter;
}

bool word_is(struct word word, const char *name)
{
    for (size_t i = 0; i < word.bytes; i++)
        if (name[i] == 0 || small_letter(word.at[i]) != (uint8_t)name[i])
            return false;
    return name[word.bytes] == 0;
}

bool word_number(struct word word, int64_t *number)
{
    if (word.bytes == 0 || word.bytes > 20)
        return false;
    const bool minus = word.bytes > 1 && word.at[0] == '-';
    const uint8_t *digit = word.at + minus, *end = word.at + word.bytes;
    uint64_t sum = 0;
    if (*digit == '0' && word.bytes != 1)
        return false;
    for (; digit < end; digit++)
        if (*digit < '0' || *digit > '9' || __builtin_mul_overflow(sum, UINT64_C(10), &sum) ||
            __builtin_add_overflow(sum, (uint64_t)(*digit - '0'), &sum))
            return false;
    if (sum > (uint64_t)INT64_MAX + minus)
        return false;
    *number = (int64_t)(minus ? 0 - sum : sum);
    return true;
}

void word_sha1(struct word word, char digits[WORD_SHA1_BYTES])
{
    uint8_t hash[WORD_SHA1_BYTES / 2];
    EVP_Digest(word.at, word.bytes, hash, NULL, EVP_sha1(), NULL);
    for (size_t i = 0; i < sizeof hash; i++) {
        *digits++ = "0123456789abcdef"[hash[i] >> 4];
        *digits++ = "0123456789abcdef"[hash[i] & 15];
    }
    *digits = 0;
}

/* ---- words that occur twice ---- */

bool words_find_repeated(struct buffer_budget *budget, const struct words *words, uint32_t first,
    uint32_t step, uint32_t count, bool *is_repeated)
{
    uint32_t slots = 2;
    while (slots < 2 * count)
        slots *= 2;
    /* A table of the words that were seen, from the last on: their numbers from 1; 0: free. */
    const size_t bytes = slots * sizeof(uint32_t);
    uint32_t *seen = budget_take(budget, bytes);
    if (seen == NULL)
        return false;
    memset(seen, 0, bytes);
    const uint64_t seed = (uintptr_t)seen; /* clients cannot choose words that share a slot */
    for (uint32_t i = count; i-- != 0;) {
        const struct word word = word_at(words, first + i * step);
        uint32_t slot = (uint32_t)XXH3_64bits_withSeed(word.at, word.bytes, seed) & (slots - 1);
        while (
            seen[slot] != 0 && !word_equals(word, word_at(words, first + (seen[slot] - 1) * step)))
            slot = (slot + 1) & (slots - 1);
        is_repeated[i] = seen[slot] != 0;
        seen[slot] = i + 1;
    }
    budget_return(budget, seen, bytes);
    return true;
}

/* ---- patterns ---- */

/* Matches one byte with the class that begins at *pattern with [; moves *pattern behind it. */
static bool in_class(uint8_t byte, const uint8_t **pattern, const uint8_t *end)
{
    const uint8_t *at = *pattern + 1;
    const bool negated = at < end && *at == '^';
    bool found = false;
    for (at += negated; at < end && *at != ']'; at++) {
        const bool is_escaped = *at == '\\' && end - at > 1;
        at += is_escaped;
        const uint8_t low = *at;
        if (!is_escaped && end - at > 2 && at[1] == '-')
            at += 2;
        const uint8_t high = *at;
        found |= low <= high ? byte >= low && byte <= high : byte >= high && byte <= low;
    }
    *pattern = at < end ? at + 1 : end;
    return found != negated;
}

/* Matches one byte with what stands at *pattern, which is no star; moves *pattern behind it. */
static bool matches_one(uint8_t byte, const uint8_t **pattern, const uint8_t *end)
{
    if (**pattern == '[')
        return in_class(byte, pattern, end);
    const bool any = **pattern == '?';
    if (**pattern == '\\' && *pattern + 1 < end)
        ++*pattern;
    return *(*pattern)++ == byte || any;
}

bool word_matches(struct word word, struct word pattern)
{
    const uint8_t *text = word.at, *text_end = text + word.bytes;
    const uint8_t *at = pattern.at, *end = at + pattern.bytes;
    const uint8_t *star = NULL, *star_text = NULL; /* the last star, and what it has not taken */
    while (text < text_end) {
        if (at < end && *at == '*') {
            star = ++at;
            star_text = text;
        } else if (at < end && matches_one(*text, &at, end)) {
            text++;
        } else if (star != NULL) {
            at = star;
            text = ++star_text;
        } else {
            return false;
        }
    }
    while (at < end && *at == '*')
        at++;
    return at == end;
}

size_t word_literal_bytes(struct word pattern)
{
    static const char special[] = {'*', '?', '[', '\\'};
    size_t bytes = 0;
    while (bytes < pattern.bytes && memchr(special, pattern.at[bytes], sizeof special) == NULL)
        bytes++;
    return bytes;
}
