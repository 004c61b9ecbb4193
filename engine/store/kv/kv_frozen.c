/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Frozen snapshots: the state of a vnode at one moment, read in pieces while commands continue.
 *
 * Nothing is copied. When a command changes or removes an item, the old one goes to the snapshot,
 * and the key gets a new one. Up to kv->kept_max units, beyond the sum of all quotas, are reserved
 * for this.
 *
 * Home buckets are read in order, and the items of each as they were written: by version, then by
 * index. Each write after the freeze has a later version than the freeze. So the snapshot's items
 * of a home bucket are those in it with an earlier version, and those that were kept. A reader's
 * position (home, written) stays valid whatever happens to the bucket.
 *
 *   homes   0 ......... swept ...... done ........... homes
 *           given back        | to be given back | kept when changed
 *
 * A delta is read in the same way, without the items that have not changed since the reader's
 * state. A removed key leaves no item. So a home bucket that has lost one since then is sent
 * completely. Whole snapshots contain the removals, too, since the member that restores one may
 * have to send a delta later. A bucket may also lose a key while it is being read. That does no
 * harm, since all items behind one that has changed have changed, too.
 */
#include "engine/store/kv/kv_frozen.h"

#include "engine/wire/wire.h"

#define KV_FROZEN_LOOKS      512u /* home buckets and unchanged items that one read looks at */
#define KV_FROZEN_SCAN_LOOKS 128u /* the same of a scan, which looks at all items */
#define KV_PART_BYTES_MIN    32u  /* of a value, in a record that does not hold the whole */
#define KV_SWEEP_GIVE        16u  /* cost of freeing an item, compared with reading a home bucket */
#define KV_SWEEP_DONE        128u /* steps of one frozen_done */
static_assert(TORC_FROZEN_BYTES_MIN >= sizeof(struct kv_record) + KV_EXPIRY_BYTES +
                                           TORC_KEY_BYTES_MAX + KV_PART_BYTES_MIN,
    "a record always fits");

/* ---- positions ---- */

static bool kv_position_before(const struct kv_position *a, uint32_t home, uint64_t written)
{
    return a->home != home ? a->home < home : a->written < written;
}

static struct kv_position kv_position_of(const struct torc_cursor *cursor)
{
    struct kv_position position;
    memcpy(&position, cursor, sizeof position);
    return position;
}

/* ---- kept items ---- */

static uint32_t *kv_kept_first(
    const struct kv_store *kv, const struct kv_frozen *frozen, uint32_t home)
{
    uint32_t number = (uint32_t)(frozen - kv->frozen);
    return &kv->kept_first[(home + number * UINT32_C(0x9E3779B9)) & kv->kept_mask];
}

static bool kv_kept_is(const struct kv_store *kv, const struct kv_kept *kept,
    const struct kv_frozen *frozen, uint32_t home)
{
    return kept->home == home && &kv->frozen[kept->frozen] == frozen;
}

static void kv_kept_add(
    struct kv_store *kv, struct kv_frozen *frozen, uint32_t home, struct kv_item *item)
{
    struct kv_pool *pool = &kv->keeps;
    uint32_t *first = kv_kept_first(kv, frozen, home);
    uint32_t number = pool->unused != 0 ? pool->unused : ++pool->fresh;
    TORC_ASSERT(number <= pool->count); /* each has the least charge or more */
    if (pool->unused != 0)
        pool->unused = kv->kept[number].next;
    __builtin_prefetch(&kv->kept[pool->unused], 1); /* for the next one */
    kv->kept[number] = (struct kv_kept){
        .item = item, .home = home, .frozen = (uint32_t)(frozen - kv->frozen), .next = *first};
    *first = number;
    frozen->kept++;
}

/* Removes and returns a kept item of this home bucket that was written earlier; NULL: none. */
static struct kv_item *kv_kept_take(
    struct kv_store *kv, struct kv_frozen *frozen, uint32_t home, uint64_t written)
{
    uint32_t *link = kv_kept_first(kv, frozen, home);
    for (; *link != 0; link = &kv->kept[*link].next) {
        uint32_t number = *link;
        struct kv_kept *kept = &kv->kept[number];
        if (!kv_kept_is(kv, kept, frozen, home) || kv_item_written(kept->item) >= written)
            continue;
        *link = kept->next;
        kept->next = kv->keeps.unused;
        kv->keeps.unused = number;
        frozen->kept--;
        kv_home_vacate(kv, frozen->vnode, home);
        return kept->item;
    }
    return NULL;
}

void kv_kept_moved(
    struct kv_store *kv, uint32_t home, const struct kv_item *from, struct kv_item *to)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < TORC_FROZEN_MOST && kept == 0; i++) {
        kept = *kv_kept_first(kv, &kv->frozen[i], home);
        while (kept != 0 && kv->kept[kept].item != from)
            kept = kv->kept[kept].next;
    }
    TORC_ASSERT(kept != 0);
    kv->kept[kept].item = to;
}

/* Frees one item, or looks for the next one. Returns the cost, or 0 if nothing is left to free. */
static uint32_t kv_sweep_step(struct kv_store *kv, struct kv_frozen *frozen)
{
    if (frozen->kept == 0)
        frozen->swept = frozen->done.home;
    bool last = frozen->swept == frozen->done.home;
    uint64_t before = last ? frozen->done.written : UINT64_MAX;
    struct kv_item *item = kv_kept_take(kv, frozen, frozen->swept, before);
    if (item != NULL) {
        const uint32_t units = kv_charge_of(frozen->is_fine, kv_item_size(item));
        kv->kept_units -= units;
        frozen->units -= units;
        kv->uncharged += units;
        kv_item_destroy(kv, item);
        return KV_SWEEP_GIVE;
    }
    if (last)
        return 0;
    const uint32_t next = kv_home_next(kv, frozen->vnode, frozen->swept + 1);
    frozen->swept = next < frozen->done.home ? next : frozen->done.home;
    return 1;
}

/* Frees kept items before `done`, in up to `budget` steps. True if none is left there. */
static bool kv_sweep(struct kv_store *kv, struct kv_frozen *frozen, uint32_t budget)
{
    uint64_t left = (uint64_t)budget * KV_SWEEP_GIVE;
    while (left != 0) {
        uint32_t cost = kv_sweep_step(kv, frozen);
        if (cost == 0)
            return true;
        left -= cost < left ? cost : left;
    }
    return false;
}

/* ---- commands that change a frozen vnode ---- */

static void kv_frozen_stop(struct kv_store *kv, const struct kv_frozen *frozen)
{
    struct kv_vnode *owner = &kv->vnode[frozen->vnode];
    kv->special -= owner->frozen != 0;
    owner->frozen = 0;
}

static void kv_frozen_fail(struct kv_store *kv, struct kv_frozen *frozen)
{
    frozen->broken = true;
    kv_frozen_stop(kv, frozen);
}

/* Returns how many units this snapshot may keep now. Units that older snapshots may still need do
 * not count. Otherwise two snapshots could make each other fail again and again. A snapshot that
 * yields to others, or is paced, may keep all that are free. */
static uint64_t kv_frozen_free(const struct kv_store *kv, const struct kv_frozen *frozen)
{
    uint64_t units = kv->kept_max - kv->kept_units;
    for (uint32_t i = 0; i < TORC_FROZEN_MOST && !frozen->yields && !frozen->is_paced; i++) {
        const struct kv_frozen *other = &kv->frozen[i];
        if (!other->used || other->broken || other->thawing || other->yields ||
            other->age >= frozen->age)
            continue;
        units -= other->may_keep < units ? other->may_keep : units;
    }
    return units;
}

/* Takes memory back from snapshots that yield until this one may keep so many units. False: they
 * have too little. */
static bool kv_frozen_take(struct kv_store *kv, const struct kv_frozen *frozen, uint32_t units)
{
    for (uint32_t i = 0; i < TORC_FROZEN_MOST && !frozen->yields; i++) {
        struct kv_frozen *other = &kv->frozen[i];
        if (!other->used || !other->yields)
            continue;
        if (!other->broken)
            kv_frozen_fail(kv, other);
        other->done = (struct kv_position){.home = kv->homes};
        while (kv_frozen_free(kv, frozen) < units && kv_sweep_step(kv, other) != 0)
            ;
    }
    return kv_frozen_free(kv, frozen) >= units;
}

__attribute__((noinline)) bool kv_frozen_keep(
    struct kv_store *kv, uint32_t vnode, uint32_t home, struct kv_item *item)
{
    struct kv_frozen *frozen = &kv->frozen[kv->vnode[vnode].frozen - 1];
    uint64_t written = kv_item_written(item);
    uint32_t units = kv_charge_of(frozen->is_fine, kv_item_size(item));
    if (kv_item_version(item) > frozen->sequence)
        return false;
    if (home < frozen->done.home || (home == frozen->done.home && written < frozen->done.written))
        return false;
    /* A reader of trains passes more items with one request than kv_frozen_done frees. */
    if (units > kv_frozen_free(kv, frozen))
        (void)kv_sweep(kv, frozen, KV_SWEEP_DONE);
    if (units > kv_frozen_free(kv, frozen) && !kv_frozen_take(kv, frozen, units)) {
        kv_frozen_fail(kv, frozen);
        return false;
    }
    TORC_ASSERT(units <= frozen->may_keep);
    frozen->may_keep -= units;
    kv->kept_units += units;
    frozen->units += units;
    kv->uncharged -= units;
    kv_kept_add(kv, frozen, home, item);
    return true;
}

void kv_frozen_prefetch(const struct kv_store *kv, const struct torc_ahead *ahead, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t number = kv->vnode[ahead[i].vnode].frozen;
        if (number == 0)
            continue;
        const struct kv_frozen *frozen = &kv->frozen[number - 1];
        __builtin_prefetch(kv_kept_first(kv, frozen, kv_home_number(kv, ahead[i].hash)), 1);
    }
}

/* ---- freeze and thaw ---- */

static struct kv_frozen *kv_frozen_of(struct kv_store *kv, uint32_t vnode)
{
    for (uint32_t i = 0; i < TORC_FROZEN_MOST; i++)
        if (kv->frozen[i].used && kv->frozen[i].vnode == vnode)
            return &kv->frozen[i];
    return NULL;
}

bool kv_frozen_keeps_any(struct kv_store *kv, uint32_t vnode, uint32_t home)
{
    const struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    uint32_t kept = frozen != NULL ? *kv_kept_first(kv, frozen, home) : 0;
    while (kept != 0 && !kv_kept_is(kv, &kv->kept[kept], frozen, home))
        kept = kv->kept[kept].next;
    return kept != 0;
}

void kv_frozen_break(struct kv_store *kv, uint32_t vnode)
{
    struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    if (frozen != NULL)
        kv_frozen_fail(kv, frozen);
}

int kv_freeze(struct torc_service *service, uint32_t vnode, uint64_t sequence)
{
    struct kv_store *kv = kv_of(service);
    uint32_t number = 0;
    TORC_ASSERT(sequence < UINT64_MAX);
    if (kv_frozen_of(kv, vnode) != NULL)
        return -TORC_EINUSE;
    while (number < TORC_FROZEN_MOST && kv->frozen[number].used)
        number++;
    if (number == TORC_FROZEN_MOST)
        return -TORC_EAGAIN;
    kv->frozen[number] = (struct kv_frozen){.used = true,
        .vnode = vnode,
        .sequence = sequence,
        .is_fine = kv->vnode[vnode].is_fine,
        .may_keep = kv_used(&kv->vnode[vnode]),
        .counts = kv->hidden[vnode].counts,
        .age = kv->freezes++};
    kv->vnode[vnode].frozen = number + 1;
    kv->special++;
    return 0;
}

struct kv_counts kv_frozen_counts(struct kv_store *kv, uint32_t vnode)
{
    const struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    return frozen != NULL ? frozen->counts : (struct kv_counts){0};
}

void kv_frozen_yields(struct torc_service *service, uint32_t vnode)
{
    struct kv_frozen *frozen = kv_frozen_of(kv_of(service), vnode);
    if (frozen != NULL)
        frozen->yields = true;
}

void kv_frozen_pace(struct kv_store *kv, uint32_t vnode, bool is_paced)
{
    struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    if (frozen != NULL)
        frozen->is_paced = is_paced;
}

bool kv_frozen_is_short(struct kv_store *kv, uint32_t vnode)
{
    if (kv->vnode[vnode].frozen == 0)
        return false;
    const struct kv_frozen *frozen = &kv->frozen[kv->vnode[vnode].frozen - 1];
    uint64_t left = kv->kept_max;
    for (uint32_t i = 0; i < TORC_FROZEN_MOST; i++)
        left -= kv->frozen[i].yields ? 0 : kv->frozen[i].units;
    return frozen->units >= left && frozen->may_keep > left;
}

bool kv_frozen_keep_much(const struct kv_store *kv)
{
    uint64_t units = 0;
    for (uint32_t i = 0; i < TORC_FROZEN_MOST; i++)
        units += kv->frozen[i].units;
    return units >= kv->kept_max / 4;
}

uint32_t kv_frozen_progress(struct kv_store *kv, uint32_t vnode, uint32_t whole)
{
    const struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    return frozen != NULL ? (uint32_t)((uint64_t)whole * frozen->done.home / kv->homes) : whole;
}

int kv_frozen_since(struct torc_service *service, uint32_t vnode, uint64_t since)
{
    struct kv_store *kv = kv_of(service);
    struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    if (frozen == NULL || since == 0 || since > frozen->sequence ||
        since < kv->vnode[vnode].restored)
        return -TORC_EINVAL;
    frozen->since = since;
    return 0;
}

bool kv_thaw(struct torc_service *service, uint32_t vnode, uint32_t budget)
{
    struct kv_store *kv = kv_of(service);
    struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    if (frozen == NULL)
        return true;
    kv_frozen_stop(kv, frozen);
    frozen->thawing = true;
    frozen->done = (struct kv_position){.home = kv->homes};
    if (!kv_sweep(kv, frozen, budget))
        return false;
    TORC_ASSERT(frozen->kept == 0);
    frozen->used = false;
    return true;
}

int kv_frozen_done(struct torc_service *service, uint32_t vnode, const struct torc_cursor *before)
{
    struct kv_store *kv = kv_of(service);
    struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    struct kv_position position = kv_position_of(before);
    if (frozen == NULL || frozen->thawing || position.home > kv->homes)
        return -TORC_EINVAL;
    position.from = 0;
    if (kv_position_before(&frozen->done, position.home, position.written))
        frozen->done = position;
    kv_sweep(kv, frozen, KV_SWEEP_DONE);
    return 0;
}

/* ---- reading ---- */

struct kv_reader {
    const struct kv_store *kv;
    const struct kv_frozen *frozen;
    struct kv_position position; /* what comes next */
    uint64_t since;              /* the reader has the state after this entry; 0: none */
    uint64_t has; /* the reader has the items of this home bucket up to that version */
    uint8_t *out;
    uint32_t free_bytes;
    uint32_t looks;
    const struct torc_command *scan; /* NULL: all is read, to restore it elsewhere */
    struct kv_view view;
    uint32_t keys; /* that a scan found */
};

static void kv_found_add(
    struct kv_found *found, struct kv_reader *reader, const struct kv_item *item)
{
    const uint64_t written = kv_item_written(item), version = kv_item_version(item);
    if (version <= reader->has) {
        reader->looks++;
        return;
    }
    const bool later = version > reader->frozen->sequence;
    if (written < reader->position.written || later)
        return;
    uint32_t at = found->count;
    if (at == KV_FROZEN_FOUND && written >= found->written[--at])
        return;
    for (; at > 0 && found->written[at - 1] > written; at--) {
        found->written[at] = found->written[at - 1];
        found->item[at] = found->item[at - 1];
    }
    found->written[at] = written;
    found->item[at] = item;
    found->count += found->count < KV_FROZEN_FOUND;
}

/* Finds the snapshot's items of a home bucket from the position on. */
static void kv_reader_find(struct kv_reader *reader, struct kv_found *found)
{
    const struct kv_store *kv = reader->kv;
    uint32_t home = reader->position.home;
    struct kv_walk walk = {.vnode = reader->frozen->vnode, .home = home};
    found->count = 0;
    for (const struct kv_item *item; (item = kv_walk_next(kv, &walk)) != NULL;)
        kv_found_add(found, reader, item);
    reader->looks += kv_home_parts(kv, walk.vnode, home) - 1;
    uint32_t kept = *kv_kept_first(kv, reader->frozen, home);
    for (; kept != 0; kept = kv->kept[kept].next)
        if (kv_kept_is(kv, &kv->kept[kept], reader->frozen, home))
            kv_found_add(found, reader, kv->kept[kept].item);
}

int kv_frozen_find(
    struct kv_store *kv, uint32_t vnode, struct kv_position position, struct kv_found *found)
{
    struct kv_reader reader = {.kv = kv, .frozen = kv_frozen_of(kv, vnode), .position = position};
    if (reader.frozen == NULL || reader.frozen->thawing)
        return -TORC_EINVAL;
    if (reader.frozen->broken)
        return -TORC_ENOMEM;
    kv_home_prefetch(kv, vnode, position.home + 1);
    kv_reader_find(&reader, found);
    return 0;
}

/* Takes bytes of the output, which the caller has checked are free. Returns where they begin. */
static uint8_t *kv_reader_take(struct kv_reader *reader, uint32_t bytes)
{
    reader->free_bytes -= bytes;
    reader->out += bytes;
    return reader->out - bytes;
}

/* Writes the item at the position, or as much of it as fits. True if it is written to its end. */
static bool kv_reader_write(struct kv_reader *reader, const struct kv_item *item)
{
    struct kv_position *position = &reader->position;
    const bool has_value = reader->scan == NULL || reader->scan->key[0] != KV_SCAN_SIZES;
    uint32_t left = has_value ? item->value_bytes - position->from : 0;
    uint64_t expiry = kv_item_expiry(item);
    expiry = reader->scan != NULL ? wire_time_moved(expiry, reader->scan->day_ahead_ms) : expiry;
    uint32_t key_bytes = position->from == 0 ? kv_item_key_bytes(item) : 0;
    uint32_t expiry_bytes = position->from == 0 && expiry != 0 ? KV_EXPIRY_BYTES : 0;
    uint32_t head = (uint32_t)sizeof(struct kv_record) + expiry_bytes + key_bytes;
    if (reader->free_bytes < head + (left < KV_PART_BYTES_MIN ? left : KV_PART_BYTES_MIN))
        return false;
    uint32_t part = left < reader->free_bytes - head ? left : reader->free_bytes - head;
    struct kv_record record = {.version = kv_item_version(item),
        .value_bytes = item->value_bytes,
        .from = position->from,
        .key_bytes = item->key_bytes & ~KV_HELD,
        .bytes = (uint16_t)part,
        .bucket = item->bucket,
        .index = (uint16_t)(item->serial >> KV_INDEX_SHIFT)};
    memcpy(kv_reader_take(reader, sizeof record), &record, sizeof record);
    memcpy(kv_reader_take(reader, expiry_bytes), &expiry, expiry_bytes);
    kv_item_copy(reader->kv, item, kv_item_key_bytes(item) - key_bytes + position->from,
        kv_reader_take(reader, key_bytes + part), key_bytes + part);
    position->from += part;
    return part == left;
}

/* True if the position is within an item that does not exist, or that the scan may not show. */
static bool kv_reader_astray(const struct kv_reader *reader, const struct kv_found *found)
{
    const struct kv_position *position = &reader->position;
    if (position->from == 0)
        return false;
    if (found->count == 0 || found->written[0] != position->written)
        return true;
    const struct kv_item *item = found->item[0];
    return position->from >= item->value_bytes ||
           (reader->scan != NULL && !kv_scan_shows(reader->scan, reader->view, item));
}

/* Writes an item as the scan wants it, or skips it. False if not all of it fits. */
static bool kv_reader_give(struct kv_reader *reader, const struct kv_item *item)
{
    const uint8_t wanted = reader->scan->key[0]; /* the first field */
    const uint16_t key_bytes = (uint16_t)kv_item_key_bytes(item);
    const bool first = reader->position.from == 0;
    bool whole = true;
    reader->looks++;
    if (!kv_scan_shows(reader->scan, reader->view, item))
        return true;
    if (wanted == TORC_SCAN_RECORDS || kv_scan_is_of_items(wanted)) {
        whole = kv_reader_write(reader, item);
    } else if (wanted == TORC_SCAN_KEYS) {
        if (reader->free_bytes < sizeof key_bytes + key_bytes)
            return false;
        memcpy(kv_reader_take(reader, sizeof key_bytes), &key_bytes, sizeof key_bytes);
        kv_item_copy(reader->kv, item, 0, kv_reader_take(reader, key_bytes), key_bytes);
    }
    reader->keys += first && !kv_item_is_hidden(item) && (whole || reader->position.from != 0);
    return whole;
}

/* T19. Call it at the beginning of the snapshot, where the output is still empty. */
static void kv_reader_counts(struct kv_reader *reader)
{
    const struct kv_counts *counts = &reader->frozen->counts;
    const struct kv_record record = {.value_bytes = sizeof *counts,
        .key_bytes = KV_KIND_COUNTS << KV_KIND_SHIFT,
        .bytes = sizeof *counts};
    if ((counts->voids | counts->decided) == 0)
        return;
    memcpy(kv_reader_take(reader, sizeof record), &record, sizeof record);
    memcpy(kv_reader_take(reader, sizeof *counts), counts, sizeof *counts);
}

/* The same for a scan of changes. */
static void kv_reader_moment(struct kv_reader *reader)
{
    const struct kv_record record = {.version = reader->frozen->sequence,
        .value_bytes = sizeof reader->since,
        .key_bytes = KV_KIND_COUNTS << KV_KIND_SHIFT,
        .bytes = sizeof reader->since};
    memcpy(kv_reader_take(reader, sizeof record), &record, sizeof record);
    memcpy(kv_reader_take(reader, sizeof reader->since), &reader->since, sizeof reader->since);
}

/*
 * Decides which items of a home bucket the reader already has, and writes the last removal. False
 * if there is no space. A removal after the freeze counts, too. Then a delta may send the bucket
 * without need, which does no harm.
 */
static bool kv_reader_begin(struct kv_reader *reader)
{
    const struct kv_frozen *frozen = reader->frozen;
    struct kv_position *position = &reader->position;
    const uint64_t removed = kv_removed(reader->kv, frozen->vnode, position->home);
    /* The first home bucket of a whole state always has a record: removals are included. */
    const bool first = reader->since == 0 && position->home == 0;
    reader->has = removed > reader->since ? 0 : reader->since;
    if (position->written == 0 && position->home == 0)
        (reader->scan != NULL ? kv_reader_moment : kv_reader_counts)(reader);
    if (position->written != 0 || (removed <= reader->since && !first) ||
        (reader->scan != NULL && reader->since == 0))
        return true;
    const struct kv_record record = {
        .version = removed < frozen->sequence ? removed : frozen->sequence,
        .value_bytes = reader->kv->homes,
        .from = position->home};
    if (reader->free_bytes < sizeof record)
        return false;
    memcpy(kv_reader_take(reader, sizeof record), &record, sizeof record);
    position->written = 1; /* behind this record */
    return true;
}

/* Writes the items of a home bucket. Returns 1 after the last one, 0 if there is no space left, and
 * -TORC_EINVAL if the position is wrong. */
static int kv_reader_home(struct kv_reader *reader)
{
    struct kv_position *position = &reader->position;
    struct kv_found found;
    const uint32_t vnode = reader->frozen->vnode;
    const bool has_removals = reader->scan == NULL || reader->since != 0;
    const uint32_t next =
        has_removals ? kv_home_next_since(reader->kv, vnode, position->home + 1, reader->since)
                     : kv_home_next(reader->kv, vnode, position->home + 1);
    kv_home_prefetch(reader->kv, vnode, next);
    if ((reader->scan == NULL || reader->scan->key[0] == KV_SCAN_CHANGES) &&
        !kv_reader_begin(reader))
        return 0;
    do {
        kv_reader_find(reader, &found);
        if (kv_reader_astray(reader, &found))
            return -TORC_EINVAL;
        for (uint32_t i = 0; i < found.count; i++) {
            position->written = found.written[i];
            const struct kv_item *item = found.item[i];
            if (reader->scan != NULL ? !kv_reader_give(reader, item)
                                     : !kv_reader_write(reader, item))
                return 0;
            position->written++;
            position->from = 0;
        }
    } while (found.count == KV_FROZEN_FOUND);
    *position = (struct kv_position){.home = next};
    return 1;
}

/* Reads from *from on, and says where it ended. 0, or an error as of frozen_read. */
static int kv_reader_start(struct kv_reader *reader, struct kv_store *kv, uint32_t vnode,
    const struct torc_cursor *from, struct torc_frozen_piece *piece)
{
    const struct kv_frozen *frozen = kv_frozen_of(kv, vnode);
    const uint32_t free_bytes = reader->free_bytes;
    reader->kv = kv;
    reader->frozen = frozen;
    reader->position = kv_position_of(from);
    if (frozen == NULL || frozen->thawing)
        return -TORC_EINVAL;
    if (frozen->broken)
        return -TORC_ENOMEM;
    if (reader->position.home > kv->homes ||
        kv_position_before(&reader->position, frozen->done.home, frozen->done.written))
        return -TORC_EINVAL;
    reader->since =
        reader->scan != NULL ? kv_since_read(reader->scan->key, frozen->sequence) : frozen->since;
    int result = 1;
    for (; result == 1 && reader->looks < KV_FROZEN_LOOKS && reader->position.home < kv->homes;
         reader->looks++)
        result = kv_reader_home(reader);
    if (result < 0)
        return result;
    memcpy(&piece->next, &reader->position, sizeof piece->next);
    piece->bytes = free_bytes - reader->free_bytes;
    piece->ended = reader->position.home == kv->homes;
    return 0;
}

int kv_frozen_read(struct torc_service *service, uint32_t vnode, const struct torc_cursor *from,
    uint8_t *out, uint32_t out_bytes, struct torc_frozen_piece *piece)
{
    /* a record's length is 16 bits */
    struct kv_reader reader = {
        .out = out, .free_bytes = out_bytes < UINT16_MAX ? out_bytes : UINT16_MAX};
    if (out_bytes < TORC_FROZEN_BYTES_MIN)
        return -TORC_EINVAL;
    return kv_reader_start(&reader, kv_of(service), vnode, from, piece);
}

int kv_frozen_scan(struct kv_store *kv, uint32_t vnode, const struct torc_command *scan,
    struct kv_view view, uint8_t *out, uint32_t out_bytes, struct torc_scan_frozen_head *head)
{
    struct torc_scan_frozen frozen;
    memcpy(&frozen, scan->key, sizeof frozen);
    struct kv_reader reader = {.out = out,
        .free_bytes = out_bytes,
        .scan = scan,
        .view = view,
        .looks = KV_FROZEN_LOOKS - KV_FROZEN_SCAN_LOOKS};
    struct torc_frozen_piece piece = {0};
    const int result = kv_reader_start(&reader, kv, vnode, &frozen.from, &piece);
    *head = (struct torc_scan_frozen_head){
        .next = piece.next, .keys = reader.keys, .ended = piece.ended};
    return result < 0 ? result : (int)piece.bytes;
}
