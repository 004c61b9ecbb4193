/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Commands that concern members. They are told to operators, so a refused one says why and what
 * to do; and each may come twice.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/cluster/state_internal.h"

static void say_name(struct text *text, const struct state_member *member)
{
    text_add(text, "member ");
    text_add_number(text, member->id);
    text_add(text, " (");
    text_add(text, member->name);
    text_add(text, ")");
}

void state_refuse_member(struct state_result *result, uint16_t status,
    const struct state_member *member, const char *what)
{
    struct text text;
    result->status = status;
    text_init(&text, result->text, sizeof result->text);
    say_name(&text, member);
    text_add(&text, what);
}

void state_refuse_unknown(struct state_result *result, uint32_t id)
{
    struct text text;
    result->status = TORC_STATUS_NOT_FOUND;
    text_init(&text, result->text, sizeof result->text);
    text_add(&text, "no member has the id ");
    text_add_number(&text, id);
    text_add(&text, "; torc member list shows the members");
}

/* ---- add ---- */

static bool overlap(const struct state_member *member, const struct command_add *add)
{
    return member->address.ip == add->ip && member->address.port < add->port + add->workers &&
           add->port < member->address.port + member->workers;
}

static bool is_same(const struct state_member *member, const struct command_add *add)
{
    return member->id == add->id && member->address.ip == add->ip &&
           member->address.port == add->port && memcmp(member->name, add->name, COMMAND_NAME) == 0;
}

/* Does it clash with this member? Then that is said. */
static bool clashes(
    const struct state_member *member, const struct command_add *add, struct state_result *result)
{
    const char *what = NULL;
    if (member->id == add->id)
        what = " has this id already, with another name or address: choose another id, or remove "
               "that member first";
    else if (memcmp(member->name, add->name, COMMAND_NAME) == 0)
        what = " has this name already: choose another name";
    else if (overlap(member, add))
        what = " has this address and port already: choose others; each worker needs a port of its "
               "own";
    if (what != NULL)
        state_refuse_member(result, TORC_STATUS_MISMATCH, member, what);
    return what != NULL;
}

static const char *add_fault(const struct command_add *add)
{
    if (add->id == 0)
        return "a member's id must not be 0";
    if (add->workers < 1 || add->workers > TORC_WORKERS_MAX)
        return "a member must have 1 to 64 workers";
    if (add->ip == 0 || add->port == 0 || add->port + add->workers - 1u > UINT16_MAX)
        return "a member needs an address, and ports up to 65535 for its workers";
    if (add->capacity == 0)
        return "a member's capacity must not be 0; to keep data away from a member, drain it";
    return NULL;
}

/* The lowest free slot. */
static uint16_t free_slot(const struct state *state)
{
    for (uint16_t i = 0; i < state->shape.members_max; i++)
        if (state->member[i].state == STATE_FREE)
            return i;
    return STATE_NO_SLOT;
}

/* The command's name, zeros behind its end. */
static void take_name(char *to, const char *from)
{
    size_t length = strlen(from);
    memset(to, 0, COMMAND_NAME);
    memcpy(to, from, length + 1);
}

static void add_new(struct state *state, const struct command_add *add, struct state_result *result)
{
    uint16_t slot = free_slot(state);
    if (slot == STATE_NO_SLOT) {
        state_refuse(result, TORC_STATUS_FULL,
            "the cluster has its maximum number of members; remove one first");
        return;
    }
    struct state_member *member = &state->member[slot];
    *member = (struct state_member){.id = add->id,
        .capacity = add->capacity,
        .address = {.ip = add->ip, .port = add->port},
        .workers = add->workers,
        .rack = add->rack,
        .state = STATE_DOWN,
        .flags = add->staged != 0 && !MUTANT(plan_acts_early) ? STATE_DRAINING : 0,
        .stage = add->staged != 0 ? COMMAND_STAGE_ADD : COMMAND_STAGE_NONE};
    take_name(member->name, add->name);
    if (slot >= state->slots)
        state->slots = (uint16_t)(slot + 1);
    result->ring = true;
}

void state_apply_add(
    struct state *state, const struct command_add *given, struct state_result *result)
{
    struct command_add add = *given;
    const char *fault = add_fault(&add);
    take_name(add.name, given->name);
    if (fault != NULL) {
        state_refuse(result, TORC_STATUS_INVALID, fault);
        return;
    }
    for (uint16_t i = 0; i < state->slots; i++) {
        if (state->member[i].state == STATE_FREE)
            continue;
        if (is_same(&state->member[i], &add)) {
            state_add_again(&state->member[i], add.staged != 0, result);
            return;
        }
        if (clashes(&state->member[i], &add, result))
            return;
    }
    add_new(state, &add, result);
}

/* ---- other addresses ---- */

/* The place of a member in the command, or where it is. */
static struct torc_addr place_of(const struct command_move *move, const struct state_member *member)
{
    for (unsigned i = 0; i < move->head.count; i++)
        if (move->place[i].id == member->id)
            return (struct torc_addr){.ip = move->place[i].ip, .port = move->place[i].port};
    return member->address;
}

bool state_moves_fit(const struct state *state, const struct command_move *move)
{
    for (unsigned i = 0; i < move->head.count; i++) {
        const struct command_place *place = &move->place[i];
        const uint16_t slot = state_slot(state, place->id);
        if (slot == STATE_NO_SLOT || place->ip == 0 || place->port == 0 ||
            place->port + state->member[slot].workers - 1u > UINT16_MAX)
            return false;
        const struct command_add as_new = {
            .ip = place->ip, .port = place->port, .workers = state->member[slot].workers};
        for (uint16_t j = 0; j < state->slots; j++) {
            struct state_member other = state->member[j];
            other.address = place_of(move, &other);
            if (j != slot && other.state != STATE_FREE && overlap(&other, &as_new))
                return false;
        }
    }
    return true;
}

void state_apply_move(
    struct state *state, const struct command_move *move, struct state_result *result)
{
    if (!state_moves_fit(state, move)) {
        state_refuse(result, TORC_STATUS_MISMATCH,
            "the new addresses do not fit: two members would have the same address and port, or "
            "one of the nodes is not a member");
        return;
    }
    for (unsigned i = 0; i < move->head.count; i++) {
        struct state_member *member = &state->member[state_slot(state, move->place[i].id)];
        const struct torc_addr address = place_of(move, member);
        result->ring |= address.ip != member->address.ip || address.port != member->address.port;
        member->address = address;
    }
}

/* ---- up and down ---- */

bool state_is_past(const struct state_member *member, uint64_t incarnation)
{
    for (unsigned i = 0; i < STATE_PAST; i++)
        if (member->past[i] == incarnation)
            return true;
    return false;
}

/* Raft names a member by its disk, so no two may have ones that look alike there. */
static bool disk_taken(const struct state *state, uint16_t slot, uint64_t disk)
{
    for (uint16_t i = 0; i < state->slots; i++)
        if (i != slot && state->member[i].state != STATE_FREE && state->member[i].disk != 0 &&
            state_raft_id(state->member[i].disk) == state_raft_id(disk))
            return true;
    return false;
}

/* "A node that restarted is not the member it was" (rule 10). */
static void up_anew(
    struct state *state, uint16_t slot, const struct command_up *up, struct state_result *result)
{
    struct state_member *member = &state->member[slot];
    state_strip(state, slot, member->disk == up->disk, result);
    if (member->incarnation != 0) {
        member->past[member->past_next] = member->incarnation;
        member->past_next = (uint8_t)((member->past_next + 1u) % STATE_PAST);
    }
    member->incarnation = up->incarnation;
    member->disk = up->disk;
    member->workers = up->workers;
    member->lease = up->lease;
    member->flags &= (uint8_t)~STATE_ISOLATED;
    member->why = COMMAND_WHY_DATA;
}

void state_apply_up(struct state *state, const struct command_up *up, struct state_result *result)
{
    uint16_t slot = state_slot(state, up->id);
    if (slot == STATE_NO_SLOT) {
        state_refuse_unknown(result, up->id);
        return;
    }
    struct state_member *member = &state->member[slot];
    bool same = member->incarnation == up->incarnation;
    if (up->incarnation == 0 || state_is_past(member, up->incarnation)) {
        state_refuse_member(
            result, TORC_STATUS_MISMATCH, member, " has restarted since: this request is outdated");
        return;
    }
    if (up->workers < 1 || up->workers > TORC_WORKERS_MAX ||
        member->address.port + up->workers - 1u > UINT16_MAX ||
        (same && (up->workers != member->workers || up->disk != member->disk))) {
        state_refuse_member(result, TORC_STATUS_INVALID, member,
            " cannot change its number of workers or its disk while it runs");
        return;
    }
    if (same && member->state == STATE_UP) {
        result->changed = member->lease == 0 && up->lease != 0;
        member->lease = result->changed ? up->lease : member->lease;
        return;
    }
    if (disk_taken(state, slot, up->disk)) {
        state_refuse_member(result, TORC_STATUS_MISMATCH, member,
            " has a copy of another member's data_dir: empty its data_dir and start it again");
        return;
    }
    if (!same)
        up_anew(state, slot, up, result);
    member->state = STATE_UP;
    result->ring = true;
    state_settle(state, result);
}

void state_apply_down(
    struct state *state, const struct command_down *down, struct state_result *result)
{
    for (unsigned i = 0; i < down->head.count; i++) {
        uint16_t slot = state_slot(state, down->member[i].id);
        if (slot == STATE_NO_SLOT || state->member[slot].state != STATE_UP ||
            state->member[slot].incarnation != down->member[i].incarnation)
            continue;
        state->member[slot].state = STATE_DOWN;
        result->ring = true;
    }
    if (result->ring)
        state_settle(state, result);
}

/*
 * Its control is heard, and packets of data do not pass. Named by its incarnation: the next life is
 * judged anew.
 */
void state_apply_isolate(
    struct state *state, const struct command_isolate *sever, struct state_result *result)
{
    const uint16_t slot = state_slot(state, sever->id);
    if (slot == STATE_NO_SLOT) {
        state_refuse_unknown(result, sever->id);
        return;
    }
    struct state_member *member = &state->member[slot];
    if (member->incarnation != sever->incarnation || member->state != STATE_UP) {
        state_refuse_member(
            result, TORC_STATUS_MISMATCH, member, " has restarted since: this request is outdated");
        return;
    }
    const uint8_t flags = (uint8_t)(sever->on != 0 ? member->flags | STATE_ISOLATED
                                                   : member->flags & ~STATE_ISOLATED);
    result->ring = flags != member->flags;
    member->flags = flags;
    if (sever->on == 0)
        member->why = COMMAND_WHY_DATA;
    if (result->ring && sever->on != 0)
        state_isolate(state, slot, result);
}

void state_apply_reason(
    struct state *state, const struct command_reason *reason, struct state_result *result)
{
    const uint16_t slot = state_slot(state, reason->id);
    if (slot == STATE_NO_SLOT) {
        state_refuse_unknown(result, reason->id);
        return;
    }
    if (state->member[slot].incarnation != reason->incarnation) {
        state_refuse_member(result, TORC_STATUS_MISMATCH, &state->member[slot],
            " has restarted since: this request is outdated");
        return;
    }
    result->changed = state->member[slot].why != reason->why;
    state->member[slot].why = (uint8_t)reason->why;
}

/* ---- drain and remove ---- */

void state_apply_drain(
    struct state *state, const struct command_member *drain, struct state_result *result)
{
    uint16_t slot = state_slot(state, drain->id);
    if (slot == STATE_NO_SLOT) {
        state_refuse_unknown(result, drain->id);
        return;
    }
    struct state_member *member = &state->member[slot];
    uint8_t flags = drain->on != COMMAND_DRAIN_OFF ? member->flags | STATE_DRAINING
                                                   : member->flags & STATE_ISOLATED;
    if (drain->on == COMMAND_DRAIN_LEAVE) {
        flags |= STATE_LEAVING;
        state_refuse_member(
            result, TORC_STATUS_OK, member, " leaves once it holds no replica and is no voter");
    }
    result->changed = flags != member->flags || member->stage != COMMAND_STAGE_NONE;
    member->flags = flags;
    member->stage = COMMAND_STAGE_NONE; /* what is ordered at once counts */
}

static void remove_now(struct state *state, uint16_t slot, struct state_result *result)
{
    state->member[slot] = (struct state_member){0};
    for (uint32_t p = 0; p < state->places; p++)
        if (state->chain[p].lost == slot)
            state->chain[p].lost = STATE_NO_SLOT;
    while (state->slots > 0 && state->member[state->slots - 1].state == STATE_FREE)
        state->slots--;
    result->ring = true;
}

/* One that is up leaves once it was emptied: the plan sees to that and asks again. */
static void remove_later(struct state *state, uint16_t slot, struct state_result *result)
{
    struct state_member *member = &state->member[slot];
    uint8_t flags = STATE_DRAINING | STATE_LEAVING;
    result->changed = (member->flags & flags) != flags || member->stage != COMMAND_STAGE_NONE;
    member->flags |= flags;
    member->stage = COMMAND_STAGE_NONE;
    state_refuse_member(result, TORC_STATUS_OK, member, " leaves once it holds no replica");
}

/* Names what would be lost. */
static void remove_refused(
    const struct state *state, uint16_t slot, const char *why, struct state_result *result)
{
    struct text text;
    uint32_t shown = result->lost_count < 8 ? result->lost_count : 8;
    result->status = TORC_STATUS_MISMATCH;
    text_init(&text, result->text, sizeof result->text);
    say_name(&text, &state->member[slot]);
    text_add(&text, " alone holds partitions ");
    for (uint32_t i = 0; i < shown; i++) {
        text_add(&text, i > 0 ? ", " : "");
        text_add_number(&text, result->lost[i]);
    }
    text_add(&text, shown < result->lost_count ? ", ... (" : " (");
    text_add_number(&text, result->lost_count);
    text_add(&text, why);
}

/* Is there anybody who could take over what the slot holds? */
static bool has_heir(const struct state *state, uint16_t slot)
{
    for (uint16_t i = 0; i < state->slots; i++)
        if (i != slot && state->member[i].state == STATE_UP && state->member[i].flags == 0)
            return true;
    return false;
}

/* A ring has a member. */
static bool is_only_one(const struct state *state)
{
    unsigned members = 0;
    for (uint16_t i = 0; i < state->slots; i++)
        members += state->member[i].state != STATE_FREE;
    return members == 1;
}

void state_apply_remove(
    struct state *state, const struct command_member *gone, struct state_result *result)
{
    uint16_t slot = state_slot(state, gone->id);
    if (slot == STATE_NO_SLOT) {
        state_refuse_unknown(result, gone->id);
        result->status = TORC_STATUS_OK; /* it is gone, as asked for */
        return;
    }
    const bool up = state->member[slot].state == STATE_UP;
    result->lost_count = state_last_of(state, slot, result->lost, STATE_LOST);
    if (is_only_one(state)) {
        state_refuse_member(result, TORC_STATUS_MISMATCH, &state->member[slot],
            " is the only one: add another member first");
    } else if (state_replicas_of(state, slot) == 0) {
        remove_now(state, slot, result);
    } else if (up && (has_heir(state, slot) || result->lost_count == 0)) {
        result->lost_count = 0;
        remove_later(state, slot, result);
    } else {
        remove_refused(state, slot,
            up ? "), and no other member could take them: start or add one, or end a drain"
               : ") and is down: start it, or give them up with torc partition reset --accept-loss",
            result);
    }
}
