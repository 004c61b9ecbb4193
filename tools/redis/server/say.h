/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The log of torc-redis, for lines with users' text such as paths and addresses.
 */
#ifndef SERVER_SAY_H
#define SERVER_SAY_H

/* Prints a line on stderr, with an escape for each byte that is not printable. */
__attribute__((format(printf, 1, 2))) void redis_say(const char *format, ...);

#endif
