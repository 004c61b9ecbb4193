/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/control/report/health.h"

#include <string.h>

void health_begin(struct health *health, uint64_t now_ns, struct text *all)
{
    health->round++;
    health->now_ns = now_ns;
    health->named = 0;
    health->all = all;
}

static bool stood_before(const struct health *health, const struct health_fact *fact)
{
    return fact->round + 1 >= health->round;
}

/* Returns the fact with that text. Else reuses the past fact whose quiet time ends first; NULL if
 * all are current. */
static struct health_fact *find(struct health *health, const char *text)
{
    struct health_fact *spare = NULL;
    for (uint32_t i = 0; i < HEALTH_FACTS; i++) {
        struct health_fact *fact = &health->fact[i];
        if (fact->round != 0 && strncmp(fact->text, text, sizeof fact->text - 1) == 0)
            return fact;
        if (fact->round != 0 && stood_before(health, fact))
            continue;
        if (spare == NULL || fact->seen_ns + fact->quiet_ns < spare->seen_ns + spare->quiet_ns)
            spare = fact;
    }
    if (spare == NULL)
        return NULL;
    text_print(spare->text, sizeof spare->text, "%s", text);
    spare->round = 0;
    return spare;
}

void health_report(struct health *health, const char *text, uint64_t quiet_ns)
{
    text_add(health->all, health->all->bytes > 0 ? "; " : "");
    text_add(health->all, text);
    if (health->named == HEALTH_FACTS)
        return;
    health->named++;
    struct health_fact *fact = find(health, text);
    if (fact == NULL)
        return;
    if (fact->round == 0 ||
        (!stood_before(health, fact) && health->now_ns - fact->seen_ns >= fact->quiet_ns))
        fact->is_known = false;
    fact->round = health->round;
    fact->seen_ns = health->now_ns;
    fact->quiet_ns = quiet_ns;
}

const char *health_news(struct health *health)
{
    for (uint32_t i = 0; i < HEALTH_FACTS; i++) {
        struct health_fact *fact = &health->fact[i];
        if (fact->round == 0 || fact->round != health->round || fact->is_known)
            continue;
        fact->is_known = true;
        return fact->text;
    }
    return NULL;
}
