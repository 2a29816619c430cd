/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/layer2/reception.h"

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
	usec_t muted_until; /* 0 if not muted; USEC_NEVER until the link is shown to work */
	usec_t settled_at;  /* the earliest end of muting, if the link came up without peers */
	bool unanswered;    /* No host has replied since the last responder_test_link(). */
};

static struct link_test *link_find(const struct reception *t, unsigned ifindex)
{
	return table_find_n(&t->links, &ifindex, sizeof(ifindex));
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
	struct reception *t = &r->reception;
	struct link_test *link = link_find(t, ifindex);

	if (!link) {
		if (table_count(&t->links) >= LINKS_MAX)
			links_prune(r);
		link = xcalloc(1, sizeof(*link));
		link->ifindex = ifindex;
		table_set_n(&t->links, &ifindex, sizeof(ifindex), link);
	}
	memcpy(link->name, added->name, sizeof(link->name));
	if (!r->peers.lost) {
		/* The peers' first replies can be handled before the link's notification. */
		if (responder_is_held(r, now))
			link_mute(r, link, now);
		return;
	}
	/* The kernel has to resolve the peers' MAC addresses again, and retries once per second. */
	link->settled_at = now + LINK_SETTLE + r->peers.timeout;
	if (link->muted_until != USEC_NEVER)
		link_mute(r, link, link->settled_at);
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
	/* The peers time out this long after they count as lost. */
	usec_t prompt = 2 * POLL_INTERVAL(r->peers.timeout);

	if (ip && !ip_is_unspecified(ip) && !probes_is_node_ip(r->probes, ip))
		neighbor_add(link, (struct neighbor){*ip, from->mac});
	link->unanswered &= !is_reply;
	/*
	 * Any frame will do, because the known neighbors may have left or may ignore probes. But if
	 * the peers cannot hear this node, only a reply shows that it can send.
	 */
	if (link->muted_until != USEC_NEVER || (r->peers.one_way && !is_reply))
		return;
	/* A late frame suggests that the link has just recovered, and the peers are still alive. */
	link->muted_until =
		now + (now - r->reception.started_at <= prompt ? prompt : r->peers.timeout);
	if (link->muted_until < link->settled_at)
		link->muted_until = link->settled_at;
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
	struct reception *t = &r->reception;

	if (r->peers.lost)
		outbox_log(r->peers.log, LOG_WARN, "lost contact with all peers", NULL);
	else
		outbox_log(r->peers.log, LOG_INFO, "contact with peers restored", NULL);
	t->started_at = t->request_at = now;
	table_for_each (&t->links, e) {
		struct link_test *link = e->value;

		if (r->peers.lost && is_testable(&r->peers, link))
			link_mute(r, link, USEC_NEVER);
		else if (link->muted_until) /* reception_tick() waits for the peers' claims. */
			link_mute(r, link, now);
	}
	t->tested = r->peers.lost && t->n_muted > 0;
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

/* Sends probes, which leave the neighbors' caches unchanged (RFC 5227, section 2.1.1). */
static void probes_send(struct responder *r, const struct usable_link *link,
			const struct link_test *test)
{
	for (size_t i = 0; i < test->n_neighbors; i++) {
		const struct ip *to = &test->neighbors[i].ip;
		struct ip from = to->family == IP_V6 ? link->link_local : (struct ip){IP_V4};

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
	return interval < r->peers.timeout ? interval : r->peers.timeout;
}

void reception_tick(struct responder *r, usec_t now)
{
	struct reception *t = &r->reception;

	if (reception_deadline(r) > now)
		return;
	table_for_each (&t->links, e) {
		struct link_test *test = e->value;
		const struct usable_link *link = responder_find_link(r, test->ifindex);

		if (link && test->muted_until == USEC_NEVER && t->request_at <= now)
			probes_send(r, link, test);
		if (!test->muted_until || test->muted_until > now || r->held)
			continue;
		link_mute(r, test, 0);
		if (link)
			burst_link(r, link, now);
	}
	if (t->request_at <= now)
		t->request_at = now + probe_interval(r, now);
}

usec_t reception_deadline(const struct responder *r)
{
	const struct reception *t = &r->reception;
	usec_t first = USEC_NEVER;

	if (t->n_muted == 0)
		return first;
	table_for_each (&t->links, e) {
		const struct link_test *link = e->value;
		bool testing = link->muted_until == USEC_NEVER;
		usec_t due = testing ? t->request_at : link->muted_until;

		if (link->muted_until && (testing || !r->held) && due < first)
			first = due;
	}
	return first;
}

void reception_fini(struct reception *t)
{
	table_for_each (&t->links, e)
		free(e->value);
	table_fini(&t->links);
}
