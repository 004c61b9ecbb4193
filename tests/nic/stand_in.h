/* SPDX-License-Identifier: BSD-3-Clause
 *
 * A stand-in for the drivers of cards that cannot be emulated. It replaces functions of DPDK's
 * ethdev library in the test program, and refuses, ignores or forgets what the sources of
 * DPDK 22.11 say that a driver does. Packets travel through a port of net_ring. One card exists at
 * a time.
 */
#ifndef NIC_STAND_IN_H
#define NIC_STAND_IN_H

#include <rte_ethdev.h>

#define STAND_IN_ADDRESS "0000:ee:00.0" /* its port has another name */
#define STAND_IN_QUEUES  16u

struct stand_in_model {
    const char *driver;
    uint8_t key_bytes;        /* 0: it has no RSS to configure, and hashes by a key of its own */
    uint16_t table;           /* entries; 0: a fixed table that lists the queues in turn */
    bool key_when_stopped;    /* only rte_eth_dev_rss_hash_update sets the key, on a stopped port */
    unsigned rules;           /* how many flow rules it has */
    bool rules_need_protocol; /* and cannot match an address */
    bool ignores_rules;
    unsigned interrupts;     /* it starts with interrupts on at most so many queues */
    bool holds_lone_packets; /* with interrupts that were asked for, and never armed */
    bool filters_vlans;      /* drops tagged frames of VLANs that were not asked for */
    bool refuses_vlans;
    bool strips_tags;
    bool refuses_drops; /* rx_drop_en */
    bool empties_pool;  /* of its last queue, when it starts */
    bool has_watchdog;  /* a timer that asks for a reset if the card hangs, or seems to */
    bool resets;        /* has rte_eth_dev_reset, which also changes its MAC */
};

struct stand_in {
    struct stand_in_model model;
    bool hangs;              /* receives nothing until it is reset or started again */
    unsigned failing_resets; /* the next ones fail */
    unsigned resets, starts, cleanups, timer_runs;
    bool is_mute;       /* accepts frames, and sends none */
    uint64_t counted;   /* the value of each extended statistic */
    bool is_recovering; /* any call fails the test */
    struct rte_eth_conf conf;
    uint16_t descriptors;
    unsigned dropping_queues;
    struct rte_ether_addr mac;
};

extern struct stand_in stand_in;

/* Plugs the card in. Closing the driver's port removes it. */
void stand_in_create(const struct stand_in_model *model);
void stand_in_destroy(void);

/* A frame arrives from the wire. False if the card drops it. */
bool stand_in_arrive(const uint8_t *frame, uint32_t bytes);
/* Takes the oldest frame that the card sent on a queue. Returns its length; 0: there is none. */
uint32_t stand_in_sent(unsigned queue, uint8_t frame[RTE_ETHER_MAX_LEN]);
void stand_in_raise(enum rte_eth_event_type event);
void stand_in_forget_rules(void);

#endif
