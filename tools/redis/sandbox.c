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

static enum channel_result send_script(
    struct channel *channel, struct script_head head, struct word text, const struct change *change)
{
    channel_begin(channel);
    channel_add(channel, &head, sizeof head);
    channel_add(channel, change->record.value.at, change->record.value.bytes);
    channel_add(channel, text.at, text.bytes);
    for (uint32_t i = change->key; i < change->words->count; i++)
        channel_add(channel, change_word(change, i).at, change_word(change, i).bytes);
    return channel_send(channel);
}

static void take_record(struct change *change, struct record record, struct word value)
{
    record.version = change->record.version;
    record.value = change->record.value;
    if (record.exists && record.is_written) {
        if (!change_make(change, value.at, value.bytes, NULL, 0))
            return;
        record.value = change->record.value;
    }
    change->record = record;
}

static enum channel_result take_answer(
    struct channel *channel, uint32_t keys, struct change *change)
{
    struct script_head head;
    struct words words;
    const enum channel_result result = channel_receive(channel, &words);
    if (result != CHANNEL_OK)
        return result;
    if (words.count != SCRIPT_ANSWER_WORDS || word_at(&words, SCRIPT_HEAD).bytes != sizeof head)
        return CHANNEL_BROKEN;
    memcpy(&head, word_at(&words, SCRIPT_HEAD).at, sizeof head);
    if (head.is_good && keys != 0)
        take_record(change, head.record, word_at(&words, SCRIPT_VALUE));
    const struct word answer = word_at(&words, SCRIPT_REPLY);
    if (change->reply->buffer.used == 0) /* else it has an error about the value */
        change->reply->is_cut = !buffer_append(&change->reply->buffer, answer.at, answer.bytes);
    return CHANNEL_OK;
}

/* Ends the process, and tells the client why. */
static void give_up(struct sandbox *sandbox, enum channel_result result, struct reply *reply)
{
    const int ended_by = stop(sandbox);
    if (ended_by == SCRIPT_TIME_SIGNAL)
        reply_error(reply, "ERR the script took longer than %llu ms",
            (unsigned long long)(sandbox->limit_ns / 1000000));
    else if (result == CHANNEL_NO_MEMORY)
        reply_error(reply, "OOM torc-redis has no memory left for this script");
    else if (result == CHANNEL_TIMED_OUT)
        reply_error(reply, "TRYAGAIN the process that runs scripts is stalled");
    else if (ended_by == SIGSEGV)
        reply_error(reply, "ERR the script crashed Lua, as a very long pattern can");
    else
        reply_error(reply, "ERR the process that ran the script ended: %s",
            ended_by != 0 ? strsignal(ended_by) : "see the log of torc-redis");
}

/* True if the process has ended while it was idle: somebody has killed it. */
static bool is_gone(const struct sandbox *sandbox)
{
    uint8_t byte;
    return recv(sandbox->socket, &byte, 1, MSG_DONTWAIT | MSG_PEEK) >= 0 || errno != EAGAIN;
}

uint64_t sandbox_run(
    struct sandbox *sandbox, struct word text, uint32_t keys, struct change *change)
{
    const uint64_t begun_ns = os_clock_ns(CLOCK_MONOTONIC);
    struct reply *reply = change->reply;
    struct script_head head = {.limit_ns = sandbox->limit_ns,
        .now_ms = change->now_ms,
        .record = change->record,
        .keys = keys,
        .is_resp3 = reply->is_resp3};
    TORC_ASSERT(reply->buffer.used == 0);
    head.record.value.at = NULL;
    if (sandbox->process != 0 && is_gone(sandbox))
        (void)stop(sandbox);
    const int error = sandbox->process == 0 ? start(sandbox) : 0;
    if (error != 0) {
        reply_error(reply, "TRYAGAIN torc-redis cannot start the process that runs scripts: %s",
            strerror(error));
        return os_clock_ns(CLOCK_MONOTONIC) - begun_ns;
    }
    struct channel channel = channel_open(sandbox->socket, reply->buffer.budget);
    enum channel_result result = send_script(&channel, head, text, change);
    if (result == CHANNEL_OK)
        result = take_answer(&channel, keys, change);
    if (result != CHANNEL_OK)
        give_up(sandbox, result, reply);
    channel_free(&channel);
    return os_clock_ns(CLOCK_MONOTONIC) - begun_ns;
}
