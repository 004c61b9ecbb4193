/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The sockets of clients, and the events that epoll reports for them.
 */
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/redis/table.h"
#include "tools/redis/server/peer.h"

/* The copy stands for that of a child process which has not finished its exec. */
static void a_freed_peer_gets_no_event(void **state)
{
    (void)state;
    struct table *table = lay();
    struct epoll_event event;
    struct peers peers;
    int ends[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    const int copy = dup(ends[0]);
    const uint64_t clients = table->door.clients;
    peers_init(&peers, &table->door, epoll_create1(0), epoll_create1(0));
    peers_admit(&peers, ends[0], NULL);

    close(ends[1]);
    assert_int_equal(epoll_wait(peers.epoll, &event, 1, 0), 1);
    peer_serve(event.data.ptr, event.events);
    peers_settle(&peers);
    assert_int_equal(table->door.clients, clients);
    assert_int_equal(epoll_wait(peers.epoll, &event, 1, 0), 0);
    assert_int_equal(epoll_wait(peers.closes, &event, 1, 0), 0);

    close(copy);
    close(peers.epoll);
    close(peers.closes);
    clear(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_freed_peer_gets_no_event)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
