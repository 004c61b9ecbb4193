/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Decides when a join gives up waiting. It reads no clock.
 *
 * Every wait ends after PATIENCE_NS without progress. Some causes allow less time. That counts only
 * from when the cause has appeared, since it may pass again.
 */
#ifndef CLI_SERVER_PATIENCE_H
#define CLI_SERVER_PATIENCE_H

#include <stdbool.h>
#include <stdint.h>

#define PATIENCE_NS UINT64_C(90000000000) /* longer than the default voter_away */

struct patience {
    uint64_t progress_ns;        /* when something last moved; the caller sets it */
    uint64_t limit_ns, since_ns; /* of the last call, and since when the calls have had it */
};

/* `limit_ns` is the time without progress that the present cause allows. */
static inline bool patience_has_ended(struct patience *patience, uint64_t limit_ns, uint64_t now_ns)
{
    const uint64_t stalled_ns = now_ns - patience->progress_ns;
    if (limit_ns != patience->limit_ns)
        patience->since_ns = now_ns;
    patience->limit_ns = limit_ns;
    return stalled_ns > PATIENCE_NS ||
           (stalled_ns > limit_ns && now_ns - patience->since_ns > limit_ns);
}

#endif
