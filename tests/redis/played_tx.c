/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What libtorc's own transactions need, to run on the lists of played_torc.c.
 */
#include "lib/client/client_act.h"
#include "lib/client/client_host.h"
#include "tests/harness/memory_fixture.h"

uint64_t client_deadline(uint64_t timeout_ns)
{
    return timeout_ns;
}

int client_list_submit(struct torc_client *client, const struct torc_list *list,
    struct wire_key anchor, torc_acted_callback callback, void *context)
{
    assert_int_equal(anchor.key.bytes, 0);
    return torc_client_act(client, list, callback, context);
}

int client_list_answer(struct torc_client *client, enum torc_status status,
    torc_acted_callback callback, void *context)
{
    (void)client, (void)callback, (void)context;
    fail_msg("a transaction is committed that is empty or has a conflict: %d", status);
    return -TORC_EINVAL;
}
