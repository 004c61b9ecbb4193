/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/dpdk/dpdk_card.h"

#include <glob.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CARD_PATH 512u
#define INTEL     0x8086u

static const struct dpdk_card unknown = {.driver = "*", .needs = ""};
static const struct dpdk_card mlx5 = {"mlx5", " and rdma-core", DPDK_CARD_RULES, true, false};
static const struct dpdk_card mlx4 = {"mlx4", " and rdma-core", DPDK_CARD_RULES, true, false};
static const struct dpdk_card mana = {
    "mana", ", rdma-core and the kernel module mana_ib", DPDK_CARD_RSS, true, false};
static const struct dpdk_card ice = {"ice",
    " and the firmware file /lib/firmware/intel/ice/ddp/ice.pkg", DPDK_CARD_RULES, false, false};
static const struct dpdk_card i40e = {"i40e", "", DPDK_CARD_RULES, false, true};
static const struct dpdk_card iavf = {"iavf", "", DPDK_CARD_RSS, false, true};
static const struct dpdk_card ixgbe = {"ixgbe", "", DPDK_CARD_RULES, false, false};
static const struct dpdk_card ixgbevf = {"ixgbe", "", DPDK_CARD_UNKNOWN, false, true};
static const struct dpdk_card igb = {"e1000", "", DPDK_CARD_RSS, false, false};
static const struct dpdk_card bnxt = {"bnxt", "", DPDK_CARD_RULES, false, false};
static const struct dpdk_card ena = {"ena", "", DPDK_CARD_RSS, false, true};
static const struct dpdk_card gve = {"gve", "", DPDK_CARD_HASH, false, false};
static const struct dpdk_card virtio = {"virtio", "", DPDK_CARD_UNKNOWN, false, false};
static const struct dpdk_card vmxnet3 = {"vmxnet3", "", DPDK_CARD_UNKNOWN, false, false};

/* The first row that matches counts. */
static const struct {
    uint16_t vendor, first, last;
    const struct dpdk_card *card;
} cards[] = {
    {0x15b3, 0x1003, 0x1007, &mlx4},
    {0x15b3, 0x0000, 0xffff, &mlx5},
    {0x1414, 0x00b9, 0x00ba, &mana},
    {0x1d0f, 0xec20, 0xec21, &ena},
    {0x1ae0, 0x0042, 0x0042, &gve},
    {0x14e4, 0x16c0, 0x1809, &bnxt},
    {0x1af4, 0x1000, 0x1041, &virtio},
    {0x15ad, 0x07b0, 0x07b0, &vmxnet3},
    {INTEL, 0x154c, 0x154c, &iavf},
    {INTEL, 0x1889, 0x1889, &iavf},
    {INTEL, 0x37cd, 0x37cd, &iavf},
    {INTEL, 0x1572, 0x1574, &i40e},
    {INTEL, 0x1580, 0x158b, &i40e},
    {INTEL, 0x15ff, 0x15ff, &i40e},
    {INTEL, 0x37ce, 0x37d3, &i40e},
    {INTEL, 0x1591, 0x159b, &ice},
    {INTEL, 0x188a, 0x189a, &ice},
    {INTEL, 0x10ed, 0x10ed, &ixgbevf},
    {INTEL, 0x1515, 0x1515, &ixgbevf},
    {INTEL, 0x1565, 0x1565, &ixgbevf},
    {INTEL, 0x10f7, 0x10fc, &ixgbe},
    {INTEL, 0x1528, 0x1528, &ixgbe},
    {INTEL, 0x1563, 0x1563, &ixgbe},
    {INTEL, 0x10c9, 0x10c9, &igb},
    {INTEL, 0x1521, 0x1524, &igb},
};

static unsigned long card_id(const char *root, const char *address, const char *name)
{
    char path[CARD_PATH], text[16] = "";
    snprintf(path, sizeof path, "%s/sys/bus/pci/devices/%s/%s", root, address, name);
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return 0;
    const bool has_line = fgets(text, sizeof text, file) != NULL;
    fclose(file);
    return has_line ? strtoul(text, NULL, 16) : 0;
}

const struct dpdk_card *dpdk_card_find(const char *root, const char *address)
{
    const unsigned long vendor = card_id(root, address, "vendor");
    const unsigned long device = card_id(root, address, "device");
    for (size_t i = 0; i < sizeof cards / sizeof cards[0]; i++)
        if (cards[i].vendor == vendor && cards[i].first <= device && device <= cards[i].last)
            return cards[i].card;
    return &unknown;
}

bool dpdk_card_driver_shares(const char *kernel_driver)
{
    return strncmp(kernel_driver, "mlx", 3) == 0 || strcmp(kernel_driver, "mana") == 0;
}

bool dpdk_card_is_behind_netvsc(const char *root, const char *address)
{
    char pattern[CARD_PATH];
    glob_t found = {0};
    /* Only devices on the VMBus have a class_id. */
    snprintf(pattern, sizeof pattern, "%s/sys/bus/pci/devices/%s/net/*/master/device/class_id",
        root, address);
    const bool is_behind = glob(pattern, GLOB_NOSORT, NULL, &found) == 0;
    globfree(&found);
    return is_behind;
}
