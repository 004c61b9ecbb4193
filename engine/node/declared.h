/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Buckets that a node's configuration declares. While the node leads, it creates those that the
 * cluster lacks, by the same request as an operator. It never changes or removes one.
 *
 * Context: control's thread, between two steps.
 */
#ifndef NODE_DECLARED_H
#define NODE_DECLARED_H

#include <torc/client.h>

#include "engine/wire/control.h"

struct node;

/* The caller sets `wanted`, and leaves the rest 0. It must stay in place until the last step. */
struct node_declared {
    struct torc_bucket_info wanted;
    struct wire_answer answer;
    uint64_t ask_ns;     /* after a refusal: when to ask again */
    uint64_t missing_ns; /* since when it is neither created nor refused; 0: that is not so */
    bool was_asked;      /* this node has led since then */
    bool is_problem_new; /* the last call of node_declare has found it */
    char problem[WIRE_ANSWER_TEXT + 32]; /* a sentence for the operator, or "" */
};

/* Call it periodically with all buckets of the configuration, and then log the new problems. */
void node_declare(
    struct node *node, struct node_declared *declared, uint32_t count, uint64_t now_ns);

#endif
