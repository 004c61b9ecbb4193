/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A timer wheel with one coarse timer for each request. Arming and disarming take constant time,
 * and a bitmap skips slots without timers.
 *
 * A timer fires up to one tick late. One that is beyond the wheel's range fires early, so its owner
 * checks the time and arms it again.
 */
#ifndef CLIENT_WHEEL_H
#define CLIENT_WHEEL_H

#include <stddef.h>

#include "engine/base/assert.h"
#include "engine/client/list.h"

#define CLIENT_WHEEL_SLOTS   1024u
#define CLIENT_WHEEL_SHIFT   16u /* a tick is 65.5 us, a turn 67 ms */
#define CLIENT_WHEEL_UNARMED UINT16_MAX

struct client_timer {
    struct client_link link;
    uint16_t slot; /* CLIENT_WHEEL_UNARMED: not in the wheel */
};

static inline bool client_timer_is_armed(const struct client_timer *timer)
{
    return timer->slot != CLIENT_WHEEL_UNARMED;
}

struct client_wheel {
    uint64_t tick;  /* all slots up to this one have been emptied */
    uint32_t words; /* bit i: occupied[i] is not 0 */
    uint64_t occupied[CLIENT_WHEEL_SLOTS / 64];
    uint32_t first[CLIENT_WHEEL_SLOTS];
    uint8_t *timers; /* the timer of request i is at timers + i * stride */
    uint32_t stride;
};

void client_wheel_init(struct client_wheel *wheel, void *timers, uint32_t stride);

/* Arms an unarmed timer for when_ns. */
void client_wheel_arm(struct client_wheel *wheel, uint32_t index, uint64_t when_ns);
/* Disarms one that is armed. */
void client_wheel_take(struct client_wheel *wheel, uint32_t index, struct client_timer *timer);

/* Disarms a timer if it is armed, which it seldom is. */
static inline void client_wheel_disarm(struct client_wheel *wheel, uint32_t index)
{
    struct client_timer *timer =
        (struct client_timer *)(wheel->timers + (size_t)index * wheel->stride);
    if (TORC_UNLIKELY(client_timer_is_armed(timer)))
        client_wheel_take(wheel, index, timer);
}

/* Takes one timer that is due out of the wheel, or CLIENT_NONE. */
uint32_t client_wheel_expired(struct client_wheel *wheel, uint64_t now_ns);

/* When the next timer fires; UINT64_MAX: none is armed. */
uint64_t client_wheel_next(const struct client_wheel *wheel);

#endif
