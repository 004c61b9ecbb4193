/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The leader gives chains the order of their targets, one batch at a time. Nothing is copied.
 *
 *   leader                                head (replication/operations/pause.c)
 *   ORDER (pause) ----------------------> stops appending
 *                 <---------------------- REPORT (caught up), once all is committed
 *   ORDER (permute), or after a timeout ORDER (cancel): a new chain epoch
 */
#include <string.h>

#include "engine/control/leader/leader.h"

#define PAUSE_MIN_NS 100000000u /* that a chain gets to commit its entries, or else a lease */
#define RETRY_PAUSES 20u        /* so a chain that never reports takes writes 95 % of the time */

static uint64_t pause_max_ns(const struct membership *m)
{
    return m->config.lease_ns > PAUSE_MIN_NS ? m->config.lease_ns : PAUSE_MIN_NS;
}

static void hold(struct membership *m, uint32_t place, uint64_t ns)
{
    uint64_t *held_ns = &m->leader.order.chain[place].held_ns;
    if (*held_ns < membership_now(m) + ns)
        *held_ns = membership_now(m) + ns;
}

void order_begin(struct membership *m)
{
    struct leader_order *order = &m->leader.order;
    *order = (struct leader_order){.chain = order->chain};
    memset(order->chain, 0, sizeof *order->chain * m->state.places_max);
}

void order_note(struct membership *m, uint32_t id, const struct wire_fact *fact)
{
    const struct state *state = &m->state;
    const uint32_t place = state_place_of(state, fact->partition);
    if (!m->leader.leading || place == RING_NO_PLACE)
        return;
    if (fact->what == WIRE_FACT_SCANNED) {
        hold(m, place, m->config.lease_ns);
    } else if (state_is_paused(state, place) && fact->chain_epoch == state->chain[place].epoch &&
               state_position(state, place, state_slot(state, id)) == 0) {
        if (!order_is_drained(m, place))
            leader_note_input(m);
        m->leader.order.chain[place].drained = fact->chain_epoch;
    }
}

/* Writes the permutation to the target's order. False: the chain has that order, or other members.
 */
static bool find_order(const struct membership *m, uint32_t place, uint8_t from[TORC_REPLICAS_MAX])
{
    const struct plan_chain *target = &m->plan.target[place];
    bool differs = false;
    if (m->plan.target_members == 0 || target->length != m->state.chain[place].length)
        return false;
    for (int i = 0; i < target->length; i++) {
        const int position = state_position(&m->state, place, target->member[i]);
        if (position < 0)
            return false;
        from[i] = (uint8_t)position;
        differs |= position != i;
    }
    return differs && state_may_reorder(&m->state, place);
}

static struct command_reorder step_of(
    const struct membership *m, uint32_t place, enum command_order_what what)
{
    return (struct command_reorder){
        .epoch = m->state.chain[place].epoch, .place = (uint16_t)place, .what = (uint8_t)what};
}

bool order_is_drained(const struct membership *m, uint32_t place)
{
    return m->leader.order.chain[place].drained == m->state.chain[place].epoch;
}

bool order_propose_drain(struct membership *m, uint32_t place)
{
    const struct command_order command = {
        .head = command_head(COMMAND_ORDER, 1), .chain = {step_of(m, place, COMMAND_ORDER_PAUSE)}};
    return !state_is_paused(&m->state, place) &&
           membership_now(m) >= m->leader.order.chain[place].held_ns &&
           consensus_propose(m, &command);
}

bool order_propose_end(struct membership *m)
{
    struct leader_order *order = &m->leader.order;
    const bool is_late =
        order->paused_ns != 0 && membership_now(m) - order->paused_ns > pause_max_ns(m);
    if (m->leader.decided.pauses == leader_inputs(m) && !is_late)
        return false;
    struct command_order command;
    unsigned count = 0;
    bool is_any_paused = false;
    for (uint32_t p = 0; p < m->state.places && count < COMMAND_ORDER_MAX; p++) {
        if (!state_is_paused(&m->state, p))
            continue;
        is_any_paused = true;
        struct command_reorder step = step_of(m, p, COMMAND_ORDER_PERMUTE);
        const bool awaits_split = p == state_dividing(&m->state); /* its MOVE ends the pause */
        if (!awaits_split && !find_order(m, p, step.from)) {
            command.chain[count++] = step_of(m, p, COMMAND_ORDER_CANCEL);
        } else if (!awaits_split && order_is_drained(m, p)) {
            command.chain[count++] = step;
        } else if (is_late) {
            command.chain[count++] = step_of(m, p, COMMAND_ORDER_CANCEL);
            hold(m, p, RETRY_PAUSES * pause_max_ns(m));
        }
    }
    note_since(m, &order->paused_ns, is_any_paused);
    if (count == 0)
        m->leader.decided.pauses = leader_inputs(m);
    command.head = command_head(COMMAND_ORDER, count);
    return count != 0 && consensus_propose(m, &command);
}

bool order_propose_pause(struct membership *m)
{
    struct leader_order *order = &m->leader.order;
    /* Each division leads to another target. */
    if (order->paused_ns != 0 || membership_now(m) < order->due_ns || m->state.division.goal != 0 ||
        state_transfers_paused(&m->state))
        return false;
    struct command_order command;
    unsigned count = 0;
    order->due_ns = UINT64_MAX;
    for (uint32_t p = 0; p < m->state.places && count < COMMAND_ORDER_MAX; p++) {
        uint8_t from[TORC_REPLICAS_MAX];
        if (!find_order(m, p, from))
            continue;
        if (digests_hold(m, p))
            hold(m, p, m->config.heartbeat_ns);
        order->due_ns = earlier(order->due_ns, order->chain[p].held_ns);
        if (membership_now(m) >= order->chain[p].held_ns)
            command.chain[count++] = step_of(m, p, COMMAND_ORDER_PAUSE);
    }
    command.head = command_head(COMMAND_ORDER, count);
    return count != 0 && consensus_propose(m, &command);
}
