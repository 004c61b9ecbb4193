/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Planted bugs: wrong versions of the engine's code, so that its tests can show that they would see
 * such a bug. `MUTANT(name)` is the constant false, and costs nothing, in every build but one made
 * with -Dmutants=true; there a test may switch on one of them. Each name is used where the rule
 * that it breaks is enforced, and is listed in tests/mutants.txt. A name that is not listed does
 * not link. See docs/internals/testing.md.
 */
#ifndef BASE_MUTANT_H
#define BASE_MUTANT_H

#include <stdbool.h>

#ifdef TORC_MUTANTS
#define MUTANT(name)                                                                               \
    __extension__({                                                                                \
        extern bool mutant_is_##name;                                                              \
        __builtin_expect(mutant_is_##name, false) != 0;                                            \
    })
/* Call it before the engine runs. Returns false if this build has no such bug. */
bool mutant_switch_on(const char *name);
#else
#define mutant_switch_on(name) false
#define MUTANT(name)           ((void)#name, false) /* with the name, clang-tidy can tell two apart */
#endif

#endif
