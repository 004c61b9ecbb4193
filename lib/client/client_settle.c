/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Settling writes whose outcome is unknown. The core can do that only in the write's callback
 * (engine/client/settle.c). So the callback of a waiting write resumes it at once, and the
 * program's next call decides: torc_settle waits for it, and any other call gives it up.
 */
#include "lib/client/client_act.h"
#include "lib/client/client_host.h"

struct resumption {
    uint8_t *copy;
    uint64_t deadline_ns;
    int status;
};

static void settle_in_core(struct torc_client *client, void *context)
{
    struct resumption *what = context;
    if (client->list_slot == NULL)
        what->status = client_core_settle(client->core, what->copy, what->deadline_ns);
    else if ((uint32_t)(client->list_slot - client->slots) == client->slot_free)
        what->status = client_acts_settle(&client->acts, what->deadline_ns);
    else
        what->status = -TORC_EINVAL;
    if (what->status == 0)
        client->list_slot = NULL;
}

static void interrupt_kept(struct torc_client *client, void *unused)
{
    (void)unused;
    if (client->unsettled.is_list)
        client_acts_interrupt(&client->acts, client->unsettled.slot);
    else
        client_core_interrupt(client->core, client->unsettled.slot);
}

/* Resumes the write whose callback is running. Its slot was the last one to be given back. */
static int resume(struct torc_client *client, uint8_t *copy, uint64_t deadline_ns)
{
    struct resumption what = {.copy = copy, .deadline_ns = deadline_ns, .status = -TORC_ESTOPPED};
    (void)client_guard(client, settle_in_core, &what);
    if (what.status != 0)
        return what.status;
    struct client_call_slot *slot = &client->slots[client->slot_free];
    client->slot_free = slot->next_free;
    slot->left = 1;
    client->wake_ns = 0;
    return 0;
}

int torc_client_settle(struct torc_client *client, uint64_t timeout_ns)
{
    if (client == NULL || !client->inside)
        return -TORC_EINVAL;
    return resume(client, NULL, client_deadline(timeout_ns));
}

void client_prolong_results(struct torc_client *client, uint64_t ns)
{
    client_core_prolong_results(client->core, ns);
}

/* ---- waiting ---- */

/* Notes a result of the kept write, and resumes the write if that result is unknown. */
static void take_result(struct torc_client *client, const struct torc_result *result, uint8_t *copy)
{
    static const struct torc_result done = {.outcome = TORC_DONE};
    struct client_unsettled *write = &client->unsettled;
    if (result->outcome == TORC_OUTCOME_UNKNOWN && result->status == TORC_STATUS_TOO_OLD)
        result = &done; /* a list has lost only its results */
    const int status =
        result->outcome == TORC_OUTCOME_UNKNOWN ? resume(client, copy, UINT64_MAX) : -TORC_EINVAL;
    if (status != 0)
        write->slot = NULL;
    write->has_result = true;
    write->code = status == -TORC_EFORGOTTEN ? status : client_error_of(result);
    write->number = torc_result_number(result);
    write->result = *result;
    write->result.value = result->value != NULL ? &write->number : NULL;
}

static void kept_ended(void *context, const struct torc_result *result)
{
    struct torc_client *client = context;
    client->ended--; /* the program has seen this call end before */
    if (client->unsettled.is_kept)
        take_result(client, result, NULL);
    else
        client->unsettled.slot = NULL;
}

static void kept_called(void *context, const struct torc_called *called)
{
    struct torc_result result = called->result;
    result.value = called->has_number ? &called->number : NULL;
    result.value_bytes = called->has_number ? sizeof called->number : 0;
    kept_ended(context, &result);
}

static void kept_acted(void *context, const struct torc_acted *acted)
{
    const struct torc_result result = client_result_of_list(acted);
    kept_ended(context, &result);
}

void client_keep_unsettled(struct torc_client *client, const struct torc_result *result)
{
    struct client_unsettled *write = &client->unsettled;
    struct client_call_slot *slot = &client->slots[client->slot_free];
    write->slot = slot;
    write->is_list = client->list_slot != NULL;
    take_result(client, result, write->copy);
    write->is_kept = write->slot != NULL || write->code == 0 || write->code == -TORC_EFORGOTTEN;
    slot->callback = kept_ended;
    if (write->is_list)
        slot->acted = kept_acted;
    else
        slot->called = kept_called;
    slot->context = client;
}

void client_drop_unsettled(struct torc_client *client)
{
    struct client_unsettled *write = &client->unsettled;
    if (write->is_awaited || client->inside)
        return;
    write->is_kept = false;
    if (write->slot != NULL)
        (void)client_guard(client, interrupt_kept, NULL);
}

int torc_settle(struct torc_client *client, uint64_t timeout_ns, struct torc_result *result)
{
    if (!client_may_wait(client) || client_ready(client) != 0 || !client->unsettled.is_kept)
        return -TORC_EINVAL;
    struct client_unsettled *write = &client->unsettled;
    if (write->slot != NULL) {
        write->has_result = false;
        write->is_awaited = true;
        if (!client_poll_until(client, &write->has_result, client_deadline(timeout_ns)))
            (void)client_guard(client, interrupt_kept, NULL); /* for the last status */
        write->is_awaited = false;
    }
    write->is_kept = write->slot != NULL;
    if (result != NULL)
        *result = write->result;
    return write->code;
}
