/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/host/question.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <torc/error.h>

#include "drivers/host/host.h"
#include "drivers/host/protect.h"

#define PATIENCE_S 1 /* a control thread that does not answer for this long is busy or hangs */

void host_question_init(struct host_question *question)
{
    pthread_condattr_t attributes;
    *question = (struct host_question){0};
    pthread_mutex_init(&question->turn, NULL);
    pthread_mutex_init(&question->lock, NULL);
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&question->answered, &attributes);
    pthread_condattr_destroy(&attributes);
}

int host_question_ask(
    struct host_question *question, enum host_question_about about, char *text, size_t room)
{
    struct timespec until;
    int cause = 0;
    if (room == 0)
        return -TORC_ETOOBIG;
    pthread_mutex_lock(&question->turn);
    clock_gettime(CLOCK_MONOTONIC, &until); /* the wait for the turn does not count */
    until.tv_sec += PATIENCE_S;
    pthread_mutex_lock(&question->lock);
    question->about = about;
    question->text = text;
    question->room = room;
    __atomic_store_n(&question->is_open, true, __ATOMIC_RELAXED);
    while (question->is_open && cause != ETIMEDOUT)
        cause = pthread_cond_timedwait(&question->answered, &question->lock, &until);
    const bool in_time = !question->is_open;
    const size_t bytes = question->bytes;
    __atomic_store_n(&question->is_open, false, __ATOMIC_RELAXED);
    pthread_mutex_unlock(&question->lock);
    pthread_mutex_unlock(&question->turn);
    if (!in_time)
        return -TORC_ETIMEDOUT;
    return bytes < room ? (int)bytes : -TORC_ETOOBIG;
}

/* Copies as much of a text as there is room for. Returns its whole length. */
static size_t copy_text(struct host_question *question, const char *text, uint32_t bytes)
{
    const size_t copied = bytes < question->room ? bytes : question->room - 1;
    memcpy(question->text, text, copied);
    question->text[copied] = 0;
    return bytes;
}

/* A line for each partition of class 0: its number, and the ids of its members, head first. */
static size_t write_ring(struct host_question *question, const struct ring *ring)
{
    size_t bytes = 0;
    question->text[0] = 0;
    for (uint32_t p = 0; ring != NULL && p < ring->class[0].partitions; p++) {
        const struct ring_replica *chain = ring_chain(ring, p);
        char line[16 + 11 * (TORC_REPLICAS_MAX + 2)];
        int length = snprintf(line, sizeof line, "%" PRIu32, p);
        for (unsigned i = 0; i < ring->chain_length[p]; i++)
            length += snprintf(line + length, sizeof line - (size_t)length, " %" PRIu32,
                ring->member[chain[i].member].id);
        length += snprintf(line + length, sizeof line - (size_t)length, "\n");
        if (bytes + (size_t)length < question->room)
            memcpy(question->text + bytes, line, (size_t)length + 1);
        bytes += (size_t)length;
    }
    return bytes;
}

void host_question_answer(struct torc_node *node)
{
    struct host_question *question = &node->question;
    uint32_t bytes = 0;
    if (!__atomic_load_n(&question->is_open, __ATOMIC_RELAXED) ||
        pthread_mutex_trylock(&question->lock) != 0)
        return;
    if (question->is_open) {
        if (question->about == HOST_QUESTION_RING) {
            question->bytes = write_ring(question, node_ring(node->engine));
        } else if (question->about == HOST_QUESTION_LOGIN) {
            host_protect_login(node, (struct host_login *)(void *)question->text);
            question->bytes = 0;
        } else {
            const char *text = question->about == HOST_QUESTION_STATS
                                   ? node_stats_text(node->engine, &bytes)
                                   : node_status_text(node->engine, &bytes);
            question->bytes = copy_text(question, text, bytes);
        }
        __atomic_store_n(&question->is_open, false, __ATOMIC_RELAXED);
        pthread_cond_signal(&question->answered);
    }
    pthread_mutex_unlock(&question->lock);
}
