/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A read-only chain must answer each read that no entry in doubt can change (rule N3). This check
 * hears of every read that such a chain refuses, and looks for a reason in the member's log.
 *
 * It shares no code with the engine's decision. An entry counts if the key occurs anywhere in its
 * bytes, so the check need not know how entries name their keys.
 */
#ifndef TESTS_SIM_CHECKS_REFUSALS_H
#define TESTS_SIM_CHECKS_REFUSALS_H

#include "engine/replication/vnode.h"

/* For a READ frame that got TOO_FEW: true if the vnode had a reason. */
bool refusal_has_reason(const struct vnode_set *set, const struct wire_frame *frame);

#endif
