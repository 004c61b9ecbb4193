/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The words of one request, as commands read them: name, keys, values, options.
 */
#ifndef PROTOCOL_WORDS_H
#define PROTOCOL_WORDS_H

#include "tools/redis/protocol/input.h"
#include "tools/redis/protocol/request.h"

struct word {
    const uint8_t *at;
    size_t bytes;
};

/* The arguments of "%.*s" for the first `max` bytes of a word. */
#define WORD_UP_TO(word, max)                                                                      \
    (word).bytes < (max) ? (int)(word).bytes : (max), (const char *)(word).at

#define WORD_SHA1_BYTES 41u /* hexadecimal digits, and the final 0 */
#define WORDS_FEW       6u

/* Valid while `input` is held. The struct may be copied; one of the copies is released. */
struct words {
    uint32_t count;
    struct input *input;
    const uint8_t *base; /* the request's first byte */
    union {
        struct request_word few[WORDS_FEW]; /* count is at most WORDS_FEW */
        struct request_word *many;
    };
};

/*
 * Takes the words of a request that was parsed at `base` in `input`, and holds the input until
 * words_release. False: there is no memory for so many words.
 */
bool words_take(struct words *words, const struct request_parser *parser, struct input *input,
    const uint8_t *base);
void words_release(struct words *words);

/* Word number i, from 0; there must be one. */
static inline struct word word_at(const struct words *words, uint32_t i)
{
    const struct request_word *word = words->count <= WORDS_FEW ? words->few : words->many;
    return (struct word){words->base + word[i].at, word[i].bytes};
}

static inline struct word word_of(const char *text)
{
    return (struct word){(const uint8_t *)text, __builtin_strlen(text)};
}

static inline bool word_equals(struct word one, struct word other)
{
    return one.bytes == other.bytes &&
           (one.bytes == 0 || __builtin_memcmp(one.at, other.at, one.bytes) == 0);
}

/* Orders words by their length first. */
static inline int word_compare(struct word one, struct word other)
{
    if (one.bytes != other.bytes)
        return one.bytes < other.bytes ? -1 : 1;
    return one.bytes != 0 ? __builtin_memcmp(one.at, other.at, one.bytes) : 0;
}

/* Compares with a name in small letters, whatever letters the word has. */
bool word_is(struct word word, const char *name);

/* Reads a number as Redis does: decimal, in the one shortest way. False: it is none, or too large.
 */
bool word_number(struct word word, int64_t *number);

void word_sha1(struct word word, char digits[WORD_SHA1_BYTES]);

/*
 * Looks at `count` words from number `first` on, each `step` behind the other. Sets is_repeated[i]
 * for those that a later one equals. False: no memory.
 */
bool words_find_repeated(struct buffer_budget *budget, const struct words *words, uint32_t first,
    uint32_t step, uint32_t count, bool *is_repeated);

/* Matches a pattern of *, ?, [a-z], [^a] and \x, as in KEYS. Takes time in proportion to the
 * product of both lengths at most. */
bool word_matches(struct word word, struct word pattern);

/* Number of bytes before the first *, ?, [ or \ of a pattern: all that matches begins with them. */
size_t word_literal_bytes(struct word pattern);

#endif
