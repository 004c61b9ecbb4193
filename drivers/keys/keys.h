/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The key file: whether packets are protected, and by which secrets (docs/operating/security.md).
 *
 *   protect: sign
 *   key 1 7b6f...       64 hexadecimal digits; or two such lines, with consecutive numbers
 *
 * An account's file is read in the same way. It has one line, and sets the policy's `account`:
 *
 *   account NAME SECRET
 */
#ifndef KEYS_KEYS_H
#define KEYS_KEYS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>

#include "engine/seal/keys.h"

#define HOST_KEYS_NAME        "keys" /* of the file, beside torc.yaml */
#define HOST_KEYS_PATH_BYTES  1024u
#define HOST_KEYS_ERROR_BYTES 400u

/*
 * Reads a file. 0; or an error, with a line in `error` that names the file, and says what is wrong
 * and what to do: -TORC_ENOTFOUND: there is none; -TORC_EPERM: others may read or change it, or
 * this process may not read it; -TORC_EIO; -TORC_ECONFIG.
 */
int host_keys_read(const char *path, struct seal_policy *policy, char error[HOST_KEYS_ERROR_BYTES]);

/* The same of text; `path` is for the error. */
int host_keys_parse(const char *path, const char *text, struct seal_policy *policy,
    char error[HOST_KEYS_ERROR_BYTES]);

/* The key file that stands beside a configuration. False: its path is too long. */
bool host_keys_beside(const char *config, char path[HOST_KEYS_PATH_BYTES]);

/* A file that is read again whenever it changes. */
struct host_keys_watch {
    char path[HOST_KEYS_PATH_BYTES];
    struct stat seen; /* when it was last read */
    bool missing;     /* it was not there then */
};

/*
 * True if the file is not as it was when this was asked last, and then *result is that of
 * host_keys_read. One stat of the file, otherwise.
 */
bool host_keys_changed(struct host_keys_watch *watch, int *result, struct seal_policy *policy,
    char error[HOST_KEYS_ERROR_BYTES]);

/* Reads exactly 64 hexadecimal digits. False: the text is something else. */
bool host_keys_digits(const char *text, uint8_t bytes[SEAL_SECRET_BYTES]);

/* Writes a fingerprint of 16 digits, by which people compare secrets without showing them. */
void host_keys_print(const struct seal_secret *secret, char digits[17]);

#endif
