/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/sandbox.h"

#include <errno.h>
#include <spawn.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "drivers/os.h"
#include "engine/base/assert.h"
#include "tools/redis/channel.h"
#include "tools/redis/script_process.h"

/* ---- the process ---- */

void sandbox_enter(int argc, char **argv)
{
    if (argc == 1 && strcmp(argv[0], SCRIPT_PROCESS_NAME) == 0)
        script_process_serve(STDIN_FILENO);
}

/* Returns 0 or an errno. /proc/self/exe is this very program, also after an upgrade of its file. */
static int spawn(int socket, pid_t *process)
{
    char name[] = SCRIPT_PROCESS_NAME;
    char *const arguments[] = {name, NULL};
    posix_spawn_file_actions_t actions;
    int error = posix_spawn_file_actions_init(&actions);
    if (error != 0)
        return error;
    error = posix_spawn_file_actions_adddup2(&actions, socket, STDIN_FILENO);
    if (error == 0)
        error = posix_spawn(process, "/proc/self/exe", &actions, NULL, arguments, environ);
    posix_spawn_file_actions_destroy(&actions);
    return error;
}

/* Returns 0 or an errno. */
static int start(struct sandbox *sandbox)
{
    const struct timespec wait = os_timespec(sandbox->patience_ns);
    const struct timeval timeout = {wait.tv_sec, wait.tv_nsec / 1000};
    int ends[2];
    pid_t process;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return errno;
    setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(ends[0], SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, the kernel keeps no status */
    const int error = spawn(ends[1], &process);
    close(ends[1]);
    if (error != 0) {
        close(ends[0]);
        return error;
    }
    sandbox->process = process;
    sandbox->socket = ends[0];
    return 0;
}

/* Returns the signal that has ended the process; 0 if it exited. */
static int stop(struct sandbox *sandbox)
{
    int status = 0;
    kill(sandbox->process, SIGKILL);
    while (waitpid(sandbox->process, &status, 0) < 0 && errno == EINTR)
        continue;
    close(sandbox->socket);
    sandbox->process = 0;
    return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

void sandbox_close(struct sandbox *sandbox)
{
    if (sandbox->process != 0)
        (void)stop(sandbox);
}

/* ---- a run ---- */

bool sandbox_note(struct buffer *transcript, const struct words *call, struct word reply)
{
    const struct script_note note = {script_call_hash(call), reply.bytes};
    return buffer_append(transcript, &note, sizeof note) &&
           buffer_append(transcript, reply.at, reply.bytes);
}

struct run {
    struct sandbox *sandbox;
    const struct sandbox_script *script;
    struct channel channel;
    struct words message;
    uint64_t calls;
    uint64_t calls_ns;  /* that they have taken by the clock, until it is beyond the limit */
    uint64_t thread_ns; /* the thread's processor time then; 0 before */
    bool is_late;
};

static enum channel_result send_script(struct run *run, bool is_resp3)
{
    const struct sandbox_script *script = run->script;
    struct channel *channel = &run->channel;
    struct script_head head;
    memset(&head, 0, sizeof head); /* its padding, too */
    head.limit_ns = run->sandbox->limit_ns;
    head.seed = script->seed;
    head.keys = script->keys;
    head.is_resp3 = is_resp3;
    head.only_compiles = script->only_compiles;
    channel_begin(channel, SCRIPT_RUN);
    channel_add(channel, &head, sizeof head);
    channel_add(channel, script->text.at, script->text.bytes);
    channel_add(channel, script->transcript.at, script->transcript.bytes);
    for (uint32_t i = script->first; script->words != NULL && i < script->words->count; i++)
        channel_add(channel, word_at(script->words, i).at, word_at(script->words, i).bytes);
    return channel_send(channel);
}

/* Processor time takes a system call to read, so that begins only once the clock gives a reason. */
static bool has_time(struct run *run)
{
    if (run->calls_ns < run->sandbox->limit_ns / 4)
        return true;
    const uint64_t now_ns = os_clock_ns(CLOCK_THREAD_CPUTIME_ID);
    if (run->thread_ns == 0)
        run->thread_ns = now_ns;
    return now_ns - run->thread_ns <= script_time_ns(run->sandbox->limit_ns, run->calls);
}

static enum channel_result answer_call(struct run *run)
{
    struct word reply = {0};
    const uint64_t begun_ns = os_clock_ns(CLOCK_MONOTONIC);
    run->is_late = !has_time(run);
    if (!run->is_late)
        reply = run->script->call(
            run->script->context, &run->message, run->channel.kind == SCRIPT_CALL_RESP3);
    run->calls++;
    run->calls_ns += os_clock_ns(CLOCK_MONOTONIC) - begun_ns;
    channel_begin(&run->channel, SCRIPT_REPLY);
    channel_add(&run->channel, reply.at, reply.bytes);
    return channel_send(&run->channel);
}

/* Answers calls until the script's end is in run->message. */
static enum channel_result converse(struct run *run, bool is_resp3)
{
    enum channel_result result = send_script(run, is_resp3);
    while (result == CHANNEL_OK) {
        result = channel_receive(&run->channel, &run->message);
        if (result != CHANNEL_OK || run->channel.kind == SCRIPT_END)
            break;
        result = run->script->call != NULL ? answer_call(run) : CHANNEL_BROKEN;
    }
    if (result == CHANNEL_OK &&
        (run->message.count != 2 || word_at(&run->message, 0).bytes != sizeof(struct script_end)))
        return CHANNEL_BROKEN;
    return result;
}

static enum sandbox_result reply_late(const struct sandbox *sandbox, struct reply *reply)
{
    reply_error(reply, "ERR the script took longer than %llu ms",
        (unsigned long long)(sandbox->limit_ns / 1000000));
    return SANDBOX_ENDED;
}

static enum sandbox_result take_end(struct run *run, struct reply *reply)
{
    const struct word answer = word_at(&run->message, 1);
    struct script_end end;
    memcpy(&end, word_at(&run->message, 0).at, sizeof end);
    if (end.is_last != 0)
        (void)stop(run->sandbox);
    if (run->is_late)
        return reply_late(run->sandbox, reply);
    reply->is_cut = !buffer_append(&reply->buffer, answer.at, answer.bytes);
    return reply->is_cut ? SANDBOX_FAILED : (enum sandbox_result)end.result;
}

/* Ends the process, and tells the client why. */
static enum sandbox_result give_up(
    struct sandbox *sandbox, enum channel_result result, struct reply *reply)
{
    const int ended_by = stop(sandbox);
    if (ended_by == SCRIPT_TIME_SIGNAL)
        return reply_late(sandbox, reply);
    if (result == CHANNEL_NO_MEMORY)
        reply_error(reply, "OOM torc-redis has no memory left for this script");
    else if (result == CHANNEL_TIMED_OUT)
        reply_error(reply, "TRYAGAIN the process that runs scripts is stalled");
    else if (ended_by == SIGSEGV)
        reply_error(reply, "ERR the script crashed Lua, as a very long pattern can");
    else
        reply_error(reply, "ERR the process that ran the script ended: %s",
            ended_by != 0 ? strsignal(ended_by) : "see the log of torc-redis");
    return result == CHANNEL_TIMED_OUT ? SANDBOX_UNAVAILABLE : SANDBOX_ENDED;
}

/* True if the process has ended while it was idle: somebody has killed it. */
static bool is_gone(const struct sandbox *sandbox)
{
    uint8_t byte;
    return recv(sandbox->socket, &byte, 1, MSG_DONTWAIT | MSG_PEEK) >= 0 || errno != EAGAIN;
}

enum sandbox_result sandbox_run(struct sandbox *sandbox, const struct sandbox_script *script,
    struct reply *reply, uint64_t *spent_ns)
{
    const uint64_t begun_ns = os_clock_ns(CLOCK_MONOTONIC);
    TORC_ASSERT(reply->buffer.used == 0);
    if (sandbox->process != 0 && is_gone(sandbox))
        (void)stop(sandbox);
    const int error = sandbox->process == 0 ? start(sandbox) : 0;
    if (error != 0) {
        reply_error(reply, "TRYAGAIN torc-redis cannot start the process that runs scripts: %s",
            strerror(error));
        return SANDBOX_UNAVAILABLE;
    }
    struct run run = {.sandbox = sandbox,
        .script = script,
        .channel = channel_open(sandbox->socket, reply->buffer.budget)};
    const enum channel_result talk = converse(&run, reply->is_resp3);
    const enum sandbox_result result =
        talk == CHANNEL_OK ? take_end(&run, reply) : give_up(sandbox, talk, reply);
    channel_free(&run.channel);
    *spent_ns += os_clock_ns(CLOCK_MONOTONIC) - begun_ns;
    return result;
}
