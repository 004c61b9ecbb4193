/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The ring as bytes, for clients, which fetch a long one in fragments. While a cluster changes
 * there is a new ring each millisecond, and a client must find all fragments of one. So a node
 * keeps several images, each for a while after a client last began to fetch it. A new fetch gets
 * the current ring, since calls to a changed chain wait for it. Only if all images are still being
 * kept does it get the newest of those.
 */
#include "engine/base/assert.h"
#include "engine/control/report/report.h"

#define IMAGE_KEPT_NS     2000000u /* for a client to fetch all fragments, */
#define IMAGE_KEPT_KIB_NS 50000u   /* and this for each KiB */

static void image_write(struct control *control, struct control_image *image)
{
    const size_t count = ring_image_bytes(control->current);
    TORC_ASSERT(count <= control->image_capacity);
    ring_image_write(control->current, image->bytes);
    image->count = (uint32_t)count;
    image->generation = control->revision;
}

/* Writes the current ring over the oldest image, unless that one is still being kept. */
static void image_renew(struct control *control)
{
    const uint8_t oldest = (uint8_t)((control->image_newest + 1u) % CONTROL_IMAGES);
    if (control->current == NULL ||
        control->image[control->image_newest].generation == control->revision ||
        control->now_ns < control->image[oldest].kept_ns)
        return;
    image_write(control, &control->image[oldest]);
    control->image_newest = oldest;
}

const struct control_image *ring_image_of(
    struct control *control, uint64_t generation, uint32_t chunk_bytes)
{
    if (generation != 0) {
        for (unsigned i = 0; i < CONTROL_IMAGES; i++)
            if (control->image[i].generation == generation)
                return &control->image[i];
        /* That ring is gone. Another generation makes the client begin again. */
        return &control->image[control->image_newest];
    }
    image_renew(control);
    struct control_image *image = &control->image[control->image_newest];
    if (image->count > chunk_bytes)
        image->kept_ns =
            control->now_ns + IMAGE_KEPT_NS + (uint64_t)IMAGE_KEPT_KIB_NS * (image->count / 1024);
    return image;
}
