/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Accounts, which give a client limited access without the cluster's key file. An account has a
 * name, a secret and rights. It may also be restricted to some key prefixes and buckets, and to a
 * request rate. Nodes check each request against these. docs/operating/security.md has the rules.
 *
 *   struct torc_client_options options = {.account = "shop", .secret = "torc-1-1-5f0c..."};
 *   struct torc_account account;
 *   torc_client_create("10.0.0.1", &options, &client, error, sizeof error);
 *   if (torc_client_account(client, 1000000000, &account) == -TORC_EPERM)
 *       puts(torc_client_trouble(client));                 the name or the secret is wrong
 *
 * If nodes refuse an account's call, it ends with one of these statuses:
 *
 *   DENIED      the name or secret is wrong, or the account was renewed or removed
 *   FORBIDDEN   the account lacks the right, or the key or bucket is not one of its own
 *   RATE_LIMIT  the account was over its rate until the call's deadline
 *
 * The rules of torc/client.h on threads and errors apply.
 */
#ifndef TORC_ACCOUNT_H
#define TORC_ACCOUNT_H

#include <torc/client.h>

#ifdef __cplusplus
extern "C" {
#endif

#define TORC_ACCOUNTS_MAX         256u /* accounts in a cluster */
#define TORC_ACCOUNT_NAME_BYTES   32u  /* letters, digits, '.', '_' and '-', with the final 0 */
#define TORC_ACCOUNT_SECRET_BYTES 96u  /* letters, digits and '-', with the final 0 */
#define TORC_ACCOUNT_PREFIXES     4u
#define TORC_ACCOUNT_PREFIX_BYTES 63u
#define TORC_ACCOUNT_BUCKETS      6u

/* An account's rights, as bits. No right implies another. */
enum torc_right {
    TORC_RIGHT_READ = 1,  /* gets, scans, backups, reads of services */
    TORC_RIGHT_WRITE = 2, /* puts, deletes, all other writes; with ADMIN also restores */
    TORC_RIGHT_ADMIN = 4, /* status, statistics, snapshots, changes of members and buckets */
};

struct torc_account_prefix {
    uint8_t bytes; /* 1 to TORC_ACCOUNT_PREFIX_BYTES */
    uint8_t text[TORC_ACCOUNT_PREFIX_BYTES];
};

struct torc_account {
    char name[TORC_ACCOUNT_NAME_BYTES];
    uint32_t rights;   /* of enum torc_right; not 0 */
    uint32_t rate;     /* requests per second that each node accepts; 0: no limit */
    uint32_t prefixes; /* entries in `prefix`, one of which a key must have; 0: all keys */
    uint32_t buckets;  /* entries in `bucket`, in one of which a key must be; 0: all buckets */
    struct torc_account_prefix prefix[TORC_ACCOUNT_PREFIXES];
    uint16_t bucket[TORC_ACCOUNT_BUCKETS]; /* ids, as from torc_client_bucket */
    /* The cluster sets these two. */
    uint16_t id;          /* not 0 */
    uint16_t renewals;    /* number of times that the account got a new secret */
    uint64_t reserved[4]; /* 0 */
};

/*
 * Checks that the cluster accepts this client's account, and copies the account to *account, which
 * may be NULL. It waits up to timeout_ns. With a timeout of 0 it neither waits nor runs callbacks:
 * call it again after each torc_client_poll for as long as it returns -TORC_EAGAIN.
 *
 * A success is cached, so later calls of this function send nothing. If the account is renewed or
 * removed afterwards, the client's next request ends as DENIED. Returns:
 *
 *   0                 a node proved that name and secret are right
 *   -TORC_EPERM       nodes refuse them; torc_client_trouble has the node and the reason
 *   -TORC_EAGAIN      no answer yet, and timeout_ns is 0
 *   -TORC_ETIMEDOUT   no answer in time. Nodes without a key file never answer an account
 *   -TORC_ENOTFOUND   the client was not created with an account
 */
int torc_client_account(
    struct torc_client *client, uint64_t timeout_ns, struct torc_account *account);

/*
 * Fetches the cluster's accounts, waits for them, and copies up to `capacity` into `accounts`. An
 * account without the admin right sees only itself. Returns the total number of accounts, or:
 *
 *     -TORC_ETIMEDOUT  no node answered in time
 *     -TORC_EPERM      the nodes refuse the client's credentials
 *     -TORC_EREFUSED   the node runs a release without accounts
 */
int torc_client_accounts(struct torc_client *client, uint64_t timeout_ns,
    struct torc_account *accounts, uint32_t capacity);

enum torc_account_verb {
    TORC_ACCOUNT_ADD = 1,
    TORC_ACCOUNT_RENEW = 2,  /* gives it a new secret; the former one is refused */
    TORC_ACCOUNT_REMOVE = 3, /* removes it, and returns no secret */
    TORC_ACCOUNT_SECRET = 4, /* only returns its secret, derived from the key file's newest key */
};

/*
 * Adds, renews or removes the account of wanted->name; only ADD reads the other fields. The client
 * needs the cluster's key file, from which it derives the secret: no secret is ever sent. Waits
 * until the change is in force on all nodes that are up; result->text names a node that did not
 * confirm it in time. Writes the secret to `secret`, which may be NULL.
 *
 * ADD is refused if the name is taken, unless a restore has brought that account. If it has the
 * same rights and limits, ADD changes nothing, and returns its secret. Otherwise ADD replaces it by
 * an account with a new secret, and says so in result->text.
 *
 * Returns as torc_client_change does; -TORC_EPERM: the client does not have the cluster's key file.
 */
int torc_client_account_change(struct torc_client *client, enum torc_account_verb verb,
    const struct torc_account *wanted, uint64_t timeout_ns, char secret[TORC_ACCOUNT_SECRET_BYTES],
    struct torc_changed *result);

/* A node in this program (torc/node.h). */
struct torc_node;

/*
 * Checks a name and a secret against the accounts that a running node knows, and copies the account
 * to *account, which may be NULL. This function is in libtorc-node. Any thread may call it; it
 * waits up to a second for the node's control thread. Returns 0, or:
 *
 *     -TORC_EPERM      the name or the secret is wrong, or the node has no key file
 *     -TORC_EAGAIN     the node does not know the cluster yet
 *     -TORC_ETIMEDOUT  the control thread did not answer
 *     -TORC_EINVAL     the node is not running
 */
int torc_node_account(
    struct torc_node *node, const char *name, const char *secret, struct torc_account *account);

#ifdef __cplusplus
}
#endif
#endif
