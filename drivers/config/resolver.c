/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/resolver.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "drivers/os.h"

/* The thread owns a look-up while it is ASKED, the caller otherwise. */
enum lookup_phase { LOOKUP_IDLE, LOOKUP_ASKED, LOOKUP_ANSWERED };

struct lookup {
    _Atomic enum lookup_phase phase;
    char name[ENDPOINT_NAME_BYTES];
    struct endpoint_found found;
};

struct resolver {
    sem_t work;
    _Atomic bool has_ended;
    _Atomic unsigned holders; /* the caller and the thread; the last one frees the resolver */
    pid_t process;
    enum endpoint_family family;
    uint32_t names;
    struct lookup lookup[];
};

static void release(struct resolver *resolver)
{
    if (atomic_fetch_sub(&resolver->holders, 1) != 1)
        return;
    (void)sem_destroy(&resolver->work);
    free(resolver);
}

static void *resolver_main(void *argument)
{
    struct resolver *resolver = argument;
    while (!resolver->has_ended) {
        (void)sem_wait(&resolver->work);
        for (uint32_t i = 0; i < resolver->names && !resolver->has_ended; i++) {
            struct lookup *lookup = &resolver->lookup[i];
            if (lookup->phase != LOOKUP_ASKED)
                continue;
            (void)endpoint_look_up(lookup->name, resolver->family, &lookup->found);
            lookup->phase = LOOKUP_ANSWERED;
        }
    }
    release(resolver);
    return NULL;
}

struct resolver *resolver_start(uint32_t names, enum endpoint_family family)
{
    struct resolver *resolver = calloc(1, sizeof *resolver + names * sizeof resolver->lookup[0]);
    pthread_t thread;
    if (resolver == NULL)
        return NULL;
    (void)sem_init(&resolver->work, 0, 0);
    resolver->holders = 2;
    resolver->process = getpid();
    resolver->family = family;
    resolver->names = names;
    if (os_thread_start(&thread, NULL, "names", resolver_main, resolver) != 0) {
        free(resolver);
        return NULL;
    }
    (void)pthread_detach(thread); /* getaddrinfo cannot be interrupted */
    return resolver;
}

void resolver_ask(struct resolver *resolver, uint32_t number, const char *name)
{
    struct lookup *lookup = &resolver->lookup[number];
    if (lookup->phase != LOOKUP_IDLE)
        return;
    snprintf(lookup->name, sizeof lookup->name, "%s", name);
    lookup->phase = LOOKUP_ASKED;
    (void)sem_post(&resolver->work);
}

bool resolver_answer(struct resolver *resolver, uint32_t number, struct endpoint_found *found)
{
    struct lookup *lookup = &resolver->lookup[number];
    if (lookup->phase != LOOKUP_ANSWERED)
        return false;
    *found = lookup->found;
    lookup->phase = LOOKUP_IDLE;
    return true;
}

void resolver_end(struct resolver *resolver)
{
    if (resolver == NULL)
        return;
    if (resolver->process != getpid()) { /* a child has no such thread */
        free(resolver);
        return;
    }
    resolver->has_ended = true;
    (void)sem_post(&resolver->work);
    release(resolver);
}
