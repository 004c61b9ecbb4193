/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/base/mailbox.h"

#include <string.h>

#include "engine/base/assert.h"

void mailbox_init_sized(
    struct mailbox *mailbox, struct arena *arena, uint32_t slots, uint32_t packet_bytes)
{
    TORC_ASSERT(slots != 0 && (slots & (slots - 1)) == 0);
    const uint64_t slot_bytes = sizeof(struct mailbox_packet) + (packet_bytes + 15u) / 16 * 16;
    uint8_t *slot = ARENA_ARRAY(arena, uint8_t, slots * slot_bytes);
    if (mailbox == NULL || slot == NULL) /* counting the arena */
        return;
    memset(mailbox, 0, sizeof *mailbox);
    mailbox->slots = slot;
    mailbox->slot_bytes = slot_bytes;
    mailbox->mask = slots - 1;
}

bool mailbox_put_received(struct mailbox *mailbox, const struct torc_rx *rx)
{
    uint64_t put = mailbox->put;
    if (put - mailbox->taken_seen > mailbox->mask)
        mailbox->taken_seen = __atomic_load_n(&mailbox->taken, __ATOMIC_ACQUIRE);
    if (put - mailbox->taken_seen > mailbox->mask ||
        sizeof(struct mailbox_packet) + rx->bytes > mailbox->slot_bytes) {
        __atomic_store_n(&mailbox->full, mailbox->full + 1, __ATOMIC_RELAXED);
        return false;
    }
    struct mailbox_packet *slot = mailbox_slot(mailbox, put);
    slot->address = rx->from;
    slot->bytes = rx->bytes;
    slot->ecn = rx->ecn;
    memcpy(slot->data, rx->data, rx->bytes);
    __atomic_store_n(&mailbox->put, put + 1, __ATOMIC_RELEASE);
    return true;
}

bool mailbox_put(
    struct mailbox *mailbox, const void *data, uint32_t bytes, struct torc_addr address)
{
    return mailbox_put_received(
        mailbox, &(struct torc_rx){.data = data, .bytes = bytes, .from = address});
}

const struct mailbox_packet *mailbox_peek_at(struct mailbox *mailbox, uint32_t ahead)
{
    uint64_t at = mailbox->taken + ahead;
    if (mailbox->put_seen <= at)
        mailbox->put_seen = __atomic_load_n(&mailbox->put, __ATOMIC_ACQUIRE);
    return mailbox->put_seen <= at ? NULL : mailbox_slot(mailbox, at);
}

const struct mailbox_packet *mailbox_peek(struct mailbox *mailbox)
{
    return mailbox_peek_at(mailbox, 0);
}

void mailbox_pop(struct mailbox *mailbox, uint32_t count)
{
    TORC_ASSERT(mailbox->put_seen - mailbox->taken >= count);
    __atomic_store_n(&mailbox->taken, mailbox->taken + count, __ATOMIC_RELEASE);
}
