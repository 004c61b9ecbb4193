/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What the commands that write streams (streams.c) and those that read them (stream_reads.c) share.
 */
#ifndef REDIS_TYPES_STREAM_H
#define REDIS_TYPES_STREAM_H

#include "tools/redis/types/collection.h"

#define ERROR_STREAM_ID "ERR Invalid stream ID specified as stream command argument"

/* Reads "MS-COUNT", or "MS", which gets `count`. False: the word is neither. */
bool word_id(struct word word, uint64_t count, struct redis_id *id);

/* Returns the name of the entry with this id. */
struct torc_bytes id_name(struct plan *plan, struct redis_id id);

/* Replies with the id that a name stands for. */
void reply_id(struct reply *reply, struct torc_bytes name);

/* stream_reads.c */
enum plan_next plan_xinfo(struct plan *plan);
enum plan_next plan_xrange(struct plan *plan);
enum plan_next plan_xread(struct plan *plan);
enum plan_next plan_xrevrange(struct plan *plan);

#endif
