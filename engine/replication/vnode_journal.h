/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Vnodes and the disk, where durability is `disk`: what each has to say to the worker's journal
 * (engine/storage/journal.h), and back at start.
 *
 *   journal_write.c     entries, commit numbers and cuts; what was synced
 *   journal_snapshot.c  snapshots: of vnodes that have none in this stream, and of those whose old
 *                       ones hold segments
 *   disk_full.c         heads that wait for a disk to have space again
 *   recover.c           at start
 *
 * Context: the worker that owns the vnodes; before it runs, whoever restores.
 */
#ifndef REPLICATION_VNODE_JOURNAL_H
#define REPLICATION_VNODE_JOURNAL_H

#include "engine/replication/vnode.h"
#include "engine/storage/journal.h"

#define STORED_NO_CUT UINT64_MAX

struct vnode_stored {
    uint64_t committed; /* as was last written */
    uint64_t cut;       /* the log was cut to it, and the disk does not know yet; STORED_NO_CUT */
    uint64_t whole;     /* batch in which its newest snapshot became whole, until that is synced */
    uint64_t full_ns;   /* a head: when it last heard that a disk behind it is full */
    uint64_t doubted;   /* batch that has `doubt_written` */
    uint32_t kept;      /* restored: its index in what control knows of it (meeting.kept) */
    uint32_t next;      /* in the list of those with a newer commit number */
    bool listed;
    bool based;    /* the stream has the beginning of a snapshot: entries are written behind it */
    bool vouches;  /* and its end: what is synced counts */
    bool gap;      /* restoring: records are missing, and nothing behind them counts */
    bool ended;    /* while it is restored: what follows is of a state that never became whole */
    uint8_t doubt; /* enum journal_doubt, of what was restored, until it is whole in a chain */
    uint8_t doubt_written; /* as the disk knows it */
    bool known;            /* the stream has records of it: it must hear when the vnode leaves */
};

/* The snapshot that is being written; the journal takes one at a time. */
struct vnode_save {
    struct vnode_frozen *frozen; /* NULL: none */
    uint64_t pieces;
    struct torc_cursor cursor;
    uint16_t part;
};

/* All of a worker. */
struct vnode_disk {
    struct journal *journal;
    struct vnode_stored *vnode; /* [vnodes] */
    uint32_t *kept;             /* [places] what was restored and is in no chain yet; VNODE_NONE */
    uint32_t homeless;          /* restored vnodes whose place no ring has told yet */
    struct vnode_save save;
    uint64_t restored;        /* entries */
    uint32_t committed_first; /* those with a newer commit number than was written */
    uint32_t look;            /* where the search for those without a snapshot goes on */
    uint32_t unbased;         /* how many in chains have none */
    uint64_t retry_ns;        /* when to look whether there is space again */
    uint64_t tidy_ns;         /* when to look for segments that nobody needs, */
    uint64_t oldest_ns;       /* and for who holds the oldest */
    uint64_t places_ns;       /* when to write places, */
    uint64_t placed;          /* if there were other records than so many */
};

/* Cut from the arena; NULL when that only counts. */
struct vnode_disk *vnode_disk_create(
    struct arena *arena, const struct journal_config *config, uint32_t partitions);

/* In each loop: acts on what was synced; writes what there is to be written. */
void vnode_disk_synced(struct vnode_set *set);
void vnode_disk_write(struct vnode_set *set, uint64_t *wake_ns);

/* Has each vnode that is whole here a synced snapshot in this stream, and as new a one as
 * journal_renew asked for? */
bool vnode_disk_renewed(const struct vnode_set *set);

/* ---- what happens to a vnode; all do nothing where durability is memory ---- */

/* It is in a chain, or is whole as a joiner: it needs a snapshot if there is none. */
void vnode_disk_wants(struct vnode_set *set, uint32_t vnode);
/* Its log was cut to `number`. */
void vnode_disk_cut(struct vnode_set *set, uint32_t vnode, uint64_t number);
/* What it had is void: it begins anew, with another snapshot. */
void vnode_disk_void(struct vnode_set *set, uint32_t vnode);
/* Records that the replica differs from the others. After a restart it then joins with nothing. */
void vnode_disk_differs(struct vnode_set *set, uint32_t vnode);
/* True once the disk has synced that. */
bool vnode_disk_knows_it_differs(const struct vnode_set *set, uint32_t vnode);
/* It knows of a newer commit number. */
void vnode_disk_committed(struct vnode_set *set, uint32_t vnode);
/* It is none of this worker's any more. False: no room to write that now. */
bool vnode_disk_left(struct vnode_set *set, uint32_t vnode);

/* ---- recover.c: at start ---- */

/* A whole snapshot on disk, and what stands behind it. */
struct vnode_base {
    uint64_t life, epoch, begun, number;
    uint64_t batch;  /* in which it begins, */
    uint64_t offset; /* and where in the segment */
    uint32_t place;  /* of its BEGIN among the vnode's records, */
    uint32_t places; /* and how many there are up to its WHOLE */
    uint16_t class;
    uint8_t served_by; /* service_number */
    bool former;       /* its pieces are laid out as in disk format 1 */
};

/* Takes a slot for it. VNODE_NONE: there is none. */
uint32_t vnode_restore_begin(
    struct vnode_set *set, uint16_t partition, const struct vnode_base *base);
/* There is a ring: vnodes of other classes than the first learn their places. */
void vnode_restore_place_all(struct vnode_set *set);
/* A record of it behind the BEGIN: first, in one pass, all PIECEs, then all others. 0 or an error:
 * -TORC_EINVAL, -TORC_ENOMEM. */
int vnode_restore_piece(struct vnode_set *set, uint32_t vnode, const struct vnode_base *base,
    const struct journal_head *head, uint32_t bytes);
int vnode_restore_record(struct vnode_set *set, uint32_t vnode, uint16_t kind,
    const struct journal_head *head, uint32_t bytes);
/* A record of `batch` said that its last one before was at that place. */
void vnode_restore_place(struct vnode_set *set, uint32_t vnode, uint32_t place, uint64_t batch);
/* Its chain wants it, or nobody does: it is a vnode like others from now on. */
void vnode_restore_adopt(struct vnode_set *set, uint32_t vnode);
/* That was all. `here`: the worker goes on in the same stream. */
void vnode_restore_end(
    struct vnode_set *set, uint32_t vnode, const struct vnode_base *base, bool here, uint8_t doubt);

/* disk_full.c: a member behind this one says that its disk is full; and now and then: does this one
 * have to say so, or has it not heard it any more? */
enum chain_result vnode_disk_full(struct vnode_set *set, uint32_t vnode, uint32_t from);
void vnode_disk_full_scan(struct vnode_set *set, uint32_t vnode);

/* Between the files: a record of the vnode. */
struct journal_head *vnode_disk_add(
    struct vnode_set *set, uint32_t vnode, enum journal_kind kind, uint32_t bytes);

/* Adds a record that has only a number. False: there is no buffer now. */
bool vnode_disk_note(
    struct vnode_set *set, uint32_t vnode, enum journal_kind kind, uint64_t number);
/* Writes its entries as far as there is room. */
bool vnode_disk_entries(struct vnode_set *set, uint32_t vnode);
/* Writes a bounded number of bytes of snapshots. */
void vnode_save_step(struct vnode_set *set);
void vnode_save_end(struct vnode_set *set, uint32_t vnode);

#endif
