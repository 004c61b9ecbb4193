/* SPDX-License-Identifier: BSD-3-Clause */
#ifndef BACKUP_LOG_RAFT_H
#define BACKUP_LOG_RAFT_H

#include <torc/disk.h>
#include <torc/error.h>

struct log_raft {
    struct raft *raft; /* restored, not started */
    void *memory;      /* of `raft`; the caller frees it in any case */
    char why[256];     /* what is wrong with the log, as the node would say it; or "" */
};

/* Returns 1, 0 if the log is empty, or an error if a node could not start with it. */
int log_raft_read(struct torc_disk *disk, struct log_raft *log);

#endif
