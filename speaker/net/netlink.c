/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Subscribes to changes first, and then dumps the links, addresses and routes. If the kernel drops
 * messages (ENOBUFS) or interrupts a dump, the dump is repeated, and entries missing from it are
 * removed. A change of a default route also repeats the dump, because the kernel does not report
 * which route a new one replaces.
 */
#include "speaker/net/netlink.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <linux/filter.h>
#include <linux/if.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"

#define NETLINK_BUFFER   ((size_t)64 << 10)
#define NETLINK_RCVBUF   (4 << 20)
#define NETLINK_PER_WAKE 64 /* datagrams received before yielding to the event loop */

enum dump { DUMP_NONE, DUMP_LINKS, DUMP_ADDRESSES, DUMP_ROUTES };

struct netlink {
	struct ev_loop *loop;
	struct mnl_socket *sock;
	struct links *links;
	void (*on_change)(void *user);
	void *user;
	ev_io io;
	ev_timer retry;
	enum dump dump;
	bool dump_again;   /* The current dump is inconsistent and must be repeated. */
	bool congested;    /* The kernel may be dropping notifications; see dump_start(). */
	bool carrier_lost; /* A link has lost its carrier in the current batch. */
	unsigned seq;
	uint8_t *buf;
};

static void dump_request(struct netlink *nl, uint16_t type)
{
	alignas(struct nlmsghdr) char buf[128] = {0};
	struct nlmsghdr *head = mnl_nlmsg_put_header(buf);

	head->nlmsg_type = type;
	head->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	head->nlmsg_seq = ++nl->seq;
	if (type == RTM_GETLINK)
		mnl_nlmsg_put_extra_header(head, sizeof(struct ifinfomsg));
	else if (type == RTM_GETADDR)
		mnl_nlmsg_put_extra_header(head, sizeof(struct ifaddrmsg));
	else
		mnl_nlmsg_put_extra_header(head, sizeof(struct rtmsg));
	if (mnl_socket_sendto(nl->sock, head, head->nlmsg_len) < 0) {
		log_error("netlink: failed to request interface dump", "error", strerror(errno),
			  NULL);
		nl->dump = DUMP_NONE;
		ev_timer_again(nl->loop, &nl->retry);
	}
}

/*
 * After an overrun, the queue holds outdated notifications, and the kernel drops new ones without
 * another error until the queue is empty. Both have ended when the reply to the next request has
 * been read, so only the dump after that one is reliable.
 */
static void dump_start(struct netlink *nl)
{
	nl->dump_again = nl->congested;
	nl->congested = false;
	nl->dump = DUMP_LINKS;
	links_dump_begin(nl->links);
	dump_request(nl, RTM_GETLINK);
}

/* Starts a dump now, or after the current one. */
static void dump_repeat(struct netlink *nl)
{
	if (nl->dump == DUMP_NONE)
		dump_start(nl);
	else
		nl->dump_again = true;
}

/* Handles the end of one part of the dump. Returns whether the link table changed. */
static bool dump_done(struct netlink *nl)
{
	if (nl->dump == DUMP_NONE)
		return false;
	if (nl->dump_again) {
		dump_start(nl);
		return false;
	}
	if (nl->dump == DUMP_LINKS) {
		nl->dump = DUMP_ADDRESSES;
		dump_request(nl, RTM_GETADDR);
		return false;
	}
	if (nl->dump == DUMP_ADDRESSES) {
		nl->dump = DUMP_ROUTES;
		links_routes_begin(nl->links);
		dump_request(nl, RTM_GETROUTE);
		return links_dump_end(nl->links);
	}
	nl->dump = DUMP_NONE;
	return links_routes_end(nl->links);
}

/*
 * Like links_apply(), but reports a carrier loss before an event that may undo it. After a stall of
 * this process, one batch can have both, and the kernel has still flushed its neighbor cache.
 */
static bool event_apply(struct netlink *nl, const struct nl_event *e)
{
	bool had_carrier = links_has_carrier(nl->links, e->ifindex);

	if (nl->carrier_lost && !had_carrier && e->type == NL_LINK_NEW && e->flags & IFF_LOWER_UP) {
		nl->carrier_lost = false;
		nl->on_change(nl->user);
	}
	if (!links_apply(nl->links, e))
		return false;
	/* The initial dump calls no on_change(). */
	if (had_carrier && !links_has_carrier(nl->links, e->ifindex) && ev_is_active(&nl->io))
		nl->carrier_lost = true;
	return true;
}

static bool event_handle(struct netlink *nl, const struct nl_event *e)
{
	nl->dump_again |= e->interrupted;
	if (e->type == NL_DONE)
		return dump_done(nl);
	if (e->type == NL_ERROR && e->error != 0) {
		log_error("netlink: request failed", "error", strerror(-e->error), NULL);
		nl->dump = DUMP_NONE;
		ev_timer_again(nl->loop, &nl->retry);
		return false;
	}
	if ((e->type == NL_ROUTE || e->type == NL_ROUTE_DEL) && !e->dumped && e->prefix == 0)
		dump_repeat(nl);
	bool changed = event_apply(nl, e);

	/* The kernel silently deletes the IPv4 routes of a link that goes down or loses an IP. */
	if (changed && !e->dumped && e->type != NL_ADDR_NEW &&
	    links_has_default_route(nl->links, e->ifindex))
		dump_repeat(nl);
	return changed;
}

static bool datagram_handle(struct netlink *nl, const uint8_t *p, size_t len)
{
	struct nl_event event;
	const char *reason;
	bool changed = false;

	while (netlink_parse(&p, &len, &event, &reason)) {
		if (reason)
			log_warn("netlink: message ignored", "reason", reason, NULL);
		changed |= event_handle(nl, &event);
	}
	if (reason)
		log_warn("netlink: failed to parse datagram", "reason", reason, NULL);
	return changed;
}

/* Handles one datagram. Returns false and sets *error if none is pending or the read fails. */
static bool receive_one(struct netlink *nl, bool *changed, int *error)
{
	ssize_t n = mnl_socket_recvfrom(nl->sock, nl->buf, NETLINK_BUFFER);

	*error = 0;
	if (n >= 0) {
		*changed |= datagram_handle(nl, nl->buf, (size_t)n);
		return true;
	}
	if (errno == EINTR)
		return true;
	if (errno == ENOBUFS || errno == ENOSPC) {
		log_warn("netlink: receive buffer overrun, resyncing", NULL);
		nl->congested = true;
		dump_repeat(nl);
		return true;
	}
	*error = errno;
	return false;
}

static void on_readable(struct ev_loop *loop, ev_io *w, int revents)
{
	struct netlink *nl = w->data;
	bool changed = false;
	int error = 0;

	(void)loop;
	(void)revents;
	for (int i = 0; i < NETLINK_PER_WAKE; i++)
		if (!receive_one(nl, &changed, &error))
			break;
	if (error != 0 && error != EAGAIN)
		log_error("netlink: receive failed", "error", strerror(error), NULL);
	if (changed)
		nl->on_change(nl->user);
	nl->carrier_lost = false;
}

static void on_retry(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct netlink *nl = w->data;

	(void)revents;
	ev_timer_stop(loop, w);
	nl->congested = true; /* A full queue can be what failed the request. */
	if (nl->dump == DUMP_NONE)
		dump_start(nl);
}

/*
 * Drops the notifications about routes other than default routes, of which a CNI plugin or a
 * routing daemon can cause thousands per second. BPF loads in network byte order.
 */
static int route_filter_attach(int fd)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_flags)),
		BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, htons(NLM_F_MULTI), 5, 0),
		BPF_STMT(BPF_LD | BPF_H | BPF_ABS, offsetof(struct nlmsghdr, nlmsg_type)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_NEWROUTE), 1, 0),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, htons(RTM_DELROUTE), 0, 2),
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS,
			 sizeof(struct nlmsghdr) + offsetof(struct rtmsg, rtm_dst_len)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	struct sock_fprog filter = {ARRAY_SIZE(code), code};

	return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter));
}

static int netlink_open(struct netlink *nl)
{
	unsigned groups = RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR |
			  RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE;
	int size = NETLINK_RCVBUF;

	nl->sock = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);
	if (!nl->sock)
		return -errno;
	if (route_filter_attach(mnl_socket_get_fd(nl->sock)) < 0 ||
	    mnl_socket_bind(nl->sock, groups, MNL_SOCKET_AUTOPID) < 0)
		return -errno;
	/* The kernel caps the size at net.core.rmem_max. */
	if (setsockopt(mnl_socket_get_fd(nl->sock), SOL_SOCKET, SO_RCVBUF, &size, sizeof(size)) < 0)
		return -errno;
	return 0;
}

/* Runs the initial dump synchronously. The kernel replies immediately. */
static int netlink_dump_wait(struct netlink *nl)
{
	struct timeval limit = {.tv_sec = 5};
	int fd = mnl_socket_get_fd(nl->sock), error = 0;
	bool changed = false;

	if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0)
		return -errno;
	dump_start(nl);
	while (nl->dump != DUMP_NONE)
		if (!receive_one(nl, &changed, &error))
			return error == EAGAIN ? -ETIMEDOUT : -error;
	return fcntl(fd, F_SETFL, O_NONBLOCK) < 0 ? -errno : 0;
}

int netlink_new(struct ev_loop *loop, struct links *links, void (*on_change)(void *user),
		void *user, struct netlink **out)
{
	struct netlink *nl = xcalloc(1, sizeof(*nl));
	int r;

	nl->loop = loop;
	nl->links = links;
	nl->on_change = on_change;
	nl->user = user;
	nl->buf = xmalloc(NETLINK_BUFFER);
	ev_timer_init(&nl->retry, on_retry, 0., 1.);
	nl->retry.data = nl;
	r = netlink_open(nl);
	if (r == 0)
		r = netlink_dump_wait(nl);
	if (r < 0) {
		netlink_free(nl);
		return r;
	}
	ev_io_init(&nl->io, on_readable, mnl_socket_get_fd(nl->sock), EV_READ);
	nl->io.data = nl;
	ev_set_priority(&nl->io, EV_MAXPRI); /* Other watchers expect a current link table. */
	ev_io_start(loop, &nl->io);
	*out = nl;
	return 0;
}

struct netlink *netlink_free(struct netlink *nl)
{
	if (!nl)
		return NULL;
	ev_io_stop(nl->loop, &nl->io);
	ev_timer_stop(nl->loop, &nl->retry);
	if (nl->sock)
		mnl_socket_close(nl->sock);
	free(nl->buf);
	free(nl);
	return NULL;
}
