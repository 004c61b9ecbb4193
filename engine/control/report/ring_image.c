/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The ring as bytes, for clients, which fetch a long one in fragments. While a cluster changes
 * there is a new ring each millisecond, and a client must find all fragments of one. So an image
 * stays the newest one for a while, and is kept for as long again.
 */
#include "engine/base/assert.h"
#include "engine/base/mutant.h"
#include "engine/control/report/report.h"

#define IMAGE_SHORT     1024u    /* bytes that come in one piece on every path */
#define IMAGE_HOLD_NS   2000000u /* a long one stays the newest for so long, */
#define IMAGE_HOLD_PART 50000u   /* and this for each of its pieces */

static uint64_t hold_ns(const struct control_image *image)
{
    if (image->count <= IMAGE_SHORT || MUTANT(ring_pieces_overtaken))
        return 0;
    return IMAGE_HOLD_NS + (uint64_t)IMAGE_HOLD_PART * (image->count / IMAGE_SHORT);
}

static void image_write(struct control *control, struct control_image *image)
{
    const size_t count = ring_image_bytes(control->current);
    TORC_ASSERT(count <= control->image_capacity);
    ring_image_write(control->current, image->bytes);
    image->count = (uint32_t)count;
    image->generation = control->revision;
    image->made_ns = control->now_ns;
}

const struct control_image *ring_image_of(struct control *control, uint64_t generation)
{
    struct control_image *newest = &control->image[control->image_newest];
    struct control_image *other = &control->image[1 - control->image_newest];
    if (generation != 0)
        return generation == other->generation ? other : newest;
    if (control->current == NULL || newest->generation == control->revision ||
        control->now_ns - newest->made_ns < hold_ns(newest))
        return newest;
    image_write(control, other);
    control->image_newest = 1 - control->image_newest;
    return other;
}
