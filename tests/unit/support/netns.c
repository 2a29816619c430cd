/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/netns.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <sched.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

#define CREATE_NODE                                                                                \
	"cd /proc/sys/net; echo 1 >ipv4/ip_forward; echo 1 >ipv6/conf/all/forwarding\n"            \
	"echo 0 >ipv6/conf/default/accept_dad; echo 0 >ipv4/conf/all/rp_filter\n"                  \
	"echo 0 >ipv4/conf/default/rp_filter\n"                                                    \
	"ip -batch - <<END\n"                                                                      \
	"link set lo up\n"                                                                         \
	"link add eth0 address 02:00:00:00:00:01 type veth peer name wire\n"                       \
	"link set wire addrgenmode none arp off up\n"                                              \
	"link set eth0 up\n"                                                                       \
	"address add 10.0.0.1/24 dev eth0\n"                                                       \
	"address add fd00::1/64 dev eth0 nodad\n"                                                  \
	"neighbor add 10.0.0.2 lladdr 02:00:00:00:00:02 dev eth0\n"                                \
	"neighbor add 10.0.0.3 lladdr 02:00:00:00:00:03 dev eth0\n"                                \
	"neighbor add 10.0.0.254 lladdr 02:00:00:00:00:fe dev eth0\n"                              \
	"neighbor add fd00::2 lladdr 02:00:00:00:00:02 dev eth0\n"                                 \
	"neighbor add fd00::3 lladdr 02:00:00:00:00:03 dev eth0\n"                                 \
	"neighbor add fd00::fe lladdr 02:00:00:00:00:fe dev eth0\n"                                \
	"route add default via 10.0.0.254\n"                                                       \
	"route add ::/0 via fd00::fe\n"                                                            \
	"END\n"

/* Uses nft(8) to check the kernel's features, so that a bug in our own rules cannot skip a test. */
#define CHECK_KERNEL                                                                               \
	"ip link add probe type vxlan id 1 dstport 1\n"                                            \
	"nft --check -f - <<END\n"                                                                 \
	"table ip probe { counter c {}; chain c { type nat hook prerouting priority 0;\n"          \
	"  ct state new fib daddr type local counter name c dup to 10.0.0.2 reject\n"              \
	"  tcp urgptr set 0 limit rate 1/second numgen random mod 2 0 redirect; }; }\n"            \
	"table ip6 probe { chain c { type nat hook postrouting priority 0;\n"                      \
	"  jhash ip6 saddr mod 2 0 dup to fd00::2 masquerade; }; }\n"                              \
	"table netdev probe { chain c { type filter hook ingress device eth0 priority 0;\n"        \
	"  fwd to wire; }; }\n"                                                                    \
	"END\n"

/* Returns whether the command succeeded, and appends its output and errors to `out`. */
static bool run(const char *command, struct buf *out)
{
	_cleanup_free_ char *script =
		xasprintf("exec 2>&1; set -e; PATH=$PATH:/usr/sbin:/sbin; %s", command);
	FILE *pipe = popen(script, "re");
	char line[512];

	assert_non_null(pipe);
	while (fgets(line, sizeof(line), pipe))
		buf_add_str(out, line);
	return pclose(pipe) == 0;
}

void shell(const char *command)
{
	expect_output(command, true, "");
}

void expect_output(const char *command, bool present, const char *text)
{
	_cleanup_(buf_fini) struct buf out = {0};

	if (!run(command, &out))
		fail_msg("%s failed:\n%s", command, buf_str(&out));
	if ((strstr(buf_str(&out), text) != NULL) != present)
		fail_msg("%s \"%s\" in the output of %s:\n%s", present ? "missing" : "unexpected",
			 text, command, buf_str(&out));
}

void expect_metric(const char *suffix)
{
	_cleanup_(buf_fini) struct buf text = {0};
	_cleanup_free_ char *end = xasprintf("%s\n", suffix);

	metrics_format(&text);
	if (!strstr(buf_str(&text), end))
		fail_msg("missing %s in:\n%s", suffix, buf_str(&text));
}

void set_net_admin(bool enabled)
{
	struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3};
	struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};

	assert_int_equal(syscall(SYS_capget, &header, sets), 0);
	sets[0].effective = sets[0].permitted & ~(enabled ? 0 : 1u << CAP_NET_ADMIN);
	assert_int_equal(syscall(SYS_capset, &header, sets), 0);
}

int namespace_open(void)
{
	int fd = open("/proc/self/ns/net", O_RDONLY);

	assert_true(fd >= 0);
	return fd;
}

void namespace_enter(int fd)
{
	assert_int_equal(setns(fd, CLONE_NEWNET), 0);
}

void netns_require(void)
{
	_cleanup_(buf_fini) struct buf reason = {0};

	if (unshare(CLONE_NEWNET) < 0)
		buf_printf(&reason, "cannot create a network namespace: %s", strerror(errno));
	else if (run(CREATE_NODE CHECK_KERNEL, &reason))
		return;
	printf("not run: %s: %s\n", program_invocation_short_name, buf_str(&reason));
	buf_fini(&reason);
	exit(EXIT_SKIPPED);
}

int netns_setup(void **state)
{
	(void)state;
	set_net_admin(true);
	assert_int_equal(unshare(CLONE_NEWNET), 0);
	shell(CREATE_NODE);
	/*
	 * The kernel adds the local route of an IPv6 address asynchronously. Until then, it would
	 * forward a packet for that address and report it as unreachable seconds later.
	 */
	shell(WAIT_LOCAL("fd00::1"));
	metrics_reset();
	return 0;
}
