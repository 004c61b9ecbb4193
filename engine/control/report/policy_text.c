/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What operators read about the cluster's policy: its values, their changes, and a file that says
 * something else.
 */
#include "engine/control/leader/leader.h"
#include "engine/control/report/report.h"

#define NS_PER_S UINT64_C(1000000000)

static void add_duration(struct text *text, uint64_t ns)
{
    static const struct {
        uint64_t ns;
        const char *name;
    } units[] = {{3600 * NS_PER_S, "h"}, {60 * NS_PER_S, "m"}, {NS_PER_S, "s"}, {1000000, "ms"},
        {1000, "us"}, {1, "ns"}};
    size_t i = 0;
    while (ns % units[i].ns != 0)
        i++;
    text_format(text, "%lu%s", ns / units[i].ns, ns != 0 ? units[i].name : "s");
}

/* Appends a value as a file has it. */
static void add_value(struct text *text, enum policy_key key, uint64_t value)
{
    switch (policy_rows[key].unit) {
    case POLICY_UNIT_COUNT:
        if (value == 0)
            text_add(text, "unset");
        else
            text_add_number(text, value);
        break;
    case POLICY_UNIT_SWITCH:
        text_add(text, value != 0 ? "true" : "false");
        break;
    case POLICY_UNIT_NS:
        add_duration(text, value);
        break;
    case POLICY_UNIT_MAX_LAG:
        max_lag_add_setting(text, (uint32_t)value);
        break;
    }
}

/* The value that is in force, or will be as soon as the cluster allows it. */
static uint64_t wanted_value(const struct membership *m, enum policy_key key)
{
    const struct state_policy *policy = &m->state.policy;
    const uint64_t own = m->files.own.value[key], used = files_in_force(m, key);
    if (policy->is_stored) {
        const uint64_t wanted = policy->wanted.value[key];
        const bool is_refused = state_policy_conflict(&m->state, key, wanted) != NULL;
        return policy_is_unset(key, wanted) || is_refused ? used : wanted;
    }
    const bool has_to_grow = key == POLICY_MIN_MEMBERS && m->config.start_alone && own > used &&
                             state_data_members(&m->state) < own;
    return has_to_grow ? own : used;
}

void policy_tell(const struct membership *m, struct text *text)
{
    for (unsigned key = 0; key < POLICY_KEYS; key++) {
        const uint64_t value = files_in_force(m, key);
        if (policy_rows[key].unit == POLICY_UNIT_COUNT && value == 0)
            continue;
        text_format(text, "cluster.%s ", policy_rows[key].name);
        if (policy_rows[key].unit == POLICY_UNIT_SWITCH)
            text_add(text, value != 0 ? "yes" : "no");
        else
            add_value(text, key, value);
        text_add(text, "\n");
    }
    text_add_line(text, "cluster.min_members_wanted ", wanted_value(m, POLICY_MIN_MEMBERS));
    text_format(text, "cluster.settings_stored %s\n", m->state.policy.is_stored ? "yes" : "no");
}

void policy_describe_change(
    const struct membership *m, enum policy_key key, uint64_t before, struct text *text)
{
    text_format(text, "cluster.%s has changed from ", policy_rows[key].name);
    add_value(text, key, before);
    text_add(text, " to ");
    add_value(text, key, files_in_force(m, key));
    if ((m->state.policy.commanded >> key & 1) != 0)
        text_add(text, " by an operator's command");
    else if (m->state.policy.is_stored)
        text_add(text, " by the members' files");
}

/* ---- a file that differs ---- */

static bool exceeds_replicas(const struct membership *m, enum policy_key key)
{
    return key == POLICY_MIN_MEMBERS &&
           m->files.own.value[key] > state_settings_aim(&m->state.class[0], NULL).replicas;
}

static bool is_worth_a_notice(const struct membership *m, enum policy_key key)
{
    const uint64_t own = m->files.own.value[key];
    if (policy_is_unset(key, own))
        return false;
    /* It has no effect once min_members is in force. */
    if (key == POLICY_START_ALONE &&
        wanted_value(m, POLICY_MIN_MEMBERS) == files_in_force(m, POLICY_MIN_MEMBERS))
        return false;
    /* At level 5, the leader of a new cluster applies its own within a moment. */
    if (key == POLICY_MAX_LAG && m->state.level == LEVEL_0_5 &&
        m->state.max_lag.setting == WIRE_MAX_LAG_UNSET)
        return false;
    return own != wanted_value(m, key) || exceeds_replicas(m, key);
}

static void add_remedy(const struct membership *m, enum policy_key key, struct text *text)
{
    const uint16_t command_level = key == POLICY_MAX_LAG ? LEVEL_0_5 : LEVEL_0_6;
    const char *conflict = state_policy_conflict(&m->state, key, m->files.own.value[key]);
    if (exceeds_replicas(m, key)) {
        text_add(text, "edit the file, or add replicas with torc bucket change");
    } else if (conflict != NULL && m->state.policy.is_stored) {
        text_add(text, conflict);
    } else if (policy_rows[key].subcommand != NULL && m->state.level >= command_level) {
        text_format(text, "edit the file, or run torc cluster %s ", policy_rows[key].subcommand);
        add_value(text, key, m->files.own.value[key]);
    } else if (key == POLICY_MAX_LAG || key == POLICY_LAG_COPIES) {
        text_add(text, "it waits for torc upgrade finish");
    } else {
        text_add(text, "give all members' files the same value, and restart those that you edit");
    }
}

void policy_diagnose(struct membership *m)
{
    if (!m->files.may_differ || !m->state.claimed || !own_incarnation_is_up(m))
        return;
    /* The cluster has yet to consider this file. */
    if (m->files.is_unrecorded || (m->state.level >= LEVEL_0_6 && !m->state.policy.is_stored))
        return;
    for (unsigned key = 0; key < POLICY_KEYS; key++) {
        char fact[HEALTH_FACT_BYTES];
        struct text text;
        if (!is_worth_a_notice(m, key))
            continue;
        text_init(&text, fact, sizeof fact);
        text_format(&text,
            "cluster.%s of this node's configuration is not in force: ", policy_rows[key].name);
        add_remedy(m, key, &text);
        text_add(&text, " (file: ");
        add_value(&text, key, m->files.own.value[key]);
        text_add(&text, ", cluster: ");
        add_value(
            &text, key, exceeds_replicas(m, key) ? files_in_force(m, key) : wanted_value(m, key));
        text_add(&text, ")");
        health_report(&m->control->facts, CONDITION(setting_unapplied), fact);
    }
}
