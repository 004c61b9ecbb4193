/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Workers on real threads pass packets to each other. Each goes on to the next round only when it
 * has all packets of this one. So no later packet can make up for a doorbell or a wake-up that was
 * lost: the test would hang.
 */
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "drivers/host/network/steer.h"
#include "engine/base/prng.h"
#include "engine/wire/wire.h"
#include "tests/harness/memory_fixture.h"

#define THREADS 4u
#define ROUNDS  2000u
#define PACKETS 3u /* from each thread to each other one, in a round */
#define SLOTS   8u /* enough for two rounds */

/* The threads have the numbers 0, 21, 42 and 63, and so use both ends of a doorbell. */
#define STRIDE ((TORC_WORKERS_MAX - 1) / (THREADS - 1))

struct player {
    struct steer *steer;
    unsigned worker;
    struct prng prng;
    uint64_t received[THREADS]; /* by sender */
    uint32_t faults;
    pthread_t thread;
};

static void send_to_all(struct player *player, uint64_t number)
{
    struct wire_packet packet[THREADS];
    struct torc_rx rx[THREADS];
    for (unsigned i = 0; i < THREADS; i++) {
        packet[i] = (struct wire_packet){.magic = WIRE_MAGIC,
            .version = WIRE_VERSION,
            .type = WIRE_DATA,
            .sender_worker = (uint16_t)player->worker,
            .receiver_worker = (uint16_t)(i * STRIDE),
            .number = number};
        rx[i] = (struct torc_rx){.data = (const uint8_t *)&packet[i], .bytes = sizeof packet[i]};
    }
    player->received[player->worker / STRIDE] +=
        steer_pass(player->steer, player->worker, rx, THREADS);
}

/* Takes a few packets, often fewer than there are. Sleeps if there is none. */
static void receive_some(struct player *player)
{
    struct steer *steer = player->steer;
    struct torc_rx rx[2 * PACKETS];
    const uint32_t count =
        steer_take(steer, player->worker, rx, 1 + prng_below(&player->prng, 2 * PACKETS));
    for (uint32_t i = 0; i < count; i++) {
        const struct wire_packet *packet = (const struct wire_packet *)rx[i].data;
        player->faults += packet->receiver_worker != player->worker;
        player->faults += packet->number != player->received[packet->sender_worker / STRIDE]++;
    }
    steer_release(steer, player->worker);
    if (count == 0 && steer_may_sleep(steer, player->worker)) {
        eventfd_t wakes;
        (void)eventfd_read(steer->wake_fd[player->worker], &wakes);
        steer_awake(steer, player->worker);
    }
}

static void *play(void *context)
{
    struct player *player = context;
    for (uint64_t sent = 0; sent < (uint64_t)ROUNDS * PACKETS;) {
        for (unsigned i = 0; i < PACKETS; i++)
            send_to_all(player, sent++);
        for (unsigned from = 0; from < THREADS; from++)
            while (player->received[from] < sent)
                receive_some(player);
    }
    return NULL;
}

static void each_packet_is_noticed_once_and_in_order(void **state)
{
    (void)state;
    static struct player player[THREADS];
    int wake_fd[TORC_WORKERS_MAX];
    struct steer steer = {.wake_fd = wake_fd};
    struct arena counting = memory_counting();
    steer_init(&steer, &counting, TORC_WORKERS_MAX, TORC_WORKERS_MAX, SLOTS, 64);
    struct arena arena = memory_counted(counting);
    steer_init(&steer, &arena, TORC_WORKERS_MAX, TORC_WORKERS_MAX, SLOTS, 64);
    for (unsigned i = 0; i < THREADS; i++) {
        player[i] = (struct player){.steer = &steer, .worker = i * STRIDE, .prng = {i + 1}};
        wake_fd[player[i].worker] = eventfd(0, EFD_CLOEXEC);
        assert_true(wake_fd[player[i].worker] >= 0);
    }
    for (unsigned i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&player[i].thread, NULL, play, &player[i]), 0);
    for (unsigned i = 0; i < THREADS; i++)
        assert_int_equal(pthread_join(player[i].thread, NULL), 0);
    for (unsigned i = 0; i < THREADS; i++) {
        assert_int_equal(player[i].faults, 0);
        close(wake_fd[player[i].worker]);
    }
    struct torc_net_stats stats = {0};
    steer_stats(&steer, &stats);
    assert_int_equal(stats.rx_steered, THREADS * (THREADS - 1) * ROUNDS * PACKETS);
    free(arena.base);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_packet_is_noticed_once_and_in_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
