/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/resolver.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "drivers/os.h"

/* The threads own a look-up while it is ASKED or RUNNING, the caller otherwise. */
enum lookup_phase { LOOKUP_IDLE, LOOKUP_ASKED, LOOKUP_RUNNING, LOOKUP_ANSWERED };

struct lookup {
    struct resolver *resolver;
    _Atomic enum lookup_phase phase;
    char name[ENDPOINT_NAME_BYTES];
    struct endpoint_found found;
};

struct resolver {
    sem_t work;
    pthread_mutex_t lock; /* for `answered` */
    pthread_cond_t answered;
    _Atomic bool has_ended;
    _Atomic unsigned holders; /* the caller and the threads; the last one frees the resolver */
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
    (void)pthread_cond_destroy(&resolver->answered);
    (void)pthread_mutex_destroy(&resolver->lock);
    free(resolver);
}

static void look_up(struct lookup *lookup)
{
    struct resolver *resolver = lookup->resolver;
    (void)endpoint_look_up(lookup->name, resolver->family, &lookup->found);
    pthread_mutex_lock(&resolver->lock);
    lookup->phase = LOOKUP_ANSWERED;
    pthread_cond_signal(&resolver->answered);
    pthread_mutex_unlock(&resolver->lock);
}

static void *lookup_main(void *argument)
{
    struct resolver *resolver = ((struct lookup *)argument)->resolver;
    look_up(argument);
    release(resolver);
    return NULL;
}

static void lookup_start(struct resolver *resolver, struct lookup *lookup)
{
    pthread_t thread;
    lookup->resolver = resolver;
    lookup->phase = LOOKUP_RUNNING;
    resolver->holders++;
    if (os_thread_start(&thread, NULL, "names", lookup_main, lookup) == 0) {
        (void)pthread_detach(thread);
        return;
    }
    resolver->holders--;
    look_up(lookup);
}

static void *resolver_main(void *argument)
{
    struct resolver *resolver = argument;
    while (!resolver->has_ended) {
        (void)sem_wait(&resolver->work);
        for (uint32_t i = 0; i < resolver->names && !resolver->has_ended; i++)
            if (resolver->lookup[i].phase == LOOKUP_ASKED)
                lookup_start(resolver, &resolver->lookup[i]);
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
    (void)pthread_mutex_init(&resolver->lock, NULL);
    os_condition_init(&resolver->answered);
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

bool resolver_wait(struct resolver *resolver, uint64_t until_ns)
{
    const struct timespec until = os_timespec(until_ns);
    bool has_answer = false, is_busy;
    pthread_mutex_lock(&resolver->lock);
    do {
        is_busy = false;
        for (uint32_t i = 0; i < resolver->names; i++) {
            has_answer |= resolver->lookup[i].phase == LOOKUP_ANSWERED;
            is_busy |= resolver->lookup[i].phase != LOOKUP_IDLE;
        }
    } while (is_busy && !has_answer &&
             pthread_cond_timedwait(&resolver->answered, &resolver->lock, &until) == 0);
    pthread_mutex_unlock(&resolver->lock);
    return has_answer;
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
