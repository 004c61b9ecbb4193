/* SPDX-License-Identifier: BSD-3-Clause
 *
 * At start: all streams that workers of this node ever wrote are read, and each vnode goes to a
 * worker, whatever their number is now. Three times:
 *
 *   LOOK     finds all damage, and the newest whole snapshot of each vnode
 *   PIECES   restores those
 *   RECORDS  replays what was written behind them
 *
 * so that a snapshot, which lies among entries that came while it was written, is there before
 * them.
 */
#include <string.h>
#include <torc/error.h>

#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/node/internal.h"
#include "engine/node/recover.h"
#include "engine/services/service.h"

_Static_assert(JOURNAL_TORN == (int)WIRE_KEPT_TORN && JOURNAL_DAMAGED == (int)WIRE_KEPT_DAMAGED,
    "what the disk says of a log is told as it is");
_Static_assert(DISK_WRITER_NO_SPACE == (int)DISK_FULL && DISK_WRITER_DEAD == (int)DISK_DEAD,
    "and how it does, too");

void node_restore_stream(
    struct node *node, uint32_t stream, const struct torc_disk_segment *segment, uint32_t count)
{
    struct restore *restore = node->restore;
    TORC_ASSERT(stream >= TORC_DISK_STREAM_WORKER && stream < TORC_DISK_STREAMS_MAX);
    if (restore == NULL || count == 0)
        return;
    restore->service = node->worker[0]->vnodes.service;
    restore->stream[stream] = (struct restore_stream){.segment = segment, .segments = count};
    restore->report.segments += count;
}

static struct restore_vnode *vnode_of(
    const struct restore *restore, uint16_t class, uint16_t partition)
{
    const uint32_t index = restore_index(restore, class, partition);
    TORC_ASSERT(index != RESTORE_NONE); /* record_sound */
    return &restore->vnode[index];
}

/* ---- LOOK ---- */

/* Of two snapshots of a vnode the one of the later start counts, then that of the later chain; in
 * one stream the one that comes later. */
static bool look_newer(
    const struct restore_vnode *vnode, const struct restore_coming *coming, uint32_t stream)
{
    const struct vnode_base *base = &vnode->base;
    if (vnode->stream == 0 || vnode->stream == stream)
        return true;
    if (coming->base.life != base->life)
        return coming->base.life > base->life;
    return coming->base.epoch > base->epoch;
}

/* The number of the service that has the vnode's keys. One that this node lacks is an error only if
 * the snapshot counts (assign_all). */
static uint8_t served_by(struct restore *restore, const struct journal_begin *begin, uint32_t bytes)
{
    const struct journal_begin_served *served = (const struct journal_begin_served *)begin;
    if (bytes < sizeof *served || memchr(served->service, 0, sizeof served->service) == NULL)
        return service_number(restore->service, "");
    const uint8_t number = service_number(restore->service, served->service);
    if (number == SERVICE_NONE)
        memcpy(restore->report.service, served->service, sizeof served->service);
    return number;
}

static void look_begin(
    struct restore *restore, const struct disk_scan_item *item, const struct journal_head *head)
{
    const struct journal_begin *begin = (const struct journal_begin *)head;
    struct restore_coming *coming = &vnode_of(restore, head->class, head->partition)->coming;
    if (begin->life >= restore->life)
        restore->life = begin->life + 1;
    *coming = (struct restore_coming){.stream = restore->at,
        .segment = restore->position,
        .base = {.life = begin->life,
            .epoch = begin->epoch,
            .begun = begin->begun,
            .number = head->number,
            .batch = item->batch,
            .offset = item->offset,
            .place = head->place,
            .class = head->class,
            .served_by = served_by(restore, begin, item->bytes)}};
}

static void look_piece(struct restore *restore, const struct journal_head *head)
{
    const struct journal_piece *piece = (const struct journal_piece *)head;
    struct restore_coming *coming = &vnode_of(restore, head->class, head->partition)->coming;
    if (coming->stream != restore->at || head->number != coming->pieces) {
        coming->stream = 0;
        return;
    }
    coming->pieces++;
    coming->base.former = piece->part == WIRE_SNAPSHOT_FORMER;
    coming->ended = coming->base.former ? piece->ends != 0 : piece->ends == JOURNAL_ENDS_ALL;
}

static void look_whole(struct restore *restore, const struct journal_head *head)
{
    struct restore_vnode *vnode = vnode_of(restore, head->class, head->partition);
    struct restore_coming *coming = &vnode->coming;
    const bool whole =
        coming->stream == restore->at && coming->ended && head->number == coming->base.number;
    if (whole && look_newer(vnode, coming, restore->at)) {
        vnode->base = coming->base;
        vnode->base.places = head->place - coming->base.place;
        vnode->stream = coming->stream;
        vnode->segment = coming->segment;
    }
    coming->stream = 0;
}

/* Is there such a partition? Of other classes than the first, all that records name are. */
static bool partition_sound(struct restore *restore, uint16_t class, uint16_t partition)
{
    if (restore_index(restore, class, partition) != RESTORE_NONE)
        return true;
    if (class != 0 && restore->pass == RESTORE_LOOK)
        return restore_index_add(restore, class, partition);
    restore->report.partition = partition;
    return false;
}

static bool places_sound(struct restore *restore, const struct disk_scan_item *item)
{
    const struct journal_head *head = item->body;
    const struct journal_place *place = (const struct journal_place *)(head + 1);
    const uint32_t count = (item->bytes - (uint32_t)sizeof *head) / (uint32_t)sizeof *place;
    for (uint32_t i = 0; i < count; i++)
        if (!partition_sound(restore, place[i].class, place[i].partition))
            return false;
    return head->number == count;
}

static bool record_sound(struct restore *restore, const struct disk_scan_item *item)
{
    const struct journal_head *head = item->body;
    if (!journal_record_is_known(item->kind, item->body, item->bytes) ||
        !partition_sound(restore, head->class, head->partition))
        return false;
    return item->kind != JOURNAL_PLACES || places_sound(restore, item);
}

static void look_record(struct restore *restore, const struct disk_scan_item *item)
{
    const struct journal_head *head = item->body;
    struct restore_vnode *vnode = vnode_of(restore, head->class, head->partition);
    if (item->kind == JOURNAL_BEGIN)
        look_begin(restore, item, head);
    else if (item->kind == JOURNAL_PIECE)
        look_piece(restore, head);
    else if (item->kind == JOURNAL_WHOLE)
        look_whole(restore, head);
    else if (item->kind == JOURNAL_LEFT && vnode->stream == restore->at &&
             vnode->base.epoch <= head->number)
        vnode->stream = 0; /* else it had come back already when the last of it went */
}

static void look_damage(struct restore *restore, const struct disk_scan_item *item)
{
    struct node_restore_report *report = &restore->report;
    struct restore_stream *stream = &restore->stream[restore->at];
    if (report->damaged == 0) {
        report->stream = restore->at;
        report->segment = item->segment;
        report->offset = item->offset;
    }
    report->damaged += item->count == 0 ? 1 : item->count;
    if (item->count > 0 && !item->sound)
        stream->damaged = item->batch + item->count - 1;
}

/* ---- whose a vnode is ---- */

/* The worker whose stream it is, or else the one with the fewest. */
static bool assign(struct node *node, uint32_t index)
{
    const struct restore *restore = node->restore;
    struct restore_vnode *vnode = &restore->vnode[index];
    const uint32_t partition =
        index < restore->partitions ? index : restore->name[index - restore->partitions];
    const uint32_t own = vnode->stream - TORC_DISK_STREAM_WORKER;
    uint32_t best = own;
    if (own >= node->shared.workers) {
        best = 0;
        for (uint32_t i = 1; i < node->shared.workers; i++)
            if (node->restore->kept[i] < node->restore->kept[best])
                best = i;
    }
    vnode->slot =
        vnode_restore_begin(&node->worker[best]->vnodes, (uint16_t)partition, &vnode->base);
    if (vnode->slot == VNODE_NONE)
        return false;
    vnode->worker = (uint16_t)best;
    node->restore->kept[best]++;
    node->restore->report.vnodes++;
    return true;
}

static int assign_all(struct node *node)
{
    struct restore *restore = node->restore;
    for (uint32_t p = 0; p < restore->partitions + restore->others; p++) {
        if (restore->vnode[p].stream == 0)
            continue;
        if (restore->vnode[p].base.served_by == SERVICE_NONE)
            return -TORC_ENOTFOUND;
        if (!assign(node, p))
            return -TORC_ENOMEM;
        struct restore_stream *stream = &restore->stream[restore->vnode[p].stream];
        if (!stream->needed || restore->vnode[p].segment < stream->from)
            stream->from = restore->vnode[p].segment;
        stream->needed = true;
    }
    return 0;
}

/* ---- PIECES, RECORDS ---- */

/*
 * Does a record that concerns a partition stand behind the beginning of the snapshot that counts,
 * in its stream? Places do not tell: one that left and came back may count from lower ones.
 */
static bool record_counts(const struct restore *restore, const struct disk_scan_item *item,
    const struct restore_vnode *vnode)
{
    if (vnode->stream != restore->at || item->batch < vnode->base.batch)
        return false;
    return item->batch > vnode->base.batch || item->offset > vnode->base.offset;
}

/* Who has fewer records than it had then lost some; who has as many did not. */
static void replay_places(struct node *node, const struct disk_scan_item *item)
{
    const struct restore *restore = node->restore;
    const struct journal_head *head = item->body;
    const struct journal_place *place = (const struct journal_place *)(head + 1);
    for (uint64_t i = 0; i < head->number; i++, place++) {
        const struct restore_vnode *vnode = vnode_of(restore, place->class, place->partition);
        if (record_counts(restore, item, vnode))
            vnode_restore_place(
                &node->worker[vnode->worker]->vnodes, vnode->slot, place->place, item->batch);
    }
}

static int replay(struct node *node, const struct disk_scan_item *item)
{
    const struct restore *restore = node->restore;
    const struct journal_head *head = item->body;
    const struct restore_vnode *vnode = vnode_of(restore, head->class, head->partition);
    if (item->kind == JOURNAL_PLACES && restore->pass == RESTORE_RECORDS)
        replay_places(node, item);
    if (item->kind == JOURNAL_PLACES ||
        item->kind == JOURNAL_LEFT || /* said by a slot that it had before */
        !record_counts(restore, item, vnode))
        return 0;
    struct vnode_set *set = &node->worker[vnode->worker]->vnodes;
    if (restore->pass == RESTORE_PIECES) {
        const bool of_it =
            item->kind == JOURNAL_PIECE && head->place - vnode->base.place < vnode->base.places;
        if (!of_it)
            return 0;
        journal_restored(set->disk->journal, vnode->slot, item);
        return vnode_restore_piece(set, vnode->slot, &vnode->base, head, item->bytes);
    }
    if (item->kind != JOURNAL_PIECE)
        journal_restored(set->disk->journal, vnode->slot, item);
    return vnode_restore_record(set, vnode->slot, item->kind, head, item->bytes);
}

/* ---- passes ---- */

static void pass_stream(struct node *node)
{
    struct restore *restore = node->restore;
    while (restore->at < TORC_DISK_STREAMS_MAX) {
        const struct restore_stream *stream = &restore->stream[restore->at];
        if (stream->segments > 0 && (restore->pass == RESTORE_LOOK || stream->needed))
            break;
        restore->at++;
    }
    if (restore->at == TORC_DISK_STREAMS_MAX)
        return;
    restore->position = restore->pass == RESTORE_LOOK ? 0 : restore->stream[restore->at].from;
    disk_scan_begin(&restore->scan, &node->disk, restore->at);
    restore->scan.salvages = true; /* places tell what is missing */
}

static void pieces_end(struct node *node)
{
    const struct restore *restore = node->restore;
    for (uint32_t p = 0; p < restore->partitions + restore->others; p++) {
        const struct restore_vnode *vnode = &restore->vnode[p];
        if (vnode->worker != RESTORE_NOWHERE)
            vnode_restore_entries(&node->worker[vnode->worker]->vnodes, vnode->slot);
    }
}

static int pass_next(struct node *node)
{
    struct restore *restore = node->restore;
    int error = 0;
    while (restore->at == TORC_DISK_STREAMS_MAX && restore->pass != RESTORE_READY && error == 0) {
        if (restore->pass == RESTORE_LOOK)
            error = assign_all(node);
        else if (restore->pass == RESTORE_PIECES)
            pieces_end(node);
        restore->pass++;
        restore->at = TORC_DISK_STREAM_WORKER;
        if (restore->pass != RESTORE_READY)
            pass_stream(node);
    }
    return error;
}

/* A stream was read to its end. */
static int pass_stream_end(struct node *node)
{
    struct restore *restore = node->restore;
    struct restore_stream *stream = &restore->stream[restore->at];
    if (restore->pass == RESTORE_LOOK) {
        stream->torn = restore->scan.torn || restore->scan.cut;
        stream->next_batch = disk_scan_next_batch(&restore->scan);
        stream->next_segment = disk_scan_next_segment(&restore->scan);
        restore->report.batches += restore->scan.batches;
        restore->report.torn += stream->torn;
    }
    restore->at++;
    pass_stream(node);
    return pass_next(node);
}

const struct torc_disk_segment *node_restore_wanted(struct node *node, uint32_t *stream)
{
    struct restore *restore = node->restore;
    if (restore == NULL)
        return NULL;
    if (restore->at == 0) {
        restore->at = TORC_DISK_STREAM_WORKER;
        pass_stream(node);
        (void)pass_next(node);
    }
    if (restore->pass == RESTORE_READY)
        return NULL;
    *stream = restore->at;
    return &restore->stream[restore->at].segment[restore->position];
}

static int feed_items(struct node *node)
{
    struct restore *restore = node->restore;
    struct disk_scan_item item;
    enum disk_scan_what what;
    while ((what = disk_scan_next(&restore->scan, &item)) != DISK_SCAN_END) {
        int error = 0;
        if (what == DISK_SCAN_RECORD && !record_sound(restore, &item))
            error = -TORC_EINVAL;
        else if (what == DISK_SCAN_RECORD && restore->pass == RESTORE_LOOK)
            look_record(restore, &item);
        else if (what == DISK_SCAN_RECORD)
            error = replay(node, &item);
        else if (what == DISK_SCAN_DAMAGED && restore->pass == RESTORE_LOOK)
            look_damage(restore, &item);
        if (error != 0) {
            restore->report.stream = restore->at;
            restore->report.segment = item.segment;
            restore->report.offset = item.offset;
            return error;
        }
    }
    return 0;
}

int node_restore_feed(struct node *node, const void *data, uint64_t bytes)
{
    struct restore *restore = node->restore;
    const struct restore_stream *stream = &restore->stream[restore->at];
    const struct torc_disk_segment *segment = &stream->segment[restore->position];
    const uint64_t next_first =
        restore->position + 1 < stream->segments ? segment[1].first_batch : 0;
    const enum disk_head head = disk_scan_feed(&restore->scan, segment, data, bytes, next_first);
    if (head > DISK_HEAD_DAMAGED) {
        restore->report.head = head;
        restore->report.stream = restore->at;
        restore->report.segment = segment->segment;
        return -TORC_ECONFIG;
    }
    const int error = feed_items(node);
    if (error != 0)
        return error;
    return ++restore->position < stream->segments ? 0 : pass_stream_end(node);
}

/* ---- the end ---- */

/* True if a batch was lost in a stream other than `except`. 0 excepts none. */
static bool end_damaged(const struct restore *restore, uint32_t except)
{
    for (uint32_t i = TORC_DISK_STREAM_WORKER; i < TORC_DISK_STREAMS_MAX; i++)
        if (i != except && restore->stream[i].damaged > 0)
            return true;
    return false;
}

/*
 * No snapshot of the partition is whole. A lost batch may have held the record that completed one,
 * so the member cannot claim that it never had the partition.
 */
static void end_nowhere(struct node *node, uint32_t kept)
{
    if (end_damaged(node->restore, 0) && !MUTANT(lost_snapshot_unmissed))
        node->shared.kept[kept].doubt = JOURNAL_DAMAGED;
}

/* `kept`: where control finds it. */
static void end_vnode(struct node *node, uint32_t index, uint32_t kept)
{
    struct restore *restore = node->restore;
    const struct restore_vnode *vnode = &restore->vnode[index];
    if (vnode->worker == RESTORE_NOWHERE) {
        end_nowhere(node, kept);
        return;
    }
    const struct restore_stream *stream = &restore->stream[vnode->stream];
    struct vnode_set *set = &node->worker[vnode->worker]->vnodes;
    const bool here = vnode->stream == TORC_DISK_STREAM_WORKER + vnode->worker;
    struct journal_vnode *journal = &set->disk->journal->vnode[vnode->slot];
    /* whose last record came out of the damaged batch may have had one more there */
    const bool in_it = journal->batch == stream->damaged && !MUTANT(salvaged_proves);
    const bool behind = stream->damaged > 0 && (in_it || journal->batch < stream->damaged);
    /* the log of a worker that no longer exists may be older than what another stream lost */
    const bool former = !here && !MUTANT(former_believed);
    const bool damaged = behind || (former && end_damaged(restore, vnode->stream));
    const uint8_t doubt = (stream->torn ? JOURNAL_TORN : 0) | (damaged ? JOURNAL_DAMAGED : 0);
    if (behind)
        journal->batch = stream->damaged; /* what was lost may be its own */
    vnode_restore_end(set, vnode->slot, &vnode->base, here, doubt);
    node->shared.kept[kept] = (struct shared_kept){.last = log_last(set->chains.log, vnode->slot),
        .here = 1,
        .worker = vnode->worker,
        .doubt = set->disk->vnode[vnode->slot].doubt & (JOURNAL_TORN | JOURNAL_DAMAGED)};
    set->disk->vnode[vnode->slot].kept = kept;
    restore->report.vnodes_damaged += (set->disk->vnode[vnode->slot].doubt & JOURNAL_DAMAGED) != 0;
}

/* A worker that there is no more. */
static void end_stream(struct restore *restore, uint32_t number)
{
    const struct restore_stream *stream = &restore->stream[number];
    for (uint32_t i = 0; i < stream->segments; i++) {
        const uint64_t segment = stream->segment[i].segment;
        struct restore_former *run = &restore->former[restore->formers];
        if (i > 0 && run[-1].last + 1 == segment)
            run[-1].last = segment;
        else if (restore->formers == RESTORE_FORMER_MAX)
            return;
        else
            restore->former[restore->formers++] = (struct restore_former){number, segment, segment};
    }
}

/* Is anything on disk only in the logs of workers that there are no more? */
static bool former_needed(const struct node *node)
{
    for (uint32_t i = 0; i < node->shared.workers; i++)
        if (__atomic_load_n(&node->shared.worker[i].elsewhere, __ATOMIC_RELAXED) != 0)
            return !MUTANT(former_log_removed);
    return false;
}

uint32_t restore_requests(struct node *node, struct torc_disk_request *request)
{
    struct restore *restore = node->restore;
    const uint64_t now_ns = node->worker[0]->vnodes.chains.now_ns;
    if (TORC_LIKELY(restore->removed == restore->formers) || now_ns < restore->remove_ns)
        return 0;
    restore->remove_ns = now_ns + RESTORE_REMOVE_NS;
    if (former_needed(node))
        return 0;
    struct restore_former *run = &restore->former[restore->removed];
    *request = (struct torc_disk_request){
        .what = TORC_DISK_DELETE, .stream = run->stream, .segment = run->segment};
    restore->removed += run->segment++ == run->last;
    return 1;
}

void node_restore_end(struct node *node)
{
    struct restore *restore = node->restore;
    if (restore == NULL)
        return;
    for (uint32_t i = 0; i < node->shared.workers; i++) {
        struct vnode_disk *disk = node->worker[i]->vnodes.disk;
        const struct restore_stream *stream = &restore->stream[TORC_DISK_STREAM_WORKER + i];
        disk->journal->life = restore->life;
        if (stream->segments > 0)
            journal_begin(disk->journal, stream->next_batch, stream->next_segment, stream->segment,
                stream->segments);
        restore->report.entries += disk->restored;
        node->worker[i]->side->counters.disk_restored = disk->restored;
    }
    restore_index_sort(restore);
    for (uint32_t p = 0; p < restore->partitions; p++)
        end_vnode(node, p, p);
    for (uint32_t i = 0; i < restore->others; i++)
        end_vnode(node, restore->partitions + restore->order[i], restore->partitions + i);
    node->shared.kept_name = restore->sorted;
    node->shared.kept_others = restore->others;
    if (end_damaged(restore, 0))
        node->shared.kept_else = JOURNAL_DAMAGED;
    for (uint32_t i = 0; i < node->shared.workers; i++)
        node->shared.worker[i].elsewhere = node->worker[i]->vnodes.disk->journal->elsewhere;
    for (uint32_t i = TORC_DISK_STREAM_WORKER + node->shared.workers; i < TORC_DISK_STREAMS_MAX;
         i++)
        end_stream(restore, i);
    node->worker[0]->side->counters.disk_damaged = restore->report.damaged;
}

const struct node_restore_report *node_restore_report(const struct node *node)
{
    static const struct node_restore_report nothing;
    return node->restore != NULL ? &node->restore->report : &nothing;
}
