/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/script_process.h"

#include <errno.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <xxhash.h>

#include "drivers/os.h"
#include "engine/base/mutant.h"
#include "tools/redis/channel.h"
#include "tools/redis/confine.h"
#include "tools/redis/lua.h"
#include "tools/redis/sandbox.h"

#define BUFFERS_MAX ((size_t)64 << 20) /* bytes for a script's commands and its reply */

uint64_t script_call_hash(const struct words *words)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < words->count; i++)
        hash = XXH3_64bits_withSeed(word_at(words, i).at, word_at(words, i).bytes, hash);
    return hash;
}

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

static void extend_timer(timer_t timer, uint64_t more_ns)
{
    struct itimerspec left;
    if (more_ns != 0 && timer_gettime(timer, &left) == 0)
        set_timer(timer, (uint64_t)left.it_value.tv_sec * 1000000000u +
                             (uint64_t)left.it_value.tv_nsec + more_ns);
}

/* ---- commands that a script calls ---- */

struct caller {
    struct channel channel;
    struct word transcript; /* what is left of it */
    timer_t timer;
    uint64_t limit_ns, calls;
    enum sandbox_result failure; /* if the script does not return */
};

static struct word replay(struct caller *caller, const struct words *words)
{
    struct script_note note;
    memcpy(&note, caller->transcript.at, sizeof note);
    const struct word reply = {caller->transcript.at + sizeof note, note.bytes};
    if (note.call != script_call_hash(words) && !MUTANT(script_replay_unchecked))
        return (struct word){0};
    caller->transcript.at += sizeof note + note.bytes;
    caller->transcript.bytes -= sizeof note + note.bytes;
    return reply;
}

static struct word call(void *context, const struct words *words, bool is_resp3)
{
    struct caller *caller = context;
    struct channel *channel = &caller->channel;
    struct words answer;
    caller->calls++;
    extend_timer(caller->timer, script_time_ns(caller->limit_ns, caller->calls) -
                                    script_time_ns(caller->limit_ns, caller->calls - 1));
    if (caller->transcript.bytes != 0)
        return replay(caller, words);
    channel_begin(channel, is_resp3 ? SCRIPT_CALL_RESP3 : SCRIPT_CALL);
    for (uint32_t i = 0; i < words->count; i++)
        channel_add(channel, word_at(words, i).at, word_at(words, i).bytes);
    if (channel_send(channel) != CHANNEL_OK || channel_receive(channel, &answer) != CHANNEL_OK)
        _exit(EXIT_FAILURE);
    if (word_at(&answer, 0).bytes == 0)
        caller->failure = SANDBOX_STOPPED;
    return word_at(&answer, 0);
}

/* ---- the process ---- */

static enum sandbox_result run(struct lua *lua, const struct channel *channel,
    const struct words *request, timer_t timer, struct reply *reply)
{
    struct script_head head;
    memcpy(&head, word_at(request, SCRIPT_HEAD).at, sizeof head);
    struct caller caller = {.channel = channel_open(channel->socket, channel->message.budget),
        .transcript = word_at(request, SCRIPT_TRANSCRIPT),
        .timer = timer,
        .limit_ns = head.limit_ns,
        .failure = SANDBOX_FAILED};
    const struct lua_script script = {.text = word_at(request, SCRIPT_TEXT),
        .words = request,
        .first = SCRIPT_KEYS,
        .keys = head.keys,
        .only_compiles = head.only_compiles,
        .call = call,
        .context = &caller};
    reply->is_resp3 = head.is_resp3;
    srand((unsigned)head.seed);
    set_timer(timer, head.limit_ns);
    const bool is_good = lua_run(lua, &script, reply);
    set_timer(timer, 0);
    channel_free(&caller.channel);
    if (caller.transcript.bytes == 0)
        return is_good ? SANDBOX_RETURNED : caller.failure;
    reply_rewind(reply, 0);
    return SANDBOX_DIVERGED;
}

/* Lua is opened before the script comes, and closed behind its answer, so nobody waits for that. */
static void serve_script(struct channel *channel, timer_t timer)
{
    struct buffer_budget budget = {.max = BUFFERS_MAX};
    struct reply reply = {.buffer.budget = &budget};
    struct words request;
    struct lua *lua = lua_prepare();
    if (lua == NULL)
        give_up("allocate memory");
    if (channel_receive(channel, &request) != CHANNEL_OK)
        _exit(EXIT_SUCCESS);
    struct script_end end = {.result = (uint8_t)run(lua, channel, &request, timer, &reply)};
    end.is_last = lua_was_full(lua);
    channel_begin(channel, SCRIPT_END);
    channel_add(channel, &end, sizeof end);
    channel_add(channel, reply.buffer.bytes, reply.buffer.used);
    if (channel_send(channel) != CHANNEL_OK || end.is_last != 0)
        _exit(EXIT_FAILURE);
    lua_free(lua);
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
    if (timer_create(CLOCK_PROCESS_CPUTIME_ID, &event, &timer) != 0)
        give_up("create a timer");
    word_sha1(word_of(""), hash); /* OpenSSL reads files at its first use */
    if (!confine_process())
        fprintf(stderr, "torc-redis: scripts run without a filter of system calls: %s\n",
            strerror(errno));
    for (;;)
        serve_script(&channel, timer);
}
