/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Moves an amount from one account to another, if the first has enough. docs/using/transactions.md
 * explains it.
 *
 *   transfer 10.0.0.1,10.0.0.2 anna bela 30
 */
#include <err.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <torc/tx.h>

#define SECOND     1000000000ull
#define TOO_LITTLE 1

struct transfer {
    const char *from, *to;
    long long amount;
};

/* Runs again after each conflict, so it has no effect outside the transaction. */
static int move(struct torc_transaction *tx, void *context)
{
    const struct transfer *transfer = context;
    const char *from = transfer->from, *to = transfer->to;
    char balance[24] = "";
    int code = torc_tx_get(tx, from, strlen(from), balance, sizeof balance - 1, SECOND * 5, NULL);
    if (code != 0 && code != -TORC_ENOTFOUND)
        return code;
    if (strtoll(balance, NULL, 10) < transfer->amount)
        return TOO_LITTLE;
    code = torc_tx_add(tx, from, strlen(from), -transfer->amount);
    return code != 0 ? code : torc_tx_add(tx, to, strlen(to), transfer->amount);
}

int main(int argc, char **argv)
{
    struct torc_client *client;
    char error[256];
    if (argc != 5 || strtoll(argv[4], NULL, 10) <= 0)
        errx(2, "usage: transfer NODE[,NODE...] FROM TO AMOUNT");
    if (torc_client_create(argv[1], NULL, &client, error, sizeof error) != 0)
        errx(1, "%s", error);
    struct transfer transfer = {argv[2], argv[3], strtoll(argv[4], NULL, 10)};
    int code = torc_tx_run(client, move, &transfer, 10 * SECOND, NULL);
    if (code == -TORC_EUNKNOWN)
        code = torc_settle(client, 60 * SECOND, NULL);
    if (code < 0)
        errx(1, "%s. %s", torc_strerror(code), torc_client_trouble(client));
    torc_client_close(client);
    puts(code == TOO_LITTLE ? "too little" : "moved");
    return 0;
}
