/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A client that scans: one bucket after the other, piece by piece, through all that befalls the
 * cluster. A piece answers for every key of its places. Each key that is missing in it goes into
 * the history as a read that found nothing, so that the checker sees whether it may be missing.
 *
 * Every other scan is a frozen one. Its keys are in the history as reads at the moment of the first
 * question.
 */
#ifndef TESTS_SIM_WORKLOADS_SCANS_H
#define TESTS_SIM_WORKLOADS_SCANS_H

#include "tests/sim/workloads/crew.h"

struct scans;

/* Scans until scans_stop. */
struct scans *scans_create(
    struct world *world, const struct plan *plan, struct crew *crew, struct history *history);
void scans_destroy(struct scans *scans);
void scans_stop(struct scans *scans);

/* Partitions that frozen scans read whole. */
uint64_t scans_moments(const struct scans *scans);
/* Pieces that were answered. */
uint64_t scans_pieces(const struct scans *scans);
/* An answer that no state of the cluster explains, as a sentence; NULL: there was none. */
const char *scans_broken(const struct scans *scans);

#endif
