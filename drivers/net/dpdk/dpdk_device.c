/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/dpdk/dpdk_device.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define AF_PACKET_FRAMES  1024u
#define MEMIF_LOG2        10u
#define EAL_OWN_MIB       64u
#define QUEUE_MTU         2000u /* a smaller one fits the usual buffers */
#define QUEUE_MIB         32u   /* enough for rings of QUEUE_DESCRIPTORS */
#define QUEUE_DESCRIPTORS 4096u

bool dpdk_device_value(const char *text, const char *key, char *value, size_t bytes)
{
    size_t length = strlen(key);
    for (const char *p = strchr(text, ','); p; p = strchr(p + 1, ',')) {
        if (strncmp(p + 1, key, length) != 0 || p[1 + length] != '=')
            continue;
        const char *from = p + 1 + length + 1;
        size_t n = strcspn(from, ",");
        snprintf(value, bytes, "%.*s", (int)n, from);
        return true;
    }
    return false;
}

static uint32_t device_number(const char *text, const char *key, uint32_t otherwise)
{
    char value[16];
    if (!dpdk_device_value(text, key, value, sizeof value))
        return otherwise;
    return (uint32_t)strtoul(value, NULL, 10);
}

static void device_af_packet(struct dpdk_device *device)
{
    char value[16];
    size_t length = strlen(device->text);
    if (!dpdk_device_value(device->text, "framecnt", value, sizeof value))
        snprintf(
            device->text + length, sizeof device->text - length, ",framecnt=%u", AF_PACKET_FRAMES);
    device->receive_packets = device_number(device->text, "framecnt", 0);
}

bool dpdk_device_card(char card[DPDK_CARD_BYTES], const char *name)
{
    unsigned long part[4];
    unsigned parts = 0;
    char ends[5] = "";
    for (char *end; parts < 4 && isxdigit((unsigned char)*name); name = end + (*end != 0)) {
        part[parts] = strtoul(name, &end, 16);
        ends[parts++] = *end;
    }
    if (strcmp(ends, ":.") == 0 && parts == 3) {
        memmove(part + 1, part, 3 * sizeof *part);
        part[0] = 0;
    } else if (strcmp(ends, "::.") != 0 || parts != 4) {
        return false;
    }
    snprintf(card, DPDK_CARD_BYTES, "%04x:%02x:%02x.%x", (unsigned)part[0], (uint8_t)part[1],
        (uint8_t)part[2], (unsigned)part[3] & 7u);
    return part[0] <= UINT32_MAX && part[1] <= 0xff && part[2] <= 0x1f && part[3] <= 7;
}

static const char *device_bond(struct dpdk_device *device)
{
    device->is_bond = true;
    for (const char *at = strchr(device->text, ','); at != NULL; at = strchr(at + 1, ',')) {
        if (strncmp(at, ",slave=", 7) != 0 && strncmp(at, ",member=", 8) != 0)
            continue;
        if (device->members == DPDK_MEMBERS_MAX)
            return "a bond has at most 8 members";
        const char *name = strchr(at, '=') + 1;
        char *member = device->member[device->members++];
        snprintf(member, sizeof device->member[0], "%.*s", (int)strcspn(name, ","), name);
        device->cards += dpdk_device_card(device->card[device->cards], member);
    }
    char mode[4];
    if (device->members == 0 || !dpdk_device_value(device->text, "mode", mode, sizeof mode))
        return "a bond needs a mode and members, as in "
               "net_bonding0,mode=4,slave=0000:03:00.0,slave=0000:03:00.1";
    /* The other modes send from several MACs, or reorder or double the packets. */
    if (strcmp(mode, "1") != 0 && strcmp(mode, "2") != 0 && strcmp(mode, "4") != 0)
        return "a bond's mode must be 1 (active and backup), 2 (static) or 4 (LACP)";
    device->uses_lacp = mode[0] == '4';
    device->has_spare_ports = mode[0] == '1' && device->members > 1;
    return NULL;
}

static bool device_is_uuid(const char *name)
{
    return strlen(name) == 36 && strspn(name, "0123456789abcdefABCDEF-") == 36 && name[8] == '-';
}

static const char *device_netvsc(struct dpdk_device *device)
{
    char name[64], *function = strstr(device->text, ",vf=");
    device->is_netvsc = true;
    if (function == NULL)
        return NULL;
    *function = 0;
    function += strlen(",vf=");
    memcpy(device->function, function, strlen(function) + 1);
    snprintf(name, sizeof name, "%.*s", (int)strcspn(function, ","), function);
    device->cards = dpdk_device_card(device->card[0], name);
    return device->cards == 1 ? NULL : "vf must be a PCI address, such as 0002:00:02.0";
}

uint32_t dpdk_device_memory_mib(
    const struct dpdk_device *device, unsigned queues, unsigned descriptors, unsigned mtu)
{
    const unsigned in_rings = descriptors * dpdk_device_rings(device);
    const unsigned queue_mib = QUEUE_MIB * (1 + mtu / QUEUE_MTU);
    return EAL_OWN_MIB +
           queues * queue_mib * ((in_rings + QUEUE_DESCRIPTORS - 1) / QUEUE_DESCRIPTORS);
}

const char *dpdk_device_parse(struct dpdk_device *device, const char *text)
{
    memset(device, 0, sizeof *device);
    if (!text || !*text)
        return "the device is missing; name one, such as 0000:03:00.0 or net_af_packet0,iface=eth0";
    size_t name = strcspn(text, ",");
    if (strlen(text) + sizeof ",framecnt=1024" > sizeof device->text || name == 0 ||
        name >= sizeof device->name)
        return "the device's name is empty or too long";
    snprintf(device->text, sizeof device->text, "%s", text);
    memcpy(device->name, text, name);
    if (device_is_uuid(device->name))
        return device_netvsc(device);
    device->cards = dpdk_device_card(device->card[0], device->name);
    if (strchr(device->name, ':'))
        return NULL; /* on a bus */
    memcpy(device->driver, device->name, sizeof device->driver);
    while (name && isdigit((unsigned char)device->driver[name - 1]))
        device->driver[--name] = 0;
    if (strcmp(device->driver, "net_af_packet") == 0 || strcmp(device->driver, "net_af_xdp") == 0)
        dpdk_device_value(text, "iface", device->iface, sizeof device->iface);
    if (strcmp(device->driver, "net_af_packet") == 0)
        device_af_packet(device);
    else if (strcmp(device->driver, "net_memif") == 0)
        device->receive_packets = 1u << (device_number(text, "rsize", MEMIF_LOG2) & 15u);
    else if (strcmp(device->driver, "net_bonding") == 0)
        return device_bond(device);
    return NULL;
}

static bool args_add(struct dpdk_eal_args *args, const char *value)
{
    size_t bytes = strlen(value) + 1;
    if (args->count == (int)DPDK_ARGS_MAX || args->used + bytes > sizeof args->text)
        return false;
    args->value[args->count++] = memcpy(args->text + args->used, value, bytes);
    args->used += bytes;
    return true;
}

static bool args_add2(struct dpdk_eal_args *args, const char *option, const char *value)
{
    return args_add(args, option) && args_add(args, value);
}

/* Only what is named may be touched: other ports of the machine are not ours. */
static bool args_devices(struct dpdk_eal_args *args, const struct torc_dpdk_eal_config *config)
{
    bool any = false;
    for (unsigned i = 0; i < config->devices; i++) {
        struct dpdk_device device;
        if (dpdk_device_parse(&device, config->device[i]))
            continue;
        /* Virtual devices are made when they are opened. */
        bool fits = device.driver[0] || args_add2(args, "-a", device.text);
        if (device.function[0])
            fits = fits && args_add2(args, "-a", device.function);
        for (unsigned card = 0; device.is_bond && card < device.cards; card++)
            fits = fits && args_add2(args, "-a", device.card[card]);
        if (!fits)
            return false;
        any |= device.cards > 0;
    }
    return any || args_add(args, "--no-pci");
}

static bool args_memory(struct dpdk_eal_args *args, const struct torc_dpdk_eal_config *config)
{
    char text[32];
    uint32_t mib = config->memory_mib;
    if (!config->hugepages && mib == 0)
        mib = DPDK_PLAIN_MIB;
    if (config->hugepages ? !args_add(args, "--in-memory")
                          : !args_add(args, "--no-huge") || !args_add(args, "--no-shconf"))
        return false;
    snprintf(text, sizeof text, "%u", mib);
    return mib == 0 || args_add2(args, "-m", text);
}

static bool args_names(struct dpdk_eal_args *args, const struct torc_dpdk_eal_config *config,
    const char *cpus, unsigned pid)
{
    char text[1024];
    snprintf(text, sizeof text, "0@(%s)", cpus); /* one core of EAL's, over all processors */
    if (!args_add2(args, "--lcores", text))
        return false;
    snprintf(text, sizeof text, "--log-level=%s", config->log_level ? config->log_level : "error");
    if (!args_add(args, text))
        return false;
    if (config->file_prefix)
        snprintf(text, sizeof text, "--file-prefix=%s", config->file_prefix);
    else
        snprintf(text, sizeof text, "--file-prefix=torc-%u", pid);
    return args_add(args, text) && (!config->no_telemetry || args_add(args, "--no-telemetry"));
}

const char *dpdk_eal_args_make(struct dpdk_eal_args *args,
    const struct torc_dpdk_eal_config *config, const char *cpus, unsigned pid)
{
    memset(args, 0, sizeof *args);
    bool fits = args_add(args, "torc") && args_names(args, config, cpus, pid) &&
                args_memory(args, config) && args_devices(args, config);
    for (const char *const *extra = config->extra; fits && extra && *extra; extra++)
        fits = args_add(args, *extra);
    return fits ? NULL : "more arguments for EAL than fit; give fewer";
}
