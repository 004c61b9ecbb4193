/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The smallest service: counts how often each key was written. docs/using/services.md explains it.
 */
#include <torc/service.h>

static uint16_t count(const struct torc_command *command, struct torc_record *record)
{
    (void)command;
    torc_record_set_number(record, torc_record_number(record) + 1);
    return TORC_STATUS_OK;
}
TORC_SERVICE(.name = "visits", .write = count);
