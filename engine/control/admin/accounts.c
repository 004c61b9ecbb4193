/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What an account may ask of a node's control, and operators' changes of accounts.
 */
#include "engine/base/mutant.h"
#include "engine/control/internal.h"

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
    char words[WIRE_ANSWER_TEXT];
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
    text_print(words, sizeof words,
        "member %u (%s) is down or runs a release without accounts: start or update it first",
        older->id, older->name);
    operator_answer(m, from, TORC_STATUS_INVALID, words);
    return true;
}
