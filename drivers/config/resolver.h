/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Looks names up for a thread that must not wait. Each name has a number. Each look-up has a thread
 * of its own, since a silent name server delays it by 10 s or more.
 *
 *   resolver_ask; later, resolver_answer until it returns true
 *
 * Context: one thread at a time. Only resolver_start allocates, and only resolver_wait waits.
 */
#ifndef CONFIG_RESOLVER_H
#define CONFIG_RESOLVER_H

#include "drivers/config/endpoint.h"

struct resolver;

/* NULL if there is no memory or no thread. */
struct resolver *resolver_start(uint32_t names, enum endpoint_family family);

/* Begins a look-up, unless that number has one in progress or an answer. Copies the name. */
void resolver_ask(struct resolver *resolver, uint32_t number, const char *name);

/* True once for each look-up, when it has ended. */
bool resolver_answer(struct resolver *resolver, uint32_t number, struct endpoint_found *found);

/* Waits until resolver_answer has an answer. False if no look-up is in progress, or at `until_ns`
 * of CLOCK_MONOTONIC. */
bool resolver_wait(struct resolver *resolver, uint64_t until_ns);

/* The threads end after their look-ups, and the last one frees the resolver. Takes NULL, and the
 * resolver of a parent process. */
void resolver_end(struct resolver *resolver);

#endif
