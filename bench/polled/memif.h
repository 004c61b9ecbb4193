/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The rig's network for DPDK, which stands in for cards, cables and a switch.
 *
 * A memif link is a pair of rings in shared memory. It joins only two processes, but a node has one
 * port for all its peers. So each process opens a mesh of torc's DPDK driver, with a port for every
 * end, and has a memif link to every other process. Its own ends use their ports as they would use
 * a card. Frames that arrive at the port of another process's end are copied over the link, and
 * that process puts them into its own mesh.
 *
 * The relay shows what these links cost by themselves. Its frame makes the four trips of a put on
 * the chain 1 > 2 > 3, with the lengths of that put's frames. Each process sends it on in the
 * buffer in which it came, so neither the mesh nor any other code of torc takes part.
 *
 * It needs neither root nor hugepages. It stays open until the process ends.
 */
#ifndef POLLED_MEMIF_H
#define POLLED_MEMIF_H

#include <pthread.h>

#include <torc/driver.h>

#include "bench/polled/layout.h"

struct rte_ring;

struct memif {
    const struct layout *layout;
    unsigned process;
    struct torc_net *net[ENDS];   /* by end */
    struct rte_ring *queue[ENDS]; /* by end: the frames that have arrived at its port */
    uint16_t link[ENDS];          /* by process: the DPDK port that leads there */
    bool awaits_relay;            /* the frame of memif_relay has not returned yet */
};

struct torc_addr memif_address(unsigned end);

/* Starts DPDK, and returns once all links are up. All processes call it, and meet at `barrier`.
 * `run` keeps their links apart from those of other rigs. */
void memif_open(struct memif *memif, const struct layout *layout, unsigned process, uint64_t run,
    pthread_barrier_t *barrier);

/* Passes the frames that other processes have sent to the ports of this one's ends, and sends the
 * relay's frame on. Returns true if there were any. */
bool memif_receive(struct memif *memif);

/* True if frames wait at the port of an end. */
bool memif_has_frames(const struct memif *memif, unsigned end);

/* Passes the frames that this process's ends have sent to the other processes. */
void memif_send(const struct memif *memif);

/* Starts a frame on its way around the relay. Call it in the client's process. */
void memif_relay(struct memif *memif);

#endif
