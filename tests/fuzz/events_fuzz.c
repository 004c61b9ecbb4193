/* SPDX-License-Identifier: BSD-3-Clause
 *
 * EVENTS on a simulated cluster whose feed has wrapped and whose partitions have divided. The input
 * is a request for a node, an answer for a watch, or a cursor. None may trip an assertion or lead
 * outside a buffer, and nobody may get the event of a key that was not asked for.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "tests/harness/divide.h"
#include "tests/harness/follower.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A position in small numbers, since few large ones exist. */
struct __attribute__((packed)) small_position {
    uint8_t range, epoch, version, skip;
};

static struct world *world;
static struct caller *caller;
static struct follower *follower;
static char first_cursor[sizeof follower->cursor];

static void publish_some(unsigned count)
{
    static const uint8_t text[3000];
    char key[8];
    for (unsigned i = 0; i < count; i++) {
        struct torc_action list[3];
        snprintf(key, sizeof key, "%c%u", i % 3 == 0 ? 'x' : 'k', i % 10);
        for (unsigned j = 0; j < 3; j++)
            list[j] = (struct torc_action){.verb = j == 0 ? TORC_DO_PUT : TORC_DO_PUBLISH,
                .key = caller_text(key),
                .value = {text, i % 16 == 0 && j == 1 ? sizeof text : i}};
        const enum torc_status status = caller_list(caller, WIRE_OP_COMMIT, list, 3);
        TORC_ASSERT(status == TORC_STATUS_OK);
    }
}

static void start(void)
{
    world = divide_world((struct world_config){.spare = 8, .class.kv_blocks = 200});
    caller = caller_create(world, 1, 0);
    (void)follower_feed(world, true);
    publish_some(100);
    divide_to(world, 2);
    publish_some(10);
    divide_to(world, 4);
    publish_some(10);
    follower = follower_create(caller_create(world, 2, 0), "k", TORC_WATCH_PREFIX);
    follower_stop(follower);
    memcpy(first_cursor, follower->cursor, sizeof first_cursor);
    divide_to(world, 8); /* the watch's ranges have halves */
    follower_resume(follower);
    world_run(world, 100 * TALE_MS); /* its client gets the ring */
    follower_stop(follower);
    publish_some(10);
    caller->timeout_ns = TALE_MS;
}

/* ---- a request ---- */

static void check_answer(const uint8_t *at, const uint8_t *end, struct torc_bytes prefix)
{
    while (at != end) {
        const struct wire_section *section = (const struct wire_section *)at;
        at += sizeof *section;
        TORC_ASSERT(at <= end && section->state <= WIRE_SECTION_LATER);
        uint64_t version = 0;
        for (unsigned i = 0; i < section->events; i++) {
            const struct wire_event *event = (const struct wire_event *)at;
            at += sizeof *event + event->key_bytes + wire_event_value_bytes(event);
            TORC_ASSERT(at <= end && event->version >= version && event->key_bytes >= prefix.bytes);
            TORC_ASSERT(memcmp(event + 1, prefix.data, prefix.bytes) == 0);
            version = event->version;
        }
    }
}

static void ask_node(uint8_t choice, const uint8_t *data, size_t size)
{
    struct wire_position position[WIRE_POSITIONS_MAX + 1];
    const struct small_position *small = (const struct small_position *)data;
    const struct torc_bytes prefix = {"k1", choice / 16 % 3};
    size_t count = 0;
    for (; count < size / sizeof *small && count < sizeof position / sizeof *position; count++)
        position[count] = (struct wire_position){.range = small[count].range % 16u,
            .epoch = small[count].epoch % 64u,
            .word = small[count].version | (uint64_t)small[count].skip << WIRE_POSITION_SKIP_SHIFT};
    const struct torc_bytes key = choice < 192
                                      ? (struct torc_bytes){position, count * sizeof *position}
                                      : (struct torc_bytes){data, size};
    if (caller_events(caller, key, prefix, choice % 16u) == TORC_STATUS_OK)
        check_answer(caller->value, caller->value + caller->result.value_bytes, prefix);
}

/* ---- an answer, and a cursor ---- */

static bool take_event(void *context, const struct torc_event *event)
{
    *(uint64_t *)context += ring_hash_in(0, event->value.data, event->value.bytes);
    TORC_ASSERT(event->kind > TORC_EVENT_MESSAGE || *(const char *)event->key.data == 'k');
    return true;
}

static bool begin_watch(const char *cursor)
{
    static uint64_t sum;
    struct client_core *core = follower->caller->core;
    struct torc_watch wanted = follower->wanted;
    wanted.cursor = cursor;
    follower->watch = calloc(1, client_watch_bytes(core, &wanted));
    return client_watch_init(follower->watch, core, &wanted, take_event, &sum) == 0;
}

/* Makes sections and events of small numbers, and then changes one byte. Returns their length. */
static size_t make_answer(const uint8_t *data, size_t size, uint8_t *answer)
{
    size_t bytes = 0, at = 2;
    while (at + 4 <= size) {
        const struct wire_section section = {.position = data[at] % 4u,
            .state = data[at] / 4u % 6u,
            .events = data[at + 1] % 4u,
            .epoch = data[at + 2],
            .version = data[at + 3]};
        memcpy(answer + bytes, &section, sizeof section);
        bytes += sizeof section;
        at += 4;
        for (unsigned i = 0; i < section.events && at < size; i++, at++) {
            const struct wire_event event = {
                .version = data[at] / 2u, .value_bytes = 1, .key_bytes = 1, .kind = TORC_EVENT_PUT};
            memcpy(answer + bytes, &event, sizeof event);
            bytes += sizeof event;
            answer[bytes++] = data[at] % 2 != 0 ? 'k' : 'x';
            answer[bytes++] = 'v';
        }
    }
    if (data[0] < bytes)
        answer[data[0]] ^= data[1];
    return bytes;
}

static void answer_watch(uint8_t choice, const uint8_t *data, size_t size)
{
    const bool has_begun = begin_watch(first_cursor);
    TORC_ASSERT(has_begun);
    struct client_watch *watch = follower->watch;
    struct watch_call *call = watch->call;
    *call = (struct watch_call){.watch = watch, .member = 1, .count = (uint8_t)watch->parts};
    call->asked = choice % 2 != 0 ? call->count : 1;
    for (uint32_t i = 0; i < watch->parts; i++) {
        call->part[i] = i;
        watch->part[i].has_gap = (choice >> (i + 1) & 1) != 0;
        watch->part[i].epoch *= !watch->part[i].has_gap;
    }
    watch->has_begun = watch->is_ready = true;
    watch->calls_fresh = watch->calls_busy = 1;
    uint8_t *made = malloc(size * 32); /* a byte makes at most 18 */
    const size_t bytes = size > 2 ? make_answer(data, size, made) : 0;
    uint8_t *answer = memcpy(malloc(bytes + (bytes == 0)), made, bytes);
    watch_answered(
        call, &(struct client_result){
                  .outcome = TORC_DONE, .value = answer, .value_bytes = (uint32_t)bytes});
    free(answer);
    free(made);
    (void)client_watch_step(watch);
    follower_stop(follower);
    const bool has_cursor = begin_watch(follower->cursor);
    TORC_ASSERT(has_cursor);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (world == NULL)
        start();
    if (size < 3)
        return 0;
    if (data[0] % 3 == 0) {
        ask_node(data[1], data + 2, size - 2);
    } else if (data[0] % 3 == 1) {
        answer_watch(data[1], data + 2, size - 2);
    } else {
        char *text = memcpy(calloc(1, size), data + 1, size - 1);
        (void)begin_watch(text);
        free(text);
    }
    free(follower->watch);
    follower->watch = NULL;
    return 0;
}
