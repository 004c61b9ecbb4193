/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The client of the labs of backups, and of recordings.
 *
 *   collections-client SEEDS fill [BUCKET]         writes collections of each type
 *   collections-client SEEDS transfer              runs transactions until killed, or for 5 minutes
 *   collections-client SEEDS abandon ANCHOR KEY    commits a put of both, and sends no END
 *   collections-client SEEDS grow                  holds a longer list; commits when input ends
 */
#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <torc/tx.h>

#include "engine/base/prng.h"
#include "engine/wire/tx.h"
#include "lib/client/client_host.h"

#define TIMEOUT_NS UINT64_C(60000000000)
#define CENTURY_MS (UINT64_C(36500) * 86400000) /* recordings must not expire */
#define BATCH      50u
#define ACCOUNTS   16u

static struct torc_client *client;
static uint16_t bucket; /* that is filled */
static uint8_t noise[300000];

static struct torc_bytes text(const char *string)
{
    return (struct torc_bytes){string, strlen(string)};
}

static void run(const struct torc_action *action, size_t count)
{
    struct torc_acted acted = {0};
    const struct torc_list list = {.action = action, .count = count, .timeout_ns = TIMEOUT_NS};
    const int code = torc_act(client, &list, &acted);
    if (code != 0)
        errx(1, "%.*s: %s: %s", (int)action->key.bytes, (const char *)action->key.data,
            torc_strerror(code), torc_status_text((int)acted.status));
}

/* Every hundredth value is long. */
static void fill(const char *key, uint8_t type, uint32_t batches)
{
    for (uint32_t batch = 0; batch < batches; batch++) {
        struct torc_action action[BATCH];
        uint8_t score[BATCH][TORC_SCORE_BYTES];
        char name[BATCH][16];
        for (uint32_t i = 0; i < BATCH; i++) {
            const uint32_t number = batch * BATCH + i;
            snprintf(name[i], sizeof name[i], "n%u", number);
            torc_score_write(number % 97 / 4.0, score[i]);
            action[i] = (struct torc_action){.verb = TORC_DO_SET,
                .type = type,
                .bucket = bucket,
                .flags = TORC_MUST,
                .key = text(key),
                .name = text(name[i]),
                .value = {noise + number, number % 100 == 0 ? 3000 : number % 20}};
            if (type == TORC_TYPE_SORTED)
                action[i].value = (struct torc_bytes){score[i], sizeof score[i]};
            if (type == TORC_TYPE_LIST || type == TORC_TYPE_STREAM) {
                action[i].verb = type == TORC_TYPE_LIST ? TORC_DO_INSERT : TORC_DO_APPEND;
                action[i].name = (struct torc_bytes){0};
            }
        }
        run(action, BATCH);
    }
}

static void fill_all(void)
{
    static const uint8_t high_id[TORC_ID_BYTES] = {0, 1};
    for (uint8_t type = TORC_TYPE_MAP; type <= (uint8_t)TORC_TYPE_STREAM; type++) {
        char key[16];
        snprintf(key, sizeof key, "c:large:%u", type);
        fill(key, type, 20);
        snprintf(key, sizeof key, "c:small:%u", type);
        fill(key, type, 1);
    }
    fill("c:removed", TORC_TYPE_MAP, 20);
    struct torc_action rest[] = {
        {.verb = TORC_DO_DELETE, .key = TORC_TEXT("c:removed")},
        {.verb = TORC_DO_INSERT,
            .type = TORC_TYPE_LIST,
            .key = TORC_TEXT("c:large:5"),
            .number = 7,
            .value = {noise, sizeof noise}},
        {.verb = TORC_DO_APPEND,
            .type = TORC_TYPE_STREAM,
            .flags = TORC_NO_VALUES,
            .key = TORC_TEXT("c:empty"),
            .name = {high_id, sizeof high_id}},
        {.verb = TORC_DO_EXPIRE,
            .key = TORC_TEXT("c:large:3"),
            .expiry = TORC_EXPIRY_IN(CENTURY_MS)},
        {.verb = TORC_DO_PUT, .key = TORC_TEXT("c:string"), .value = {noise, sizeof noise}},
    };
    for (size_t i = 0; i < sizeof rest / sizeof *rest; i++) {
        rest[i].bucket = bucket;
        run(&rest[i], 1);
    }
}

/*
 * Each transaction takes 1 from a key t:from:, adds 1 to a key t:to: of the bucket `other`, and
 * gives a list t:log: an element. It also writes or removes a key t:pair: in both buckets. Its ENDs
 * go out after a pause, so that most moments have half a transaction.
 */
static void transfer(void)
{
    struct prng prng = {.state = (uint64_t)getpid()};
    uint16_t other;
    if (torc_client_bucket(client, "other", TIMEOUT_NS, &other) != 0)
        errx(1, "there is no bucket other");
    alarm(300);
    for (;;) {
        char from[16], to[16], log[16], pair[16];
        snprintf(from, sizeof from, "t:from:%u", (unsigned)prng_below(&prng, ACCOUNTS));
        snprintf(to, sizeof to, "t:to:%u", (unsigned)prng_below(&prng, ACCOUNTS));
        snprintf(log, sizeof log, "t:log:%u", (unsigned)prng_below(&prng, ACCOUNTS));
        snprintf(pair, sizeof pair, "t:pair:%u", (unsigned)prng_below(&prng, ACCOUNTS));
        const uint8_t verb = prng_below(&prng, 2) == 0 ? TORC_DO_PUT : TORC_DO_DELETE;
        const struct torc_action action[] = {
            {.verb = TORC_DO_ADD, .key = text(from), .number = -1},
            {.verb = TORC_DO_ADD, .bucket = other, .key = text(to), .number = 1},
            {.verb = TORC_DO_INSERT,
                .type = TORC_TYPE_LIST,
                .key = text(log),
                .value = {noise, 100}},
            {.verb = verb, .key = text(pair)},
            {.verb = verb, .bucket = other, .key = text(pair)},
        };
        const struct torc_list list = {
            .action = action, .count = sizeof action / sizeof *action, .timeout_ns = TIMEOUT_NS};
        (void)torc_act(client, &list, NULL);
        usleep(2000);
    }
}

/* An open transaction adds elements to the list `grown`. */
static void grow(void)
{
    static struct torc_action insert[2 * TORC_LIST_ELEMENTS_MAX];
    const struct torc_list list = {
        .action = insert, .count = sizeof insert / sizeof *insert, .timeout_ns = TIMEOUT_NS};
    struct torc_tx_attempts attempts = {0};
    struct torc_transaction *tx;
    struct torc_acted acted;
    alarm(300);
    for (uint32_t i = 0; i < list.count; i++)
        insert[i] = (struct torc_action){.verb = TORC_DO_INSERT,
            .type = TORC_TYPE_LIST,
            .flags = TORC_MUST,
            .key = TORC_TEXT("grown"),
            .number = i / 2,
            .value = {&"abcdefghijklmnopqrstuvwxyz"[i % 17], 9}};
    if (torc_tx_begin(client, &tx) != 0 || torc_tx_allow_open(tx, &attempts) != 0 ||
        torc_tx_act(tx, &list, &acted) != 0 || !torc_tx_is_open(tx))
        errx(1, "the transaction does not open");
    puts("held");
    fflush(stdout);
    while (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 10) == 0)
        torc_client_poll(client, 0);
    if (torc_tx_commit(tx, TIMEOUT_NS, NULL) != 0)
        errx(1, "the transaction does not commit");
}

struct answer {
    bool has_come, is_ok;
    uint64_t *voids;
};

static void note_result(void *context, const struct client_result *result)
{
    struct answer *answer = context;
    answer->has_come = true;
    answer->is_ok = result->status == TORC_STATUS_OK;
    if (result->status == TORC_STATUS_VOIDED)
        *answer->voids = wire_refusal_read((struct torc_bytes){result->value, result->value_bytes});
    else if (!answer->is_ok && result->status != TORC_STATUS_HELD)
        errx(1, "a part was refused: %s", torc_status_text((int)result->status));
}

static bool put_in_part(uint8_t operation, struct wire_part *part, struct torc_bytes key)
{
    uint8_t body[4 * TORC_KEY_BYTES_MAX];
    struct wire_writer writer = {.out = body, .capacity = sizeof body};
    const struct torc_action put = {.verb = TORC_DO_PUT, .key = key, .value = text("committed")};
    uint64_t voids = part->name.voids;
    struct answer answer = {.voids = &voids};
    wire_part_put(&writer, operation, part);
    wire_action_put(&writer, &put, &put);
    const struct client_call call = {.operation = operation,
        .key = key.data,
        .key_bytes = (uint16_t)key.bytes,
        .value = body,
        .value_bytes = (uint32_t)writer.bytes,
        .deadline_ns = client_deadline(TIMEOUT_NS),
        .done = note_result,
        .context = &answer};
    if (client_core_submit(client->core, &call) != 0)
        errx(1, "a part cannot be sent");
    client->wake_ns = 0;
    client_poll_until(client, &answer.has_come, UINT64_MAX);
    part->name.voids = voids;
    return answer.is_ok;
}

/* The resolver ends the holds of attempts that fail. */
static void abandon(const char *anchor, const char *key)
{
    uint8_t held[2 * TORC_KEY_BYTES_MAX];
    struct wire_writer row = {.out = held, .capacity = sizeof held};
    wire_key_put(&row, (struct wire_key){.key = text(key)});
    struct wire_part part = {.flags = WIRE_PART_NAMED,
        .name = {.life = (uint64_t)getpid(), .number = 1},
        .anchor.key = text(anchor),
        .held = {held, row.bytes}};
    alarm(60);
    while (!put_in_part(WIRE_OP_HOLD, &part, text(key)) ||
           !put_in_part(WIRE_OP_COMMIT, &part, text(anchor))) {
        part.name.number++;
        usleep(100000);
    }
}

int main(int argc, char **argv)
{
    char error[256];
    if (argc < 3)
        errx(2,
            "usage: collections-client SEEDS fill [BUCKET] | transfer | abandon ANCHOR KEY | grow");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    for (size_t i = 0; i < sizeof noise; i++)
        noise[i] = (uint8_t)(i * i >> 3);
    if (strcmp(argv[2], "transfer") == 0)
        transfer();
    if (argc == 4 && torc_client_bucket(client, argv[3], TIMEOUT_NS, &bucket) != 0)
        errx(1, "there is no bucket %s", argv[3]);
    if (argc == 5)
        abandon(argv[3], argv[4]);
    else if (strcmp(argv[2], "grow") == 0)
        grow();
    else
        fill_all();
    torc_client_close(client);
    return 0;
}
