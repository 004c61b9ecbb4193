/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Records of a journal that a later release wrote: refused, not half understood.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/storage/journal.h"
#include "tests/harness/group.h"

static void kinds_to_come_are_not_known(void **state)
{
    (void)state;
    const struct journal_begin record = {.life = 1};
    for (uint16_t kind = 0; kind < 40; kind++)
        assert_int_equal(journal_record_is_known(kind, &record, kind == JOURNAL_LIST ? 32 : 4096),
            kind >= JOURNAL_BEGIN && kind <= JOURNAL_STAMP);
}

static void records_have_the_length_of_their_kind(void **state)
{
    (void)state;
    static const struct {
        uint16_t kind;
        uint32_t bytes;
    } min[] = {{JOURNAL_BEGIN, 40}, {JOURNAL_PIECE, 24}, {JOURNAL_WHOLE, 16}, {JOURNAL_ENTRY, 96},
        {JOURNAL_COMMITTED, 16}, {JOURNAL_PLACES, 16}, {JOURNAL_LIST, 32}, {JOURNAL_STAMP, 32}};
    const uint8_t record[4096] = {0};
    for (unsigned i = 0; i < sizeof min / sizeof *min; i++) {
        assert_true(journal_record_is_known(min[i].kind, record, min[i].bytes));
        assert_false(journal_record_is_known(min[i].kind, record, min[i].bytes - 1));
    }
}

static void what_is_kept_in_a_piece_is_0(void **state)
{
    (void)state;
    for (uint16_t ends = 0; ends < 8; ends++) {
        struct journal_piece piece = {.part = 2, .ends = ends};
        const bool known = ends <= 1 || ends == JOURNAL_ENDS_ALL;
        assert_int_equal(journal_record_is_known(JOURNAL_PIECE, &piece, sizeof piece), known);
        piece.reserved = 1;
        assert_false(journal_record_is_known(JOURNAL_PIECE, &piece, sizeof piece));
    }
}

static void a_list_has_its_rows_and_no_unknown_flag(void **state)
{
    (void)state;
    struct journal_list list = {.head.number = 2, .flags = JOURNAL_LIST_LOST};
    for (uint32_t rows = 0; rows < 4; rows++)
        assert_int_equal(journal_record_is_known(JOURNAL_LIST, &list, 32 + 16 * rows), rows == 2);
    list.flags = 2;
    assert_false(journal_record_is_known(JOURNAL_LIST, &list, 32 + 16 * 2));
}

TEST_GROUP(log_record)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kinds_to_come_are_not_known),
        cmocka_unit_test(records_have_the_length_of_their_kind),
        cmocka_unit_test(what_is_kept_in_a_piece_is_0),
        cmocka_unit_test(a_list_has_its_rows_and_no_unknown_flag),
    };
    return GROUP_RUN(tests);
}
