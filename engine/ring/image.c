/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/ring/image.h"

#include <isa-l/crc.h>
#include <string.h>

#include "engine/ring/range.h"
#include "engine/ring/table.h"

#define IMAGE_CRC_START   (offsetof(struct ring_image_head, crc) + sizeof(uint32_t))
#define MEMBER_IPV6_BYTES (sizeof(struct ring_image_member) + sizeof(struct ipv6))

/* Where the records of an image are. */
struct layout {
    size_t member, class, bucket;        /* bytes of a record */
    size_t partition;                    /* the same, without the replicas */
    size_t classes, buckets, partitions; /* where these begin, behind head and members */
};

/* An image that is being read. */
struct image {
    const uint8_t *bytes;
    struct ring_image_head head; /* a copy */
    struct layout layout;
    struct ring_shape shape;           /* what the head and the class records say */
    bool is_unknown[RING_CLASSES_MAX]; /* classes of a later release's making */
};

static struct layout layout_of(const struct ring_image_head *head)
{
    struct layout layout = {.member = head->member_bytes,
        .class = head->class_bytes,
        .bucket = head->bucket_bytes,
        .partition = head->partition_bytes};
    layout.classes = sizeof *head + layout.member * head->members;
    layout.buckets = layout.classes + layout.class * head->classes;
    layout.partitions = layout.buckets + layout.bucket * head->buckets;
    return layout;
}

/* A head that says how long the records of this release are. */
static struct ring_image_head head_start(uint16_t members, uint16_t classes, uint16_t buckets)
{
    return (struct ring_image_head){.magic = RING_IMAGE_MAGIC,
        .version = RING_IMAGE_VERSION,
        .members = members,
        .classes = classes,
        .buckets = buckets,
        .member_bytes = sizeof(struct ring_image_member),
        .class_bytes = sizeof(struct ring_image_class),
        .bucket_bytes = sizeof(struct ring_bucket),
        .partition_bytes = sizeof(struct ring_image_partition)};
}

/* The number of replicas in a partition record, used or not. */
static size_t image_replicas(const struct ring_class *class)
{
    return (size_t) class->replicas + 2;
}

static size_t partition_bytes(const struct layout *layout, const struct ring_class *class)
{
    return layout->partition + sizeof(struct ring_image_replica) * image_replicas(class);
}

static size_t image_bytes(
    const struct layout *layout, const struct ring_class *class, uint16_t classes)
{
    size_t bytes = layout->partitions;
    for (uint16_t i = 0; i < classes; i++)
        bytes += partition_bytes(layout, &class[i]) * class[i].partitions;
    return bytes;
}

static uint32_t image_crc(const uint8_t *image, size_t bytes)
{
    /* ISA-L reads only; its prototype lacks the const, and its length is an int. */
    return crc32_iscsi(
        (unsigned char *)image + IMAGE_CRC_START, (int)(bytes - IMAGE_CRC_START), 0xffffffffu);
}

/* ---- writing ---- */

static void write_class(const struct ring_class *class, uint8_t *out)
{
    struct ring_image_class record = {.number = class->number,
        .replicas = class->replicas,
        .partitions = class->partitions,
        .hash = class->hash,
        .on_loss = class->on_loss,
        .durability = class->durability,
        .min_members = class->min_members,
        .needs = class->divisions != 0 ? RING_IMAGE_DIVIDED : 0,
        .kv_blocks = class->kv_blocks,
        .divisions = class->divisions,
        .loss_epoch = class->loss_epoch,
        .service = "kv"};
    if (class->service[0] != 0)
        memcpy(record.service, class->service, sizeof record.service);
    memcpy(out, &record, sizeof record);
}

static struct ring_image_head head_of(const struct ring *ring)
{
    struct ring_image_head head = head_start(ring->members, ring->classes, ring->buckets);
    for (uint16_t i = 0; i < ring->members; i++)
        if (ip_is_handle(ring->member[i].address.ip))
            head.member_bytes = MEMBER_IPV6_BYTES;
    return head;
}

static void write_member(const struct ring_member *member, uint8_t *out, size_t bytes)
{
    struct ring_image_member record = {.id = member->id,
        .workers = member->workers,
        .state = member->state,
        .ip = member->address.ip,
        .port = member->address.port,
        .rack = member->rack,
        .incarnation = member->incarnation};
    memcpy(record.name, member->name, sizeof record.name);
    memcpy(out, &record, sizeof record);
    memcpy(out + sizeof record, &member->ipv6, bytes - sizeof record);
}

static void write_partition(
    const struct ring *ring, const struct ring_class *class, uint32_t place, uint8_t *out)
{
    const struct ring_replica *chain = ring_chain(ring, place);
    struct ring_image_partition record = {.chain_epoch = ring->chain_epoch[place],
        .owner = ring->owner[place] != RING_NO_MEMBER ? ring->owner[place] : 0,
        .length = ring->chain_length[place],
        .joined = ring->joined[place],
        .leaver = ring->leaver[place],
        .parent = ring->branch[place].parent,
        .flags = ring->chain_flags[place] & RING_CHAIN_WAITING};
    memcpy(out, &record, sizeof record);
    out += sizeof record;
    for (size_t i = 0; i < image_replicas(class); i++) {
        struct ring_image_replica replica = {0};
        if (i < ring_chain_places(ring, place))
            replica = (struct ring_image_replica){chain[i].member, chain[i].worker};
        memcpy(out, &replica, sizeof replica);
        out += sizeof replica;
    }
}

size_t ring_image_bytes(const struct ring *ring)
{
    const struct ring_image_head head = head_of(ring);
    const struct layout layout = layout_of(&head);
    return image_bytes(&layout, ring->class, ring->classes);
}

size_t ring_image_bytes_max(uint16_t members, uint32_t places, uint8_t replicas)
{
    const struct ring_class all = {.partitions = places, .replicas = replicas};
    struct ring_image_head head = head_start(members, RING_CLASSES_MAX, RING_BUCKETS_MAX);
    head.member_bytes = MEMBER_IPV6_BYTES;
    const struct layout layout = layout_of(&head);
    return image_bytes(&layout, &all, 1);
}

/* Sets the length and the CRC in the head. */
static void write_end(uint8_t *out, size_t bytes)
{
    struct ring_image_head *head = (void *)out;
    head->bytes = (uint32_t)bytes;
    head->crc = image_crc(out, bytes);
}

size_t ring_outline_write(const struct ring *ring, enum ring_outline outline, uint8_t *out)
{
    struct ring_image_head head = head_of(ring);
    if (outline == RING_WITHOUT_BUCKETS)
        head.buckets = 0;
    const struct layout layout = layout_of(&head);
    head.cluster = ring->cluster;
    head.epoch = ring->epoch;
    head.claim = ring->claim;
    head.level = ring->level;
    const uint64_t max_lag = (ring->max_lag_ns + RING_IMAGE_LAG_NS - 1) / RING_IMAGE_LAG_NS;
    head.max_lag = max_lag < UINT16_MAX ? (uint16_t)max_lag : UINT16_MAX;
    head.generation = ring->generation;
    head.session_window = ring->class[0].session_window;
    head.sessions = ring->class[0].sessions;
    head.window = ring->class[0].window;
    head.session_idle_ms = ring->class[0].session_idle_ms;
    memcpy(out, &head, sizeof head);
    for (uint16_t i = 0; i < ring->members; i++)
        write_member(&ring->member[i], out + sizeof head + layout.member * i, layout.member);
    for (uint16_t i = 0; i < ring->classes; i++)
        write_class(&ring->class[i], out + layout.classes + layout.class * i);
    memcpy(out + layout.buckets, ring->bucket, layout.bucket * head.buckets);
    write_end(out, layout.partitions);
    return layout.partitions;
}

void ring_image_write(const struct ring *ring, uint8_t *out)
{
    uint8_t *partition = out + ring_outline_write(ring, RING_WITH_BUCKETS, out);
    const struct layout layout = layout_of((const void *)out);
    for (uint16_t i = 0; i < ring->classes; i++) {
        const struct ring_class *class = &ring->class[i];
        const size_t bytes = partition_bytes(&layout, class);
        for (uint32_t p = 0; p < class->partitions; p++, partition += bytes)
            write_partition(ring, class, class->first + p, partition);
    }
    write_end(out, (size_t)(partition - out));
}

/* ---- reading: every field is checked before it is used ---- */

/* Returns 0 for a value above `last`. For values that only members act on: a later release may
 * define more of them, and clients can still use the ring. */
static uint8_t known(unsigned value, unsigned last)
{
    return value <= last ? (uint8_t)value : 0;
}

/* The class records, as far as this release knows them. */
static bool open_classes(struct image *image)
{
    const struct ring_image_head *head = &image->head;
    for (uint16_t i = 0; i < head->classes; i++) {
        struct ring_image_class record;
        memcpy(
            &record, image->bytes + image->layout.classes + image->layout.class * i, sizeof record);
        const bool is_known =
            (record.needs == 0 || (record.needs == RING_IMAGE_DIVIDED && record.divisions != 0)) &&
            (record.hash == TORC_HASH_XXH3 || record.hash == TORC_HASH_SHA1);
        image->is_unknown[i] = !is_known;
        if ((!is_known && i == 0) || record.replicas > TORC_REPLICAS_MAX)
            return false;
        image->shape.class[i] = (struct ring_class){.number = record.number,
            .session_window = head->session_window,
            .sessions = head->sessions,
            .window = head->window,
            .kv_blocks = record.kv_blocks < UINT32_MAX ? (uint32_t)record.kv_blocks : UINT32_MAX,
            .session_idle_ms = head->session_idle_ms,
            .min_members = record.min_members,
            .on_loss = known(record.on_loss, RING_ON_LOSS_SALVAGE),
            .durability = known(record.durability, RING_DURABILITY_DISK),
            .hash = is_known ? record.hash : TORC_HASH_XXH3,
            .replicas = (uint8_t)record.replicas,
            .partitions = record.partitions,
            .loss_epoch = record.loss_epoch,
            .divisions = record.needs == RING_IMAGE_DIVIDED ? record.divisions : 0};
        memcpy(image->shape.class[i].service, record.service, sizeof record.service - 1);
    }
    return true;
}

/* The next bucket from *index on that a client of this release can use; NULL: none is left. */
static const struct ring_bucket *next_bucket(
    const struct image *image, uint32_t *index, struct ring_bucket *bucket)
{
    for (; *index < image->head.buckets; ++*index) {
        memcpy(bucket, image->bytes + image->layout.buckets + image->layout.bucket * *index,
            sizeof *bucket);
        if (ring_bucket_fault(bucket) == NULL && bucket->needs == 0 &&
            bucket->state == RING_BUCKET_SERVES && bucket->class < image->head.classes &&
            !image->is_unknown[bucket->class]) {
            ++*index;
            return bucket;
        }
    }
    return NULL;
}

/* Counts the usable buckets. False unless their ids rise, from 0 on. */
static bool open_buckets(struct image *image)
{
    struct ring_bucket bucket;
    int32_t last = -1;
    for (uint32_t i = 0; next_bucket(image, &i, &bucket) != NULL; last = bucket.id) {
        if (bucket.id <= last || (last < 0 && bucket.id != 0))
            return false;
        image->shape.buckets++;
    }
    return last >= 0;
}

static bool open_head(const uint8_t *bytes, size_t count, struct image *image)
{
    struct ring_image_head *head = &image->head;
    if (count < sizeof *head)
        return false;
    image->bytes = bytes;
    memcpy(head, bytes, sizeof *head);
    image->layout = layout_of(head);
    if (head->magic != RING_IMAGE_MAGIC || head->version != RING_IMAGE_VERSION ||
        head->bytes != count || head->needs != 0 || head->classes > RING_CLASSES_MAX ||
        head->buckets > RING_BUCKETS_MAX || count < image->layout.partitions)
        return false;
    if (head->member_bytes < sizeof(struct ring_image_member) ||
        head->class_bytes < sizeof(struct ring_image_class) ||
        head->bucket_bytes < sizeof(struct ring_bucket) ||
        head->partition_bytes < sizeof(struct ring_image_partition))
        return false;
    image->shape = (struct ring_shape){.cluster = head->cluster,
        .epoch = head->epoch,
        .members = head->members,
        .classes = head->classes,
        .level = head->level,
        .generation = head->generation,
        .claim = head->claim == TORC_CLAIM_BLOCKS ? TORC_CLAIM_BLOCKS : TORC_CLAIM_SPREAD};
    return open_classes(image) && ring_shape_fault(&image->shape) == NULL &&
           image_crc(bytes, count) == head->crc;
}

static const struct ring_image_member *member_record(const struct image *image, uint16_t index)
{
    return (const void *)(image->bytes + sizeof image->head + image->layout.member * index);
}

static struct ring_member read_member(const struct image *image, uint16_t index)
{
    const struct ring_image_member *record = member_record(image, index);
    struct ring_member member = {.id = record->id,
        .workers = record->workers,
        .state = known(record->state, RING_MEMBER_UNUSED),
        .address = {.ip = record->ip, .port = record->port},
        .incarnation = record->incarnation,
        .rack = record->rack};
    memcpy(member.name, record->name, sizeof member.name);
    if (ip_is_handle(record->ip) && image->layout.member >= MEMBER_IPV6_BYTES)
        memcpy(&member.ipv6, record + 1, sizeof member.ipv6);
    return member;
}

/* Reads the partition record at `at`, with its unused replicas, and sets *owner. */
static struct ring_chain_spec read_chain(
    const struct image *image, const struct ring_class *class, const uint8_t *at, uint16_t *owner)
{
    const struct ring_image_partition *record = (const void *)at;
    const struct ring_image_replica *replica = (const void *)(at + image->layout.partition);
    struct ring_chain_spec chain = {.epoch = record->chain_epoch,
        .length = record->length,
        .joined = record->joined,
        .leaver = record->leaver,
        .parent = class->divisions != 0 ? record->parent : 0,
        .flags = record->flags & RING_CHAIN_WAITING};
    for (size_t i = 0; i < image_replicas(class); i++)
        chain.replica[i] = (struct ring_replica){replica[i].member, replica[i].worker};
    *owner = record->owner;
    return chain;
}

static bool partition_is_sound(
    const struct image *image, const struct ring_class *class, const uint8_t *at)
{
    uint16_t owner;
    const struct ring_chain_spec chain = read_chain(image, class, at, &owner);
    const size_t used = (size_t)chain.length + chain.joined;
    if (chain.epoch == 0 || chain.epoch > image->head.epoch ||
        ring_lengths_fault(&chain, class->replicas) != NULL ||
        (chain.length == 0 ? owner != 0 : owner >= image->head.members))
        return false;
    for (size_t i = 0; i < used; i++) {
        const struct ring_replica replica = chain.replica[i];
        if (replica.member >= image->head.members ||
            replica.worker >= member_record(image, replica.member)->workers)
            return false;
        for (size_t before = 0; before < i; before++)
            if (chain.replica[before].member == replica.member)
                return false;
    }
    for (size_t i = used; i < image_replicas(class); i++)
        if (chain.replica[i].member != 0 || chain.replica[i].worker != 0)
            return false;
    return true;
}

/* Checks the head, the classes and the members. */
static bool outline_open(const uint8_t *bytes, size_t count, struct image *image)
{
    if (!open_head(bytes, count, image))
        return false;
    for (uint16_t i = 0; i < image->head.members; i++) {
        const struct ring_member member = read_member(image, i);
        if (ring_member_fault(&member) != NULL ||
            (ip_is_handle(member.address.ip) && image->layout.member < MEMBER_IPV6_BYTES))
            return false;
    }
    return true;
}

static bool image_open(const uint8_t *bytes, size_t count, struct image *image)
{
    if (!outline_open(bytes, count, image) || !open_buckets(image) ||
        image_bytes(&image->layout, image->shape.class, image->head.classes) != count)
        return false;
    const uint8_t *at = bytes + image->layout.partitions;
    for (uint16_t i = 0; i < image->shape.classes; i++) {
        const struct ring_class *class = &image->shape.class[i];
        const size_t step = partition_bytes(&image->layout, class);
        for (uint32_t p = 0; p < class->partitions; p++, at += step)
            if (!partition_is_sound(image, class, at))
                return false;
    }
    return true;
}

size_t ring_image_needs(const uint8_t *image, size_t bytes)
{
    struct image open;
    return image_open(image, bytes, &open) ? ring_shape_bytes(&open.shape) : 0;
}

static struct ring *read_outline(const struct image *image, void *memory)
{
    struct ring *ring = ring_shape_lay(&image->shape, memory);
    ring->max_lag_ns = image->head.max_lag * RING_IMAGE_LAG_NS;
    for (uint16_t i = 0; i < ring->members; i++)
        ring->member[i] = read_member(image, i);
    for (uint32_t i = 0, at = 0; i < ring->buckets; i++)
        (void)next_bucket(image, &at, &ring->bucket[i]);
    return ring;
}

struct ring *ring_outline_read(
    const uint8_t *outline, size_t bytes, const struct ring *base, void *memory, size_t capacity)
{
    struct image open;
    if (!outline_open(outline, bytes, &open) || bytes != open.layout.partitions)
        return NULL;
    const bool keeps_buckets = open.head.buckets == 0 && open.head.classes >= base->classes;
    if (keeps_buckets)
        open.shape.buckets = base->buckets;
    else if (!open_buckets(&open))
        return NULL;
    if (ring_shape_bytes(&open.shape) > capacity)
        return NULL;
    struct ring *ring = read_outline(&open, memory);
    if (keeps_buckets)
        memcpy(ring->bucket, base->bucket, base->buckets * sizeof *base->bucket);
    return ring_index_members(ring) ? ring : NULL;
}

struct ring *ring_image_read(const uint8_t *image, size_t bytes, void *memory)
{
    struct image open;
    if (!image_open(image, bytes, &open))
        return NULL;
    struct ring *ring = read_outline(&open, memory);
    const uint8_t *at = image + open.layout.partitions;
    for (uint16_t i = 0; i < ring->classes; i++) {
        const struct ring_class *class = &ring->class[i];
        const size_t step = partition_bytes(&open.layout, class);
        for (uint32_t p = 0; p < class->partitions; p++, at += step) {
            uint16_t owner;
            const struct ring_chain_spec chain = read_chain(&open, class, at, &owner);
            ring_chain_set(ring, class->first + p, &chain);
            if (chain.length > 0)
                ring->owner[class->first + p] = owner;
        }
    }
    return ring_index_members(ring) && ring_link_branches(ring) ? ring : NULL;
}
