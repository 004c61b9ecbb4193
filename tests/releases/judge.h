/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The decoders of an earlier release, as a shared object that the simulator loads. Each function
 * returns what that release would object to, or NULL.
 */
#ifndef RELEASES_JUDGE_H
#define RELEASES_JUDGE_H

#include <stddef.h>
#include <stdint.h>

struct judge_state; /* the cluster state, as that release keeps it */

struct judge {
    const char *release;
    uint16_t level; /* its highest */
    const char *(*packet)(const void *packet, size_t bytes, uint64_t cluster);
    /* Its clients must find so many buckets in the image. */
    const char *(*ring)(const uint8_t *image, size_t bytes, uint16_t buckets);
    struct judge_state *(*state_create)(uint32_t partitions, uint16_t members);
    void (*state_destroy)(struct judge_state *state);
    /* Applies a command, which must give a state with that digest. */
    const char *(*command)(
        struct judge_state *state, const void *command, size_t bytes, uint64_t digest);
    /* Replaces the state. */
    const char *(*state_image)(struct judge_state *state, const uint8_t *image, size_t bytes);
};

#define JUDGE_SYMBOL "release_judge"

#endif
