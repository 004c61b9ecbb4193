/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Zeroed memory for nodes and clients that live for a moment. A page that is touched for the first
 * time costs far more than one that is cleared, so those of the dead are cleared for the next.
 *
 * Context: one thread.
 */
#ifndef TESTS_HARNESS_PAGES_H
#define TESTS_HARNESS_PAGES_H

#include <stdint.h>

/* Pages that are never touched cost nothing. Aborts where the machine has none. */
void *pages_take(uint64_t bytes);
/* All that one pages_take gave. */
void pages_give(void *memory, uint64_t bytes);

#endif
