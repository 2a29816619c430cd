/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The sockets and timers of the BFD engine, against the real kernel. The test plays a router in
 * another network namespace, whose kernel loops the echo packets back.
 */
#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sched.h>

#include "metallb/xalloc.h"
#include "speaker/bfd/io.h"
#include "speaker/helper/client.h"
#include "tests/unit/support/fake_clock.h"
#include "tests/unit/support/io_helpers.h"
#include "tests/unit/support/netns.h"

#define STEP        (10 * USEC_PER_MSEC)
#define INTERVAL    (300 * USEC_PER_MSEC)
#define ECHO        (50 * USEC_PER_MSEC)
#define UDP_SOCKETS (BFD_RX_COUNT + 2)
#define CS6         0xc0

static const struct family {
	const char *own, *secondary, *router;
	int level, ttl, receive_ttl, receive_tos, tos;
} ipv4 = {"10.0.0.1", "10.0.0.9", "10.0.0.2", IPPROTO_IP, IP_TTL, IP_RECVTTL, IP_RECVTOS, IP_TOS},
  ipv6 = {"fd00::1",         "fd00::9",         "fd00::2",       IPPROTO_IPV6,
	  IPV6_UNICAST_HOPS, IPV6_RECVHOPLIMIT, IPV6_RECVTCLASS, IPV6_TCLASS};

static int node_namespace, router_namespace;

static struct rig {
	const struct family *family;
	struct ev_loop *loop;
	struct links *links;
	struct bfd *bfd;
	struct bfd_session_config cfg;
	int router, idle_sockets;
	bool echo_denied;
	uint32_t discr; /* of the engine's session */
	struct bfd_event event;
	unsigned n_events, warnings;
} rig;

int __real_helper_open_socket(const struct socket_spec *spec);
int __wrap_helper_open_socket(const struct socket_spec *spec);
void __wrap_log_write(enum log_level level, const char *file, int line, const char *msg, ...);

void __wrap_log_write(enum log_level level, const char *file, int line, const char *msg, ...)
{
	(void)file, (void)line, (void)msg;
	rig.warnings += level >= LOG_WARN;
}

int __wrap_helper_open_socket(const struct socket_spec *spec)
{
	return rig.echo_denied ? -EPERM : __real_helper_open_socket(spec);
}

static int network_create(void **state)
{
	assert_int_equal(unshare(CLONE_NEWNET), 0);
	router_namespace = namespace_open();
	netns_setup(state);
	node_namespace = namespace_open();
	_cleanup_free_ char *move =
		xasprintf("ip link set wire netns /proc/self/fd/%d", router_namespace);

	shell("ip address add 10.0.0.9/32 dev lo; ip address add fd00::9/128 dev lo nodad");
	shell(move);
	namespace_enter(router_namespace);
	shell("cd /proc/sys/net; echo 1 >ipv4/ip_forward; echo 1 >ipv6/conf/all/forwarding\n"
	      "ip -batch - <<END\n"
	      "link set wire address 02:00:00:00:00:02 up\n"
	      "address add 10.0.0.2/24 dev wire\n"
	      "address add fd00::2/64 dev wire nodad\n"
	      "neighbor add 10.0.0.1 lladdr 02:00:00:00:00:01 dev wire\n"
	      "neighbor add 10.0.0.9 lladdr 02:00:00:00:00:01 dev wire\n"
	      "neighbor add fd00::1 lladdr 02:00:00:00:00:01 dev wire\n"
	      "neighbor add fd00::9 lladdr 02:00:00:00:00:01 dev wire\n"
	      "END\n");
	shell(WAIT_UP("wire") WAIT_LOCAL("fd00::2"));
	namespace_enter(node_namespace);
	shell(WAIT_UP("eth0") WAIT_LOCAL("fd00::9"));
	shell("ip neighbor replace fd00::2 lladdr 02:00:00:00:00:02 dev eth0");
	return 0;
}

static void on_event(void *user, const struct bfd_event *event)
{
	assert_ptr_equal(user, &rig);
	rig.event = *event;
	rig.n_events++;
}

static int setup(const struct family *family)
{
	rig = (struct rig){
		.family = family,
		.loop = ev_loop_new(0),
		.links = links_new(NULL, NULL),
		.cfg = {.path = {ip_of(family->router), ip_of(family->own)},
			.params = {.min_tx = INTERVAL, .min_rx = INTERVAL, .mult = 3}},
		.idle_sockets = sockets_count(),
	};
	rig.bfd = bfd_new(rig.loop, rig.links, on_event, &rig);
	return 0;
}

static int setup_ipv4(void **state)
{
	(void)state;
	return setup(&ipv4);
}

static int setup_ipv6(void **state)
{
	(void)state;
	return setup(&ipv6);
}

/* Returns the number of open sockets, apart from the router's. */
static int engine_sockets(void)
{
	return sockets_count() - rig.idle_sockets - 1;
}

static int teardown(void **state)
{
	(void)state;
	bfd_free(rig.bfd);
	assert_int_equal(engine_sockets(), 0);
	assert_false(ev_run(rig.loop, EVRUN_NOWAIT)); /* No watcher is left. */
	close(rig.router);
	links_free(rig.links);
	ev_loop_destroy(rig.loop);
	return 0;
}

static struct bfd_session_status status(void)
{
	struct bfd_session_status s;

	assert_int_equal(bfd_session_count(rig.bfd), 1);
	bfd_session_status_at(rig.bfd, 0, &s);
	return s;
}

static void expect_drop(const char *reason)
{
	uint64_t n;

	run_until(rig.loop, bfd_drops_at(rig.bfd, 0, &n));
	assert_string_equal(bfd_drops_at(rig.bfd, 0, &n), reason);
	assert_int_equal(n, 1);
	assert_null(bfd_drops_at(rig.bfd, 1, &n));
}

/* ---- the router ---- */

static uint16_t port(void)
{
	return rig.cfg.path.multihop ? 4784 : 3784;
}

static void router_set(int option, int value)
{
	assert_int_equal(setsockopt(rig.router, rig.family->level, option, &value, sizeof(value)),
			 0);
}

/* Waits for a packet with this state, and checks the headers (RFC 5881, sections 4 and 5). */
static void router_expect(enum bfd_state state)
{
	struct bfd_packet pkt;

	do {
		alignas(struct cmsghdr) char control[128];
		uint8_t data[64];
		struct sockaddr_storage ss;
		struct msghdr m = {.msg_name = &ss,
				   .msg_namelen = sizeof(ss),
				   .msg_iov = &(struct iovec){data, sizeof(data)},
				   .msg_iovlen = 1,
				   .msg_control = control,
				   .msg_controllen = sizeof(control)};
		uint16_t from_port;

		run_until(rig.loop, is_readable(rig.router, 0));
		assert_int_equal(recvmsg(rig.router, &m, 0), BFD_PACKET_LEN);
		assert_null(bfd_packet_decode(data, BFD_PACKET_LEN, &pkt));
		struct ip from = sockaddr_to_ip(&ss, &from_port);

		assert_true(ip_eq(&from, &rig.cfg.path.local) && from_port >= 49152);
		assert_non_null(CMSG_FIRSTHDR(&m));
		for (struct cmsghdr *c = CMSG_FIRSTHDR(&m); c; c = CMSG_NXTHDR(&m, c))
			assert_int_equal(*CMSG_DATA(c),
					 c->cmsg_type == rig.family->tos ? CS6 : 255);
	} while (pkt.state != state);
	rig.discr = pkt.my_discr;
}

static void router_send(enum bfd_state state, int ttl)
{
	const struct bfd_packet pkt = {.state = state,
				       .mult = 3,
				       .my_discr = 7,
				       .your_discr = rig.discr,
				       .min_tx = INTERVAL,
				       .min_rx = INTERVAL,
				       .min_echo_rx = ECHO};
	uint8_t data[BFD_PACKET_LEN];
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&rig.cfg.path.local, port(), &ss);

	bfd_packet_encode(&pkt, data);
	router_set(rig.family->ttl, ttl);
	assert_int_equal(sendto(rig.router, data, sizeof(data), 0, (struct sockaddr *)&ss, len),
			 sizeof(data));
}

/* Configures the session, and waits for its first packet. */
static void start(void)
{
	namespace_enter(router_namespace);
	rig.router = socket_bound(SOCK_DGRAM, &rig.cfg.path.remote, port());
	namespace_enter(node_namespace);
	router_set(rig.family->receive_ttl, 1);
	router_set(rig.family->receive_tos, 1);
	bfd_set_sessions(rig.bfd, &rig.cfg, 1);
	run_for(rig.loop, STEP);
	router_expect(BFD_DOWN);
}

static void establish(int ttl)
{
	router_send(BFD_INIT, ttl);
	router_expect(BFD_UP);
	run_for(rig.loop, STEP);
	assert_int_equal(rig.n_events, 1);
	assert_true(rig.event.up && bfd_path_eq(&rig.event.path, &rig.cfg.path));
}

/* ---- tests ---- */

static void test_silent_router_times_out(void **state)
{
	(void)state;
	start();
	router_send(BFD_INIT, 254);
	expect_drop("hop limit is not 255");
	establish(255);
	assert_int_equal(status().detection_time, 3 * INTERVAL);
	run_for(rig.loop, 3 * INTERVAL - 2 * STEP);
	assert_int_equal(status().state, BFD_UP);
	run_for(rig.loop, 2 * STEP);
	assert_int_equal(rig.n_events, 2);
	assert_int_equal(rig.event.reason, BFD_REASON_EXPIRED);
	assert_in_range(status().since, fake_now - STEP, fake_now);
	router_expect(BFD_DOWN);
}

static void test_multihop_from_a_source_address(void **state)
{
	(void)state;
	rig.cfg.path.multihop = true;
	rig.cfg.path.local = ip_of(rig.family->secondary);
	rig.cfg.min_ttl = 250;
	assert_int_equal(bfd_rpf_ifindex(&rig.cfg.path), 0);
	start();
	router_send(BFD_INIT, 249);
	expect_drop("hop limit below the minimum");
	establish(250);
	rig.bfd = bfd_free(rig.bfd);
	router_expect(BFD_ADMIN_DOWN);
}

static void test_queued_packet_is_read_before_the_timeout(void **state)
{
	(void)state;
	start();
	establish(255);
	int fd = container_of(rig.bfd->nets.next, struct bfd_net, link)->rx[BFD_RX_V4].fd;

	/* The valid packet is queued behind an invalid one. Each peek sees the next packet. */
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_PEEK_OFF, &(int){0}, sizeof(int)), 0);
	for (int ttl = 254; ttl <= 255; ttl++) {
		router_send(BFD_UP, ttl);
		while (recv(fd, (char[BFD_PACKET_LEN]){0}, BFD_PACKET_LEN, MSG_PEEK) < 0)
			wait_readable(fd);
	}
	fake_now += 10 * INTERVAL;
	run_for(rig.loop, STEP);
	assert_int_equal(status().state, BFD_UP);
}

static void test_sockets_close_after_admin_down(void **state)
{
	(void)state;
	start();
	establish(255);
	bfd_set_sessions(rig.bfd, NULL, 0);
	router_expect(BFD_ADMIN_DOWN);
	assert_int_equal(engine_sockets(), UDP_SOCKETS);
	run_for(rig.loop, BFD_LINGER + STEP);
	assert_int_equal(engine_sockets(), 0);
	assert_int_equal(rig.n_events, 1);
}

static void test_port_in_use_is_retried(void **state)
{
	int other = socket_bound(SOCK_DGRAM, &rig.cfg.path.local, port());

	(void)state;
	start();
	run_for(rig.loop, 3 * USEC_PER_SEC);
	assert_int_equal(rig.warnings, 1);
	close(other);
	assert_int_equal(engine_sockets(), UDP_SOCKETS - 1);
	run_for(rig.loop, USEC_PER_SEC + STEP);
	assert_int_equal(engine_sockets(), UDP_SOCKETS);
	establish(255);
}

static void test_reverse_path_follows_the_route(void **state)
{
	(void)state;
	start();
	shell("ip route add unreachable 10.0.0.2");
	bfd_set_sessions(rig.bfd, &rig.cfg, 1);
	router_send(BFD_INIT, 255);
	expect_drop("reverse path check failed");
	shell("ip route del unreachable 10.0.0.2");
	run_for(rig.loop, BFD_RPF_INTERVAL);
	establish(255);
}

static void link_announce(const char *name, unsigned ifindex)
{
	struct nl_event event = {NL_LINK_NEW, .ifindex = ifindex};

	snprintf(event.name, sizeof(event.name), "%s", name);
	links_apply(rig.links, &event);
	bfd_links_changed(rig.bfd);
}

static int sockets_with(int option, int value)
{
	int n = 0;

	for (int fd = 0; fd < FD_SCAN_MAX; fd++)
		n += socket_option(fd, SOL_SOCKET, SO_TYPE) == SOCK_DGRAM &&
		     socket_option(fd, SOL_SOCKET, option) == value;
	return n;
}

/* Sockets bind to any interface as they do to a VRF, which not every kernel supports. */
static void test_sockets_follow_the_vrf(void **state)
{
	struct bfd_session_config cfgs[] = {rig.cfg, rig.cfg};

	(void)state;
	start();
	snprintf(cfgs[1].path.vrf, BFD_VRF_MAX, "red");
	assert_int_equal(bfd_rpf_ifindex(&cfgs[1].path), 0);
	bfd_set_sessions(rig.bfd, cfgs, ARRAY_SIZE(cfgs));
	assert_int_equal(engine_sockets(), UDP_SOCKETS);
	shell("ip link add red index 50 type veth peer name blue index 51");
	link_announce("red", 50);
	assert_int_equal(sockets_with(SO_BINDTOIFINDEX, 50), UDP_SOCKETS);
	shell("ip link set red name old; ip link set blue name red");
	link_announce("old", 50);
	link_announce("red", 51);
	assert_int_equal(sockets_with(SO_BINDTOIFINDEX, 51), UDP_SOCKETS);
	assert_int_equal(engine_sockets(), 2 * UDP_SOCKETS);
	assert_false(bfd_net_is_stale(container_of(rig.bfd->nets.prev, struct bfd_net, link)));
	assert_int_equal(sockets_with(SO_REUSEADDR, 1), 0);
	establish(255);
}

static void router_mac_set(const char *mac)
{
	_cleanup_free_ char *command =
		xasprintf("ip neighbor replace %s lladdr %s dev eth0", rig.family->router, mac);

	shell(command);
}

static void test_echo(void **state)
{
	(void)state;
	assert_true(bfd_is_forwarding(rig.cfg.path.remote.family));
	rig.cfg.params.echo = ECHO;
	rig.echo_denied = true;
	start();
	rig.echo_denied = false;
	run_for(rig.loop, USEC_PER_SEC + STEP);
	assert_int_equal(engine_sockets(), UDP_SOCKETS + 1);
	bfd_set_sessions(rig.bfd, &rig.cfg, 1);
	assert_int_equal(engine_sockets(), UDP_SOCKETS + 1);
	establish(255);
	for (unsigned i = 1; i <= 4; i++) {
		run_until(rig.loop, status().counters.echo_received >= i);
		run_for(rig.loop, ECHO + STEP);
	}
	router_mac_set("02:00:00:00:00:99");
	run_for(rig.loop, 6 * ECHO);
	router_mac_set("02:00:00:00:00:02");
	assert_int_equal(rig.event.reason, BFD_REASON_ECHO_FAILED);

	rig.cfg.params.echo = 0;
	bfd_set_sessions(rig.bfd, &rig.cfg, 1);
	assert_int_equal(engine_sockets(), UDP_SOCKETS);
	rig.cfg.params.echo = ECHO;
	bfd_set_sessions(rig.bfd, &rig.cfg, 1);
	assert_int_equal(engine_sockets(), UDP_SOCKETS + 1);
}

static void test_queued_echo_is_read_before_the_timeout(void **state)
{
	(void)state;
	rig.cfg.params.echo = ECHO;
	rig.cfg.params.mult = 1;
	start();
	establish(255);
	for (int i = 0; i < 6; i++) {
		if (status().counters.echo_received < status().counters.echo_sent)
			wait_readable(rig.bfd->echo[0].fd);
		fake_now += ECHO;
		run_for(rig.loop, STEP);
		assert_int_equal(status().state, BFD_UP);
	}
}

static void test_neighbor_changes(void **state)
{
	const struct ip ip = ip_of("10.0.0.77");
	unsigned eth0 = if_nametoindex("eth0");
	uint8_t mac[MAC_LEN];

	(void)state;
	start();
	assert_int_equal(bfd_neighbor(rig.bfd, &ip, eth0, mac), -EHOSTUNREACH);
	shell("ip neighbor add 10.0.0.77 lladdr 02:00:00:00:00:77 dev eth0 nud stale");
	/* A second lookup does not ask the kernel, which could block. */
	assert_int_equal(bfd_neighbor(rig.bfd, &ip, eth0, mac), -EHOSTUNREACH);
	run_for(rig.loop, STEP);
	assert_non_null(rig.bfd->neighbors.events);
	assert_int_equal(bfd_neighbor(rig.bfd, &ip, eth0, mac), 0);
	assert_int_equal(mac[5], 0x77);
	shell("ip neighbor del 10.0.0.77 dev eth0");
	assert_int_equal(bfd_neighbor(rig.bfd, &ip, eth0, mac), 0);
	run_until(rig.loop, bfd_neighbor(rig.bfd, &ip, eth0, mac) == -EHOSTUNREACH);
	bfd_neighbors_close(rig.bfd);
}

#define TEST(name, family) cmocka_unit_test_setup_teardown(name, setup_##family, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_silent_router_times_out, ipv4),
		TEST(test_silent_router_times_out, ipv6),
		TEST(test_multihop_from_a_source_address, ipv4),
		TEST(test_multihop_from_a_source_address, ipv6),
		TEST(test_queued_packet_is_read_before_the_timeout, ipv4),
		TEST(test_sockets_close_after_admin_down, ipv4),
		TEST(test_port_in_use_is_retried, ipv4),
		TEST(test_reverse_path_follows_the_route, ipv4),
		TEST(test_sockets_follow_the_vrf, ipv4),
		TEST(test_echo, ipv4),
		TEST(test_echo, ipv6),
		TEST(test_queued_echo_is_read_before_the_timeout, ipv4),
		TEST(test_neighbor_changes, ipv4),
	};

	netns_require();
	return cmocka_run_group_tests(tests, network_create, NULL);
}
