/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Snapshots of sessions beside entries that go on. A copy restored from the pieces must say to each
 * request what the vnode said at the freeze, and then what it said to all that came since.
 */
#include "engine/base/prng.h"
#include "tests/harness/group.h"
#include "tests/unit/engine/replication/session_fixture.h"

enum { SESSIONS = 12, WINDOW = 128, VNODES = 3, STEPS = 20000, OPENED = 1500, PIECES = 400 };

enum kind { OPEN, CLOSE, APPLY };

/* An entry, and what was said to it. */
struct step {
    enum kind kind;
    uint32_t vnode;
    struct wire_request request; /* OPEN: its number is the nonce */
    uint64_t sequence;
    uint64_t said[4];
};

struct piece {
    struct torc_cursor from;
    struct torc_frozen_piece piece;
    uint8_t out[1400];
};

struct reader {
    bool on;
    uint32_t vnode;
    uint32_t since; /* steps before the freeze */
    uint32_t capacity;
    uint32_t count, done;
    struct piece piece[PIECES];
};

struct model {
    struct session_table *live;
    void *memory;
    struct step step[STEPS];
    uint32_t steps;
    struct wire_session session[OPENED]; /* all ever opened, on any vnode */
    uint32_t on[OPENED];                 /* the vnode */
    uint64_t next[OPENED];               /* about where its client is */
    uint32_t opened;
    struct prng prng;
    struct reader reader[SESSION_FROZEN_MAX];
    uint32_t snapshots, again, parts;
};

/* Does what a step says, and remembers what was said. */
static void step_run(struct session_table *table, struct step *step)
{
    struct wire_session id = {0, 0};
    struct torc_answer answer = {0};
    struct session *session;
    memset(step->said, 0, sizeof step->said);
    switch (step->kind) {
    case OPEN:
        step->said[0] = session_open(
            table, step->vnode, 7, step->sequence, fixture_opener(step->request.number), &id);
        step->said[1] = id.number;
        break;
    case CLOSE:
        session_close(table, step->vnode, &step->request.session);
        break;
    case APPLY:
        step->said[0] = session_apply(table, step->vnode, &step->request, &session, &answer);
        if (step->said[0] == SESSION_NEW) {
            answer = (struct torc_answer){.status = (uint16_t)(step->sequence % 9),
                .version = step->sequence,
                .bytes = step->sequence % 3 == 0 ? 8 : 0,
                .result = step->sequence * UINT64_C(0x123456789abcdef)};
            session_applied(table, step->vnode, session, &step->request, &answer);
        }
        step->said[1] = answer.version;
        step->said[2] = answer.status;
        step->said[3] = answer.bytes != 0 ? answer.result : 0;
    }
    step->said[2] += session_count(table, step->vnode) << 16;
}

static struct step step_random(struct model *model)
{
    struct step step = {.vnode = prng_below(&model->prng, VNODES), .sequence = model->steps + 1};
    uint32_t dice = prng_below(&model->prng, 1000);
    uint32_t session = prng_below(&model->prng, model->opened + 1);
    if (model->opened > 30)
        session = model->opened - prng_below(&model->prng, 30); /* most of these are open */
    step.request.session = model->session[session];
    if (prng_below(&model->prng, 20) != 0)
        step.vnode = model->on[session];
    if (dice < 40 || model->opened == 0) {
        step.vnode = prng_below(&model->prng, VNODES);
        step.kind = OPEN;
        step.request.number = 1 + prng_below(&model->prng, 3 * SESSIONS);
    } else if (dice < 60) {
        step.kind = CLOSE;
    } else {
        uint64_t ahead = prng_below(&model->prng, 6);
        step.kind = APPLY;
        step.request.number = model->next[session] += ahead == 0 ? 3 : ahead % 2;
        step.request.awaited_behind = prng_below(&model->prng, WINDOW + 3);
        if (prng_below(&model->prng, 30) != 0 && step.request.awaited_behind >= step.request.number)
            step.request.awaited_behind = (uint32_t)step.request.number - 1;
    }
    return step;
}

/* Two tables say the same to every request that any client might send. */
static void check_alike(struct model *model, struct session_table *a, uint32_t a_vnode,
    struct session_table *b, uint32_t b_vnode)
{
    assert_int_equal(session_count(a, a_vnode), session_count(b, b_vnode));
    for (uint32_t i = 1; i <= model->opened; i++) {
        uint64_t last = model->next[i] + WINDOW + 1;
        for (uint64_t n = last > 3 * WINDOW ? last - 3 * WINDOW : 0; n <= last; n++) {
            struct wire_request request = fixture_request(model->session[i], n, 0);
            struct torc_answer answer[2] = {{0}};
            struct session *session;
            enum session_verdict verdict =
                session_apply(a, a_vnode, &request, &session, &answer[0]);
            assert_int_equal(verdict, session_apply(b, b_vnode, &request, &session, &answer[1]));
            assert_int_equal(answer[0].status, answer[1].status);
            assert_true(answer[0].version == answer[1].version);
            assert_int_equal(answer[0].bytes, answer[1].bytes);
            assert_true(answer[0].result == answer[1].result);
            if (verdict == SESSION_UNKNOWN)
                break;
        }
    }
    for (uint64_t nonce = 0; nonce <= 3 * SESSIONS; nonce++) {
        struct wire_session id[2] = {{0}};
        assert_int_equal(session_by_opener(a, a_vnode, fixture_opener(nonce), &id[0]),
            session_by_opener(b, b_vnode, fixture_opener(nonce), &id[1]));
        assert_memory_equal(&id[0], &id[1], sizeof id[0]);
    }
}

static void restore_all(struct reader *reader, struct session_table *copy, uint32_t vnode)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        uint32_t bytes = reader->piece[i].piece.bytes;
        uint8_t *exact = malloc(bytes + 1);
        memcpy(exact, reader->piece[i].out, bytes);
        assert_int_equal(session_restore(copy, vnode, exact, bytes), 0);
        free(exact);
    }
    assert_int_equal(session_restore_end(copy, vnode), 0);
}

static void reader_check(struct model *model, struct reader *reader)
{
    void *memory[2];
    struct session_table *then = fixture_sessions(VNODES, SESSIONS, WINDOW, &memory[0]);
    struct session_table *copy = fixture_sessions(VNODES + 1, SESSIONS, WINDOW, &memory[1]);
    for (uint32_t i = 0; i < reader->since; i++) {
        struct step step = model->step[i];
        step_run(then, &step);
    }
    restore_all(reader, copy, reader->vnode);
    check_alike(model, then, reader->vnode, copy, reader->vnode);
    for (uint32_t i = reader->since; i < model->steps; i++) {
        struct step step = model->step[i];
        if (step.vnode != reader->vnode)
            continue;
        step_run(copy, &step);
        assert_memory_equal(step.said, model->step[i].said, sizeof step.said);
    }
    check_alike(model, model->live, reader->vnode, copy, reader->vnode);
    while (!session_clear(copy, reader->vnode, 3)) {
    }
    restore_all(reader, copy, reader->vnode); /* a vnode that came again */
    check_alike(model, then, reader->vnode, copy, reader->vnode);
    session_thaw(model->live, reader->vnode);
    reader->on = false;
    model->snapshots++;
    free(memory[0]);
    free(memory[1]);
}

static void reader_read(struct model *model, struct reader *reader, struct piece *piece)
{
    assert_int_equal(session_frozen_read(model->live, reader->vnode, &piece->from, piece->out,
                         reader->capacity, &piece->piece),
        0);
    assert_true(piece->piece.bytes <= reader->capacity);
}

static void reader_again(struct model *model, struct reader *reader)
{
    uint32_t number = reader->done + prng_below(&model->prng, reader->count - reader->done);
    const struct piece *old = &reader->piece[number];
    struct piece piece = {.from = old->from};
    reader_read(model, reader, &piece);
    assert_memory_equal(&piece.piece.next, &old->piece.next, sizeof piece.piece.next);
    assert_int_equal(piece.piece.bytes, old->piece.bytes);
    assert_int_equal(piece.piece.ended, old->piece.ended);
    assert_memory_equal(piece.out, old->out, old->piece.bytes);
    model->again++;
}

static void reader_next(struct model *model, struct reader *reader)
{
    static const uint8_t whole[8];
    struct piece *piece = &reader->piece[reader->count];
    piece->from = reader->count == 0 ? (struct torc_cursor){{0}} : piece[-1].piece.next;
    model->parts += memcmp(&piece->from, whole, sizeof whole) != 0;
    reader_read(model, reader, piece);
    assert_true(++reader->count < PIECES);
    if (reader->count <= 3)
        return;
    reader->done = reader->count - 3;
    const struct torc_cursor *before = &reader->piece[reader->done].from;
    assert_int_equal(session_frozen_done(model->live, reader->vnode, before), 0);
}

static void reader_start(struct model *model, struct reader *reader)
{
    reader->vnode = prng_below(&model->prng, VNODES);
    reader->since = model->steps;
    reader->capacity = TORC_FROZEN_BYTES_MIN + prng_below(&model->prng, 200);
    reader->count = 0;
    reader->done = 0;
    int result = session_freeze(model->live, reader->vnode);
    assert_true(result == 0 || result == -TORC_EINUSE); /* the other reader has it */
    reader->on = result == 0;
}

static void step_reader(struct model *model)
{
    struct reader *reader = &model->reader[prng_below(&model->prng, SESSION_FROZEN_MAX)];
    if (!reader->on)
        reader_start(model, reader);
    else if (reader->count != 0 && prng_below(&model->prng, 3) == 0)
        reader_again(model, reader);
    else if (reader->count != 0 && reader->piece[reader->count - 1].piece.ended)
        reader_check(model, reader);
    else
        reader_next(model, reader);
}

static void a_restored_copy_says_what_was_frozen_and_goes_on_alike(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct model *model = calloc(1, sizeof *model);
        model->prng.state = seed;
        model->live = fixture_sessions(VNODES, SESSIONS, WINDOW, &model->memory);
        while (model->steps < STEPS) {
            if (model->steps > 2000 && prng_below(&model->prng, 10 * (uint32_t)seed) == 0)
                step_reader(model);
            struct step *step = &model->step[model->steps];
            *step = step_random(model);
            model->steps++;
            step_run(model->live, step);
            if (step->kind == OPEN && step->said[1] == step->sequence) {
                model->session[++model->opened] = (struct wire_session){7, step->sequence};
                model->on[model->opened] = step->vnode;
            }
        }
        assert_true(model->snapshots >= 3 && model->again >= 10 && model->parts >= 5);
        free(model->memory);
        free(model);
    }
}

/* ---- edges ---- */

/* A table whose vnode 0 has `count` sessions with as many answers as there can be. */
static struct session_table *table_full(uint32_t count, void **memory)
{
    struct session_table *table = fixture_sessions(2, SESSIONS, WINDOW, memory);
    for (uint32_t i = 1; i <= count; i++) {
        struct wire_session id = fixture_open(table, i);
        struct torc_answer answer;
        for (uint64_t n = 1; n <= WINDOW; n++)
            assert_int_equal(fixture_apply(table, id, n, (uint32_t)n - 1, &answer), SESSION_NEW);
    }
    return table;
}

/* All of vnode 0, as one run of records. */
static uint32_t records_of(struct session_table *table, uint8_t *out, uint32_t capacity)
{
    struct torc_frozen_piece piece = {.bytes = 0};
    uint32_t bytes = 0;
    assert_int_equal(session_freeze(table, 0), 0);
    while (!piece.ended) {
        struct torc_cursor from = piece.next;
        assert_int_equal(
            session_frozen_read(table, 0, &from, out + bytes, capacity - bytes, &piece), 0);
        bytes += piece.bytes;
    }
    session_thaw(table, 0);
    return bytes;
}

static void three_vnodes_at_a_time_and_each_once(void **state)
{
    (void)state;
    void *memory;
    struct session_table *table = fixture_sessions(4, SESSIONS, WINDOW, &memory);
    assert_int_equal(session_freeze(table, 1), 0);
    assert_int_equal(session_freeze(table, 1), -TORC_EINUSE);
    assert_int_equal(session_freeze(table, 3), 0);
    assert_int_equal(session_freeze(table, 0), 0);
    assert_int_equal(session_freeze(table, 2), -TORC_EAGAIN);
    session_thaw(table, 1);
    session_thaw(table, 1);
    assert_int_equal(session_freeze(table, 2), 0);
    free(memory);
}

static void a_place_that_is_none_is_refused(void **state)
{
    (void)state;
    void *memory;
    struct session_table *table = table_full(3, &memory);
    struct torc_frozen_piece piece;
    uint8_t out[TORC_FROZEN_BYTES_MIN];
    struct torc_cursor at = {{0}};
    assert_int_equal(session_frozen_read(table, 0, &at, out, sizeof out, &piece), -TORC_EINVAL);
    assert_int_equal(session_frozen_done(table, 0, &at), -TORC_EINVAL);
    assert_int_equal(session_freeze(table, 0), 0);
    assert_int_equal(session_frozen_read(table, 0, &at, out, sizeof out - 1, &piece), -TORC_EINVAL);
    struct prng prng = {5};
    uint32_t taken = 0;
    for (int i = 0; i < 20000; i++) {
        for (uint32_t b = 0; b < sizeof at.byte; b++)
            at.byte[b] = (uint8_t)(prng_next(&prng) >> 17);
        uint32_t index = prng_below(&prng, SESSIONS + 2);
        memcpy(&at.byte[8], &index, prng_below(&prng, 5));
        memset(&at.byte[1], 0, prng_below(&prng, 8));
        int result = session_frozen_read(table, 0, &at, out, sizeof out, &piece);
        assert_true(result == 0 || result == -TORC_EINVAL);
        taken += result == 0;
    }
    assert_true(taken > 100 && taken < 19900);
    struct torc_cursor second = {{0}};
    second.byte[8] = 2;
    assert_int_equal(session_frozen_done(table, 0, &second), 0);
    assert_int_equal(
        session_frozen_read(table, 0, &(struct torc_cursor){{0}}, out, sizeof out, &piece),
        -TORC_EINVAL);
    assert_int_equal(session_frozen_read(table, 0, &second, out, sizeof out, &piece), 0);
    free(memory);
}

/* Whatever is in the records: an error or not, never an assertion, and a table that can be cleared
 * and used. */
static void records_with_any_bytes_do_no_harm(void **state)
{
    (void)state;
    void *memory[2];
    struct session_table *from = table_full(5, &memory[0]);
    struct session_table *to = fixture_sessions(2, SESSIONS, WINDOW, &memory[1]);
    static uint8_t good[1 << 16];
    uint32_t bytes = records_of(from, good, sizeof good);
    struct prng prng = {9};
    uint32_t refused = 0;
    for (int i = 0; i < 4000; i++) {
        uint32_t cut = prng_below(&prng, 4) == 0 ? prng_below(&prng, bytes) : bytes;
        uint8_t *bad = malloc(cut + 1);
        memcpy(bad, good, cut);
        for (uint32_t n = prng_below(&prng, 4); n != 0 && cut != 0; n--)
            bad[prng_below(&prng, prng_below(&prng, 2) ? cut : (cut < 56 ? cut : 56))] ^=
                (uint8_t)(1u << prng_below(&prng, 8));
        int result = session_restore(to, 1, bad, cut);
        assert_true(result == 0 || result == -TORC_EINVAL || result == -TORC_ENOMEM);
        if (result != 0 || session_restore_end(to, 1) != 0)
            refused++;
        while (!session_clear(to, 1, 2)) {
        }
        assert_int_equal(session_count(to, 1), 0);
        free(bad);
    }
    assert_true(refused > 1000);
    assert_int_equal(session_restore(to, 0, good, bytes), 0);
    assert_int_equal(session_restore_end(to, 0), 0);
    assert_int_equal(session_restore(to, 0, good, bytes), -TORC_EINVAL); /* each once */
    free(memory[0]);
    free(memory[1]);
}

static void as_many_sessions_as_a_table_has_and_no_more(void **state)
{
    (void)state;
    void *memory[2];
    struct session_table *from = table_full(SESSIONS, &memory[0]);
    struct session_table *to = fixture_sessions(1, SESSIONS - 1, WINDOW, &memory[1]);
    static uint8_t records[1 << 16];
    uint32_t bytes = records_of(from, records, sizeof records);
    assert_int_equal(session_restore(to, 0, records, bytes), -TORC_ENOMEM);
    while (!session_clear(to, 0, 1)) {
    }
    struct wire_session last = {.epoch = 1, .number = SESSIONS};
    session_close(from, 0, &last);
    bytes = records_of(from, records, sizeof records);
    assert_int_equal(session_restore(to, 0, records, bytes), 0);
    assert_int_equal(session_restore_end(to, 0), 0);
    struct wire_session id;
    assert_int_equal(
        session_open(to, 0, 1, 99, fixture_opener(99), &id), TORC_STATUS_SESSIONS_FULL);
    assert_int_equal(
        session_open(to, 0, 1, 99, fixture_opener(3), &id), TORC_STATUS_OK); /* it is open */
    assert_true(id.number == 3);
    free(memory[0]);
    free(memory[1]);
}

/* As disk format 1 had a session: who opened it was not written down. */
struct former {
    uint64_t epoch, number, nonce, lowest, highest;
    uint16_t answers, more;
    uint64_t answer[2][2]; /* number and status, version */
} __attribute__((packed));

static void a_session_of_disk_format_1_is_nobodys_and_ends_first(void **state)
{
    (void)state;
    void *memory;
    struct session_table *table = fixture_sessions(1, SESSIONS, WINDOW, &memory);
    const struct former former = {.epoch = 1,
        .number = 5,
        .nonce = 77,
        .lowest = 3,
        .highest = 4,
        .answers = 2,
        .answer = {{3 << 16 | TORC_STATUS_OK, 30}, {4 << 16 | TORC_STATUS_NOT_FOUND, 0}}};
    const struct wire_session id = {1, 5};
    const uint8_t *records = (const uint8_t *)&former;
    session_clock(table, 1000);
    assert_int_equal(session_restore_former(table, 0, records, sizeof former - 1), -TORC_EINVAL);
    assert_int_equal(session_restore_former(table, 0, records, sizeof former), 0);
    assert_int_equal(session_restore_end(table, 0), 0);
    (void)fixture_open(table, 6);
    assert_int_equal(fixture_ask(table, id, 4, 1), SESSION_UNKNOWN);
    /* an entry that was in the log already still has its first answer */
    struct torc_answer answer;
    assert_int_equal(fixture_apply(table, id, 3, 0, &answer), SESSION_ANSWERED);
    assert_int_equal(answer.version, 30);
    assert_int_equal(fixture_apply(table, id, 4, 1, &answer), SESSION_ANSWERED);
    assert_int_equal(answer.status, TORC_STATUS_NOT_FOUND);
    struct wire_session idle;
    assert_true(session_idle(table, 0, 1, &idle));
    assert_memory_equal(&idle, &id, sizeof id);
    assert_false(session_idle(table, 0, 1, &idle));
    free(memory);
}

/* A service may answer a write with OK and no version: that is an answer, too. */
static void an_answer_without_a_version_is_not_forgotten(void **state)
{
    (void)state;
    void *memory[2];
    struct session_table *from = fixture_sessions(1, SESSIONS, WINDOW, &memory[0]);
    struct session_table *to = fixture_sessions(1, SESSIONS, WINDOW, &memory[1]);
    const struct wire_session id = fixture_open(from, 1);
    const struct wire_request request = fixture_request(id, 2, 1);
    struct torc_answer given = {.status = TORC_STATUS_OK};
    struct torc_answer answer;
    struct session *session;
    uint8_t records[TORC_FROZEN_BYTES_MIN];
    assert_int_equal(session_apply(from, 0, &request, &session, &answer), SESSION_NEW);
    session_applied(from, 0, session, &request, &given);
    assert_int_equal(session_restore(to, 0, records, records_of(from, records, sizeof records)), 0);
    assert_int_equal(fixture_ask(to, id, 2, 1), SESSION_ANSWERED);
    assert_int_equal(fixture_ask(to, id, 1, 0), SESSION_NEW);
    free(memory[0]);
    free(memory[1]);
}

TEST_GROUP(session_snapshot)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_restored_copy_says_what_was_frozen_and_goes_on_alike),
        cmocka_unit_test(three_vnodes_at_a_time_and_each_once),
        cmocka_unit_test(a_place_that_is_none_is_refused),
        cmocka_unit_test(records_with_any_bytes_do_no_harm),
        cmocka_unit_test(as_many_sessions_as_a_table_has_and_no_more),
        cmocka_unit_test(a_session_of_disk_format_1_is_nobodys_and_ends_first),
        cmocka_unit_test(an_answer_without_a_version_is_not_forgotten),
    };
    return GROUP_RUN(tests);
}
