/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/cpu_list.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

static bool parse_number(const char **text, unsigned long *number)
{
    char *end;
    if (!isdigit((unsigned char)**text))
        return false;
    *number = strtoul(*text, &end, 10);
    *text = end;
    return *number < CPU_SETSIZE;
}

static bool parse_ranges(cpu_set_t *set, const char *text)
{
    for (;; text++) {
        unsigned long first, last;
        while (*text == ' ')
            text++;
        if (!parse_number(&text, &first))
            return false;
        last = first;
        if (*text == '-') {
            text++;
            if (!parse_number(&text, &last) || last < first)
                return false;
        }
        while (first <= last)
            CPU_SET(first++, set);
        if (*text != ',')
            return *text == 0;
    }
}

bool cpu_list_parse(cpu_set_t *set, const char *text)
{
    CPU_ZERO(set);
    if (*text == 0 || parse_ranges(set, text))
        return true;
    CPU_ZERO(set);
    return false;
}

void cpu_list_format(const cpu_set_t *set, char *text, size_t bytes)
{
    size_t used = 0;
    text[0] = 0;
    for (unsigned i = 0; i < CPU_SETSIZE && used + sizeof ",1022-1023" < bytes; i++) {
        unsigned last = i;
        if (!CPU_ISSET(i, set))
            continue;
        while (last + 1 < CPU_SETSIZE && CPU_ISSET(last + 1, set))
            last++;
        used += (size_t)snprintf(
            text + used, bytes - used, last > i ? "%s%u-%u" : "%s%u", used > 0 ? "," : "", i, last);
        i = last;
    }
}
