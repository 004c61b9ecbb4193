/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Values that identify their write. A value is a 64-bit number, then words that follow from the
 * number, the last one cut. Its length follows from the number, too. So a reader can check every
 * byte without a copy of what was written.
 */
#ifndef LOAD_VALUE_H
#define LOAD_VALUE_H

#include <stdbool.h>
#include <string.h>

#include "engine/base/prng.h"

/* How the words follow from the number. */
enum load_pattern {
    LOAD_MIXED,    /* fixed for ever: torc load --verify reads what older releases wrote */
    LOAD_CHAINED,  /* fixed by the hashes of the simulator's recorded worlds */
    LOAD_REPEATED, /* the number itself: the cheapest, where instructions are counted */
};

/* Lengths are spread evenly from min to max bytes; `large` of 1000 from min to large_max. */
struct load_sizes {
    uint32_t min, max;
    uint32_t large, large_max;
};

static inline uint32_t load_value_bytes(const struct load_sizes *sizes, uint64_t number)
{
    const uint64_t draw = prng_next(&(struct prng){number});
    const uint32_t max = draw % 1000 < sizes->large ? sizes->large_max : sizes->max;
    return max == sizes->min ? max : sizes->min + (uint32_t)((draw >> 20) % (max - sizes->min + 1));
}

static inline uint64_t load_value_word(enum load_pattern pattern, struct prng *words)
{
    if (pattern == LOAD_MIXED)
        return prng_next(words);
    if (pattern == LOAD_CHAINED)
        words->state =
            (words->state ^ words->state >> 32) * 6364136223846793005u + 1442695040888963407u;
    return words->state;
}

static inline void load_value_write(
    enum load_pattern pattern, uint64_t number, uint8_t *value, uint32_t bytes)
{
    struct prng words = {number};
    uint64_t word = number;
    for (; bytes > sizeof word; bytes -= sizeof word, value += sizeof word) {
        memcpy(value, &word, sizeof word);
        word = load_value_word(pattern, &words);
    }
    memcpy(value, &word, bytes);
}

/* True if load_value_write gives these bytes for the number. The caller checks the length. */
static inline bool load_value_is(
    enum load_pattern pattern, uint64_t number, const uint8_t *value, uint32_t bytes)
{
    struct prng words = {number};
    uint64_t word = number, found;
    for (; bytes > sizeof word; bytes -= sizeof word, value += sizeof word) {
        memcpy(&found, value, sizeof found);
        if (found != word)
            return false;
        word = load_value_word(pattern, &words);
    }
    return bytes == 0 || memcmp(value, &word, bytes) == 0;
}

/* The number with which a value begins; 0 if the value is too short. */
static inline uint64_t load_value_number(const uint8_t *value, uint32_t bytes)
{
    uint64_t number = 0;
    if (bytes >= sizeof number)
        memcpy(&number, value, sizeof number);
    return number;
}

#endif
