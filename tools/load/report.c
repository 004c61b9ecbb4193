/* SPDX-License-Identifier: BSD-3-Clause */
#include <inttypes.h>
#include <signal.h>
#include <time.h>

#include "tools/load/load.h"

const char *const load_kind_names[LOAD_KINDS] = {"put", "get", "cas", "delete"};

static volatile sig_atomic_t signals;

static void interrupt(int signal)
{
    (void)signal;
    signals++;
}

void load_catch_signals(void)
{
    const struct sigaction action = {.sa_handler = interrupt};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
}

bool load_interrupted(void)
{
    return signals != 0;
}

unsigned load_signals(void)
{
    return (unsigned)signals;
}

uint64_t load_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

/* ---- counting ---- */

static json_t *number(uint64_t value)
{
    return json_integer((json_int_t)value);
}

static double latency_us(const struct load_pass *pass, double percent)
{
    return (double)histogram_percentile(&pass->latency, percent) / 1e3;
}

void load_pass_merge(struct load_pass *to, const struct load_pass *from)
{
    to->name = from->name;
    to->done += from->done;
    to->not_found += from->not_found;
    to->mismatch += from->mismatch;
    to->wrong += from->wrong;
    to->refused += from->refused;
    to->unknown += from->unknown;
    to->retries += from->retries;
    if (to->begun_ns == 0 || from->begun_ns < to->begun_ns)
        to->begun_ns = from->begun_ns;
    if (from->ended_ns > to->ended_ns)
        to->ended_ns = from->ended_ns;
    histogram_merge(&to->latency, &from->latency);
}

void load_result_merge(struct load_result *to, const struct load_result *from)
{
    for (unsigned i = 0; i < LOAD_KINDS; i++)
        load_pass_merge(&to->pass[i], &from->pass[i]);
    histogram_merge(&to->late, &from->late);
    to->unsent += from->unsent;
    to->failed_in_a_row += from->failed_in_a_row;
    to->last_failure = from->last_failure != TORC_STATUS_OK ? from->last_failure : to->last_failure;
}

double load_pass_seconds(const struct load_pass *pass)
{
    return (double)(pass->ended_ns - pass->begun_ns) / 1e9;
}

double load_pass_per_second(const struct load_pass *pass)
{
    const double time = load_pass_seconds(pass);
    return time > 0 ? (double)pass->done / time : 0;
}

json_t *load_pass_json(const struct load_pass *pass)
{
    json_t *json = json_object();
    json_object_set_new(json, "done", number(pass->done));
    json_object_set_new(json, "not_found", number(pass->not_found));
    json_object_set_new(json, "mismatch", number(pass->mismatch));
    json_object_set_new(json, "wrong", number(pass->wrong));
    json_object_set_new(json, "refused", number(pass->refused));
    json_object_set_new(json, "unknown", number(pass->unknown));
    json_object_set_new(json, "retries", number(pass->retries));
    json_object_set_new(json, "seconds", json_real(load_pass_seconds(pass)));
    json_object_set_new(json, "per_second", json_real(load_pass_per_second(pass)));
    json_object_set_new(json, "p50_us", json_real(latency_us(pass, 50)));
    json_object_set_new(json, "p99_us", json_real(latency_us(pass, 99)));
    json_object_set_new(json, "p999_us", json_real(latency_us(pass, 99.9)));
    json_object_set_new(json, "p9999_us", json_real(latency_us(pass, 99.99)));
    json_object_set_new(json, "max_us", json_real((double)pass->latency.max_ns / 1e3));
    return json;
}

void load_pass_print(const struct load_pass *pass)
{
    printf("%-6s %10" PRIu64 " done in %.2f s: %.0f/s, p50 %.0f us, p99 %.0f us, p99.9 %.0f us, "
           "longest %.0f us; %" PRIu64 " sent again\n",
        pass->name, pass->done, load_pass_seconds(pass), load_pass_per_second(pass),
        latency_us(pass, 50), latency_us(pass, 99), latency_us(pass, 99.9),
        (double)pass->latency.max_ns / 1e3, pass->retries);
    if (pass->refused + pass->unknown + pass->not_found + pass->mismatch + pass->wrong != 0)
        printf("       %10" PRIu64 " refused, %" PRIu64 " unknown, %" PRIu64 " not found, %" PRIu64
               " version mismatches, %" PRIu64 " wrong values\n",
            pass->refused, pass->unknown, pass->not_found, pass->mismatch, pass->wrong);
}

/* ---- the history ---- */

static const char *outcome_name(enum torc_outcome outcome)
{
    return outcome == TORC_DONE ? "done" : outcome == TORC_REFUSED ? "refused" : "unknown";
}

/* Keys are made here, of characters that JSON takes as they are, but for what --prefix gave. */
static void write_key(FILE *file, const char *key)
{
    json_t *text = json_string(key);
    if (text == NULL || json_dumpf(text, file, JSON_ENCODE_ANY) != 0)
        fputs("null", file);
    json_decref(text);
}

void load_history(FILE *file, uint32_t client, const struct load_call *call,
    const struct torc_result *result, uint64_t end_ns)
{
    char value[24] = "null";
    if (call->number != 0)
        snprintf(value, sizeof value, "\"%016" PRIx64 "\"", call->number);
    flockfile(file); /* a line is one, whoever else writes */
    fprintf(file, "{\"client\":%" PRIu32 ",\"operation\":\"%s\",\"key\":", client,
        load_kind_names[call->kind]);
    write_key(file, call->name);
    fprintf(file,
        ",\"value\":%s,\"start_ns\":%" PRIu64 ",\"end_ns\":%" PRIu64 ",\"outcome\":\"%s\","
        "\"status\":\"%s\",\"version\":%" PRIu64 ",\"expected\":%" PRIu64 "}\n",
        value, call->begun_ns, end_ns, outcome_name(result->outcome),
        torc_status_name((int)result->status), result->version, call->expected);
    funlockfile(file);
}
