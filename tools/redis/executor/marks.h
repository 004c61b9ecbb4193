/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A partition's mark is the highest version that it has answered to a login's plain calls. A
 * partition gives each write a higher version than all before. So if a later read finds a version
 * that is no higher than the mark, its key has not changed since the mark was taken.
 */
#ifndef EXECUTOR_MARKS_H
#define EXECUTOR_MARKS_H

#include <stdbool.h>

#include <torc/actions.h>

struct login;

/* All 0: there are none. */
struct marks {
    uint64_t ring;     /* client_ring_stamp of the ring under which they were answered */
    uint64_t *version; /* [partitions] */
    uint32_t partitions;
};

/* What was known about a key's partition at one moment. */
struct mark {
    uint64_t ring;
    uint64_t version; /* 0: nothing */
    uint32_t partition;
};

/* Call it before the action is sent. */
struct mark mark_take(struct login *login, const struct torc_action *action);

/* Both get the version of that action's answer, which must be linearizable. */
void mark_raise(struct login *login, const struct mark *mark, uint64_t version);
bool mark_shows_unchanged(const struct login *login, const struct mark *mark, uint64_t version);

void marks_free(struct marks *marks);

#endif
