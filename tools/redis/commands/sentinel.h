/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Each proxy is also a Sentinel that names itself as the master. All proxies serve the same keys,
 * so Sentinels need not agree: a client whose proxy fails asks the next one, and stays there.
 *
 * Context: the thread of the event loop.
 */
#ifndef COMMANDS_SENTINEL_H
#define COMMANDS_SENTINEL_H

#include "tools/redis/protocol/words.h"

struct door;

/* The proxy with this address, "HOST PORT", has failed. Tells the subscribers of +switch-master to
 * use this one. */
void sentinel_switch(struct door *door, struct word failed);

#endif
