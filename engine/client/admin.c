/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Sends an operator's command to any member, then to the leader that this member names, and repeats
 * it until there is an answer. The leader acts only on a copy with its current stamp, so a packet
 * that arrives late undoes no later command (control/admin/late.c).
 */
#include <string.h>

#include <torc/error.h>

#include "engine/client/core.h"

#define ADMIN_RETRY    200000000u /* ns without an answer: another member is asked */
#define ADMIN_PAUSE    20000000u  /* ns until the next attempt, if a member knew no leader */
#define ADMIN_REDIRECT 1000000u   /* ns for each time that a leader was named in vain */

static void admin_end(
    struct client_core *core, enum torc_status status, const struct wire_answer *answer)
{
    core->admin.active = false;
    core->admin.done(core->admin.context, status, answer);
}

/* Returns the receiver's incarnation if packets are signed, so that a recorded command cannot be
 * replayed to another member. */
static uint64_t receiver(const struct client_core *core, struct torc_addr to)
{
    const struct ring *ring = core->ring;
    if (core->admin.pinned != 0)
        return core->admin.pinned;
    for (uint16_t i = 0; core->config.is_signed && i < ring->members; i++)
        if (ring->member[i].address.ip == to.ip && ring->member[i].address.port == to.port)
            return ring->member[i].incarnation;
    return 0;
}

static void admin_send(struct client_core *core)
{
    struct client_admin *admin = &core->admin;
    struct torc_tx *tx = client_tx(core);
    if (tx == NULL)
        return;
    const struct wire_packet header = {.type = WIRE_ADMIN,
        .sender = core->config.account,
        .sender_worker = core->config.instance,
        .sender_incarnation = core->life,
        .receiver_incarnation = receiver(core, admin->to),
        .number = core->packet_number++};
    struct wire_builder builder;
    wire_start(&builder, tx->data, core->packet_bytes, &header);
    /* As long as the answer: no node sends more than it was sent. */
    const uint32_t used = wire_admin_bytes(&admin->question);
    struct wire_frame *frame = wire_add(&builder, WIRE_FRAME_ADMIN,
        used > sizeof(struct wire_answer) ? used : sizeof(struct wire_answer));
    memset(frame + 1, 0, sizeof(struct wire_answer) - sizeof *frame);
    memcpy(frame + 1, &admin->question.frame + 1, sizeof admin->question - sizeof *frame);
    memcpy(
        (uint8_t *)frame + sizeof admin->question, admin->account, used - sizeof admin->question);
    tx->bytes = wire_seal(&builder, 0); /* the frame names the cluster */
    tx->to = admin->to;
}

int client_core_admin(struct client_core *core, const struct wire_admin *question,
    uint64_t deadline_ns, client_admin_done done, void *context)
{
    struct client_admin *admin = &core->admin;
    if (core->stopped)
        return -TORC_ESTOPPED;
    if (core->ring == NULL || done == NULL)
        return -TORC_EINVAL;
    if (admin->active)
        return -TORC_EAGAIN;
    *admin = (struct client_admin){.active = true,
        .question = *question,
        .to = client_draw_member(core),
        .due_ns = core->now_ns,
        .deadline_ns = deadline_ns,
        .done = done,
        .context = context};
    memcpy(admin->account, question + 1, wire_admin_bytes(question) - sizeof *question);
    admin->question.cluster = core->ring->cluster;
    if (question->verb != WIRE_VERB_RESET) {
        admin->question.flags |= WIRE_ADMIN_STAMPED;
        admin->question.epoch = 0;
    } else if (question->epoch == 0) {
        admin->question.epoch = core->ring->epoch;
    }
    admin->question.request = client_random(core) | 1;
    return 0;
}

int client_core_admin_at(struct client_core *core, struct torc_addr to, uint64_t incarnation,
    const struct wire_admin *question, uint64_t deadline_ns, client_admin_done done, void *context)
{
    if (core->stopped)
        return -TORC_ESTOPPED;
    if (incarnation == 0 || done == NULL || wire_admin_bytes(question) != sizeof *question)
        return -TORC_EINVAL;
    if (core->admin.active)
        return -TORC_EAGAIN;
    core->admin = (struct client_admin){.active = true,
        .pinned = incarnation,
        .question = *question,
        .to = to,
        .due_ns = core->now_ns,
        .deadline_ns = deadline_ns,
        .done = done,
        .context = context};
    core->admin.question.request = client_random(core) | 1;
    return 0;
}

void client_admin_step(struct client_core *core)
{
    struct client_admin *admin = &core->admin;
    if (!admin->active)
        return;
    if (core->now_ns >= admin->deadline_ns) {
        if (admin->hint == 0)
            client_note_timeout(core, admin->to);
        admin_end(
            core, (enum torc_status)(admin->hint != 0 ? admin->hint : TORC_STATUS_TIMED_OUT), NULL);
        return;
    }
    if (core->now_ns < admin->due_ns)
        return;
    if (admin->asked && admin->pinned == 0) {
        admin->to = client_draw_member(core);
        client_ring_want(core); /* members may have other addresses or incarnations by now */
    }
    admin->asked = admin->awaiting = true;
    admin->due_ns = core->now_ns + ADMIN_RETRY;
    admin_send(core);
}

uint64_t client_admin_due(const struct client_core *core)
{
    const struct client_admin *admin = &core->admin;
    if (!admin->active)
        return UINT64_MAX;
    return admin->due_ns < admin->deadline_ns ? admin->due_ns : admin->deadline_ns;
}

void client_answer(struct client_core *core, const struct wire_answer *answer)
{
    struct client_admin *admin = &core->admin;
    if (!admin->active || answer->request != admin->question.request) {
        core->counters.drop_unasked++;
        return;
    }
    const bool leader = answer->status == TORC_STATUS_WRONG_NODE && answer->leader_port != 0;
    if (answer->status == TORC_STATUS_MISMATCH) /* the operator may have seen an old ring */
        client_ring_want(core);
    if (answer->status == TORC_STATUS_WRONG_EPOCH &&
        (admin->question.flags & WIRE_ADMIN_STAMPED) != 0) {
        if (admin->question.epoch == wire_answer_stamp(answer))
            return; /* a duplicate */
        admin->question.epoch = wire_answer_stamp(answer);
        admin->asked = false;
        admin->due_ns = core->now_ns;
    } else if (admin->pinned != 0 || (answer->status != TORC_STATUS_NOT_READY &&
                                         answer->status != TORC_STATUS_WRONG_NODE)) {
        admin_end(core, (enum torc_status)answer->status, answer);
    } else if (!admin->awaiting) {
        core->counters.drop_unasked++; /* a duplicate */
    } else if (leader) {
        /* Ask the leader at once. If two members name each other, ask ever more slowly. */
        admin->to = (struct torc_addr){.ip = answer->leader_ip, .port = answer->leader_port};
        admin->asked = false;
        admin->due_ns = core->now_ns + (uint64_t)ADMIN_REDIRECT * admin->redirects;
        admin->redirects += admin->redirects < 100;
    } else {
        client_ring_want(core); /* its members may all have been removed since */
        admin->hint = TORC_STATUS_NOT_READY;
        admin->due_ns = core->now_ns + ADMIN_PAUSE;
    }
    admin->awaiting = false;
}
