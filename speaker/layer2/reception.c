/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/layer2/reception.h"

#include <sys/param.h>

#include "metallb/outbox.h"
#include "metallb/xalloc.h"
#include "speaker/layer2/responder_impl.h"
#include "speaker/net/timers.h"

#define NEIGHBORS_MAX 4   /* per link */
#define LINKS_MAX     512 /* above this, links that are gone or down are forgotten */

struct neighbor {
	struct ip ip;
	struct mac mac;
};

struct link_test {
	unsigned ifindex;
	char name[LINK_NAME_MAX];
	struct neighbor neighbors[NEIGHBORS_MAX]; /* the most recently seen first */
	size_t n_neighbors;
	/* 0 if not muted; USEC_NEVER until the link is shown to work; then the end of a step */
	usec_t muted_until;
	usec_t wait_left;  /* after that step */
	usec_t settled_at; /* LINK_SETTLE after the link last returned, or 0 */
	bool unanswered;   /* No host has replied since the last responder_test_link(). */
};

static struct link_test *link_find(const struct reception *rx, unsigned ifindex)
{
	return table_find_n(&rx->links, &ifindex, sizeof(ifindex));
}

static void link_mute(struct responder *r, struct link_test *link, usec_t until)
{
	if (until && !link->muted_until) {
		r->reception.n_muted++;
		outbox_log(r->peers.log, LOG_INFO, "layer2: interface muted", "interface",
			   link->name, NULL);
	} else if (!until && link->muted_until) {
		r->reception.n_muted--;
		outbox_log(r->peers.log, LOG_INFO, "layer2: interface unmuted", "interface",
			   link->name, NULL);
	}
	link->muted_until = until;
	link->wait_left = 0;
}

/*
 * Mutes the link for `wait`. The peers are polled only while the process runs, so stalls do not
 * count.
 */
static void link_wait(struct responder *r, struct link_test *link, usec_t wait, usec_t now)
{
	usec_t step = MIN(wait, UNMUTE_STEP(r->peers.timeout));

	link_mute(r, link, now + step);
	link->wait_left = wait - step;
}

/* Returns how long live peers may take to reply over a link that has just begun to work. */
static usec_t reply_wait(const struct responder *r, const struct link_test *link, usec_t now)
{
	usec_t timeout = r->peers.timeout, outage = now - r->reception.started_at;

	/*
	 * After a carrier loss or a long outage, the kernel has to resolve the peers again. It can
	 * begin only now, because a switch port may forward long after its carrier has returned.
	 */
	if (link->settled_at > r->reception.started_at || outage > LINK_SETTLE)
		return LINK_SETTLE + timeout;
	/* A late frame suggests that the link has just recovered, and the peers are still alive. */
	return outage > UNMUTE_AFTER(timeout) ? timeout : UNMUTE_AFTER(timeout);
}

static void links_prune(struct responder *r)
{
	table_for_each (&r->reception.links, e) {
		struct link_test *link = e->value;

		if (responder_find_link(r, link->ifindex))
			continue;
		link_mute(r, link, 0);
		free(table_del_n(&r->reception.links, &link->ifindex, sizeof(link->ifindex)));
	}
}

void reception_link_added(struct responder *r, const struct usable_link *added, usec_t now)
{
	unsigned ifindex = added->ifindex;
	struct reception *rx = &r->reception;
	struct link_test *link = link_find(rx, ifindex);
	bool returns = link || r->peers.lost;

	if (!link) {
		if (table_count(&rx->links) >= LINKS_MAX)
			links_prune(r);
		link = xcalloc(1, sizeof(*link));
		link->ifindex = ifindex;
		table_set_n(&rx->links, &ifindex, sizeof(ifindex), link);
	}
	memcpy(link->name, added->name, sizeof(link->name));
	if (returns)
		link->settled_at = now + LINK_SETTLE;
	if (!r->peers.lost) {
		/* The peers' first replies can be handled before the link's notification. */
		if (responder_is_held(r, now))
			link_mute(r, link, now);
		return;
	}
	if (link->muted_until != USEC_NEVER)
		link_wait(r, link, reply_wait(r, link, now), now);
}

/* Moves the neighbor to the front of the list. */
static void neighbor_add(struct link_test *link, struct neighbor neighbor)
{
	size_t i = 0;

	while (i < link->n_neighbors && !mac_eq(&link->neighbors[i].mac, &neighbor.mac))
		i++;
	if (i == NEIGHBORS_MAX)
		i--;
	else if (i == link->n_neighbors)
		link->n_neighbors++;
	memmove(&link->neighbors[1], &link->neighbors[0], i * sizeof(neighbor));
	link->neighbors[0] = neighbor;
}

void reception_observe(struct responder *r, const struct link_peer *from, const struct ip *ip,
		       bool is_reply, usec_t now)
{
	struct link_test *link = link_find(&r->reception, from->ifindex);

	if (ip && !ip_is_unspecified(ip) && !probes_is_node_ip(r->probes, ip))
		neighbor_add(link, (struct neighbor){*ip, from->mac});
	link->unanswered &= !is_reply;
	/*
	 * Any frame will do, because the known neighbors may have left or may ignore probes. But if
	 * the peers cannot hear this node, only a reply shows that it can send.
	 */
	if (link->muted_until != USEC_NEVER || (r->peers.one_way && !is_reply))
		return;
	link_wait(r, link, reply_wait(r, link, now), now);
}

/* Silence proves nothing on a link where the only known neighbors are the lost peers. */
static bool is_testable(const struct responder_peers *peers, const struct link_test *link)
{
	for (size_t i = 0; i < link->n_neighbors; i++)
		if (!peers->is_peer(peers->user, &link->neighbors[i].mac))
			return true;
	return false;
}

void reception_peers_changed(struct responder *r, usec_t now)
{
	struct reception *rx = &r->reception;

	if (r->peers.lost)
		outbox_log(r->peers.log, LOG_WARN, "lost contact with all peers", NULL);
	else
		outbox_log(r->peers.log, LOG_INFO, "contact with peers restored", NULL);
	rx->started_at = rx->request_at = now;
	rx->tested = false;
	table_for_each (&rx->links, e) {
		struct link_test *link = e->value;
		bool tested = r->peers.lost && is_testable(&r->peers, link);

		rx->tested |= tested;
		if (tested)
			link_mute(r, link, USEC_NEVER);
		else if (r->peers.lost && now < link->settled_at)
			link_wait(r, link, reply_wait(r, link, now), now);
		else if (link->muted_until) /* reception_tick() waits for the peers' claims. */
			link_mute(r, link, now);
	}
}

bool responder_receives_alone(const struct responder *r)
{
	return r->reception.tested && r->reception.n_muted == 0;
}

bool responder_is_muted(const struct responder *r, unsigned ifindex)
{
	const struct link_test *link = link_find(&r->reception, ifindex);

	return link && link->muted_until;
}

/*
 * Requests the neighbors' own IPs. A neighbor that checks its IP after an outage would take the
 * sender IP 0.0.0.0 for a conflict (RFC 5227, section 2.1.1). Only a neighbor outside the link's
 * subnet gets that sender IP, because such a host may ignore any other.
 */
static void probes_send(struct responder *r, const struct usable_link *link,
			const struct link_test *test)
{
	for (size_t i = 0; i < test->n_neighbors; i++) {
		const struct ip *to = &test->neighbors[i].ip;
		struct ip from = to->family == IP_V6 ? link->link_local : (struct ip){IP_V4};

		if (prefix_contains(&link->subnet, to))
			from = link->ipv4;
		responder_send_request(r, &(struct responder_request){link->ifindex, from, *to});
	}
}

bool responder_test_link(struct responder *r, unsigned ifindex)
{
	const struct usable_link *link = responder_find_link(r, ifindex);
	struct link_test *test = link_find(&r->reception, ifindex);

	if (!link || !is_testable(&r->peers, test))
		return true;
	bool answered = !test->unanswered;

	probes_send(r, link, test);
	test->unanswered = true;
	return answered;
}

/* The interval doubles from POLL_INTERVAL up to the failure detection timeout. */
static usec_t probe_interval(const struct responder *r, usec_t now)
{
	usec_t interval = now - r->reception.started_at;

	if (interval < POLL_INTERVAL(r->peers.timeout))
		return POLL_INTERVAL(r->peers.timeout);
	return MIN(interval, r->peers.timeout);
}

void reception_tick(struct responder *r, usec_t now)
{
	struct reception *rx = &r->reception;

	if (reception_deadline(r) > now)
		return;
	table_for_each (&rx->links, e) {
		struct link_test *test = e->value;
		const struct usable_link *link = responder_find_link(r, test->ifindex);

		if (link && test->muted_until == USEC_NEVER && rx->request_at <= now)
			probes_send(r, link, test);
		if (!test->muted_until || test->muted_until > now || r->held)
			continue;
		if (test->wait_left > 0) {
			link_wait(r, test, test->wait_left, now);
			continue;
		}
		link_mute(r, test, 0);
		if (link)
			burst_link(r, link, now);
	}
	if (rx->request_at <= now)
		rx->request_at = now + probe_interval(r, now);
}

usec_t reception_deadline(const struct responder *r)
{
	const struct reception *rx = &r->reception;
	usec_t first = USEC_NEVER;

	if (rx->n_muted == 0)
		return first;
	table_for_each (&rx->links, e) {
		const struct link_test *link = e->value;
		bool testing = link->muted_until == USEC_NEVER;
		usec_t due = testing ? rx->request_at : link->muted_until;

		if (link->muted_until && (testing || !r->held) && due < first)
			first = due;
	}
	return first;
}

void reception_fini(struct reception *rx)
{
	table_for_each (&rx->links, e)
		free(e->value);
	table_fini(&rx->links);
}
