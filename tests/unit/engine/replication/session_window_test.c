/* SPDX-License-Identifier: BSD-3-Clause
 *
 * More sessions than windows. A head and another member hold different windows, and must give the
 * same verdicts and answers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/prng.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/replication/session_fixture.h"

#define SESSIONS 12u
#define WINDOW   8u

static struct torc_answer ignored;

static struct session_table *new_table(uint32_t windows, struct wire_session *id, void **memory)
{
    struct session_table *table =
        fixture_sessions_of((struct session_shape){1, SESSIONS, windows, WINDOW}, memory);
    for (uint32_t i = 0; i < SESSIONS; i++) {
        const struct session_opener opener = {.life = FIXTURE_LIFE, .nonce = i, .limit = SESSIONS};
        assert_int_equal(session_open(table, 0, 1, 1 + i, opener, &id[i]), TORC_STATUS_OK);
    }
    return table;
}

static void the_entry_decides_how_many_sessions_there_may_be(void **state)
{
    (void)state;
    void *memory;
    struct wire_session id;
    struct session_table *table = fixture_sessions_of((struct session_shape){1, 9, 2, 4}, &memory);
    fixture_open(table, 1);
    fixture_open(table, 2);
    struct session_opener opener = fixture_opener(3);
    assert_int_equal(session_open(table, 0, 1, 3, opener, &id), TORC_STATUS_SESSIONS_FULL);
    opener.limit = 3;
    assert_int_equal(session_open(table, 0, 1, 4, opener, &id), TORC_STATUS_OK);
    opener.nonce++;
    assert_int_equal(session_open(table, 0, 1, 5, opener, &id), TORC_STATUS_SESSIONS_FULL);
    free(memory);
}

static void the_oldest_request_needs_no_window(void **state)
{
    (void)state;
    void *memory;
    struct wire_session id[SESSIONS];
    struct session_table *table = new_table(1, id, &memory);
    assert_int_equal(fixture_append(table, id[0], 1, 0), SESSION_NEW);
    assert_int_equal(fixture_append(table, id[0], 2, 1), SESSION_NEW);
    assert_int_equal(fixture_append(table, id[1], 1, 0), SESSION_NEW);
    assert_int_equal(fixture_append(table, id[1], 2, 1), SESSION_NO_WINDOW);
    assert_int_equal(fixture_apply(table, id[0], 1, 0, &ignored), SESSION_NEW);
    assert_int_equal(fixture_apply(table, id[0], 2, 1, &ignored), SESSION_NEW);
    assert_int_equal(fixture_apply(table, id[1], 1, 0, &ignored), SESSION_NEW);
    assert_int_equal(fixture_append(table, id[1], 2, 1), SESSION_NO_WINDOW);
    assert_int_equal(fixture_append(table, id[1], 2, 0), SESSION_NEW);
    /* The first client awaits one answer only, so its window is free once that is applied. */
    assert_int_equal(fixture_append(table, id[0], 3, 0), SESSION_NEW);
    assert_int_equal(fixture_append(table, id[1], 3, 1), SESSION_NO_WINDOW);
    assert_int_equal(fixture_apply(table, id[0], 3, 0, &ignored), SESSION_NEW);
    assert_int_equal(fixture_append(table, id[1], 3, 1), SESSION_NEW);
    assert_int_equal(fixture_ask(table, id[0], 3, 0), SESSION_ANSWERED);
    free(memory);
}

static void a_deferred_request_is_appended_again(void **state)
{
    (void)state;
    void *memory;
    struct wire_session id[SESSIONS];
    struct session *session;
    struct session_table *table = new_table(1, id, &memory);
    const struct wire_request first = fixture_request(id[0], 1, 0);
    assert_int_equal(fixture_append(table, id[0], 1, 0), SESSION_NEW);
    assert_int_equal(session_apply(table, 0, &first, &session, &ignored), SESSION_NEW);
    session_deferred(table, session, 1);
    assert_int_equal(fixture_append(table, id[0], 2, 1), SESSION_NEW); /* borrows the window */
    assert_int_equal(fixture_append(table, id[0], 1, 0), SESSION_NEW);
    assert_int_equal(fixture_ask(table, id[0], 1, 0), SESSION_IN_FLIGHT);
    free(memory);
}

static void the_mark_of_a_deferred_request_fits_no_other(void **state)
{
    (void)state;
    void *memory;
    struct wire_session id[SESSIONS];
    struct session *session;
    struct session_table *table = new_table(1, id, &memory);
    for (uint64_t number = 1; number <= 4; number++) { /* the client gives each of them up */
        const struct wire_request request = fixture_request(id[0], number, 0);
        assert_int_equal(fixture_append(table, id[0], number, 0), SESSION_NEW);
        assert_int_equal(fixture_ask(table, id[0], number, 0), SESSION_IN_FLIGHT);
        assert_int_equal(session_apply(table, 0, &request, &session, &ignored), SESSION_NEW);
        session_deferred(table, session, number);
    }
    free(memory);
}

/* ---- against a model that has a place for each answer ---- */

#define STEPS 20000u

struct model {
    struct session_table *table[2]; /* the head's, and another member's */
    struct wire_session id[SESSIONS];
    uint64_t lowest[SESSIONS], highest[SESSIONS], next[SESSIONS];
    uint64_t *result; /* by session and number; 0: not applied */
    unsigned deferred, repeated;
};

static enum session_verdict model_verdict(
    const struct model *model, unsigned s, const struct wire_request *request)
{
    unsigned others = 0;
    for (unsigned i = 0; i < SESSIONS; i++)
        others += i != s && model->lowest[i] != model->highest[i];
    if (request->number < model->lowest[s])
        return SESSION_STALE;
    if (model->result[(size_t)s * STEPS + request->number] != 0)
        return SESSION_ANSWERED;
    return request->awaited_behind != 0 && others == 2 ? SESSION_NO_WINDOW : SESSION_NEW;
}

static void model_apply(
    struct model *model, unsigned s, const struct wire_request *request, uint64_t result)
{
    const enum session_verdict wanted = model_verdict(model, s, request);
    uint64_t *kept = &model->result[(size_t)s * STEPS + request->number];
    for (unsigned i = 0; i < 2; i++) {
        struct session *session;
        struct torc_answer answer = {.version = result, .bytes = 8, .result = result};
        assert_int_equal(session_apply(model->table[i], 0, request, &session, &answer), wanted);
        if (wanted == SESSION_NEW)
            session_applied(model->table[i], 0, session, request, &answer);
        if (wanted == SESSION_NO_WINDOW)
            session_deferred(model->table[i], session, request->number);
        if (wanted == SESSION_ANSWERED)
            assert_true(answer.version == *kept && answer.result == *kept);
    }
    model->deferred += wanted == SESSION_NO_WINDOW;
    model->repeated += wanted == SESSION_ANSWERED;
    if (wanted != SESSION_NEW)
        return;
    *kept = result;
    if (request->number > model->highest[s])
        model->highest[s] = request->number;
    if (request->number - request->awaited_behind > model->lowest[s])
        model->lowest[s] = request->number - request->awaited_behind;
}

/* Replaces the other member by one that has joined. */
static void model_copy(struct model *model, void **memory)
{
    uint8_t records[TORC_FROZEN_BYTES_MIN];
    struct torc_frozen_piece piece = {0};
    free(*memory);
    model->table[1] = fixture_sessions_of((struct session_shape){1, SESSIONS, 2, WINDOW}, memory);
    assert_int_equal(session_freeze(model->table[0], 0), 0);
    while (!piece.ended) {
        const struct torc_cursor from = piece.next;
        assert_int_equal(
            session_frozen_read(model->table[0], 0, &from, records, sizeof records, &piece), 0);
        assert_int_equal(session_restore(model->table[1], 0, records, piece.bytes), 0);
    }
    session_thaw(model->table[0], 0);
}

static void members_with_different_windows_decide_alike(void **state)
{
    (void)state;
    void *memory[2];
    struct prng prng = {1};
    struct model model = {.result = calloc((size_t)SESSIONS * STEPS, sizeof(uint64_t))};
    model.table[0] = new_table(2, model.id, &memory[0]);
    model.table[1] = new_table(2, model.id, &memory[1]);
    for (uint64_t step = 1; step < STEPS; step++) {
        const unsigned s = prng_below(&prng, SESSIONS);
        const uint64_t back = prng_below(&prng, 3) == 0 ? prng_below(&prng, 3) : 3;
        const uint64_t number =
            back < 3 && model.next[s] > back ? model.next[s] - back : ++model.next[s];
        const uint32_t behind = prng_below(&prng, 3) == 0 ? prng_below(&prng, WINDOW) : 0;
        const struct wire_request request =
            fixture_request(model.id[s], number, behind < number ? behind : 0);
        /* The head borrows for its log. After a failover, that has other entries, too. */
        if (prng_below(&prng, 2) == 0)
            (void)fixture_append(model.table[0], model.id[s], number, request.awaited_behind);
        if (prng_below(&prng, 8) != 0)
            model_apply(&model, s, &request, step);
        if (prng_below(&prng, 200) == 0)
            model_copy(&model, &memory[1]);
    }
    assert_true(model.deferred > 100 && model.repeated > 100);
    free(model.result);
    free(memory[0]);
    free(memory[1]);
}

TEST_GROUP(session_window)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_entry_decides_how_many_sessions_there_may_be),
        cmocka_unit_test(the_oldest_request_needs_no_window),
        cmocka_unit_test(a_deferred_request_is_appended_again),
        cmocka_unit_test(the_mark_of_a_deferred_request_fits_no_other),
        cmocka_unit_test(members_with_different_windows_decide_alike),
    };
    return GROUP_RUN(tests);
}
