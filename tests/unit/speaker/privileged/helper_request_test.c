/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which requests the helper accepts from the speaker.
 */
#include "speaker/helper/request.h"

#include <sys/socket.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/protocol/protocol.h"
#include "speaker/helper/channel.h"
#include "tests/unit/support/helpers.h"

#define S USEC_PER_SEC

static bool accepts(enum helper_role role, struct helper_request request)
{
	_cleanup_(buf_fini) struct buf data = {0};
	struct helper_request decoded;

	helper_request_encode(&request, &data);
	for (size_t len = 0; len < data.len; len++)
		assert_false(helper_request_decode(data.data, len, role, &decoded));
	assert_false(helper_request_decode(data.data, data.len + 1, role, &decoded));
	assert_true(data.len <= HELPER_REQUEST_MAX);
	return helper_request_decode(data.data, data.len, role, &decoded);
}

static bool accepts_socket(struct socket_spec spec)
{
	return accepts(HELPER_ROLE_SOCKETS, (struct helper_request){HELPER_OPEN_SOCKET, spec});
}

static void test_sockets(void **state)
{
	(void)state;
	assert_true(accepts_socket((struct socket_spec){SOCKET_ARP, .ifindex = 2}));
	assert_true(accepts_socket((struct socket_spec){SOCKET_HEARTBEAT}));
	assert_true(accepts_socket((struct socket_spec){SOCKET_DIAG}));
	assert_true(accepts_socket((struct socket_spec){SOCKET_TCP, IP_V6, 0, "123456789012345"}));
	assert_false(
		accepts_socket((struct socket_spec){SOCKET_TCP, IP_V6, 0, "1234567890123456"}));
	assert_true(accepts_socket((struct socket_spec){SOCKET_BGP_LISTENER, IP_V4, .port = 179}));
	assert_true(accepts_socket((struct socket_spec){SOCKET_BGP_LISTENER, IP_V6, .port = 1024}));
	assert_false(
		accepts_socket((struct socket_spec){SOCKET_BGP_LISTENER, IP_V4, .port = 1023}));
	assert_false(accepts_socket((struct socket_spec){SOCKET_ARP}));
	assert_false(accepts_socket((struct socket_spec){SOCKET_NDP}));
	assert_false(accepts_socket((struct socket_spec){SOCKET_ARP, .ifindex = 1u << 31}));
	assert_false(accepts_socket((struct socket_spec){SOCKET_UDP}));
	assert_false(accepts(HELPER_ROLE_DATA_PLANE,
			     (struct helper_request){HELPER_OPEN_SOCKET, {SOCKET_HEARTBEAT}}));
	assert_false(accepts_socket((struct socket_spec){SOCKET_ICMP, 5}));
	assert_false(accepts_socket((struct socket_spec){SOCKET_KINDS, IP_V4, 2}));
}

static void test_static_mode(void **state)
{
	static const struct {
		enum helper_op op;
		const char *vip, *peer;
		uint16_t port;
		usec_t duration;
		bool accepted;
	} cases[] = {
		{HELPER_LEASE, "10.0.0.9", NULL, 0, 61 * S, true},
		{HELPER_LEASE, "10.0.0.9", NULL, 0, S - 1000, false},
		{HELPER_LEASE, "10.0.0.9", NULL, 0, 121 * S, false},
		{HELPER_LEASE, "0.0.0.0", NULL, 0, S, false},
		{HELPER_LEASE, "ff02::1", NULL, 0, S, false},
		{HELPER_RELEASE, "fd00::9", NULL, 0, 0, true},
		{HELPER_RELEASE, "127.0.0.1", NULL, 0, 0, false},
		{HELPER_RELEASE, "::1", NULL, 0, 0, false},
		{HELPER_RELEASE, NULL, NULL, 0, 0, false},
		{HELPER_FORWARD, "10.0.0.9", "10.0.0.2", 0, S, true},
		{HELPER_FORWARD, "10.0.0.9", "10.0.0.2", 0, 0, false},
		{HELPER_FORWARD, "10.0.0.9", "10.0.0.2", 0, 120 * S, true},
		{HELPER_FORWARD, "10.0.0.9", "10.0.0.2", 0, 120 * S + 1000, false},
		{HELPER_FORWARD, "10.0.0.9", NULL, 0, S, false},
		{HELPER_FORWARD, "10.0.0.9", "0.0.0.0", 0, S, false},
		{HELPER_FORWARD, "10.0.0.9", "224.0.0.1", 0, S, false},
		{HELPER_FORWARD, "10.0.0.9", "fd00::2", 0, S, false},
		{HELPER_LIST_CLIENTS, "10.0.0.9", NULL, 6443, 0, true},
		{HELPER_LIST_CLIENTS, "10.0.0.9", NULL, 0, 0, false},
		{HELPER_FORWARD_CLEAR, NULL, NULL, 0, 0, true},
		{HELPER_TICKLE, "fd00::9", "fd00::2", 6443, 0, true},
		{HELPER_TICKLE, "fd00::9", "ff02::1", 6443, 0, false},
		{HELPER_TICKLE, "fd00::9", "10.0.0.2", 6443, 0, false},
		{HELPER_TICKLE, "fd00::9", "fd00::2", 0, 0, false},
		{HELPER_OPS, "10.0.0.9", "10.0.0.2", 6443, S, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct helper_request q = {cases[i].op, .port = cases[i].port,
					   .duration = cases[i].duration};

		if (cases[i].vip)
			q.vip = ip_of(cases[i].vip);
		if (cases[i].peer)
			q.peer = ip_of(cases[i].peer);
		if (accepts(HELPER_ROLE_STATIC, q) != cases[i].accepted)
			fail_msg("case %zu", i);
		assert_false(accepts(HELPER_ROLE_SOCKETS, q));
		assert_false(accepts(HELPER_ROLE_DATA_PLANE, q));
	}
}

static bool data_plane_accepts(enum dataplane_op op, struct dataplane_view view)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(buf_fini) struct buf data = {0};
	struct dataplane_request request = {op, .actions = {FEATURE_UPDATE}, .view = view};

	request.view.self = "self";
	dataplane_request_encode(&request, &data);
	assert_false(dataplane_request_decode(data.data, data.len - 1, a, &request));
	assert_false(dataplane_request_decode(data.data, data.len + 1, a, &request));
	return dataplane_request_decode(data.data, data.len, a, &request);
}

static const struct service service = {.session_affinity = "", .external_traffic_policy = ""};

/* The data plane gets the VIP before and after a valid one. */
static void assert_vip(struct ip ip, bool accepted)
{
	static const enum helper_op ops[] = {HELPER_LEASE, HELPER_RELEASE, HELPER_FORWARD,
					     HELPER_LIST_CLIENTS, HELPER_TICKLE};
	const struct dataplane_vip valid = {.ip = ip_of("192.0.2.1"), .service = &service};
	const struct dataplane_vip vips[] = {valid, {.ip = ip, .service = &service}, valid};
	struct helper_request q = {.vip = ip, .port = 6443, .duration = S};

	q.peer = ip_of(ip.family == IP_V4 ? "10.0.0.2" : "fd00::2");
	for (size_t i = 0; i < ARRAY_SIZE(ops); i++) {
		q.op = ops[i];
		assert_int_equal(accepts(HELPER_ROLE_STATIC, q), accepted);
	}
	for (size_t i = 0; i < 2; i++) {
		const struct dataplane_view view = {.vips = vips + i, .n_vips = 2};

		assert_int_equal(data_plane_accepts(DATAPLANE_APPLY, view), accepted);
	}
}

static void test_vips_of_every_operation(void **state)
{
	static const char *const valid[] = {"126.255.255.255", "128.0.0.0", "::2", "7f00::1"};
	static const char *const invalid[] = {"127.0.0.1", "127.255.0.53", "::1",    "0.0.0.0",
					      "::",        "224.0.0.1",    "ff02::1"};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(valid); i++)
		assert_vip(ip_of(valid[i]), true);
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
		assert_vip(ip_of(invalid[i]), false);
	assert_vip((struct ip){0}, false);
	assert_vip((struct ip){IP_V6, {[10] = 0xff, 0xff, 127, 0, 0, 1}}, false);
}

static void test_data_plane_views(void **state)
{
	static const char *const names[] = {"123456789012345", "1234567890123456"};
	const struct ip v4 = ip_of("10.0.0.1"), v6 = ip_of("fd00::1");
	const struct dataplane_vip without_pods = {.ip = v4,
						   .service = &service,
						   .shares = &(struct announce_share){"a", 0},
						   .n_shares = 1};
	const struct {
		struct flow_peer peer;
		bool accepted;
	} peers[] = {
		{{"a", .v4 = v4, .v6 = v6, .ifindex4 = 1, .ifindex6 = 1}, true},
		{{"a", .v4 = v6}, false},
		{{"a", .v6 = v4}, false},
		{{"a", .v6 = v6, .ifindex4 = 1}, false},
		{{"a", .v4 = v4, .ifindex6 = 1}, false},
		{{"a", .local = v4, .remote = v4, .n_macs = 1}, true},
		{{"a", .local = v4, .remote = v6, .n_macs = 1}, false},
		{{"a", .local = v4, .remote = v4}, false},
	};
	const struct {
		struct dataplane_view view;
		bool accepted;
	} views[] = {
		{{.self4 = v4, .self6 = v6, .interfaces = {names, 1}}, true},
		{{.self4 = v6}, false},
		{{.self6 = v4}, false},
		{{.interfaces = {names, 2}}, false},
		{{.vips = &without_pods, .n_vips = 1}, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(peers); i++) {
		const struct dataplane_view view = {.peers = &peers[i].peer, .n_peers = 1};

		if (data_plane_accepts(DATAPLANE_APPLY, view) != peers[i].accepted)
			fail_msg("peer %zu", i);
	}
	for (size_t i = 0; i < ARRAY_SIZE(views); i++)
		if (data_plane_accepts(DATAPLANE_APPLY, views[i].view) != views[i].accepted)
			fail_msg("view %zu", i);
	assert_false(data_plane_accepts(DATAPLANE_READ, views[0].view));
	assert_false(data_plane_accepts(DATAPLANE_POLL, views[0].view));
	assert_false(data_plane_accepts(DATAPLANE_APPLY + 1, views[0].view));
}

static void test_request_size(void **state)
{
	_cleanup_(buf_fini) struct buf request = {0}, received = {0};
	int pair[2];

	(void)state;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
	channel_request_begin(&request);
	buf_add_str(&request, "1234");
	channel_request_end(&request);
	for (size_t max = 4; max >= 3; max--) {
		assert_true(channel_send(pair[0], request.data, request.len, -1));
		assert_int_equal(channel_receive_request(pair[1], max, &received), max == 4);
	}
	assert_string_equal(buf_str(&received), "1234");
	close(pair[0]);
	close(pair[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_sockets),
		cmocka_unit_test(test_static_mode),
		cmocka_unit_test(test_vips_of_every_operation),
		cmocka_unit_test(test_data_plane_views),
		cmocka_unit_test(test_request_size),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
