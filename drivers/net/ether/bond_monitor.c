/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/ether/bond_monitor.h"

#include <stdatomic.h>

#define CHECK_ROUNDS    2u
#define SURVEY_ROUNDS   3u
/* Checks between two surveys: usually, and while a neighbour is new or nobody answers. */
#define CHECKS_AT_REST  50u
#define CHECKS_IN_DOUBT 5u

/* ---- neighbours ---- */

/* Returns the neighbour's bit, or 0. */
static uint32_t find(const struct bond_monitor *monitor, uint32_t ip)
{
    for (unsigned i = 0; i < BOND_NEIGHBOURS && ip != 0; i++)
        if (monitor->ip[i] == ip)
            return 1u << i;
    return 0;
}

static uint32_t find_or_add(struct bond_monitor *monitor, uint32_t ip)
{
    uint32_t bit = find(monitor, ip);
    for (unsigned i = 0; i < BOND_NEIGHBOURS && bit == 0 && ip != 0; i++) {
        uint32_t there = monitor->ip[i];
        if (there == 0 && atomic_compare_exchange_strong(&monitor->ip[i], &there, ip))
            there = ip;
        if (there == ip)
            bit = 1u << i;
    }
    return bit;
}

static uint32_t known(const struct bond_monitor *monitor)
{
    uint32_t all = 0;
    for (unsigned i = 0; i < BOND_NEIGHBOURS; i++)
        all |= (uint32_t)(monitor->ip[i] != 0) << i;
    return all;
}

/* Returns those that answered the last survey through any port. */
static uint32_t answering(const struct bond_monitor *monitor)
{
    uint32_t all = 0;
    for (unsigned port = 0; port < BOND_PORTS; port++)
        all |= monitor->surveyed[port].reached;
    return all;
}

void bond_monitor_set_gateway(struct bond_monitor *monitor, uint32_t ip)
{
    monitor->gateway = find_or_add(monitor, ip);
}

void bond_monitor_add_peer(struct bond_monitor *monitor, uint32_t ip)
{
    if ((unsigned)__builtin_popcount(monitor->peers) < BOND_PEERS)
        monitor->peers |= find_or_add(monitor, ip);
}

void bond_monitor_wanted(struct bond_monitor *monitor, uint32_t ip)
{
    (void)find_or_add(monitor, ip);
}

void bond_monitor_heard(struct bond_monitor *monitor, uint32_t ip)
{
    const uint32_t bit = find_or_add(monitor, ip);
    if ((monitor->alive & bit) != bit) /* workers share this cache line */
        monitor->alive |= bit;
}

void bond_monitor_answered(
    struct bond_monitor *monitor, unsigned port, uint32_t ip, bool is_from_spare)
{
    const uint32_t bit = find(monitor, ip);
    monitor->reached[port] |= bit;
    if (!is_from_spare)
        monitor->serving[port] |= bit;
}

/* ---- the verdict ---- */

/* The gateway counts most, since all nodes judge it alike, and any number of clients may be behind
 * it. If each port reaches some other neighbour that the second does not, neither reaches more. */
static bool reaches_more(const struct bond_monitor *monitor, unsigned port, unsigned other)
{
    const uint32_t gained = monitor->surveyed[port].reached & ~monitor->surveyed[other].reached;
    const uint32_t lost = monitor->surveyed[other].reached & ~monitor->surveyed[port].reached;
    return (gained & monitor->gateway) != 0 || (gained != 0 && lost == 0);
}

static uint32_t lowest_ip(const struct bond_monitor *monitor, uint32_t neighbours)
{
    uint32_t lowest = UINT32_MAX;
    for (; neighbours != 0; neighbours &= neighbours - 1) {
        const uint32_t ip = monitor->ip[__builtin_ctz(neighbours)];
        lowest = ip < lowest ? ip : lowest;
    }
    return lowest;
}

/*
 * When two switches have lost each other, nodes may be active on both. They gather where most of
 * them are. In a tie the lowest address wins, or the two halves would swap places for ever. A
 * client has no peers, and goes where most of its neighbours are.
 */
static bool has_more_company(const struct bond_monitor *monitor, unsigned port, unsigned other)
{
    const uint32_t counted = monitor->peers != 0 ? monitor->peers : UINT32_MAX;
    const uint32_t there = monitor->surveyed[port].serving & counted;
    const uint32_t here = monitor->surveyed[other].serving & counted;
    const int self = other == monitor->active && monitor->peers != 0;
    const int lead = __builtin_popcount(there) - __builtin_popcount(here) - self;
    if (lead != 0)
        return lead > 0;
    const uint32_t lowest = lowest_ip(monitor, there & ~here);
    return lowest < lowest_ip(monitor, here & ~there) && (self == 0 || lowest < monitor->own_ip);
}

static struct bond_verdict judge(const struct bond_monitor *monitor)
{
    struct bond_verdict verdict = {.port = monitor->active};
    for (unsigned port = 0; port < BOND_PORTS; port++)
        for (unsigned other = 0; other < BOND_PORTS; other++)
            verdict.cut_off |= (uint32_t)reaches_more(monitor, other, port) << port;
    for (unsigned port = 0; port < BOND_PORTS; port++) {
        const bool must_leave = (verdict.cut_off >> verdict.port & 1) != 0;
        if ((verdict.cut_off >> port & 1) == 0 &&
            (must_leave || has_more_company(monitor, port, verdict.port)))
            verdict.port = port;
    }
    return verdict;
}

/* ---- checks and surveys ---- */

static void begin_asking(struct bond_monitor *monitor, uint32_t neighbours)
{
    monitor->asked = neighbours;
    monitor->rounds = 0;
    for (unsigned port = 0; port < BOND_PORTS; port++)
        monitor->reached[port] = monitor->serving[port] = 0;
}

static void begin_survey(struct bond_monitor *monitor)
{
    monitor->phase = BOND_SURVEYS;
    monitor->checks = 0;
    begin_asking(monitor, known(monitor));
}

/* Only the gateway or a client can show that a switch has lost its uplink, so every second check
 * goes to one of them. */
static void begin_check(struct bond_monitor *monitor)
{
    const unsigned turn = monitor->checks++ % 2;
    uint32_t among = answering(monitor);
    if (turn == 0 && (among & monitor->gateway) != 0)
        among = monitor->gateway;
    else if (turn == 0 && (among & ~monitor->peers) != 0)
        among &= ~monitor->peers;
    unsigned *cursor = &monitor->cursor[turn];
    do
        *cursor = (*cursor + 1) % BOND_NEIGHBOURS;
    while (among != 0 && (among >> *cursor & 1) == 0);
    monitor->phase = BOND_CHECKS;
    begin_asking(monitor, among & 1u << *cursor);
}

static void end_check(struct bond_monitor *monitor)
{
    uint32_t changed = 0;
    for (unsigned port = 0; port < BOND_PORTS; port++)
        changed |= (monitor->reached[port] ^ monitor->surveyed[port].reached) |
                   (monitor->serving[port] ^ monitor->surveyed[port].serving);
    const bool is_in_doubt = answering(monitor) == 0 || monitor->alive != answering(monitor);
    if ((changed & monitor->asked) != 0 ||
        monitor->checks >= (is_in_doubt ? CHECKS_IN_DOUBT : CHECKS_AT_REST))
        begin_survey(monitor);
    else
        begin_check(monitor);
}

static void end_survey(struct bond_monitor *monitor)
{
    for (unsigned port = 0; port < BOND_PORTS; port++)
        monitor->surveyed[port] =
            (struct bond_answers){.reached = monitor->reached[port] & monitor->asked,
                .serving = monitor->serving[port] & monitor->asked};
    const uint32_t silent = monitor->asked & ~answering(monitor);
    monitor->alive &= ~silent & known(monitor);
    monitor->alive |= answering(monitor);
    for (uint32_t gone = silent & ~monitor->gateway & ~monitor->peers; gone != 0; gone &= gone - 1)
        monitor->ip[__builtin_ctz(gone)] = 0;

    /* A neighbour that starts or stops during a survey may answer through one port only. */
    const struct bond_verdict before = monitor->found;
    monitor->found = judge(monitor);
    if (monitor->found.port == before.port && monitor->found.cut_off == before.cut_off) {
        monitor->verdict = monitor->found;
        begin_check(monitor);
    } else {
        begin_survey(monitor);
    }
}

void bond_monitor_round(struct bond_monitor *monitor, unsigned active, uint32_t ask[BOND_PORTS])
{
    monitor->rounds++;
    if (monitor->phase == BOND_STARTS || active != monitor->active) {
        monitor->active = monitor->verdict.port = monitor->found.port = active;
        begin_survey(monitor);
    } else if (monitor->phase == BOND_SURVEYS && monitor->rounds == SURVEY_ROUNDS) {
        end_survey(monitor);
    } else if (monitor->phase == BOND_CHECKS && monitor->rounds == CHECK_ROUNDS) {
        end_check(monitor);
    }
    const bool asks = monitor->phase == BOND_SURVEYS || monitor->rounds == 0;
    for (unsigned port = 0; port < BOND_PORTS; port++)
        ask[port] = asks ? monitor->asked & ~monitor->serving[port] : 0;
}
