/* SPDX-License-Identifier: BSD-3-Clause
 *
 * No amplification: what nodes send is held against what came to them, so that nobody, whatever
 * address he gives as his own, makes them send more than this:
 *
 *   a request, each time it comes    one REPLY to the address that it came from, in at most one
 *                                    packet; with a value only to a READ; for a part of a request
 *                                    also one FRAGMENT_ACK. Two more REPLYs for each change of the
 *                                    chain while the request was under way
 *   a SCAN for trains, with a token  as many SCAN_PIECEs as it asks for; without such a token, one
 *   that was sent to its address
 *   a LOOKUP with WIRE_LOOKUP_KEEP   one BUSY before its REPLY
 *   a write with WIRE_HEAD_ANSWERS   one more REPLY
 *   their packet, with an ECN mark   one more REPLY, without a value
 *   an INFO, another version         one CHUNK, one REFUSE, no longer than what it answers
 *   an ADMIN                         one ANSWER, likewise
 *   a PRESENT that asks              one PRESENT that does not, likewise; one that asks goes to the
 *                                    addresses of members alone, and so does CONTROL
 *   DATA                             goes to members alone, as the incarnation that the sender's
 *                                    ring names; acknowledgements alone, only as many as came
 *                                    packets that want one; EPOCH, as many as frames of vnodes
 *
 * Requests and their answers are counted over all nodes: the head takes them, the tail answers.
 * What came counts as often as it came.
 */
#ifndef TESTS_SIM_CHECKS_ECHO_H
#define TESTS_SIM_CHECKS_ECHO_H

#include "tests/harness/world.h"

struct echo;

struct echo *echo_create(struct world *world, unsigned nodes, unsigned workers);
void echo_destroy(struct echo *echo);

/* A packet that a node takes or sends. */
void echo_hear(struct echo *echo, const struct world_heard *heard);

/* A node began another life. */
void echo_restarted(struct echo *echo, unsigned id);

/* What was sent against the rules above; NULL: nothing. */
const char *echo_broken(const struct echo *echo);

#endif
