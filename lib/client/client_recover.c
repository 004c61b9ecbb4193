/* SPDX-License-Identifier: BSD-3-Clause
 *
 * torc_client_recover. Each round asks a survivor for the report of a forced recovery
 * (engine/control/report/recovery_text.c), and does what is next:
 *
 *   the survivors have no leader         the forced election
 *   a leader has the lost members down   RESET of the chains that wait for their logs
 *   no chain waits for such a log        the end
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/text.h"
#include "lib/client/client_host.h"

#define TEXT_BYTES  (1u << 20)
#define QUESTION_NS 500000000u /* for an answer, since the node may be a lost one */
#define PAUSE_NS    50000000u  /* between two rounds */

#define NOT_YET (-TORC_ETIMEDOUT)

struct takeover {
    struct torc_client *client;
    const uint32_t *lost;
    uint32_t count;
    uint32_t seed; /* counts those that were asked */
    uint64_t until_ns;
    struct torc_addr asked;
    struct torc_changed *result;
    char text[TEXT_BYTES]; /* a report, or a status */
    char probe[TEXT_BYTES];
};

/* Returns what follows `name` in the text, or "". */
static const char *behind(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at != NULL ? at + strlen(name) : "";
}

static uint32_t number_behind(const char *text, const char *name)
{
    return (uint32_t)strtoul(behind(text, name), NULL, 10);
}

static bool is_behind(const char *text, const char *name, const char *word)
{
    return strncmp(behind(text, name), word, strlen(word)) == 0;
}

static bool read_address(const char *at, struct torc_addr *address)
{
    char word[64], error[64];
    snprintf(word, sizeof word, "%.*s", (int)strcspn(at, " \n"), at);
    return torc_address_read(word, address, error, sizeof error) == 0;
}

static bool is_lost(const struct takeover *takeover, uint32_t id)
{
    for (uint32_t i = 0; i < takeover->count; i++)
        if (takeover->lost[i] == id)
            return true;
    return false;
}

static uint64_t time_left(const struct takeover *takeover)
{
    const uint64_t now_ns = client_now_ns();
    return takeover->until_ns > now_ns ? takeover->until_ns - now_ns : 1;
}

static int explain(struct takeover *takeover, int code, uint32_t id, const char *what)
{
    struct torc_changed *result = takeover->result;
    result->status = TORC_STATUS_MISMATCH;
    text_print(result->text, sizeof result->text, "node %u %s", id, what);
    return code;
}

static const char still_runs[] = "is named as lost, but runs: switch it off first";

/* Returns 0 if exactly the lost members have `absent` as that field of their line in the text, and
 * do not answer from here. A cut network looks like lost nodes from within. */
static int check_members(struct takeover *takeover, const char *field, const char *absent)
{
    for (uint32_t i = 0; i < takeover->count; i++) {
        char name[32];
        struct torc_addr address;
        snprintf(name, sizeof name, "\nmember.%u ", takeover->lost[i]);
        if (!read_address(behind(behind(takeover->text, name), " address="), &address))
            return explain(takeover, -TORC_EREFUSED, takeover->lost[i], "is no member");
        if (client_recovery_report(
                takeover->client, address, QUESTION_NS, takeover->probe, TEXT_BYTES) > 0 &&
            number_behind(takeover->probe, "\nnode ") == takeover->lost[i])
            return explain(takeover, -TORC_EREFUSED, takeover->lost[i], still_runs);
    }
    for (const char *at = takeover->text; *(at = behind(at, "\nmember.")) != 0;) {
        const uint32_t id = (uint32_t)strtoul(at, NULL, 10);
        if (is_lost(takeover, id) != is_behind(at, field, absent))
            return explain(takeover, NOT_YET, id,
                is_lost(takeover, id) ? still_runs
                                      : "does not answer: start it, or name it as lost");
        if (!is_lost(takeover, id) && *behind(at, " fate=") != 0 &&
            !is_behind(at, " fate=", "survives"))
            return explain(
                takeover, NOT_YET, id, "has lost its state: stop it, and name it as lost");
    }
    return 0;
}

static int force_election(struct takeover *takeover)
{
    const char *report = takeover->text;
    const uint64_t incarnation = (uint64_t)number_behind(report, "\nincarnation.high ") << 32 |
                                 number_behind(report, "\nincarnation.low ");
    int code = check_members(takeover, " fate=", "silent");
    if (code != 0)
        return code;
    code = client_recovery_accept(takeover->client, takeover->asked, incarnation,
        number_behind(report, "\nnumber "), time_left(takeover), takeover->result);
    return code == 0 || takeover->result->status == TORC_STATUS_MISMATCH ? NOT_YET : code;
}

/* For a node that refuses an election, usually since it has a leader. */
static int resume_chains(struct takeover *takeover, uint32_t node)
{
    struct torc_changed *result = takeover->result;
    const char *status = takeover->text, *why = behind(takeover->text, "\nwhy ");
    snprintf(result->text, sizeof result->text, "%.*s", (int)strcspn(why, "\n"), why);
    if (torc_client_status(takeover->client, node, QUESTION_NS, takeover->text, TEXT_BYTES) < 0 ||
        number_behind(status, "cluster.leader ") == 0)
        return NOT_YET;
    /* Only the leader knows of stale copies. */
    const uint32_t leader = number_behind(status, "cluster.leader ");
    if (leader != node && !is_lost(takeover, leader) &&
        (torc_client_status(takeover->client, leader, QUESTION_NS, takeover->text, TEXT_BYTES) <
                0 ||
            number_behind(status, "cluster.leader ") != leader))
        return NOT_YET;
    int code = check_members(takeover, " state=", "down");
    if (code != 0)
        return code;
    if (number_behind(status, "\nchains.resumable ") == 0) {
        *result = (struct torc_changed){
            .status = TORC_STATUS_OK, .lost_count = number_behind(status, "\nchains.waiting ")};
        return 0;
    }
    const struct wire_admin reset = {.verb = WIRE_VERB_RESET,
        .flags = WIRE_ADMIN_FROM_LOGS,
        .last = UINT32_MAX,
        .epoch = strtoull(behind(status, "\ncluster.epoch "), NULL, 10)};
    code = client_change_ask(takeover->client, &reset, time_left(takeover), result);
    return code == 0 || result->status == TORC_STATUS_MISMATCH ? NOT_YET : code;
}

static void next_seed(struct takeover *takeover)
{
    const struct client_config *config = &takeover->client->config;
    takeover->asked = config->seed[takeover->seed++ % config->seeds];
}

static int run_round(struct takeover *takeover)
{
    const char *report = takeover->text;
    const int code = client_recovery_report(
        takeover->client, takeover->asked, QUESTION_NS, takeover->text, TEXT_BYTES);
    if (code < 0) {
        next_seed(takeover);
        return code;
    }
    const uint32_t node = number_behind(report, "\nnode ");
    if (is_lost(takeover, node))
        return explain(takeover, -TORC_EREFUSED, node, still_runs);
    if (is_behind(report, "state ", "ready"))
        return force_election(takeover);
    if (is_behind(report, "state ", "refused"))
        return resume_chains(takeover, node);
    if (is_behind(report, "state ", "elsewhere") &&
        !read_address(behind(report, "\naddress "), &takeover->asked))
        next_seed(takeover);
    return NOT_YET;
}

int torc_client_recover(struct torc_client *client, const uint32_t *lost, uint32_t count,
    uint64_t timeout_ns, struct torc_changed *result)
{
    if (!client_may_wait(client) || lost == NULL || count == 0 || count >= TORC_NODES_MAX ||
        result == NULL)
        return -TORC_EINVAL;
    *result = (struct torc_changed){.text = "no survivor has answered: check the seeds"};
    struct takeover *takeover = calloc(1, sizeof *takeover);
    if (takeover == NULL)
        return -TORC_ENOMEM;
    takeover->client = client;
    takeover->lost = lost;
    takeover->count = count;
    takeover->until_ns = client_deadline(timeout_ns);
    takeover->result = result;
    next_seed(takeover);
    int code;
    while ((code = run_round(takeover)) == NOT_YET && client_now_ns() < takeover->until_ns)
        client_pause(client, PAUSE_NS, takeover->until_ns);
    if (code == NOT_YET)
        result->status = TORC_STATUS_TIMED_OUT;
    free(takeover);
    return code;
}
