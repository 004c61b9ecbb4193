/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A put at the tail. The entry has passed every other member, so it survives as long as any of them
 * does. It is therefore committed as it arrives (rule 4). The tail answers the client itself, which
 * saves the way back through the chain. If that answer is lost, the client asks the head again,
 * whose session has the same answer.
 *
 * No successor will ever ask for the entry, so the tail applies it from its packet, without a copy
 * in the log. A tail that has a disk or a joiner needs the copy: it appends the entry (middle.c),
 * and commit.c decides when it is committed.
 */
#ifndef REPLICATION_TAIL_H
#define REPLICATION_TAIL_H

#include "engine/replication/chain_internal.h"
#include "engine/replication/vnode_internal.h"

/*
 * Commits the predecessor's next entry at a tail that need not keep it. True: the caller must apply
 * the entry. False: nothing happened; call chain_forward instead.
 */
static inline bool tail_commit_unlogged(
    struct chain_set *set, struct chain *chain, uint32_t from, const struct wire_entry *entry)
{
    if (!chain_is_tail(chain) ||
        TORC_UNLIKELY(chain->unusual != 0 || chain->link[CHAIN_UP] != from))
        return false;
    /* The first entry of an epoch must be noted in the history, and one that closes a gap must
     * bring the parked ones after it. log_pass comes last, since it advances the log. */
    if (TORC_UNLIKELY(!chain_has(chain, entry) || entry->epoch != chain->last_epoch) ||
        chain_waits(set, chain) || !log_pass(&chain->log, entry->sequence))
        return false;
    chain_commit_last(set, chain);
    COUNT(set->counters->entries_received);
    return true;
}

/* tail_commit_unlogged, and applies the entry with the next vnode_apply_all. Keep its packet until
 * then. */
static inline bool tail_commit(
    struct vnode_set *set, struct chain *chain, uint32_t from, const struct wire_entry *entry)
{
    if (!tail_commit_unlogged(&set->chains, chain, from, entry))
        return false;
    TORC_ASSERT(chain->applied + 1 == chain->committed);
    chain->applied++;
    vnode_burst_add(set, chain, entry);
    return true;
}

/* Answers with a result, with FULL, or with BUSY. */
void tail_answer_rare(struct vnode_set *set, const struct chain *chain,
    const struct wire_entry *entry, const struct wire_session *session,
    const struct torc_answer *answer);

/* Answers the client of an entry that was applied, if this member is the tail. */
static inline __attribute__((always_inline)) void tail_answer(struct vnode_set *set,
    const struct chain *chain, const struct wire_entry *entry, const struct wire_session *session,
    const struct torc_answer *answer)
{
    /* An entry that the head made by itself has no client. */
    if (!chain->answers || entry->client_port == 0)
        return;
    if (TORC_UNLIKELY(answer->bytes != 0 || answer->status == TORC_STATUS_FULL ||
                      answer->status == TORC_STATUS_BUSY)) {
        const struct torc_answer copy = *answer; /* so that the usual one can stay in registers */
        tail_answer_rare(set, chain, entry, session, &copy);
        return;
    }
    struct wire_builder *builder = outbox_open(&set->outbox,
        (struct torc_addr){.ip = entry->client_ip, .port = entry->client_port},
        sizeof(struct wire_reply));
    /* Without a send buffer the answer is lost, as it could be on the network. */
    if (TORC_UNLIKELY(builder == NULL))
        return;
    struct wire_reply *reply = vnode_reply_add(
        builder, chain_partition_word(chain), chain->epoch, session, entry->request.number, 0);
    reply->status = answer->status;
    reply->version = answer->version;
    COUNT(set->counters->client_replies);
}

#endif
