/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A gate that holds a disk driver's first sync until the test lets it go.
 */
#ifndef DISK_DISK_GATE_H
#define DISK_DISK_GATE_H

#include <pthread.h>

#include "tests/unit/drivers/disk/disk_files.h"

/* Holds the first fdatasync until the test lets go. */
struct gate {
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    uint32_t syncs;
    bool open;
    bool holds_removal; /* it holds and counts unlink instead */
};

static inline int gate_before(void *context, enum disk_posix_call call, size_t *bytes)
{
    struct gate *gate = context;
    (void)bytes;
    if (call != (gate->holds_removal ? DISK_POSIX_unlink : DISK_POSIX_fdatasync))
        return 0;
    (void)pthread_mutex_lock(&gate->mutex);
    gate->syncs++;
    (void)pthread_cond_broadcast(&gate->changed);
    while (!gate->open)
        (void)pthread_cond_wait(&gate->changed, &gate->mutex);
    (void)pthread_mutex_unlock(&gate->mutex);
    return 0;
}

static inline void gate_await_sync(struct gate *gate)
{
    (void)pthread_mutex_lock(&gate->mutex);
    while (gate->syncs == 0)
        (void)pthread_cond_wait(&gate->changed, &gate->mutex);
    (void)pthread_mutex_unlock(&gate->mutex);
}

static inline void gate_let_go(struct gate *gate)
{
    (void)pthread_mutex_lock(&gate->mutex);
    gate->open = true;
    (void)pthread_cond_broadcast(&gate->changed);
    (void)pthread_mutex_unlock(&gate->mutex);
}

#endif
