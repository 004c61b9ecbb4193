/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Why DPDK did not take a card on the PCI bus, read from /sys and /dev. Without DPDK.
 */
#ifndef DPDK_DPDK_ADVICE_H
#define DPDK_DPDK_ADVICE_H

#include <stdbool.h>
#include <stddef.h>

/* For a card that dpdk_card_is_behind_netvsc. */
#define DPDK_ADVICE_NETVSC                                                                         \
    "this virtual function gets only a part of its synthetic interface's packets: set "            \
    "net.dpdk.device to \"UUID,vf=ADDRESS\", with the UUID of that interface"

/*
 * Writes one sentence: what is wrong with the card at `address` ("0000:03:00.0" or "03:00.0") and
 * what to do. `root` stands before /sys and /dev: "" but in tests. `hugepages`: DPDK has them. Any
 * thread.
 */
void dpdk_advise(char *text, size_t bytes, const char *root, const char *address, bool hugepages);

#endif
