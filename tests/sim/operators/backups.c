/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/sim/operators/backups.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/harness/excuses.h"
#include "tests/harness/increments.h"
#include "tests/sim/operators/buckets.h"
#include "tests/sim/run_internal.h"

#define BACKUPS     8u /* in a run, on average */
#define TIMEOUT_NS  (300 * MS)
#define PATIENCE_NS (20 * S)

struct saved {
    struct program_backup file;
    struct history_op *key; /* of each key of the crew: a get. NULL: there is no backup */
    struct tables_mark table;
    struct logs_mark log;
};

struct backups {
    struct run *run;
    struct program_config program;
    struct backup_job job;
    struct prng prng;
    uint64_t next_ns, stop_ns, restored_ns;
    struct saved last, chosen;
    struct increments increments;
    uint64_t left_out;    /* keys that the restore says it had no room for in a cache */
    bool asks_for_repair; /* the restore has */
    bool met_read_only;   /* the last backup has, so it may have replayed entries in doubt */
};

static void notice(void *context, enum torc_notice kind, const char *text)
{
    struct backups *backups = context;
    backups->asks_for_repair |= kind == TORC_NOTICE_WARNING && strstr(text, "table repair") != NULL;
    run_story(backups->run, text);
}

/* A backup that finds no quiet moment would make a short run many times longer. */
static bool has_time(void *context, uint64_t done, uint64_t all, uint64_t keys)
{
    const struct backups *backups = context;
    (void)done, (void)all, (void)keys;
    return world_now_ns(backups->run->world) < backups->stop_ns;
}

static uint64_t turn_weather(void *context)
{
    struct backups *backups = context;
    struct run *run = backups->run;
    const struct state *state = fate_state(run->fate);
    for (uint32_t p = 0; p < state->places; p++)
        backups->met_read_only |= state_is_read_only(state, p);
    if (world_now_ns(run->world) >= weather_next_ns(run->weather))
        weather_turn(run->weather);
    return weather_next_ns(run->weather);
}

static void draw_next(struct backups *backups)
{
    const struct run *run = backups->run;
    backups->next_ns = world_now_ns(run->world) + 1 +
                       prng_next(&backups->prng) % (2 * run->plan.length_ns / BACKUPS + 1);
}

struct backups *backups_create(struct run *run)
{
    const struct plan *plan = &run->plan;
    const unsigned number = plan->clients + (plan->scans ? 4 : 2);
    if ((!plan->transactions && !plan->restores && !plan->backups) || number >= RUN_CLIENT_PROBES)
        return NULL;
    struct backups *backups = malloc(sizeof *backups);
    TORC_ASSERT(backups != NULL);
    *backups = (struct backups){.run = run,
        .program = {.world = run->world,
            .cluster = &plan->world,
            .number = number,
            .turn = turn_weather,
            .context = backups},
        .job.options = {.prefix = "",
            .overwrite = true,
            .notice = notice,
            .progress = has_time,
            .context = backups},
        .prng = {plan->seed ^ 0xbac0ull}};
    draw_next(backups);
    return backups;
}

static void forget(struct saved *saved)
{
    if (saved->key != NULL && saved->file.file >= 0)
        close(saved->file.file);
    free(saved->key);
    saved->key = NULL;
}

void backups_destroy(struct backups *backups)
{
    if (backups == NULL)
        return;
    forget(&backups->chosen);
    increments_end(&backups->increments);
    free(backups);
}

uint64_t backups_next_ns(const struct backups *backups)
{
    return backups != NULL ? backups->next_ns : UINT64_MAX;
}

/* ---- backups ---- */

static bool note_key(void *context, const struct stored_key *stored)
{
    const struct backups *backups = context;
    struct run *run = backups->run;
    for (unsigned i = 0; i < run->plan.keys; i++) {
        const char *name = crew_key(run->crew, i);
        struct history_op *get = &backups->last.key[i];
        if (strlen(name) != stored->key.bytes ||
            memcmp(name, stored->key.data, stored->key.bytes) != 0 ||
            buckets_id(&run->plan, i) != stored->bucket)
            continue;
        if (get->version != 0)
            run_fail(run, "backup", "a complete backup has a key twice");
        get->value =
            crew_value_number(run->crew, stored->value.data, (uint32_t)stored->value.bytes);
        get->version = stored->version;
        get->status = TORC_STATUS_OK;
    }
    return true;
}

/* True if the get shows a write that had no certain outcome when the backup began. */
static bool shows_open_write(const struct history *history, const struct history_op *get)
{
    for (const struct history_op *op = history->op; op < history->op + history->count; op++) {
        if (op->key != get->key || op->kind == HISTORY_GET)
            continue;
        const bool is_open =
            op->outcome == 0 || op->outcome == TORC_OUTCOME_UNKNOWN || op->end_ns >= get->start_ns;
        if (is_open && get->value == (op->kind == HISTORY_DELETE ? HISTORY_NOTHING : op->value))
            return true;
    }
    return false;
}

static void judge_keys(struct backups *backups, struct backup_reader *reader, uint64_t start_ns)
{
    struct run *run = backups->run;
    struct history_op *get = backups->last.key;
    for (unsigned i = 0; i < run->plan.keys; i++)
        get[i] = (struct history_op){.kind = HISTORY_GET,
            .key = i,
            .client = (uint16_t)backups->program.number,
            .start_ns = start_ns,
            .end_ns = world_now_ns(run->world),
            .outcome = TORC_DONE,
            .status = TORC_STATUS_NOT_FOUND,
            .crowded = true};
    if (!backup_each_key(reader, note_key, backups))
        run_fail(run, "backup", backups->job.message);
    for (unsigned i = 0; i < run->plan.keys && run->plan.restores; i++)
        if (reader->summary->index[buckets_id(&run->plan, i)] != 0 &&
            !EXCUSED(backup_replays_doubt,
                backups->met_read_only && shows_open_write(&run->history, &get[i])))
            history_add(&run->history, &get[i]);
}

/* With little memory, the merge takes several slices. */
static bool add_increment(
    struct backups *backups, struct torc_client *client, struct program_backup *file)
{
    backups->job.memory_bytes = prng_below(&backups->prng, 4) == 0 ? 16384 : 0;
    backups->increments.day_ahead_ms = &backups->run->days.furthest_ms;
    backups->increments.is_time_steady = &backups->run->days.is_steady;
    struct hiccups *hiccups = &backups->run->hiccups;
    const uint64_t before = hiccups->count;
    hiccups_hasten(hiccups);
    const bool is_written = increments_back_up(&backups->increments, client, &backups->job, file);
    HAPPENED(hiccup_in_increment, backups->increments.files > 1 ? hiccups->count - before : 0);
    backups->job.memory_bytes = 0;
    if (*backups->increments.broken != 0)
        run_fail(backups->run, "backup", backups->increments.broken);
    return is_written;
}

/* Call once all has healed. This increment follows every fault of the run, and no client writes. */
static void end_chain(struct backups *backups)
{
    struct program_backup file;
    if (backups == NULL || backups->increments.files == 0 || !backups->run->result.passed)
        return;
    run_story(backups->run, "operator: the last increment begins");
    backups->job.options.no_pause = true;
    struct torc_client *client = program_open(&backups->program);
    if (add_increment(backups, client, &file))
        close(file.file);
    torc_client_close(client);
}

void backups_turn(struct backups *backups)
{
    if (backups == NULL || world_now_ns(backups->run->world) < backups->next_ns)
        return;
    struct run *run = backups->run;
    struct saved *last = &backups->last;
    struct backup_reader reader = {.file = -1};
    const uint64_t start_ns = world_now_ns(run->world);
    const unsigned period = transactions_period(run->transactions);
    *last = (struct saved){.key = calloc(run->plan.keys, sizeof *last->key),
        .table = tables_mark(run->tables),
        .log = logs_mark(run->logs)};
    backups->job.options.timeout_ns = TIMEOUT_NS + 10 * run->plan.world.far_ns;
    backups->job.options.no_pause = prng_below(&backups->prng, 4) == 0;
    backups->stop_ns = start_ns + run->plan.length_ns;
    backups->met_read_only = false;
    run_story(run, "operator: a backup begins");
    struct torc_client *client = program_open(&backups->program);
    const bool is_in_chain = backups->increments.files == 0 || prng_below(&backups->prng, 2) == 0;
    const bool is_written = is_in_chain ? add_increment(backups, client, &last->file)
                                        : program_back_up(client, &backups->job, &last->file);
    torc_client_close(client);
    backups->stop_ns = UINT64_MAX;
    if (is_written ? !backup_open(&reader, &backups->job, last->file.path)
                   : backups->job.error == -TORC_EIO)
        run_fail(run, "backup", backups->job.message);
    if (is_written && run->result.passed && reader.summary->gaps == NULL) {
        const bool is_whole = reader.summary->end.is_torn == 0;
        run_story(run, "operator: the backup is complete");
        judge_keys(backups, &reader, start_ns);
        if (is_whole)
            transactions_judge_backup(run->transactions, &reader, period);
        if (is_whole && backups->restored_ns == 0 && tables_end_mark(run->tables, &last->table) &&
            (backups->chosen.key == NULL || prng_below(&backups->prng, 2) == 0)) {
            forget(&backups->chosen);
            backups->chosen = *last;
            last->key = NULL;
        }
    }
    backup_close(&reader);
    forget(last);
    draw_next(backups);
}

/* ---- the restore ---- */

/* Adds the restore's put of each saved key to the history. Only a get tells its version. */
static void note_puts(struct backups *backups, struct torc_client *client, bool is_restored)
{
    static uint8_t value[TORC_VALUE_BYTES_MAX];
    struct run *run = backups->run;
    for (unsigned i = 0; i < run->plan.keys; i++) {
        const char *name = crew_key(run->crew, i);
        struct history_op put = backups->chosen.key[i];
        struct torc_result got = {0};
        if (put.value == HISTORY_NOTHING)
            continue;
        (void)torc_client_use(client, buckets_id(&run->plan, i));
        const bool is_back =
            is_restored &&
            torc_get(client, name, strlen(name), value, sizeof value, PATIENCE_NS, &got) == 0 &&
            got.version > put.version &&
            crew_value_number(run->crew, value, got.value_bytes) == put.value;
        /* The record shows whether the key was really written, and then evicted. */
        const bool is_evicted =
            is_restored && buckets_evict(&run->plan, i) && got.status == TORC_STATUS_NOT_FOUND;
        if (is_restored && !is_back && !is_evicted)
            run_fail(run, "restore", "a key lacks its saved value, or has no higher version");
        /* The operator may have made the cache smaller than the value. The restore then deletes the
         * key instead, and only counts it. */
        const bool may_be_left_out = is_evicted && backups->left_out != 0;
        put.kind = HISTORY_PUT;
        put.of_restore = true;
        put.version = is_back ? got.version : 0;
        put.outcome = is_restored && !may_be_left_out ? TORC_DONE : TORC_OUTCOME_UNKNOWN;
        put.start_ns = backups->restored_ns;
        put.end_ns = world_now_ns(run->world);
        history_add(&run->history, &put);
        if (may_be_left_out) {
            struct history_op removal = put;
            removal.kind = HISTORY_DELETE;
            removal.value = HISTORY_NOTHING;
            history_add(&run->history, &removal);
        }
    }
}

static bool restore_by_force(struct backups *backups, struct torc_client *client)
{
    struct backup_job *job = &backups->job;
    job->options.flags |= TORC_RESTORE_FORCE;
    struct restore_report report = {0};
    const bool is_restored =
        program_restore_and_report(client, job, &backups->chosen.file, &report);
    backups->left_out = report.left_out;
    job->options.flags &= ~(uint32_t)TORC_RESTORE_FORCE;
    return is_restored;
}

/* Many worlds have nearly full stores, so a restore may be refused for the sake of their other
 * keys. The operator then accepts that risk. A cache would not tell which keys it has left out, and
 * the history needs each put, so there the operator lets it evict from the start. */
static bool restore_chosen(struct backups *backups, struct torc_client *client)
{
    struct backup_job *job = &backups->job;
    for (unsigned i = 0; i < backups->run->plan.keys; i++)
        if (buckets_evict(&backups->run->plan, i))
            return restore_by_force(backups, client);
    if (program_restore(client, job, &backups->chosen.file))
        return true;
    if (!EXCUSED(restore_without_memory, strstr(job->message, "the restore does not fit") != NULL))
        return false;
    run_story(backups->run, "operator: the restore is forced");
    return restore_by_force(backups, client);
}

bool backups_restore(struct backups *backups)
{
    end_chain(backups);
    if (backups == NULL || !backups->run->plan.restores || backups->chosen.key == NULL ||
        !backups->run->result.passed ||
        EXCUSED(memory_outgrown, world_lacks_memory(backups->run->world)))
        return false;
    struct run *run = backups->run;
    struct backup_reader reader;
    transactions_check(run->transactions, &run->disaster, NULL);
    run_story(run, "operator: a restore begins");
    progress_suspend(run->progress);
    backups->restored_ns = world_now_ns(run->world);
    backups->job.options.timeout_ns = PATIENCE_NS;
    struct torc_client *client = program_open(&backups->program);
    const bool is_cleared = transactions_delete_keys(run->transactions, client);
    const bool is_restored = is_cleared && restore_chosen(backups, client);
    const char *why = backups->job.message;
    if (!is_restored &&
        !EXCUSED(sessions_refused, !is_cleared || strstr(why, "no free session") != NULL) &&
        !EXCUSED(restore_without_memory, strstr(why, "is full") != NULL))
        run_fail(run, "restore", backups->job.message);
    note_puts(backups, client, is_restored);
    torc_client_close(client);
    if (!is_restored)
        return false;
    logs_restored(run->logs, &backups->chosen.log);
    if (backup_open(&reader, &backups->job, backups->chosen.file.path))
        transactions_restored(run->transactions, &reader);
    backup_close(&reader);
    backups->chosen.table.needs_repair |= backups->asks_for_repair;
    tables_restored(run->tables, &backups->chosen.table);
    crew_resume(run->crew);
    HAPPENED(restore, 1);
    return true;
}
