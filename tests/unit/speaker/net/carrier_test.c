/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The carrier changes that netlink reports after a stall, against the real kernel.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <ev.h>
#include <sched.h>
#include <unistd.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "speaker/net/netlink.h"
#include "tests/unit/support/netns.h"

#define SET_DOWN(link) "ip link set " link " down\n"
#define SET_UP(link)   "ip link set " link " up\n" WAIT_UP(link)

struct observer {
	struct links *links;
	struct buf seen; /* for each call of on_change(), how many of the two links have carrier */
};

static void on_change(void *user)
{
	struct observer *o = user;

	buf_printf(&o->seen, "%d",
		   links_has_carrier(o->links, links_find_by_name(o->links, "up1")) +
			   links_has_carrier(o->links, links_find_by_name(o->links, "up2")));
}

/* Reads all notifications of the commands in one batch. */
static void expect_calls(struct ev_loop *loop, struct observer *o, const char *commands,
			 const char *expected)
{
	shell(commands);
	ev_run(loop, EVRUN_NOWAIT);
	assert_string_equal(buf_str(&o->seen), expected);
	buf_clear(&o->seen);
}

/*
 * Creates the veth links up1 and up2, with their peers in another namespace. When a link goes down,
 * the kernel reports its peer's carrier loss asynchronously. If the watcher saw the peers, that
 * report could arrive in a later batch and cause an extra call.
 *
 * Returns a file descriptor for the peers' namespace. Closing it deletes the links.
 */
static int veths_create(void)
{
	int node = namespace_open();
	_cleanup_free_ char *create =
		xasprintf("for i in 1 2; do ip link add tor$i up type veth peer name up$i "
			  "netns /proc/self/fd/%d; done",
			  node);

	assert_int_equal(unshare(CLONE_NEWNET), 0);
	shell(create);
	int peers = namespace_open();

	namespace_enter(node);
	close(node);
	shell(SET_UP("up1") SET_UP("up2"));
	return peers;
}

static void test_batch_hides_no_carrier_loss(void **state)
{
	struct ev_loop *loop = ev_loop_new(0);
	struct observer o = {links_new(NULL, NULL)};
	struct netlink *netlink;
	int peers_namespace = veths_create();

	(void)state;
	assert_int_equal(netlink_new(loop, o.links, on_change, &o, &netlink), 0);
	expect_calls(loop, &o, SET_DOWN("up1") SET_UP("up1"), "12");

	/* Many links, such as the VLANs of one port, still cost one call. */
	expect_calls(loop, &o, SET_DOWN("up1") SET_DOWN("up2"), "0");
	expect_calls(loop, &o, SET_UP("up1") SET_UP("up2"), "2");
	expect_calls(loop, &o, SET_DOWN("up1") SET_DOWN("up2") SET_UP("up1") SET_UP("up2"), "02");
	netlink_free(netlink);
	links_free(o.links);
	buf_fini(&o.seen);
	ev_loop_destroy(loop);
	close(peers_namespace);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_batch_hides_no_carrier_loss, netns_setup)};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
