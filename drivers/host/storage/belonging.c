/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Every installation begins as a cluster with one voter. If a disk is later mounted over its
 * directory, that cluster lies hidden below, and would serve again whenever the mount is missing.
 * So a node compares its directory with the record in its file (config_record.h), which needs no
 * network. It refuses
 *
 *   - a directory of another cluster, and
 *   - a copy from before the record in which it is the only voter. With other voters, an old
 *     directory cannot serve by itself, and may just be that of a member that is catching up.
 *
 * A file may outlive its cluster, as when a lost site is rebuilt by hand from saved files. The new
 * directories then get another cluster than the recorded one, and are right all the same. What sets
 * them apart from a hidden one is that they were empty while the file already had the record. So a
 * new directory notes the record in its identity, and is never refused for it.
 */
#include "drivers/host/storage/belonging.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <torc/error.h>

#include "drivers/config/config_record.h"
#include "drivers/os.h"
#include "engine/wire/messages.h"

#define ORIGIN_MARK 0x70C00000u /* makes it unlikely that random bytes look like an origin */
#define WAY_OUT                                                                                    \
    "is a volume not mounted? If the node's own directory is lost, move these files away, and it " \
    "rejoins its cluster. If this is the right directory, delete that line"

uint32_t belonging_origin(const struct host_record *record)
{
    return record->line != 0 ? ORIGIN_MARK | wire_lineage(record->generation) : 0;
}

int belonging_check(const struct host_config *config, const struct belonging *stored, char *error,
    size_t error_bytes)
{
    const struct host_record *record = &config->record;
    uint32_t origin;
    memcpy(&origin, stored->identity.disk, sizeof origin);
    if (record->line == 0)
        return 0;
    if (!config_record_covers(record, stored->generation)) {
        if (origin == belonging_origin(record))
            return 0;
        return FAIL_WITH(-TORC_ECONFIG, error, error_bytes,
            "data_dir: %.160s has another cluster (generation %" PRIu32 ") than line %" PRIu32
            " of the configuration records: " WAY_OUT,
            config->data_dir, stored->generation, record->line);
    }
    if (stored->votes_alone && stored->epoch < record->epoch)
        return FAIL_WITH(-TORC_ECONFIG, error, error_bytes,
            "data_dir: %.160s is an older copy (epoch %" PRIu64 ") than line %" PRIu32
            " of the configuration records: " WAY_OUT,
            config->data_dir, stored->epoch, record->line);
    return 0;
}

bool belonging_is_told_to_form(const char *data_dir)
{
    char path[HOST_PATH_BYTES + 8];
    struct flock lock = BELONGING_FORM_LOCK;
    lock.l_type = F_WRLCK; /* asks what is in the way of such a lock */
    snprintf(path, sizeof path, "%s/lock", data_dir);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const bool is_held = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type == F_RDLCK &&
                         lock.l_start == BELONGING_FORM_LOCK.l_start;
    close(fd);
    return is_held;
}
