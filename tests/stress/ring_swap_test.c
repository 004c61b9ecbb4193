/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Rings swapped under the eyes of real threads. A released ring is poisoned and freed, so a reader
 * that still holds it sees nonsense, AddressSanitizer a use after free, ThreadSanitizer a race.
 */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <time.h>

#include "engine/shared/shared.h"
#include "tests/harness/ring_fixture.h"

#define READERS      3u
#define RINGS_MAX    20000u
#define RINGS_MIN    10u
#define SECONDS_MAX  1.0
#define STAMP(epoch) ((epoch)*0x9e3779b97f4a7c15u | 1)
#define POISON       0xdb

static double now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec * 1e-9;
}

/* A ring whose every part follows from its epoch, so that a reader can check it. */
static struct ring *make_ring(uint64_t epoch)
{
    static struct ring_fixture fixture;
    uint16_t members = (uint16_t)(3 + epoch % 5);
    fixture_init(&fixture, 16 + (uint32_t)(epoch % 3) * 48, members, 3, 4);
    fixture.spec.epoch = epoch;
    fixture.spec.cluster = STAMP(epoch);
    struct ring *ring = fixture_build(&fixture);
    ring->revision = epoch;
    return ring;
}

static bool ring_is_whole(const struct ring *ring)
{
    uint64_t epoch = ring->epoch;
    if (ring->cluster != STAMP(epoch) || ring->revision != epoch ||
        ring->members != 3 + epoch % 5 || ring->partitions != 16 + (epoch % 3) * 48)
        return false;
    for (uint32_t i = 0; i < ring->partitions; i++) {
        const struct ring_replica *row = ring_chain(ring, i);
        if (ring->chain_epoch[i] != epoch || ring->chain_length[i] != 3 ||
            ring->owner[i] != row[0].member)
            return false;
        for (unsigned place = 0; place < 3; place++) {
            if (row[place].member >= ring->members || row[place].worker >= 4)
                return false;
        }
    }
    return true;
}

/* ---- readers at full speed ---- */

struct reader {
    struct shared_worker *side;
    unsigned long rings; /* different ones that it has seen */
    unsigned long broken;
    pthread_t thread;
};

static struct shared_worker side[READERS];
static struct shared shared = {.workers = READERS, .worker = side};
static atomic_bool stop;

/* A worker's loop. It keeps its ring for some steps after the next one is there, as a worker does
 * that has granted read leases. */
static void *reader_run(void *argument)
{
    struct reader *reader = argument;
    const struct ring *ring = NULL;
    for (unsigned step = 0; !atomic_load_explicit(&stop, memory_order_relaxed); step++) {
        const struct ring *next = ring_read(&shared.ring);
        if (ring == NULL || (next != ring && step % 3 == 0)) {
            reader->broken += next->revision != ++reader->rings;
            ring = next;
            ring_quiescent(reader->side, ring->revision);
        }
        reader->broken += !ring_is_whole(ring);
        if (step % 16 == 0)
            (void)sched_yield(); /* there are more threads than cores */
    }
    return NULL;
}

static void readers_see_whole_rings_while_old_ones_are_freed(void **state)
{
    (void)state;
    struct reader reader[READERS] = {0};
    uint64_t published = 1;
    assert_null(ring_publish(&shared.ring, make_ring(1)));
    for (unsigned i = 0; i < READERS; i++) {
        reader[i].side = &side[i];
        assert_int_equal(pthread_create(&reader[i].thread, NULL, reader_run, &reader[i]), 0);
    }
    while (!ring_grace_is_over(&shared, published))
        (void)sched_yield();
    const double end = now_s() + SECONDS_MAX;
    while (published < RINGS_MIN || (published < RINGS_MAX && now_s() < end)) {
        struct ring *old = ring_publish(&shared.ring, make_ring(++published));
        while (!ring_grace_is_over(&shared, published))
            (void)sched_yield();
        memset(old, POISON, old->bytes);
        free(old);
    }
    atomic_store(&stop, true);
    for (unsigned i = 0; i < READERS; i++) {
        assert_int_equal(pthread_join(reader[i].thread, NULL), 0);
        assert_int_equal(reader[i].broken, 0);
        assert_int_equal(reader[i].rings, published);
    }
    free(ring_publish(&shared.ring, NULL));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(readers_see_whole_rings_while_old_ones_are_freed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
