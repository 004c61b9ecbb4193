/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/script_process.h"

#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "drivers/os.h"
#include "engine/base/mutant.h"
#include "tools/redis/channel.h"
#include "tools/redis/commands.h"
#include "tools/redis/connection.h"
#include "tools/redis/copy.h"
#include "tools/redis/lua.h"

#define BUFFERS_MAX ((size_t)64 << 20) /* bytes for a script's commands and its reply */

/* ---- commands that a script calls ---- */

struct caller {
    struct copy *copy; /* NULL: the script names no key */
    uint64_t now_ms;
    bool has_selected; /* so its further commands are meant for another database */
};

static void call(void *context, const struct words *words, struct reply *reply)
{
    struct caller *caller = context;
    const struct command_kind *kind = command_find(word_at(words, 0));
    if (kind == NULL) {
        reply_error(reply, "ERR Unknown Redis command called from script");
    } else if (!command_fits(kind, words, reply)) {
        return;
    } else if (caller->has_selected) {
        reply_error(reply, "ERR torc runs scripts in one database, and this one has called SELECT");
    } else if (kind->change != NULL && kind->run == NULL && kind->change != change_watch) {
        if (caller->copy != NULL)
            copy_run(caller->copy, kind, words, reply);
        else
            reply_error(reply, "ERR torc runs scripts on one key: name it as KEYS[1]");
    } else if (kind->answer == answer_time) {
        reply_time_of_day(reply, caller->now_ms);
    } else if (kind->answer == answer_ping || kind->answer == answer_echo) {
        connection_answer_part(NULL, kind, words, reply);
    } else {
        caller->has_selected = kind->run == run_select && !MUTANT(script_select_ignored);
        reply_error(reply, "ERR This Redis command is not allowed from script");
    }
}

/* ---- a script ---- */

/* Runs it, and updates `head`. A value that it writes is in `made` then. */
static void run(struct lua *lua, const struct words *request, struct script_head *head,
    struct buffer *made, struct reply *reply)
{
    struct copy copy;
    struct caller caller = {.copy = head->keys != 0 ? &copy : NULL, .now_ms = head->now_ms};
    struct change change = {.words = request,
        .key = SCRIPT_KEYS,
        .record = head->record,
        .reply = reply,
        .made = made,
        .now_ms = head->now_ms};
    const struct lua_script script = {.text = word_at(request, SCRIPT_TEXT),
        .words = request,
        .first = SCRIPT_KEYS,
        .keys = head->keys,
        .call = call,
        .context = &caller};
    change.record.value = word_at(request, SCRIPT_VALUE);
    if (caller.copy != NULL)
        copy_begin(&copy, &change);
    head->is_good = lua_run(lua, &script, reply);
    if (caller.copy != NULL)
        copy_end(&copy, &change);
    head->record = change.record;
}

/* ---- the process ---- */

static _Noreturn void give_up(const char *what)
{
    fprintf(stderr, "torc-redis: the process that runs scripts cannot %s\n", what);
    _exit(EXIT_FAILURE);
}

/* The process ends after so much more processor time, at the kernel's next tick. 0: never. */
static void set_timer(timer_t timer, uint64_t limit_ns)
{
    const struct itimerspec once = {.it_value = os_timespec(limit_ns)};
    if (timer_settime(timer, 0, &once, NULL) != 0)
        give_up("set its timer");
}

/* Lua is opened before the script comes, and closed behind its answer, so nobody waits for that. */
static void serve_script(struct channel *channel, timer_t timer)
{
    struct buffer_budget budget = {.max = BUFFERS_MAX};
    struct buffer made = {.budget = &budget};
    struct reply reply = {.buffer.budget = &budget};
    struct script_head head;
    struct words request;
    struct lua *lua = lua_prepare();
    if (lua == NULL)
        give_up("allocate memory");
    srand((unsigned)os_clock_ns(CLOCK_MONOTONIC)); /* math.randomseed is for one script */
    if (channel_receive(channel, &request) != CHANNEL_OK)
        _exit(EXIT_SUCCESS);
    memcpy(&head, word_at(&request, SCRIPT_HEAD).at, sizeof head);
    reply.is_resp3 = head.is_resp3;
    set_timer(timer, head.limit_ns);
    run(lua, &request, &head, &made, &reply);
    set_timer(timer, 0);
    channel_begin(channel);
    channel_add(channel, &head, sizeof head);
    channel_add(
        channel, head.record.value.at, head.record.is_written ? head.record.value.bytes : 0);
    channel_add(channel, reply.buffer.bytes, reply.buffer.used);
    if (channel_send(channel) != CHANNEL_OK)
        _exit(EXIT_FAILURE);
    lua_free(lua);
    buffer_free(&made);
    buffer_free(&reply.buffer);
    channel_free(channel);
}

/* Scripts need none of the capabilities that torc-redis has for xdp or dpdk. */
static void drop_capabilities(void)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    const struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
    (void)syscall(SYS_capset, &header, none);
}

void script_process_serve(int socket)
{
    struct buffer_budget budget = {.max = UINT32_MAX};
    struct channel channel = channel_open(socket, &budget);
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SCRIPT_TIME_SIGNAL};
    sigset_t blocked;
    timer_t timer;
    prctl(PR_SET_NAME, SCRIPT_PROCESS_NAME);
    prctl(PR_SET_DUMPABLE, 0); /* any client can make it crash */
    drop_capabilities();
    signal(SIGSEGV, SIG_DFL);
    signal(SCRIPT_TIME_SIGNAL, SIG_DFL);
    /* A signal to the whole service is for torc-redis, which still answers what it has received. */
    sigemptyset(&blocked);
    sigaddset(&blocked, SIGTERM);
    sigaddset(&blocked, SIGINT);
    sigprocmask(SIG_SETMASK, &blocked, NULL);
    if (timer_create(CLOCK_PROCESS_CPUTIME_ID, &event, &timer) != 0)
        give_up("create a timer");
    for (;;)
        serve_script(&channel, timer);
}
