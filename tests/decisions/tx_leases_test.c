/* SPDX-License-Identifier: BSD-3-Clause
 *
 * For how long a head leaves a locking transaction to its client (rule T26). D is the head, its
 * chain has not changed for long, and the transaction has just renewed its lease.
 */
#include "engine/replication/vnode_internal.h"
#include "engine/store/tx/lists.h"
#include "tests/decisions/worker.h"

#define LEASE_MS WIRE_LEASE_MS
#define LOOK_MS  100u

static struct kv_record_facts record;

static void pass_ms(uint64_t ms)
{
    rig_pass(ms * MS);
    rig.set->time_ms += ms;
}

static void begin(void)
{
    static struct vnode_lists lists;
    rig_begin();
    rig_chain("DAB");
    MAKE(rig.set->machine, 1)->lists = &lists;
    lists.resolver = (struct resolver){
        .old_ms = RESOLVER_OLD_MS, .open_ms = RESOLVER_OPEN_MS, .first_day_ms = 1};
    MAKE(lists.resolver.vnode, 1);
    rig.chain->refuses = 0;
    resolver_note_epoch(rig.set, 0);
    pass_ms(UINT64_C(10) * LEASE_MS);
    record = (struct kv_record_facts){.state = WIRE_TX_OPEN, .since_ms = resolver_day_ms(rig.set)};
}

static struct wire_tx_name name_of(uint8_t number)
{
    struct wire_tx_name name = {0};
    *(uint8_t *)&name = number;
    return name;
}

static bool is_leased(uint8_t number)
{
    const struct wire_tx_name name = name_of(number);
    return resolver_is_leased(rig.set, 0, &name, record);
}

static void a_lease_begins_with_each_stage(void **unused)
{
    (void)unused;
    CASE(pass_ms(LEASE_MS - 1), is_leased(1));
    THEN(pass_ms(1), !is_leased(1));
    CASE(record.state = WIRE_TX_NEVER, !is_leased(1));
    CASE(record.state = WIRE_TX_COMMITTED, pass_ms(RESOLVER_OLD_MS - 1), is_leased(1));
    THEN(pass_ms(1), !is_leased(1));
}

/* ---- changes of the chain ---- */

/* The head looks at its vnode now and then for so long. */
static void look_for(uint64_t ms)
{
    resolver_note_service(rig.set, 0);
    for (uint64_t passed = 0; passed < ms; passed += LOOK_MS) {
        pass_ms(LOOK_MS);
        resolver_note_service(rig.set, 0);
    }
}

static bool change_renews(void)
{
    rig.chain->epoch++;
    return is_leased(1);
}

static void a_change_renews_a_lease_unless_the_client_has_had_its_time(void **unused)
{
    (void)unused;
    CASE(pass_ms(LEASE_MS), change_renews());
    THEN(pass_ms(LEASE_MS - 1), is_leased(1));
    THEN(pass_ms(1), !is_leased(1));
    CASE(pass_ms(LEASE_MS), rig.chains->now_ns = MS, change_renews()); /* it has just booted */
    CASE(look_for(LEASE_MS), !change_renews());
    CASE(pass_ms(LEASE_MS), look_for(LEASE_MS - LOOK_MS), change_renews());
    CASE(look_for(LEASE_MS), record.since_ms += LEASE_MS, pass_ms(LEASE_MS), change_renews());
    CASE(record.open_ms = RESOLVER_OPEN_MS, pass_ms(LEASE_MS), !change_renews());
}

static void time_counts_only_while_a_renewal_would_be_committed(void **unused)
{
    (void)unused;
    CASE(rig.chains->lease = false, look_for(LEASE_MS), change_renews());
    CASE(rig.chain->refuses = CHAIN_REFUSES_TOO_FEW, look_for(LEASE_MS), change_renews());
    CASE(rig.chain->log.last = rig.chain->committed + 1, look_for(LEASE_MS), change_renews());
}

/* ---- delays of an account's rate ---- */

static void delay(uint8_t number, uint64_t ms)
{
    const struct wire_tx_name name = name_of(number);
    resolver_met_delay(rig.set, &name, ms * MS);
}

/* Fills the table of delays. Transaction 2 has the shortest one. */
static void delay_many(void)
{
    for (uint8_t number = 1; number <= RESOLVER_DELAYED; number++)
        delay(number, number == 2 ? 400 : 800);
}

static void a_delay_prolongs_only_its_own_lease_and_not_beyond_the_limit(void **unused)
{
    (void)unused;
    CASE(delay(1, 400), pass_ms(LEASE_MS + 499), is_leased(1) && !is_leased(2));
    THEN(pass_ms(1), !is_leased(1));
    CASE(record.open_ms = RESOLVER_OPEN_MS - LEASE_MS, delay(1, 400), pass_ms(LEASE_MS),
        !is_leased(1));
    CASE(delay_many(), pass_ms(LEASE_MS), is_leased(1) && is_leased(2) && !is_leased(99));
    THEN(delay(99, 400), is_leased(1) && !is_leased(2) && is_leased(99));
}

TEST_GROUP(tx_leases)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lease_begins_with_each_stage),
        cmocka_unit_test(a_change_renews_a_lease_unless_the_client_has_had_its_time),
        cmocka_unit_test(time_counts_only_while_a_renewal_would_be_committed),
        cmocka_unit_test(a_delay_prolongs_only_its_own_lease_and_not_beyond_the_limit),
    };
    return GROUP_RUN(tests);
}
