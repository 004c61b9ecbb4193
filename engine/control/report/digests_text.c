/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What operators read about comparisons of replicas: lines of the status, and facts for the log.
 *
 *   digests.equal 62       chains by the outcome of their last comparison under this leader
 *   compare.left 3         chains that `torc compare` still waits for
 *   compare.equal 61       the others of its request, by outcome
 *   differs.7 outcome=repaired nodes=3 age_s=12 replicas=1:a:500,2:a:500,3:b:499
 *
 * A replica is listed as node:state:keys. Replicas with the same letter have the same digest.
 */
#include "engine/control/report/report.h"

#define NAMED_NS  5000000000u /* how long a repair is among the facts: the host reads them late */
#define NAMED_MAX 3u          /* findings among the facts at a time */

#define OUTCOME_NAME(outcome, name) [DIGEST_##outcome] = #name,
static const char *const outcome_names[DIGEST_OUTCOME_COUNT] = {DIGEST_OUTCOMES(OUTCOME_NAME)};

/* The outcome of the chain's last comparison. A replica that was needed has left once the chain has
 * changed: otherwise its member reports it again. */
static enum digest_outcome outcome_of(const struct membership *m, uint32_t place)
{
    const struct digest_chain *chain = &m->digests.chain[place];
    const bool has_left =
        chain->outcome == DIGEST_NEEDED && chain->epoch != m->state.chain[place].epoch;
    return has_left ? DIGEST_REPAIRED : (enum digest_outcome)chain->outcome;
}

/* What has become of a finding. */
static enum digest_outcome outcome_now(
    const struct membership *m, const struct digest_finding *finding)
{
    const enum digest_outcome now = outcome_of(m, finding->place);
    if (now == finding->outcome || m->digests.chain[finding->place].is_pinned)
        return (enum digest_outcome)finding->outcome;
    return finding->outcome == DIGEST_UNDECIDED ? now : DIGEST_REPAIRED;
}

/* Adds the ids of the members that differ, or of all if there is no majority. */
static void add_nodes(struct text *text, const struct digest_finding *finding, const char *between)
{
    const char *before = "";
    for (unsigned i = 0; i < finding->members; i++) {
        if (!finding->member[i].differs && finding->outcome != DIGEST_UNDECIDED)
            continue;
        text_add_field(text, before, finding->member[i].id);
        before = between;
    }
}

/* ---- the status ---- */

static void tell_replicas(struct text *text, const struct digest_finding *finding)
{
    char state[DIGESTS_MEMBERS], next = 'a';
    for (unsigned i = 0; i < finding->members && finding->members > 1; i++) {
        unsigned alike = 0;
        while (finding->member[alike].sum != finding->member[i].sum)
            alike++;
        state[i] = (char)(alike < i ? state[alike] : next++);
        text_add_field(text, i == 0 ? " replicas=" : ",", finding->member[i].id);
        text_add_field(text, (const char[]){':', state[i], ':', 0}, finding->member[i].keys);
    }
}

static void tell_finding(
    const struct membership *m, struct text *text, const struct digest_finding *finding)
{
    const struct ring_class *class = state_class_of(&m->state, finding->place);
    const enum digest_outcome outcome = outcome_now(m, finding);
    if (outcome == DIGEST_EQUAL)
        return; /* there was no majority, and an operator has made the replicas equal */
    text_format(text, "differs.%u class=%u outcome=%s nodes=", finding->place - class->first,
        class->number, outcome_names[outcome != DIGEST_NONE ? outcome : finding->outcome]);
    add_nodes(text, finding, ",");
    text_add_field(text, " age_s=", (membership_now(m) - finding->found_ns) / 1000000000);
    tell_replicas(text, finding);
    text_add(text, "\n");
}

static void tell_counts(struct text *text, const char *prefix, const uint32_t *count)
{
    for (unsigned i = DIGEST_NONE + 1; i < DIGEST_OUTCOME_COUNT; i++)
        text_format(text, "%s%s %u\n", prefix, outcome_names[i], count[i]);
}

void digests_tell(const struct membership *m, struct text *text)
{
    const struct digests *digests = &m->digests;
    uint32_t count[DIGEST_OUTCOME_COUNT] = {0};
    text_add_line(text, "digests.compared ", digests->compared);
    text_add_line(text, "digests.differed ", digests->differed);
    if (!m->leader.leading)
        return;
    for (uint32_t p = 0; p < m->state.places; p++)
        count[outcome_of(m, p)]++;
    text_add_line(text, "digests.every_ms ", m->config.compare_ns / 1000000);
    text_add_line(text, "compare.left ", digests->asked);
    tell_counts(text, "digests.", count);
    tell_counts(text, "compare.", digests->answered);
    for (uint32_t i = 0; i < digests->findings; i++)
        tell_finding(m, text, &digests->finding[i]);
}

/* ---- the log ---- */

/* Adds "7", or "2.7" for a partition of class 2: as torc compare takes it. */
static void add_partition(const struct membership *m, struct text *text, uint32_t place)
{
    const struct ring_class *class = state_class_of(&m->state, place);
    if (class->number != 0)
        text_format(text, "%u.", class->number);
    text_add_number(text, place - class->first);
}

static void name_finding(struct membership *m, const struct digest_finding *finding)
{
    char buffer[HEALTH_FACT_BYTES];
    struct text text;
    text_init(&text, buffer, sizeof buffer);
    text_add(&text, "partition ");
    add_partition(m, &text, finding->place);
    if (finding->outcome == DIGEST_UNDECIDED) {
        text_add(&text, ": the replicas on nodes ");
        add_nodes(&text, finding, ", ");
        text_add(
            &text, " differ, and there is no majority: choose the right one with torc compare ");
        add_partition(m, &text, finding->place);
        text_add(&text, " --trust NODE");
    } else {
        text_add(&text, ": the replica on node ");
        add_nodes(&text, finding, " and ");
        text_add(&text, " differs from the others, and ");
        if (finding->outcome == DIGEST_NEEDED)
            text_add(&text, "min_members keeps it in use: restart that node, which then copies the "
                            "partition anew");
        else if (state_transfers_paused(&m->state))
            text_add(&text, "is dropped: it is copied anew after torc transfers resume");
        else
            text_add(&text, "is copied anew");
    }
    health_report(&m->control->facts,
        finding->outcome == DIGEST_REPAIRED ? CONDITION(replica_differed)
                                            : CONDITION(replicas_differ),
        buffer);
}

static void name_own(struct membership *m)
{
    char buffer[HEALTH_FACT_BYTES];
    struct text text;
    text_init(&text, buffer, sizeof buffer);
    text_add(&text, "this node's replica of partition ");
    add_partition(m, &text, m->digests.own_place);
    text_add(&text, " differs from the others: if this happens again, test this machine's memory, "
                    "and check that services depend only on their commands");
    health_report(&m->control->facts, CONDITION(replica_differed), buffer);
}

void digests_name(struct membership *m)
{
    const struct digests *digests = &m->digests;
    const uint64_t now_ns = membership_now(m);
    if (digests->own_ns != 0 && now_ns - digests->own_ns < NAMED_NS &&
        digests->own_place < m->state.places)
        name_own(m);
    if (m->leader.leading && digests->overdue_ns != 0 &&
        now_ns - digests->overdue_ns <= m->config.compare_ns)
        health_report(&m->control->facts, CONDITION(comparisons_overdue),
            "comparing all replicas takes longer than cluster.compare_every");
    for (uint32_t i = 0, open = 0; i < digests->findings && m->leader.leading; i++) {
        const struct digest_finding *finding = &digests->finding[i];
        const bool is_named =
            finding->outcome == DIGEST_REPAIRED
                ? now_ns - finding->found_ns < NAMED_NS
                : outcome_now(m, finding) == finding->outcome && open++ < NAMED_MAX;
        if (is_named)
            name_finding(m, finding);
    }
}
