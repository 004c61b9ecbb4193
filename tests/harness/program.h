/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Runs libtorc, with the libraries above it, as a program in a simulated cluster. Whenever the
 * client waits, the cluster runs. The linker gives it the cluster's clocks and random numbers.
 * There is one such program at a time.
 */
#ifndef HARNESS_PROGRAM_H
#define HARNESS_PROGRAM_H

#include "lib/backup/backup.h"
#include "lib/backup/restore.h"
#include "tests/harness/world.h"

struct program_config {
    struct world *world;
    const struct world_config *cluster;
    unsigned number; /* of the client */
    /* May be NULL. Is called before the cluster runs, and returns the time of its next call. */
    uint64_t (*turn)(void *context);
    void *context;
    uint32_t requests; /* that the client can have in flight; 0: 64 */
    uint32_t turn_ns;  /* that each turn of the client takes; 0: 1 us */
};

/* Returns a client, which may have no ring yet. torc_client_close ends the program. */
struct torc_client *program_open(const struct program_config *config);

/* A backup in memory. Close the descriptor at the end. */
struct program_backup {
    int file;
    char path[32];
};
/* These return false with the job's error. */
bool program_back_up(
    struct torc_client *client, struct backup_job *job, struct program_backup *backup);
bool program_restore(
    struct torc_client *client, struct backup_job *job, const struct program_backup *backup);
bool program_restore_and_report(struct torc_client *client, struct backup_job *job,
    const struct program_backup *backup, struct restore_report *report);

#endif
