/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Advice on keys whose defaults are not what a production cluster wants. The defaults cannot
 * change, since existing files rely on them. A file that states such a key, with any value, gets no
 * advice.
 */
#ifndef CONFIG_CONFIG_ADVICE_H
#define CONFIG_CONFIG_ADVICE_H

#include "drivers/config/config.h"

struct config_report;

struct config_advice {
    const char *name;        /* of its line in torc check */
    const char *key;         /* its path in the file */
    const char *consequence; /* of leaving it out */
    const char *remedy;
    bool (*matters)(const struct host_config *config); /* NULL: always */
    const char *other_key;                             /* that replaces it, or NULL */
};

#define CONFIG_ADVICE_ROWS 6u
extern const struct config_advice config_advice[CONFIG_ADVICE_ROWS];

/* Sets config->advice. Call it when the file has been read and checked. */
void config_find_advice(struct host_config *config, const struct config_report *report);

static inline bool config_needs_advice(const struct host_config *config, unsigned row)
{
    return (config->advice >> row & 1) != 0;
}

#endif
