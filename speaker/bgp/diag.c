/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/bgp/diag.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "speaker/helper/client.h"

#define MESSAGE_MAX       8192      /* the smallest buffer that holds any part of a dump */
#define STATE_ESTABLISHED 1         /* TCP_ESTABLISHED, whose header conflicts with linux/tcp.h */
#define HANDSHAKE_MIN     (29 + 19) /* the bytes of the shortest OPEN and a KEEPALIVE */

/* ---- replies ---- */

/* Returns the socket's statistics, with 0 for those that the message lacks. */
static struct tcp_info info_of(const struct nlmsghdr *head)
{
	const char *end = (const char *)head + head->nlmsg_len;
	const struct nlattr *a = mnl_nlmsg_get_payload_offset(head, sizeof(struct inet_diag_msg));
	struct tcp_info info = {0};

	for (; mnl_attr_ok(a, (int)(end - (const char *)a)); a = mnl_attr_next(a)) {
		size_t len = mnl_attr_get_payload_len(a);

		if (mnl_attr_get_type(a) == INET_DIAG_INFO)
			memcpy(&info, mnl_attr_get_payload(a), MIN(len, sizeof(info)));
	}
	return info;
}

static struct ip address_of(const struct inet_diag_msg *m, const void *bytes)
{
	return m->idiag_family == AF_INET ? ip_from_v4(bytes) : ip_from_v6(bytes);
}

static void connection_add(const struct nlmsghdr *head, struct diag_list *out)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(head);
	struct tcp_info info = info_of(head);

	if (info.tcpi_bytes_acked < HANDSHAKE_MIN || info.tcpi_bytes_received < HANDSHAKE_MIN)
		return;
	ARRAY_GROW(out->items, out->n, out->cap);
	out->items[out->n++] = (struct diag_connection){
		.cookie = (uint64_t)m->id.idiag_cookie[1] << 32 | m->id.idiag_cookie[0],
		.local = address_of(m, m->id.idiag_src),
		.remote = address_of(m, m->id.idiag_dst),
		.local_port = ntohs(m->id.idiag_sport),
		.remote_port = ntohs(m->id.idiag_dport),
		.ifindex = m->id.idiag_if,
		.is_session = info.tcpi_data_segs_in > 1 && info.tcpi_data_segs_out > 1,
	};
}

int diag_parse(const void *data, size_t len, struct diag_list *out)
{
	while (len > 0) {
		const struct nlmsghdr *head = data;
		int error;

		if (len < sizeof(*head) || head->nlmsg_len < sizeof(*head) + sizeof(error) ||
		    head->nlmsg_len > len || NLMSG_ALIGN(head->nlmsg_len) > len)
			return -EBADMSG;
		if (head->nlmsg_type == NLMSG_DONE || head->nlmsg_type == NLMSG_ERROR) {
			memcpy(&error, mnl_nlmsg_get_payload(head), sizeof(error));
			return MIN(error, 0);
		}
		if (mnl_nlmsg_get_payload_len(head) < sizeof(struct inet_diag_msg))
			return -EBADMSG;
		connection_add(head, out);
		data = (const char *)data + NLMSG_ALIGN(head->nlmsg_len);
		len -= NLMSG_ALIGN(head->nlmsg_len);
	}
	return 1;
}

/* Reads one datagram from a sock_diag socket. Returns like diag_parse(). */
static int diag_read(int fd, struct diag_list *out)
{
	alignas(struct nlmsghdr) uint8_t data[MESSAGE_MAX];
	ssize_t n = recv(fd, data, sizeof(data), 0);

	return n < 0 ? -errno : diag_parse(data, (size_t)n, out);
}

/* ---- requests ---- */

/* Appends a comparison of one port. If it fails, the program skips the 4 bytes that follow. */
static void port_condition_add(struct buf *code, uint8_t type, uint16_t port)
{
	const struct inet_diag_hostcond condition = {.family = AF_UNSPEC, .port = port};
	struct inet_diag_bc_op op = {.code = type, .yes = sizeof(op) + sizeof(condition)};

	op.no = op.yes + sizeof(op);
	buf_add(code, &op, sizeof(op));
	buf_add(code, &condition, sizeof(condition));
}

/* Builds "source port OR destination port". A program accepts if it ends exactly at its end. */
static void port_program_build(struct buf *code, uint16_t port)
{
	struct inet_diag_bc_op accept = {.code = INET_DIAG_BC_JMP, .yes = sizeof(accept)};

	port_condition_add(code, INET_DIAG_BC_S_COND, port);
	accept.no = (unsigned short)(sizeof(accept) + code->len);
	buf_add(code, &accept, sizeof(accept));
	port_condition_add(code, INET_DIAG_BC_D_COND, port);
}

/* The kernel writes each part of a dump during the preceding call, so no read has to wait. */
static int dump(int fd, uint8_t family, uint16_t port, struct diag_list *out)
{
	alignas(struct nlmsghdr) uint8_t data[128] = {0};
	_cleanup_(buf_fini) struct buf code = {0};
	struct nlmsghdr *head = mnl_nlmsg_put_header(data);
	struct inet_diag_req_v2 *request = mnl_nlmsg_put_extra_header(head, sizeof(*request));
	int r;

	head->nlmsg_type = SOCK_DIAG_BY_FAMILY;
	head->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	request->sdiag_family = family;
	request->sdiag_protocol = IPPROTO_TCP;
	request->idiag_ext = 1 << (INET_DIAG_INFO - 1);
	request->idiag_states = 1 << STATE_ESTABLISHED;
	port_program_build(&code, port);
	mnl_attr_put(head, INET_DIAG_REQ_BYTECODE, code.len, code.data);
	if (send(fd, head, head->nlmsg_len, 0) < 0)
		return -errno;
	do
		r = diag_read(fd, out);
	while (r > 0);
	return r;
}

int diag_list_established(uint16_t port, struct diag_list *out)
{
	int fd = helper_open_socket(&(struct socket_spec){SOCKET_DIAG});

	if (fd < 0)
		return fd;
	int r = dump(fd, AF_INET, port, out);

	if (r == 0)
		r = dump(fd, AF_INET6, port, out);
	close(fd);
	return r;
}
