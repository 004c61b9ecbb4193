/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Backup files, as docs/STORAGE.md describes them: written block by block, and read to verify or
 * restore them.
 *
 *   head | bucket ... | records ... | end
 */
#ifndef CLI_BACKUP_H
#define CLI_BACKUP_H

#include <assert.h>

#include "engine/wire/messages.h"
#include "tools/cli/cli.h"

#define BACKUP_MAGIC    "TORCBKUP" /* 8 bytes, with which each block begins */
#define BACKUP_VERSION  1u
#define BACKUP_BODY_MAX (UINT32_C(1) << 20)

enum backup_kind {
    BACKUP_HEAD = 1,    /* struct backup_head */
    BACKUP_BUCKET = 2,  /* struct backup_bucket */
    BACKUP_RECORDS = 3, /* struct backup_partition, then records as frozen scans have them */
    BACKUP_END = 4,     /* struct backup_end */
};

/* Little-endian, packed; what is reserved is 0. */
struct WIRE_PACKED backup_block {
    uint8_t magic[8];
    uint32_t crc; /* CRC32C of all behind it, the body included */
    uint16_t version;
    uint16_t kind;  /* enum backup_kind */
    uint32_t bytes; /* of the body */
    uint32_t reserved;
    uint64_t number; /* from 0, in the file */
};
static_assert(sizeof(struct backup_block) == 32, "block");

struct WIRE_PACKED backup_head {
    uint64_t cluster;
    uint64_t begun_ms; /* since 1970 */
    uint8_t reserved[16];
};

/* Settings in which a bucket differs from the first one. A restore takes all others from the
 * cluster. */
enum backup_differs {
    BACKUP_REPLICAS = 1,
    BACKUP_HASH = 2,
    BACKUP_DURABILITY = 4,
    BACKUP_SERVICE = 8,
};

struct WIRE_PACKED backup_bucket {
    uint16_t id;
    uint8_t part; /* enum torc_part */
    uint8_t delimiter;
    uint8_t read;       /* enum torc_read_level */
    uint8_t durability; /* enum torc_durability */
    uint8_t hash;       /* enum torc_hash */
    uint8_t differs;    /* enum backup_differs */
    uint32_t partitions;
    uint16_t replicas;
    uint8_t eviction; /* enum torc_eviction */
    uint8_t reserved;
    uint64_t ttl_ms;
    uint64_t memory;
    char name[32];
    char service[32];
};
static_assert(sizeof(struct backup_bucket) == 96, "bucket");

struct WIRE_PACKED backup_partition {
    uint16_t bucket; /* one of those that have the partition */
    uint16_t reserved;
    uint32_t number;
};

struct WIRE_PACKED backup_end {
    uint64_t keys;
    uint64_t value_bytes;
    uint64_t highest; /* version of any key */
    uint64_t ended_ms;
    uint64_t partitions;
    uint8_t reserved[24];
};

/* ---- writing ---- */

struct backup_writer {
    const struct cli *cli;
    const char *path; /* as the user named it; "-": standard output */
    char *part;       /* FILE.part, until the file is complete; NULL: standard output */
    int file;
    uint64_t blocks, bytes;
};

/* False after a line on stderr. */
bool backup_create(struct backup_writer *writer, const struct cli *cli, const char *path);
bool backup_write(struct backup_writer *writer, enum backup_kind kind, const void *head,
    uint32_t head_bytes, const void *rest, uint32_t rest_bytes);
/* The file is whole: it is synced and gets its name. False after a line on stderr. */
bool backup_finish(struct backup_writer *writer);
/* Removes the file, unless it was finished. */
void backup_abandon(struct backup_writer *writer);

/* ---- reading ---- */

struct backup_reader {
    const struct cli *cli;
    const char *path;
    int file;
    uint64_t bytes;  /* of the file */
    uint64_t at;     /* of the next block */
    uint64_t blocks; /* read so far */
    bool ended;      /* the last one was the end */
    struct backup_block block;
    uint8_t *body; /* of the block that was read last: BACKUP_BODY_MAX */
};

/* "-": standard input, which is copied to a temporary file first. False after a line on stderr. */
bool backup_open(struct backup_reader *reader, const struct cli *cli, const char *path);
/* Reads and checks the next block. False: there is none behind the end, or a line on stderr says
 * what is wrong with the file, and where; then `ended` is false. */
bool backup_read(struct backup_reader *reader);
void backup_close(struct backup_reader *reader);

/* What a file has, by its checked blocks. */
struct backup_summary {
    struct backup_head head;
    struct backup_end end;
    uint32_t buckets;
};

/* Reads all of it. False after a line on stderr. Leaves the reader at the beginning. */
bool backup_check(struct backup_reader *reader, struct backup_summary *summary);

/* restore.c: the verb restore. */
int run_restore(struct cli *cli);

/* ---- progress and times, for people ---- */

/* A progress bar on the terminal, drawn at most ten times a second. `done` == `all` erases it. */
struct backup_bar {
    uint64_t begun_ns, drawn_ns;
    bool shown;
};
struct backup_bar backup_bar_begin(const struct cli *cli);
void backup_bar_draw(struct backup_bar *bar, uint64_t done, uint64_t all, uint64_t keys);

/* "2026-12-21 22:31:02 UTC" */
void backup_time_text(uint64_t ms, char text[32]);

#endif
