/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gossip over loopback TCP: the limits on unauthenticated connections, and joining.
 */
#include <errno.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/gossip.h"
#include "speaker/gossip/message.h"
#include "tests/unit/support/io_helpers.h"

#define MIB          ((size_t)1 << 20)
#define BUFFERED_MAX (40 * MIB)
#define ACCEPTED_MAX 128

static struct rig {
	struct ev_loop *loop;
	struct gossip *gossip;
	struct sockaddr_storage listener;
	socklen_t listener_len;
	int clients[ACCEPTED_MAX + 1];
	size_t n_clients, n_drops;
	const char *drop_reason;
	struct swim_output joined;
} rig;

static void on_output(void *user, const struct swim_output *o)
{
	(void)user;
	if (o->type == SWIM_OUT_JOINED)
		rig.joined = *o;
	if (o->type != SWIM_OUT_DROP)
		return;
	rig.n_drops++;
	rig.drop_reason = o->reason;
}

static int setup(void **state)
{
	struct swim_config cfg = swim_config_lan();
	struct err err;

	(void)state;
	strcpy(cfg.name, "self");
	cfg.addr = ip_of("127.0.0.1");
	cfg.port = 0;
	cfg.tcp_timeout = 3600 * USEC_PER_SEC;
	cfg.keyring = (struct gsp_keyring){{{"0123456789abcdef", 16}}, 1};
	rig = (struct rig){.loop = ev_loop_new(0), .listener_len = sizeof(rig.listener)};
	if (gossip_new(rig.loop, &cfg, on_output, NULL, &rig.gossip, &err) < 0)
		fail_msg("%s", err.msg);
	return getsockname(socket_find(AF_INET, SOCK_STREAM), (struct sockaddr *)&rig.listener,
			   &rig.listener_len);
}

static int teardown(void **state)
{
	(void)state;
	gossip_free(rig.gossip);
	ev_loop_destroy(rig.loop);
	for (size_t i = 0; i < rig.n_clients; i++)
		close(rig.clients[i]);
	return 0;
}

static int client_connect(void)
{
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(connect(fd, (struct sockaddr *)&rig.listener, rig.listener_len), 0);
	rig.clients[rig.n_clients++] = fd;
	ev_run(rig.loop, EVRUN_NOWAIT);
	return fd;
}

/* Reports whether the server has read everything that the client has sent. */
static bool is_drained(int client)
{
	int queued;

	assert_int_equal(ioctl(client, SIOCOUTQ, &queued), 0);
	for (int fd = 0; !queued && fd < FD_SCAN_MAX; fd++)
		queued = socket_option(fd, SOL_SOCKET, SO_DOMAIN) == AF_INET && is_readable(fd, 0);
	return !queued;
}

/* Connects and sends the first `len` bytes of the longest possible message. */
static int client_buffer(size_t len)
{
	_cleanup_free_ uint8_t *data = xcalloc(1, len);
	struct wr w = wr_init(data, len);
	int fd = client_connect();

	wr_u8(&w, GSP_ENCRYPT);
	wr_u32(&w, GSP_STREAM_MAX);
	for (size_t sent = 0; sent < len; ev_run(rig.loop, EVRUN_NOWAIT)) {
		ssize_t n = send(fd, data + sent, len - sent, MSG_DONTWAIT | MSG_NOSIGNAL);

		assert_true(n > 0 || errno == EAGAIN);
		sent += (size_t)MAX(n, 0);
	}
	run_until(rig.loop, is_drained(fd));
	return fd;
}

static void assert_only_eviction(int fd, const char *reason)
{
	run_until(rig.loop, rig.n_drops > 0);
	wait_readable(fd);
	assert_int_equal(rig.n_drops, 1);
	assert_string_equal(rig.drop_reason, reason);
	for (size_t i = 0; i < rig.n_clients; i++)
		assert_int_equal(is_readable(rig.clients[i], 0), rig.clients[i] == fd);
}

/* Fills the buffers with three connections. Returns the second, which is the largest. */
static int buffers_fill(void)
{
	client_buffer(BUFFERED_MAX * 5 / 16);
	int largest = client_buffer(BUFFERED_MAX * 6 / 16);

	client_buffer(BUFFERED_MAX * 5 / 16);
	assert_int_equal(rig.n_drops, 0);
	return largest;
}

static void test_largest_stream_exceeds_the_buffer_limit(void **state)
{
	int largest = buffers_fill();

	(void)state;
	assert_int_equal(send(largest, "x", 1, 0), 1);
	assert_only_eviction(largest, "stream buffer limit exceeded");
}

static void test_new_stream_evicts_the_largest(void **state)
{
	int largest = buffers_fill();

	(void)state;
	assert_int_equal(send(client_connect(), &(uint8_t){GSP_ENCRYPT}, 1, 0), 1);
	assert_only_eviction(largest, "stream buffer limit exceeded");
}

static void test_connection_limit_evicts_the_oldest_idle_stream(void **state)
{
	(void)state;
	client_buffer(100);
	while (rig.n_clients <= ACCEPTED_MAX)
		client_connect();
	assert_only_eviction(rig.clients[1], "too many connections");
}

/* Joins the member at `to`. Returns NULL or the error. */
static const char *join(const struct sockaddr_storage *to)
{
	uint16_t port;
	struct ip addr = sockaddr_to_ip(to, &port);

	swim_join(gossip_swim(rig.gossip), clock_now(), &addr, port);
	gossip_flush(rig.gossip);
	run_until(rig.loop, rig.joined.type == SWIM_OUT_JOINED);
	assert_true(ip_eq(&rig.joined.addr, &addr) && rig.joined.port == port);
	return rig.joined.reason;
}

/* The member joins itself, and so runs both ends of the connection. */
static void test_join(void **state)
{
	(void)state;
	assert_null(join(&rig.listener));
}

static void test_refused_join_fails_before_the_timeout(void **state)
{
	struct ip loopback = ip_of("127.0.0.1");
	struct sockaddr_storage closed;
	int fd = socket_bound(SOCK_STREAM, &loopback, 0);

	(void)state;
	assert_int_equal(getsockname(fd, (struct sockaddr *)&closed, &(socklen_t){sizeof(closed)}),
			 0);
	assert_string_equal(join(&closed), "no response");
	close(fd);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_largest_stream_exceeds_the_buffer_limit),
		TEST(test_new_stream_evicts_the_largest),
		TEST(test_connection_limit_evicts_the_oldest_idle_stream),
		TEST(test_join),
		TEST(test_refused_join_fails_before_the_timeout),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
