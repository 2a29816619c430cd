/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/nfnetlink.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <libnftnl/common.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <string.h>
#include <sys/socket.h>

#include "metallb/xalloc.h"

#define DATAGRAM_MAX ((size_t)64 << 10)
#define REQUEST_MAX  256

void nfnetlink_close(struct nfnetlink *nl)
{
	if (nl->socket)
		mnl_socket_close(nl->socket);
	nl->socket = NULL;
}

static int transmit(struct nfnetlink *nl, int bus, const void *request, size_t len)
{
	int size = (int)(len + DATAGRAM_MAX);

	if (!nl->socket)
		nl->socket = mnl_socket_open2(bus, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (!nl->socket)
		return -errno;
	/* If enlarging the send buffer is not permitted, an oversized request fails below. */
	(void)setsockopt(mnl_socket_get_fd(nl->socket), SOL_SOCKET, SO_SNDBUFFORCE, &size,
			 sizeof(size));
	return mnl_socket_sendto(nl->socket, request, len) < 0 ? -errno : 0;
}

int nfnetlink_receive(struct nfnetlink *nl, netlink_message_fn *each, void *user)
{
	_cleanup_free_ uint8_t *data = xmalloc(DATAGRAM_MAX);
	ssize_t n = mnl_socket_recvfrom(nl->socket, data, DATAGRAM_MAX);

	if (n < 0)
		return errno == EAGAIN ? -ENODATA : -errno;
	return netlink_datagram_parse(data, (size_t)n, each, user);
}

/*
 * Sends a request and passes each reply to `each`. The kernel queues its replies during the system
 * calls, so an empty receive queue means that all replies have been read.
 */
static int exchange(struct nfnetlink *nl, int bus, const void *request, size_t len,
		    netlink_message_fn *each, void *user)
{
	int r = transmit(nl, bus, request, len);

	while (r >= 0)
		r = nfnetlink_receive(nl, each, user);
	if (r == -ENODATA)
		return 0;
	/* If the errors overflowed the queue, the first one is still there. */
	if (r == -ENOBUFS && nl->socket) {
		int first = nfnetlink_receive(nl, NULL, NULL);

		r = first < 0 && first != -ENODATA ? first : r;
	}
	while (nl->socket && recv(mnl_socket_get_fd(nl->socket), NULL, 0, MSG_TRUNC) > 0)
		continue;
	return r;
}

int nfnetlink_send(struct nfnetlink *nl, const struct buf *requests)
{
	return exchange(nl, NETLINK_NETFILTER, requests->data, requests->len, NULL, NULL);
}

int rtnetlink_send(const struct buf *requests)
{
	_cleanup_(nfnetlink_close) struct nfnetlink nl = {0};

	return exchange(&nl, NETLINK_ROUTE, requests->data, requests->len, NULL, NULL);
}

int netlink_exchange(int bus, const struct nlmsghdr *request, netlink_message_fn *each, void *user)
{
	_cleanup_(nfnetlink_close) struct nfnetlink nl = {0};

	return exchange(&nl, bus, request, request->nlmsg_len, each, user);
}

/* ---- counters ---- */

static int on_counter_value(const struct nlattr *a, void *user)
{
	uint64_t *packets = user;

	if (mnl_attr_get_type(a) == NFTA_COUNTER_PACKETS && mnl_attr_validate(a, MNL_TYPE_U64) == 0)
		*packets = be64toh(mnl_attr_get_u64(a));
	return MNL_CB_OK;
}

struct counter {
	const char *name;
	uint64_t packets;
};

static int on_attribute(const struct nlattr *a, void *user)
{
	struct counter *c = user;

	if (mnl_attr_get_type(a) == NFTA_OBJ_NAME && mnl_attr_validate(a, MNL_TYPE_NUL_STRING) == 0)
		c->name = mnl_attr_get_str(a);
	else if (mnl_attr_get_type(a) == NFTA_OBJ_DATA)
		return mnl_attr_parse_nested(a, on_counter_value, &c->packets);
	return MNL_CB_OK;
}

int nfnetlink_add_counter(const struct nlmsghdr *head, void *user)
{
	struct nfnetlink_totals *t = user;
	struct counter c = {.name = ""};

	if (mnl_attr_parse(head, sizeof(struct nfgenmsg), on_attribute, &c) < MNL_CB_STOP)
		return MNL_CB_ERROR;
	t->found++;
	for (size_t i = 0; i < t->n; i++)
		if (strcmp(t->names[i], c.name) == 0)
			t->packets[i] += c.packets;
	return MNL_CB_OK;
}

int nfnetlink_counters(struct nfnetlink *nl, const char *table, struct nfnetlink_totals *totals)
{
	alignas(struct nlmsghdr) char buf[REQUEST_MAX] = {0};
	struct nlmsghdr *head =
		nftnl_nlmsg_build_hdr(buf, NFT_MSG_GETOBJ, NFPROTO_UNSPEC, NLM_F_DUMP, 0);

	totals->found = 0;
	memset(totals->packets, 0, totals->n * sizeof(*totals->packets));
	mnl_attr_put_strz(head, NFTA_OBJ_TABLE, table);
	mnl_attr_put_u32(head, NFTA_OBJ_TYPE, htobe32(NFT_OBJECT_COUNTER));
	return exchange(nl, NETLINK_NETFILTER, head, head->nlmsg_len, nfnetlink_add_counter,
			totals);
}

/* ---- other queries ---- */

bool nfnetlink_exists(struct nfnetlink *nl, uint8_t family, const char *table, const char *chain)
{
	alignas(struct nlmsghdr) char buf[REQUEST_MAX] = {0};
	struct nlmsghdr *head = nftnl_nlmsg_build_hdr(
		buf, chain ? NFT_MSG_GETCHAIN : NFT_MSG_GETTABLE, family, 0, 0);

	if (chain) {
		mnl_attr_put_strz(head, NFTA_CHAIN_TABLE, table);
		mnl_attr_put_strz(head, NFTA_CHAIN_NAME, chain);
	} else {
		mnl_attr_put_strz(head, NFTA_TABLE_NAME, table);
	}
	return exchange(nl, NETLINK_NETFILTER, head, head->nlmsg_len, NULL, NULL) == 0;
}

int nfnetlink_elements(struct nfnetlink *nl, uint8_t family, const char *table, const char *set,
		       netlink_message_fn *each, void *user)
{
	alignas(struct nlmsghdr) char buf[REQUEST_MAX] = {0};
	struct nlmsghdr *head =
		nftnl_nlmsg_build_hdr(buf, NFT_MSG_GETSETELEM, family, NLM_F_DUMP, 0);

	mnl_attr_put_strz(head, NFTA_SET_ELEM_LIST_TABLE, table);
	mnl_attr_put_strz(head, NFTA_SET_ELEM_LIST_SET, set);
	return exchange(nl, NETLINK_NETFILTER, head, head->nlmsg_len, each, user);
}

struct conntrack_request {
	struct nlmsghdr head;
	struct nfgenmsg all_families;
};

int nfnetlink_check_conntrack(struct nfnetlink *nl)
{
	const struct conntrack_request request = {
		{sizeof(request), NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET_STATS,
		 NLM_F_REQUEST}};

	return exchange(nl, NETLINK_NETFILTER, &request, sizeof(request), NULL, NULL);
}

int nfnetlink_dump_conntrack(struct nfnetlink *nl)
{
	const struct conntrack_request request = {{sizeof(request),
						   NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET,
						   NLM_F_REQUEST | NLM_F_DUMP}};
	int r = transmit(nl, NETLINK_NETFILTER, &request, sizeof(request));

	return r < 0 ? r : mnl_socket_get_fd(nl->socket);
}
