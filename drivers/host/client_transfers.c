/* SPDX-License-Identifier: BSD-3-Clause
 *
 * libtorc: limits on transfers.
 */
#include <string.h>

#include <torc/transfers.h>

#include "drivers/host/client_host.h"

static_assert((int)TORC_TRANSFERS_COUNT == (int)WIRE_TRANSFERS_COUNT &&
                  (int)TORC_TRANSFERS_PER_NODE == (int)WIRE_TRANSFERS_PER_NODE &&
                  (int)TORC_TRANSFERS_BANDWIDTH == (int)WIRE_TRANSFERS_BANDWIDTH &&
                  (int)TORC_TRANSFERS_PAUSE == (int)WIRE_TRANSFERS_PAUSE &&
                  (int)TORC_TRANSFERS_RESUME == (int)WIRE_TRANSFERS_RESUME,
    "fields travel as they are");

int torc_client_limit_transfers(struct torc_client *client,
    const struct torc_transfer_limits *limits, uint64_t timeout_ns, struct torc_changed *result)
{
    if (limits == NULL || result == NULL || limits->fields >= 2 * TORC_TRANSFERS_RESUME)
        return -TORC_EINVAL;
    const uint32_t fields = limits->fields;
    const struct wire_transfer_limits wanted = {.fields = fields,
        .count = (fields & TORC_TRANSFERS_COUNT) != 0 ? limits->count : 0,
        .per_node = (fields & TORC_TRANSFERS_PER_NODE) != 0 ? limits->per_node : 0,
        .bandwidth = (fields & TORC_TRANSFERS_BANDWIDTH) != 0 ? limits->bandwidth : 0};
    struct wire_admin question = {.verb = WIRE_VERB_TRANSFER_LIMITS};
    memcpy(question.bucket, &wanted, sizeof wanted);
    return client_change_ask(client, &question, timeout_ns, result);
}
