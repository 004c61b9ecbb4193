/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Decides which process of the rig polls which ends, and on which processor.
 */
#ifndef POLLED_LAYOUT_H
#define POLLED_LAYOUT_H

/* End 0 has the clients, and the others are the nodes with these ids. */
#define END_CLIENT 0u
#define NODES      3u
#define ENDS       (NODES + 1)

struct layout {
    unsigned processes;
    unsigned processors;       /* that they use; fewer only if the caller chose `processes` */
    unsigned process_of[ENDS]; /* by end */
    int processor_of[ENDS];    /* by process */
};

/* `processes` is 1 to ENDS, or 0 for as many as can each have a processor. */
struct layout layout_plan(unsigned processes);

void layout_print(const struct layout *layout);

#endif
