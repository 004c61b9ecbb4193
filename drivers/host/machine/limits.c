/* SPDX-License-Identifier: BSD-3-Clause
 *
 * How much memory and processor time a process can take: the machine's, limited by each control
 * group above it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/host/machine/cores.h"
#include "drivers/host/machine/memory.h"

#define PATH_BYTES 1024u
#define LINE_BYTES 2048u

/* The files of one version of control groups; all sizes in bytes. */
struct group_version {
    const char *file_system;
    const char *controller; /* named by mounts and by /proc/self/cgroup; "": there is but one */
    const char *limit[2];
    const char *usage;
    const char *reclaimable[3]; /* in memory.stat, with all groups below: given up when asked for */
};

static const struct group_version versions[] = {
    {"cgroup2", "", {"memory.max", "memory.high"}, "memory.current",
        {"active_file ", "inactive_file ", "slab_reclaimable "}},
    {"cgroup", "memory", {"memory.limit_in_bytes"}, "memory.usage_in_bytes",
        {"total_active_file ", "total_inactive_file "}},
};

static FILE *open_in(const char *folder, const char *name)
{
    char path[2 * PATH_BYTES + 64];
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    return fopen(path, "re");
}

/* Returns the number after `key` in a file of the kernel; UINT64_MAX: there is none ("max"). */
static uint64_t file_number(const char *folder, const char *name, const char *key)
{
    char line[LINE_BYTES];
    uint64_t value = UINT64_MAX;
    FILE *file = open_in(folder, name);
    if (file == NULL)
        return value;
    while (fgets(line, sizeof line, file) != NULL) {
        const size_t length = strlen(key);
        char *end = NULL;
        if (strncmp(line, key, length) != 0)
            continue;
        const uint64_t number = strtoull(line + length, &end, 10);
        if (end != line + length)
            value = number;
        break;
    }
    (void)fclose(file);
    return value;
}

/* True if `name` is in `list`, whose items are separated by commas. */
static bool list_has(const char *list, const char *name)
{
    const size_t length = strlen(name);
    for (const char *at = list; (at = strstr(at, name)) != NULL; at += length) {
        if ((at == list || at[-1] == ',') && (at[length] == ',' || at[length] == 0))
            return true;
    }
    return false;
}

/* Gets this process's group: "/system.slice/torcd.service". Lines: HIERARCHY:CONTROLLERS:GROUP. */
static bool group_own(const struct group_version *version, const char *root, char *group)
{
    char line[LINE_BYTES], controllers[LINE_BYTES];
    bool found = false;
    FILE *file = open_in(root, "proc/self/cgroup");
    while (file != NULL && !found && fgets(line, sizeof line, file) != NULL) {
        controllers[0] = 0;
        group[0] = 0;
        line[strcspn(line, "\n")] = 0;
        if (sscanf(line, "%*u::%1023[^\n]", group) == 1)
            found = version->controller[0] == 0;
        else if (sscanf(line, "%*u:%2047[^:]:%1023[^\n]", controllers, group) == 2)
            found = version->controller[0] != 0 && list_has(controllers, version->controller);
    }
    if (file != NULL)
        (void)fclose(file);
    return found;
}

/* Gets the mount point of these groups, and the group at its top. See proc(5), mountinfo. */
static bool group_mount(
    const struct group_version *version, const char *root, char *point, char *top)
{
    char line[LINE_BYTES], type[32], options[LINE_BYTES];
    bool found = false;
    FILE *file = open_in(root, "proc/self/mountinfo");
    while (file != NULL && !found && fgets(line, sizeof line, file) != NULL) {
        const char *rest = strstr(line, " - ");
        found = rest != NULL && sscanf(line, "%*s %*s %*s %1023s %1023s", top, point) == 2 &&
                sscanf(rest, " - %31s %*s %2047s", type, options) == 2 &&
                strcmp(type, version->file_system) == 0 &&
                (version->controller[0] == 0 || list_has(options, version->controller));
    }
    if (file != NULL)
        (void)fclose(file);
    return found;
}

typedef uint64_t group_amount(const struct group_version *version, const char *folder);

static uint64_t group_limit(const struct group_version *version, const char *folder)
{
    uint64_t limit = UINT64_MAX;
    for (size_t i = 0; i < 2 && version->limit[i] != NULL; i++) {
        const uint64_t one = file_number(folder, version->limit[i], "");
        limit = one < limit ? one : limit;
    }
    return limit;
}

/* Returns how much memory one group still allows. */
static uint64_t group_available(const struct group_version *version, const char *folder)
{
    uint64_t reclaimable = 0;
    const uint64_t limit = group_limit(version, folder);
    const uint64_t usage = file_number(folder, version->usage, "");
    if (limit == UINT64_MAX || usage == UINT64_MAX)
        return UINT64_MAX;
    for (size_t i = 0; i < 3 && version->reclaimable[i] != NULL; i++) {
        const uint64_t one = file_number(folder, "memory.stat", version->reclaimable[i]);
        reclaimable += one == UINT64_MAX ? 0 : one;
    }
    const uint64_t used = usage > reclaimable ? usage - reclaimable : 0;
    return limit > used ? limit - used : 0;
}

/* The limit of a group also applies to all groups below it, so the smallest counts. */
static uint64_t groups_least(
    const struct group_version *version, const char *root, group_amount *of)
{
    char group[PATH_BYTES], point[PATH_BYTES], top[PATH_BYTES], folder[2 * PATH_BYTES];
    uint64_t available = UINT64_MAX;
    if (!group_own(version, root, group) || !group_mount(version, root, point, top))
        return available;
    /* In a container the mount may begin at its own group, or at one that is not above it. */
    const size_t shown = strcmp(top, "/") == 0 ? 0 : strlen(top);
    const bool below = strncmp(group, top, shown) == 0 && strstr(group, "/..") == NULL &&
                       (group[shown] == '/' || group[shown] == 0);
    char *rest = below ? group + shown : group + strlen(group);
    for (;;) {
        (void)snprintf(folder, sizeof folder, "%s%s%s", root, point, rest);
        const uint64_t one = of(version, folder);
        available = one < available ? one : available;
        char *end = strrchr(rest, '/');
        if (end == NULL)
            return available;
        *end = 0;
    }
}

static uint64_t least(const char *root, const char *of_machine, group_amount *of_group)
{
    const uint64_t machine = file_number(root, "proc/meminfo", of_machine);
    uint64_t available = machine == UINT64_MAX ? UINT64_MAX : machine * 1024;
    for (size_t i = 0; i < sizeof versions / sizeof *versions; i++) {
        const uint64_t group = groups_least(&versions[i], root, of_group);
        available = group < available ? group : available;
    }
    return available;
}

uint64_t host_memory_available(const char *root)
{
    return least(root, "MemAvailable:", group_available);
}

uint64_t host_memory_limit(const char *root)
{
    return least(root, "MemTotal:", group_limit);
}

/* A group may run for `quota` in each `period`. No limit is "max" in cpu.max, and -1 in version 1.
 */
static uint64_t group_millicpus(const struct group_version *version, const char *folder)
{
    unsigned long long quota = UINT64_MAX, period = 0;
    if (version->controller[0] != 0) {
        quota = file_number(folder, "cpu.cfs_quota_us", "");
        period = file_number(folder, "cpu.cfs_period_us", "");
    } else {
        FILE *file = open_in(folder, "cpu.max");
        if (file == NULL)
            return UINT64_MAX;
        if (fscanf(file, "%llu %llu", &quota, &period) != 2)
            quota = UINT64_MAX;
        (void)fclose(file);
    }
    return quota == UINT64_MAX || period == 0 || period == UINT64_MAX ? UINT64_MAX
                                                                      : quota * 1000 / period;
}

uint64_t host_cores_limit(const char *root)
{
    const struct group_version first = {.file_system = "cgroup", .controller = "cpu"};
    const uint64_t limit = groups_least(&versions[0], root, group_millicpus);
    return limit != UINT64_MAX ? limit : groups_least(&first, root, group_millicpus);
}
