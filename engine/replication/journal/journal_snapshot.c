/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Writes snapshots to the worker's stream. A vnode's records count only after a snapshot. So it
 * needs one when it is new, has joined by a snapshot, or was recovered from another stream. The
 * vnode that needs the oldest segment gets another snapshot, so that this segment can be removed.
 *
 *   BEGIN | entries that are not committed, again | PIECE, entries, PIECE, ... | WHOLE
 *
 * Writes do not wait for a snapshot: it is read from a frozen vnode, a bounded amount in each loop.
 * journal_pace.h divides the disk between the two.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/replication/journal/journal_pace.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/replication/machine.h"
#include "engine/replication/vnode_internal.h"

#define SAVE_PIECE_BYTES 16384u
#define SAVE_STEP_BYTES  65536u /* in one loop */
#define SAVE_BEGIN_BYTES 8192u  /* charged for the search for the next vnode */
#define SAVE_LOOKS       256u   /* vnodes looked at in one loop */
#define SAVE_OLDEST_NS   10000000u

/* ---- which vnode ---- */

/* True if the vnode is complete, and has no snapshot of its own in this stream. */
static bool save_lacks(const struct vnode_set *set, uint32_t vnode)
{
    const struct vnode *state = &set->vnode[vnode];
    if (set->chains.cold[vnode].unawaited && !set->chains.cold[vnode].read_only &&
        vnode_disk_lacks_quota(set, vnode))
        return false; /* it may have keys already */
    const struct vnode_on_disk *on_disk = &set->disk->vnode[vnode];
    return state->durable && (!on_disk->has_snapshot || on_disk->inherits) &&
           state->join == VNODE_JOIN_NONE &&
           (state->use == VNODE_IN_CHAIN || state->use == VNODE_STALE);
}

/* After damage, all vnodes may need new snapshots at once. A nearly full disk has room for them
 * only if each frees segments. So the oldest goes first; on a full disk, even an undamaged one. */
static uint32_t save_in_turn(const struct vnode_set *set, uint32_t lacking)
{
    const struct journal *journal = set->disk->journal;
    if (journal->vnode[lacking].base[0] == JOURNAL_NOTHING)
        return lacking;
    const bool is_full = journal_full(journal);
    uint32_t first = lacking;
    for (uint32_t i = 0; i < set->chains.vnodes; i++)
        if (journal->vnode[i].base[0] < journal->vnode[first].base[0] &&
            (is_full || save_lacks(set, i)) && !vnode_thaws(set, i))
            first = i;
    return first;
}

static uint32_t save_next(struct vnode_set *set)
{
    struct vnode_disk *disk = set->disk;
    const uint32_t vnodes = set->chains.vnodes;
    for (uint32_t i = 0; i < SAVE_LOOKS && disk->unbased > 0; i++) {
        if (disk->look == vnodes) {
            disk->look = 0;
            disk->unbased--; /* vnode_disk_wants sets it again */
        }
        if (save_lacks(set, disk->look))
            return save_in_turn(set, disk->look);
        disk->look++;
    }
    if (disk->unbased > 0 || set->chains.now_ns < disk->oldest_ns)
        return VNODE_NONE;
    const uint32_t oldest = journal_oldest(disk->journal);
    if (oldest == VNODE_NONE)
        disk->oldest_ns = set->chains.now_ns + SAVE_OLDEST_NS;
    return oldest;
}

void vnode_disk_wants(struct vnode_set *set, uint32_t vnode)
{
    if (!set->vnode[vnode].durable)
        return;
    const struct vnode *state = &set->vnode[vnode];
    if ((set->disk->vnode[vnode].suspect & JOURNAL_DAMAGED) != 0)
        vnode_stamp_partial(set, vnode);
    if (state->use == VNODE_IN_CHAIN && state->join == VNODE_JOIN_NONE)
        vnode_stamp_agree(set, vnode);
    if (set->vnode[vnode].use == VNODE_IN_CHAIN && !set->vnode[vnode].differs) {
        set->disk->vnode[vnode].suspect = 0; /* its chain has replaced what it may have lacked */
        set->disk->vnode[vnode].lost_commit.index = 0;
    }
    if (!set->disk->vnode[vnode].has_snapshot || set->disk->vnode[vnode].inherits)
        set->disk->unbased = 2; /* the current round may have passed the vnode */
    if (set->disk->vnode[vnode].has_snapshot)
        chain_unwritten(&set->chains, vnode);
}

bool vnode_disk_renewed(const struct vnode_set *set)
{
    return set->disk->unbased == 0 && journal_renewed(set->disk->journal);
}

/* ---- its records ---- */

static bool save_begin(struct vnode_set *set, uint32_t vnode)
{
    struct vnode_disk *disk = set->disk;
    struct vnode_on_disk *on_disk = &disk->vnode[vnode];
    struct chain_cold *cold = &set->chains.cold[vnode];
    if (vnode_delta_defers_snapshot(set, vnode)) {
        disk->oldest_ns = set->chains.now_ns + SAVE_OLDEST_NS;
        return false;
    }
    /* Until the new snapshot is whole, recovery needs all entries behind the old one. They can be
     * applied before they are written only while commits do not wait for the disk (rule 17). */
    if (on_disk->has_snapshot && cold->written < set->chains.chain[vnode].applied &&
        !vnode_disk_entries(set, vnode))
        return false;
    if (on_disk->whole != 0 || journal_free_bytes(disk->journal) < SAVE_PIECE_BYTES)
        return false;
    struct vnode_frozen *frozen = vnode_frozen_begin(set, vnode, VNODE_FOR_DISK);
    if (frozen == NULL)
        return false;
    machine_snapshot_pace(set, vnode, !cold->unawaited);
    TORC_ASSERT(!on_disk->has_snapshot || cold->written >= frozen->number);
    if (!on_disk->known)
        on_disk->since = disk_writer_batch(disk->journal->writer);
    if (!on_disk->has_snapshot) {
        const bool is_added = vnode_disk_note(set, vnode, JOURNAL_ANEW, 0);

        TORC_ASSERT(is_added);
    }
    journal_snapshot_begins(disk->journal, vnode);
    const char *service = set->chains.chain[vnode].class != 0 ? machine_service_name(set, vnode)
                                                              : ""; /* the configuration has it */
    struct journal_begin_served *served = (struct journal_begin_served *)vnode_disk_add(set, vnode,
        JOURNAL_BEGIN, (uint32_t)(service[0] != 0 ? sizeof *served : sizeof served->begin));
    TORC_ASSERT(served != NULL);
    if (service[0] != 0) {
        memset(served->service, 0, sizeof served->service);
        memcpy(served->service, service, strlen(service));
    }
    struct journal_begin *begin = &served->begin;
    begin->head.number = frozen->number;
    begin->life = disk->journal->life;
    begin->epoch = set->chains.chain[vnode].epoch;
    begin->begun = cold->begun;
    disk->save = (struct vnode_save){.frozen = frozen, .part = WIRE_SNAPSHOT_HISTORY};
    cold->written = frozen->number;
    on_disk->committed = frozen->number;
    on_disk->based = true;
    vnode_stamp_repeat(set, vnode);
    on_disk->suspect_written = 0;
    (void)vnode_disk_suspect(set, vnode); /* it fits into the batch of the BEGIN */
    chain_unwritten(&set->chains, vnode);
    return true;
}

bool vnode_save_has_room(const struct vnode_set *set)
{
    const struct vnode_disk *disk = set->disk;
    return journal_free_bytes(disk->journal) >= sizeof(struct journal_piece) + SAVE_PIECE_BYTES &&
           (disk->save.frozen == NULL || !pace_holds_pieces(disk));
}

/* Writes one piece, and returns its bytes. 0: there is no buffer now, or the snapshot failed. */
static uint32_t save_piece(struct vnode_set *set)
{
    struct vnode_save *save = &set->disk->save;
    uint8_t bytes[SAVE_PIECE_BYTES];
    struct vnode_piece piece = {
        .part = save->part, .cursor = save->cursor, .out = bytes, .capacity = sizeof bytes};
    const uint32_t vnode = save->frozen->vnode;
    if (!vnode_save_has_room(set))
        return 0;
    if (vnode_piece_read(set, save->frozen, &piece) != 0) {
        vnode_save_end(set, vnode); /* too much has changed meanwhile: begin again */
        pace_count_overrun(&set->disk->vnode[vnode]);
        vnode_disk_wants(set, vnode);
        return 0;
    }
    struct journal_piece *record = (struct journal_piece *)vnode_disk_add(
        set, vnode, JOURNAL_PIECE, (uint32_t)sizeof *record + piece.read.bytes);
    TORC_ASSERT(record != NULL);
    record->head.number = save->pieces++;
    record->part = piece.part;
    record->ends = piece.next_part == WIRE_SNAPSHOT_END ? JOURNAL_ENDS_ALL : piece.read.ended;
    record->reserved = 0;
    memcpy(record + 1, bytes, piece.read.bytes);
    save->part = piece.next_part;
    save->cursor = piece.read.next;
    vnode_piece_passed(set, save->frozen, save->part, &save->cursor);
    return (uint32_t)sizeof *record + piece.read.bytes;
}

static bool save_whole(struct vnode_set *set)
{
    struct vnode_disk *disk = set->disk;
    const uint32_t vnode = disk->save.frozen->vnode;
    struct chain_cold *cold = &set->chains.cold[vnode];
    if (!vnode_disk_entries(set, vnode))
        return false; /* uncommitted entries and a DOUBT must come before WHOLE */
    if (!vnode_disk_note(set, vnode, JOURNAL_WHOLE, disk->save.frozen->number))
        return false;
    disk->vnode[vnode].whole = disk_writer_batch(disk->journal->writer);
    disk->vnode[vnode].has_snapshot = true;
    disk->vnode[vnode].inherits = false;
    disk->vnode[vnode].overruns = 0;
    disk->vnode[vnode].replay_blocks = 0;
    vnode_frozen_give(set, disk->save.frozen);
    disk->save.frozen = NULL;
    COUNT(set->counters->disk_snapshots);
    journal_touch(disk->journal, vnode, cold->written);
    return true;
}

void vnode_save_end(struct vnode_set *set, uint32_t vnode)
{
    struct vnode_disk *disk = set->disk;
    struct vnode_frozen *frozen = disk->save.frozen;
    if (frozen == NULL || frozen->vnode != vnode)
        return;
    disk->journal->vnode[vnode].begins = JOURNAL_NOTHING;
    vnode_frozen_give(set, frozen);
    disk->save.frozen = NULL;
}

/* False: no snapshot is needed, or none can begin for another reason than a lack of buffers. */
static bool save_step(struct vnode_set *set)
{
    struct vnode_save *save = &set->disk->save;
    for (uint32_t bytes = 0; bytes < SAVE_STEP_BYTES; bytes += SAVE_BEGIN_BYTES) {
        if (save->frozen == NULL) {
            const uint32_t vnode = save_next(set);
            if (vnode == VNODE_NONE)
                return false;
            /* A new vnode may have the memory that other vnodes freed by their last entries. */
            if (!set->disk->vnode[vnode].has_snapshot)
                (void)vnode_disk_all_committed(set); /* without a buffer, nothing begins either */
            if (!save_begin(set, vnode)) {
                if (set->disk->unbased !=
                    0) { /* it may be frozen for its joiner: others go first */
                    set->disk->unbased = 2;
                    set->disk->look = vnode + 1;
                }
                return !vnode_save_has_room(set);
            }
        }
        TORC_ASSERT(save->frozen != NULL);
        save->frozen->touched_ns = set->chains.now_ns;
        while (save->frozen != NULL && save->part != WIRE_SNAPSHOT_END && bytes < SAVE_STEP_BYTES) {
            const uint32_t piece = pace_awaits_turn(set) ? 0 : save_piece(set);
            if (piece == 0)
                return true;
            if (set->chains.now_ns >= set->background.piece_ns)
                set->background.piece_ns =
                    background_charge(set, BACKGROUND_UPKEEP, (uint64_t)piece * PACE_BYTE_NS);
            pace_count_piece(set->disk, piece);
            bytes += piece;
        }
        if (save->frozen == NULL || save->part != WIRE_SNAPSHOT_END || !save_whole(set))
            return true;
    }
    return true;
}

/* True while a failed attempt frees its memory, which the next one waits for. */
static bool save_is_between_attempts(const struct vnode_set *set)
{
    for (const struct vnode_frozen *at = set->frozen; at < set->frozen + VNODE_FROZEN; at++)
        if (at->id != 0 && at->for_whom == VNODE_FOR_DISK &&
            set->disk->vnode[at->vnode].overruns != 0)
            return true;
    return false;
}

void vnode_save_step(struct vnode_set *set)
{
    const bool is_writing = save_step(set);
    set->disk->is_saving = is_writing || (set->disk->is_saving && save_is_between_attempts(set));
    if (!is_writing)
        set->disk->owed = 0;
}
