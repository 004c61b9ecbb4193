/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/control/report/conditions.h"

enum { UNREADY = 1, QUIET = 2, URGENT = 4 };

#define ROW(name, severity, source, flags, alert_s, message, remedy)                               \
    {#name, message, remedy, SEVERITY_##severity, SOURCE_##source, (UNREADY & (flags)) != 0,       \
        (QUIET & (flags)) != 0},
const struct condition conditions[CONDITION_COUNT] = {CONDITIONS(ROW)};

const char *const severity_names[SEVERITIES] = {"notice", "warning", "critical"};
