/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Controls the resolver of the unit tests.
 */
#ifndef CONFIG_HOST_NAMES_H
#define CONFIG_HOST_NAMES_H

#include <pthread.h>

/* While a test holds it, a look-up of the name "slow" waits. */
extern pthread_mutex_t host_names_silence;

#endif
