/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/node/recovery/verdict.h"

#include <stddef.h>

#include "engine/base/assert.h"

/* clang-format off */
const struct log_case log_cases[] = {
    /*                     SNAPSHOT */
    /*                     |GAP */
    /*                     ||LOST_END */
    /*                     |||MOVED */
    /*                     ||||CLOSED */
    /*                     |||||TORN */
    /*                     ||||||OTHER_LOST */
    /*                     |||||||OTHER_TORN */
    /*                     ||||||||MARKED */
    {"absent",            "n.....n..", VERDICT_NOTHING},
    {"snapshot lost",     "n.....y..", VERDICT_DAMAGED},
    {"gap",               "yy.......", VERDICT_DAMAGED},
    {"end lost",          "yny......", VERDICT_DAMAGED},
    {"moved",             "ynnyn....", VERDICT_OUTDATED},
    {"moved, closed",     "ynnyy....", VERDICT_DAMAGED},
    {"torn",              "ynnn.y...", VERDICT_TORN},
    /* A move that left no signs looks like these three, so no stop mark counts for them. */
    {"beside damage",     "ynnn.ny..", VERDICT_WHOLE},
    {"beside a torn end", "ynnn.nny.", VERDICT_WHOLE},
    {"closed",            "ynnnynnn.", VERDICT_WHOLE},
    /* A stream that lost its end at a batch boundary looks like this one. */
    {"crashed",           "ynnnnnnnn", VERDICT_WHOLE},
    {"stopped",           "ynnnnnnny", VERDICT_MARKED},
    {0},
};
/* clang-format on */

bool log_case_matches(const struct log_case *row, const bool facts[LOG_FACTS])
{
    for (unsigned i = 0; i < LOG_FACTS; i++)
        if (row->facts[i] != '.' && row->facts[i] != (facts[i] ? 'y' : 'n'))
            return false;
    return true;
}

enum log_verdict log_verdict(const bool facts[LOG_FACTS])
{
    const struct log_case *row = log_cases;
    while (row->name != NULL && !log_case_matches(row, facts))
        row++;
    TORC_ASSERT(row->name != NULL);
    return row->verdict;
}
