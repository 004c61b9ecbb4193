/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The line in which `torc server` records which cluster a node belongs to:
 *
 *   # torc server: this node belongs to generation 1534877, since epoch 7
 *
 * It is in the file and not in the data directory, because it has to tell a wrong directory from
 * the right one (drivers/host/storage/belonging.c). It is a comment, because earlier releases
 * refuse a key that they do not know, and a node can go back to them.
 */
#ifndef CONFIG_CONFIG_RECORD_H
#define CONFIG_CONFIG_RECORD_H

#include "drivers/config/config.h"

#define CONFIG_RECORD_BYTES 128u

/* Looks for the record in a file's text. Returns 0, or an error with one line in `error`. */
int config_record_read(
    const char *name, const char *text, size_t bytes, struct host_record *record, char *error);

/* Writes the line, without its end. */
void config_record_format(const struct host_record *record, char line[CONFIG_RECORD_BYTES]);

/* True if that generation is the recorded one, or only forced recoveries lie between the two. */
bool config_record_covers(const struct host_record *record, uint32_t generation);

#endif
