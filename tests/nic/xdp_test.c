/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The driver xdp on a veth, with the kernel as its peer; and clients' ports on it. Needs root.
 */
#include "tests/nic/xdp_world.h"

#include <linux/if_packet.h>
#include <netinet/udp.h>
#include <poll.h>
#include <sys/wait.h>

#include <torc/client.h>

#include "drivers/net/ether/frame_build.h"
#include "drivers/net/xdp/xdp_interface.h"

static void each_port_reaches_its_queue_from_all_of_the_card(void **state)
{
    (void)state;
    world_create(4);
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, PEER_PORT);
    for (enum torc_xdp_mode mode = TORC_XDP_COPY; mode <= TORC_XDP_GENERIC; mode++) {
        struct torc_xdp_config config = driver_config(3);
        config.mode = mode;
        driver_open(config);
        assert_true(world.net->steers);
        for (uint8_t queue = 0; queue < 3; queue++)
            send_from_many_ports(FIRST_PORT + queue, queue);
        for (uint8_t queue = 0; queue < 3; queue++) {
            driver_expect(queue, FLOWS, PACKET, queue);
            UNTIL(goes_directly(queue, PEER_IP, peer, 1472));
        }
        assert_int_equal(torc_xdp_kernel_packets(world.net).received, 0);
        assert_int_equal(driver_stats().rx_bytes, 3 * FLOWS * PACKET);
    }
    close(peer);
}

static void queues_before_the_first_and_fewer_queues_lose_nothing(void **state)
{
    (void)state;
    world_create(4);
    struct torc_xdp_config config = driver_config(3);
    config.queues = 2;
    config.first_queue = 2;
    driver_open(config);
    assert_false(world.net->steers);
    send_from_many_ports(FIRST_PORT + 2, 7);
    driver_expect(0, FLOWS, PACKET, 7);
    assert_in_range(torc_xdp_kernel_packets(world.net).received, 1, FLOWS - 1);
}

static bool is_taken(void)
{
    (void)driver_receive(0, PACKET, 1);
    (void)driver_receive(1, PACKET, 1);
    return driver_stats().rx_packets + driver_stats().rx_malformed > 0;
}

static void all_else_is_left_to_the_kernel(void **state)
{
    (void)state;
    uint8_t data[PACKET];
    world_create(1);
    run(OURS, "ip address add 10.77.0.2/24 dev e0");
    driver_open(driver_config(2));
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, 0);
    const struct torc_addr others[] = {
        {OUR_IP, FIRST_PORT - 1}, {OUR_IP, FIRST_PORT + 2}, {OUR_IP + 1, FIRST_PORT}};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        const int other = kernel_socket(OURS, SOCK_DGRAM, others[i].ip, others[i].port);
        kernel_send(peer, others[i].ip, others[i].port, PACKET, 1);
        UNTIL(recv(other, data, sizeof data, MSG_DONTWAIT) == PACKET || is_taken());
        assert_false(is_taken());
        close(other);
    }
    const struct sockaddr_in same = inet_of(OUR_IP, FIRST_PORT);
    const int server = kernel_socket(OURS, SOCK_STREAM, OUR_IP, FIRST_PORT);
    const int client = kernel_socket(PEER, SOCK_STREAM, PEER_IP, 0);
    assert_int_equal(listen(server, 1), 0);
    assert_int_equal(connect(client, (const struct sockaddr *)&same, sizeof same), 0);
    close(client);
    close(server);
    close(peer);
}

static void what_the_program_cannot_take_comes_through_the_kernel(void **state)
{
    (void)state;
    world_create(1);
    struct torc_xdp_config config = driver_config(1);
    config.mode = TORC_XDP_GENERIC; /* so the veth leaves trains whole */
    driver_open(config);
    const int local = kernel_socket(OURS, SOCK_DGRAM, OUR_IP, PEER_PORT);
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, 0);
    kernel_send(local, OUR_IP, FIRST_PORT, PACKET, 1);
    world.net->ops->wait(world.net, 0, PATIENCE_NS);
    driver_expect(0, 1, PACKET, 1);
    driver_send(0, OUR_IP, 1, PACKET);
    UNTIL(kernel_receive(local, 0) == 1);
    kernel_send(peer, OUR_IP, FIRST_PORT, 1600, 2); /* in fragments */
    driver_expect(0, 1, 1600, 2);
    const struct sockaddr_in to = inet_of(OUR_IP, FIRST_PORT);
    const int each = PACKET;
    uint8_t train[3][PACKET];
    for (unsigned i = 0; i < 3; i++)
        packet_make(train[i], PACKET, 3);
    assert_int_equal(setsockopt(peer, SOL_UDP, UDP_SEGMENT, &each, sizeof each), 0);
    assert_int_equal(sendto(peer, train, sizeof train, 0, (const struct sockaddr *)&to, sizeof to),
        sizeof train);
    driver_expect(0, 3, PACKET, 3);
    assert_int_equal(torc_xdp_kernel_packets(world.net).received, 5);
    close(local);
    close(peer);
}

static void damaged_frames_are_counted(void **state)
{
    (void)state;
    struct xdp_interface ours;
    struct frame_template template;
    uint8_t frame[FRAME_HEADERS_MAX + PACKET];
    uint8_t *payload = frame + FRAME_HEADERS_MAX;
    const struct frame_self peer = {.mac = 2, .ip = PEER_IP, .l2_bytes = FRAME_ETH_BYTES};
    world_create(1);
    driver_open(driver_config(1));
    assert_int_equal(xdp_interface_find(&ours, OUR_IP, 0, world.error, sizeof world.error), 0);
    frame_template_make(&template, &peer, frame_load_mac(ours.link.mac), OUR_IP, PEER_PORT);
    enter(PEER);
    const struct sockaddr_ll to = {
        .sll_family = AF_PACKET, .sll_ifindex = (int)if_nametoindex("e1")};
    const int raw = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    enter(OURS);
    enum { CUT_OFF, WRONG_CHECKSUM, SOUND };
    for (int kind = CUT_OFF; kind <= SOUND; kind++) {
        memcpy(frame, &template, sizeof template);
        packet_make(payload, PACKET, 1);
        frame_template_fill(&template, payload, PACKET, FIRST_PORT);
        frame[FRAME_TEMPLATE_IP + 10] ^= kind == WRONG_CHECKSUM;
        assert_true(sendto(raw, payload - FRAME_HEADERS_BYTES,
                        FRAME_HEADERS_BYTES + PACKET - (kind == CUT_OFF), 0,
                        (const struct sockaddr *)&to, sizeof to) > 0);
    }
    driver_expect(0, 1, PACKET, 1);
    assert_int_equal(driver_stats().rx_malformed, 1);
    assert_int_equal(driver_stats().rx_bad_checksum, 1);
    close(raw);
}

static void packets_follow_the_kernel_s_routes(void **state)
{
    (void)state;
    const uint32_t far_ip = 0x0a580001u;
    struct torc_addr to;
    world_create(1);
    run(PEER, "ip address add 10.88.0.1/32 dev lo");
    run(OURS, "ip route add 10.88.0.0/24 via 10.77.0.250");
    const int far = kernel_socket(PEER, SOCK_DGRAM, far_ip, PEER_PORT);
    driver_open(driver_config(1));
    UNTIL(goes_directly(0, far_ip, far, 1400));
    run(OURS, "ip route replace 10.88.0.0/24 via 10.77.0.250 mtu 1300");
    WORK_UNTIL(goes_directly(0, far_ip, far, 1273), torc_xdp_too_long(world.net, 0, &to) == 1300);
    assert_int_equal(to.ip, far_ip);
    UNTIL(goes_directly(0, far_ip, far, 1272));
    run(OURS, "ip route replace blackhole 10.88.0.0/24");
    const uint64_t dropped = driver_stats().tx_dropped;
    WORK_UNTIL(goes_directly(0, far_ip, far, PACKET), driver_stats().tx_dropped > dropped);
    close(far);
}

/* The peer sends nothing, so only the kernel's own check of an old entry finds the change. */
static void a_neighbour_with_a_new_mac_is_found_again(void **state)
{
    (void)state;
    world_create(1);
    run(OURS, "ip ntable change name arp_cache dev e0 base_reachable 40 delay_probe 10 retrans 10");
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, PEER_PORT);
    driver_open(driver_config(1));
    UNTIL(goes_directly(0, PEER_IP, peer, PACKET));
    run(PEER, "ip link set e1 address 02:00:00:00:00:77");
    /* While the resolver's answers are fresh, no packet goes through the kernel. */
    WORK_UNTIL((world.now_ns += 20000000, driver_send(0, PEER_IP, 1, PACKET)),
        kernel_receive(peer, 0) > 0);
    UNTIL(goes_directly(0, PEER_IP, peer, PACKET));
    close(peer);
}

static void queues_that_share_one_of_the_card_keep_their_frames(void **state)
{
    (void)state;
    enum { BURST = 100, ROUNDS = 40 }; /* each frame is used several times */
    const int buffer = 4 << 20;
    world_create(1);
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, PEER_PORT);
    assert_int_equal(setsockopt(peer, SOL_SOCKET, SO_RCVBUFFORCE, &buffer, sizeof buffer), 0);
    driver_open(driver_config(3));
    for (unsigned queue = 0; queue < 3; queue++) {
        world.now_ns = 0; /* no answer about the peer gets old */
        UNTIL(goes_directly(queue, PEER_IP, peer, PACKET));
    }
    world.now_ns = 0;
    const uint64_t before = torc_xdp_kernel_packets(world.net).sent;
    for (unsigned i = 0; i < 3 * ROUNDS; i++) {
        uint32_t got = 0;
        driver_send(i % 3, PEER_IP, BURST, PACKET + i);
        WORK_UNTIL(got += kernel_receive(peer, i % 3), got == BURST);
    }
    assert_int_equal(torc_xdp_kernel_packets(world.net).sent, before);
    assert_int_equal(driver_stats().tx_dropped, 0);
    close(peer);
}

static void a_stalled_queue_loses_only_its_own_packets(void **state)
{
    (void)state;
    world_create(1);
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, 0);
    driver_open(driver_config(2));
    const uint32_t held = torc_xdp_receive_packets(world.net);
    for (uint32_t i = 0; i < 4 * held; i += 32) {
        for (uint32_t j = 0; j < 2 * 32; j++)
            kernel_send(peer, OUR_IP, FIRST_PORT + j % 2, PACKET, j % 2);
        driver_expect(1, 32, PACKET, 1);
    }
    assert_int_equal(driver_stats().rx_missed, 3 * held);
    driver_expect(0, held, PACKET, 0);
    close(peer);
}

static void payloads_follow_the_mtu(void **state)
{
    (void)state;
    static const struct {
        const char *ours, *peers;
        enum torc_xdp_mode mode;
        uint32_t payload;
    } cases[] = {
        {"ip link set e0 mtu 1280", "ip link set e1 mtu 1280", TORC_XDP_AUTO, 1252},
        {"ip link set e0 mtu 3000", "ip link set e1 mtu 3000", TORC_XDP_AUTO, 2972},
        {"ip link set e0 mtu 9000", "ip link set e1 mtu 9000", TORC_XDP_AUTO, 1472},
        {"true", "true", TORC_XDP_GENERIC, 3786},
    };
    world_create(1);
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, PEER_PORT);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct torc_xdp_config config = driver_config(1);
        config.packet_bytes = 8972;
        config.mode = cases[i].mode;
        driver_close();
        run(OURS, cases[i].ours);
        run(PEER, cases[i].peers);
        driver_open(config);
        assert_int_equal(world.net->packet_bytes, cases[i].payload);
        kernel_send(peer, OUR_IP, FIRST_PORT, cases[i].payload, 5);
        driver_expect(0, 1, cases[i].payload, 5);
        assert_int_equal(torc_xdp_kernel_packets(world.net).received, 0);
        UNTIL(goes_directly(0, PEER_IP, peer, cases[i].payload));
    }
    close(peer);
}

static void the_environment_sets_dscp_and_ecn(void **state)
{
    (void)state;
    world_create(1);
    const int peer = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, PEER_PORT);
    const int raw = (enter(PEER), socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_UDP));
    enter(OURS);
    assert_int_equal(setenv("TORC_DSCP", "46", 1) | setenv("TORC_ECN", "off", 1), 0);
    driver_open(driver_config(1));
    assert_int_equal(unsetenv("TORC_DSCP") | unsetenv("TORC_ECN"), 0);
    UNTIL(goes_directly(0, PEER_IP, peer, PACKET));
    unsigned packets = 0;
    for (uint8_t ip[2]; recv(raw, ip, sizeof ip, MSG_DONTWAIT) > 0; packets++)
        assert_int_equal(ip[1], 46 << 2);
    assert_true(packets >= 2); /* the first one took the socket driver */
    close(raw);
    close(peer);
}

static uint32_t program_on_card(void)
{
    struct xdp_interface ours;
    assert_int_equal(xdp_interface_find(&ours, OUR_IP, 0, world.error, sizeof world.error), 0);
    return ours.card.program;
}

static void the_program_goes_with_a_killed_process(void **state)
{
    (void)state;
    const struct torc_xdp_config config = driver_config(1);
    int status;
    world_create(2);
    const pid_t child = fork();
    if (child == 0) {
        if (torc_xdp_open(&config, &world.net, world.error, sizeof world.error) == 0)
            raise(SIGSTOP);
        _exit(1);
    }
    assert_int_equal(waitpid(child, &status, WUNTRACED), child);
    const uint32_t program = program_on_card();
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_not_equal(program, 0);
    UNTIL(program_on_card() == 0);
    driver_open(config);
    send_from_many_ports(FIRST_PORT, 1);
    driver_expect(0, FLOWS, PACKET, 1);
}

static void is_refused(struct torc_xdp_config config, int code, const char *words)
{
    struct torc_net *net;
    assert_int_equal(torc_xdp_open(&config, &net, world.error, sizeof world.error), code);
    assert_null(net);
    if (strstr(world.error, words) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", world.error, words);
}

static void what_cannot_work_is_refused_with_its_remedy(void **state)
{
    (void)state;
    struct torc_xdp_config config = driver_config(1);
    world_create(32);
    run(OURS, "ip link add b0 up type bridge && ip address add 10.77.0.3/32 dev b0 && "
              "ip link add d0 type veth && ip address add 10.77.0.4/32 dev d0");
    config.address.ip = OUR_IP + 1;
    is_refused(config, -TORC_ENODEV, "no interface has the IPv4 address 10.77.0.2");
    config.address.ip = OUR_IP + 2;
    is_refused(config, -TORC_ENODEV, "b0, which is no card but a bridge");
    config.address.ip = OUR_IP + 3;
    is_refused(config, -TORC_ENODEV, "ip link set dev d0 up");
    config.address.ip = INADDR_LOOPBACK;
    is_refused(config, -TORC_ENODEV, "lo, which is no Ethernet card");
    is_refused(driver_config(64), -TORC_EINVAL, "ethtool -L e0 combined 16");
    config = driver_config(1);
    assert_int_equal(setenv("TORC_DSCP", "64", 1), 0);
    is_refused(config, -TORC_EINVAL, "TORC_DSCP must be");
    assert_int_equal(unsetenv("TORC_DSCP"), 0);
    config.first_queue = 32;
    is_refused(config, -TORC_EINVAL, "e0 has 32 queues");
    config.first_queue = 31;
    config.mode = TORC_XDP_ZERO_COPY;
    is_refused(config, -TORC_ENODEV, "has no zero copy");
    assert_int_equal(program_on_card(), 0);
    config.mode = TORC_XDP_AUTO;
    assert_int_equal(seteuid(65534), 0);
    struct torc_net *net;
    const int code = torc_xdp_open(&config, &net, world.error, sizeof world.error);
    assert_int_equal(seteuid(0), 0);
    assert_int_equal(code, -TORC_EPERM);
    assert_non_null(strstr(world.error, "cap_bpf"));
    driver_open(config);
    is_refused(config, -TORC_EINUSE, "already in use");
    config.address.port++;
    is_refused(config, -TORC_EINUSE, "e0 has an XDP program already");
}

/* ---- ports of clients ---- */

/* Lets a client ask its seed for the ring, and answers with something. Returns its UDP port. */
static uint16_t client_is_heard(struct torc_client *client, int seed)
{
    struct sockaddr_in from = {0};
    struct torc_ring_info ring;
    socklen_t bytes = sizeof from;
    uint8_t data[2048];
    while (recv(seed, data, sizeof data, MSG_DONTWAIT) > 0)
        continue;
    WORK_UNTIL(torc_client_ring(client, 100000, &ring),
        recvfrom(seed, data, sizeof data, MSG_DONTWAIT, (struct sockaddr *)&from, &bytes) > 0);
    struct pollfd readable = {.fd = torc_client_fd(client), .events = POLLIN};
    assert_int_equal(poll(&readable, 1, 0), 0);
    kernel_send(seed, OUR_IP, ntohs(from.sin_port), PACKET, 0);
    UNTIL(poll(&readable, 1, 0) == 1);
    (void)torc_client_poll(client, 0);
    assert_int_equal(poll(&readable, 1, 0), 0);
    return ntohs(from.sin_port);
}

static struct torc_client *client_on(struct torc_port *port, int code)
{
    const struct torc_client_options options = {
        .port = port, .keys = "", .requests = 4, .partitions_max = 4};
    struct torc_client *client = NULL;
    assert_int_equal(torc_client_create("10.77.0.250:9000", &options, &client, NULL, 0), code);
    return client;
}

static void clients_borrow_the_queues_of_a_port(void **state)
{
    (void)state;
    const struct torc_port_options options = {.driver = "xdp", .device = "e0", .clients = 2};
    struct torc_port *port;
    int status;
    world_create(2);
    const int seed = kernel_socket(PEER, SOCK_DGRAM, PEER_IP, PEER_PORT);
    assert_int_equal(torc_port_open(&options, &port, NULL, 0), 0);
    assert_non_null(strstr(torc_port_text(port), "queues 0 to 1 of e0, mode copy"));
    struct torc_client *first = client_on(port, 0);
    const uint16_t udp = client_is_heard(first, seed);
    for (unsigned i = 0; i < 8; i++) { /* more than could keep a burst of buffers each */
        struct torc_client *second = client_on(port, 0);
        (void)client_on(port, -TORC_EINUSE);
        assert_int_equal(client_is_heard(second, seed), udp + 1);
        torc_client_close(second);
    }
    const pid_t child = fork();
    if (child == 0) {
        const bool has_socket = client_is_heard(first, seed) != udp;
        torc_client_close(first);
        torc_port_close(port);
        _exit(has_socket ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    assert_int_equal(client_is_heard(first, seed), udp);
    torc_client_close(first);
    torc_port_close(port);
    assert_int_equal(program_on_card(), 0);
    close(seed);
}

static void wrong_options_of_a_port_are_named(void **state)
{
    (void)state;
    static const struct {
        struct torc_port_options options;
        int code;
        const char *words;
    } cases[] = {
        {{.driver = "rdma"}, -TORC_EINVAL, "socket, xdp or dpdk"},
        {{.device = "e0"}, -TORC_EINVAL, "leave out device"},
        {{.driver = "xdp"}, -TORC_EINVAL, "needs a device"},
        {{.driver = "xdp", .device = "e9"}, -TORC_ENODEV, "no interface e9"},
        {{.driver = "xdp", .device = "lo", .address = "10.77.0.1"}, -TORC_ENODEV, "with that"},
        {{.driver = "xdp", .device = "e0", .vlan = 5}, -TORC_EINVAL, "leave out gateway, vlan"},
        {{.driver = "xdp", .device = "e0", .clients = 65}, -TORC_EINVAL, "at most 64 clients"},
        {{.driver = "dpdk", .device = "net_null0"}, -TORC_EINVAL, "an address"},
        {{.driver = "dpdk", .device = "net_null0", .address = "10.77.0.9", .clients = 2},
            -TORC_EINVAL, "one client"},
        {{.driver = "dpdk", .address = "10.77.0.9/33"}, -TORC_EINVAL, "must be an IPv4 address"},
        {{.driver = "dpdk", .gateway = "10.77.0.9/8"}, -TORC_EINVAL, "gateway must be"},
    };
    struct torc_port *port;
    world_create(1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(torc_port_open(&cases[i].options, &port, world.error, sizeof world.error),
            cases[i].code);
        assert_null(port);
        assert_non_null(strstr(world.error, cases[i].words));
    }
    assert_int_equal(torc_port_open(NULL, &port, NULL, 0), 0);
    torc_client_close(client_on(port, 0));
    torc_port_close(port);
}

#define XDP_TEST(name) cmocka_unit_test_teardown(name, world_destroy)

TEST_GROUP(xdp)
{
    const struct CMUnitTest tests[] = {
        XDP_TEST(each_port_reaches_its_queue_from_all_of_the_card),
        XDP_TEST(queues_before_the_first_and_fewer_queues_lose_nothing),
        XDP_TEST(all_else_is_left_to_the_kernel),
        XDP_TEST(what_the_program_cannot_take_comes_through_the_kernel),
        XDP_TEST(damaged_frames_are_counted),
        XDP_TEST(packets_follow_the_kernel_s_routes),
        XDP_TEST(a_neighbour_with_a_new_mac_is_found_again),
        XDP_TEST(queues_that_share_one_of_the_card_keep_their_frames),
        XDP_TEST(a_stalled_queue_loses_only_its_own_packets),
        XDP_TEST(payloads_follow_the_mtu),
        XDP_TEST(the_environment_sets_dscp_and_ecn),
        XDP_TEST(the_program_goes_with_a_killed_process),
        XDP_TEST(what_cannot_work_is_refused_with_its_remedy),
        XDP_TEST(clients_borrow_the_queues_of_a_port),
        XDP_TEST(wrong_options_of_a_port_are_named),
    };
    return world_is_possible() ? GROUP_RUN(tests) : 77;
}
