/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The functions of each command, for the table in commands.c. command.h says what they do.
 */
#ifndef REDIS_COMMANDS_H
#define REDIS_COMMANDS_H

#include "tools/redis/command.h"

/* The tables of families: collections */

/* blocking commands and messages */

/* tables */

/* string_commands.c */
void change_append(struct change *change);
void change_get(struct change *change);
void change_getdel(struct change *change);
void change_getex(struct change *change);
void change_getrange(struct change *change);
void change_getset(struct change *change);
void change_mset(struct change *change);
enum command_begin begin_mset(struct change *change, struct torc_call *call);
void called_mset(struct change *change, const struct torc_called *called);
void change_set(struct change *change);
enum command_begin begin_set(struct change *change, struct torc_call *call);
void called_set(struct change *change, const struct torc_called *called);
void change_setex(struct change *change);
enum command_begin begin_setex(struct change *change, struct torc_call *call);
void change_setnx(struct change *change);
enum command_begin begin_setnx(struct change *change, struct torc_call *call);
/* Answers 1 if the call changed the record, else 0. */
void called_flag(struct change *change, const struct torc_called *called);
void change_setrange(struct change *change);
void change_strlen(struct change *change);

/* number_commands.c */
void change_incr(struct change *change);
enum command_begin begin_incr(struct change *change, struct torc_call *call);
void called_incr(struct change *change, const struct torc_called *called);
void change_incrbyfloat(struct change *change);

/* expiry_commands.c */
void change_expire(struct change *change);
enum command_begin begin_expire(struct change *change, struct torc_call *call);
void change_expiretime(struct change *change);
void change_persist(struct change *change);
void change_pexpiretime(struct change *change);
void change_pttl(struct change *change);
void change_ttl(struct change *change);

/* key_commands.c */
void change_del(struct change *change);
enum command_begin begin_del(struct change *change, struct torc_call *call);
void called_del(struct change *change, const struct torc_called *called);
void change_delifeq(struct change *change);
void change_delex(struct change *change);
void change_exists(struct change *change);
void change_touch(struct change *change);
void change_type(struct change *change);
void run_memory(struct command *command);

/* auth_commands.c */
void answer_acl(struct command *command);
void answer_auth(struct command *command);
void answer_hello(struct command *command);
/* Of an AUTH or HELLO: its kind, or one that waits for the nodes if it names an account. */
const struct command_kind *auth_kind(const struct command *command);

/* connection_commands.c */
/* Gives the command's connection a name. False, after an error. */
bool command_name_connection(struct command *command, struct word name);
void answer_client(struct command *command);
void answer_echo(struct command *command);
void answer_ok(struct command *command);
void answer_ping(struct command *command);
void answer_quit(struct command *command);
void answer_reset(struct command *command);

void answer_subscribe(struct command *command);
void answer_wait(struct command *command);

/* database.c */
void run_select(struct command *command);

/* database_commands.c */
struct flush;
/* Frees what an answered command holds. NULL is allowed. */
void flush_free(struct flush *flush);
void run_flush(struct command *command);

/* transaction.c */
void change_watch(struct change *change);
void answer_discard(struct command *command);
void run_exec(struct command *command);
void answer_multi(struct command *command);
void answer_unwatch(struct command *command);

/* scan_commands.c */
struct scan;
/* As flush_free. */
void scan_free(struct scan *scan);
void run_dbsize(struct command *command);
void run_keys(struct command *command);
void run_randomkey(struct command *command);
void run_scan(struct command *command);

/* script.c */
struct scripts;
/* As flush_free. */
void scripts_free(struct scripts *scripts);
void answer_script(struct command *command);
void run_eval(struct command *command);

/* cluster.c */
void answer_cluster(struct command *command);

/* server_commands.c */
void answer_command(struct command *command);
void answer_config(struct command *command);
void answer_info(struct command *command);
void answer_latency(struct command *command);
void answer_slowlog(struct command *command);
void answer_time(struct command *command);
void reply_time_of_day(struct reply *reply, uint64_t now_ms);

#endif
