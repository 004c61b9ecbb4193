/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/nearest.h"

#include <string.h>

#define WORD_MAX   31u
#define PREFIX_MIN 3u

static char plain(char letter)
{
    if (letter >= 'A' && letter <= 'Z')
        return (char)(letter - 'A' + 'a');
    if (letter == '-')
        return '_';
    return letter;
}

bool words_alike(const char *a, const char *b)
{
    while (*a != 0 && plain(*a) == plain(*b)) {
        a++;
        b++;
    }
    return *a == 0 && *b == 0;
}

static unsigned smaller(unsigned a, unsigned b)
{
    return a < b ? a : b;
}

/*
 * How many letters must be put in, left out, replaced, or swapped with their neighbour, to make `a`
 * of `b` (optimal string alignment). row[i][j]: for the first i letters of a and j of b.
 */
static unsigned distance(const char *a, size_t a_length, const char *b, size_t b_length)
{
    unsigned row[WORD_MAX + 1][WORD_MAX + 1];
    for (size_t j = 0; j <= b_length; j++)
        row[0][j] = (unsigned)j;
    for (size_t i = 1; i <= a_length; i++) {
        row[i][0] = (unsigned)i;
        for (size_t j = 1; j <= b_length; j++) {
            const bool same = plain(a[i - 1]) == plain(b[j - 1]);
            row[i][j] =
                smaller(smaller(row[i - 1][j], row[i][j - 1]) + 1, row[i - 1][j - 1] + !same);
            if (i > 1 && j > 1 && plain(a[i - 1]) == plain(b[j - 2]) &&
                plain(a[i - 2]) == plain(b[j - 1]))
                row[i][j] = smaller(row[i][j], row[i - 2][j - 2] + 1);
        }
    }
    return row[a_length][b_length];
}

void nearest_try(struct nearest *nearest, const char *candidate)
{
    const size_t typed = strlen(nearest->typed), length = strlen(candidate);
    if (typed > WORD_MAX || length > WORD_MAX || typed == 0)
        return;
    unsigned wrong = distance(nearest->typed, typed, candidate, length);
    const bool begins = typed >= PREFIX_MIN && typed < length &&
                        distance(nearest->typed, typed, candidate, typed) == 0;
    if (begins)
        wrong = 1;
    else if (wrong * 3 > (length > 3 ? length : 3))
        return;
    if (nearest->word != NULL && wrong >= nearest->distance)
        return;
    nearest->word = candidate;
    nearest->distance = wrong;
}
