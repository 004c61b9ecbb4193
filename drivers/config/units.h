/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Sizes and durations as people write them, for configuration files and options alike. Pure; any
 * thread.
 *
 *   number   digits, which may have a fraction behind a point: 64, 0.5
 *   unit     behind the number, spaces between them allowed, in capital or small letters
 *   sizes    B, KiB, MiB, GiB, TiB: powers of 1024; KB, MB, GB, TB: powers of 1000
 *   times    ns, us, ms, s, m or min, h, d
 */
#ifndef CONFIG_UNITS_H
#define CONFIG_UNITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/*
 * Bytes; a number without a unit is in bytes. Fractions of a byte are cut off. False, with *bytes
 * as it was, if the text is no size or does not fit.
 */
bool units_size(const char *text, uint64_t *bytes);

/*
 * Nanoseconds. `bare_ns`: the unit of a number without one; 0: a unit must be given. False, with
 * *ns as it was, if the text is no duration or does not fit.
 */
bool units_duration(const char *text, uint64_t bare_ns, uint64_t *ns);
/* The same in microseconds, rounded up, for times beyond the 584 years that nanoseconds hold. */
bool units_duration_us(const char *text, uint64_t bare_ns, uint64_t *us);

/* The setting max_lag, as enum wire_max_lag describes it. */
bool units_max_lag(const char *text, uint64_t *setting);
#define UNITS_MAX_LAG_EXPECTED "auto, off, or a duration from 500us to 15s"

/* "64MiB", "10s": exact, in the largest unit that divides the value. */
void units_size_text(uint64_t bytes, char *text, size_t text_bytes);
void units_duration_text(uint64_t ns, char *text, size_t text_bytes);

#endif
