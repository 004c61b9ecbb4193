/* SPDX-License-Identifier: BSD-3-Clause */
#ifndef BASE_TOUCH_H
#define BASE_TOUCH_H

/*
 * Brings the cache line of a valid address into the cache. A processor may drop a prefetch when
 * many are waiting, but no load. Loads overlap as well, since nothing waits for their values.
 */
static inline void touch(const void *address)
{
    (void)*(const volatile char *)address;
}

#endif
