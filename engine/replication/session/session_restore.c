/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Restores a vnode's sessions from the records of a snapshot, and clears them. The records come
 * from another node or a disk, so each field is checked.
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/replication/session/session_record.h"

static bool session_record_is_sane(
    const struct session_table *table, const struct session_record *record)
{
    const uint64_t behind = record->applied >> 48, highest = session_span_highest(record->applied);
    if (record->number == 0 || record->more > 1 || (record->account | record->reserved) != 0 ||
        record->results > record->answers)
        return false;
    if (record->applied == 0)
        return record->answers == 0 && record->first == 0 && record->more == 0;
    return behind < highest && behind < table->window && record->first <= behind &&
           record->answers <= record->first + 1u &&
           (record->more != 0) == (record->answers <= record->first);
}

/* Begins the record's session, or checks that the record continues the current one. */
static int session_restore_head(
    struct session_table *table, uint32_t vnode, const struct session_record *record)
{
    struct session_moving *moving = &table->moving[vnode];
    const struct wire_session id = {.epoch = record->epoch, .number = record->number};
    const struct session_opener opener = {
        .life = record->life, .nonce = record->nonce, .account = wire_session_account(&id)};
    struct wire_session other;
    if (moving->filling != 0) {
        const struct session_kept kept = session_live(table, vnode, moving->filling - 1);
        const bool is_same = kept.epoch == record->epoch && kept.number == record->number &&
                             kept.life == record->life && kept.nonce == record->nonce &&
                             kept.applied == record->applied;

        return is_same && record->answers != 0 ? 0 : -TORC_EINVAL;
    }
    if (session_look_up(table, vnode, &id) != NULL ||
        session_by_opener(table, vnode, opener, &other))
        return -TORC_EINVAL;
    if (session_count(table, vnode) == table->sessions)
        return -TORC_ENOMEM;
    struct session *session = session_make(table, vnode, &id, opener);
    if (record->applied >> 48 != 0 && !session_borrow(table, vnode, session, SESSION_AT_APPLY))
        return -TORC_ENOMEM;
    session->applied = record->applied;
    moving->filling = 1 + session_index(table, session);
    moving->filled = record->applied != 0 ? session_span_lowest(record->applied) - 1 : 0;
    return 0;
}

/* Takes the answer to a number, which is a later one than those before. */
static int session_restore_answer(struct session_table *table, uint32_t vnode, uint64_t number,
    const struct session_slot *slot, uint64_t highest)
{
    struct session_moving *moving = &table->moving[vnode];
    if (number <= moving->filled || number > highest)
        return -TORC_EINVAL;
    struct session *session = session_of_index(table, vnode, moving->filling - 1);
    *session_answer_slot(table, session, number) = *slot;
    if (number == highest)
        session->answer = slot->answer;
    moving->filled = number;
    return 0;
}

static int session_restore_answers(struct session_table *table, uint32_t vnode,
    const struct session_record *record, const uint8_t *answers)
{
    const uint64_t highest = session_span_highest(record->applied);
    const uint8_t *results = answers + record->answers * sizeof(uint64_t);
    uint32_t taken = 0;
    int result = 0;
    for (uint32_t i = 0; i < record->answers && result == 0; i++) {
        struct session_slot slot = {0};
        uint64_t word;
        memcpy(&word, answers + i * sizeof word, sizeof word);
        if (word == 0)
            continue;
        if (word >> SESSION_STATUS == SESSION_ANSWER_OK_0)
            word &= SESSION_HAS_RESULT | SESSION_NUMBER_MAX;
        slot.answer = word + (UINT64_C(1) << SESSION_STATUS);
        if ((word & SESSION_HAS_RESULT) != 0) {
            if (taken == record->results)
                return -TORC_EINVAL;
            memcpy(&slot.result, results + taken * sizeof slot.result, sizeof slot.result);
            taken++;
        }
        result = session_restore_answer(table, vnode, highest - record->first + i, &slot, highest);
    }
    if (taken != record->results)
        result = -TORC_EINVAL;
    if (record->more == 0)
        table->moving[vnode].filling = 0;
    return result;
}

int session_restore(
    struct session_table *table, uint32_t vnode, const uint8_t *records, uint32_t bytes)
{
    struct session_record record;
    int result = 0;
    while (result == 0 && bytes != 0) {
        if (bytes < sizeof record)
            return -TORC_EINVAL;
        memcpy(&record, records, sizeof record);
        uint32_t answers = ((uint32_t)record.answers + record.results) * (uint32_t)sizeof(uint64_t);
        if (bytes - sizeof record < answers || !session_record_is_sane(table, &record))
            return -TORC_EINVAL;
        result = session_restore_head(table, vnode, &record);
        if (result == 0)
            result = session_restore_answers(table, vnode, &record, records + sizeof record);
        records += sizeof record + answers;
        bytes -= (uint32_t)sizeof record + answers;
    }
    return result;
}

/* ---- records of disk format 1 ---- */

/* Converts a record of disk format 1. False: its fields contradict each other. */
static bool session_former_read(const struct session_table *table,
    const struct session_former *former, struct session_record *record)
{
    const bool unused = former->highest == 0;
    if (former->number == 0 || former->more > 1 || former->lowest == 0 ||
        former->highest > SESSION_NUMBER_MAX)
        return false;
    if (unused
            ? former->lowest != 1 || former->answers != 0 || former->more != 0
            : former->lowest > former->highest || former->highest - former->lowest >= table->window)
        return false;
    *record = (struct session_record){.epoch = former->epoch,
        .number = former->number,
        .nonce = former->nonce,
        .applied = unused ? 0 : session_span(former->lowest, former->highest),
        .answers = former->answers,
        .more = former->more};
    return true;
}

int session_restore_former(
    struct session_table *table, uint32_t vnode, const uint8_t *records, uint32_t bytes)
{
    struct session_former former;
    struct session_record record;
    struct session_former_answer answer;
    int result = 0;
    while (result == 0 && bytes != 0) {
        if (bytes < sizeof former)
            return -TORC_EINVAL;
        memcpy(&former, records, sizeof former);
        records += sizeof former;
        bytes -= (uint32_t)sizeof former;
        if (bytes < former.answers * sizeof answer || !session_former_read(table, &former, &record))
            return -TORC_EINVAL;
        result = session_restore_head(table, vnode, &record);
        for (uint32_t i = 0; i < former.answers && result == 0; i++, records += sizeof answer) {
            memcpy(&answer, records, sizeof answer);
            const uint64_t status = answer.number_status & UINT16_MAX;
            const struct session_slot slot = {
                .answer = (status + 1) << SESSION_STATUS | (answer.version & SESSION_NUMBER_MAX)};
            result = session_restore_answer(table, vnode, answer.number_status >> 16, &slot,
                session_span_highest(record.applied));
        }
        bytes -= former.answers * (uint32_t)sizeof answer;
        if (former.more == 0)
            table->moving[vnode].filling = 0;
    }
    return result;
}

int session_restore_end(struct session_table *table, uint32_t vnode)
{
    return table->moving[vnode].filling == 0 ? 0 : -TORC_EINVAL;
}

/* ---- clearing ---- */

bool session_clear(struct session_table *table, uint32_t vnode, uint32_t budget)
{
    struct session_moving *moving = &table->moving[vnode];
    moving->filling = 0;
    for (; session_count(table, vnode) != 0; budget--) {
        if (budget == 0)
            return false;
        TORC_ASSERT(moving->cleared < table->sessions); /* for some are open */
        const struct session_kept session = session_live(table, vnode, moving->cleared);
        struct wire_session id = {.epoch = session.epoch, .number = session.number};
        if (session.number != 0)
            session_close(table, vnode, &id);
        moving->cleared++;
    }
    moving->cleared = 0;
    return true;
}
