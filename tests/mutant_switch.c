/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The switches of the planted bugs. In a build with them, every program starts with the bug that
 * TORC_MUTANT names.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/mutant.h"
#include "mutant_names.h" /* generated from mutants.txt */

#define NO_SUCH_MUTANT 99 /* the exit code that mutants.py knows */

#define DEFINE(name) bool mutant_is_##name;
MUTANTS(DEFINE)

#define ROW(name) {#name, &mutant_is_##name},
static const struct {
    const char *name;
    bool *is_on;
} switches[] = {MUTANTS(ROW)};

bool mutant_switch_on(const char *name)
{
    for (size_t i = 0; i < sizeof switches / sizeof *switches; i++) {
        if (strcmp(switches[i].name, name) == 0) {
            *switches[i].is_on = true;
            return true;
        }
    }
    return false;
}

__attribute__((constructor)) static void mutant_from_environment(void)
{
    const char *name = getenv("TORC_MUTANT");
    if (name != NULL && !mutant_switch_on(name)) {
        fprintf(stderr, "there is no mutant %s\n", name);
        _exit(NO_SUCH_MUTANT);
    }
}
