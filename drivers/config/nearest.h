/* SPDX-License-Identifier: BSD-3-Clause
 *
 * "Did you mean": finds the known word that is nearest to a mistyped one. Pure; any thread.
 */
#ifndef CONFIG_NEAREST_H
#define CONFIG_NEAREST_H

#include <stdbool.h>

/* Words are alike if they differ in capitals only, or in - where the other has _. */
bool words_alike(const char *a, const char *b);

/* The word that was typed, and the best candidate so far; begin with {.typed = word}. */
struct nearest {
    const char *typed;
    const char *word; /* NULL: none is near */
    unsigned distance;
};

/*
 * Takes `candidate` for the best if it is near what was typed, and nearer than any before it. Near:
 * at most a third of its letters are wrong, missing, swapped or too many, or the typed word is its
 * beginning, of three letters or more. Words of more than 31 characters are near nothing.
 */
void nearest_try(struct nearest *nearest, const char *candidate);

#endif
