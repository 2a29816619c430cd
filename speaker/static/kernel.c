/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/kernel.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>

#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/kernel/tickle.h"
#include "speaker/net/netlink_request.h"
#include "speaker/static/kernel_rules.h"

/* ---- the lease ---- */

int kernel_lease(const struct ip *vip, usec_t lifetime)
{
	struct kernel_request requests[LEASE_REQUESTS_MAX];
	size_t n = kernel_lease_requests(vip, lifetime, netlink_is_local(vip), requests);
	int r = 0;

	for (size_t i = 0; i < n && r >= 0; i++)
		r = netlink_exchange(NETLINK_ROUTE, (const void *)requests[i].data, NULL, NULL);
	return r;
}

int kernel_release(const struct ip *vip)
{
	struct kernel_request request;

	kernel_release_request(vip, &request);
	int r = netlink_exchange(NETLINK_ROUTE, (const void *)request.data, NULL, NULL);

	return r == -EADDRNOTAVAIL || r == -ESRCH ? 0 : r;
}

/* ---- connections ---- */

struct scan {
	const struct ip *vip;
	uint16_t port; /* the local port, or 0 for any */
	bool local_clients;
	void (*visit)(struct scan *scan, const struct inet_diag_msg *socket);
	struct static_client *clients;
	size_t n_clients;
	int error;
};

static int diag_send(uint16_t type, uint8_t family, const struct inet_diag_sockid *id,
		     netlink_message_fn *each, void *user)
{
	struct kernel_request buf = {0};
	struct nlmsghdr *head = mnl_nlmsg_put_header(buf.data);
	struct inet_diag_req_v2 *request = mnl_nlmsg_put_extra_header(head, sizeof(*request));

	head->nlmsg_type = type;
	head->nlmsg_flags = NLM_F_REQUEST | (each ? NLM_F_DUMP : 0);
	*request = (struct inet_diag_req_v2){.sdiag_family = family,
					     .sdiag_protocol = IPPROTO_TCP,
					     .idiag_states =
						     1 << TCP_ESTABLISHED | 1 << TCP_CLOSE_WAIT,
					     .id = *id};
	return netlink_exchange(NETLINK_SOCK_DIAG, head, each, user);
}

static struct ip socket_ip(const struct inet_diag_msg *socket, const void *address)
{
	return socket->idiag_family == AF_INET ? ip_from_v4(address) : ip_from_v6(address);
}

static int on_socket(const struct nlmsghdr *head, void *user)
{
	const struct inet_diag_msg *socket = mnl_nlmsg_get_payload(head);
	struct scan *scan = user;

	if (mnl_nlmsg_get_payload_len(head) < sizeof(*socket))
		return MNL_CB_OK;
	struct ip local = socket_ip(socket, socket->id.idiag_src),
		  remote = socket_ip(socket, socket->id.idiag_dst);

	if (kernel_socket_matches(scan->vip, &local, &remote, scan->local_clients))
		scan->visit(scan, socket);
	return MNL_CB_OK;
}

/*
 * Calls scan->visit for each matching TCP socket. Scans IPv6 sockets even for an IPv4 VIP, because
 * a dual-stack listener accepts IPv4 connections as IPv6 sockets.
 */
static int sockets_scan(struct scan *scan)
{
	const struct inet_diag_sockid id = {.idiag_sport = htons(scan->port)};
	int r = diag_send(SOCK_DIAG_BY_FAMILY, AF_INET6, &id, on_socket, scan);

	if (scan->vip->family == IP_V4 && (r == 0 || r == -ENOENT))
		r = diag_send(SOCK_DIAG_BY_FAMILY, AF_INET, &id, on_socket, scan);
	return r < 0 ? r : scan->error;
}

static void client_add(struct scan *scan, const struct inet_diag_msg *socket)
{
	if (scan->n_clients < STATIC_CLIENTS_MAX)
		scan->clients[scan->n_clients++] = (struct static_client){
			socket_ip(socket, socket->id.idiag_dst), ntohs(socket->id.idiag_dport)};
}

int kernel_list_clients(const struct ip *vip, uint16_t port, struct static_client *out, size_t *n)
{
	struct scan scan = {.vip = vip, .port = port, .visit = client_add, .clients = out};
	int r = sockets_scan(&scan);

	*n = scan.n_clients;
	return r;
}

static void socket_destroy(struct scan *scan, const struct inet_diag_msg *socket)
{
	int r = diag_send(SOCK_DESTROY, socket->idiag_family, &socket->id, NULL, NULL);

	if (r < 0 && r != -ENOENT && r != -ESTALE) /* The socket may have closed meanwhile. */
		scan->error = r;
}

int kernel_reset_connections(const struct ip *vip, bool local_clients)
{
	return sockets_scan(&(struct scan){
		.vip = vip, .local_clients = local_clients, .visit = socket_destroy});
}

int kernel_tickle(const struct ip *vip, uint16_t port, const struct static_client *client)
{
	struct tcp_segment ack = {.src = *vip,
				  .dst = client->ip,
				  .src_port = port,
				  .dst_port = client->port,
				  .flags = SEGMENT_ACK};

	return tickle_send(&ack, 0);
}
