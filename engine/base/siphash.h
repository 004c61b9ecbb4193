/* SPDX-License-Identifier: BSD-3-Clause
 *
 * SipHash-2-4 (Aumasson and Bernstein, 2012) of whole words. Whoever lacks the key cannot predict
 * the result for one input from the results for others.
 *
 * libcrypto offers it only through EVP_MAC, which allocates memory, and not in FIPS mode. A
 * struct torc_crypt exists only if packets are protected, and other clusters need this hash most.
 */
#ifndef BASE_SIPHASH_H
#define BASE_SIPHASH_H

#include <stdint.h>

struct siphash_key {
    uint64_t word[2];
};

uint64_t siphash_words(struct siphash_key key, const uint64_t *word, uint32_t words);

#endif
