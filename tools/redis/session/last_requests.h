/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds the keys that a closed connection has yet to write, so that later commands can wait for
 * them (rule P12). It looks at the words of each request, also of those that are not parsed yet.
 *
 * The result need not be exact. If it lacks a key, such as one that a script has not declared, a
 * later command can overtake that write, which is then refused (fence.h).
 */
#ifndef SESSION_LAST_REQUESTS_H
#define SESSION_LAST_REQUESTS_H

struct connection;

/* Call right after fence_close. The connection must have a login. */
void last_requests_claim(struct connection *connection);

#endif
