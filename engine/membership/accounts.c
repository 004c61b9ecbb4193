/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What an account may ask of a node's control, and operators' changes of accounts.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/membership/internal.h"

bool accounts_is_admin(struct membership *m, uint32_t id, struct torc_addr from)
{
    const struct account *account = account_find(&m->state.accounts, id);
    if (id == 0 || (account != NULL && (account->rights & ACCOUNT_ADMIN) != 0) ||
        MUTANT(anybody_administers))
        return true;
    account_refuse(&m->control->refusals, ACCOUNT_REFUSED_right, id, from, m->control->now_ns);
    return false;
}

struct account_table accounts_seen_by(const struct control *control, uint32_t id)
{
    struct account_table table = control->current->accounts;
    const struct account *own = account_find(&table, id);
    if (id == 0 || (own != NULL && (own->rights & ACCOUNT_ADMIN) != 0))
        return table;
    table.row += own != NULL ? id % ACCOUNTS_MAX : 0;
    table.slots = own != NULL;
    return table;
}

/* Returns a member that is not known to run a release with accounts, or NULL. */
static const struct state_member *member_without_accounts(struct membership *m)
{
    for (uint16_t i = 0; i < m->state.slots; i++) {
        const struct state_member *member = &m->state.member[i];
        if (member->state == STATE_FREE || member->id == own_id(m) || member->incarnation == 0)
            continue;
        const struct peer *peer = peer_find(m, member->id);
        if (peer == NULL || !peer->knows_accounts)
            return member;
    }
    return NULL;
}

bool accounts_exclude(const struct membership *m, const struct peer *peer)
{
    return m->state.accounts.changes != 0 && peer->id != 0 && peer->incarnation != 0 &&
           !peer->knows_accounts && !MUTANT(older_comes_up);
}

bool accounts_request_answered(
    struct membership *m, const struct operator_request *from, const struct wire_admin *admin)
{
    char buffer[WIRE_ANSWER_TEXT];
    struct text text;
    if (from->account != 0 && !MUTANT(accounts_make_accounts)) {
        account_refuse(&m->control->refusals, ACCOUNT_REFUSED_right, from->account, from->from,
            m->control->now_ns);
        operator_answer(m, from, TORC_STATUS_FORBIDDEN,
            "no account may change accounts: use the cluster's key file");
        return true;
    }
    /* An older release would refuse the command, and have another state from then on. */
    const struct state_member *older =
        m->state.accounts.changes == 0 && admin->first == WIRE_ACCOUNT_ADD
            ? member_without_accounts(m)
            : NULL;
    if (older == NULL || MUTANT(older_gets_accounts))
        return false;
    text_init(&text, buffer, sizeof buffer);
    text_add(&text, "member ");
    text_add_number(&text, older->id);
    text_add(&text, " (");
    text_add(&text, older->name);
    text_add(&text, ") is down or runs a release without accounts: start or update it first");
    operator_answer(m, from, TORC_STATUS_INVALID, buffer);
    return true;
}

uint16_t accounts_command_of(const struct wire_admin *admin, uint8_t *out)
{
    static_assert(sizeof(struct account) == WIRE_ACCOUNT_BYTES, "as wire_open has checked");
    const uint16_t bytes = command_start(out, COMMAND_ACCOUNT, 0);
    struct command_account *command = (struct command_account *)out;
    command->what = admin->first;
    memcpy(&command->account, admin + 1, sizeof command->account);
    return bytes;
}
