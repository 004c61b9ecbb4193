/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/base/siphash.h"

static uint64_t rotated(uint64_t word, unsigned bits)
{
    return word << bits | word >> (64 - bits);
}

static void mix(uint64_t *sum, uint64_t *other, unsigned bits)
{
    *sum += *other;
    *other = rotated(*other, bits) ^ *sum;
}

static void run_rounds(uint64_t state[4], unsigned rounds)
{
    for (; rounds > 0; rounds--) {
        mix(&state[0], &state[1], 13);
        mix(&state[2], &state[3], 16);
        state[0] = rotated(state[0], 32);
        mix(&state[2], &state[1], 17);
        mix(&state[0], &state[3], 21);
        state[2] = rotated(state[2], 32);
    }
}

uint64_t siphash_words(struct siphash_key key, const uint64_t *word, uint32_t words)
{
    uint64_t state[4] = {key.word[0] ^ UINT64_C(0x736f6d6570736575),
        key.word[1] ^ UINT64_C(0x646f72616e646f6d), key.word[0] ^ UINT64_C(0x6c7967656e657261),
        key.word[1] ^ UINT64_C(0x7465646279746573)};
    const uint64_t length_word = (words * sizeof *word & UINT8_MAX) << 56;
    for (uint32_t i = 0; i <= words; i++) {
        const uint64_t next = i < words ? word[i] : length_word;
        state[3] ^= next;
        run_rounds(state, 2);
        state[0] ^= next;
    }
    state[2] ^= UINT8_MAX;
    run_rounds(state, 4);
    return state[0] ^ state[1] ^ state[2] ^ state[3];
}
