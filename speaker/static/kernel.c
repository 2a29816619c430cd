#include "speaker/static/kernel.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <net/ethernet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>

#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/nfnetlink.h"
#include "speaker/health/tcp.h"
#include "speaker/net/netlink_request.h"

#define LOOPBACK_IFINDEX 1
#define REQUEST_MAX      256

static const struct ip loopback = {IP_V4, {127, 0, 0, 1}};

static struct nlmsghdr *request_begin(void *buf, uint16_t type, uint16_t flags)
{
	struct nlmsghdr *head = mnl_nlmsg_put_header(buf);

	head->nlmsg_type = type;
	head->nlmsg_flags = NLM_F_REQUEST | flags;
	return head;
}

/* ---- the lease ---- */

bool kernel_is_local(const struct ip *ip)
{
	struct nl_event route;

	return netlink_get_route(ip, &(struct ip){0}, 0, &route) &&
	       route.ifindex == LOOPBACK_IFINDEX;
}

/*
 * IPv4 routes cannot expire, but addresses can. "127.0.0.1 peer VIP" on the loopback interface
 * creates a local route for the VIP without making the VIP an address of this node.
 */
static void address_put(struct nlmsghdr *head, const struct ip *vip, uint32_t seconds)
{
	struct ifaddrmsg *msg = mnl_nlmsg_put_extra_header(head, sizeof(*msg));
	struct ifa_cacheinfo lifetime = {.ifa_prefered = seconds, .ifa_valid = seconds};

	*msg = (struct ifaddrmsg){.ifa_family = AF_INET,
				  .ifa_prefixlen = 32,
				  .ifa_scope = RT_SCOPE_HOST,
				  .ifa_index = LOOPBACK_IFINDEX};
	mnl_attr_put(head, IFA_LOCAL, 4, loopback.b);
	mnl_attr_put(head, IFA_ADDRESS, 4, vip->b);
	if (seconds)
		mnl_attr_put(head, IFA_CACHEINFO, sizeof(lifetime), &lifetime);
}

static void route_put(struct nlmsghdr *head, const struct ip *vip, uint8_t table, uint32_t seconds)
{
	struct rtmsg *msg = mnl_nlmsg_put_extra_header(head, sizeof(*msg));

	*msg = (struct rtmsg){.rtm_family = AF_INET6,
			      .rtm_dst_len = 128,
			      .rtm_table = table,
			      .rtm_protocol = RTPROT_STATIC,
			      .rtm_type = RTN_LOCAL};
	mnl_attr_put(head, RTA_DST, sizeof(vip->b), vip->b);
	mnl_attr_put_u32(head, RTA_OIF, LOOPBACK_IFINDEX);
	if (seconds)
		mnl_attr_put_u32(head, RTA_EXPIRES, seconds);
}

/*
 * Adds or renews the VIP's lease: a local route that expires after `seconds`. If `seconds` is 0,
 * deletes the route. The routing table `table` applies only to IPv6.
 */
static int lease_send(const struct ip *vip, uint8_t table, uint32_t seconds)
{
	_Alignas(struct nlmsghdr) uint8_t buf[REQUEST_MAX] = {0};
	uint16_t flags = seconds ? NLM_F_CREATE | NLM_F_REPLACE : 0;

	if (vip->family == IP_V4)
		address_put(request_begin(buf, seconds ? RTM_NEWADDR : RTM_DELADDR, flags), vip,
			    seconds);
	else
		route_put(request_begin(buf, seconds ? RTM_NEWROUTE : RTM_DELROUTE, flags), vip,
			  table, seconds);
	return netlink_exchange(NETLINK_ROUTE, (const void *)buf, NULL, NULL);
}

int kernel_lease(const struct ip *vip, usec_t lifetime)
{
	uint32_t seconds = (uint32_t)(lifetime / USEC_PER_SEC);
	bool invalidate = vip->family == IP_V6 && !kernel_is_local(vip);
	int r = lease_send(vip, RT_TABLE_LOCAL, seconds);

	if (r < 0 || !invalidate)
		return r;
	/*
	 * IPv6 sockets keep their cached route to the previous owner until the routing table with
	 * that route changes. Add and delete a route in the main table to force a new lookup.
	 */
	r = lease_send(vip, RT_TABLE_MAIN, seconds);
	return r < 0 ? r : lease_send(vip, RT_TABLE_MAIN, 0);
}

int kernel_release(const struct ip *vip)
{
	int r = lease_send(vip, RT_TABLE_LOCAL, 0);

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
		     nfnetlink_fn *each, void *user)
{
	_Alignas(struct nlmsghdr) uint8_t buf[REQUEST_MAX] = {0};
	struct nlmsghdr *head = request_begin(buf, type, each ? NLM_F_DUMP : 0);
	struct inet_diag_req_v2 *request = mnl_nlmsg_put_extra_header(head, sizeof(*request));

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
	bool accepted = ip_eq(&local, scan->vip);

	if (scan->local_clients ? accepted || ip_eq(&remote, scan->vip)
				: accepted && !ip_eq(&remote, &loopback))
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
	struct sockaddr_storage to;
	socklen_t len = sockaddr_from_ip(&client->ip, 0, &to);
	int fd = socket(to.ss_family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_RAW), r = 0;
	struct l2_frame frame;

	if (fd < 0)
		return -errno;
	tcp_encode(&ack, &frame);
	if (sendto(fd, frame.data + ETHER_HDR_LEN, (size_t)frame.len - ETHER_HDR_LEN, 0,
		   (struct sockaddr *)&to, len) < 0)
		r = -errno;
	close(fd);
	return r;
}
