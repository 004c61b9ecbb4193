/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A cluster that serves gets any Raft commands. Its state must stay sound, and its image must be
 * readable. Then the image is patched: what the reader accepts must be readable after it is written
 * again.
 *
 *   input     level | command | command ... | 0 | patch | patch ...
 *   command   type, count, length, the first bytes of its body; the others are 0
 *   patch     offset (2 bytes), value
 */
#include <string.h>

#include "engine/base/assert.h"
#include "engine/wire/level.h"
#include "tests/unit/engine/cluster/cluster_state_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
uint64_t XXH3_64bits_withSeed(const void *data, size_t bytes, uint64_t seed);

/* Replaces the library's, so that the digest does not stop a patched image before its records. */
uint64_t XXH3_64bits_withSeed(const void *data, size_t bytes, uint64_t seed)
{
    (void)data;
    (void)bytes;
    (void)seed;
    return 1;
}

/* Returns the number of bytes that were taken. */
static size_t apply(struct states *states, const uint8_t *data, size_t size)
{
    const struct command_head head = command_head(data[0], data[1]);
    const size_t given = data[2] < size - 3 ? data[2] : size - 3;
    if (head.bytes >= sizeof head) {
        const size_t body = head.bytes - sizeof head;
        uint8_t *command = calloc(1, head.bytes);
        memcpy(command, &head, sizeof head);
        memcpy(command + sizeof head, data + 3, given < body ? given : body);
        state_apply(&states->state, command, head.bytes, &states->result);
        TORC_ASSERT(state_sound(&states->state));
        free(command);
    }
    return 3 + given;
}

static void write_and_read(struct state *state, const uint8_t *patch, size_t patches)
{
    const size_t bytes = state_image_bytes(state);
    uint8_t *image = malloc(bytes);
    state_image_write(state, image);
    for (size_t i = 0; i < patches; i++, patch += 3)
        image[(patch[0] + 256u * patch[1]) % bytes] = patch[2];
    const bool is_read = state_image_read(state, image, bytes);
    TORC_ASSERT(is_read || patches > 0);
    free(image);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct states states;
    if (size == 0)
        return 0;
    const struct command_raise raise = {
        .head = command_head(COMMAND_LEVEL, 0), .level = data[0] % (LEVEL_MAX + 1)};
    states_begin(&states, 16, 3);
    states_go(&states, 4, 2, 3, COMMAND_LOSS_WAIT);
    (void)states_apply(&states, &raise, sizeof raise);
    size_t at = 1;
    while (size - at >= 3 && data[at] != 0)
        at += apply(&states, data + at, size - at);
    write_and_read(&states.state, NULL, 0);
    if (at < size) {
        write_and_read(&states.state, data + at + 1, (size - at - 1) / 3);
        write_and_read(&states.state, NULL, 0);
    }
    states_end(&states);
    return 0;
}
