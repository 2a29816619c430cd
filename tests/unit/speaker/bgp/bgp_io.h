/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The network, the engine and the router's sockets for bgp_io_test.c.
 */
#ifndef TESTS_UNIT_SPEAKER_BGP_BGP_IO_H
#define TESTS_UNIT_SPEAKER_BGP_BGP_IO_H

#include <errno.h>
#include <fcntl.h>
#include <linux/tcp.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include "speaker/bgp/io.h"
#include "speaker/net/netlink.h"
#include "tests/unit/speaker/bgp/bgp_helpers.h"

#define ROUTER_PORT  1179
#define SPEAKER_PORT 2179

/* The speaker's and the router's address in each family. All of them are on the loopback device. */
static const char *const speaker_ips[] = {"192.0.2.1", "2001:db8::1"};
static const char *const router_ips[] = {"192.0.2.2", "2001:db8::2"};

static const char network[] = "PATH=$PATH:/usr/sbin:/sbin ip -batch - <<END\n"
			      "link set lo up\n"
			      "address add 192.0.2.1/32 dev lo\n"
			      "address add 192.0.2.2/32 dev lo\n"
			      "address add 169.254.0.2/32 dev lo\n"
			      "address add 2001:db8::1/128 dev lo nodad\n"
			      "address add 2001:db8::2/128 dev lo nodad\n"
			      "END";
static const char veth[] = "PATH=$PATH:/usr/sbin:/sbin ip -batch - <<END\n"
			   "link add near type veth peer name far\n"
			   "link set near addrgenmode none\n"
			   "link set far addrgenmode none\n"
			   "address add fe80::1/64 dev near nodad\n"
			   "address add fe80::2/64 dev far nodad\n"
			   "address add 198.51.100.1/32 dev near\n"
			   "address add 198.51.100.2/32 dev near\n"
			   "link set near up\n"
			   "link set far up\n"
			   "END";

static struct ev_loop *loop;
static struct links *links;
static struct netlink *netlink;
static struct bgp *bgp;
static struct bgp_peer_config cfg;
static struct bgp_peer *peer;
static struct buf events;
static int fds[256];
static size_t n_fds;

/* Runs the event loop until `condition` holds. The deadline only ends a test that has failed. */
#define RUN_UNTIL(condition)                                                                       \
	do {                                                                                       \
		usec_t end_ = clock_now() + 15 * USEC_PER_SEC;                                     \
		while (!(condition))                                                               \
			step(end_);                                                                \
	} while (0)

static inline void step(usec_t end)
{
	assert_true(clock_now() < end);
	ev_run(loop, EVRUN_NOWAIT);
	poll(NULL, 0, 1);
}

static inline void on_event(void *user, const struct bgp_event *ev)
{
	buf_printf(user, "%s\n", ev->text);
}

static inline int keep(int fd)
{
	assert_true(fd >= 0 && n_fds < ARRAY_SIZE(fds));
	return fds[n_fds++] = fd;
}

static inline void drop(int fd)
{
	for (size_t i = 0; i < n_fds; i++)
		if (fds[i] == fd)
			fds[i] = fds[--n_fds];
	close(fd);
}

static inline bool is_readable(int fd)
{
	return poll(&(struct pollfd){fd, POLLIN, 0}, 1, 0) == 1;
}

static inline int get_int(int fd, int level, int option)
{
	int value = -1;

	assert_int_equal(getsockopt(fd, level, option, &value, &(socklen_t){sizeof(value)}), 0);
	return value;
}

static inline void set_int(int fd, int level, int option, int value)
{
	assert_int_equal(setsockopt(fd, level, option, &value, sizeof(value)), 0);
}

static inline int count_open_fds(void)
{
	int n = 0;

	for (int fd = 0; fd < 512; fd++)
		n += fcntl(fd, F_GETFD) >= 0;
	return n;
}

static int fds_before;

static inline void start(uint16_t listen_port, int v6)
{
	bgp = bgp_free(bgp);
	while (n_fds > 0)
		close(fds[--n_fds]);
	buf_clear(&events);
	bgp = bgp_new(loop, &(struct bgp_options){"node", listen_port, .links = links}, on_event,
		      &events);
	cfg = (struct bgp_peer_config){.name = "p",
				       .address = ip_of(router_ips[v6]),
				       .port = ROUTER_PORT,
				       .source = ip_of(speaker_ips[v6]),
				       .local_asn = 1,
				       .peer_asn = 2,
				       .families = BOTH_FAMILIES,
				       .connect_s = 1};
}

static inline int teardown(void **state)
{
	(void)state;
	while (n_fds > 0)
		close(fds[--n_fds]);
	bgp = bgp_free(bgp);
	buf_fini(&events);
	/* No descriptor and no watcher may be left. */
	return count_open_fds() == fds_before && !ev_run(loop, EVRUN_NOWAIT) ? 0 : -1;
}

#define IO_TEST(f) cmocka_unit_test_teardown(f, teardown)

static inline void configure(void)
{
	bgp_router_set_peers(bgp_router(bgp), &cfg, 1, clock_now());
	peer = bgp_router(bgp)->peers[0];
	bgp_flush(bgp);
}

/* Returns a TCP socket of the router that is bound to `ip` and sends with this TTL. */
static inline int router_socket(const char *ip, uint16_t port, int ttl)
{
	struct ip local = ip_of(ip);
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&local, port, &ss);
	int fd = keep(socket(ss.ss_family, SOCK_STREAM | SOCK_NONBLOCK, 0));

	set_int(fd, SOL_SOCKET, SO_REUSEADDR, 1);
	if (local.family == IP_V6)
		set_int(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, ttl);
	else
		set_int(fd, IPPROTO_IP, IP_TTL, ttl);
	sockaddr_set_scope(&ss, if_nametoindex("far"));
	assert_int_equal(bind(fd, (struct sockaddr *)&ss, len), 0);
	assert_int_equal(port ? listen(fd, 8) : 0, 0);
	return fd;
}

/* Returns whether the handshake with the speaker's listener completes within `wait_ms`. */
static inline bool router_connect(int fd, const char *ip, int wait_ms)
{
	struct ip remote = ip_of(ip);
	struct sockaddr_storage ss;
	socklen_t len = sockaddr_from_ip(&remote, SPEAKER_PORT, &ss);

	sockaddr_set_scope(&ss, if_nametoindex("far"));
	if (connect(fd, (struct sockaddr *)&ss, len) < 0 && errno != EINPROGRESS)
		return false;
	return poll(&(struct pollfd){fd, POLLOUT, 0}, 1, wait_ms) == 1 &&
	       get_int(fd, SOL_SOCKET, SO_ERROR) == 0;
}

static inline int router_accept(int listener)
{
	RUN_UNTIL(is_readable(listener));
	return keep(accept4(listener, NULL, NULL, SOCK_NONBLOCK));
}

/* Sends an OPEN for AS 2 and a KEEPALIVE. */
static inline void router_open(int fd)
{
	uint8_t data[HEX_MAX];
	size_t n = hex_decode(MARKER "001d 01 04 0002 0000 00000001 00" MARKER "0013 04", data);

	assert_int_equal(write(fd, data, n), n);
}

/* Returns the type of the next message, or 0 if the speaker closed the connection. */
static inline uint8_t router_read(int fd)
{
	uint8_t m[BGP_MSG_MAX];
	ssize_t n;

	RUN_UNTIL(is_readable(fd));
	if (read(fd, m, 19) < 19)
		return 0;
	n = (m[16] << 8 | m[17]) - 19;
	assert_int_equal(read(fd, m + 19, (size_t)n), n);
	return m[18];
}

#endif
