/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/tickle.h"

#include <errno.h>
#include <net/ethernet.h>
#include <unistd.h>

#include "metallb/log.h"
#include "metallb/sockaddr.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/rules/mark.h"
#include "speaker/dataplane/rules/routes.h"
#include "speaker/dataplane/rules/tables.h"

#define TABLE             "metallb-tickle"
#define PRIORITY          (-300) /* before conntrack */
#define BURSTS_PER_SECOND 4
#define ROUND_INTERVAL    USEC_PER_SEC /* Linux replies to at most two tickles per second. */
#define NEW_PEER_DELAY    (2 * USEC_PER_SEC)
#define DUMPS_MAX         5

int tickle_send(const struct tcp_segment *ack, uint32_t mark)
{
	struct sockaddr_storage to;
	socklen_t len = sockaddr_from_ip(&ack->dst, 0, &to);
	int fd = socket(to.ss_family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_RAW), r = 0;
	struct l2_frame frame;

	if (fd < 0)
		return -errno;
	tcp_encode(ack, &frame);
	if ((mark && setsockopt(fd, SOL_SOCKET, SO_MARK, &mark, sizeof(mark)) < 0) ||
	    sendto(fd, frame.data + ETHER_HDR_LEN, (size_t)frame.len - ETHER_HDR_LEN, 0,
		   (struct sockaddr *)&to, len) < 0)
		r = -errno;
	close(fd);
	return r;
}

static void warn_on_error(int result, const char *message)
{
	if (result < 0)
		log_limited(LOG_WARN, message, "error", strerror(-result), NULL);
}

/*
 * Adds or deletes a table that hides the tickles from conntrack. An entry for a tickle would match
 * the client's segments, and keep them from flow forwarding and from kube-proxy.
 */
static int notrack_set(struct nfnetlink *netlink, bool enabled)
{
	_cleanup_(buf_fini) struct buf batch = {0};

	nft_batch_begin(&batch);
	for (size_t i = 0; i < NFT_FAMILIES; i++) {
		struct nft n = {&batch, TABLE, nft_families[i].nfproto};

		nft_clear_table(&n);
		if (!enabled)
			continue;
		nft_add_table(&n);
		nft_add_base_chain(&n, "output", "filter", NF_INET_LOCAL_OUT, PRIORITY);
		nft_rule_begin(&n, "output");
		nft_match_protocol(&n, true, IPPROTO_TCP);
		mark_match_ttl(&n);
		nft_bare_expression(&n, "notrack");
		nft_rule_end(&n);
	}
	nft_batch_end(&batch);
	return nfnetlink_send(netlink, &batch);
}

static void on_burst(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct tickler *t = w->data;
	size_t burst = flows_flood_rate(t->n_peers) / 2 / BURSTS_PER_SECOND;
	const struct tcp_segment *ack = NULL;
	int r = notrack_set(t->netlink, true);
	/* Which clients have come through a return gateway is unknown, so try both paths. */
	uint32_t mark = t->clients.round % 2 ? 0 : RETURN_TRACKED;

	(void)revents;
	for (size_t i = 0; i < burst && (ack = clients_next(&t->clients)); i++)
		warn_on_error(r ?: tickle_send(ack, mark), "failed to send tickle ACK");
	warn_on_error(notrack_set(t->netlink, false), "failed to delete nftables table " TABLE);
	if (table_count(&t->clients.tickles) > 0)
		loop_timer_at(loop, w,
			      clock_now() +
				      (ack ? USEC_PER_SEC / BURSTS_PER_SECOND : ROUND_INTERVAL));
}

void tickler_collect(struct tickler *t)
{
	for (size_t i = 0; i < NFT_FAMILIES; i++) {
		int r = -EINTR; /* Another program's transaction interrupts a dump. */

		for (int n = 0; n < DUMPS_MAX && r == -EINTR; n++)
			r = nfnetlink_elements(t->netlink, nft_families[i].nfproto,
					       flows_table.name, SET_CLIENTS, clients_add_dumped,
					       &t->clients);
		warn_on_error(r == -ENOENT ? 0 : r, "failed to list forwarded connections");
	}
}

void tickler_update(struct tickler *t, bool paused, size_t n_peers)
{
	if (t->paused && !paused)
		tickler_collect(t);
	/* A new peer may not accept this node's queries yet, and a missing claim causes a reset. */
	if (n_peers > t->n_peers)
		t->not_before = clock_now() + NEW_PEER_DELAY;
	if (paused || n_peers > t->n_peers)
		ev_timer_stop(t->loop, &t->timer);
	if (!paused && table_count(&t->clients.tickles) > 0 && !ev_is_active(&t->timer))
		loop_timer_at(t->loop, &t->timer, t->not_before);
	t->paused = paused;
	t->n_peers = n_peers;
}

void tickler_init(struct tickler *t, struct ev_loop *loop, struct nfnetlink *netlink)
{
	*t = (struct tickler){loop, netlink, .timer.data = t};
	ev_init(&t->timer, on_burst);
}

void tickler_fini(struct tickler *t)
{
	ev_timer_stop(t->loop, &t->timer);
	clients_fini(&t->clients);
}
