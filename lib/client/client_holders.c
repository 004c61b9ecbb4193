/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Names the XA branch for which a call has failed. HELD does not say who holds the key, so the
 * client asks for that shortly before the call's deadline. Ordinary conflicts end sooner, and cost
 * no request.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/config/printable.h"
#include "engine/client/lists.h"
#include "engine/ring/range.h"
#include "lib/client/client_doubts.h"
#include "lib/client/client_host.h"

#define HOLDERS    32u
#define ASK_NS     500000000u /* before a deadline; also between two questions about a key */
#define KEY_BYTES  48u        /* of the text that shows a key, */
#define XID_BYTES  400u       /* and an anchor */
#define TEXT_BYTES (KEY_BYTES + XID_BYTES + 64u)

struct holder {
    struct torc_client *client;
    uint64_t hash; /* of the key */
    uint64_t asked_ns;
    struct wire_doubts_ask question;
    char text[TEXT_BYTES]; /* "": no branch is known */
};

struct client_holders {
    struct holder holder[HOLDERS];
    char text[TEXT_BYTES]; /* of the last call that failed with HELD */
};

/* Shows a key up to its first zero byte. Returns `out`. */
static const char *shown(struct torc_bytes key, char *out, size_t out_bytes)
{
    char text[XID_BYTES];
    snprintf(text, sizeof text, "%.*s", (int)key.bytes, (const char *)key.data);
    return printable_line(text, out, out_bytes);
}

static void answered(void *context, const struct client_result *result)
{
    struct holder *holder = context;
    const size_t head = sizeof(struct wire_doubts_head);
    char key[KEY_BYTES], xid[XID_BYTES];
    holder->client->acts.calls--;
    if (result->outcome != TORC_DONE || result->value_bytes < head)
        return;
    struct torc_bytes rest = {result->value + head, result->value_bytes - head};
    *holder->text = 0;
    for (struct wire_doubt hold; *holder->text == 0 && wire_doubt_next(&rest, &hold);)
        if ((hold.name.flags & WIRE_TX_BRANCH) != 0 &&
            ring_hash_in(hold.key.bucket, hold.key.key.data, hold.key.key.bytes) == holder->hash)
            snprintf(holder->text, sizeof holder->text,
                "the XA transaction %s has locked the key %s; see torc tx list",
                shown(hold.anchor.key, xid, sizeof xid), shown(hold.key.key, key, sizeof key));
}

static void ask(struct holder *holder, struct wire_key key)
{
    struct torc_client *client = holder->client;
    const uint32_t range = client_range_of(client, key);
    struct client_call call = {.operation = WIRE_OP_DOUBTS,
        .bucket = client_core_bucket_number(client->core, key.bucket),
        .key = &holder->question,
        .key_bytes = sizeof holder->question,
        .deadline_ns = holder->asked_ns + ASK_NS,
        .done = answered,
        .context = holder};
    holder->question = (struct wire_doubts_ask){wire_doubt_position(holder->hash), WIRE_TX_HOLDS};
    if (range != RING_NO_RANGE && client_core_submit_range(client->core, &call, range) == 0)
        client->acts.calls++; /* so it is none of the program's pending calls */
}

/* Returns the entry of a key, or else the oldest one. */
static struct holder *find(struct client_holders *holders, uint64_t hash)
{
    struct holder *oldest = holders->holder;
    for (struct holder *one = holders->holder; one < holders->holder + HOLDERS; one++) {
        if (one->hash == hash)
            return one;
        oldest = one->asked_ns < oldest->asked_ns ? one : oldest;
    }
    return oldest;
}

void client_holders_note(void *context, const struct client_held *held)
{
    struct torc_client *client = context;
    const uint64_t now_ns = client_now_ns();
    if (held->has_failed && client->holders != NULL)
        *client->holders->text = 0;
    if (held->key == NULL || held->deadline_ns > now_ns + ASK_NS)
        return;
    if (client->holders == NULL)
        client->holders = calloc(1, sizeof *client->holders);
    if (client->holders == NULL)
        return;
    const uint64_t hash = ring_hash_in(held->bucket, held->key, held->key_bytes);
    struct holder *holder = find(client->holders, hash);
    const uint64_t age_ns = now_ns - holder->asked_ns;
    const bool is_known = holder->hash == hash && age_ns / 4 < ASK_NS;
    if (held->has_failed && is_known) {
        memcpy(client->holders->text, holder->text, sizeof holder->text);
    } else if (!held->has_failed && age_ns >= ASK_NS) {
        if (!is_known)
            *holder = (struct holder){.hash = hash};
        holder->client = client;
        holder->asked_ns = now_ns;
        ask(holder, (struct wire_key){{held->key, held->key_bytes}, held->bucket});
    }
}

const char *torc_client_status_text(const struct torc_client *client, int status)
{
    const struct client_holders *holders = client != NULL ? client->holders : NULL;
    if (status == TORC_STATUS_STOPPED && client != NULL && client->has_cancelled &&
        !client->is_closed && client->failure[0] == 0)
        return "the call was cancelled";
    return status == TORC_STATUS_HELD && holders != NULL && *holders->text != 0
               ? holders->text
               : torc_status_text(status);
}
