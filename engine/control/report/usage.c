/* SPDX-License-Identifier: BSD-3-Clause */
#include "engine/control/report/usage.h"

#include "engine/base/format.h"
#include "engine/control/control.h"

/* So long after the last refusal the store counts as full. */
#define REFUSED_LATELY_NS 60000000000u

static uint64_t refused(const struct shared *shared)
{
    uint64_t sum = 0;
    for (uint32_t w = 0; w < shared->workers; w++)
        sum += COUNT_READ(shared->worker[w].counters.refused_full);
    return sum;
}

static uint64_t read_number(const uint64_t *number)
{
    return __atomic_load_n(number, __ATOMIC_RELAXED);
}

static bool is_head(const struct control *control, uint64_t partition)
{
    const struct ring *ring = control->current;
    return ring != NULL && partition < ring->partitions && ring->chain_length[partition] != 0 &&
           ring->member[ring_chain(ring, (uint32_t)partition)[0].member].id == control->config.self;
}

/* Such a partition is always full. */
static bool evicts(const struct control *control, uint64_t partition)
{
    const struct ring *ring = control->current;
    return ring != NULL && partition < ring->partitions &&
           ring_class_of(ring, (uint32_t)partition)->evicts;
}

static void add(
    const struct control *control, struct control_store *store, const struct shared_report *report)
{
    const uint64_t partition = read_number(&report->place);
    const uint64_t keys = read_number(&report->keys), bytes = read_number(&report->bytes);
    const uint64_t quota = read_number(&report->quota);
    if (partition == SHARED_NO_PLACE || quota == 0)
        return;
    const uint64_t head = is_head(control, partition);
    const uint64_t percent = bytes * 100 / quota;
    store->keys += keys;
    store->bytes += bytes;
    store->quota += quota;
    store->head_keys += head * keys;
    store->head_bytes += head * bytes;
    store->head_quota += head * quota;
    if (percent > store->fullest_percent && !evicts(control, partition)) {
        store->fullest_percent = percent;
        store->fullest_partition = partition;
    }
}

static void sum_classes(const struct control *control, struct control_class *class)
{
    const struct shared *shared = control->shared;
    for (uint32_t w = 0; w < shared->workers; w++) {
        const struct shared_worker *worker = &shared->worker[w];
        for (uint32_t c = 0; c < control->current->classes; c++)
            class[c].evicted += COUNT_READ(worker->evicted[c]);
        for (uint32_t i = 0; i < worker->report_count; i++) {
            const struct shared_report *report = &worker->report[i];
            const uint64_t place = read_number(&report->place);
            if (place == SHARED_NO_PLACE || !is_head(control, place))
                continue;
            struct control_class *sum =
                &class[ring_class_of(control->current, (uint32_t)place)->number];
            sum->keys += read_number(&report->keys);
            sum->bytes += read_number(&report->bytes);
            sum->quota += read_number(&report->quota);
        }
    }
}

static void write_classes(const struct control *control, struct text *text)
{
    struct control_class class[RING_CLASSES_MAX] = {{0}};
    if (control->current == NULL)
        return;
    sum_classes(control, class);
    for (uint32_t c = 0; c < control->current->classes; c++) {
#define CONTROL_CLASS_LINE(name, what)                                                             \
    text_format(text, "class.%u." #name " %lu\n", c, class[c].name);
        CONTROL_CLASS(CONTROL_CLASS_LINE)
#undef CONTROL_CLASS_LINE
    }
}

void control_store_write(const struct control *control, struct text *text)
{
    const struct shared *shared = control->shared;
    struct control_store store = {.refused = refused(shared)};
    for (uint32_t w = 0; w < shared->workers; w++)
        for (uint32_t i = 0; i < shared->worker[w].report_count; i++)
            add(control, &store, &shared->worker[w].report[i]);
#define CONTROL_STORE_LINE(name, what) text_add_line(text, "store." #name " ", store.name);
    CONTROL_STORE(CONTROL_STORE_LINE)
#undef CONTROL_STORE_LINE
    write_classes(control, text);
}

void control_store_judge(struct control *control)
{
    const uint64_t now = refused(control->shared);
    if (now != control->store_refused)
        control->store_refused_ns = control->now_ns;
    control->store_refused = now;
    if (now != 0 && control->now_ns - control->store_refused_ns < REFUSED_LATELY_NS)
        health_report(&control->facts,
            "writes are refused as FULL: a partition has used up its share of memory.kv (torc "
            "status shows which): add a node, restart nodes with more memory.kv, or delete "
            "keys",
            HEALTH_QUIET_NS);
}
