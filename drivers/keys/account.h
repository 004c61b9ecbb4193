/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Accounts as people and programs see them. A secret is one line of text:
 *
 *   torc-2-17-5f0c...     number of the cluster's key, id of the account, 64 hexadecimal digits
 */
#ifndef KEYS_ACCOUNT_H
#define KEYS_ACCOUNT_H

#include <torc/account.h>

#include "engine/seal/account.h"

/* Writes the secret of an account under one secret of the cluster. */
void host_account_secret(const struct seal_secret *cluster, const struct account *account,
    char text[TORC_ACCOUNT_SECRET_BYTES]);

/* Makes the policy of the account's client. Returns NULL, or what is wrong with name or secret. */
const char *host_account_policy(const char *name, const char *secret, struct seal_policy *policy);

/* Returns the account if name and secret are right under a secret of `policy`, else NULL. The time
 * that this takes does not tell how much of the secret was right. */
const struct account *host_account_check(const struct seal_policy *policy,
    const struct account_table *table, const char *name, const char *secret);

void host_account_describe(const struct account *row, struct torc_account *account);
/* Fills in the row of a new account, but for its salt. Returns NULL, or what is wrong. */
const char *host_account_row(const struct torc_account *account, struct account *row);

#endif
