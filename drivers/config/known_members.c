/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/config/known_members.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "drivers/config/config.h"
#include "drivers/config/endpoint.h"
#include "engine/base/assert.h"

#define LINE_BYTES (HOST_CLUSTER_NAME_BYTES + HOST_SEEDS_BYTES)

void known_members_add(struct known_members *members, const char *address)
{
    for (uint32_t i = 0; i < members->count; i++)
        if (strcmp(members->address[i].text, address) == 0)
            return;
    if (members->count < HOST_SEEDS_MAX)
        snprintf(
            members->address[members->count++].text, sizeof(struct address_text), "%s", address);
}

void known_members_join(const struct known_members *members, char seeds[HOST_SEEDS_BYTES])
{
    size_t used = 0;
    seeds[0] = 0;
    for (uint32_t i = 0; i < members->count; i++)
        used += (size_t)snprintf(seeds + used, HOST_SEEDS_BYTES - used, "%s%s", i != 0 ? "," : "",
            members->address[i].text);
}

/* False unless the file has one whole line. */
static bool read_line(const char *folder, char line[LINE_BYTES])
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/" KNOWN_MEMBERS_FILE, folder);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
    if (fd < 0)
        return false;
    const ssize_t bytes = read(fd, line, LINE_BYTES);
    close(fd);
    if (bytes <= 0 || line[bytes - 1] != '\n')
        return false;
    line[bytes - 1] = 0;
    return true;
}

static bool is_address(const char *text)
{
    struct endpoint endpoint;
    char why[ENDPOINT_ERROR_BYTES];
    return strlen(text) < sizeof(struct address_text) &&
           endpoint_parse(text, ENDPOINT_OF_NODE, &endpoint, why) && endpoint.name[0] == 0;
}

bool known_members_read(const char *folder, const char *cluster, struct known_members *members)
{
    char line[LINE_BYTES], *rest = line;
    TORC_ASSERT(members->count >= 1);
    if (!read_line(folder, line) || strcmp(strsep(&rest, " "), cluster) != 0)
        return false;
    if (rest == NULL || strcmp(strsep(&rest, ","), members->address[0].text) != 0)
        return false;
    struct known_members all = *members;
    while (rest != NULL) {
        const char *address = strsep(&rest, ",");
        if (!is_address(address))
            return false;
        known_members_add(&all, address);
    }
    *members = all;
    return true;
}

static int replace(int folder, const char *cluster, const struct known_members *members)
{
    char seeds[HOST_SEEDS_BYTES];
    known_members_join(members, seeds);
    const int fd = openat(
        folder, KNOWN_MEMBERS_DRAFT, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0644);
    if (fd < 0)
        return errno;
    /* The service's umask would keep other users out. */
    const bool is_fine = fchmod(fd, 0644) == 0 && dprintf(fd, "%s %s\n", cluster, seeds) > 0 &&
                         fsync(fd) == 0 &&
                         renameat(folder, KNOWN_MEMBERS_DRAFT, folder, KNOWN_MEMBERS_FILE) == 0;
    const int cause = is_fine ? 0 : errno;
    close(fd);
    return cause;
}

int known_members_write(
    const char *folder, const char *cluster, const struct known_members *members)
{
    const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    int cause = 0;
    if (members->count > 1)
        cause = replace(fd, cluster, members);
    else if (unlinkat(fd, KNOWN_MEMBERS_FILE, 0) != 0 && errno != ENOENT)
        cause = errno;
    close(fd);
    return cause;
}
