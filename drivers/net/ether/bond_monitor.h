/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Decides which port of an active-backup bond should carry the traffic. A switch can hang, or lose
 * its uplink, while its links stay up. So a port counts as working only while answers come through
 * it. The monitor says whom to probe through which port, and does no I/O itself.
 *
 * Silence alone proves nothing, since the neighbour may be down. The monitor therefore compares the
 * ports: it asks the same neighbours through all of them. The spare ports of other nodes answer as
 * well, or nobody would be found behind the second switch while all nodes use the first.
 *
 * At rest, it checks one neighbour in every second round. If the answers differ from the last time,
 * it starts a survey, which asks all neighbours for three rounds. It acts once two surveys in a row
 * lead to the same verdict. A port that works is not left merely because another one has returned.
 */
#ifndef ETHER_BOND_MONITOR_H
#define ETHER_BOND_MONITOR_H

#include <stdbool.h>
#include <stdint.h>

#define BOND_ROUND_NS   50000000u
#define BOND_PORTS      8u
#define BOND_PEERS      8u  /* members of the cluster that are asked */
#define BOND_NEIGHBOURS 16u /* those, the gateway, and others that the node talks to */

/* What came through one port. A set of neighbours has a bit for each index of bond_monitor.ip. */
struct bond_answers {
    uint32_t reached; /* they have answered */
    uint32_t serving; /* they have answered from their active port */
};

struct bond_verdict {
    unsigned port;    /* the one that should be active */
    uint32_t cut_off; /* a bit for each port that reaches less than another one */
};

/* Zeroed memory is a monitor without neighbours. */
struct bond_monitor {
    /* Any thread writes these. */
    _Atomic uint32_t ip[BOND_NEIGHBOURS]; /* 0: free */
    _Atomic uint32_t alive;               /* heard from during the last survey, or since */
    _Atomic uint32_t reached[BOND_PORTS], serving[BOND_PORTS]; /* in this check or survey */

    /* The rest belongs to the thread that runs the rounds. */
    uint32_t own_ip;
    uint32_t gateway, peers; /* these neighbours are never forgotten */
    struct bond_answers surveyed[BOND_PORTS];
    struct bond_verdict verdict; /* in force */
    struct bond_verdict found;   /* by the last survey */
    enum { BOND_STARTS, BOND_CHECKS, BOND_SURVEYS } phase;
    unsigned active;
    uint32_t asked;
    unsigned rounds;    /* since the phase began */
    unsigned checks;    /* since the last survey */
    unsigned cursor[2]; /* the neighbours of the last even and odd check */
};

/* Before the first round. Peers beyond BOND_PEERS are ignored. */
void bond_monitor_set_gateway(struct bond_monitor *monitor, uint32_t ip);
void bond_monitor_add_peer(struct bond_monitor *monitor, uint32_t ip);

/* Any thread. The node sends to a neighbour, or has a packet from one. If a place is free, that
 * neighbour is probed for as long as it answers. */
void bond_monitor_wanted(struct bond_monitor *monitor, uint32_t ip);
void bond_monitor_heard(struct bond_monitor *monitor, uint32_t ip);
/* Any thread. An answer to a probe has come through `port`. */
void bond_monitor_answered(
    struct bond_monitor *monitor, unsigned port, uint32_t ip, bool is_from_spare);

/*
 * Call it every BOND_ROUND_NS or later, with the port that is active now. It updates `verdict`, and
 * sets ask[port] to the neighbours that are to be probed through that port. It counts rounds and
 * not time, so a thread that was stalled does not take its own pause for silence.
 */
void bond_monitor_round(struct bond_monitor *monitor, unsigned active, uint32_t ask[BOND_PORTS]);

#endif
