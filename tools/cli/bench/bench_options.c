/* SPDX-License-Identifier: BSD-3-Clause */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/bench/bench.h"
#include "tools/cli/file_name.h"

#define SECONDS_NS 5000000000u

/* A process runs one verb. */
static struct bench_options given = {
    .pace = LOAD_POISSON, .exponent = 0.99, .threads = 1, .warmup_ns = 500000000u};

static struct bench_options *all(struct cli *cli)
{
    given.cli = cli;
    return &given;
}

CLI_PARSE(take_seconds, cli_take_seconds(value, &load_options.seconds_ns))
CLI_PARSE(take_rate, cli_take_number(value, 1, 1000000000, &all(cli)->rate))

static const char *take_arrivals(struct cli *cli, const char *value)
{
    if (strcmp(value, "poisson") != 0 && strcmp(value, "constant") != 0)
        return "must be poisson or constant";
    all(cli)->pace = *value == 'p' ? LOAD_POISSON : LOAD_CONSTANT;
    return NULL;
}

static const char *take_distribution(struct cli *cli, const char *value)
{
    static const char *const name[] = {"uniform", "zipfian", "sequential"};
    for (int i = 0; i < 3; i++) {
        if (strcmp(value, name[i]) != 0)
            continue;
        all(cli)->distribution = (enum load_distribution)i;
        return NULL;
    }
    return "must be uniform, zipfian or sequential";
}

static const char *take_skew(struct cli *cli, const char *value)
{
    char *end = NULL;
    all(cli)->exponent = strtod(value, &end);
    if (*value != 0 && *end == 0 && all(cli)->exponent > 0 && all(cli)->exponent <= 10)
        return NULL;
    return "must be a number, more than 0 and at most 10, such as 0.99";
}

CLI_PARSE(take_batch, cli_take_number(value, 1, 64, &all(cli)->batch))
CLI_PARSE(take_threads, cli_take_number(value, 1, 64, &all(cli)->threads))

static const char *take_warmup(struct cli *cli, const char *value)
{
    if (strcmp(value, "0") != 0)
        return cli_take_seconds(value, &all(cli)->warmup_ns);
    all(cli)->warmup_ns = 0;
    return NULL;
}

CLI_TAKE(take_spin, all(cli)->spin = true)
CLI_TAKE(take_together, all(cli)->together = true)
CLI_PARSE(take_search, cli_take_number(value, 1, 1000000000, &all(cli)->search_us))
CLI_PARSE(take_steps, cli_take_number(value, 2, BENCH_TRIALS_MAX - 1, &all(cli)->steps))
CLI_TAKE(take_latency_svg, file_name_check(cli, all(cli)->latency_svg = value, FILE_SVG))
CLI_TAKE(take_curve_svg, file_name_check(cli, all(cli)->curve_svg = value, FILE_SVG))

/* "812,815,818" */
static const char *take_servers(struct cli *cli, const char *value)
{
    struct bench_options *options = all(cli);
    char *end = NULL;
    for (options->servers = 0; options->servers < BENCH_SERVERS_MAX; value = end + 1) {
        const long pid = strtol(value, &end, 10);
        if (pid <= 0 || pid > INT32_MAX || (*end != ',' && *end != 0))
            break;
        options->server[options->servers++] = (int)pid;
        if (*end == 0)
            return NULL;
    }
    return "must be the numbers of at most 16 processes, such as 812,815";
}

static const char *take_net(struct cli *cli, const char *value)
{
    all(cli)->net = value;
    const bool is_known =
        strcmp(value, "socket") == 0 || strcmp(value, "xdp") == 0 || strcmp(value, "dpdk") == 0;
    return is_known ? NULL : "must be socket, xdp or dpdk";
}

CLI_TAKE(take_hugepages, all(cli)->hugepages = true)

static const char *take_device(struct cli *cli, const char *value)
{
    struct bench_options *options = all(cli);
    if (options->devices == BENCH_DEVICES_MAX)
        return "is given more than 16 times, which is the maximum";
    options->device[options->devices++] = value;
    return NULL;
}

/* "10.0.0.9", with the bits of the subnet behind a slash, or a gateway without. */
static bool take_ip(const char *text, uint32_t *ip, unsigned *bits)
{
    unsigned part[4];
    int used = 0;
    if (sscanf(text, "%3u.%3u.%3u.%3u%n", &part[0], &part[1], &part[2], &part[3], &used) != 4)
        return false;
    *ip = 0;
    for (unsigned i = 0; i < 4; i++) {
        if (part[i] > 255)
            return false;
        *ip = *ip << 8 | part[i];
    }
    char rest;
    return text[used] == 0 || (bits != NULL && sscanf(text + used, "/%2u%c", bits, &rest) == 1 &&
                                  *bits >= 1 && *bits <= 32);
}

static const char *take_address(struct cli *cli, const char *value)
{
    unsigned bits = 24;
    if (!take_ip(value, &all(cli)->ip, &bits))
        return "must be an IPv4 address with the bits of its subnet, such as 10.0.0.9/24";
    all(cli)->ip_bits = (uint8_t)bits;
    return NULL;
}

static const char *take_gateway(struct cli *cli, const char *value)
{
    uint32_t ip;
    all(cli)->gateway = value;
    return take_ip(value, &ip, NULL) ? NULL : "must be an IPv4 address";
}

const struct cli_row bench_rows[] = {
    {"--seconds", "S", "length of each measurement (5)", 0, take_seconds},
    {"--rate", "R",
        "open loop: start R calls a second, even while earlier ones are in progress (closed loop)",
        0, take_rate},
    {"--arrivals", "poisson|constant", "with --rate: random or equal times between calls (poisson)",
        0, take_arrivals},
    {"--distribution", "WHICH", "how keys are chosen: uniform, zipfian or sequential (uniform)", 0,
        take_distribution},
    {"--skew", "EXPONENT", "with --distribution zipfian: its exponent (0.99)", 0, take_skew},
    {"--batch", "N", "maximum number of requests in a packet (as many as fit)", 0, take_batch},
    {"--threads", "N", "number of threads, which share the clients (1)", 0, take_threads},
    {"--warmup", "S", "time before the measurement begins (0.5)", 0, take_warmup},
    {"--servers", "PID,...",
        "also report the processor time for each call of these processes, such as torcd", 0,
        take_servers},
    {"--spin", NULL, "poll without sleeping; needs a core for each thread", 0, take_spin},
    {"--together", NULL,
        "closed loop: start the next --window of calls only when all calls of the last one have "
        "ended",
        0, take_together},
    {"--search", "MICROSECONDS",
        "find the highest rate at which p99 stays below this and no call is lost", 0, take_search},
    {"--steps", "N", "measure at N rates, up to the maximum", 0, take_steps},
    {"--latency-svg", "FILE",
        "draw the latencies of the last measurement, or of the one that --search found", 0,
        take_latency_svg},
    {"--curve-svg", "FILE", "draw the latencies of all measurements by rate", 0, take_curve_svg},
    {"--net", "DRIVER",
        "how the clients send and receive: socket, xdp or dpdk (socket; dpdk with --device)", 0,
        take_net},
    {"--device", "DEVICE", "xdp: the interface; dpdk: the device, and repeat it for more clients",
        0, take_device},
    {"--address", "IP/BITS",
        "dpdk: address of the first device; further devices have the next addresses. xdp: an "
        "address of the interface",
        0, take_address},
    {"--gateway", "IP", "dpdk: the router to other subnets", 0, take_gateway},
    {"--hugepages", NULL, "dpdk: use hugepages", 0, take_hugepages}, {0}};

const struct bench_options *bench_options_of(struct cli *cli)
{
    struct bench_options *options = all(cli);
    if (load_options.seconds_ns == 0)
        load_options.seconds_ns = SECONDS_NS;
    if (options->net == NULL)
        options->net = options->devices != 0 ? "dpdk" : "socket";
    const bool is_dpdk = strcmp(options->net, "dpdk") == 0,
               is_socket = strcmp(options->net, "socket") == 0;
    if (is_dpdk && options->devices != 0)
        load_options.clients = options->devices;
    if (options->threads > load_options.clients)
        cli_say(cli, "--threads %llu: more than the %llu clients; raise --clients",
            (unsigned long long)options->threads, (unsigned long long)load_options.clients);
    else if (is_dpdk && options->devices != 0 && options->ip == 0)
        cli_say(cli,
            "--device: needs --address as well, an address that no interface of the kernel has");
    else if (!is_dpdk && options->devices > 1)
        cli_say(cli, "--device: only --net dpdk takes several");
    else if (is_socket && options->devices == 0 && (options->ip != 0 || options->gateway != NULL))
        cli_say(cli, "--address and --gateway work only with --device; a socket uses the addresses "
                     "of the system");
    else if (options->search_us != 0 && options->steps != 0)
        cli_say(cli, "--search and --steps cannot be combined");
    else if (options->together &&
             (options->rate != 0 || options->steps != 0 || options->search_us != 0))
        cli_say(cli, "--together cannot be combined with --rate, --steps or --search");
    else if (options->steps != 0 && options->rate != 0)
        cli_say(cli, "--steps chooses its rates itself: leave out --rate");
    else if (options->curve_svg != NULL && options->search_us == 0 && options->steps == 0)
        cli_say(cli, "--curve-svg needs several rates: add --steps or --search");
    else if (load_options.history != NULL && load_options.value_bytes < LOAD_NUMBER_MIN)
        cli_say(cli,
            "--history: needs --value of at least %u, so that each value identifies its write",
            LOAD_NUMBER_MIN);
    else
        return options;
    return NULL;
}
