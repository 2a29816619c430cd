/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Private network namespaces for tests against the real kernel. Requires ip(8), nft(8), and root:
 * in a user namespace, the kernel may reject the rules that modify packets.
 *
 * The namespace is a node that forwards packets. Its interface eth0 has the addresses 10.0.0.1/24
 * and fd00::1/64, and the other end of that veth pair is "wire". Hosts 2, 3 and 254 (the default
 * gateway) are permanent neighbors. Host N has the MAC address 02:00:00:00:00:N.
 */
#ifndef TESTS_UNIT_SUPPORT_NETNS_H
#define TESTS_UNIT_SUPPORT_NETNS_H

#define EXIT_SKIPPED 77 /* the exit status of a test program that cannot run on this machine */

/*
 * Call first. If this machine lacks a privilege, a program or a kernel feature that the data plane
 * needs, prints the reason and exits with the status that ctest reports as "Skipped".
 */
void netns_require(void);
/* Moves this process to a new namespace. A cmocka setup function. */
int netns_setup(void **state);
/* Returns a file descriptor for the current namespace. Shell commands inherit it. */
int namespace_open(void);
void namespace_enter(int fd);

/* Shell commands that wait for the kernel. */
#define WAIT_FOR(command) "timeout 60 sh -c 'until " command "; do sleep 0.01; done'\n"
#define WAIT_UP(link)     WAIT_FOR("ip link show " link " | grep -q \"state UP\"")
#define WAIT_LOCAL(ipv6)  WAIT_FOR("ip -6 route show table local | grep -q \"^local " ipv6 " \"")

/* Runs a shell command, and fails the test if the command fails. */
void shell(const char *command);
/* Fails the test unless the output of a shell command contains (`present`) or lacks `text`. */
void expect_output(const char *command, bool present, const char *text);
/* Fails the test unless the metrics contain a series whose line ends in `suffix`. */
void expect_metric(const char *suffix);
/* Drops or restores CAP_NET_ADMIN. Shell commands keep the capability. */
void set_net_admin(bool enabled);

#endif
