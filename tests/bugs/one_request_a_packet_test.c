/* SPDX-License-Identifier: BSD-3-Clause
 *
 * libtorc set "at most 0 requests a packet" behind the defaults, and so sent each in a packet of
 * its own.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/client/core.h"
#include "lib/client/client_host.h"
#include "tests/harness/group.h"

static void requests_share_packets(void **state)
{
    (void)state;
    const struct client_extras none = {0}, few = {.packet_requests = 3};
    struct torc_client *client;
    assert_int_equal(client_create("127.0.0.1:9", NULL, &none, &client, NULL, 0), 0);
    assert_true(client->core->config.packet_requests >= WIRE_FRAMES_BYTES / WIRE_ALIGN);
    torc_client_close(client);
    assert_int_equal(client_create("127.0.0.1:9", NULL, &few, &client, NULL, 0), 0);
    assert_int_equal(client->core->config.packet_requests, 3);
    torc_client_close(client);
}

TEST_GROUP(one_request_a_packet)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(requests_share_packets)};
    return GROUP_RUN(tests);
}
