/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Questions of other threads to the control thread, which alone may read what it keeps. One is
 * asked at a time.
 */
#ifndef HOST_QUESTION_H
#define HOST_QUESTION_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

struct torc_node;

enum host_question_about {
    HOST_QUESTION_STATS,
    HOST_QUESTION_STATUS,
    HOST_QUESTION_RING,
    HOST_QUESTION_LOGIN /* `text` is a struct host_login */
};

struct host_question {
    pthread_mutex_t turn; /* held by the thread that asks */
    pthread_mutex_t lock; /* guards the fields below */
    pthread_cond_t answered;
    bool is_open; /* asked and not answered yet; control also reads it without the lock */
    enum host_question_about about;
    char *text; /* for the answer */
    size_t room, bytes;
};

void host_question_init(struct host_question *question);

/* Returns the length of the answer, without the final 0, or -TORC_ETIMEDOUT, -TORC_ETOOBIG. */
int host_question_ask(
    struct host_question *question, enum host_question_about about, char *text, size_t room);

/* The control thread answers, between two steps. Never waits. */
void host_question_answer(struct torc_node *node);

#endif
