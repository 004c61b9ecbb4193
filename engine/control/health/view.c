/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Collects what the detectors have found into the view from which choice_make decides who leads and
 * who serves.
 *
 *   reached.c  members that answer        \                     / isolated.c  ISOLATE, returns
 *   unfit.c    silent links, unfit members +-> view -> choice -+
 *   reach.c    the voters' rows           /                     \ handover.c  Raft's transfer
 *
 * A silent link or a slow disk enters the view after half of data_away. The choice then has to last
 * for the other half, in which the remaining reports of the same fault arrive. With max_lag, a
 * fault that stops a chain does not have to wait for that (rule F13).
 */
#include "engine/control/health/private.h"
#include "engine/control/members/members.h"
#include "engine/control/peers/peers.h"
#include "engine/control/votes/votes.h"

static_assert(VIEW_VOTERS_MAX == RAFT_VOTERS_MAX, "a view has all voters");

/* ---- voters ---- */

static bool is_reluctant(const struct membership *m, uint16_t slot)
{
    const struct state_member *member = &m->state.member[slot];
    /* A leader finishes its own drain, since only it knows the plan that the operator saw. */
    const bool is_drained = (member->flags & STATE_DRAINING) != 0 &&
                            (member->id != own_id(m) || state_replicas_of(&m->state, slot) == 0);
    const bool was_unfit = state_is_isolated(member) && member->why != COMMAND_WHY_DATA;
    return is_drained || was_unfit || m->isolation.view.member[slot].is_unfit ||
           lag_disk_stays_slow(m, slot) || state_is_lagging(member) ||
           m->lag.row[slot].wait.is_mute;
}

/* Workers notice a dead link only by using it. A row shows it earlier, so a member that the last
 * leader had lost does not stop that leader's chains a second time.
 *
 * The leader's own row counts too: it lacks a member whose path passes only short packets. Any
 * other leader would see that link. If this one did not, two leaders could undo each other's
 * isolations for ever. */
static void add_links_of_row(struct membership *m, const struct view_voter *voter)
{
    const uint32_t id = m->state.member[voter->slot].id;
    if (!voter->has_row || (id != own_id(m) && !reach_is_steady(m, id)))
        return;
    for (uint16_t i = 0; i < m->state.slots; i++)
        if (i != voter->slot && !slot_set_has(&voter->row, i) &&
            reach_is_steady(m, m->state.member[i].id))
            view_add_silent_link(&m->isolation.view, voter->slot, i);
}

static void look_at_voters(struct membership *m)
{
    struct cluster_view *view = &m->isolation.view;
    view->voters = 0;
    for (uint32_t i = 0; i < raft_member_count(m->consensus.raft); i++) {
        const struct raft_member_info info = raft_member(m->consensus.raft, i);
        if (info.role != RAFT_VOTER)
            continue;
        struct view_voter *voter = &view->voter[view->voters++];
        *voter = (struct view_voter){.slot = voters_slot_of(m, info.id)};
        if (voter->slot == STATE_NO_SLOT)
            continue;
        voter->is_reluctant = is_reluctant(m, voter->slot);
        voter->has_row = reach_row(m, m->state.member[voter->slot].id, &voter->row);
        /* Logs overtake each other, so they must not decide a choice that has to last. */
        voter->log = handover_is_ordered(m) ? info.durable : 0;
        add_links_of_row(m, voter);
    }
}

/* ---- the choice ---- */

bool view_is_current(const struct membership *m)
{
    return m->isolation.changes == m->state.changes;
}

void view_update(struct membership *m)
{
    struct isolation *isolation = &m->isolation;
    const bool is_look = membership_now(m) >= isolation->look_ns;
    const bool has_changed = isolation->changes != m->state.changes;
    if (!unfit_find_stuck(m) && !is_look && !has_changed && !handover_is_ordered(m))
        return;
    isolation->view.state = &m->state;
    isolation->view.leader = own_slot(m);
    if (!is_member_with_chains(m))
        return;
    isolation->changes = m->state.changes;
    if (is_look) {
        isolation->look_ns = membership_now(m) + m->config.data_away_ns / ISOLATION_LOOKS;
        lag_compare_disks(m);
    }
    for (uint16_t i = 0; i < m->state.slots; i++)
        isolation->view.member[i] = (struct view_member){
            .is_reached = member_is_running(m, &m->state.member[i]),
            .is_stopping = i == isolation->view.leader ? leave_is_wanted(m) : leave_is_noted(m, i)};
    for (uint16_t i = 0; i < m->state.slots; i++)
        unfit_judge(m, i);
    look_at_voters(m);
    choice_make(&isolation->view, &isolation->choice);
    relief_note_choice(m);
    isolated_note_choice(m, is_look);
    handover_note_choice(m);
}
