/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The faults of the product that the simulator can show, and that are not fixed yet. What shows
 * each of them is off unless --known names it. With the fix, delete its line here, and make the
 * code that asks plan_shows for it unconditional.
 */
#ifndef TESTS_SIM_FAULTS_KNOWN_H
#define TESTS_SIM_FAULTS_KNOWN_H

/* X(name, what goes wrong) */
#define KNOWN_FAULT_LIST(X)                                                                        \
    X(full_logs, "after all nodes have crashed with full logs, chains take no write")

#define KNOWN_FAULT_NUMBER(name, text) KNOWN_##name,
enum known_fault { KNOWN_NONE, KNOWN_FAULT_LIST(KNOWN_FAULT_NUMBER) KNOWN_FAULTS };

#endif
