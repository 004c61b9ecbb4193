/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Whether a knock or a ping from another machine has reached a worker's port (control/unreached.c).
 */
#ifndef SHARED_VISITS_H
#define SHARED_VISITS_H

#include <stdbool.h>

#include <torc/types.h>

struct shared_visits {
    uint32_t own_ip; /* written by control; 0: nobody wants to know */
    bool is_reached; /* written by the worker */
};

static inline void shared_note_visit(struct shared_visits *visits, struct torc_addr from)
{
    const uint32_t own_ip = __atomic_load_n(&visits->own_ip, __ATOMIC_RELAXED);
    if (own_ip != 0 && from.ip != own_ip)
        __atomic_store_n(&visits->is_reached, true, __ATOMIC_RELAXED);
}

#endif
