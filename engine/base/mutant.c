/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/base/mutant.h"

#include "engine/base/mutant_list.h"

#ifdef TORC_MUTANTS
#define ALL_MUTANTS(X) MUTANTS(X) RAFT_MUTANTS(X) TEST_MUTANTS(X)

#define DEFINE(name, what) bool mutant_is_##name;
ALL_MUTANTS(DEFINE)

void mutant_switch_on(enum mutant mutant)
{
#define SET(name, what) mutant_is_##name = mutant == MUTANT_##name;
    ALL_MUTANTS(SET)
}
#endif
