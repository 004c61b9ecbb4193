/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The max_lag in force follows the setting, the leases and general noise (rule F8).
 */
#include "tests/decisions/control.h"

#include <string.h>

#include "engine/base/text.h"

static void begin(void)
{
    begin_as(A);
}

static bool proposes(uint32_t base_us, uint8_t doublings)
{
    const struct max_lag *proposed = &around.proposed.max_lag.max_lag;
    return max_lag_propose(m) && proposed->base_us == base_us && proposed->doublings == doublings;
}

static void it_follows_the_setting_and_the_shortest_known_lease(void **unused)
{
    (void)unused;
    CASE(m->config.max_lag = 8000, !max_lag_propose(m));
    THEN(state->policy.is_stored = true, proposes(8000, 0));
    CASE(member[B].lease = 200, member[C].lease = 0, proposes(5000, 0));
    CASE(state->max_lag.setting = WIRE_MAX_LAG_OFF, proposes(0, 0));
    CASE(
        state->max_lag = (struct max_lag){0}, m->config.max_lag = WIRE_MAX_LAG_OFF, proposes(0, 0));
    THEN(m->config.max_lag = 8000, proposes(8000, 0));
    THEN(state->level = LEVEL_0_4, !max_lag_propose(m));
}

static void it_doubles_with_noise_up_to_the_lease(void **unused)
{
    (void)unused;
    CASE(m->lag.noise.seen_ns = START_NS, proposes(10000, 1));
    THEN(state->max_lag.doublings = 5, !max_lag_propose(m));
    THEN(pass(AWAY_NS + 1), proposes(10000, 4));
    CASE(m->lag.noise.seen_ns = m->lag.noise.changed_ns = START_NS, !max_lag_propose(m));
}

static bool is_shown_as(uint32_t setting, const char *expected)
{
    char buffer[16] = "";
    struct text text;
    text_init(&text, buffer, sizeof buffer);
    max_lag_add_setting(&text, setting);
    return strcmp(buffer, expected) == 0;
}

static void the_setting_is_shown_as_it_is_typed(void **unused)
{
    (void)unused;
    CASE(is_shown_as(WIRE_MAX_LAG_OFF, "off") && is_shown_as(WIRE_MAX_LAG_AUTO, "auto"));
    CASE(is_shown_as(8000, "8ms") && is_shown_as(750, "750us"));
}

TEST_GROUP(max_lag)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_follows_the_setting_and_the_shortest_known_lease),
        cmocka_unit_test(it_doubles_with_noise_up_to_the_lease),
        cmocka_unit_test(the_setting_is_shown_as_it_is_typed),
    };
    return GROUP_RUN(tests);
}
