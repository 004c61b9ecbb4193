/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A loop of ZPOPMIN, LPOP with a count, or LREM on one key. A transaction would resend all earlier
 * removals with each of them. But while a key has had only such removals, the result of the next
 * is that of a read of the unchanged key which skips what they took.
 */
#ifndef EXECUTOR_REMOVALS_H
#define EXECUTOR_REMOVALS_H

#include "tools/redis/executor/view.h"

/* True if such a read has the result of the key's last pending action, and no other lacks one. */
bool removals_can_read(const struct view_key *key);
struct torc_action removals_as_read(struct view *view, struct view_key *key);

/* Takes the result of that read. The action stays pending, unless it removes nothing. */
void removals_learn(struct view *view, struct view_key *key, const struct torc_done *done);

#endif
