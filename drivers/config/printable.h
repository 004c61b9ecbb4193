/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Makes users' bytes safe for a terminal or a log. Pure; any thread.
 *
 * Printable is all valid UTF-8 except control characters (C0, DEL, C1), line separators, and the
 * marks that change the direction of text. The locale does not count.
 */
#ifndef CONFIG_PRINTABLE_H
#define CONFIG_PRINTABLE_H

#include <stddef.h>
#include <stdint.h>

#define PRINTABLE_ESCAPE_BYTES 5u /* the longest escape of one byte, with a terminating 0 */

/* Decodes one character of UTF-8. Returns its length, or 0 if the bytes begin with none. */
size_t printable_decode(const void *bytes, size_t count, uint32_t *code);

/* Returns how many of the first bytes are printable characters. */
size_t printable_span(const void *bytes, size_t count);

/* Writes a byte as C and the shell do: \n, \r, \t, or \x and two digits. */
void printable_escape(uint8_t byte, char out[PRINTABLE_ESCAPE_BYTES]);

/* Copies a text as one line, with an escape for each byte that is not printable. Cuts it between
 * two characters if `out` is too short. Returns `out`. */
char *printable_line(const char *text, char *out, size_t out_bytes);

#endif
