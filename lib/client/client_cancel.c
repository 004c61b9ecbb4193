/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc_client_cancel. The engine knows each call by its slot, which has the program's context.
 */
#include "lib/client/client_host.h"

struct wanted {
    const struct torc_client *client;
    const void *context;
    uint32_t found;
};

static bool is_slot_with_context(const void *what, const void *context)
{
    const struct wanted *wanted = what;
    const struct torc_client *client = wanted->client;
    const struct client_call_slot *slot = context;
    if ((uintptr_t)slot - (uintptr_t)client->slots >= client->requests * sizeof *slot)
        return false;
    return slot != client->unsettled.slot && slot->context == wanted->context;
}

static void cancel(struct torc_client *client, void *what)
{
    struct wanted *wanted = what;
    const struct client_choice choice = {is_slot_with_context, wanted};
    wanted->found =
        client_core_cancel(client->core, choice) + client_acts_cancel(&client->acts, choice);
}

int torc_client_cancel(struct torc_client *client, const void *context)
{
    if (client == NULL)
        return -TORC_EINVAL;
    const int status = client_ready(client);
    if (status != 0)
        return status;
    struct wanted wanted = {.client = client, .context = context};
    (void)client_guard(client, cancel, &wanted);
    client->wake_ns = 0;
    client->has_cancelled |= wanted.found != 0;
    return wanted.found != 0 ? 0 : -TORC_ENOTFOUND;
}
