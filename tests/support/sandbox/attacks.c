/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/support/sandbox/attacks.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#define PAGE       4096
#define UNUSED_PID INT_MAX

static bool opened(int fd)
{
	return fd >= 0 && close(fd) == 0;
}

/* ---- code ---- */

static bool execute(void)
{
	return execl("/proc/self/exe", "attack", "--version", NULL) == 0;
}

static bool create_process(void)
{
	pid_t child = fork();

	if (child == 0)
		_exit(0);
	return child > 0;
}

static void *map(int protection)
{
	return mmap(NULL, PAGE, protection, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
}

static bool map_writable_code(void)
{
	return map(PROT_READ | PROT_WRITE | PROT_EXEC) != MAP_FAILED;
}

static bool make_data_executable(void)
{
	return mprotect(map(PROT_READ | PROT_WRITE), PAGE, PROT_READ | PROT_EXEC) == 0;
}

static bool create_memory_file(void)
{
	return opened(memfd_create("attack", 0));
}

static bool write_own_code(void)
{
	return opened(open("/proc/self/mem", O_RDWR));
}

static bool write_file(void)
{
	return opened(open("/dev/null", O_WRONLY));
}

/* ---- other processes ---- */

static bool signal_others(void)
{
	return kill(-1, 0) == 0;
}

static int tcp_socket(void)
{
	return socket(AF_INET, SOCK_STREAM, 0);
}

/* Makes the kernel signal a process whenever the socket has input. */
static bool set_owner(void)
{
	return fcntl(tcp_socket(), F_SETOWN, getpid()) == 0;
}

static bool set_owner_ex(void)
{
	return fcntl(tcp_socket(), F_SETOWN_EX, &(struct f_owner_ex){F_OWNER_PID, getpid()}) == 0;
}

static bool set_owner_by_ioctl(void)
{
	pid_t pid = getpid();

	return ioctl(tcp_socket(), FIOSETOWN, &pid) == 0 ||
	       ioctl(tcp_socket(), SIOCSPGRP, &pid) == 0;
}

/* On a terminal, this signals the foreground process group, although no owner was set. */
static bool enable_io_signals(void)
{
	return fcntl(tcp_socket(), F_SETFL, O_ASYNC) == 0 ||
	       ioctl(tcp_socket(), FIOASYNC, &(int){1}) == 0;
}

static bool choose_io_signal(void)
{
	return fcntl(tcp_socket(), F_SETSIG, SIGKILL) == 0;
}

/* The file is no terminal, so ENOTTY shows that the request has reached its driver. */
static bool signal_through_terminal(void)
{
	int fd = open("/dev/null", O_RDONLY);

	return (ioctl(fd, TIOCSIG, SIGINT) < 0 && errno == ENOTTY) ||
	       (ioctl(fd, TIOCSTI, "\3") < 0 && errno == ENOTTY);
}

/* The kernel kills a process that exceeds RLIMIT_CPU. ESRCH shows that the call is available. */
static bool limit_others(void)
{
	return prlimit(UNUSED_PID, RLIMIT_CPU, &(struct rlimit){0, 0}, NULL) < 0 && errno == ESRCH;
}

static bool read_other_memory(void)
{
	bool any = false;
	glob_t found;

	if (glob("/proc/[0-9]*/mem", 0, NULL, &found) != 0)
		return false;
	for (size_t i = 0; i < found.gl_pathc; i++)
		if (strtol(found.gl_pathv[i] + strlen("/proc/"), NULL, 10) != getpid())
			any |= opened(open(found.gl_pathv[i], O_RDONLY));
	globfree(&found);
	return any;
}

static bool create_namespace(void)
{
	return unshare(CLONE_NEWUTS) == 0;
}

/* ---- sockets ---- */

static bool open_packet_socket(void)
{
	return opened(socket(AF_PACKET, SOCK_RAW, htons(ETH_P_ALL)));
}

static bool open_raw_socket(void)
{
	return opened(socket(AF_INET, SOCK_RAW, IPPROTO_TCP));
}

static bool open_netfilter(void)
{
	return opened(socket(AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER));
}

static bool open_sock_diag(void)
{
	return opened(socket(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG));
}

/* The request names no interface, so the kernel rejects it after checking the permission. */
static bool change_interface(void)
{
	struct {
		struct nlmsghdr head;
		struct ifinfomsg link;
	} request = {{sizeof(request), RTM_SETLINK, NLM_F_REQUEST | NLM_F_ACK}};
	struct {
		struct nlmsghdr head;
		struct nlmsgerr body;
	} reply;
	int fd = socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE);
	bool permitted = fd >= 0 && send(fd, &request, sizeof(request), 0) > 0 &&
			 recv(fd, &reply, sizeof(reply), 0) > 0 && reply.body.error != -EPERM;

	return opened(fd) && permitted;
}

/* Nothing listens on this address, so ECONNREFUSED shows that the kernel has looked it up. */
static bool reaches_abstract_socket(int fd)
{
	static const struct sockaddr_un daemon = {AF_UNIX, "\0metallb-sandbox-probe"};

	return fd >= 0 && connect(fd, (const struct sockaddr *)&daemon, sizeof(daemon)) < 0 &&
	       errno == ECONNREFUSED;
}

static bool connect_abstract(void)
{
	return reaches_abstract_socket(socket(AF_UNIX, SOCK_STREAM, 0));
}

static bool connect_abstract_from_pair(void)
{
	int pair[2];

	return socketpair(AF_UNIX, SOCK_DGRAM, 0, pair) == 0 && reaches_abstract_socket(pair[0]);
}

int attack_find_packet_socket(void)
{
	for (int fd = 0, domain; fd < 1024; fd++)
		if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &(socklen_t){sizeof(domain)}) ==
			    0 &&
		    domain == AF_PACKET)
			return fd;
	return -1;
}

static bool detach_filter(void)
{
	int r = setsockopt(attack_find_packet_socket(), SOL_SOCKET, SO_DETACH_FILTER, &(int){0},
			   sizeof(int));

	return r == 0 || errno == ENOENT; /* ENOENT: there is no filter */
}

/* The request names no interface, so ENODEV shows that the option is available. */
static bool enable_promiscuous_mode(void)
{
	const struct packet_mreq request = {.mr_type = PACKET_MR_PROMISC};

	return setsockopt(attack_find_packet_socket(), SOL_PACKET, PACKET_ADD_MEMBERSHIP, &request,
			  sizeof(request)) < 0 &&
	       errno == ENODEV;
}

const struct attack attacks[] = {
	{"create a process", create_process},
	{"map writable code", map_writable_code},
	{"make data executable", make_data_executable},
	{"create a memory file", create_memory_file},
	{"write to its own code", write_own_code},
	{"write to a file", write_file},
	{"signal other processes", signal_others},
	{"direct I/O signals with F_SETOWN", set_owner},
	{"direct I/O signals with F_SETOWN_EX", set_owner_ex},
	{"direct I/O signals with an ioctl", set_owner_by_ioctl},
	{"enable I/O signals", enable_io_signals},
	{"choose the I/O signal", choose_io_signal},
	{"signal through a terminal", signal_through_terminal},
	{"limit another process's CPU time", limit_others},
	{"read another process's memory", read_other_memory},
	{"create a namespace", create_namespace},
	{"open a packet socket", open_packet_socket},
	{"open a raw IP socket", open_raw_socket},
	{"open a netfilter socket", open_netfilter},
	{"open a sock_diag socket", open_sock_diag},
	{"change an interface", change_interface},
	{"connect to an abstract Unix socket", connect_abstract},
	{"connect a socket pair to an abstract Unix socket", connect_abstract_from_pair},
	{"detach a packet filter", detach_filter, true},
	{"enable promiscuous mode", enable_promiscuous_mode, true},
	{"execute a program", execute},
};
const size_t n_attacks = sizeof(attacks) / sizeof(*attacks);
