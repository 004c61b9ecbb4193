/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A script as a step of a job. Each command that it calls runs on the job's draft. Lua cannot wait,
 * so where the draft lacks a result, the script goes on with a guessed reply, only to show what
 * else it will need. When the cluster has answered, it runs again from its start. The replies so
 * far are in a transcript, so no command is applied twice.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "tools/redis/commands.h"
#include "tools/redis/connection.h"
#include "tools/redis/job.h"
#include "tools/redis/script.h"

#define KEY_WORD     3u        /* of EVAL: the keys, then the arguments */
#define TURN_NS      10000000u /* that the scripts of a connection run before others are served */
#define PREFETCH_MAX 32u       /* declared keys that are read before the script runs */
#define GUESSES_MIN  16u       /* in a run, and */
#define GUESSES_GAIN 4u        /* for each call that the run has got further */

#define ERROR_NO_TIME "TRYAGAIN the commands before this script took all its time"
#define ERROR_SLOW    "TRYAGAIN the commands of this script took too long; nothing was changed"

/* What SELECT has made of the calls behind it. */
struct selection {
    uint16_t bucket;
    bool has_failed;
};

struct script_run {
    struct job *job;
    bool has_begun, only_reads;
    char hash[WORD_SHA1_BYTES];
    uint32_t keys;
    struct selection selected, guessed;
    struct buffer transcript;
    uint32_t calls; /* in it */

    struct step call; /* the one behind the transcript */
    struct words words;
    struct scratch memory; /* of the words */
    bool asks;             /* `call` waits for results */
    bool lists;            /* it is to list keys, which no draft can */
    bool follows_write;

    struct step guess;
    uint32_t guesses_left;
};

static struct door *door_of(const struct script_run *run)
{
    return run->job->command->connection->door;
}

static struct word word_in(const struct buffer *buffer)
{
    return (struct word){buffer->bytes, buffer->used};
}

void script_run_rewind(struct script_run *run)
{
    if (run == NULL)
        return;
    step_clear(&run->call);
    step_clear(&run->guess);
    scratch_free(&run->memory);
    buffer_free(&run->transcript);
    run->has_begun = run->asks = run->lists = false;
    run->calls = 0;
}

void script_run_free(struct script_run *run)
{
    script_run_rewind(run);
    if (run != NULL)
        budget_return(run->memory.budget, run, sizeof *run);
}

/* ---- the commands that a script calls ---- */

static bool is_answered_in_scripts(const struct command_kind *kind)
{
    static const char *const names[] = {"echo", "info", "ping", "wait"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(kind->name, names[i]) == 0)
            return kind->answer != NULL;
    return false;
}

/* A listing is no part of the transaction, and lacks its writes. SCAN promises no more anyway. */
static void begin_listing(struct script_run *run, struct step *step)
{
    if (run->follows_write && step->kind->run != run_scan)
        reply_error(&step->reply,
            "ERR a script can call '%s' only before its first write, and not in a MULTI",
            step->kind->name);
    else
        run->lists = step == &run->call;
}

/* Prepares the step. False: it has no plan to run. Its reply is empty only if it lists keys. */
static bool begin_call(struct script_run *run, struct step *step, const struct words *words,
    bool is_resp3, struct selection *selection)
{
    struct job *job = run->job;
    struct connection *connection = job->command->connection;
    const struct command_kind *kind = command_find(word_at(words, 0));
    struct reply *reply = &step->reply;
    step_clear(step);
    step->kind = kind;
    reply->is_resp3 = is_resp3;
    if (kind == NULL) {
        reply_error(reply, "ERR Unknown Redis command called from script");
    } else if (!command_fits(kind, words, reply)) {
        reply_rewind(reply, 0);
        reply_error(reply, "ERR Wrong number of args calling Redis command from script");
    } else if (kind->run == run_select) {
        selection->has_failed =
            !database_select(connection->login, words, reply, &selection->bucket);
    } else if (selection->has_failed && !MUTANT(script_select_ignored)) {
        reply_error(reply, "ERR this script has no database, since its SELECT failed");
    } else if (kind->plan != NULL && run->only_reads && (kind->flags & COMMAND_WRITE) != 0) {
        reply_error(reply, "ERR Write commands are not allowed from read-only scripts.");
    } else if (kind->plan != NULL) {
        const uint32_t number = run->calls + (step == &run->guess ? job->guesses : 0);
        step->function = kind->plan;
        step->plan.words = words;
        job_prepare(job, step, selection->bucket, (uint64_t)(job->at + 1) << 32 | number);
        return true;
    } else if (kind->run == run_scan || kind->run == run_keys || kind->run == run_dbsize ||
               kind->run == run_randomkey) {
        begin_listing(run, step);
    } else if (kind->answer == answer_time) {
        reply_time_of_day(reply, job->draft.now_ms);
    } else if (is_answered_in_scripts(kind)) {
        connection_answer_part(connection, kind, words, reply);
    } else {
        reply_error(reply, "ERR This Redis command is not allowed from script");
    }
    return false;
}

/* Returns what a command of this kind is likely to answer: nothing, in the type of its last reply.
 */
static struct word guessed_reply(const struct script_run *run, const struct command_kind *kind)
{
    switch (door_of(run)->reply_types[kind - command_kinds()]) {
    case ':':
        return word_of(":1\r\n");
    case '0':
        return word_of(":0\r\n");
    case '+':
        return word_of("+OK\r\n");
    case '*':
        return word_of("*0\r\n");
    default:
        return word_of("$-1\r\n");
    }
}

/* The call has its reply, which this returns; an empty one without memory. */
static struct word end_call(struct script_run *run)
{
    const struct word reply = word_in(&run->call.reply.buffer);
    struct draft *draft = &run->job->draft;
    const struct command_kind *kind = run->call.kind;
    draft->lacks_memory |=
        run->call.reply.is_cut || !sandbox_note(&run->transcript, &run->words, reply);
    run->asks = run->lists = false;
    run->follows_write |= kind != NULL && (kind->flags & COMMAND_WRITE) != 0;
    run->calls++;
    if (draft->lacks_memory)
        return (struct word){0};
    if (kind != NULL && reply.at[0] != '-')
        door_of(run)->reply_types[kind - command_kinds()] =
            reply.at[0] == ':' && reply.at[1] == '0' ? '0' : reply.at[0];
    return reply;
}

static bool keep_words(struct script_run *run, const struct words *words)
{
    const struct word last = word_at(words, words->count - 1);
    step_clear(&run->call);
    scratch_free(&run->memory);
    run->words = *words;
    run->words.base =
        scratch_copy(&run->memory, words->base, (size_t)(last.at - words->base) + last.bytes);
    if (words->count > WORDS_FEW)
        run->words.many =
            scratch_copy(&run->memory, words->many, words->count * sizeof *words->many);
    return run->words.base != NULL && (words->count <= WORDS_FEW || run->words.many != NULL);
}

static struct word guess(struct script_run *run, const struct words *words, bool is_resp3)
{
    struct step *step = &run->guess;
    if (run->guesses_left == 0 || !job_may_guess(run->job))
        return (struct word){0};
    run->guesses_left--;
    if (begin_call(run, step, words, is_resp3, &run->guessed) &&
        step_run(step, &run->job->draft, STEP_IS_GUESS) != STEP_REPLIED)
        return guessed_reply(run, step->kind);
    return step->reply.is_cut ? (struct word){0} : word_in(&step->reply.buffer);
}

static struct word call(void *context, const struct words *words, bool is_resp3)
{
    struct script_run *run = context;
    struct draft *draft = &run->job->draft;
    if (run->asks)
        return guess(run, words, is_resp3);
    if (!keep_words(run, words)) {
        draft->lacks_memory = true;
        return (struct word){0};
    }
    if (!begin_call(run, &run->call, &run->words, is_resp3, &run->selected) ||
        step_run(&run->call, draft, 0) == STEP_REPLIED) {
        run->guesses_left += GUESSES_GAIN;
        return run->lists ? (struct word){0} : end_call(run);
    }
    run->asks = true;
    run->guessed = run->selected;
    run->job->asks_to_write = plan_writes(&run->call.plan);
    if (draft->is_full || run->job->guesses_max == 0)
        return (struct word){0};
    return guessed_reply(run, run->call.kind);
}

/* ---- the script ---- */

#define ERROR_NO_SCRIPT "NOSCRIPT No matching script. Please use EVAL."

static bool has_its_text(const struct step *step)
{
    return strncmp(step->kind->name, "evalsha", strlen("evalsha")) != 0;
}

/* False, after an error. */
static bool find_text(struct script_run *run, struct step *step, struct word *text)
{
    *text = word_at(step->plan.words, 1);
    if (!has_its_text(step)) {
        const struct script *script = script_find(door_of(run), *text);
        if (script == NULL) {
            reply_error(&step->reply, ERROR_NO_SCRIPT);
            return false;
        }
        memcpy(run->hash, script->hash, sizeof run->hash);
        *text = (struct word){script->text, script->bytes};
    }
    run->only_reads = (step->kind->flags & COMMAND_WRITE) == 0;
    return script_read_flags(text, &run->only_reads, &step->reply);
}

/* False, after an error. */
static bool begin(struct script_run *run, struct step *step)
{
    const struct words *words = step->plan.words;
    struct word text;
    int64_t keys = 0;
    draft_mark(&run->job->draft, DRAFT_SCRIPT);
    if (!has_its_text(step) && word_at(words, 1).bytes != WORD_SHA1_BYTES - 1)
        reply_error(&step->reply, ERROR_NO_SCRIPT);
    else if (!word_number(word_at(words, 2), &keys))
        reply_error(&step->reply, ERROR_NOT_A_NUMBER);
    else if (keys < 0)
        reply_error(&step->reply, "ERR Number of keys can't be negative");
    else if (keys > words->count - KEY_WORD)
        reply_error(&step->reply, "ERR Number of keys can't be greater than number of args");
    if (step->reply.buffer.used != 0 || !find_text(run, step, &text))
        return false;
    const struct script *script = has_its_text(step)
                                      ? script_remember(door_of(run), word_at(words, 1), run->hash)
                                      : script_find(door_of(run), word_of(run->hash));
    run->job->may_write |= script != NULL && script->has_written;
    run->keys = (uint32_t)keys;
    run->selected = (struct selection){.bucket = step->plan.bucket};
    run->follows_write = run->job->at != 0;
    run->has_begun = true;
    return true;
}

/* Guesses that the script reads its declared keys, which saves most scripts a run. True: the draft
 * has questions. */
static bool prefetch(struct script_run *run, const struct step *step)
{
    struct job *job = run->job;
    bool asks = false;
    draft_mark(&job->draft, DRAFT_GUESS);
    for (uint32_t i = 0; i < run->keys && i < PREFETCH_MAX && job_may_guess(job); i++) {
        const struct word key = word_at(step->plan.words, KEY_WORD + i);
        const struct torc_action get = {
            .verb = TORC_DO_GET, .bucket = run->selected.bucket, .key = word_bytes(key)};
        struct torc_done done;
        if (key.bytes != 0 && key.bytes <= TORC_KEY_BYTES_MAX)
            asks |= !draft_apply(&job->draft, &get, 1, DRAFT_NEEDS_RESULTS, &done, &run->memory);
    }
    job->asks_to_write = false;
    job->asks_declared = asks;
    if (!asks)
        draft_return(&job->draft, DRAFT_GUESS);
    return asks;
}

/* A script that fails changes nothing. What it has read still counts, since its reply shows it. */
static enum step_result end(struct script_run *run, bool is_good)
{
    if (!is_good && !MUTANT(failed_script_writes))
        draft_return(&run->job->draft, DRAFT_SCRIPT);
    script_run_rewind(run);
    return STEP_REPLIED;
}

static void resume(struct command *command)
{
    job_resume(command->job);
}

/* False: the job has failed, or waits. Each script ends in time, but very many may be due at once,
 * and a pipeline of those that never wait for the cluster has to let others take turns. */
static bool may_run(struct script_run *run)
{
    struct command *command = run->job->command;
    struct connection *connection = command->connection;
    const struct door *door = connection->door;
    if (connection->script_turn_ns != door->now_ns) {
        connection->script_turn_ns = door->now_ns;
        connection->script_ns = 0;
    }
    if (door->now_ns >= command->deadline_ns ||
        door->scripts_ns >= door->settings->sandbox->patience_ns) {
        reply_error(&command->reply, "%s", run->calls == 0 ? ERROR_NO_TIME : ERROR_SLOW);
        job_fail(run->job);
        return false;
    }
    if (connection->script_ns >= TURN_NS)
        door_wait(command, resume);
    return connection->script_ns < TURN_NS;
}

static void listed(struct command *part)
{
    struct job *job = part->parent->job;
    reply_take(&job->script->call.reply, &part->reply);
    part->words = (struct words){0};
    command_free(part);
    job_resume(job);
}

static enum step_result list_keys(struct script_run *run)
{
    struct command *part = command_part(run->job->command, run->call.kind, run->words, listed);
    run->job->draft.lacks_memory |= part == NULL;
    if (part == NULL)
        return STEP_REPLIED;
    part->bucket = run->selected.bucket;
    part->reply.is_resp3 = run->call.reply.is_resp3;
    part->kind->run(part);
    return STEP_PAUSES;
}

static enum step_result run_once(struct script_run *run, struct step *step)
{
    struct job *job = run->job;
    struct door *door = door_of(run);
    const uint64_t before_ns = door->scripts_ns;
    struct sandbox_script script = {.words = step->plan.words,
        .first = KEY_WORD,
        .keys = run->keys,
        .seed = step->plan.random,
        .transcript = word_in(&run->transcript),
        .call = call,
        .context = run};
    if (!find_text(run, step, &script.text))
        return end(run, false);
    run->guesses_left = GUESSES_MIN;
    const enum sandbox_result result = door_run_script(door, &script, &step->reply);
    job->command->connection->script_ns += door->scripts_ns - before_ns;
    struct script *known = job->draft.has_writes ? script_find(door, word_of(run->hash)) : NULL;
    if (known != NULL)
        known->has_written = true;
    if (result == SANDBOX_UNAVAILABLE) {
        reply_take(&job->command->reply, &step->reply);
        job_fail(job);
        return STEP_PAUSES;
    }
    if (result == SANDBOX_DIVERGED) { /* as one that uses the address of a table may */
        (void)end(run, false);
        door_wait(job->command, resume);
        return STEP_PAUSES;
    }
    if (run->lists && result == SANDBOX_STOPPED)
        return list_keys(run);
    if (!run->asks)
        return end(run, result == SANDBOX_RETURNED);
    if (result == SANDBOX_ENDED) /* perhaps for a guessed reply */
        job->guesses_max = 0;
    reply_rewind(&step->reply, 0);
    return STEP_ASKS;
}

enum step_result script_run(struct job *job, struct step *step)
{
    struct buffer_budget *budget = job->lists.budget;
    if (job->script == NULL && (job->script = budget_take(budget, sizeof *job->script)) != NULL) {
        const struct step empty = {.plan.memory.budget = budget, .reply.buffer.budget = budget};
        *job->script = (struct script_run){.job = job,
            .transcript.budget = budget,
            .call = empty,
            .memory.budget = budget,
            .guess = empty};
    }
    struct script_run *run = job->script;
    job->draft.lacks_memory |= run == NULL;
    if (run == NULL)
        return STEP_REPLIED;
    if (!run->has_begun) {
        if (!begin(run, step))
            return STEP_REPLIED;
        if (prefetch(run, step))
            return STEP_ASKS;
    }
    if (run->asks && step_run(&run->call, &job->draft, 0) != STEP_REPLIED) {
        job->asks_to_write = plan_writes(&run->call.plan);
        return STEP_ASKS;
    }
    if ((run->asks || run->lists) && end_call(run).bytes == 0)
        return STEP_REPLIED;
    return may_run(run) ? run_once(run, step) : STEP_PAUSES;
}

/* ---- EVAL and its kin, alone ---- */

static void ended(struct job *job)
{
    struct command *command = job->command;
    if (job->outcome == JOB_DONE)
        reply_take(&command->reply, &job->step->reply);
    command_drop_job(command);
    connection_answered(command);
}

void run_eval(struct command *command)
{
    struct job *job = job_create(command, 1, ended);
    if (job == NULL) {
        command_refuse(command, ERROR_NO_MEMORY);
        return;
    }
    job_step(job, 0, command->kind, &command->words);
    job_resume(job);
}
