/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker's log on disk under vnodes that are played: it stays within its budget whatever clients
 * write, and what is written to make room is in proportion to that.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/storage/journal.h"
#include "tests/harness/group.h"

#define CLEAN_VNODES  16u
#define CLEAN_SEGMENT (1u << 20)
#define CLEAN_BUDGET  (16u * CLEAN_SEGMENT)
#define CLEAN_PIECE   16384u
#define CLEAN_ENTRY   4096u

struct clean {
    struct journal *journal;
    void *memory;
    uint32_t size; /* of each vnode's state */
    uint64_t entries, saved;
    uint64_t max; /* bytes that the log ever took */
    uint32_t turn;
    uint64_t disk; /* bytes that it holds; 0: enough */
};

static void clean_begin(struct clean *clean, uint32_t live, uint32_t segment, uint32_t snapshots)
{
    const struct journal_config config = {
        .writer = {.stream = 1, .buffers = 4, .batch_bytes = 65536, .segment_bytes = segment},
        .stream_bytes = CLEAN_BUDGET,
        .snapshots = snapshots,
        .vnodes = CLEAN_VNODES};
    struct arena arena;
    arena_init(&arena, NULL, 0);
    (void)journal_create(&arena, &config);
    const size_t bytes = (arena.used + ARENA_ALIGN - 1) & ~(ARENA_ALIGN - 1);
    *clean =
        (struct clean){.memory = aligned_alloc(ARENA_ALIGN, bytes), .size = live / CLEAN_VNODES};
    memset(clean->memory, 0, bytes);
    arena_init(&arena, clean->memory, bytes);
    clean->journal = journal_create(&arena, &config);
}

/* The disk does all that it is asked for, and says what it has left. */
static void clean_sync(struct clean *clean)
{
    struct torc_disk_request request[4];
    uint32_t count, vnode;
    uint64_t number;
    (void)disk_writer_close(clean->journal->writer);
    while ((count = journal_requests(clean->journal, request, 4)) > 0) {
        for (uint32_t i = 0; i < count; i++) {
            const struct torc_disk_completion done = {.what = request[i].what,
                .stream = request[i].stream,
                .segment = request[i].segment,
                .batch = request[i].batch};
            assert_true(journal_complete(clean->journal, &done));
        }
    }
    while (journal_synced(clean->journal, &vnode, &number))
        ;
    const uint64_t bytes = clean->journal->segments * clean->journal->config.writer.segment_bytes;
    if (bytes > clean->max)
        clean->max = bytes;
    if (clean->disk != 0)
        clean->journal->free_bytes = clean->disk > bytes ? clean->disk - bytes : 0;
}

static void clean_add(struct clean *clean, uint32_t vnode, enum journal_kind kind, uint32_t bytes)
{
    const struct wire_frame of = {.partition = (uint16_t)vnode};
    struct journal_head *head = journal_add(clean->journal, vnode, kind, &of, bytes);
    if (head == NULL) {
        clean_sync(clean);
        head = journal_add(clean->journal, vnode, kind, &of, bytes);
    }
    assert_non_null(head);
    memset(head + 1, 7, bytes - sizeof *head);
}

static void clean_save(struct clean *clean, uint32_t vnode)
{
    journal_snapshot_begins(clean->journal, vnode);
    clean_add(clean, vnode, JOURNAL_BEGIN, sizeof(struct journal_begin));
    for (uint32_t at = 0; at < clean->size; at += CLEAN_PIECE)
        clean_add(clean, vnode, JOURNAL_PIECE, CLEAN_PIECE);
    clean_add(clean, vnode, JOURNAL_WHOLE, sizeof(struct journal_head));
    clean_sync(clean);
    journal_snapshot_whole(clean->journal, vnode);
    clean->saved += clean->size;
}

/* A loop of the worker: whatever there is to be written anew. Was there something? */
static bool clean_step(struct clean *clean)
{
    const uint32_t vnode = journal_oldest(clean->journal);
    if (vnode != UINT32_MAX)
        clean_save(clean, vnode);
    clean_sync(clean);
    journal_tidy(clean->journal);
    clean_sync(clean);
    return vnode != UINT32_MAX;
}

/* Clients write so much, to all vnodes in turn, some of them more often. */
static void clean_write(struct clean *clean, uint64_t bytes)
{
    for (uint64_t end = clean->entries + bytes; clean->entries < end;
         clean->entries += CLEAN_ENTRY) {
        for (uint32_t waits = 0; journal_full(clean->journal); waits++) {
            assert_true(waits < 10 * CLEAN_VNODES);
            (void)clean_step(clean);
        }
        const uint32_t turn = clean->turn++;
        clean_add(clean, turn % 3 == 0 ? turn / 3 % CLEAN_VNODES : turn % 2, JOURNAL_ENTRY,
            CLEAN_ENTRY - 256);
        if (turn % 8 == 0)
            (void)clean_step(clean);
    }
}

static void clean_fill(struct clean *clean)
{
    for (uint32_t i = 0; i < CLEAN_VNODES; i++)
        clean_save(clean, i);
    clean->saved = 0;
}

static void nothing_is_written_where_nobody_writes(void **state)
{
    (void)state;
    for (uint32_t sixteenths = 1; sixteenths <= 14; sixteenths++) {
        struct clean clean;
        uint32_t steps = 0;
        clean_begin(&clean, sixteenths * CLEAN_SEGMENT, CLEAN_SEGMENT, 1);
        clean_fill(&clean);
        clean_write(&clean, 6 * CLEAN_SEGMENT);
        while (clean_step(&clean))
            assert_true(steps++ < 2 * CLEAN_VNODES);
        free(clean.memory);
    }
}

static void room_is_made(uint32_t sixteenths, uint32_t segment)
{
    struct clean clean;
    clean_begin(&clean, sixteenths * CLEAN_SEGMENT, segment, 1);
    clean_fill(&clean);
    clean_write(&clean, 5 * CLEAN_BUDGET);
    assert_true(clean.saved <= 4 * clean.entries);
    assert_true(clean.max <= (sixteenths <= 8 ? CLEAN_BUDGET : 2 * CLEAN_BUDGET));
    free(clean.memory);
}

static void what_makes_room_is_in_proportion(void **state)
{
    (void)state;
    for (uint32_t sixteenths = 2; sixteenths <= 14; sixteenths += 3)
        for (uint32_t segment = CLEAN_SEGMENT / 4; segment <= 2 * CLEAN_SEGMENT; segment *= 2)
            room_is_made(sixteenths, segment);
}

static void an_automatic_budget_follows_the_data(void **state)
{
    (void)state;
    for (uint32_t live = 4u << 20; live <= 40u << 20; live *= 10) {
        struct clean clean;
        clean_begin(&clean, live, live / 16, 1);
        clean.journal->config.stream_bytes = JOURNAL_BUDGET_AUTO;
        clean_fill(&clean);
        clean_write(&clean, UINT64_C(4) * live);
        assert_in_range(clean.max, 2 * live, live / 10 * 26);
        assert_in_range(clean.saved, 1, 2 * clean.entries);
        free(clean.memory);
    }
}

/* Clients add so many bytes of new keys. */
static void clean_grow(struct clean *clean, uint32_t bytes)
{
    for (uint32_t added = 0; added < bytes; added += CLEAN_VNODES * CLEAN_ENTRY) {
        clean->size += CLEAN_ENTRY;
        clean->journal->data = (uint64_t)clean->size * CLEAN_VNODES;
        clean_write(clean, CLEAN_VNODES * CLEAN_ENTRY);
    }
}

/* The second disk has the least space that the manual allows. */
static void a_fill_is_compacted_only_if_its_disk_is_small(void **state)
{
    (void)state;
    const uint32_t data = 32 * CLEAN_SEGMENT;
    for (int is_small = 0; is_small < 2; is_small++) {
        struct clean clean;
        clean_begin(&clean, 0, CLEAN_SEGMENT, 1);
        clean.journal->config.stream_bytes = JOURNAL_BUDGET_AUTO;
        clean.disk = is_small ? 2 * data + 3 * CLEAN_SEGMENT : 5 * data;
        clean_fill(&clean);
        clean_grow(&clean, data);
        assert_int_equal(clean.saved > 0, is_small);
        clean_write(&clean, 2 * (uint64_t)data);
        assert_in_range(clean.max, data, is_small ? clean.disk : data / 10 * 26);
        assert_false(journal_no_space(clean.journal));
        free(clean.memory);
    }
}

/* The budget is far more than the table of segments can hold. */
static void a_huge_budget_leaves_segments_to_spare(void **state)
{
    (void)state;
    const uint32_t segment = 65536 + TORC_DISK_BLOCK;
    struct clean clean;
    clean_begin(&clean, CLEAN_SEGMENT, segment, 1);
    clean.journal->config.stream_bytes = UINT64_C(64) << 40;
    clean_fill(&clean);
    clean_write(&clean, (uint64_t)JOURNAL_BUDGET_MAX * segment);
    assert_in_range(clean.max / segment, JOURNAL_BUDGET_MAX / 2, JOURNAL_BUDGET_MAX * 3 / 4);
    free(clean.memory);
}

/* Snapshots of a vnode that are whole in segments that are there. */
static uint32_t clean_kept(const struct clean *clean, uint32_t vnode)
{
    const struct journal *journal = clean->journal;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < JOURNAL_SNAPSHOTS_MAX; i++)
        kept += journal->vnode[vnode].base[i] != JOURNAL_NOTHING &&
                journal->vnode[vnode].base[i] >= journal->segment[0].first_batch;
    return kept;
}

static void as_many_snapshots_stay_as_are_wanted(void **state)
{
    (void)state;
    for (uint32_t snapshots = 1; snapshots <= 6; snapshots++) {
        struct clean clean;
        clean_begin(&clean, CLEAN_SEGMENT / 4, CLEAN_SEGMENT / 4, snapshots);
        clean_fill(&clean);
        clean_write(&clean, 4 * CLEAN_BUDGET);
        for (uint32_t turn = 0; turn < 100; turn++) {
            clean_write(&clean, CLEAN_BUDGET / 50);
            for (uint32_t i = 0; i < CLEAN_VNODES; i++)
                assert_true(clean_kept(&clean, i) >= snapshots);
        }
        assert_true(clean.max <= CLEAN_BUDGET && clean.saved <= 4 * clean.entries);
        free(clean.memory);
    }
}

/* A reserve stays, whatever clients want; where it wins nothing they hear that there is no space.
 */
static void a_disk_with_less_keeps_a_reserve(void **state)
{
    (void)state;
    for (uint32_t sixteenths = 1; sixteenths <= 5; sixteenths++) {
        struct clean clean;
        clean_begin(&clean, sixteenths * CLEAN_SEGMENT, CLEAN_SEGMENT, 1);
        clean.disk = 10 * CLEAN_SEGMENT;
        clean_fill(&clean);
        clean_write(&clean, 2 * CLEAN_BUDGET);
        assert_true(clean.max <= clean.disk);
        assert_false(journal_no_space(clean.journal));
        clean.size = 7 * CLEAN_SEGMENT / CLEAN_VNODES; /* grows, at their next snapshots */
        for (uint32_t i = 0; i < 2000 && !journal_no_space(clean.journal); i++) {
            if (!journal_full(clean.journal))
                clean_add(&clean, i % CLEAN_VNODES, JOURNAL_ENTRY, 32768);
            (void)clean_step(&clean);
        }
        assert_true(journal_no_space(clean.journal) && journal_full(clean.journal));
        clean.disk = 2 * CLEAN_BUDGET;
        (void)clean_step(&clean);
        assert_false(journal_no_space(clean.journal));
        clean_write(&clean, CLEAN_BUDGET);
        free(clean.memory);
    }
}

static bool clean_has(const struct clean *clean, uint64_t segment)
{
    for (uint32_t i = 0; i < clean->journal->segments; i++)
        if (clean->journal->segment[i].segment == segment)
            return true;
    return false;
}

/* Fills a segment with records of vnode 0, which needs none of them. */
static void clean_roll(struct clean *clean)
{
    for (const uint64_t segment = clean->journal->started; clean->journal->started == segment;)
        clean_add(clean, 0, JOURNAL_ENTRY, CLEAN_PIECE);
    clean_save(clean, 0);
}

/* No vnode needs the first segment, and the list that says so is not synced yet. */
static void clean_await_list(struct clean *clean)
{
    clean_begin(clean, CLEAN_VNODES * CLEAN_PIECE, CLEAN_SEGMENT, 1);
    clean->journal->lists.are_used = true;
    clean_roll(clean);
    clean_roll(clean);
    journal_tidy(clean->journal);
    assert_true(clean->journal->lists.is_due);
    assert_non_null(journal_add_list(clean->journal, 0, 0));
    journal_tidy(clean->journal);
    assert_true(clean_has(clean, 1));
}

static void a_segment_stays_until_a_synced_list_lets_it_go(void **state)
{
    (void)state;
    struct clean clean;
    clean_await_list(&clean);
    clean_sync(&clean);
    journal_tidy(clean.journal);
    assert_false(clean_has(&clean, 1));
    free(clean.memory);
}

static void a_list_that_finds_no_space_does_not_stop_removals(void **state)
{
    (void)state;
    struct clean clean;
    struct torc_disk_request request;
    clean_await_list(&clean);
    (void)disk_writer_close(clean.journal->writer);
    assert_int_equal(journal_requests(clean.journal, &request, 1), 1);
    const struct torc_disk_completion refused = {.what = request.what,
        .stream = request.stream,
        .segment = request.segment,
        .batch = request.batch,
        .outcome = TORC_DISK_NO_SPACE};
    assert_true(journal_complete(clean.journal, &refused));
    journal_tidy(clean.journal);
    assert_false(clean_has(&clean, 1));
    free(clean.memory);
}

static void a_full_table_of_segments_is_a_full_disk(void **state)
{
    (void)state;
    static struct torc_disk_segment found[JOURNAL_SEGMENTS_MAX];
    struct clean clean;
    for (uint32_t i = 0; i < JOURNAL_SEGMENTS_MAX; i++)
        found[i] = (struct torc_disk_segment){.segment = i + 1, .first_batch = i + 1};
    clean_begin(&clean, 0, CLEAN_SEGMENT, 1);
    const uint64_t next = JOURNAL_SEGMENTS_MAX + 1;
    journal_begin(clean.journal, next, next, found, JOURNAL_SEGMENTS_MAX);
    clean_add(&clean, 0, JOURNAL_DOUBT, sizeof(struct journal_head));
    clean_sync(&clean);
    assert_int_equal(disk_writer_state(clean.journal->writer), DISK_WRITER_NO_SPACE);
    journal_tidy(clean.journal);
    disk_writer_retry(clean.journal->writer);
    clean_sync(&clean);
    assert_int_equal(disk_writer_synced(clean.journal->writer), next);
    free(clean.memory);
}

TEST_GROUP(log_clean)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_written_where_nobody_writes),
        cmocka_unit_test(what_makes_room_is_in_proportion),
        cmocka_unit_test(an_automatic_budget_follows_the_data),
        cmocka_unit_test(a_fill_is_compacted_only_if_its_disk_is_small),
        cmocka_unit_test(a_huge_budget_leaves_segments_to_spare),
        cmocka_unit_test(as_many_snapshots_stay_as_are_wanted),
        cmocka_unit_test(a_disk_with_less_keeps_a_reserve),
        cmocka_unit_test(a_segment_stays_until_a_synced_list_lets_it_go),
        cmocka_unit_test(a_list_that_finds_no_space_does_not_stop_removals),
        cmocka_unit_test(a_full_table_of_segments_is_a_full_disk),
    };
    return GROUP_RUN(tests);
}
