/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Prefetches the memory that a burst of packets will touch, before any of its frames is handled. So
 * the processor waits once for many cache lines, and not once for each. The keys of reads
 * are left to store/read_ahead.c.
 */
#include "engine/base/touch.h"
#include "engine/replication/session/session_table.h"
#include "engine/replication/vnode_internal.h"

/* The state of fewer vnodes stays in the second-level cache: a prefetch would only cost time. */
#define PREFETCH_VNODES_MIN 512u
#define PREFETCH_FRAMES     128u /* that are prefetched together */

struct prefetch_frames {
    uint32_t count;
    uint32_t word[PREFETCH_FRAMES]; /* as from vnode_frame_word */
};

/* Each loop needs what the loop before it has prefetched. */
static void prefetch_chains(const struct vnode_set *set, struct prefetch_frames *frames)
{
    const struct chain *chains = set->chains.chain;
    const uint32_t mask = set->chains.log->mask;
    const struct chain *found[PREFETCH_FRAMES];
    size_t count = 0;
    for (const uint32_t *word = frames->word, *end = word + frames->count; word < end; word++) {
        const uint32_t vnode = TORC_LIKELY(*word < set->partitions)
                                   ? set->by_place[*word]
                                   : vnode_find(set, (uint16_t)(*word >> 16), (uint16_t)*word);
        if (vnode == VNODE_NONE)
            continue;
        found[count++] = &chains[vnode];
        __builtin_prefetch(&chains[vnode], 1);
        __builtin_prefetch(&chains[vnode].log, 1);
    }
    for (size_t i = 0; i < count; i++) {
        const struct chain *chain = found[i];
        touch(&chain->log);
        if (!chain_is_tail(chain))
            __builtin_prefetch(&chain->log.handle[(chain->log.released + 1) & mask], 1);
    }
    frames->count = 0;
    __asm__ volatile(""); /* gcc drops the call of a function that only prefetches */
}

static inline void prefetch_add(
    const struct vnode_set *set, struct prefetch_frames *frames, uint32_t word)
{
    if (frames->count == PREFETCH_FRAMES)
        prefetch_chains(set, frames);
    frames->word[frames->count++] = word;
    if (word < set->partitions)
        __builtin_prefetch(&set->by_place[word]);
}

/* The vnodes that the frames are for. */
static __attribute__((noinline)) void prefetch_vnodes(
    const struct vnode_set *set, const struct wire_view *view, uint32_t count)
{
    struct prefetch_frames frames;
    frames.count = 0;
    for (const struct wire_view *end = view + count; view < end; view++) {
        const uint8_t *cursor = view->frames;
        for (const struct wire_frame *frame; (frame = wire_next(view, &cursor)) != NULL;) {
            prefetch_add(set, &frames, vnode_frame_word(frame));
            if (frame->type != WIRE_FRAME_COMMITTED)
                continue;
            const struct wire_committed *committed = (const struct wire_committed *)frame;
            for (uint32_t i = 1; i < wire_commits(committed); i++)
                prefetch_add(set, &frames,
                    (uint32_t)frame->class << 16 | wire_commit(committed, i).partition);
        }
    }
    prefetch_chains(set, &frames);
}

__attribute__((noinline)) void vnode_prefetch(
    const struct vnode_set *set, const struct wire_view *view, uint32_t count)
{
    const struct session_places places = session_places_of(set->sessions);
    const struct wire_view *const end = view + count;
    if (set->chains.vnodes >= PREFETCH_VNODES_MIN)
        prefetch_vnodes(set, view, count);
    for (; view < end; view++) {
        if (view->header.type != WIRE_REQUEST)
            continue;
        const uint8_t *cursor = view->frames;
        for (const struct wire_frame *frame; (frame = wire_next(view, &cursor)) != NULL;) {
            if (TORC_UNLIKELY(frame->type != WIRE_FRAME_WRITE))
                continue;
            const struct wire_request *request = (const struct wire_request *)(frame + 1);
            const uint32_t vnode = vnode_of_frame(set, frame);
            if (TORC_LIKELY(vnode != VNODE_NONE))
                __builtin_prefetch(session_at_home(places, vnode, &request->session), 1);
        }
    }
    __asm__ volatile(""); /* as in prefetch_chains */
}
