/* SPDX-License-Identifier: BSD-3-Clause */
#include "tests/harness/excuses.h"

static struct excuse_counts counts;

bool excuse_use(enum excuse excuse)
{
    counts.uses[excuse]++;
    return true;
}

struct excuse_counts excuses_take(void)
{
    const struct excuse_counts taken = counts;
    counts = (struct excuse_counts){0};
    return taken;
}

const char *excuse_name(enum excuse excuse)
{
#define EXCUSE_NAME(name) #name,
    static const char *const names[] = {EXCUSE_LIST(EXCUSE_NAME)};
    return names[excuse];
}
