/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The answers to the paths that http.h lists, for any HTTP server. If memory runs out, an answer's
 * body is NULL.
 */
#ifndef HTTP_PAGES_H
#define HTTP_PAGES_H

#include "drivers/host/diagnostics/monitor_modules.h"

struct torc_page pages_answer(const struct http_options *options, const char *path);
/* Returns the rights of which an account needs one; 0: the path needs no login. */
uint32_t pages_rights(const char *path);

struct torc_page pages_plain(unsigned status, const char *text);
/* Says that the node is starting or stopping. */
struct torc_page pages_no_answer(const struct http_options *options);

#endif
