/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A load of transfers between 10 accounts, whose sum stays 0. Each client is a thread.
 *
 *   transfers SEEDS CLIENTS SECONDS [check]
 *
 * SIGINT ends it early. With `check`, clients also read the sum now and then, and count their
 * transfers in a key. Prints a line of JSON. Exit status: 0; 1 a sum or a count is wrong; 2 usage;
 * 3 a client cannot start, or cannot read the accounts.
 */
#include <err.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <torc/tx.h>

#define ACCOUNTS    10u
#define CLIENTS_MAX 200u
#define PATIENCE_NS 60000000000ull

struct teller {
    pthread_t thread;
    struct torc_client *client;
    unsigned random, from, to;
    char counter[32];
    long long done, unknown, refused, sums;
};

static char account[ACCOUNTS][16];
static bool checks;
static atomic_bool is_over;

static double now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static long long number_of(struct torc_bytes value)
{
    char text[24] = "";
    if (value.bytes != 0 && value.bytes < sizeof text)
        memcpy(text, value.data, value.bytes);
    return strtoll(text, NULL, 10);
}

/* Writes the first account from what it read, so that a lost update changes the sum. */
static int transfer(struct torc_transaction *tx, void *context)
{
    struct teller *teller = context;
    const char *from = account[teller->from], *to = account[teller->to];
    const int amount = 1 + rand_r(&teller->random) % 1000;
    char text[24] = "";
    int code = torc_tx_get(tx, from, strlen(from), text, sizeof text - 1, PATIENCE_NS, NULL);
    if (code != 0 && code != -TORC_ENOTFOUND)
        return code;
    snprintf(text, sizeof text, "%lld", strtoll(text, NULL, 10) - amount);
    code = torc_tx_put(tx, from, strlen(from), text, strlen(text));
    if (code == 0 && checks)
        code = torc_tx_add(tx, teller->counter, strlen(teller->counter), 1);
    return code != 0 ? code : torc_tx_add(tx, to, strlen(to), amount);
}

static void audit(struct teller *teller)
{
    struct torc_action get[ACCOUNTS + 1] = {0};
    struct torc_acted acted;
    long long sum = 0;
    for (unsigned i = 0; i <= ACCOUNTS; i++) {
        const char *key = i < ACCOUNTS ? account[i] : teller->counter;
        get[i] = (struct torc_action){.verb = TORC_DO_GET, .key = {key, strlen(key)}};
    }
    const struct torc_list list = {.action = get, .count = ACCOUNTS + 1, .timeout_ns = PATIENCE_NS};
    if (torc_act(teller->client, &list, &acted) != 0)
        errx(3, "the accounts cannot be read: %s", torc_status_text((int)acted.status));
    for (unsigned i = 0; i < ACCOUNTS; i++)
        sum += number_of(acted.done[i].value);
    const long long counted = checks ? number_of(acted.done[ACCOUNTS].value) : teller->done;
    if (sum != 0 || counted < teller->done || counted > teller->done + teller->unknown)
        errx(1, "the sum is %lld; of %lld transfers that were done and %lld unknown, %lld count",
            sum, teller->done, teller->unknown, counted);
    teller->sums++;
}

static void *serve(void *context)
{
    struct teller *teller = context;
    while (!atomic_load(&is_over)) {
        teller->from = (unsigned)rand_r(&teller->random) % ACCOUNTS;
        teller->to = (teller->from + 1 + (unsigned)rand_r(&teller->random) % 9) % ACCOUNTS;
        const int code = torc_tx_run(teller->client, transfer, teller, PATIENCE_NS, NULL);
        ++*(code == 0                ? &teller->done
            : code == -TORC_EUNKNOWN ? &teller->unknown
                                     : &teller->refused);
        if (checks && rand_r(&teller->random) % 10 == 0) {
            audit(teller);
            usleep(10000);
        }
    }
    audit(teller);
    torc_client_close(teller->client);
    return NULL;
}

static void report(const struct teller *teller, unsigned clients, double seconds)
{
    struct teller all = {0};
    long long fewest = teller->done, most = 0;
    for (const struct teller *one = teller; one < teller + clients; one++) {
        all.done += one->done;
        all.unknown += one->unknown;
        all.refused += one->refused;
        all.sums += one->sums;
        fewest = one->done < fewest ? one->done : fewest;
        most = one->done > most ? one->done : most;
    }
    printf(
        "{\"clients\": %u, \"done\": %lld, \"unknown\": %lld, \"refused\": %lld, \"sums\": %lld, "
        "\"fewest\": %lld, \"most\": %lld, \"per_second\": %.0f}\n",
        clients, all.done, all.unknown, all.refused, all.sums, fewest, most,
        (double)all.done / seconds);
}

int main(int argc, char **argv)
{
    static struct teller teller[CLIENTS_MAX];
    const unsigned long clients = argc >= 4 ? strtoul(argv[2], NULL, 10) : 0;
    char error[256];
    sigset_t signals;
    if (clients == 0 || clients > CLIENTS_MAX)
        errx(2, "usage: transfers SEEDS CLIENTS SECONDS [check]");
    const long ms = (long)(strtod(argv[3], NULL) * 1000);
    checks = argc > 4;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    for (unsigned i = 0; i < ACCOUNTS; i++)
        snprintf(account[i], sizeof account[i], "account:%u", i);
    for (unsigned i = 0; i < clients; i++) {
        if (torc_client_create(argv[1], NULL, &teller[i].client, error, sizeof error) != 0)
            errx(3, "%s", error);
        teller[i].random = (unsigned)getpid() * CLIENTS_MAX + i;
        snprintf(teller[i].counter, sizeof teller[i].counter, "count:%u", teller[i].random);
    }
    const double begun_s = now_s();
    for (unsigned i = 0; i < clients; i++)
        if (pthread_create(&teller[i].thread, NULL, serve, &teller[i]) != 0)
            errx(3, "no thread for client %u", i);
    (void)sigtimedwait(&signals, NULL, &(struct timespec){ms / 1000, ms % 1000 * 1000000});
    atomic_store(&is_over, true);
    for (unsigned i = 0; i < clients; i++)
        pthread_join(teller[i].thread, NULL);
    report(teller, (unsigned)clients, now_s() - begun_s);
    return 0;
}
