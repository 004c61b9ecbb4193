/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What memory.largest_value limits: the values that a user passes, and not what torc's libraries
 * make of them.
 */
#ifndef STORE_PASSED_BYTES_H
#define STORE_PASSED_BYTES_H

#include <torc/actions.h>

/* Returns the length of the longest value of a user that the action stores or publishes. That is at
 * most action->value.bytes, whatever the value contains. */
size_t store_passed_bytes(const struct torc_action *action);

#endif
