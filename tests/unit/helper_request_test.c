/*
 * Which requests the helper accepts from the speaker.
 */
#include "speaker/helper/request.h"

#include "metallb/xalloc.h"
#include "tests/unit/helpers.h"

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
	assert_true(accepts_socket((struct socket_spec){SOCKET_TCP, IP_V6, 0, "123456789012345"}));
	assert_false(
		accepts_socket((struct socket_spec){SOCKET_TCP, IP_V6, 0, "1234567890123456"}));
	assert_true(accepts_socket((struct socket_spec){SOCKET_BGP_LISTENER, IP_V4, .port = 179}));
	assert_true(accepts_socket((struct socket_spec){SOCKET_BGP_LISTENER, IP_V6, .port = 1024}));
	assert_false(
		accepts_socket((struct socket_spec){SOCKET_BGP_LISTENER, IP_V4, .port = 1023}));
	assert_false(accepts_socket((struct socket_spec){SOCKET_NDP}));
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
		{HELPER_FORWARD, "10.0.0.9", "fd00::2", 0, S, false},
		{HELPER_LIST_CLIENTS, "10.0.0.9", NULL, 6443, 0, true},
		{HELPER_LIST_CLIENTS, "10.0.0.9", NULL, 0, 0, false},
		{HELPER_FORWARD_CLEAR, NULL, NULL, 0, 0, true},
		{HELPER_TICKLE, "fd00::9", "fd00::2", 6443, 0, true},
		{HELPER_TICKLE, "fd00::9", "ff02::1", 6443, 0, false},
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_sockets),
		cmocka_unit_test(test_static_mode),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
