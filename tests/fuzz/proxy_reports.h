/* SPDX-License-Identifier: BSD-3-Clause */
#ifndef FUZZ_PROXY_REPORTS_H
#define FUZZ_PROXY_REPORTS_H

/* Gives the lines of the text to a Redis proxy, as the other proxies' answers to TORC.LIVENESS. */
void try_proxy_reports(const char *text);

#endif
