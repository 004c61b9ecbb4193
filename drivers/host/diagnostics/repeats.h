/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Decides which lines of a log are written. A line that comes again soon is held back. After an
 * interval, it is written with the number of times that it came. The interval doubles as long as
 * the line keeps coming. So a fault that comes and goes writes at most a few lines a minute, and
 * later a few an hour.
 *
 * Lines that differ only in numbers are of one kind. The first few are written at once; the others
 * count as the same line.
 *
 * If a line has said that the node is degraded, the next "serving" is always written. Otherwise the
 * log would show a fault that is over.
 *
 * Context: any one thread. Makes no system call; the time is given.
 */
#ifndef HOST_DIAGNOSTICS_REPEATS_H
#define HOST_DIAGNOSTICS_REPEATS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REPEATS_KINDS       64u
#define REPEATS_LINE        1000u
#define REPEATS_TEXT        (REPEATS_LINE + 64u) /* a line and what is said of its repetition */
#define REPEATS_NUMBERS     16u /* lines of a kind that are written at once, if numbers differ */
#define REPEATS_SHORTEST_NS UINT64_C(10000000000)
#define REPEATS_LONGEST_NS  UINT64_C(600000000000)

struct repeats_kind {
    uint64_t hash; /* of the line without its numbers; 0: unused */
    uint64_t came_ns, written_ns;
    uint64_t interval_ns;
    uint64_t suppressed;     /* lines since written_ns that were not written */
    uint32_t numbers;        /* lines that were written since they had other numbers */
    char text[REPEATS_LINE]; /* the newest line */
};

/* All 0: nothing was said yet. */
struct repeats {
    struct repeats_kind kind[REPEATS_KINDS];
    uint64_t forgotten; /* lines that will never be counted in a text: too many kinds at once */
    bool shows_degraded;
};

/* True if the line is to be written. Otherwise repeats_text counts it later. */
bool repeats_take(struct repeats *repeats, const char *line, uint64_t now_ns);

/* Returns when repeats_text is due; UINT64_MAX: no line is held back. */
uint64_t repeats_due_ns(const struct repeats *repeats);

/*
 * Call from that time on, until it returns false. Writes the next line that was held back, with
 * how often it came. The newest line comes last.
 */
bool repeats_text(struct repeats *repeats, uint64_t now_ns, char *text, size_t bytes);

#endif
