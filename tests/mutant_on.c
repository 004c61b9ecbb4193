/* SPDX-License-Identifier: BSD-3-Clause
 *
 * In a build with planted bugs every test switches on the one that TORC_MUTANT names.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/mutant_list.h"

#define NO_SUCH_MUTANT 99 /* the exit code that mutants_of_tests.py knows */

static const char *const names[] = {
#define MUTANT_TEXT(name, what) [MUTANT_##name] = #name,
    MUTANTS(MUTANT_TEXT) RAFT_MUTANTS(MUTANT_TEXT) TEST_MUTANTS(MUTANT_TEXT)};

__attribute__((constructor)) static void mutant_from_environment(void)
{
    const char *name = getenv("TORC_MUTANT");
    if (name == NULL)
        return;
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++) {
        if (names[i] != NULL && strcmp(names[i], name) == 0) {
            mutant_switch_on((enum mutant)i);
            return;
        }
    }
    fprintf(stderr, "there is no mutant %s\n", name);
    _exit(NO_SUCH_MUTANT);
}
