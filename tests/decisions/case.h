/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Many terms of a condition matter only in a rare situation, which a running cluster is hard to
 * steer into. The tests of this folder set such a situation by hand, and ask for one decision:
 *
 *     CASE(accuse(B, C), left_behind() == C);
 *     CASE(accuse(B, C), isolate(B), left_behind() == NOBODY);
 *
 * CASE calls the begin() of its file, and takes its steps in order. The last one must be true. THEN
 * goes on from the situation before. A case takes microseconds, so each term can have its own.
 */
#ifndef DECISIONS_CASE_H
#define DECISIONS_CASE_H

#include "engine/base/arena.h"
#include "tests/harness/group.h"

#define THEN(...) assert_true((__VA_ARGS__))
#define CASE(...) assert_true((begin(), __VA_ARGS__))

#define US       UINT64_C(1000)
#define MS       (1000 * US)
#define START_NS (1000000 * MS) /* the time at which a case begins */

enum slot { A, B, C, D, E, F, NOBODY = UINT16_MAX };
#define BIT(slot) (1u << (slot))

/* The memory of the present case. case_begin replaces it with zeros. */
extern struct arena case_arena;
void case_begin(void);
/* Leaves it little more than it has used, so that an index such as NOBODY crashes. */
void case_fence(void);
#define MAKE(pointer, count) ((pointer) = arena_take(&case_arena, sizeof *(pointer) * (count)))

/* Defines what the engine calls instead of that function. meson.build has to list it. */
#define PLAYED(type, name, ...)                                                                    \
    __typeof__(name) __wrap_##name;                                                                \
    type __wrap_##name(__VA_ARGS__)

#endif
