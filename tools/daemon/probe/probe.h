/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torcd --probe measures the hardware under a node, for torc-qualify. It opens the node's port and
 * runs a thread in the place of each worker, but no engine. So its figures are those of the card,
 * the wire and the processors alone.
 *
 * It reads commands from standard input until that ends, and answers each with a line of JSON:
 *
 *   show                       the port's settings, and its counters so far
 *   idle MS                    each thread's longest pause during that time
 *   sync MS                    control's longest pause while all workers sync without a break
 *   echo ID BYTES COUNT        round trips of lone packets to the probe of member ID
 *   flood ID BYTES COUNT MS    sends bursts of COUNT packets to each of that member's workers
 *   end                        closes the port, without an answer
 *
 * It sends only to the members in its configuration, and ignores packets of all other hosts.
 */
#ifndef DAEMON_PROBE_PROBE_H
#define DAEMON_PROBE_PROBE_H

#include <torc/node.h>

/* The node was created and not started. Returns 0, or an error with one line in `error`. */
int probe_run(struct torc_node *node, char *error, size_t error_bytes);

#endif
