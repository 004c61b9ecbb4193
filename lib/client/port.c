/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Ports for clients: opens the driver that a program has chosen, and lends its queues.
 */
#include "lib/client/port.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "drivers/net/dpdk/dpdk_load.h"
#include "drivers/net/xdp/xdp.h"
#include "drivers/os.h"

#define PREFIX_DEFAULT 24u
#define DPDK_UDP_PORT  7499u /* the first one; the address is the port's alone */

/* One queue of the port, as a driver of its own. */
struct port_queue {
    struct torc_net net; /* first: the driver's object */
    struct torc_port *port;
    unsigned number;
    atomic_bool is_lent;
    /* A driver hands out buffers until they are sent. So those that a client has left unused go to
     * the next one. */
    struct torc_tx *borrowed; /* the client's array; NULL: it has asked for none yet */
    struct torc_tx kept[TORC_TX_BURST];
};

struct torc_port {
    struct torc_net *net;           /* NULL: sockets */
    const struct dpdk_client *dpdk; /* NULL: another driver */
    struct dpdk_client_port *card;  /* with that one */
    pid_t process;
    char text[320];
    struct port_queue queue[];
};

/* ---- a queue as a driver ---- */

static struct port_queue *queue_of(struct torc_net *net)
{
    return (struct port_queue *)net;
}

static uint32_t queue_receive(
    struct torc_net *net, unsigned zero, struct torc_rx *rx, uint32_t max, uint64_t now_ns)
{
    (void)zero;
    const struct torc_port *port = queue_of(net)->port;
    if (port->dpdk != NULL)
        port->dpdk->enter();
    return port->net->ops->receive(port->net, queue_of(net)->number, rx, max, now_ns);
}

static void queue_release(struct torc_net *net, unsigned zero)
{
    (void)zero;
    struct torc_net *all = queue_of(net)->port->net;
    all->ops->release(all, queue_of(net)->number);
}

static uint32_t queue_buffers(struct torc_net *net, unsigned zero, struct torc_tx *tx, uint32_t max)
{
    (void)zero;
    struct port_queue *queue = queue_of(net);
    if (queue->borrowed == NULL)
        queue->borrowed = memcpy(tx, queue->kept, sizeof queue->kept);
    return queue->port->net->ops->buffers(queue->port->net, queue->number, tx, max);
}

static void queue_send(
    struct torc_net *net, unsigned zero, struct torc_tx *tx, uint32_t count, uint64_t now_ns)
{
    (void)zero;
    struct torc_net *all = queue_of(net)->port->net;
    all->ops->send(all, queue_of(net)->number, tx, count, now_ns);
}

static void queue_wait(struct torc_net *net, unsigned zero, uint64_t timeout_ns)
{
    (void)zero;
    struct torc_net *all = queue_of(net)->port->net;
    all->ops->wait(all, queue_of(net)->number, timeout_ns);
}

static void queue_close(struct torc_net *net)
{
    struct port_queue *queue = queue_of(net);
    if (queue->borrowed != NULL)
        memcpy(queue->kept, queue->borrowed, sizeof queue->kept);
    queue->borrowed = NULL;
    queue->is_lent = false;
}

/* The counters are those of the whole port, which only one thread at a time may read. */
static void queue_stats(struct torc_net *net, struct torc_net_stats *stats)
{
    static pthread_mutex_t turn = PTHREAD_MUTEX_INITIALIZER;
    struct torc_net *all = queue_of(net)->port->net;
    if (pthread_mutex_trylock(&turn) != 0)
        return;
    all->ops->stats(all, stats);
    pthread_mutex_unlock(&turn);
}

/* A client does not ask for the link. */
static const struct torc_net_ops queue_ops = {
    .name = "port",
    .receive = queue_receive,
    .release = queue_release,
    .buffers = queue_buffers,
    .send = queue_send,
    .wait = queue_wait,
    .stats = queue_stats,
    .close = queue_close,
};

bool port_has_queues(const struct torc_port *port)
{
    return port != NULL && port->net != NULL && port->process == getpid();
}

int port_lend(
    struct torc_port *port, struct torc_net **net, int *descriptor, char *error, size_t error_bytes)
{
    for (unsigned i = 0; i < port->net->queues; i++) {
        if (atomic_exchange(&port->queue[i].is_lent, true))
            continue;
        *descriptor = port->dpdk != NULL ? -1 : torc_xdp_descriptor(port->net, i);
        *net = &port->queue[i].net;
        return 0;
    }
    return FAIL_WITH(-TORC_EINUSE, error, error_bytes,
        "the port has all of its %u clients; close one, or open the port for more",
        port->net->queues);
}

uint32_t port_too_long(struct torc_net *net, struct torc_addr *to)
{
    const struct port_queue *queue = queue_of(net);
    return queue->port->dpdk == NULL ? torc_xdp_too_long(queue->port->net, queue->number, to) : 0;
}

/* ---- opening ---- */

/* Reads "10.0.0.9", or with `prefix` also "10.0.0.9/24". */
static bool read_address(const char *text, uint32_t *ip, uint8_t *prefix)
{
    char digits[INET_ADDRSTRLEN], *end = NULL;
    struct in_addr in;
    const size_t length = strcspn(text, "/");
    if (length >= sizeof digits)
        return false;
    snprintf(digits, sizeof digits, "%.*s", (int)length, text);
    if (inet_pton(AF_INET, digits, &in) != 1)
        return false;
    *ip = ntohl(in.s_addr);
    if (text[length] == 0 || prefix == NULL)
        return text[length] == 0;
    const unsigned long bits = strtoul(text + length + 1, &end, 10);
    *prefix = (uint8_t)bits;
    return *end == 0 && bits >= 1 && bits <= 32;
}

/* Returns the first IPv4 address of an interface, or `wanted` if it has that; else 0. */
static uint32_t address_of(const char *name, uint32_t wanted)
{
    struct ifaddrs *list = NULL;
    const unsigned index = if_nametoindex(name); /* an interface may have several names */
    uint32_t found = 0;
    if (index == 0 || getifaddrs(&list) != 0)
        return 0;
    for (const struct ifaddrs *i = list; i != NULL && found == 0; i = i->ifa_next) {
        const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)i->ifa_addr;
        if (in != NULL && in->sin_family == AF_INET && if_nametoindex(i->ifa_name) == index &&
            (wanted == 0 || wanted == ntohl(in->sin_addr.s_addr)))
            found = ntohl(in->sin_addr.s_addr);
    }
    freeifaddrs(list);
    return found;
}

static bool has_options_of_dpdk(const struct torc_port_options *options)
{
    return options->gateway != NULL || options->vlan != 0 || options->hugepages;
}

static int open_xdp(struct torc_port *port, const struct torc_port_options *options,
    const struct torc_dpdk_config *where, char *error, size_t error_bytes)
{
    struct torc_xdp_config config = {.address.ip = where->ip, .ports = where->ports};
    char how[160];
    if (has_options_of_dpdk(options))
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "xdp: takes its routes and its VLAN from the kernel; leave out gateway, vlan and "
            "hugepages");
    if (options->device == NULL && options->address == NULL)
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "xdp: needs a device, such as eth1, or the address of one");
    if (options->device != NULL)
        config.address.ip = address_of(options->device, where->ip);
    if (config.address.ip == 0)
        return FAIL_WITH(-TORC_ENODEV, error, error_bytes,
            "xdp: there is no interface %.32s with %s IPv4 address; \"ip address\" lists them",
            options->device != NULL ? options->device : "", where->ip != 0 ? "that" : "an");
    const int result = torc_xdp_open(&config, &port->net, error, error_bytes);
    if (result != 0)
        return result;
    torc_xdp_describe(port->net, how, sizeof how);
    snprintf(port->text, sizeof port->text, "xdp: %s", how);
    return 0;
}

static int open_dpdk(struct torc_port *port, const struct torc_port_options *options,
    const struct torc_dpdk_config *config, char *error, size_t error_bytes)
{
    if (options->device == NULL || options->address == NULL)
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "dpdk: needs a device, such as 0000:03:00.0, and an address that nothing else has, "
            "such "
            "as 10.0.0.9/24");
    if (config->ports > 1)
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "dpdk: a port has one client; give each client a device, such as a virtual function, "
            "or use the driver xdp");
    port->dpdk = dpdk_client_load(error, error_bytes);
    if (port->dpdk == NULL)
        return -TORC_ENODEV;
    snprintf(port->text, sizeof port->text, "dpdk: %s", options->device);
    return port->dpdk->open(
        config, options->hugepages, &port->card, &port->net, error, error_bytes);
}

static int open_driver(struct torc_port *port, const struct torc_port_options *options, char *error,
    size_t error_bytes)
{
    const char *driver = options->driver != NULL ? options->driver : "socket";
    struct torc_dpdk_config config = {.device = options->device,
        .prefix = PREFIX_DEFAULT,
        .vlan = options->vlan,
        .base_port = DPDK_UDP_PORT,
        .ports = options->clients != 0 ? (uint16_t)options->clients : 1};
    if (options->address != NULL && !read_address(options->address, &config.ip, &config.prefix))
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "the port's address must be an IPv4 address, such as 10.0.0.9 or 10.0.0.9/24");
    if (options->gateway != NULL && !read_address(options->gateway, &config.gateway, NULL))
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "the port's gateway must be an IPv4 address, such as 10.0.0.254");
    if (strcmp(driver, "xdp") == 0)
        return open_xdp(port, options, &config, error, error_bytes);
    if (strcmp(driver, "dpdk") == 0)
        return open_dpdk(port, options, &config, error, error_bytes);
    if (strcmp(driver, "socket") != 0)
        return FAIL_WITH(
            -TORC_EINVAL, error, error_bytes, "the port's driver must be socket, xdp or dpdk");
    if (options->device != NULL || options->address != NULL || has_options_of_dpdk(options))
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes,
            "the driver socket uses the system's interfaces and routes; leave out device, address "
            "and gateway, or choose xdp or dpdk");
    snprintf(port->text, sizeof port->text, "socket");
    return 0;
}

int torc_port_open(const struct torc_port_options *options, struct torc_port **out, char *error,
    size_t error_bytes)
{
    static const struct torc_port_options defaults;
    if (error == NULL)
        error_bytes = 0; /* then snprintf writes nothing */
    if (options == NULL)
        options = &defaults;
    if (out != NULL)
        *out = NULL;
    if (out == NULL || options->clients > TORC_PORT_CLIENTS_MAX)
        return FAIL_WITH(-TORC_EINVAL, error, error_bytes, "a port has at most %u clients",
            TORC_PORT_CLIENTS_MAX);
    const size_t queues = options->clients != 0 ? options->clients : 1;
    struct torc_port *port = calloc(1, sizeof *port + queues * sizeof port->queue[0]);
    if (port == NULL)
        return FAIL_WITH(-TORC_ENOMEM, error, error_bytes, "not enough memory for a port");
    const int result = open_driver(port, options, error, error_bytes);
    if (result != 0) {
        free(port);
        return result;
    }
    port->process = getpid();
    for (unsigned i = 0; port->net != NULL && i < queues; i++) {
        port->queue[i].net = (struct torc_net){.ops = &queue_ops,
            .queues = 1,
            .packet_bytes = port->net->packet_bytes,
            .steers = true};
        port->queue[i].port = port;
        port->queue[i].number = i;
    }
    *out = port;
    return 0;
}

void torc_port_close(struct torc_port *port)
{
    if (port == NULL || port->process != getpid())
        return;
    if (port->dpdk != NULL)
        port->dpdk->close(port->card);
    else if (port->net != NULL)
        port->net->ops->close(port->net);
    free(port);
}

const char *torc_port_text(const struct torc_port *port)
{
    return port != NULL ? port->text : "socket";
}
