/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What a worker tells its control thread about the members that it has links to (rule F6). These
 * are observations: control compares them, and decides whether to accuse anybody.
 */
#ifndef SHARED_LAG_H
#define SHARED_LAG_H

#include <stdbool.h>
#include <stdint.h>

/* If the links to one member differ, the highest value counts. */
enum lag_verdict {
    LAG_UNKNOWN = 0,  /* no link, no answer yet, or max_lag is off */
    LAG_KEEPS_UP = 1, /* the last timed packet was answered within max_lag */
    LAG_DISK = 2,     /* it answers, but its syncs take max_lag, and far longer than ours */
    LAG_LINK = 3,     /* a packet was unanswered for max_lag, and none was prompt since */
};

/* The worker raises shared_worker.reports when a member begins or ceases to lag. */
struct shared_lag {
    uint32_t verdict; /* enum lag_verdict */
    uint32_t mute_ms; /* with LAG_LINK: the age of the oldest packet that it has not answered */
};

/* True if a disk is slow beside another one. If all disks are equally slow, as on a shared device,
 * leaving one out would gain nothing. All three times have the same unit. */
static inline bool lag_disk_is_slow(uint64_t sync, uint64_t other_sync, uint64_t tolerated)
{
    return sync >= tolerated && other_sync <= sync / 4;
}

#endif
