/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/cluster/command.h"

#include <string.h>

/* Bytes of a command of that type; 0: there is none. */
static size_t command_bytes(uint8_t type, unsigned count)
{
    switch ((enum command_type)type) {
    case COMMAND_FORM:
        return sizeof(struct command_form) + count * sizeof(struct command_service);
    case COMMAND_ADD:
        return sizeof(struct command_add);
    case COMMAND_UP:
        return sizeof(struct command_up);
    case COMMAND_DOWN:
        return sizeof(struct command_down) + count * sizeof(struct command_lease);
    case COMMAND_DRAIN:
    case COMMAND_REMOVE:
    case COMMAND_PLAN:
        return sizeof(struct command_member);
    case COMMAND_CLAIM:
        return sizeof(struct command_head);
    case COMMAND_STEPS:
        return sizeof(struct command_steps) + count * sizeof(struct command_step);
    case COMMAND_RESET:
        return sizeof(struct command_reset);
    case COMMAND_ISOLATE:
        return sizeof(struct command_isolate);
    case COMMAND_REASON:
        return sizeof(struct command_reason);
    case COMMAND_TUNE:
        return sizeof(struct command_tune);
    case COMMAND_CLASS:
        return sizeof(struct command_class);
    case COMMAND_QUOTA:
        return sizeof(struct command_quota);
    case COMMAND_BUCKET:
        return sizeof(struct command_bucket);
    case COMMAND_TRANSFERS:
        return sizeof(struct command_transfers);
    case COMMAND_ACCOUNT:
        return sizeof(struct command_account);
    case COMMAND_MOVE:
        return sizeof(struct command_move) + count * sizeof(struct command_place);
    }
    return 0;
}

uint16_t command_start(void *out, enum command_type type, unsigned count)
{
    size_t bytes = command_bytes((uint8_t)type, count);
    struct command_head head = {
        .type = (uint8_t)type, .count = (uint8_t)count, .bytes = (uint16_t)bytes};
    memset(out, 0, bytes);
    memcpy(out, &head, sizeof head);
    return (uint16_t)bytes;
}

static bool count_sound(const struct command_head *head)
{
    if (head->type == COMMAND_DOWN)
        return head->count >= 1 && head->count <= COMMAND_DOWN_MAX;
    if (head->type == COMMAND_FORM)
        return head->count <= 1;
    if (head->type == COMMAND_CLAIM)
        return head->count <= COMMAND_CLAIM_SPREADS;
    if (head->type == COMMAND_MOVE)
        return head->count >= 1 && head->count <= COMMAND_MOVE_MAX;
    if (head->type == COMMAND_STEPS)
        return head->count >= 1 && head->count <= COMMAND_STEPS_MAX;
    return head->count == 0;
}

static bool add_sound(const struct command_add *add)
{
    return add->staged <= 1 && add->name[0] != 0 && memchr(add->name, 0, COMMAND_NAME) != NULL;
}

static bool form_sound(const struct command_form *form)
{
    const struct command_service *service = (const struct command_service *)(form + 1);
    return form->head.count == 0 ||
           (service->name[0] != 0 && memchr(service->name, 0, sizeof service->name) != NULL);
}

static bool class_sound(const struct command_class *class)
{
    uint8_t reserved = 0;
    for (size_t i = 0; i < sizeof class->reserved; i++)
        reserved |= class->reserved[i];
    return reserved == 0 && class->service[0] != 0 &&
           memchr(class->service, 0, sizeof class->service) != NULL;
}

/* What a later release may use of these: an older one must not take the command without it. */
static bool reserved_sound(const struct command_head *head)
{
    const struct command_tune *tune = (const struct command_tune *)head;
    const struct command_down *down = (const struct command_down *)head;
    const struct command_move *move = (const struct command_move *)head;
    uint32_t reserved = 0;
    for (size_t i = 0; i < sizeof tune->reserved && head->type == COMMAND_TUNE; i++)
        reserved |= tune->reserved[i];
    for (size_t i = 0; i < head->count && head->type == COMMAND_DOWN; i++)
        reserved |= down->member[i].reserved;
    for (size_t i = 0; i < head->count && head->type == COMMAND_MOVE; i++)
        reserved |= move->place[i].reserved;
    return reserved == 0;
}

static bool bucket_sound(const struct command_bucket *command)
{
    if (command->what == COMMAND_BUCKET_CLEARED)
        return command->fields == 0 && command->bucket.id != 0;
    return command->what >= WIRE_BUCKET_CREATE && command->what <= WIRE_BUCKET_REMOVE &&
           command->fields < 2 * WIRE_BUCKET_EVICTION && command->bucket.id == 0 &&
           command->bucket.state == RING_BUCKET_SERVES && command->bucket.needs == 0 &&
           memcmp(command->reserved, (uint8_t[6]){0}, sizeof command->reserved) == 0 &&
           memcmp(command->bucket.reserved, (uint8_t[6]){0}, sizeof command->bucket.reserved) == 0;
}

/* One member is staged, or all are committed or cleared. */
static bool plan_sound(const struct command_member *plan)
{
    if (plan->on == COMMAND_PLAN_CLEAR)
        return plan->id == 0;
    return plan->on == COMMAND_PLAN_COMMIT ||
           (plan->on >= COMMAND_STAGE_RETURN && plan->on < COMMAND_STAGES);
}

bool command_sound(const void *bytes, size_t count)
{
    const struct command_head *head = bytes;
    if (count < sizeof *head || count > COMMAND_BYTES || head->bytes != count ||
        head->reserved != 0 || !count_sound(head) ||
        command_bytes(head->type, head->count) != count)
        return false;
    if (head->type == COMMAND_FORM)
        return form_sound(bytes);
    if (head->type == COMMAND_ADD)
        return add_sound(bytes);
    if (head->type == COMMAND_CLASS)
        return class_sound(bytes);
    if (head->type == COMMAND_BUCKET)
        return bucket_sound(bytes);
    if (head->type == COMMAND_ACCOUNT)
        return ((const struct command_account *)bytes)->what - 1 < WIRE_ACCOUNT_REMOVE;
    if (head->type == COMMAND_DRAIN)
        return ((const struct command_member *)bytes)->on <= COMMAND_DRAIN_LEAVE;
    if (head->type == COMMAND_PLAN)
        return plan_sound(bytes);
    if (head->type == COMMAND_TRANSFERS)
        return ((const struct command_transfers *)bytes)->limits.fields <
               2 * (uint64_t)WIRE_TRANSFERS_RESUME;
    if (head->type == COMMAND_ISOLATE)
        return ((const struct command_isolate *)bytes)->on <= 1;
    if (head->type == COMMAND_REASON)
        return ((const struct command_reason *)bytes)->why < COMMAND_WHYS;
    return reserved_sound(head);
}
