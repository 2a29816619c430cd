/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The helper's request loop. This file replaces the functions that would change the kernel's state.
 */
#include <errno.h>

#include "metallb/xalloc.h"
#include "speaker/helper/channel.h"
#include "speaker/privileged/server.h"
#include "speaker/static/forward.h"
#include "speaker/static/kernel.h"
#include "tests/unit/support/io_helpers.h"

static const struct helper_request sample = {
	.vip = {IP_V4, {192, 0, 2, 1}},
	.peer = {IP_V4, {192, 0, 2, 2}},
	.port = 6443,
	.peer_port = 40000,
	.duration = 5 * USEC_PER_SEC,
};
static struct buf calls;
static int kernel_result;

static int called(const char *name, const struct ip *vip)
{
	assert_true(!vip || ip_eq(vip, &sample.vip));
	buf_printf(&calls, "%s;", name);
	return kernel_result;
}

int kernel_lease(const struct ip *vip, usec_t lifetime)
{
	assert_int_equal(lifetime, sample.duration);
	return called("lease", vip);
}

int kernel_release(const struct ip *vip)
{
	return called("release", vip);
}

int kernel_list_clients(const struct ip *vip, uint16_t port, struct static_client *out, size_t *n)
{
	assert_int_equal(port, sample.port);
	out[0] = out[1] = (struct static_client){sample.peer, sample.peer_port};
	*n = 2;
	return called("list", vip);
}

int kernel_reset_connections(const struct ip *vip, bool local_clients)
{
	return called(local_clients ? "reset all" : "reset remote", vip);
}

int kernel_tickle(const struct ip *vip, uint16_t port, const struct static_client *client)
{
	assert_true(port == sample.port && client->port == sample.peer_port);
	return called("tickle", vip);
}

int forward_start(struct nfnetlink *nl, const struct ip *vip, const struct ip *to, usec_t duration)
{
	assert_true(nl && ip_eq(to, &sample.peer) && duration == sample.duration);
	return called("forward", vip);
}

int forward_clear(struct nfnetlink *nl)
{
	assert_non_null(nl);
	return called("clear", NULL);
}

/* Serves the request, and an invalid one after it. Returns the channel that holds the replies. */
static int serve(enum helper_role role, const struct helper_request *request)
{
	const struct helper_request requests[] = {*request, {HELPER_LEASE}};
	int pair[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
	for (size_t i = 0; i < ARRAY_SIZE(requests); i++) {
		_cleanup_(buf_fini) struct buf out = {0};

		channel_request_begin(&out);
		helper_request_encode(&requests[i], &out);
		channel_request_end(&out);
		assert_true(channel_send(pair[0], out.data, out.len, -1));
	}
	shutdown(pair[0], SHUT_WR);
	helper_serve(pair[1], role);
	close(pair[1]);
	return pair[0];
}

/* Returns the file descriptor that came with the reply, or -1. */
static int expect_reply(int channel, int want)
{
	int result, fd;

	assert_true(channel_receive(channel, &result, sizeof(result), &fd));
	assert_int_equal(result, want);
	return fd;
}

/* Checks that the replies are still in step with the requests. */
static void finish(int channel, const char *want_calls)
{
	assert_int_equal(expect_reply(channel, -EINVAL), -1);
	assert_false(channel_receive(channel, &(char){0}, 1, NULL));
	close(channel);
	assert_string_equal(buf_str(&calls), want_calls);
	buf_fini(&calls);
}

static void test_errors_reach_the_speaker(void **state)
{
	static const char *const want[HELPER_OPS] = {
		[HELPER_LEASE] = "lease;",
		[HELPER_RELEASE] = "reset remote;release;reset all;",
		[HELPER_FORWARD] = "forward;",
		[HELPER_LIST_CLIENTS] = "list;",
		[HELPER_FORWARD_CLEAR] = "clear;",
		[HELPER_TICKLE] = "tickle;",
	};
	struct helper_request q = sample;

	(void)state;
	kernel_result = -EPERM;
	for (q.op = HELPER_LEASE; q.op < HELPER_OPS; q.op++) {
		for (int permitted = 0; permitted <= 1; permitted++) {
			int channel =
				serve(permitted ? HELPER_ROLE_STATIC : HELPER_ROLE_SOCKETS, &q);

			if (helper_op_has_reply(q.op))
				assert_int_equal(
					expect_reply(channel, permitted ? -EPERM : -EINVAL), -1);
			finish(channel, permitted ? want[q.op] : "");
		}
	}
}

static void test_clients_follow_their_count(void **state)
{
	struct helper_request q = sample;
	struct static_client clients[2];

	(void)state;
	kernel_result = 0;
	q.op = HELPER_LIST_CLIENTS;
	int channel = serve(HELPER_ROLE_STATIC, &q);

	expect_reply(channel, 2);
	assert_true(channel_receive(channel, clients, sizeof(clients), NULL));
	assert_int_equal(clients[1].port, sample.peer_port);
	finish(channel, "list;");
}

static void test_helper_keeps_no_socket(void **state)
{
	struct helper_request q = {HELPER_OPEN_SOCKET, {SOCKET_UDP, IP_V4, .device = "lo"}};
	int before = sockets_count();
	int channel = serve(HELPER_ROLE_SOCKETS, &q);

	(void)state;
	assert_int_equal(close(expect_reply(channel, 0)), 0);
	finish(channel, "");
	q.socket.device = "no-such-link";
	channel = serve(HELPER_ROLE_SOCKETS, &q);
	assert_int_equal(expect_reply(channel, -ENODEV), -1);
	finish(channel, "");
	assert_int_equal(sockets_count(), before);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_errors_reach_the_speaker),
		cmocka_unit_test(test_clients_follow_their_count),
		cmocka_unit_test(test_helper_keeps_no_socket),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
