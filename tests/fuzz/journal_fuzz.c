/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker's log gets one more batch, with right checksums and any records. The node's recovery
 * must end with 0 or an error.
 *
 *   record   kind (1 byte; plus 16: of the second partition; plus 32: after a gap; plus 64:
 *            the number is its class, too; plus 128: the number is inverted), number (1),
 *            length (1), the bytes behind its head
 */
#include <stdlib.h>
#include <string.h>

#include "engine/node/internal.h"
#include "engine/replication/journal/vnode_journal.h"
#include "engine/storage/batch.h"
#include "tests/harness/durable.h"
#include "tests/harness/scar.h"
#include "tests/harness/world_inside.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct world *world;
static uint32_t last_place[2];
static unsigned batches;

static void begin(void)
{
    struct hand hand[2];
    world = world_create(&(struct world_config){.seed = 1,
        .nodes = 1,
        .partitions = 2,
        .places = 4,
        .spare = 2,
        .class = {.durability = RING_DURABILITY_DISK, .kv_blocks = 100}});
    durable_whole(world);
    durable_open(hand, world, 2);
    durable_put(&hand[0], 0, 0, 1);
    world_run(world, 200000000);
    const struct vnode_set *set = &world_node(world, 1)->worker[0]->vnodes;
    for (unsigned p = 0; p < 2; p++)
        last_place[p] = set->disk->journal->vnode[set->by_place[p]].place;
    world_kill(world, 1);
    world->restore_may_fail = true;
    batches = scar_batches(world, 1, TORC_DISK_STREAM_WORKER);
}

/* Random bytes would hardly ever be a list that recovery accepts. */
static void shape_list(struct journal_head *head, uint32_t bytes)
{
    struct journal_list *list = (struct journal_list *)head;
    if (bytes < sizeof *list)
        return;
    struct journal_listed *row = (struct journal_listed *)(list + 1);
    const size_t rest = bytes - sizeof *list;
    list->lost = rest >= sizeof(struct journal_lost) && rest % sizeof *row != 0;
    head->number = (rest - list->lost * sizeof(struct journal_lost)) / sizeof *row;
    if (list->lost != 0)
        row[head->number].last.place = 0; /* its reserved field */
    list->flags &= JOURNAL_LIST_LOST;
    for (uint64_t i = 0; i < head->number + list->lost; i++) {
        row[i].last.class &= 1;
        row[i].last.partition &= 1;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static _Alignas(TORC_DISK_BLOCK) uint8_t memory[4 * TORC_DISK_BLOCK];
    if (world == NULL)
        begin();
    uint32_t place[2] = {last_place[0], last_place[1]};
    struct disk_builder builder;
    disk_batch_begin(&builder, memory, sizeof memory);
    for (; size >= 3 && data[2] <= size - 3; size -= 3u + data[2], data += 3u + data[2]) {
        const uint16_t partition = data[0] >> 4 & 1, kind = data[0] & 15;
        struct journal_head *head =
            kind != 0 ? disk_batch_add(&builder, kind, (uint32_t)sizeof *head + data[2]) : NULL;
        if (head == NULL)
            break;
        place[partition] += 1 + (data[0] >> 5 & 1);
        *head = (struct journal_head){
            .partition = partition, .place = place[partition], .number = data[1]};
        head->class = (data[0] & 64) != 0 ? data[1] : 0;
        if ((data[0] & 128) != 0)
            head->number = ~head->number;
        memcpy(head + 1, data + 3, data[2]);
        if (kind == JOURNAL_LIST && data[1] != 0)
            shape_list(head, (uint32_t)sizeof *head + data[2]);
    }
    scar_append(world, 1, &builder);
    world_start(world, 1);
    TORC_ASSERT(node_restore_report(world_node(world, 1))->damaged == 0);
    world_kill(world, 1);
    scar_shorten(world, 1, TORC_DISK_STREAM_WORKER, batches, DISK_SIM_ZEROED);
    return 0;
}
