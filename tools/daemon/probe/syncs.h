/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A probe's load on the disk. Each thread writes and syncs one block after the other, which is the
 * most syncs that a worker can ask for. It uses the node's disk driver on the node's processors,
 * but a new folder in data_dir, so it touches no data.
 */
#ifndef DAEMON_PROBE_SYNCS_H
#define DAEMON_PROBE_SYNCS_H

#include "tools/daemon/probe/traffic.h"

/* Call both around the job, the second also if the first has failed. They return what has gone
 * wrong so far, or NULL. */
const char *probe_syncs_open(struct probe *probe);
const char *probe_syncs_close(void);

/* The job. It counts its syncs in thread->sent. */
void probe_sync(struct probe_thread *thread);

#endif
