/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The world's agenda says the same as a look at every slot does.
 */
#include "tests/harness/agenda.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/base/prng.h"
#include "tests/harness/group.h"

#define SLOTS 9u

struct plain {
    uint64_t at_ns[SLOTS];
    uint64_t woken;
};

static uint64_t plain_due(const struct plain *plain, uint64_t now_ns)
{
    uint64_t due = plain->woken;
    for (unsigned i = 0; i < SLOTS; i++)
        due |= (uint64_t)(plain->at_ns[i] <= now_ns) << i;
    return due;
}

static uint64_t plain_next_ns(const struct plain *plain, uint64_t now_ns)
{
    uint64_t next_ns = plain_due(plain, now_ns) != 0 ? now_ns : UINT64_MAX;
    for (unsigned i = 0; i < SLOTS; i++)
        next_ns = plain->at_ns[i] < next_ns ? plain->at_ns[i] : next_ns;
    return next_ns < now_ns ? now_ns : next_ns;
}

/* Few different times, so that many fall together; sometimes never, or at once. */
static uint64_t draw_ns(struct prng *prng, uint64_t now_ns)
{
    return prng_below(prng, 8) == 0 ? UINT64_MAX : now_ns + prng_below(prng, 6);
}

static void set(
    struct agenda *agenda, struct plain *plain, unsigned slot, uint64_t at_ns, uint64_t now_ns)
{
    agenda_set(agenda, slot, at_ns, now_ns);
    plain->at_ns[slot] = at_ns;
    plain->woken &= ~((uint64_t)1 << slot);
}

static void says_what_a_look_at_every_slot_does(void **state)
{
    struct prng prng = {7};
    struct agenda agenda;
    struct plain plain = {.woken = 0};
    uint64_t now_ns = 1000;
    (void)state;
    agenda_init(&agenda, SLOTS);
    for (unsigned i = 0; i < SLOTS; i++)
        set(&agenda, &plain, i, draw_ns(&prng, now_ns), now_ns);
    for (unsigned turn = 0; turn < 100000; turn++) {
        const uint64_t next_ns = agenda_next_ns(&agenda, now_ns);
        assert_int_equal(next_ns, plain_next_ns(&plain, now_ns));
        if (next_ns != UINT64_MAX)
            now_ns = next_ns;
        const unsigned woken = prng_below(&prng, 4 * SLOTS);
        if (woken < SLOTS || next_ns == UINT64_MAX) {
            agenda_wake(&agenda, woken % SLOTS);
            plain.woken |= (uint64_t)1 << woken % SLOTS;
        }
        const uint64_t due = agenda_take(&agenda, now_ns);
        assert_int_equal(due, plain_due(&plain, now_ns));
        for (uint64_t left = due; left != 0; left &= left - 1)
            set(&agenda, &plain, (unsigned)__builtin_ctzll(left), draw_ns(&prng, now_ns), now_ns);
        if (prng_below(&prng, 4) == 0)
            set(&agenda, &plain, prng_below(&prng, SLOTS), draw_ns(&prng, now_ns), now_ns);
    }
}

TEST_GROUP(agenda)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(says_what_a_look_at_every_slot_does)};
    return GROUP_RUN(tests);
}
