/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The switches of the terms. The script `terms` defines TERMS, and appends this file to a source of
 * the copied engine. TORC_MUTANT has the numbers of the terms to drop. If TORC_TERM_COUNTS names a
 * file, that gets a line for each term: how often it was false, and how often true.
 */
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define NO_SUCH_MUTANT 99 /* the exit code that programs.py knows */

bool term_is_dropped[TERMS];
unsigned long term_count[TERMS][2];

__attribute__((constructor)) static void drop_terms(void)
{
    char *end = NULL;
    for (const char *next = getenv("TORC_MUTANT"); next != NULL && *next != '\0'; next = end) {
        const unsigned long number = strtoul(next, &end, 10);
        if (end == next || number >= TERMS)
            _exit(NO_SUCH_MUTANT);
        term_is_dropped[number] = true;
    }
}

__attribute__((destructor)) static void write_counts(void)
{
    const char *path = getenv("TORC_TERM_COUNTS");
    FILE *file = path != NULL ? fopen(path, "w") : NULL;
    if (file == NULL)
        return;
    for (unsigned i = 0; i < TERMS; i++)
        fprintf(file, "%lu %lu\n", term_count[i][0], term_count[i][1]);
    fclose(file);
}
