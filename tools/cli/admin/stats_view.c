/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/cli/admin/stats_view.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/durations.h"
#include "engine/control/membership.h"
#include "engine/control/report/usage.h"
#include "engine/seal/seal.h"
#include "engine/wire/wire.h"
#include "tools/common/status_json.h"

#define DURATION "duration."
#define COUNTS   ".counts"

/* ---- the text ---- */

json_t *stats_ask(struct torc_client *client, uint32_t node, uint64_t timeout_ns, int *code)
{
    char *text = cli_ask(torc_client_stats, client, node, timeout_ns, code);
    return text != NULL ? status_stats_json(text) : json_object();
}

json_t *stats_added(json_t *now, json_t *before)
{
    json_t *added = json_object();
    const char *name;
    json_t *value;
    json_object_foreach(now, name, value)
    {
        json_t *old = json_object_get(before, name);
        if (json_is_object(value))
            json_object_set_new(added, name, stats_added(value, old));
        else if (json_is_integer(value))
            json_object_set_new(
                added, name, json_integer(json_integer_value(value) - json_integer_value(old)));
    }
    return added;
}

/* ---- how long things took ---- */

/* The time that `part` of all did not exceed; the counts come in the order of their times. */
static json_t *quantile(json_t *counts, double part, json_int_t all)
{
    json_int_t seen = 0;
    const char *ns;
    json_t *count;
    json_object_foreach(counts, ns, count)
    {
        seen += json_integer_value(count);
        if (seen > 0 && (double)seen >= part * (double)all)
            return json_real(strtod(ns, NULL) / 1000);
    }
    return json_null();
}

static json_t *duration(json_t *stats, const char *name)
{
    static const struct {
        const char *name;
        double part;
    } columns[] = {{"p50_us", 0.5}, {"p99_us", 0.99}, {"p999_us", 0.999}, {"max_us", 1}};
    char key[64];
    snprintf(key, sizeof key, DURATION "%s" COUNTS, name);
    json_t *counts = json_object_get(stats, key), *one = json_object(), *count;
    json_int_t all = 0;
    const char *ns;
    json_object_foreach(counts, ns, count) all += json_integer_value(count);
    json_object_set_new(one, "count", json_integer(all));
    for (size_t i = 0; i < CLI_COUNT(columns); i++)
        json_object_set_new(one, columns[i].name, quantile(counts, columns[i].part, all));
    return one;
}

json_t *stats_durations(json_t *stats)
{
    json_t *all = json_object();
#define STATS_DURATION(name, text) json_object_set_new(all, #name, duration(stats, #name));
    DURATIONS(STATS_DURATION)
#undef STATS_DURATION
    return all;
}

/* ---- all workers together ---- */

/* The name without "worker.N."; NULL: it is no worker's. */
static const char *of_worker(const char *name)
{
    const char *rest = strncmp(name, "worker.", 7) == 0 ? strchr(name + 7, '.') : NULL;
    return rest == NULL ? NULL : rest + 1;
}

static void add(json_t *to, const char *name, json_t *value)
{
    json_object_set_new(to, name,
        json_integer(json_integer_value(json_object_get(to, name)) + json_integer_value(value)));
}

/* Returns the counters whose names begin with `prefix`, without it, summed over all workers. */
static json_t *sum_workers(json_t *stats, const char *prefix)
{
    json_t *sums = json_object(), *value;
    const char *name;
    json_object_foreach(stats, name, value)
    {
        const char *counter = of_worker(name);
        if (counter != NULL && strncmp(counter, prefix, strlen(prefix)) == 0)
            add(sums, counter + strlen(prefix), value);
    }
    return sums;
}

json_t *stats_dropped(json_t *stats)
{
    return sum_workers(stats, "drop_");
}

json_t *stats_dirty_percent(json_t *stats)
{
    json_t *sums = sum_workers(stats, "reads_");
    const double dirty = json_number_value(json_object_get(sums, "dirty"));
    const double clean = json_number_value(json_object_get(sums, "clean"));
    json_decref(sums);
    return dirty + clean > 0 ? json_real(100 * dirty / (dirty + clean)) : json_null();
}

static void set_decimal(json_t *rows, const char *name, json_t *value)
{
    char text[32];
    snprintf(text, sizeof text, "%.1f", json_real_value(value));
    if (json_is_real(value))
        json_object_set_new(rows, name, json_string(text));
    json_decref(value);
}

static void duration_rows(json_t *rows, json_t *stats)
{
    json_t *all = stats_durations(stats), *one, *value;
    const char *name, *column;
    char row[64];
    json_object_foreach(all, name, one) json_object_foreach(one, column, value)
    {
        snprintf(row, sizeof row, "%s.%s", name, column);
        if (json_is_integer(value))
            json_object_set(rows, row, value);
        else
            set_decimal(rows, row, json_incref(value));
    }
    json_decref(all);
}

json_t *stats_rows(json_t *stats)
{
    json_t *rows = json_object();
    const char *name;
    json_t *value;
    json_object_foreach(stats, name, value)
    {
        const char *counter = of_worker(name);
        if (counter != NULL)
            add(rows, counter, value);
        else if (strncmp(name, DURATION, strlen(DURATION)) != 0)
            json_object_set(rows, name, value);
    }
    /* As torc status has it; JSON says what the node does. */
    const char *state = json_string_value(json_object_get(rows, "node.state"));
    if (state != NULL && strcmp(state, "serving") == 0)
        cli_set_text(rows, "node.state", "up");
    set_decimal(rows, "reads_dirty_percent", stats_dirty_percent(stats));
    duration_rows(rows, stats);
    return rows;
}

#define MEANING(field, text)              {#field, text},
#define MEANING_DROP(field, text)         {"drop_" #field, text},
#define MEANING_DURATION(field, text)     {#field ".count", text},
#define MEANING_REFUSED(why, field, text) {"refused." #field, text},
#define MEANING_STORE(field, text)        {"store." #field, text},
#define MEANING_PROTECT(field, text)      {"protect." #field, text},
#define MEANING_ACCOUNT(field, text)      {"account.refused_" #field, text},

const char *stats_meaning(const char *name)
{
    /* clang-format off */
    static const struct cli_item meanings[] = {
        COUNTERS(MEANING)
        WIRE_DROPS(MEANING_DROP)
        DURATIONS(MEANING_DURATION)
        PEER_REFUSALS(MEANING_REFUSED)
        CONTROL_STORE(MEANING_STORE)
        SEAL_COUNTERS(MEANING_PROTECT)
        ACCOUNT_REFUSALS(MEANING_ACCOUNT)
    };
    /* clang-format on */
    static const struct cli_item classes[] = {CONTROL_CLASS(MEANING)};
    const char *of_class = strncmp(name, "class.", 6) == 0 ? strchr(name + 6, '.') : NULL;
    for (size_t i = 0; of_class != NULL && i < CLI_COUNT(classes); i++)
        if (strcmp(classes[i].name, of_class + 1) == 0)
            return classes[i].text;
    for (size_t i = 0; i < CLI_COUNT(meanings); i++)
        if (strcmp(meanings[i].name, name) == 0)
            return meanings[i].text;
    return "";
}
