/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A node restarted while a new client fetched its ring. It answered that it has none, and the
 * client asked it for the missing pieces three more times before it turned to the next seed.
 */
#include "tests/harness/client_fake.h"
#include "tests/harness/group.h"

static void the_next_seed_is_asked_at_once(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    fake->spec.partitions = fake->config.partitions_max = 1024; /* a ring of several pieces */
    fake_start(fake);
    while (fake->infos == 0)
        fake_step(fake);
    const struct torc_addr restarted = fake->info_to;
    fake->ring_status = TORC_STATUS_NOT_READY;
    fake_run(fake, 1 * MS, MS / 10);
    assert_null(client_core_ring(fake->core));
    assert_true(fake->info_to.ip != restarted.ip || fake->info_to.port != restarted.port);

    const uint32_t infos = fake->infos;
    fake_run(fake, 10 * MS, MS / 10);
    assert_int_equal(fake->infos, infos); /* that one has no ring either: no need to hurry */
    fake_free(fake);
}

/* A node that stays down sends no such answer. */
static void a_node_that_fails_between_pieces_costs_one_timeout_of_a_seed(void **state)
{
    (void)state;
    struct fake *fake = fake_new();
    fake->spec.partitions = fake->config.partitions_max = 1024;
    fake_start(fake);
    while (fake->infos == 0)
        fake_step(fake);
    for (uint32_t i = 0; i < FAKE_MEMBERS; i++)
        if (fake->member[i].address.ip == fake->info_to.ip &&
            fake->member[i].address.port == fake->info_to.port)
            fake->gone = 1u << i;
    fake_run(fake, 40 * MS, MS / 10);
    assert_null(client_core_ring(fake->core));
    fake_run(fake, 20 * MS, MS / 10);
    assert_non_null(client_core_ring(fake->core));
    fake_free(fake);
}

TEST_GROUP(ring_asked_of_the_restarted)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_next_seed_is_asked_at_once),
        cmocka_unit_test(a_node_that_fails_between_pieces_costs_one_timeout_of_a_seed)};
    return GROUP_RUN(tests);
}
