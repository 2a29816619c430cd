/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The link table after a receive buffer overrun, against the real kernel.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <ev.h>

#include "metallb/xalloc.h"
#include "speaker/net/netlink.h"
#include "tests/unit/support/netns.h"

#define LINKS 128 /* more than the iterations of the event loop that empty the largest buffer */
#define FLOOD                                                                                      \
	"for i in $(seq 8000); do echo link set wire mtu $((1400 + i % 2)); done | ip -batch -\n"  \
	"awk '$2 == 0 && $9 > 0 { found = 1 } END { exit !found }' /proc/net/netlink\n"

struct watcher {
	struct ev_loop *loop;
	struct links *links;
	struct netlink *netlink;
};

static void on_change(void *user)
{
	(void)user;
}

static struct watcher watcher_start(void)
{
	struct watcher w = {ev_loop_new(0), links_new(NULL, NULL)};

	assert_int_equal(netlink_new(w.loop, w.links, on_change, NULL, &w.netlink), 0);
	return w;
}

static void watcher_drain(const struct watcher *w)
{
	for (int i = 0; i < 2 * LINKS; i++)
		ev_run(w->loop, EVRUN_NOWAIT);
}

static void watcher_stop(struct watcher *w)
{
	netlink_free(w->netlink);
	links_free(w->links);
	ev_loop_destroy(w->loop);
}

/* One link is renamed after each batch of messages, before and after the dump has listed it. */
static void test_change_while_the_queue_drains(void **state)
{
	_cleanup_free_ char *create =
		xasprintf("for i in $(seq %d); do echo link add a$i type veth peer name peer$i; "
			  "done | ip -batch -",
			  LINKS);

	(void)state;
	shell(create);
	struct watcher w = watcher_start();

	shell(FLOOD);
	for (int i = 1; i <= LINKS; i++) {
		_cleanup_free_ char *command = xasprintf("ip link set a%d name b%d", i, i);

		ev_run(w.loop, EVRUN_NOWAIT);
		shell(command);
	}
	watcher_drain(&w);
	for (int i = 1; i <= LINKS; i++) {
		_cleanup_free_ char *name = xasprintf("b%d", i);

		if (!links_find_by_name(w.links, name))
			fail_msg("the link table lacks %s", name);
	}
	watcher_stop(&w);
}

/* The queue still has notifications about the link, which must not count as part of the dump. */
static void test_deletion_during_the_overrun(void **state)
{
	struct watcher w = watcher_start();

	(void)state;
	shell("ip link add up1 type veth peer name tor1\n" FLOOD "ip link del up1");
	watcher_drain(&w);
	assert_int_equal(links_find_by_name(w.links, "up1"), 0);
	assert_int_not_equal(links_find_by_name(w.links, "wire"), 0);
	watcher_stop(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_change_while_the_queue_drains, netns_setup),
		cmocka_unit_test_setup(test_deletion_during_the_overrun, netns_setup)};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
