/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the commands on strings and on keys of any type share.
 */
#ifndef COMMANDS_KEYS_H
#define COMMANDS_KEYS_H

#include "tools/redis/commands/command.h"

#define KEYS_READ   (COMMAND_READONLY | COMMAND_FAST)
#define KEYS_UPDATE (COMMAND_WRITE | COMMAND_FAST)

/* Of a command that does the same to each of its keys. All 0 at first. */
struct keys_walk {
    uint32_t added, answered; /* keys; the plan counts those that it has answered */
    int64_t sum;
};

/* Adds the verb for the next keys, which are all words behind the name. Returns what the
 * plan is to return; PLAN_REPLIED once all were added before. */
enum plan_next keys_add(struct plan *plan, struct keys_walk *walk, enum torc_do verb);

/* Adds a verb for the key in word 1. */
static inline struct torc_action *keys_add_first(struct plan *plan, enum torc_do verb)
{
    return plan_add(plan, verb, TORC_TYPE_NONE, plan_word(plan, 1));
}

/* Replies 1 if the round's first action was OK, else 0. */
enum plan_next keys_reply_flag(struct plan *plan);

/* Returns what TYPE answers for an enum torc_type. */
const char *key_type_name(uint8_t type);

#endif
