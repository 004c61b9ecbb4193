/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A worker has as many links as its chains need, and those that no chain names make room for
 * others. No chain names the links of the one that is just being adopted: where predecessor and
 * successor were both new, the second took the place of the first.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/flux/flux.h"
#include "tests/harness/group.h"

static bool caught_up(struct flux *flux)
{
    return flux_caught_up(flux, 0);
}

static void show(struct flux *flux, uint32_t changed)
{
    flux_commit(flux, changed);
    flux_show_all(flux);
    flux_run(flux, 5 * FLUX_MS);
}

static void new_neighbours_have_a_link_each(void **state)
{
    (void)state;
    struct flux *flux = flux_create(&(struct flux_config){.seed = 1});
    flux->by_hand = flux->clients_stop = true;
    flux->node[2].worker->links_max = 3;
    flux_remove(flux, 0, 2);
    flux_join(flux, 0, 2);
    show(flux, 1); /* node 2 speaks to 1, 3 and 4 */
    assert_true(flux_run_until(flux, caught_up, 100 * FLUX_MS));
    flux_remove(flux, 1, 2);
    show(flux, 2);
    flux_promote(flux, 0);
    flux_remove(flux, 0, 1);
    flux_join(flux, 0, 3);
    show(flux, 1);
    const struct chain *chain = flux_chain(flux, 2, 0);
    assert_int_not_equal(chain->link[CHAIN_UP], chain->link[CHAIN_DOWN]);
    assert_true(flux_run_until(flux, caught_up, 100 * FLUX_MS));
    flux_destroy(flux);
}

TEST_GROUP(link_taken_twice)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(new_neighbours_have_a_link_each)};
    return GROUP_RUN(tests);
}
