/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What there is of a cluster that did not recover: members, who leads, chains that wait, and what
 * each member's disk kept of them.
 */
#ifndef TESTS_SIM_REMAINS_H
#define TESTS_SIM_REMAINS_H

#include <stdio.h>

#include "tests/harness/world.h"

/* Where membership is live. */
void remains_tell(struct world *world, FILE *out);

#endif
