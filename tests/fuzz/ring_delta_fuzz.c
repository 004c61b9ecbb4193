/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The reader of deltas gets a valid one with changes. The input's first byte chooses the delta, the
 * second changes its length, and each further three change one of its bytes. The outline's CRC and
 * the digest are then made right. A ring that it accepts must pass all checks of a whole image.
 */
#include <isa-l/crc.h>

#include "engine/ring/delta.h"
#include "tests/harness/ring_changes.h"

#define RINGS   16u
#define BYTES   (1u << 16)
#define OUTLINE offsetof(struct ring_delta_head, outline)
#define COVERED offsetof(struct ring_image_head, version) /* by the CRC, from here on */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct ring *ring[RINGS];
static _Alignas(64) uint8_t memory[BYTES];
static uint8_t scratch[BYTES];

static void make_rings(void)
{
    static struct ring_changes changes;
    changes_begin(&changes, 4, 1);
    for (uint32_t i = 0; i < RINGS; i++) {
        ring[i] = changes_ring(&changes);
        for (uint32_t step = 0; step < 4; step++)
            changes_step(&changes);
    }
}

static void read_delta(uint8_t *delta, size_t bytes, const struct ring *base)
{
    struct ring_delta_head *head = (void *)delta;
    struct ring *built = (void *)memory;
    if (head->outline.bytes >= COVERED && head->outline.bytes <= bytes - OUTLINE)
        head->outline.crc = crc32_iscsi(
            delta + OUTLINE + COVERED, (int)(head->outline.bytes - COVERED), UINT32_MAX);
    built->bytes = 0;
    (void)ring_delta_read(delta, bytes, base, memory, BYTES);
    if (built->bytes == 0)
        return;
    head->digest = ring_digest(built);
    if (ring_delta_read(delta, bytes, base, memory, BYTES) == NULL)
        return;
    ring_image_write(built, scratch);
    TORC_ASSERT(ring_image_needs(scratch, ring_image_bytes(built)) == built->bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (ring[0] == NULL)
        make_rings();
    if (size < 2)
        return 0;
    const struct ring *base = ring[data[0] % RINGS], *next = ring[data[0] / RINGS];
    const size_t written = ring_delta_write(next, base->epoch < next->epoch ? base->epoch : 0,
        data[1] % 2 == 0 ? RING_WITH_BUCKETS : RING_WITHOUT_BUCKETS, scratch);
    const size_t bytes = data[1] < 128 ? written : written + data[1] / 2 - 96;
    uint8_t *delta = calloc(1, bytes);
    TORC_ASSERT(delta != NULL);
    memcpy(delta, scratch, bytes < written ? bytes : written);
    for (size_t i = 2; i + 3 <= size; i += 3)
        delta[bytes - 1 - (data[i] + 256u * data[i + 1]) % bytes] = data[i + 2];
    read_delta(delta, bytes, base);
    free(delta);
    return 0;
}
