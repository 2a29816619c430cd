/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Caches entries of the kernel's neighbor table. A lookup waits for the RTNL lock, so each peer is
 * looked up once and then updated from the kernel's notifications.
 */
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>

#include "metallb/xalloc.h"
#include "speaker/bfd/io.h"
#include "speaker/net/netlink_request.h"

#define NUD_KNOWN (NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE | NUD_PERMANENT | NUD_NOARP)

#define READS_PER_WAKE 64

struct neighbor_key {
	uint8_t ip[16];
	uint32_t ifindex, ip_len;
};

struct neighbor {
	struct neighbor_key key;
	uint8_t mac[MAC_LEN];
	bool resolved;
};

static int on_attribute(const struct nlattr *attr, void *user)
{
	struct neighbor *n = user;
	uint16_t len = mnl_attr_get_payload_len(attr);

	if (mnl_attr_get_type(attr) == NDA_LLADDR && len == MAC_LEN) {
		memcpy(n->mac, mnl_attr_get_payload(attr), len);
		n->resolved = true;
	} else if (mnl_attr_get_type(attr) == NDA_DST && len <= sizeof(n->key.ip)) {
		memcpy(n->key.ip, mnl_attr_get_payload(attr), len);
		n->key.ip_len = len;
	}
	return MNL_CB_OK;
}

/* Applies a reply or a notification to the cached entry that it concerns, if any. */
static int message_apply(const struct nlmsghdr *head, void *user)
{
	struct bfd_neighbors *cache = user;
	struct neighbor update = {0}, *entry;
	struct ndmsg nd;

	if (mnl_nlmsg_get_payload_len(head) < sizeof(nd) ||
	    (head->nlmsg_type != RTM_NEWNEIGH && head->nlmsg_type != RTM_DELNEIGH) ||
	    mnl_attr_parse(head, sizeof(nd), on_attribute, &update) < 0)
		return MNL_CB_OK;
	memcpy(&nd, mnl_nlmsg_get_payload(head), sizeof(nd));
	update.key.ifindex = (uint32_t)nd.ndm_ifindex;
	update.resolved &= head->nlmsg_type == RTM_NEWNEIGH && (nd.ndm_state & NUD_KNOWN);
	entry = table_find_n(&cache->entries, &update.key, sizeof(update.key));
	if (entry && nd.ndm_family != AF_BRIDGE)
		*entry = update;
	return MNL_CB_OK;
}

static void on_events(struct ev_loop *loop, ev_io *w, int revents)
{
	struct bfd *b = container_of(w, struct bfd, neighbors.io);
	alignas(struct nlmsghdr) uint8_t buf[NETLINK_MESSAGE_MAX];

	(void)loop;
	(void)revents;
	for (int i = 0; i < READS_PER_WAKE; i++) {
		ssize_t n = mnl_socket_recvfrom(b->neighbors.events, buf, sizeof(buf));

		if (n < 0 && errno == EAGAIN)
			return;
		if (n < 0 ||
		    netlink_datagram_parse(buf, (size_t)n, message_apply, &b->neighbors) < 0) {
			bfd_neighbors_close(b); /* Notifications were lost, so start over. */
			return;
		}
	}
}

static int events_open(struct bfd *b)
{
	struct bfd_neighbors *cache = &b->neighbors;
	struct mnl_socket *sock = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (!sock)
		return -errno;
	if (mnl_socket_bind(sock, RTMGRP_NEIGH, MNL_SOCKET_AUTOPID) < 0) {
		int r = -errno;

		mnl_socket_close(sock);
		return r;
	}
	cache->events = sock;
	ev_io_init(&cache->io, on_events, mnl_socket_get_fd(sock), EV_READ);
	ev_io_start(b->loop, &cache->io);
	return 0;
}

void bfd_neighbors_close(struct bfd *b)
{
	struct bfd_neighbors *cache = &b->neighbors;

	if (!cache->events)
		return;
	ev_io_stop(b->loop, &cache->io);
	mnl_socket_close(cache->events);
	cache->events = NULL;
	table_for_each (&cache->entries, e)
		free(e->value);
	table_fini(&cache->entries);
}

/* Adds an entry with the kernel's current state. Returns 0 or -errno. */
static int entry_add(struct bfd_neighbors *cache, const struct neighbor_key *key)
{
	alignas(struct nlmsghdr) uint8_t buf[NETLINK_REQUEST_MAX] = {0};
	struct nlmsghdr *head = mnl_nlmsg_put_header(buf);
	struct ndmsg *nd;

	head->nlmsg_type = RTM_GETNEIGH;
	head->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP; /* Getting one entry needs Linux 5.0. */
	nd = mnl_nlmsg_put_extra_header(head, sizeof(*nd));
	nd->ndm_family = key->ip_len == sizeof(key->ip) ? AF_INET6 : AF_INET;
	mnl_attr_put_u32(head, NDA_IFINDEX, key->ifindex);
	table_set_n(&cache->entries, key, sizeof(*key), xcalloc(1, sizeof(struct neighbor)));
	int r = netlink_request(head, message_apply, cache);

	if (r < 0)
		free(table_del_n(&cache->entries, key, sizeof(*key)));
	return r;
}

int bfd_neighbor(struct bfd *b, const struct ip *ip, unsigned ifindex, uint8_t mac[MAC_LEN])
{
	struct bfd_neighbors *cache = &b->neighbors;
	struct neighbor_key key = {.ifindex = ifindex, .ip_len = IP_BITS(ip->family) / 8};
	int r = cache->events ? 0 : events_open(b);

	memcpy(key.ip, ip->b, key.ip_len);
	if (r == 0 && !table_find_n(&cache->entries, &key, sizeof(key)))
		r = entry_add(cache, &key);
	if (r < 0)
		return r;
	const struct neighbor *entry = table_find_n(&cache->entries, &key, sizeof(key));

	memcpy(mac, entry->mac, MAC_LEN);
	return entry->resolved ? 0 : -EHOSTUNREACH;
}
