/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/scripts/script_process.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "drivers/os.h"
#include "tools/redis/scripts/channel.h"
#include "tools/redis/scripts/confine.h"
#include "tools/redis/scripts/lua.h"

#define BUFFERS_MAX ((size_t)64 << 20) /* bytes for a script's commands and its reply */

/* ---- time ---- */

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

/* ---- the process ---- */

struct process {
    struct channel scripts, calls; /* two buffers for the one socket */
    struct words received;         /* the last message */
    timer_t timer;
    bool is_abandoned; /* `received` is the next script */
    bool was_full;
};

static struct word call(void *context, const struct words *words, bool is_resp3)
{
    struct process *process = context;
    struct channel *channel = &process->calls;
    channel_begin(channel, is_resp3 ? SCRIPT_CALL_RESP3 : SCRIPT_CALL);
    for (uint32_t i = 0; i < words->count; i++)
        channel_add(channel, word_at(words, i).at, word_at(words, i).bytes);
    if (channel_send(channel) != CHANNEL_OK ||
        channel_receive(channel, true, &process->received) != CHANNEL_OK)
        _exit(EXIT_FAILURE);
    process->is_abandoned = channel->kind == SCRIPT_RUN;
    return process->is_abandoned ? (struct word){0} : word_at(&process->received, 0);
}

/* False: the script has not returned. */
static bool run(struct process *process, struct lua *lua, struct reply *reply)
{
    const struct words request = process->received;
    struct script_head head;
    memcpy(&head, word_at(&request, SCRIPT_HEAD).at, sizeof head);
    const struct lua_script script = {.text = word_at(&request, SCRIPT_TEXT),
        .words = &request,
        .first = SCRIPT_KEYS,
        .keys = head.keys,
        .only_compiles = head.only_compiles,
        .call = call,
        .context = process};
    reply->is_resp3 = head.is_resp3;
    process->is_abandoned = false;
    srand((unsigned)head.seed);
    set_timer(process->timer, head.limit_ns);
    const bool has_returned = lua_run(lua, &script, reply);
    set_timer(process->timer, 0);
    process->was_full |= lua_was_full(lua);
    return has_returned;
}

/* Lua is opened before the script comes, and closed behind its answer, so nobody waits for that. */
static void serve_script(struct process *process)
{
    struct buffer_budget budget = {.max = BUFFERS_MAX};
    struct reply reply = {.buffer.budget = &budget};
    struct channel *channel = &process->scripts;
    struct lua *lua = lua_prepare();
    if (lua == NULL)
        give_up("allocate memory");
    if (!process->is_abandoned && channel_receive(channel, true, &process->received) != CHANNEL_OK)
        _exit(EXIT_SUCCESS);
    struct script_end end = {.has_returned = run(process, lua, &reply)};
    if (process->is_abandoned) {
        const struct channel used = *channel;
        *channel = process->calls;
        process->calls = used;
    } else {
        end.is_last = process->was_full;
        channel_begin(channel, SCRIPT_END);
        channel_add(channel, &end, sizeof end);
        channel_add(channel, reply.buffer.bytes, reply.buffer.used);
        if (channel_send(channel) != CHANNEL_OK || end.is_last != 0)
            _exit(EXIT_FAILURE);
        channel_free(channel);
    }
    lua_free(lua);
    buffer_free(&reply.buffer);
    channel_free(&process->calls);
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
    struct process process = {
        .scripts = channel_open(socket, &budget), .calls = channel_open(socket, &budget)};
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SCRIPT_TIME_SIGNAL};
    sigset_t blocked;
    char hash[WORD_SHA1_BYTES];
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
    if (timer_create(CLOCK_PROCESS_CPUTIME_ID, &event, &process.timer) != 0)
        give_up("create a timer");
    word_sha1(word_of(""), hash); /* OpenSSL reads files at its first use */
    if (!confine_process())
        fprintf(stderr, "torc-redis: scripts run without a filter of system calls: %s\n",
            strerror(errno));
    for (;;)
        serve_script(&process);
}
