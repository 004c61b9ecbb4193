/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Data directories: made, marked, found again; a stranger's is refused by name and untouched.
 */
#include <fcntl.h>
#include <isa-l/crc.h>
#include <sys/wait.h>

#include "tests/harness/group.h"
#include "tests/unit/drivers/disk/disk_files.h"

static void a_new_directory_is_made_and_found_again(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    files_folder(path);
    (void)rmdir(path);
    files_config(&config, path);
    assert_int_equal(files_open(&files, &config), 0);
    const struct torc_disk_identity identity = files.disk->identity;
    assert_true(files.disk->fresh && identity.cluster == 77 && identity.node == 3);
    assert_false(disk_zeros(identity.disk, sizeof identity.disk));
    files_close(&files);
    assert_int_equal(files_open(&files, &config), 0);
    assert_false(files.disk->fresh);
    assert_memory_equal(files.disk->identity.disk, identity.disk, sizeof identity.disk);
    files_close(&files);
    files_forget(path);
}

static void an_emptied_directory_is_another_disk(void **state)
{
    (void)state;
    char path[64];
    uint8_t id[16];
    struct disk_posix_config config;
    struct files files;
    files_folder(path);
    files_config(&config, path);
    assert_int_equal(files_open(&files, &config), 0);
    memcpy(id, files.disk->identity.disk, sizeof id);
    files_close(&files);
    files_each(path, files_remove_one, NULL);
    assert_int_equal(files_open(&files, &config), 0);
    assert_true(files.disk->fresh);
    assert_memory_not_equal(files.disk->identity.disk, id, sizeof id);
    files_close(&files);
    files_forget(path);
}

/* Opens as `config` says; must be refused with these words, and leave all as it was. */
static void refused(const struct disk_posix_config *config, int error, const char *words)
{
    struct files files;
    const uint64_t before = files_digest(config->path);
    assert_int_equal(files_open(&files, config), error);
    assert_true(strstr(files.why, config->path) != NULL);
    if (strstr(files.why, words) == NULL)
        fail_msg("'%s' does not say '%s'", files.why, words);
    assert_true(files_digest(config->path) == before);
    files_close(&files);
}

static void marked_folder(char path[64], struct disk_posix_config *config)
{
    struct files files;
    files_folder(path);
    files_config(config, path);
    assert_int_equal(files_open(&files, config), 0);
    files_writer(&files, 1, 1);
    assert_true(files_batch(&files, 100));
    files_settle(&files);
    files_close(&files);
}

static void another_cluster_or_node_is_refused_and_untouched(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    marked_folder(path, &config);
    config.cluster = 78;
    refused(&config, -TORC_ECONFIG, "belongs to cluster 77, not 78");
    config.cluster_name = "prod";
    refused(&config, -TORC_ECONFIG, "belongs to another cluster, not to prod");
    config.cluster = 77;
    config.node = 4;
    refused(&config, -TORC_ECONFIG, "belongs to node 3, not 4");
    files_forget(path);
}

/* Writes over bytes of the identity, and signs it again if asked to. */
static void forge(const char *path, size_t at, const void *bytes, size_t count, bool sign)
{
    char file[128];
    uint8_t identity[48];
    (void)snprintf(file, sizeof file, "%s/identity", path);
    const int fd = open(file, O_RDWR);
    assert_int_equal(pread(fd, identity, sizeof identity, 0), sizeof identity);
    memcpy(identity + at, bytes, count);
    if (sign) {
        const uint32_t crc = crc32_iscsi(identity + 12, 36, 0xffffffffu);
        memcpy(identity + 8, &crc, sizeof crc);
    }
    assert_int_equal(pwrite(fd, identity, sizeof identity, 0), sizeof identity);
    (void)close(fd);
}

static void another_format_version_is_refused_and_untouched(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    marked_folder(path, &config);
    forge(path, 12, &(uint32_t){4}, 4, true);
    refused(&config, -TORC_ECONFIG, "has format version 4, but this release has version 3");
    files_forget(path);
}

static uint32_t version_of(const char *path)
{
    char file[128];
    uint32_t version = 0;
    (void)snprintf(file, sizeof file, "%s/identity", path);
    const int fd = open(file, O_RDONLY);
    assert_int_equal(pread(fd, &version, sizeof version, 12), sizeof version);
    (void)close(fd);
    return version;
}

/* A start that is refused changes nothing, so that the release that wrote it can go on. */
static void a_directory_of_format_1_is_converted_when_its_host_says_so(void **state)
{
    (void)state;
    char path[64];
    uint8_t id[16];
    struct disk_posix_config config;
    struct files files;
    marked_folder(path, &config);
    forge(path, 12, &(uint32_t){1}, 4, true);
    const uint64_t before = files_digest(path);
    config.inspect = true;
    assert_int_equal(files_open(&files, &config), 0);
    memcpy(id, files.disk->identity.disk, sizeof id);
    files_close(&files);
    assert_true(files_digest(path) == before);
    config.inspect = false;
    config.node++; /* a stranger's stays as it was */
    refused(&config, -TORC_ECONFIG, "belongs to node 3, not 4");
    config.node--;
    for (uint32_t version = 1; version <= 2; version++) {
        assert_int_equal(files_open(&files, &config), 0);
        assert_true(!files.disk->fresh && files.disk->former == (version == 1));
        assert_memory_equal(files.disk->identity.disk, id, sizeof id);
        assert_int_equal(version_of(path), version);
        assert_int_equal(files.disk->ops->convert(files.disk, NULL, 0), 0);
        assert_false(files.disk->former);
        files_close(&files);
        assert_int_equal(version_of(path), 2);
    }
    files_forget(path);
}

static void a_full_disk_that_cannot_take_a_conversion_is_named(void **state)
{
    (void)state;
    char path[64], why[256];
    struct disk_posix_config config;
    struct files files;
    struct files_faults faults = {.error = ENOSPC};
    const struct disk_posix_faults calls = {.before = files_before, .context = &faults};
    marked_folder(path, &config);
    forge(path, 12, &(uint32_t){1}, 4, true);
    config.faults = &calls;
    assert_int_equal(files_open(&files, &config), 0);
    faults.at = faults.calls + 2; /* behind the open of its new file */
    assert_int_equal(files.disk->ops->convert(files.disk, why, sizeof why), -TORC_EIO);
    assert_non_null(strstr(why, "no space left on its disk: free some"));
    assert_true(files.disk->former);
    files_close(&files);
    assert_int_equal(version_of(path), 1);
    files_forget(path);
}

static int await_lock(struct torc_disk *disk, uint16_t level)
{
    int done;
    while ((done = disk->ops->lock(disk, level)) == 0)
        (void)usleep(1000);
    return done;
}

static void a_directory_above_the_level_of_a_release_is_refused_and_untouched(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    marked_folder(path, &config);
    config.level_max = 2;
    assert_int_equal(files_open(&files, &config), 0);
    const struct torc_disk_identity identity = files.disk->identity;
    assert_int_equal(await_lock(files.disk, 0), 1);
    assert_int_equal(version_of(path), 2);
    assert_int_equal(await_lock(files.disk, 2), 1);
    assert_int_equal(version_of(path), 3);
    files_close(&files);
    assert_int_equal(files_open(&files, &config), 0);
    assert_false(files.disk->former);
    assert_memory_equal(files.disk->identity.disk, identity.disk, sizeof identity.disk);
    assert_int_equal(files.disk->ops->lock(files.disk, 1), 1); /* it never falls */
    files_close(&files);
    config.level_max = 1;
    refused(&config, -TORC_ECONFIG, "is at level 2, but this release supports only level 1");
    files_forget(path);
}

static void a_lock_waits_for_free_space_and_ends_at_other_errors(void **state)
{
    (void)state;
    for (int is_full = 0; is_full <= 1; is_full++) {
        char path[64];
        struct disk_posix_config config;
        struct files files;
        struct files_faults faults = {.error = is_full ? ENOSPC : EIO};
        const struct disk_posix_faults calls = {.before = files_before, .context = &faults};
        marked_folder(path, &config);
        config.faults = &calls;
        assert_int_equal(files_open(&files, &config), 0);
        faults.at = faults.calls + 2; /* behind the open of its new file */
        assert_int_equal(await_lock(files.disk, 1), is_full ? 1 : -TORC_EIO);
        files_close(&files);
        assert_int_equal(version_of(path), is_full ? 3 : 2);
        files_forget(path);
    }
}

static void a_damaged_identity_is_refused_at_every_byte(void **state)
{
    (void)state;
    char path[64], file[128];
    uint8_t identity[48];
    struct disk_posix_config config;
    marked_folder(path, &config);
    (void)snprintf(file, sizeof file, "%s/identity", path);
    const int fd = open(file, O_RDONLY);
    assert_int_equal(pread(fd, identity, sizeof identity, 0), sizeof identity);
    (void)close(fd);
    for (size_t i = 0; i < sizeof identity; i++) {
        const uint8_t flipped = identity[i] ^ 0x20;
        struct files files;
        forge(path, i, &flipped, 1, false);
        assert_true(files_open(&files, &config) < 0);
        forge(path, i, &identity[i], 1, false);
    }
    refused(&(struct disk_posix_config){.path = path, .cluster = 1}, -TORC_ECONFIG, "cluster");
    assert_int_equal(truncate(file, 20), 0);
    refused(&config, -TORC_EIO, "damaged identity");
    files_forget(path);
}

static void a_directory_in_use_is_refused_and_its_user_named(void **state)
{
    (void)state;
    char path[64], words[64];
    struct disk_posix_config config;
    struct files files;
    files_folder(path);
    files_config(&config, path);
    assert_int_equal(files_open(&files, &config), 0);
    (void)snprintf(words, sizeof words, "is in use by process %ld", (long)getpid());
    refused(&config, -TORC_EINUSE, words);
    files_close(&files);
    assert_int_equal(files_open(&files, &config), 0);
    files_close(&files);
    files_forget(path);
}

static void a_folder_with_other_things_in_it_is_refused_and_untouched(void **state)
{
    (void)state;
    char path[64], file[128];
    struct disk_posix_config config;
    files_folder(path);
    files_config(&config, path);
    (void)snprintf(file, sizeof file, "%s/letters", path);
    (void)close(open(file, O_CREAT | O_WRONLY, 0600));
    refused(&config, -TORC_ECONFIG, "is not empty and has no identity");
    files_forget(path);
}

static void segments_without_an_identity_are_not_adopted(void **state)
{
    (void)state;
    char path[64], file[128];
    struct disk_posix_config config;
    marked_folder(path, &config);
    (void)snprintf(file, sizeof file, "%s/identity", path);
    assert_int_equal(unlink(file), 0);
    refused(&config, -TORC_ECONFIG, "is not empty and has no identity");
    files_forget(path);
}

static void where_no_directory_can_be_is_named(void **state)
{
    (void)state;
    struct disk_posix_config config;
    struct files files;
    files_config(&config, "/proc/self/no/such/place");
    assert_int_equal(files_open(&files, &config), -TORC_EIO);
    assert_non_null(strstr(files.why, "cannot be created: No such file or directory"));
    files_config(&config, "/proc/self/status");
    assert_int_equal(files_open(&files, &config), -TORC_EIO);
    assert_non_null(strstr(files.why, "cannot be opened: Not a directory"));
}

/* A crash between the two leaves the new name or none; both are taken up. */
#define NOBODY 65534u

/* Gives a file to another user, and takes that user's rights to segments. */
static void bar_segment(void *context, const char *path)
{
    char *name = context;
    const char *end = strrchr(path, '.');
    if (geteuid() == 0)
        assert_int_equal(chown(path, NOBODY, NOBODY), 0);
    if (end == NULL || strcmp(end, ".seg") != 0)
        return;
    assert_int_equal(chmod(path, 0), 0);
    (void)snprintf(name, 64, "%s", strrchr(path, '/') + 1);
}

/* As root may use any file, somebody else has to open it. */
static void a_file_without_rights_is_named(void **state)
{
    (void)state;
    char path[64], name[64] = "";
    struct disk_posix_config config;
    marked_folder(path, &config);
    files_each(path, bar_segment, name);
    assert_int_not_equal(name[0], 0);
    fflush(NULL);
    const pid_t child = fork();
    if (child == 0) {
        struct files files;
        if (geteuid() == 0 &&
            (chown(path, NOBODY, NOBODY) != 0 || setresuid(NOBODY, NOBODY, NOBODY) != 0))
            _exit(2);
        const int error = files_open(&files, &config);
        _exit(error == -TORC_EPERM && strstr(files.why, name) != NULL &&
                      strstr(files.why, "Permission denied") != NULL
                  ? 0
                  : 1);
    }
    int status = -1;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    files_forget(path);
}

static void a_half_made_directory_is_made_again(void **state)
{
    (void)state;
    char path[64], file[128], other[128];
    struct disk_posix_config config;
    struct files files;
    files_folder(path);
    files_config(&config, path);
    assert_int_equal(files_open(&files, &config), 0);
    files_close(&files);
    (void)snprintf(file, sizeof file, "%s/identity", path);
    (void)snprintf(other, sizeof other, "%s/identity.new", path);
    assert_int_equal(rename(file, other), 0);
    assert_int_equal(files_open(&files, &config), 0);
    assert_true(files.disk->fresh);
    files_close(&files);
    files_forget(path);
}

TEST_GROUP(disk_directory)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_directory_is_made_and_found_again),
        cmocka_unit_test(an_emptied_directory_is_another_disk),
        cmocka_unit_test(another_cluster_or_node_is_refused_and_untouched),
        cmocka_unit_test(another_format_version_is_refused_and_untouched),
        cmocka_unit_test(a_directory_of_format_1_is_converted_when_its_host_says_so),
        cmocka_unit_test(a_full_disk_that_cannot_take_a_conversion_is_named),
        cmocka_unit_test(a_directory_above_the_level_of_a_release_is_refused_and_untouched),
        cmocka_unit_test(a_lock_waits_for_free_space_and_ends_at_other_errors),
        cmocka_unit_test(a_damaged_identity_is_refused_at_every_byte),
        cmocka_unit_test(a_directory_in_use_is_refused_and_its_user_named),
        cmocka_unit_test(a_folder_with_other_things_in_it_is_refused_and_untouched),
        cmocka_unit_test(segments_without_an_identity_are_not_adopted),
        cmocka_unit_test(where_no_directory_can_be_is_named),
        cmocka_unit_test(a_file_without_rights_is_named),
        cmocka_unit_test(a_half_made_directory_is_made_again),
    };
    return GROUP_RUN(tests);
}
