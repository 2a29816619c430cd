/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/privileged/server.h"

#include <errno.h>
#include <unistd.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "speaker/helper/channel.h"
#include "speaker/helper/sockets.h"
#include "speaker/static/forward.h"
#include "speaker/static/kernel.h"

static void warn_on_error(int result, const char *message)
{
	if (result < 0)
		log_limited(LOG_WARN, message, "error", strerror(-result), NULL);
}

static bool reply(int channel, int result, int fd)
{
	return channel_send(channel, &result, sizeof(result), fd);
}

static bool reply_socket(int channel, const struct socket_spec *spec)
{
	int fd = sockets_open(spec);

	if (fd < 0)
		return reply(channel, fd, -1);
	bool sent = reply(channel, 0, fd);

	close(fd);
	return sent;
}

static bool reply_clients(int channel, const struct helper_request *q)
{
	_cleanup_free_ struct static_client *clients =
		xcalloc(STATIC_CLIENTS_MAX, sizeof(*clients));
	size_t n;
	int r = kernel_list_clients(&q->vip, q->port, clients, &n);

	if (r < 0)
		return reply(channel, r, -1);
	return reply(channel, (int)n, -1) &&
	       channel_send(channel, clients, n * sizeof(*clients), -1);
}

/*
 * Removes the VIP's local route and resets its connections. Remote clients are reset first, because
 * sending a RST needs the route. Local clients are reset last, so that they cannot reconnect to
 * this node.
 */
static int release(const struct ip *vip)
{
	warn_on_error(kernel_reset_connections(vip, false), "failed to reset remote clients");
	int r = kernel_release(vip);

	warn_on_error(kernel_reset_connections(vip, true), "failed to reset local clients");
	return r;
}

/* Returns false if the channel is closed. */
static bool execute(int channel, struct nfnetlink *nftables, const struct helper_request *q)
{
	switch (q->op) {
	case HELPER_OPEN_SOCKET:
		return reply_socket(channel, &q->socket);
	case HELPER_LEASE:
		return reply(channel, kernel_lease(&q->vip, q->duration), -1);
	case HELPER_RELEASE:
		return reply(channel, release(&q->vip), -1);
	case HELPER_FORWARD:
		return reply(channel, forward_start(nftables, &q->vip, &q->peer, q->duration), -1);
	case HELPER_LIST_CLIENTS:
		return reply_clients(channel, q);
	case HELPER_FORWARD_CLEAR:
		warn_on_error(forward_clear(nftables), "failed to delete forwarding rules");
		break;
	case HELPER_TICKLE:
		warn_on_error(kernel_tickle(&q->vip, q->port,
					    &(struct static_client){q->peer, q->peer_port}),
			      "failed to send tickle ACK");
		break;
	case HELPER_OPS:
		break;
	}
	return true;
}

static bool serve_one(int channel, enum helper_role role, struct nfnetlink *nftables)
{
	_cleanup_(buf_fini) struct buf body = {0};
	struct helper_request request;

	if (!channel_receive_request(channel, HELPER_REQUEST_MAX, &body))
		return false;
	if (helper_request_decode(body.data, body.len, role, &request))
		return execute(channel, nftables, &request);
	log_limited(LOG_WARN, "rejected an invalid request from the speaker", "operation",
		    log_int(request.op), NULL);
	return !helper_op_has_reply(request.op) || reply(channel, -EINVAL, -1);
}

void helper_serve(int channel, enum helper_role role)
{
	_cleanup_(nfnetlink_close) struct nfnetlink nftables = {0};

	while (serve_one(channel, role, &nftables))
		continue;
}
