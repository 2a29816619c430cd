/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The sockets of the health engine (speaker/health/io.c), against the real kernel. The
 * test plays the peer, over UDP from a local IP and over Ethernet from the far end of the veth
 * pair. The engine's clock advances only when the test sets it.
 */
#include <errno.h>
#include <linux/capability.h>
#include <linux/if_packet.h>
#include <linux/pkt_sched.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>
#include <sys/syscall.h>

#include "metallb/xalloc.h"
#include "speaker/health/icmp.h"
#include "speaker/health/io.h"
#include "speaker/net/netlink.h"
#include "speaker/net/timers.h"
#include "tests/unit/support/io_helpers.h"
#include "tests/unit/support/netns.h"

#define PORT    7947
#define TIMEOUT (600 * USEC_PER_MSEC)

static const struct family {
	int domain;
	const char *own, *peer, *absent;
} families[] = {{AF_INET, "10.0.0.1", "10.0.0.9", "10.0.0.2"},
		{AF_INET6, "fd00::1", "fd00::9", "fd00::2"}};
static const struct family *const ipv4 = &families[0];

static const struct gsp_keyring keys = {{{"0123456789abcdef", 16}}, 1};
static const struct gsp_key wrong_key = {"fedcba9876543210", 16};
static const struct mac own_mac = {{2, 0, 0, 0, 0, 1}}, other_mac = {{2, 0, 0, 0, 0, 2}};
static const struct mac broadcast = {{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};

static struct rig {
	struct ev_loop *loop;
	struct links *links;
	struct netlink *netlink;
	struct health *health;
	struct health_io *io;
	struct ip own, peer;
	uint16_t ethertype;
	int node_namespace, far_namespace, idle_sockets;
	int udp, ethernet;     /* the peer's sockets */
	struct heartbeat last; /* the last message that the peer has received */
	uint64_t counter;
	usec_t now;
	unsigned inputs, bad_keys, pings, drops;
	const char *dropped;
} rig;

usec_t __wrap_clock_now(void);

usec_t __wrap_clock_now(void)
{
	return rig.now;
}

static void set_net_raw(bool enabled)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};

	assert_int_equal(syscall(SYS_capget, &header, sets), 0);
	sets[0].effective = sets[0].permitted & ~(enabled ? 0 : 1u << CAP_NET_RAW);
	assert_int_equal(syscall(SYS_capset, &header, sets), 0);
}

static void ignore_links(void *user)
{
	(void)user;
}

/* Adds the link eth1, and moves the far ends of both links to a namespace of their own. */
static void network_create(void)
{
	rig.node_namespace = namespace_open();
	assert_int_equal(unshare(CLONE_NEWNET), 0);
	rig.far_namespace = namespace_open();
	_cleanup_free_ char *move = xasprintf(
		"for link in wire wire1; do ip link set $link netns /proc/self/fd/%d; done",
		rig.far_namespace);

	namespace_enter(rig.node_namespace);
	shell("ip address add 10.0.0.9/32 dev lo; ip address add fd00::9/128 dev lo nodad\n"
	      "ip link add eth1 type veth peer name wire1; ip link set eth1 up");
	shell(move);
	namespace_enter(rig.far_namespace);
	shell("ip link set wire up; ip link set wire1 up\n" WAIT_UP("wire") WAIT_UP("wire1"));
	namespace_enter(rig.node_namespace);
	shell(WAIT_UP("eth0") WAIT_UP("eth1"));
	shell(WAIT_LOCAL("fd00::9"));
}

static int setup(void **state)
{
	rig = (struct rig){
		.loop = ev_loop_new(0), .links = links_new(NULL, NULL), .now = 100 * USEC_PER_SEC};
	netns_setup(state);
	network_create();
	assert_int_equal(netlink_new(rig.loop, rig.links, ignore_links, NULL, &rig.netlink), 0);
	run_until(rig.loop, links_find_by_name(rig.links, "eth1"));
	rig.idle_sockets = sockets_count();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	set_net_raw(true);
	assert_int_equal(sockets_count(), rig.idle_sockets);
	netlink_free(rig.netlink);
	links_free(rig.links);
	ev_loop_destroy(rig.loop);
	close(rig.node_namespace);
	close(rig.far_namespace);
	return 0;
}

/* ---- the engine ---- */

static void on_transition(void *user, const struct health_node *node, enum node_state from,
			  usec_t now)
{
	(void)user, (void)node, (void)from, (void)now;
}

static void on_record(void *user, const struct health_node *node, enum record_type type,
		      const char *key, struct rd value)
{
	(void)user, (void)node, (void)type, (void)key, (void)value;
}

static void on_output(void *user, const struct health_output *o)
{
	assert_ptr_equal(user, &rig);
	if (o->type == HEALTH_OUT_DROP) {
		rig.drops++;
		rig.dropped = o->reason;
		return;
	}
	assert_int_equal(o->type, HEALTH_OUT_PING);
	assert_string_equal(buf_str(&o->data), "peer");
	rig.pings++;
}

static void on_input(void *user)
{
	assert_ptr_equal(user, &rig);
	rig.inputs++;
	health_io_flush(rig.io);
}

static void on_bad_key(void *user, const struct ip *from)
{
	assert_true(user == &rig && ip_eq(from, &rig.peer));
	rig.bad_keys++;
}

/* Creates an engine with one peer. `cfg` has the optional settings. */
static void engine_create(const struct family *f, struct health_io_config cfg)
{
	rig.own = ip_of(f->own);
	rig.peer = ip_of(f->peer);
	rig.last = (struct heartbeat){0};
	rig.inputs = rig.bad_keys = rig.pings = rig.drops = 0;
	rig.health = health_new(&(struct health_config){
		"self", TIMEOUT, 100 * TIMEOUT, &random_system, {on_transition, on_record}});
	health_start(rig.health, &rig.own, &keys, rig.now);
	health_set_members(rig.health, &(struct health_member){"peer", rig.peer, GOSSIP_ALIVE}, 1,
			   rig.now);
	rig.io = health_io_new(
		rig.loop, &(struct health_io_config){rig.health, rig.links, rig.own, cfg.ethertype,
						     on_output, on_input, cfg.on_bad_key, &rig});
}

static void engine_listen(void)
{
	struct err err;

	assert_true(health_io_listen(rig.io, PORT, &err));
}

static void engine_free(void)
{
	rig.io = health_io_free(rig.io);
	rig.health = health_free(rig.health);
}

/* Advances the clock, and lets the engine's timer run everything that has become due. */
static void advance(usec_t duration)
{
	rig.now += duration;
	health_io_flush(rig.io);
	run_until(rig.loop, health_deadline(rig.health) > rig.now);
}

static enum node_state peer_state(void)
{
	return health_find(rig.health, "peer")->state;
}

/* ---- the peer ---- */

static int packet_socket(const char *interface)
{
	namespace_enter(rig.far_namespace);
	struct sockaddr_ll a = {AF_PACKET, htons(rig.ethertype), (int)if_nametoindex(interface)};
	int fd = socket(AF_PACKET, SOCK_DGRAM, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&a, sizeof(a)), 0);
	namespace_enter(rig.node_namespace);
	return fd;
}

/* Reads a heartbeat into rig.last and returns its source. */
static struct sockaddr_storage peer_receive(int fd)
{
	_cleanup_(buf_fini) struct buf plain = {0};
	struct sockaddr_storage from;
	uint8_t data[HEARTBEAT_MAX];

	run_until(rig.loop, is_readable(fd, 0));
	ssize_t n = recvfrom(fd, data, sizeof(data), 0, (struct sockaddr *)&from,
			     &(socklen_t){sizeof(from)});

	assert_true(n > 0);
	assert_null(heartbeat_decrypt(data, (size_t)n, &keys, &plain, &(size_t){0}));
	assert_true(heartbeat_decode(plain.data, plain.len, &rig.last));
	return from;
}

/* Reads a heartbeat frame and returns how it was addressed, such as PACKET_BROADCAST. */
static int peer_receive_frame(int fd)
{
	struct sockaddr_storage from = peer_receive(fd);
	struct sockaddr_ll link;

	memcpy(&link, &from, sizeof(link));
	return link.sll_pkttype;
}

/* Starts the engine, and receives its first heartbeat at the peer. */
static void pair_start(const struct family *f, struct health_io_config cfg)
{
	uint16_t port;

	rig.ethertype = cfg.ethertype ? cfg.ethertype : HEARTBEAT_ETHERTYPE;
	engine_create(f, cfg);
	engine_listen();
	set_net_raw(true);
	rig.udp = socket_bound(SOCK_DGRAM, &rig.peer, PORT);
	rig.ethernet = packet_socket("wire");
	advance(0);
	struct sockaddr_storage from = peer_receive(rig.udp);
	struct ip source = sockaddr_to_ip(&from, &port);

	assert_true(ip_eq(&source, &rig.own) && port == PORT);
}

static void pair_stop(void)
{
	engine_free();
	close(rig.udp);
	close(rig.ethernet);
}

/* Encodes the peer's next heartbeat, which publishes `phase` and is optionally padded. */
static struct buf message_encode(enum node_phase phase, const struct gsp_key *key, bool largest)
{
	uint8_t records[HEARTBEAT_MAX] = {0};
	struct wr w = wr_init(records, sizeof(records));
	uint64_t n = ++rig.counter;
	struct heartbeat m = {HEARTBEAT_REPLY,
			      .association = 1,
			      .counter = n,
			      .response = rig.last.challenge,
			      .ack_association = rig.last.association,
			      .ack = rig.last.head,
			      .last = n,
			      .head = n,
			      .from = "peer",
			      .to = "self",
			      .from_ip = rig.peer,
			      .to_ip = rig.own};
	struct buf data = {0};

	assert_true(heartbeat_put_record(&w, RECORD_STATUS, "",
					 rd_init((uint8_t[5]){(uint8_t)phase}, 5)));
	if (largest) {
		wr_u8(&w, 99); /* an unknown TLV */
		wr_u16(&w, (uint16_t)(heartbeat_capacity(&m) - wr_len(&w) - 2));
	}
	m.records = rd_init(records, largest ? heartbeat_capacity(&m) : wr_len(&w));
	assert_true(heartbeat_encode(&m, key, &random_system, &data));
	return data;
}

static struct buf message(enum node_phase phase, const struct gsp_key *key)
{
	return message_encode(phase, key, false);
}

/* Sends and frees `data`. */
static void datagram_send(struct buf data)
{
	struct sockaddr_storage to;
	socklen_t len = sockaddr_from_ip(&rig.own, PORT, &to);

	assert_int_equal(sendto(rig.udp, data.data, data.len, 0, (struct sockaddr *)&to, len),
			 data.len);
	buf_fini(&data);
}

/* Sends and frees `data`. */
static void frame_send(const struct mac *destination, struct buf data)
{
	struct sockaddr_ll to;

	assert_int_equal(
		getsockname(rig.ethernet, (struct sockaddr *)&to, &(socklen_t){sizeof(to)}), 0);
	memcpy(to.sll_addr, destination->b, MAC_LEN);
	assert_int_equal(
		sendto(rig.ethernet, data.data, data.len, 0, (struct sockaddr *)&to, sizeof(to)),
		data.len);
	buf_fini(&data);
}

/* ---- heartbeats ---- */

static void test_heartbeats_over_udp(void **state)
{
	(void)state;
	for (const struct family *f = families; f < families + ARRAY_SIZE(families); f++) {
		pair_start(f, (struct health_io_config){.on_bad_key = on_bad_key});
		datagram_send(message(PHASE_READY, keys.keys));
		peer_receive(rig.udp);
		assert_int_equal(rig.last.ack, rig.counter);
		assert_int_equal(peer_state(), NODE_UP);
		assert_int_equal(rig.bad_keys + rig.drops, 0);
		/* Heartbeats overtake bulk traffic in the node's transmit queues. */
		assert_int_equal(
			socket_option(socket_find(f->domain, SOCK_DGRAM), SOL_SOCKET, SO_PRIORITY),
			TC_PRIO_INTERACTIVE);
		pair_stop();
	}
}

static void test_only_plausible_datagrams_are_reported_as_a_bad_key(void **state)
{
	(void)state;
	for (int reports = 0; reports <= 1; reports++) {
		struct buf junk = {0};

		pair_start(&families[1],
			   (struct health_io_config){.on_bad_key = reports ? on_bad_key : NULL});
		buf_add_str(&junk, "The kernel drops a datagram without the magic number.");
		datagram_send(junk);
		datagram_send(message(PHASE_READY, &wrong_key));
		run_until(rig.loop, rig.drops > 0);
		assert_int_equal(peer_state(), NODE_UNKNOWN);
		datagram_send(message(PHASE_READY, keys.keys));
		run_until(rig.loop, peer_state() == NODE_UP);
		assert_int_equal(rig.drops, 1);
		assert_int_equal(rig.bad_keys, reports);
		pair_stop();
	}
}

static void test_oversized_datagram_is_not_truncated_to_a_valid_message(void **state)
{
	(void)state;
	pair_start(&families[1], (struct health_io_config){0});
	struct buf oversized = message_encode(PHASE_READY, keys.keys, true);

	assert_int_equal(oversized.len, HEARTBEAT_MAX);
	buf_add_char(&oversized, 'x');
	datagram_send(oversized);
	run_until(rig.loop, rig.drops > 0 || peer_state() == NODE_UP);
	assert_int_equal(peer_state(), NODE_UNKNOWN);
	datagram_send(message_encode(PHASE_READY, keys.keys, true));
	run_until(rig.loop, peer_state() == NODE_UP);
	pair_stop();
}

static void test_heartbeats_over_ethernet(void **state)
{
	static const uint16_t ethertypes[] = {0, STATIC_ETHERTYPE};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(ethertypes); i++) {
		pair_start(ipv4, (struct health_io_config){.ethertype = ethertypes[i]});
		int second_link = packet_socket("wire1");

		/* A late reply causes a broadcast on every link. */
		while (rig.pings == 0)
			advance(POLL_INTERVAL(TIMEOUT));
		assert_int_equal(peer_receive_frame(rig.ethernet), PACKET_BROADCAST);
		assert_int_equal(peer_receive_frame(second_link), PACKET_BROADCAST);
		/* The reply to a frame goes only to the sender's MAC address. */
		frame_send(&own_mac, message(PHASE_READY, keys.keys));
		assert_int_equal(peer_receive_frame(rig.ethernet), PACKET_HOST);
		assert_int_equal(peer_state(), NODE_UP);
		assert_false(is_readable(second_link, 0));
		assert_int_equal(rig.drops, 0);
		close(second_link);
		pair_stop();
	}
}

/* A switch floods frames for unknown MAC addresses, and a promiscuous interface receives them. */
static void test_frames_for_other_hosts_are_ignored(void **state)
{
	(void)state;
	pair_start(ipv4, (struct health_io_config){.on_bad_key = on_bad_key});
	int fd = socket_find(AF_PACKET, SOCK_DGRAM);

	frame_send(&other_mac, message(PHASE_READY, keys.keys));
	wait_readable(fd);
	run_until(rig.loop, !is_readable(fd, 0));
	assert_int_equal(peer_state(), NODE_UNKNOWN);
	/* A frame has no source IP to report. */
	frame_send(&broadcast, message(PHASE_READY, &wrong_key));
	run_until(rig.loop, rig.drops > 0);
	assert_int_equal(rig.bad_keys, 0);
	frame_send(&broadcast, message(PHASE_READY, keys.keys));
	run_until(rig.loop, peer_state() == NODE_UP);
	pair_stop();
}

static void test_queued_reply_is_read_before_the_timeout(void **state)
{
	(void)state;
	for (int ethernet = 0; ethernet <= 1; ethernet++) {
		pair_start(ipv4, (struct health_io_config){0});
		for (usec_t t = POLL_INTERVAL(TIMEOUT); t < TIMEOUT; t += POLL_INTERVAL(TIMEOUT))
			advance(POLL_INTERVAL(TIMEOUT));
		assert_int_equal(peer_state(), NODE_UNKNOWN);
		if (ethernet)
			frame_send(&own_mac, message(PHASE_NOT_READY, keys.keys));
		else
			datagram_send(message(PHASE_NOT_READY, keys.keys));
		wait_readable(socket_find(ethernet ? AF_PACKET : AF_INET, SOCK_DGRAM));
		advance(POLL_INTERVAL(TIMEOUT));
		/* The timeout would have led to the same state, with another reason. */
		assert_int_equal(health_find(rig.health, "peer")->reason, NODE_EV_NOT_READY);
		assert_int_equal(peer_state(), NODE_RESTARTING);
		pair_stop();
	}
}

static void test_silent_peer_is_pinged(void **state)
{
	(void)state;
	for (int reachable = 0; reachable <= 1; reachable++) {
		const struct family f = {AF_INET, ipv4->own, reachable ? ipv4->peer : ipv4->absent};

		engine_create(&f, (struct health_io_config){0});
		engine_listen();
		while (rig.pings == 0)
			advance(POLL_INTERVAL(TIMEOUT));
		if (reachable)
			wait_readable(socket_find(AF_INET, SOCK_RAW));
		while (peer_state() == NODE_UNKNOWN)
			advance(POLL_INTERVAL(TIMEOUT));
		assert_int_equal(peer_state(), reachable ? NODE_RESTARTING : NODE_DOWN);
		engine_free();
	}
}

/* ---- errors ---- */

static void test_listen_can_be_retried_while_the_port_is_in_use(void **state)
{
	struct err err;

	(void)state;
	engine_create(ipv4, (struct health_io_config){0});
	int other = socket_bound(SOCK_DGRAM, &rig.own, PORT), before = sockets_count();

	assert_false(health_io_listen(rig.io, PORT, &err));
	assert_string_equal(err.msg, "cannot bind 10.0.0.1 port 7947: Address already in use");
	assert_int_equal(sockets_count(), before);
	/* The engine runs without sockets, and its heartbeats are not send errors. */
	advance(0);
	assert_true(rig.inputs > 0 && rig.drops == 0);
	close(other);
	engine_listen();
	engine_listen();
	assert_int_equal(sockets_count(), before - 1 + 2);
	engine_free();
	assert_null(health_io_free(NULL));
}

static void test_send_error_is_reported_as_a_drop(void **state)
{
	const struct family unroutable = {AF_INET, ipv4->own, "192.0.2.1"};

	(void)state;
	shell("ip route del default");
	engine_create(&unroutable, (struct health_io_config){0});
	engine_listen();
	advance(0);
	assert_int_equal(rig.drops, 1);
	assert_string_equal(rig.dropped, "send failed");
	engine_free();
}

static void test_udp_works_without_raw_sockets(void **state)
{
	(void)state;
	set_net_raw(false);
	pair_start(ipv4, (struct health_io_config){0});
	assert_true(socket_find(AF_PACKET, SOCK_DGRAM) < 0 && socket_find(AF_INET, SOCK_RAW) < 0);
	/* Without ICMP, a dead speaker looks like a dead node. */
	while (peer_state() == NODE_UNKNOWN)
		advance(POLL_INTERVAL(TIMEOUT));
	assert_int_equal(peer_state(), NODE_DOWN);
	datagram_send(message(PHASE_READY, keys.keys));
	run_until(rig.loop, peer_state() == NODE_UP);
	assert_int_equal(rig.drops, 0);
	pair_stop();
}

/* ---- ICMP echo ---- */

/* Sends an echo request from the engine's IP, as another program on the node would. */
static void foreign_ping(const struct family *f, const struct ip *to)
{
	int fd = socket(f->domain, SOCK_RAW, f == ipv4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&rig.own, 0, &ss);
	uint8_t packet[ICMP_ECHO_LEN];

	assert_int_equal(bind(fd, (struct sockaddr *)&ss, len), 0);
	icmp_echo_request(to->family, 1, packet);
	sockaddr_from_ip(to, 0, &ss);
	assert_int_equal(sendto(fd, packet, sizeof(packet), 0, (struct sockaddr *)&ss, len),
			 sizeof(packet));
	close(fd);
}

static void test_echo_accepts_only_replies_to_its_own_requests(void **state)
{
	(void)state;
	for (const struct family *f = families; f < families + ARRAY_SIZE(families); f++) {
		engine_create(f, (struct health_io_config){0});
		int fd = socket_find(f->domain, SOCK_RAW);

		foreign_ping(f, &rig.peer);
		wait_readable(fd);
		ev_run(rig.loop, EVRUN_NOWAIT);
		assert_true(recv(fd, NULL, 0, MSG_DONTWAIT) < 0 && rig.inputs == 0);
		while (rig.pings == 0)
			advance(POLL_INTERVAL(TIMEOUT));
		wait_readable(fd);
		while (peer_state() == NODE_UNKNOWN)
			advance(POLL_INTERVAL(TIMEOUT));
		assert_int_equal(peer_state(), NODE_RESTARTING);
		engine_free();
	}
}

/* A node that pings itself receives the request before the reply. */
static void test_other_icmp_types_do_not_reach_the_socket(void **state)
{
	(void)state;
	for (const struct family *f = families; f < families + ARRAY_SIZE(families); f++) {
		uint8_t packet[64];

		engine_create(f, (struct health_io_config){0});
		int fd = socket_find(f->domain, SOCK_RAW);

		foreign_ping(f, &rig.own);
		wait_readable(fd);
		assert_true(recv(fd, packet, sizeof(packet), 0) > 0);
		assert_int_equal(f == ipv4 ? packet[20] : packet[0], f == ipv4 ? 0 : 129);
		engine_free();
	}
}

static void test_icmp_socket_is_closed_if_bind_fails(void **state)
{
	const struct family foreign = {AF_INET, ipv4->absent, ipv4->peer};

	(void)state;
	engine_create(&foreign, (struct health_io_config){0});
	assert_true(socket_find(AF_INET, SOCK_RAW) < 0);
	engine_free();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_heartbeats_over_udp),
		TEST(test_only_plausible_datagrams_are_reported_as_a_bad_key),
		TEST(test_oversized_datagram_is_not_truncated_to_a_valid_message),
		TEST(test_heartbeats_over_ethernet),
		TEST(test_frames_for_other_hosts_are_ignored),
		TEST(test_queued_reply_is_read_before_the_timeout),
		TEST(test_silent_peer_is_pinged),
		TEST(test_listen_can_be_retried_while_the_port_is_in_use),
		TEST(test_send_error_is_reported_as_a_drop),
		TEST(test_udp_works_without_raw_sockets),
		TEST(test_echo_accepts_only_replies_to_its_own_requests),
		TEST(test_other_icmp_types_do_not_reach_the_socket),
		TEST(test_icmp_socket_is_closed_if_bind_fails),
	};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
