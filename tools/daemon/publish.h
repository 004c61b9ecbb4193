/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Keeps the file of drivers/config/known_members.h current while the node runs.
 */
#ifndef DAEMON_PUBLISH_H
#define DAEMON_PUBLISH_H

struct torc_node;

/* Call it once the node has started. A failure is logged, since the node serves all the same. */
void publish_start(struct torc_node *node);
/* Call it before the node stops. Does nothing without publish_start. */
void publish_end(void);

#endif
