/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Any file as a backup, with the checksums of its blocks made right. Either all its keys and
 * elements can be read, or there is a message. Reading its sections in turns, as a restore does,
 * must give the same keys as reading them one by one.
 */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>
#include <xxhash.h>

#include "engine/base/assert.h"
#include "lib/backup/lanes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_all(struct torc_bytes bytes)
{
    for (size_t i = 0; i < bytes.bytes; i++)
        (void)((const volatile uint8_t *)bytes.data)[i];
}

static bool visit(void *context, const struct torc_element *element)
{
    (void)context;
    read_all(element->name);
    read_all(element->value);
    return true;
}

/* The context is a sum over all keys, which does not depend on their order. */
static bool take(void *context, const struct stored_key *key)
{
    *(uint64_t *)context += XXH3_64bits_withSeed(key->key.data, key->key.bytes,
        XXH3_64bits_withSeed(key->value.data, key->value.bytes, key->version + key->elements));
    read_all(key->key);
    read_all(key->value);
    return key->type == TORC_TYPE_STRING ||
           (stored_key_walk(key, visit, context) && stored_key_walk_dense(key, visit, context));
}

/* With one byte of memory, only one lane at a time may read large collections. */
static void check_lanes(
    const struct backup_reader *reader, uint64_t memory_bytes, uint64_t expected)
{
    struct backup_job job = {.memory_bytes = memory_bytes};
    uint64_t sum = 0;
    const bool is_read =
        lanes_read(&(struct lanes_pass){.reader = reader, .threads = 1}, &job, take, &sum);
    TORC_ASSERT(is_read && sum == expected);
}

static void write_blocks(int file, const uint8_t *data, size_t size)
{
    struct backup_block block;
    bool is_written = true;
    for (uint64_t number = 0; size >= sizeof block; number++) {
        memcpy(&block, data, sizeof block);
        if (block.bytes > size - sizeof block)
            break;
        block.number = number;
        block.crc = backup_crc(&block, data + sizeof block);
        is_written &= backup_write_all(file, &block, sizeof block) &&
                      backup_write_all(file, data + sizeof block, block.bytes);
        data += sizeof block + block.bytes;
        size -= sizeof block + block.bytes;
    }
    is_written &= backup_write_all(file, data, size);
    TORC_ASSERT(is_written);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct backup_job job = {0};
    struct backup_reader reader;
    uint64_t sum = 0;
    char path[32];
    const int file = memfd_create("backup", 0);
    write_blocks(file, data, size);
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    if (backup_open(&reader, &job, path) && backup_each_key(&reader, take, &sum)) {
        backup_say_gaps(&job, reader.summary);
        check_lanes(&reader, sum % 2 != 0 ? 1 : UINT32_MAX, sum);
    } else {
        TORC_ASSERT(job.error != 0 && job.message[0] != 0);
    }
    backup_close(&reader);
    close(file);
    return 0;
}
