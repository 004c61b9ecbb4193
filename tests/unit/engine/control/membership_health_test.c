/* SPDX-License-Identifier: BSD-3-Clause
 *
 * What stands in the way: a sentence of all of it, and each fact once, when it begins.
 */
#include "engine/control/report/conditions.h"
#include "engine/control/report/health.h"
#include "tests/harness/group.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define QUIET HEALTH_QUIET_NS

static struct health health;
static uint64_t now_ns;
static char sentence[256];

/* One look, a moment later; facts by letters, of which the small ones are soon news again. */
static void look(const char *facts)
{
    static struct text all; /* a test may add to it */
    text_init(&all, sentence, sizeof sentence);
    health_begin(&health, ++now_ns, &all);
    for (; *facts != 0; facts++) {
        const char text[] = {*facts, 0};
        health_report(&health, *facts < 'a' ? CONDITION(peer_refused) : CONDITION(no_leader), text);
    }
}

static void assert_news(const char *facts)
{
    char news[HEALTH_FACTS + 1] = "";
    const char *one;
    while ((one = health_news(&health)) != NULL)
        (void)strncat(news, one, 1);
    assert_string_equal(news, facts);
}

static int begin(void **state)
{
    (void)state;
    health = (struct health){0};
    now_ns = 0;
    return 0;
}

static void each_is_told_once_whatever_else_changes(void **state)
{
    (void)state;
    look("");
    assert_string_equal(sentence, "");
    assert_news("");
    look("A");
    assert_news("A");
    look("bA");
    assert_string_equal(sentence, "b; A");
    assert_news("b");
    for (int i = 0; i < 10; i++) {
        look("A");
        assert_news("");
        look("bA");
        assert_news("b"); /* it had ended */
    }
    look("bAC");
    look("bAC");
    assert_news("C");
    assert_string_equal(sentence, "b; A; C");
}

static void what_ended_before_anybody_asked_is_not_told(void **state)
{
    (void)state;
    look("A");
    look("");
    assert_news("");
    look("A");
    assert_news("A");
}

static void one_that_returns_after_long_is_news_again(void **state)
{
    (void)state;
    look("A");
    assert_news("A");
    look("");
    now_ns += QUIET / 2;
    look("A");
    assert_news("");
    look("");
    now_ns += QUIET;
    look("A");
    assert_news("A");
}

/* Those that stand are never forgotten, nor for others that come and go. */
static void more_than_there_is_room_for_are_in_the_sentence(void **state)
{
    (void)state;
    char many[HEALTH_FACTS + 3];
    for (uint32_t i = 0; i < sizeof many - 1; i++)
        many[i] = (char)('0' + i);
    many[sizeof many - 1] = 0;
    look(many);
    assert_int_equal(strlen(sentence), 3 * (sizeof many - 1) - 2);
    char reported[HEALTH_FACTS + 1] = "";
    memcpy(reported, many, HEALTH_FACTS);
    assert_news(reported);
    look(many + 1);
    look(many + 1);
    many[HEALTH_FACTS + 1] = 0;
    assert_news(many + HEALTH_FACTS);
}

static void one_that_is_cut_is_told_once_too(void **state)
{
    (void)state;
    char text[2 * HEALTH_FACT_BYTES];
    memset(text, 'x', sizeof text);
    text[sizeof text - 1] = 0;
    for (int i = 0; i < 3; i++) {
        look("");
        health_report(&health, CONDITION(no_leader), text);
        assert_news(i == 0 ? "x" : "");
    }
}

static void the_status_has_each_condition_on_lines_of_its_own(void **state)
{
    (void)state;
    char buffer[HEALTH_STATUS_BYTES];
    struct text status;
    text_init(&status, buffer, sizeof buffer);
    look("\n0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    health_report(&health, CONDITION(disk_full), "there is no room for this text");
    health_write(&health, &status);
    assert_non_null(strstr(buffer, "condition.0 disk_full critical node this node's disk is full"));
    assert_non_null(strstr(buffer, "\ncondition.1 peer_refused notice cluster ?\n"));
}

TEST_GROUP(membership_health)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_status_has_each_condition_on_lines_of_its_own, begin),
        cmocka_unit_test_setup(each_is_told_once_whatever_else_changes, begin),
        cmocka_unit_test_setup(what_ended_before_anybody_asked_is_not_told, begin),
        cmocka_unit_test_setup(one_that_returns_after_long_is_news_again, begin),
        cmocka_unit_test_setup(more_than_there_is_room_for_are_in_the_sentence, begin),
        cmocka_unit_test_setup(one_that_is_cut_is_told_once_too, begin),
    };
    return GROUP_RUN(tests);
}
