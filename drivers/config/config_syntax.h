/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Explains to the author of a text why it is not valid YAML.
 */
#ifndef CONFIG_CONFIG_SYNTAX_H
#define CONFIG_CONFIG_SYNTAX_H

#include "drivers/config/config_report.h"

/*
 * Loads the text's only document, which the caller deletes. False with the line written to
 * `report->error`: it is no YAML, has no keys, or has several documents.
 */
bool config_syntax_load(
    struct config_report *report, const char *text, size_t bytes, yaml_document_t *document);

#endif
