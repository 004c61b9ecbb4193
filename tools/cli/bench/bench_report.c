/* SPDX-License-Identifier: BSD-3-Clause */
#include <inttypes.h>

#include "tools/cli/bench/bench.h"
#include "tools/load/plot.h"

/* ---- text ---- */

static void print_trial(const struct bench_trial *trial, const char *mark)
{
    char asked[32] = "closed";
    if (trial->asked > 0)
        snprintf(asked, sizeof asked, "%.0f", trial->asked);
    printf("%10s %10.0f %9.0f %9.0f %9.0f %9.0f %9.0f %9.0f %8" PRIu64 " %8" PRIu64 " %7.2f%s\n",
        asked, trial->reached, trial->p50_us, trial->p90_us, trial->p99_us, trial->p999_us,
        trial->p9999_us, trial->max_us, trial->lost, trial->unsent, trial->cpu_us, mark);
}

static void print_text(const struct bench *bench)
{
    const struct bench_options *options = bench->options;
    printf("%10s %10s %9s %9s %9s %9s %9s %9s %8s %8s %7s\n", "asked/s", "reached/s", "p50 us",
        "p90 us", "p99 us", "p99.9 us", "p99.99 us", "longest", "lost", "unsent", "cpu us");
    for (unsigned i = 0; i < bench->trials; i++)
        print_trial(
            &bench->trial[i], options->search_us != 0 && i == bench->best ? "  <- found" : "");
    if (bench->trial[bench->trials - 1].servers_us > 0)
        printf("servers: %.2f us of processor time a call\n",
            bench->trial[bench->trials - 1].servers_us);
    for (unsigned i = 0; i < 2; i++)
        if (bench->result.pass[i].done + bench->result.pass[i].not_found != 0)
            load_pass_print(&bench->result.pass[i]);
    if (options->search_us != 0 && bench->best == BENCH_TRIALS_MAX)
        printf("no rate has a p99 of at most %" PRIu64 " us without losing calls\n",
            options->search_us);
}

/* ---- JSON ---- */

static json_t *trial_json(const struct bench_trial *trial)
{
    json_t *json = json_object();
    json_object_set_new(
        json, "asked_per_second", trial->asked > 0 ? json_real(trial->asked) : json_null());
    json_object_set_new(json, "per_second", json_real(trial->reached));
    json_object_set_new(json, "p50_us", json_real(trial->p50_us));
    json_object_set_new(json, "p90_us", json_real(trial->p90_us));
    json_object_set_new(json, "p99_us", json_real(trial->p99_us));
    json_object_set_new(json, "p999_us", json_real(trial->p999_us));
    json_object_set_new(json, "p9999_us", json_real(trial->p9999_us));
    json_object_set_new(json, "max_us", json_real(trial->max_us));
    json_object_set_new(json, "begun_late_p99_us", json_real(trial->late_us));
    json_object_set_new(json, "client_cpu_us", json_real(trial->cpu_us));
    json_object_set_new(
        json, "servers_cpu_us", trial->servers_us > 0 ? json_real(trial->servers_us) : json_null());
    json_object_set_new(json, "lost", cli_json_u64(trial->lost));
    json_object_set_new(json, "unsent", cli_json_u64(trial->unsent));
    return json;
}

static void print_json(const struct bench *bench)
{
    static const char *const distribution[] = {"uniform", "zipfian", "sequential"};
    const struct bench_options *options = bench->options;
    const struct cli *cli = options->cli;
    const bool found = options->search_us != 0 && bench->best < BENCH_TRIALS_MAX;
    json_t *json = json_object(), *trials = json_array();
    for (unsigned i = 0; i < bench->trials; i++)
        json_array_append_new(trials, trial_json(&bench->trial[i]));
    json_object_set_new(json, "keys", cli_json_u64(load_options.keys));
    json_object_set_new(json, "value_bytes", cli_json_u64(load_options.value_bytes));
    json_object_set_new(json, "window", cli_json_u64(cli->window));
    json_object_set_new(json, "clients", cli_json_u64(load_options.clients));
    json_object_set_new(json, "threads", cli_json_u64(options->threads));
    json_object_set_new(json, "reads", cli_json_u64(load_options.reads));
    json_object_set_new(json, "distribution", json_string(distribution[options->distribution]));
    json_object_set_new(
        json, "arrivals", json_string(options->pace == LOAD_POISSON ? "poisson" : "constant"));
    json_object_set_new(json, "port", json_string(options->net));
    json_object_set_new(json, "trials", trials);
    json_object_set_new(
        json, "found", found ? trial_json(&bench->trial[bench->best]) : json_null());
    json_object_set_new(json, "put", load_pass_json(&bench->result.pass[LOAD_PUT]));
    json_object_set_new(json, "get", load_pass_json(&bench->result.pass[LOAD_GET]));
    cli_print_json(json);
}

void bench_print(const struct bench *bench)
{
    if (bench->options->cli->json)
        print_json(bench);
    else
        print_text(bench);
}

/* ---- plots ---- */

static bool plot_latencies(const struct bench *bench, const char *path)
{
    const struct cli *cli = bench->options->cli;
    FILE *file = NULL;
    struct histogram all = bench->result.pass[LOAD_PUT].latency;
    char title[128];
    if (!cli_file_open(cli, path, &file))
        return false;
    if (file == NULL)
        return true;
    histogram_merge(&all, &bench->result.pass[LOAD_GET].latency);
    snprintf(title, sizeof title,
        "torc: latency at %.0f calls a second, values of %" PRIu64 " bytes",
        bench->trial[bench->best < bench->trials ? bench->best : bench->trials - 1].reached,
        load_options.value_bytes);
    plot_latency(file, title, &all);
    return cli_file_close(cli, path, file);
}

static bool plot_rates(const struct bench *bench, const char *path)
{
    const struct cli *cli = bench->options->cli;
    struct plot_point point[BENCH_TRIALS_MAX];
    unsigned points = 0;
    FILE *file = NULL;
    if (!cli_file_open(cli, path, &file))
        return false;
    if (file == NULL)
        return true;
    for (unsigned i = 0; i < bench->trials; i++) {
        const struct bench_trial *trial = &bench->trial[i];
        if (trial->asked <= 0)
            continue;
        unsigned at = points++;
        for (; at > 0 && point[at - 1].rate > trial->reached; at--)
            point[at] = point[at - 1];
        point[at] =
            (struct plot_point){trial->reached, trial->p50_us, trial->p99_us, trial->p999_us};
    }
    plot_curve(file, "torc: latency by throughput", point, points);
    return cli_file_close(cli, path, file);
}

bool bench_plot(const struct bench *bench)
{
    const bool latencies = plot_latencies(bench, bench->options->latency_svg);
    return plot_rates(bench, bench->options->curve_svg) && latencies;
}
