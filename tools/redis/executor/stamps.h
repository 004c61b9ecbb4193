/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A key's stamp tells whether a command that came after some close has used the key (fence.h).
 *
 * A closed connection *notes* the keys that it has yet to write, and commands stamp only those. So
 * the table grows with the requests of closed connections, and not with the traffic of the others.
 *
 * Some keys cannot be foreseen, such as those that a script does not declare. While a closed
 * connection has such a request, the table is *recording*: commands stamp all their keys. Those
 * that nobody has noted are limited in number, and the least recently used one is forgotten.
 *
 * A key without an entry has the highest stamp that was skipped or forgotten. So a stamp is never
 * too low, and for the connection that has noted the key it is exact.
 *
 * Context: the thread of the event loop.
 */
#ifndef EXECUTOR_STAMPS_H
#define EXECUTOR_STAMPS_H

#include <sys/queue.h>

#include "tools/redis/protocol/scratch.h"

/* For each kind of use, the newest close that such a command came after. */
struct stamp {
    uint64_t read, written;
};

struct stamps {
    struct buffer_budget *budget;
    struct stamp_entry **list; /* [lists], a power of two; NULL: there is no entry */
    size_t lists, entries;
    TAILQ_HEAD(, stamp_entry) recorded; /* entries without a note, least recently used first */
    size_t recorded_bytes, recorded_bytes_max;
    uint32_t recorders; /* connections that need the recording */
    uint64_t forgotten; /* the stamp of all keys without an entry */
};

/* Of a closed connection. All 0 at first. */
struct stamp_notes {
    struct stamp_note *first;
    struct scratch memory;
    bool is_recorder;
};

/* The recording may take a sixteenth of `memory_max`. */
void stamps_init(struct stamps *stamps, struct buffer_budget *budget, size_t memory_max);

/* Call right after the close with that number. If memory is short, this starts the recording. */
void stamps_note(struct stamps *stamps, struct stamp_notes *notes, uint64_t hash, uint64_t close);

/* Call at the same time if the connection may use keys that it cannot note. */
void stamps_record(struct stamps *stamps, struct stamp_notes *notes);

/* Call when the connection ends. */
void stamps_release(struct stamps *stamps, struct stamp_notes *notes);

/* A command that came after the close `follows` uses the key. */
void stamps_set(struct stamps *stamps, uint64_t hash, bool writes, uint64_t follows);

struct stamp stamps_get(const struct stamps *stamps, uint64_t hash);

#endif
