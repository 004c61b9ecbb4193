/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/cluster/policy.h"

#include <string.h>

#include <torc/types.h>

#include "engine/wire/control.h"

#define YEAR_NS    (UINT64_C(365) * 24 * 3600 * 1000000000)
#define VOTERS_MAX 7u

const struct policy_row policy_rows[POLICY_KEYS] = {
    [POLICY_MIN_MEMBERS] = {"min_members", POLICY_UNIT_COUNT, 1, TORC_REPLICAS_MAX, "min-members"},
    [POLICY_START_ALONE] = {"start_alone", POLICY_UNIT_SWITCH, 0, 1, NULL},
    [POLICY_TRUST_SYNC] = {"trust_sync", POLICY_UNIT_SWITCH, 0, 1, NULL},
    [POLICY_MAX_LAG] = {"max_lag", POLICY_UNIT_MAX_LAG, 0, WIRE_MAX_LAG_US_MAX, "max-lag"},
    [POLICY_VOTERS] = {"voters", POLICY_UNIT_COUNT, 0, VOTERS_MAX, NULL},
    [POLICY_VOTER_AWAY] = {"voter_away", POLICY_UNIT_NS, 1, YEAR_NS, NULL},
    [POLICY_DATA_AWAY] = {"data_away", POLICY_UNIT_NS, 1, YEAR_NS, NULL},
    [POLICY_COMPARE_EVERY] = {"compare_every", POLICY_UNIT_NS, 0, YEAR_NS, NULL},
    [POLICY_LAG_COPIES] = {"lag_copies", POLICY_UNIT_COUNT, 1, LAG_COPIES_DEFAULT, "lag-copies"},
};

bool policy_is_sound(const struct policy *policy)
{
    const uint64_t max_lag = policy->value[POLICY_MAX_LAG];
    for (unsigned key = 0; key < POLICY_KEYS; key++)
        if (policy->value[key] < policy_rows[key].min || policy->value[key] > policy_rows[key].max)
            return false;
    return max_lag <= WIRE_MAX_LAG_AUTO || max_lag >= WIRE_MAX_LAG_US_MIN;
}

bool policy_equals(const struct policy *one, const struct policy *other)
{
    return memcmp(one, other, sizeof *one) == 0;
}

bool policy_is_unset(enum policy_key key, uint64_t value)
{
    return key == POLICY_MAX_LAG && value == WIRE_MAX_LAG_UNSET;
}
