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

TEST_GROUP(ring_asked_of_the_restarted)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_next_seed_is_asked_at_once)};
    return GROUP_RUN(tests);
}
