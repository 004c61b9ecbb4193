/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds the keys that a closed connection has yet to write. It notes them, so that the fence learns
 * whether a later command uses one (rule P11). If the client has only finished sending, it also
 * claims them, so that later commands wait (rule P12).
 *
 * It looks at the words of each request, also of those that are not parsed yet. Where those do not
 * tell all keys, as with a script, it says so to the fence. A mistake here can make the fence
 * refuse a write, but never lets one pass that was overtaken.
 */
#ifndef SESSION_LAST_REQUESTS_H
#define SESSION_LAST_REQUESTS_H

#include <stdbool.h>

struct connection;

/* Call right after fence_close. `claims`: the client has only finished sending. */
void last_requests_note(struct connection *connection, bool claims);

#endif
