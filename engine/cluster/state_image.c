/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The cluster state as bytes: head | members | chains | classes | buckets, each record of fixed
 * size, so that a piece can be found by its number. Little-endian, packed. Version 1, which older
 * releases left on disks, has the same bytes without the last two. Version 3 is 2 with accounts
 * behind it, and is written only once there was an account. What is read back is believed only once
 * the state that it gives is sound.
 */
#include <string.h>

#include <xxhash.h>

#include "engine/cluster/state_internal.h"
#include "engine/wire/wire.h"

#define IMAGE_MAGIC    0x54535443u /* "CTST" */
#define IMAGE_VERSION  2u
#define IMAGE_FORMER   1u
#define IMAGE_ACCOUNTS 3u

struct COMMAND_PACKED image_head {
    uint32_t magic;
    uint16_t version;
    uint16_t slots;
    uint64_t digest; /* of all records and of this head with digest 0 */
    uint64_t epoch;
    uint64_t changes;
    uint8_t formed, claimed;
    uint16_t classes;         /* 1 to 64; of version 1: 0, and the form says all */
    uint16_t buckets;         /* 1 to RING_BUCKETS_MAX; of version 1: 0, and there is the first */
    uint16_t level;           /* to LEVEL_MAX; of version 1: 0 */
    struct command_form form; /* the shape, and what the first class began with */
};

struct COMMAND_PACKED image_class {
    uint16_t number, replicas;
    uint32_t partitions;
    uint8_t hash, on_loss, durability;
    uint8_t cell_bits; /* 0, kept */
    uint16_t min_members;
    uint16_t flags; /* 0, kept */
    uint64_t kv_blocks, kv_first;
    uint16_t bucket_next; /* of the first class: the id of the next bucket; else 0 */
    uint16_t reserved;
    uint32_t committed; /* of the first class: the plan that was committed last; else 0 */
    struct state_transfers transfers; /* of the first class; else 0 */
    int64_t day_offset_ms;            /* of the first class; else 0 */
    char service[32];
};
static_assert(sizeof(struct image_class) == 96, "image class");

#define STAGE_SHIFT 4u /* in `flags` of a member, its stage is above the flags of the state */
struct COMMAND_PACKED image_member {
    uint32_t id, capacity, ip;
    uint16_t port, workers, rack;
    uint8_t state, flags, past_next;
    uint8_t why;
    uint16_t lease;
    uint64_t incarnation, disk, past[STATE_PAST];
    char name[COMMAND_NAME];
};

struct COMMAND_PACKED image_replica {
    uint16_t member, worker;
};

struct COMMAND_PACKED image_chain {
    uint64_t epoch, begun;
    uint8_t length, joined, leaver, flags;
    uint16_t lost;
    uint16_t restarted;
    struct image_replica place[]; /* [N + 2] of its class */
};

/* Replicas that a chain record can hold. */
static unsigned chain_capacity(const struct ring_class *class)
{
    return class->replicas + 2u;
}

static size_t chain_bytes(const struct ring_class *class)
{
    return sizeof(struct image_chain) +
           sizeof(struct image_replica) * (size_t)chain_capacity(class);
}
#define CHAIN_BYTES_MAX                                                                            \
    (sizeof(struct image_chain) + sizeof(struct image_replica) * (TORC_REPLICAS_MAX + 2))

/* All but the chains. */
static size_t rows_bytes(uint16_t slots, uint32_t classes, uint32_t buckets)
{
    return sizeof(struct image_head) + sizeof(struct image_member) * (size_t)slots +
           sizeof(struct image_class) * classes + sizeof(struct ring_bucket) * buckets;
}

size_t state_image_bytes(const struct state *state)
{
    size_t bytes = rows_bytes(state->slots, state->classes, state->buckets);
    for (uint16_t i = 0; i < state->classes; i++)
        bytes += chain_bytes(state_class(state, i)) * state->class[i].partitions;
    return bytes + (state->accounts.changes != 0 ? state_accounts_bytes(state->accounts.slots) : 0);
}

size_t state_image_bytes_max(const struct state *state)
{
    const struct ring_class longest = {.replicas = (uint8_t)state->replicas_max};
    return rows_bytes(state->slots_max, RING_CLASSES_MAX, RING_BUCKETS_MAX) +
           chain_bytes(&longest) * state->places_max + state_accounts_bytes(ACCOUNTS_MAX);
}

/* ---- writing ---- */

/* The command that would form this cluster, without its head. */
static struct command_form form_of(const struct state *state)
{
    const struct ring_class *first = &state->class[0];
    return (struct command_form){.cluster = state->cluster,
        .config_hash = state->config_hash,
        .partitions = first->partitions,
        .replicas = first->replicas,
        .members_max = state->members_max,
        .hash = first->hash,
        .claim = state->claim,
        .on_loss = first->on_loss == RING_ON_LOSS_EMPTY ? COMMAND_LOSS_EMPTY : COMMAND_LOSS_WAIT,
        .min_members = (uint8_t)first->min_members,
        .kv_blocks = first->kv_first,
        .session_idle_ms = first->session_idle_ms,
        .class_number = (uint8_t)first->number,
        .durability = first->durability,
        .session_window = first->session_window,
        .sessions = first->sessions,
        .window = first->window};
}

static struct image_class class_of(const struct state *state, uint16_t number)
{
    const struct ring_class *class = state_class(state, number);
    struct image_class record = {.number = class->number,
        .replicas = class->replicas,
        .partitions = class->partitions,
        .hash = class->hash,
        .on_loss = class->on_loss,
        .durability = class->durability,
        .min_members = class->min_members,
        .kv_blocks = class->kv_blocks,
        .kv_first = class->kv_first,
        .bucket_next = number == 0 ? state->bucket_next : 0,
        .committed = number == 0 ? state->committed : 0,
        .day_offset_ms = number == 0 ? state->day_offset_ms : 0};
    if (number == 0)
        record.transfers = state->transfers;
    memcpy(record.service, class->service, sizeof record.service);
    return record;
}

static struct image_head head_of(const struct state *state)
{
    return (struct image_head){.magic = IMAGE_MAGIC,
        .version = state->accounts.changes != 0 ? IMAGE_ACCOUNTS : IMAGE_VERSION,
        .slots = state->slots,
        .epoch = state->epoch,
        .changes = state->changes,
        .formed = state->formed,
        .claimed = state->claimed,
        .classes = state->classes,
        .buckets = state->buckets,
        .level = state->level,
        .form = form_of(state)};
}

static struct image_member member_of(const struct state_member *member)
{
    struct image_member record = {.id = member->id,
        .capacity = member->capacity,
        .ip = member->address.ip,
        .port = member->address.port,
        .workers = member->workers,
        .rack = member->rack,
        .state = member->state,
        .flags = (uint8_t)(member->flags | member->stage << STAGE_SHIFT),
        .past_next = member->past_next,
        .why = member->why,
        .lease = member->lease,
        .incarnation = member->incarnation,
        .disk = member->disk};
    memcpy(record.past, member->past, sizeof record.past);
    memcpy(record.name, member->name, sizeof record.name);
    return record;
}

/* Returns its bytes. */
static size_t chain_write(const struct state *state, uint32_t partition, uint8_t *out)
{
    const struct ring_class *class = state_class_of(state, partition);
    const struct state_chain *chain = &state->chain[partition];
    const struct ring_replica *replicas = state_replicas(state, partition);
    struct image_chain record = {.epoch = chain->epoch,
        .begun = chain->begun,
        .length = chain->length,
        .joined = chain->joined,
        .leaver = chain->leaver,
        .flags = chain->flags,
        .lost = chain->lost,
        .restarted = chain->restarted};
    memcpy(out, &record, sizeof record);
    for (unsigned i = 0; i < chain_capacity(class); i++) {
        struct image_replica replica = {0};
        if (i < (unsigned)chain->length + chain->joined)
            replica = (struct image_replica){replicas[i].member, replicas[i].worker};
        memcpy(out + sizeof record + i * sizeof replica, &replica, sizeof replica);
    }
    return chain_bytes(class);
}

uint64_t state_digest(const struct state *state)
{
    struct image_head head = head_of(state);
    uint64_t digest = XXH3_64bits(&head, sizeof head);
    uint8_t chain[CHAIN_BYTES_MAX];
    for (uint16_t i = 0; i < state->slots; i++) {
        struct image_member member = member_of(&state->member[i]);
        digest = XXH3_64bits_withSeed(&member, sizeof member, digest);
    }
    for (uint32_t p = 0; p < state->places; p++)
        digest = XXH3_64bits_withSeed(chain, chain_write(state, p, chain), digest);
    for (uint16_t i = 0; i < state->classes; i++) {
        const struct image_class class = class_of(state, i);
        digest = XXH3_64bits_withSeed(&class, sizeof class, digest);
    }
    digest = XXH3_64bits_withSeed(state->bucket, sizeof *state->bucket * state->buckets, digest);
    return state_accounts_digest(state, digest);
}

void state_image_write(const struct state *state, uint8_t *out)
{
    struct image_head head = head_of(state);
    head.digest = state_digest(state);
    memcpy(out, &head, sizeof head);
    out += sizeof head;
    for (uint16_t i = 0; i < state->slots; i++) {
        struct image_member member = member_of(&state->member[i]);
        memcpy(out, &member, sizeof member);
        out += sizeof member;
    }
    for (uint32_t p = 0; p < state->places; p++)
        out += chain_write(state, p, out);
    for (uint16_t i = 0; i < state->classes; i++, out += sizeof(struct image_class)) {
        const struct image_class class = class_of(state, i);
        memcpy(out, &class, sizeof class);
    }
    memcpy(out, state->bucket, sizeof *state->bucket * state->buckets);
    if (head.version == IMAGE_ACCOUNTS)
        state_accounts_write(state, out + sizeof *state->bucket * state->buckets);
}

/* ---- reading ---- */

/* An image, and where its parts are. */
struct image {
    struct image_head head; /* a copy */
    const uint8_t *members, *chains, *classes, *buckets, *accounts;
    size_t accounts_bytes;
    struct image_class first;                  /* the first class's record; zeros in version 1 */
    uint16_t count;                            /* classes, the first included */
    struct ring_class class[RING_CLASSES_MAX]; /* without what all have in common */
};

/* The digest of what the bytes say, as state_digest makes it. */
static uint64_t image_digest(const struct image *image)
{
    struct image_head head = image->head;
    const uint8_t *at = image->members;
    head.digest = 0;
    uint64_t digest = XXH3_64bits(&head, sizeof head);
    for (uint16_t i = 0; i < head.slots; i++, at += sizeof(struct image_member))
        digest = XXH3_64bits_withSeed(at, sizeof(struct image_member), digest);
    for (uint16_t i = 0; i < image->count; i++) {
        const size_t bytes = chain_bytes(&image->class[i]);
        for (uint32_t p = 0; p < image->class[i].partitions; p++, at += bytes)
            digest = XXH3_64bits_withSeed(at, bytes, digest);
    }
    for (uint16_t i = 0; i < head.classes; i++, at += sizeof(struct image_class))
        digest = XXH3_64bits_withSeed(at, sizeof(struct image_class), digest);
    if (head.version == IMAGE_FORMER)
        return digest;
    digest = XXH3_64bits_withSeed(at, sizeof(struct ring_bucket) * head.buckets, digest);
    return state_accounts_digest_of(image->accounts, image->accounts_bytes, digest);
}

/* What each version has of classes and buckets. */
static bool counts_sound(const struct image_head *head)
{
    if (head->version == IMAGE_FORMER)
        return (head->classes | head->buckets | head->level) == 0;
    return (head->version == IMAGE_VERSION || head->version == IMAGE_ACCOUNTS) &&
           head->classes >= 1 && head->classes <= RING_CLASSES_MAX && head->buckets >= 1 &&
           head->buckets <= RING_BUCKETS_MAX && head->level <= LEVEL_MAX;
}

/* False if the record has something that only a later release knows, and would act on. */
static bool class_is_known(const struct image_class *record)
{
    static const struct image_class zero;
    return (record->hash == TORC_HASH_XXH3 || record->hash == TORC_HASH_SHA1) &&
           record->on_loss <= RING_ON_LOSS_EMPTY && record->durability <= RING_DURABILITY_DISK &&
           record->min_members <= record->replicas && record->cell_bits == 0 &&
           record->flags == 0 && record->reserved == 0 && record->transfers.paused <= 1 &&
           (record->number == 0 ||
               memcmp(&record->transfers, &zero.transfers, sizeof zero.transfers) == 0) &&
           (record->number == 0 ? wire_day_offset_is_sane(record->day_offset_ms)
                                : record->day_offset_ms == 0);
}

/* Reads the class records, of which the first must agree with the form. False if one is invalid. */
static bool classes_open(const struct state *state, struct image *image)
{
    const struct command_form *form = &image->head.form;
    uint64_t places = 0;
    image->count = image->head.classes > 0 ? image->head.classes : 1;
    image->first = (struct image_class){0};
    image->class[0] = (struct ring_class){.partitions = form->partitions,
        .replicas = (uint8_t)form->replicas,
        .hash = form->hash,
        .kv_blocks = form->kv_blocks};
    for (uint16_t i = 0; i < image->head.classes; i++) {
        struct image_class record;
        memcpy(&record, image->classes + i * sizeof record, sizeof record);
        if (!class_is_known(&record) || record.number != i || record.partitions < 1 ||
            record.partitions > RING_PLACES_MAX || record.replicas < 1 ||
            record.replicas > state->replicas_max || record.kv_blocks > UINT32_MAX ||
            record.kv_first > UINT32_MAX ||
            memchr(record.service, 0, sizeof record.service) == NULL ||
            (i == 0 &&
                (record.partitions != form->partitions || record.replicas != form->replicas)))
            return false;
        image->class[i] = (struct ring_class){.number = i,
            .partitions = record.partitions,
            .replicas = (uint8_t)record.replicas,
            .hash = record.hash,
            .on_loss = record.on_loss,
            .durability = record.durability,
            .min_members = record.min_members,
            .kv_blocks = (uint32_t)record.kv_blocks,
            .kv_first = (uint32_t)record.kv_first,
            .first = (uint32_t)places};
        memcpy(image->class[i].service, record.service, sizeof record.service);
        places += record.partitions;
        if (i == 0)
            image->first = record;
    }
    return places <= state->places_max;
}

/* Finds the parts of an image. False if it is damaged, of an unknown version, or too large for the
 * state's memory. */
static bool image_open(
    const struct state *state, const uint8_t *bytes, size_t count, struct image *image)
{
    struct image_head *head = &image->head;
    if (count < sizeof *head)
        return false;
    memcpy(head, bytes, sizeof *head);
    image->accounts_bytes = head->version == IMAGE_ACCOUNTS ? state_accounts_open(bytes, count) : 0;
    count -= image->accounts_bytes;
    image->accounts = bytes + count;
    if ((head->version == IMAGE_ACCOUNTS && image->accounts_bytes == 0) ||
        head->magic != IMAGE_MAGIC || !counts_sound(head) || head->formed != 1 ||
        head->claimed > 1 || state_form_fault(state, &head->form) != NULL ||
        head->slots > head->form.members_max ||
        count < rows_bytes(head->slots, head->classes, head->buckets))
        return false;
    image->members = bytes + sizeof *head;
    image->chains = image->members + sizeof(struct image_member) * (size_t)head->slots;
    image->buckets = bytes + count - sizeof(struct ring_bucket) * head->buckets;
    image->classes = image->buckets - sizeof(struct image_class) * head->classes;
    if (!classes_open(state, image))
        return false;
    const uint8_t *end = image->chains;
    for (uint16_t i = 0; i < image->count; i++)
        end += chain_bytes(&image->class[i]) * image->class[i].partitions;
    return end == image->classes && image_digest(image) == head->digest;
}

bool state_image_form(const uint8_t *image, size_t bytes, struct command_form *form)
{
    struct image_head head;
    if (bytes < sizeof head)
        return false;
    memcpy(&head, image, sizeof head);
    *form = head.form;
    return head.magic == IMAGE_MAGIC && head.version >= IMAGE_FORMER &&
           head.version <= IMAGE_ACCOUNTS;
}

static void read_member(struct state_member *member, const uint8_t *at)
{
    struct image_member record;
    memcpy(&record, at, sizeof record);
    *member = (struct state_member){.id = record.id,
        .capacity = record.capacity,
        .address = {.ip = record.ip, .port = record.port},
        .workers = record.workers,
        .rack = record.rack,
        .state = record.state,
        .flags = record.flags & ((1u << STAGE_SHIFT) - 1),
        .stage = record.flags >> STAGE_SHIFT,
        .past_next = record.past_next % STATE_PAST,
        .why = record.why,
        .lease = record.lease,
        .incarnation = record.incarnation,
        .disk = record.disk};
    memcpy(member->past, record.past, sizeof member->past);
    memcpy(member->name, record.name, sizeof member->name - 1);
}

static struct state_chain read_chain(
    const struct ring_class *class, const uint8_t *at, struct ring_replica *replicas)
{
    struct image_chain record;
    memcpy(&record, at, sizeof record);
    for (unsigned i = 0; i < chain_capacity(class); i++) {
        struct image_replica replica;
        memcpy(&replica, at + sizeof record + i * sizeof replica, sizeof replica);
        replicas[i] = (struct ring_replica){.member = replica.member, .worker = replica.worker};
    }
    return (struct state_chain){.epoch = record.epoch,
        .begun = record.begun,
        .length = record.length,
        .joined = record.joined,
        .leaver = record.leaver,
        .flags = record.flags,
        .lost = record.lost,
        .restarted = record.restarted};
}

/* Reads classes and buckets. Call after state_shape_set. */
static void read_rows(struct state *state, const struct image *image)
{
    struct ring_class *first = &state->class[0];
    first->kv_blocks = image->class[0].kv_blocks;
    for (uint16_t i = 1; i < image->count; i++) {
        struct ring_class class = image->class[i];
        class.session_window = first->session_window;
        class.sessions = first->sessions;
        class.window = first->window;
        class.session_idle_ms = first->session_idle_ms;
        state->class[state->classes++] = class;
        state->places += class.partitions;
    }
    if (image->head.classes > 0)
        memcpy(first->service, image->class[0].service, sizeof first->service);
    if (image->head.version == IMAGE_FORMER) {
        state_bucket_first(state);
        return;
    }
    state->buckets = image->head.buckets;
    state->bucket_next = image->first.bucket_next;
    memcpy(state->bucket, image->buckets, sizeof *state->bucket * state->buckets);
}

/* Buckets stand by rising id. */
static bool buckets_sound(const struct image *image)
{
    int32_t last = -1;
    for (uint16_t i = 0; i < image->head.buckets; i++) {
        struct ring_bucket bucket;
        memcpy(&bucket, image->buckets + i * sizeof bucket, sizeof bucket);
        if (bucket.id <= last || (i == 0 && bucket.id != 0) ||
            bucket.id >= image->first.bucket_next || ring_bucket_fault(&bucket) != NULL ||
            !ring_bucket_order_is_sound(&bucket))
            return false;
        last = bucket.id;
    }
    return true;
}

/* True if all chains and buckets are valid. Changes nothing. */
static bool records_sound(const struct image *image)
{
    const uint8_t *at = image->chains;
    for (uint16_t i = 0; i < image->count; i++) {
        const struct ring_class *class = &image->class[i];
        for (uint32_t p = 0; p < class->partitions; p++, at += chain_bytes(class)) {
            struct ring_replica replicas[TORC_REPLICAS_MAX + 2];
            const struct state_chain chain = read_chain(class, at, replicas);
            if (!state_chain_is_sound(
                    &chain, replicas, class, image->head.slots, image->head.epoch))
                return false;
        }
    }
    return buckets_sound(image);
}

bool state_image_read(struct state *state, const uint8_t *bytes, size_t count)
{
    struct image image;
    if (!image_open(state, bytes, count, &image) || !records_sound(&image))
        return false;
    const struct image_head *head = &image.head;
    memset(state->member, 0, sizeof *state->member * state->slots_max);
    state_shape_set(state, &head->form);
    state->committed = image.first.committed;
    state->day_offset_ms = image.first.day_offset_ms;
    state->transfers = image.first.transfers;
    read_rows(state, &image);
    state_accounts_read(state, image.accounts, image.accounts_bytes);
    state->claimed = head->claimed != 0;
    state->level = head->level;
    state->slots = head->slots;
    state->epoch = head->epoch;
    state->changes = head->changes;
    for (uint16_t i = 0; i < state->slots; i++)
        read_member(&state->member[i], image.members + i * sizeof(struct image_member));
    const uint8_t *at = image.chains;
    for (uint32_t p = 0; p < state->places; p++) {
        const struct ring_class *class = state_class_of(state, p);
        memset(state_replicas(state, p), 0, sizeof *state->replica * state->stride);
        state->chain[p] = read_chain(class, at, state_replicas(state, p));
        at += chain_bytes(class);
    }
    return true;
}
