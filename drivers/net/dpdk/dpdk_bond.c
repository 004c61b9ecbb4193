/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Changes the active port of a bond, and reports its ports.
 *
 * DPDK's bond reacts to a lost carrier in EAL's thread, and its functions take no lock against
 * that. So torc makes its own changes in an alarm, which runs in the same thread.
 */
#include "drivers/net/dpdk/dpdk_bond.h"

#include <dlfcn.h>
#include <stdatomic.h>

#include <rte_alarm.h>
#include <rte_eth_bond.h>

/* Only a program that uses a bond needs to have its driver. */
#pragma weak rte_eth_bond_primary_get
#pragma weak rte_eth_bond_primary_set
#pragma weak rte_eth_bond_mac_address_set

/* ---- EAL's thread ---- */

/* Returns false if the card keeps another address. */
static bool give_mac(struct dpdk_bond_port *port, uint64_t mac)
{
    struct rte_ether_addr address;
    if (dpdk_port_mac(port->id) == mac)
        return true;
    if (port->refused_mac == mac)
        return false;
    frame_store_mac(address.addr_bytes, mac);
    port->refused_mac = rte_eth_dev_default_mac_addr_set(port->id, &address) == 0 ? 0 : mac;
    return port->refused_mac == 0;
}

/*
 * A card receives only what is sent to its MAC address. DPDK moves the bond's address when a
 * carrier is lost, but neither in rte_eth_bond_primary_set, nor when a preferred port returns.
 *
 * The bond's address is usually that of its first card. If that card used it for probes while it is
 * spare, the switches would send it all traffic. So it borrows the address of the active card.
 */
static void place_macs(const struct dpdk_net *net, unsigned active)
{
    struct dpdk_bond *bond = net->bond;
    bond->port[active].spare_mac = 0;
    (void)give_mac(&bond->port[active], net->self.mac);
    for (unsigned i = 0; i < net->device.members; i++) {
        struct dpdk_bond_port *port = &bond->port[i];
        const uint64_t mac =
            port->own_mac != net->self.mac ? port->own_mac : bond->port[active].own_mac;
        if (i != active)
            port->spare_mac = mac != net->self.mac && give_mac(port, mac) ? mac : 0;
    }
}

static unsigned active_port(const struct dpdk_net *net)
{
    const int id = net->bond->primary_get(net->port);
    for (unsigned i = 0; i < net->device.members; i++)
        if (net->bond->port[i].id == id)
            return i;
    return 0;
}

static void activate(const struct dpdk_net *net, unsigned port)
{
    struct dpdk_bond *bond = net->bond;
    struct rte_ether_addr mac;
    frame_store_mac(mac.addr_bytes, net->self.mac);
    (void)bond->primary_set(net->port, bond->port[port].id);
    /* Otherwise the bond would take the address of its new primary port after a reset. */
    (void)bond->mac_address_set(net->port, &mac);
    bond->has_chosen = true;
}

static void tick(void *context)
{
    struct dpdk_net *net = context;
    struct dpdk_bond *bond = net->bond;
    const unsigned wanted = atomic_exchange(&bond->wanted, 0);
    if (wanted != 0 && wanted - 1 != active_port(net))
        activate(net, wanted - 1);
    const unsigned active = active_port(net);
    place_macs(net, active);
    if (active != bond->active) {
        /* DPDK would return to torc's last choice as soon as that has a carrier again, although a
         * switch that boots does not forward yet. */
        if (bond->has_chosen)
            (void)bond->primary_set(net->port, bond->port[active].id);
        for (unsigned i = 0; i < net->device.members; i++)
            bond->port[i].refused_mac = 0;
        bond->active = active;
        bond->failovers++;
        dpdk_link_announce(net);
        DPDK_SAY("%s: the bond now uses its port %s", net->device.name, net->device.member[active]);
    }
    (void)rte_eal_alarm_set(DPDK_BOND_TICK_NS / 1000, tick, net);
}

/* ---- start and stop ---- */

/* Unless the program links the bond's driver, EAL has loaded it, and keeps its names private. The
 * port's receive function tells which file that is. */
static bool find_functions(const struct dpdk_net *net)
{
    struct dpdk_bond *bond = net->bond;
    Dl_info file;
    bond->primary_get = rte_eth_bond_primary_get;
    bond->primary_set = rte_eth_bond_primary_set;
    bond->mac_address_set = rte_eth_bond_mac_address_set;
    if (bond->primary_get == NULL &&
        dladdr((void *)(uintptr_t)rte_eth_fp_ops[net->port].rx_pkt_burst, &file) != 0) {
        void *driver = dlopen(file.dli_fname, RTLD_NOW | RTLD_NOLOAD);
        if (driver == NULL)
            return false;
        bond->primary_get = dlsym(driver, "rte_eth_bond_primary_get");
        bond->primary_set = dlsym(driver, "rte_eth_bond_primary_set");
        bond->mac_address_set = dlsym(driver, "rte_eth_bond_mac_address_set");
        (void)dlclose(driver);
    }
    return bond->primary_get != NULL && bond->primary_set != NULL && bond->mac_address_set != NULL;
}

void dpdk_bond_start(struct dpdk_net *net)
{
    struct dpdk_bond *bond = net->bond;
    if (!net->device.has_spare_ports)
        return;
    if (!net->started) {
        bond->is_probed = find_functions(net);
        bond->monitor.own_ip = net->self.ip;
        bond_monitor_set_gateway(&bond->monitor, net->self.gateway);
        for (unsigned i = 0; i < net->config.peers; i++)
            if (frame_is_neighbour(&net->self, net->config.peer[i]))
                bond_monitor_add_peer(&bond->monitor, net->config.peer[i]);
    }
    if (bond->is_probed)
        bond->active = active_port(net);
    if (!bond->is_probed || rte_eal_alarm_set(1, tick, net) != 0)
        DPDK_SAY(
            "%s: torc cannot control this bond, so it changes its port only if a carrier is lost",
            net->device.name);
}

void dpdk_bond_stop(struct dpdk_net *net)
{
    if (net->bond != NULL && net->bond->is_probed)
        (void)rte_eal_alarm_cancel(tick, net); /* waits for one that runs */
}

/* ---- the watcher ---- */

/* Returns NULL if the port works. A spare port that cannot send probes is judged by its carrier. */
static const char *fault_of(const struct dpdk_bond *bond, unsigned port)
{
    if ((bond->unplugged >> port & 1) != 0)
        return "has no carrier: check its cable and its switch";
    if ((bond->cut_off >> port & 1) != 0 &&
        (port == bond->active || bond->port[port].spare_mac != 0))
        return "has a carrier, but lacks answers that another port gets: check its switch, and "
               "the uplink and VLANs of that switch";
    return NULL;
}

void dpdk_bond_look(struct dpdk_net *net)
{
    struct dpdk_bond *bond = net->bond;
    uint32_t unplugged = 0;
    if (bond == NULL)
        return;
    for (unsigned i = 0; i < net->device.members; i++) {
        struct rte_eth_link link;
        if (rte_eth_link_get_nowait(bond->port[i].id, &link) != 0 ||
            link.link_status != RTE_ETH_LINK_UP)
            unplugged |= 1u << i;
    }
    bond->unplugged = unplugged;
    struct net_bond *facts = &net->facts.card.bond;
    *facts = (struct net_bond){.ports = net->device.members, .failovers = bond->failovers};
    for (unsigned i = 0; i < net->device.members; i++) {
        const char *fault = fault_of(bond, i);
        facts->working += fault == NULL;
        if (fault != bond->port[i].logged)
            DPDK_SAY("%s: the bond's port %s %s", net->device.name, net->device.member[i],
                fault != NULL ? fault : "works");
        bond->port[i].logged = fault;
    }
}
