/*
 * speaker/health/vip_traffic.c: the observer of clients, against the real kernel. The test
 * decides when the checks await a client.
 */
#include <net/if.h>

#include "metallb/xalloc.h"
#include "speaker/health/vip_traffic.h"
#include "tests/unit/io_helpers.h"
#include "tests/unit/netns.h"

#define PORT 80

static const char *const servers[CHECKS_FAMILIES] = {"10.0.0.1", "fd00::1"};
static bool awaiting[CHECKS_FAMILIES];

struct sightings {
	unsigned attempts, replies;
	struct ip ip;
};

bool __wrap_checks_awaits_client(const struct checks *c, size_t family);

bool __wrap_checks_awaits_client(const struct checks *c, size_t family)
{
	(void)c;
	return awaiting[family];
}

static void on_seen(void *user, const struct ip *ip, bool is_reply, unsigned ifindex)
{
	struct sightings *seen = user;

	assert_int_equal(ifindex, if_nametoindex("lo"));
	seen->ip = *ip;
	++*(is_reply ? &seen->replies : &seen->attempts);
}

static void datagram_send(size_t family, uint16_t port)
{
	struct ip server = ip_of(servers[family]);
	struct sockaddr_storage to;
	socklen_t len = sockaddr_from_ip(&server, port, &to);
	int fd = socket_bound(SOCK_DGRAM, &server, 0);

	assert_int_equal(sendto(fd, "", 1, 0, (struct sockaddr *)&to, len), 1);
	close(fd);
}

/* Connects to a port of the family's server IP, and returns the result of connect(2). */
static int connection_try(size_t family, uint16_t port)
{
	struct ip server = ip_of(servers[family]);
	struct sockaddr_storage to;
	socklen_t len = sockaddr_from_ip(&server, port, &to);
	int fd = socket_bound(SOCK_STREAM, &server, 0),
	    r = connect(fd, (struct sockaddr *)&to, len);

	close(fd);
	return r;
}

static void test_attempts_and_replies_of_the_awaited_family_are_seen(void **state)
{
	struct ev_loop *loop = ev_loop_new(0);
	struct sightings seen;
	struct vip_traffic *s = vip_traffic_new(loop, NULL, on_seen, &seen);
	int listeners[CHECKS_FAMILIES];

	(void)state;
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		struct ip server = ip_of(servers[f]);

		listeners[f] = socket_bound(SOCK_STREAM, &server, PORT);
		assert_int_equal(listen(listeners[f], 8), 0);
	}
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		struct ip server = ip_of(servers[f]);

		seen = (struct sightings){0};
		awaiting[f] = true;
		awaiting[!f] = false;
		vip_traffic_flush(s);
		int fd = socket_find(AF_PACKET, SOCK_DGRAM);

		assert_int_equal(connection_try(!f, PORT), 0);
		datagram_send(f, 4789);
		assert_false(is_readable(fd, 0));
		assert_int_equal(connection_try(f, PORT + 1), -1);
		run_until(loop, !is_readable(fd, 0));
		assert_true(seen.attempts == 1 && seen.replies == 0 && ip_eq(&seen.ip, &server));
		assert_int_equal(connection_try(f, PORT), 0);
		datagram_send(f, PORT);
		run_until(loop, !is_readable(fd, 0));
		assert_true(seen.attempts == 2 && seen.replies == 2 && ip_eq(&seen.ip, &server));
	}
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		close(listeners[f]);
	vip_traffic_free(s);
	ev_loop_destroy(loop);
}

static void test_sockets_are_open_only_while_a_client_is_awaited(void **state)
{
	static const bool steps[][CHECKS_FAMILIES] = {{false, false}, {true, false}, {true, true},
						      {true, true},   {false, true}, {false, false},
						      {true, true}};
	struct ev_loop *loop = ev_loop_new(0);
	int before = sockets_count();
	struct vip_traffic *s = vip_traffic_new(loop, NULL, on_seen, NULL);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		memcpy(awaiting, steps[i], sizeof(awaiting));
		vip_traffic_flush(s);
		assert_int_equal(sockets_count() - before,
				 awaiting[CHECKS_V4] + awaiting[CHECKS_V6]);
	}
	assert_null(vip_traffic_free(vip_traffic_free(s)));
	assert_int_equal(sockets_count(), before);
	ev_loop_destroy(loop);
}

#define TEST(name) cmocka_unit_test_setup(name, netns_setup)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_attempts_and_replies_of_the_awaited_family_are_seen),
		TEST(test_sockets_are_open_only_while_a_client_is_awaited),
	};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
