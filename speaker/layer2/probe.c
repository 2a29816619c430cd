/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Schedules two kinds of tasks: a probe for each VIP, and the classification of each device
 * (neighbor) that replies. All probes share the classification, so a proxy ARP router that replies
 * for a thousand VIPs is tested only once.
 */
#include "speaker/layer2/probe.h"

#include <sys/param.h>

#include "metallb/deadlines.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "speaker/layer2/request.h"

#define CLASSIFY_ROUNDS   2
#define CLASSIFY_INTERVAL (100 * USEC_PER_MSEC)
#define CONFIRM_DELAY     (100 * USEC_PER_MSEC) /* for the replies to the last broadcast */
#define CONFIRM_INTERVAL  (50 * USEC_PER_MSEC)
#define CONFIRM_TIMEOUT   (250 * USEC_PER_MSEC) /* after the last request */
#define NEIGHBORS_MAX     16                    /* cached classifications */
#define CLAIMANTS_MAX     4                     /* replying neighbors tracked per VIP */
#define NEARBY_IPS        3                     /* test IPs near the VIP, to detect proxy ARP */
#define ADJACENT_IPS      4 /* test IPs on each side of the VIP, to detect a proxy for a small range */

/* The positions in neighbor.test_ips, after the nearby IPs. */
enum {
	TEST_FAR = NEARBY_IPS,
	TEST_ADJACENT,
	TEST_CLUSTER_IP = TEST_ADJACENT + 2 * ADJACENT_IPS,
	TEST_IPS
};

struct task {
	struct deadline deadline; /* first member */
	bool is_probe;
	unsigned rounds_left, at; /* remaining rounds; position in the current round */
};

enum kind { UNCLASSIFIED, HOST, HOST_OR_PROXY, ROUTER, NODE };

struct neighbor {
	struct task task; /* first member */
	bool used;
	struct mac mac;
	unsigned ifindex;
	enum kind kind;
	usec_t classified_at;         /* when the classification finished or will finish */
	struct ip test_ips[TEST_IPS]; /* IP_NONE for a test that is skipped */
	bool replied[TEST_IPS], has_node_ip, says_proxy;
	unsigned refs; /* probes that reference this neighbor */
};

/* A device that has replied for the VIP, or for which a switch has replied from its cache. */
struct claimant {
	struct link_peer peer;
	struct neighbor *nb;                      /* NULL while the neighbor table is full */
	enum kind kind;                           /* without `nb` */
	enum { SEEN, ASKED, CONFIRMED } evidence; /* ASKED: no reply to unicast yet */
};

struct probe {
	struct task task; /* first member */
	struct ip ip, cluster_ip;
	bool is_recheck;
	bool confirming; /* The broadcasts have ended, and the rounds ask the claimants by unicast.
			  */
	usec_t started;  /* when the first request is due */
	usec_t sent_at;
	unsigned n_sent; /* broadcasts or, while confirming, unicasts */
	unsigned *ifindexes;
	size_t n_ifindexes;
	struct claimant claimants[CLAIMANTS_MAX];
	size_t n_claimants;
};

/* A node IP and the MAC address last seen for it. */
struct node_address {
	struct ip ip;
	struct mac mac;
};

struct probes {
	const struct random_source *random;
	struct deadlines deadlines;
	struct table running; /* struct ip -> struct probe */
	struct neighbor neighbors[NEIGHBORS_MAX];
	struct node_address *nodes;
	size_t n_nodes;
	struct table node_set; /* struct ip -> struct node_address */
	struct responder_probe *results;
	size_t n_results, cap_results, next_result;
};

struct probes *probes_new(const struct random_source *random)
{
	struct probes *p = xcalloc(1, sizeof(*p));

	p->random = random;
	return p;
}

static void probe_free(struct probes *p, struct probe *probe)
{
	deadlines_set(&p->deadlines, &probe->task.deadline, USEC_NEVER);
	for (size_t i = 0; i < probe->n_claimants; i++)
		if (probe->claimants[i].nb)
			probe->claimants[i].nb->refs--;
	free(probe->ifindexes);
	free(probe);
}

struct probes *probes_free(struct probes *p)
{
	if (!p)
		return NULL;
	table_for_each (&p->running, e)
		probe_free(p, e->value);
	table_fini(&p->running);
	table_fini(&p->node_set);
	deadlines_fini(&p->deadlines);
	free(p->nodes);
	free(p->results);
	free(p);
	return NULL;
}

static void probe_add(struct probes *p, const struct responder_entry *vip,
		      const unsigned *ifindexes, size_t n, bool is_recheck, usec_t at)
{
	const struct ip *ip = &vip->ip;
	struct probe *probe;

	if (table_find_n(&p->running, ip, sizeof(*ip)))
		return;
	probe = xcalloc(1, sizeof(*probe));
	probe->task.is_probe = true;
	probe->task.rounds_left = PROBE_ROUNDS;
	probe->ip = *ip;
	probe->cluster_ip = vip->cluster_ip;
	probe->is_recheck = is_recheck;
	probe->started = at;
	probe->ifindexes = n ? xmemdup(ifindexes, n * sizeof(*ifindexes)) : NULL;
	probe->n_ifindexes = n;
	table_set_n(&p->running, ip, sizeof(*ip), probe);
	deadlines_set(&p->deadlines, &probe->task.deadline, at);
}

void probes_start(struct probes *p, const struct responder_entry *vip, const unsigned *ifindexes,
		  size_t n, usec_t now)
{
	probes_cancel_recheck(p, &vip->ip);
	probe_add(p, vip, ifindexes, n, false, now);
}

void probes_recheck(struct probes *p, const struct responder_entry *vip, const unsigned *ifindexes,
		    size_t n, usec_t at)
{
	probe_add(p, vip, ifindexes, n, true, at);
}

bool probes_is_rechecking(const struct probes *p, const struct ip *ip)
{
	const struct probe *probe = table_find_n(&p->running, ip, sizeof(*ip));

	return probe && probe->is_recheck && (probe->n_sent > 0 || probe->confirming);
}

void probes_cancel_recheck(struct probes *p, const struct ip *ip)
{
	const struct probe *probe = table_find_n(&p->running, ip, sizeof(*ip));

	if (probe && probe->is_recheck)
		probe_free(p, table_del_n(&p->running, ip, sizeof(*ip)));
}

void probes_set_nodes(struct probes *p, const struct ip *nodes, size_t n)
{
	size_t count = MIN(n, PROBE_NODES_MAX);
	struct node_address *list = xcalloc(count + 1, sizeof(*list));

	for (size_t i = 0; i < count; i++) {
		const struct node_address *old =
			table_find_n(&p->node_set, &nodes[i], sizeof(*nodes));

		list[i].ip = nodes[i];
		if (old)
			list[i].mac = old->mac;
	}
	table_fini(&p->node_set);
	for (size_t i = 0; i < count; i++)
		table_set_n(&p->node_set, &list[i].ip, sizeof(list[i].ip), &list[i]);
	free(p->nodes);
	p->nodes = list;
	p->n_nodes = count;
}

bool probes_is_node_mac(const struct probes *p, const struct mac *mac)
{
	for (size_t i = 0; i < p->n_nodes; i++)
		if (mac_eq(&p->nodes[i].mac, mac))
			return true;
	return false;
}

bool probes_is_node_ip(const struct probes *p, const struct ip *ip)
{
	return table_find_n(&p->node_set, ip, sizeof(*ip)) != NULL;
}

/* ---- classifying neighbors ---- */

/*
 * Chooses test IPs that are probably unused: random ones near the VIP, because a router may proxy
 * only one subnet, and one from a documentation range (RFC 5737, RFC 3849).
 */
static void unused_ips_choose(struct probes *p, const struct ip *ip, struct ip out[TEST_IPS])
{
	static const uint8_t far_v4[][3] = {{192, 0, 2}, {198, 51, 100}, {203, 0, 113}};
	static const uint8_t far_v6[] = {0x20, 0x01, 0x0d, 0xb8};
	uint8_t shift = (uint8_t)(1 + random_below(p->random, 60)), *far = out[TEST_FAR].b;

	for (size_t i = 0; i <= TEST_FAR; i++) {
		out[i] = *ip;
		if (ip->family == IP_V6)
			p->random->fill(p->random->user, &out[i].b[8], 8);
		else /* distinct values from 1 to 254 that differ from the VIP's */
			out[i].b[3] = (uint8_t)(1 + (ip->b[3] + shift + 61 * i) % 254);
	}
	if (ip->family == IP_V6) {
		p->random->fill(p->random->user, far, 8);
		memcpy(far, far_v6, sizeof(far_v6));
	} else {
		memcpy(far, memcmp(far, far_v4[0], 3) == 0 ? far_v4[1] : far_v4[0], 3);
	}
}

/* Chooses the IPs on both sides of the VIP, as far as they differ only in the last byte. */
static void adjacent_ips_choose(const struct ip *ip, struct ip out[2 * ADJACENT_IPS])
{
	size_t last = IP_BITS(ip->family) / 8 - 1;

	for (int byte = MAX(ip->b[last] - ADJACENT_IPS, 0);
	     byte <= MIN(ip->b[last] + ADJACENT_IPS, UINT8_MAX); byte++) {
		if (byte == ip->b[last])
			continue;
		*out = *ip;
		out++->b[last] = (uint8_t)byte;
	}
}

static struct neighbor *neighbor_find(struct probes *p, const struct mac *mac, unsigned ifindex)
{
	for (size_t i = 0; i < NEIGHBORS_MAX; i++)
		if (p->neighbors[i].used && p->neighbors[i].ifindex == ifindex &&
		    mac_eq(&p->neighbors[i].mac, mac))
			return &p->neighbors[i];
	return NULL;
}

/* Returns a free slot, else the oldest classified neighbor that no probe references, or NULL. */
static struct neighbor *neighbor_slot(struct probes *p)
{
	struct neighbor *best = NULL;

	for (size_t i = 0; i < NEIGHBORS_MAX; i++) {
		struct neighbor *nb = &p->neighbors[i];

		if (!nb->used)
			return nb;
		if (nb->refs == 0 && nb->kind != UNCLASSIFIED &&
		    (!best || nb->classified_at < best->classified_at))
			best = nb;
	}
	return best;
}

/*
 * Finds or adds the neighbor with this MAC address, and starts classifying the neighbor as a host,
 * router or node unless a result is cached. Returns NULL if the neighbor table is full.
 */
static struct neighbor *neighbor_get(struct probes *p, const struct probe *probe,
				     const struct mac *mac, unsigned ifindex, usec_t now)
{
	struct neighbor *nb = neighbor_find(p, mac, ifindex);

	if (nb && (nb->kind == UNCLASSIFIED || nb->refs > 0 ||
		   now - nb->classified_at <= PROBE_NEIGHBOR_TTL))
		return nb;
	if (!nb)
		nb = neighbor_slot(p);
	if (!nb)
		return NULL;
	*nb = (struct neighbor){
		.task = {.rounds_left = CLASSIFY_ROUNDS},
		.used = true,
		.mac = *mac,
		.ifindex = ifindex,
		.kind = UNCLASSIFIED,
		.classified_at = now + PROBE_CLASSIFY_TIME,
	};
	unused_ips_choose(p, &probe->ip, nb->test_ips);
	adjacent_ips_choose(&probe->ip, &nb->test_ips[TEST_ADJACENT]);
	nb->test_ips[TEST_CLUSTER_IP] = probe->cluster_ip;
	deadlines_set(&p->deadlines, &nb->task.deadline, now);
	return nb;
}

static unsigned count_replies(const struct neighbor *nb, size_t first, size_t end)
{
	unsigned n = 0;

	for (size_t i = first; i < end; i++)
		if (nb->replied[i])
			n++;
	return n;
}

static bool is_proxy_arp(const struct neighbor *nb)
{
	unsigned near = count_replies(nb, 0, NEARBY_IPS);

	/*
	 * A host may really own a nearby IPv4 address, so require replies for all nearby test IPs.
	 */
	return nb->replied[TEST_FAR] || near >= (nb->test_ips[0].family == IP_V6 ? 1 : NEARBY_IPS);
}

static enum kind kind_of(const struct neighbor *nb)
{
	if (nb->has_node_ip || nb->replied[TEST_CLUSTER_IP])
		return NODE;
	if (is_proxy_arp(nb))
		return ROUTER;
	if (nb->says_proxy || count_replies(nb, TEST_ADJACENT, TEST_CLUSTER_IP) >= ADJACENT_IPS)
		return HOST_OR_PROXY;
	return HOST;
}

static enum kind claimant_kind(const struct claimant *c)
{
	return c->nb ? c->nb->kind : c->kind;
}

/* Returns a node that replies because it has the IP, and not because of IPVS or proxy ARP. */
static const struct claimant *node_claimant_find(const struct probe *probe)
{
	for (const struct claimant *c = probe->claimants; c < probe->claimants + probe->n_claimants;
	     c++)
		if (c->nb && c->nb->kind == NODE && !c->nb->replied[TEST_CLUSTER_IP] &&
		    !is_proxy_arp(c->nb))
			return c;
	return NULL;
}

static bool needs_confirmation(const struct claimant *c)
{
	return c->evidence != CONFIRMED && claimant_kind(c) != ROUTER && claimant_kind(c) != NODE;
}

/* Skips the probe's remaining broadcasts or unicasts if they have found what they look for. */
static void probe_shorten(struct probes *p, struct probe *probe, usec_t now)
{
	bool found = false, settled = probe->confirming;

	for (size_t i = 0; i < probe->n_claimants; i++) {
		const struct claimant *c = &probe->claimants[i];

		found |= claimant_kind(c) == HOST &&
			 (!probe->confirming || c->evidence == CONFIRMED);
		settled &= !needs_confirmation(c);
	}
	if (!found && !settled)
		return;
	probe->task.rounds_left = 0;
	deadlines_set(&p->deadlines, &probe->task.deadline, now);
}

static void neighbor_classify(struct probes *p, struct neighbor *nb, usec_t now)
{
	nb->kind = kind_of(nb);
	nb->classified_at = now;
	deadlines_set(&p->deadlines, &nb->task.deadline, USEC_NEVER);
	table_for_each (&p->running, e) {
		struct probe *probe = e->value;

		for (size_t i = 0; i < probe->n_claimants; i++)
			if (probe->claimants[i].nb == nb)
				probe_shorten(p, probe, now);
	}
}

static void claimant_observe(struct probes *p, struct probe *probe, const struct mac *mac,
			     unsigned ifindex, enum probe_frame frame, usec_t now)
{
	struct claimant *c = probe->claimants, *end = c + probe->n_claimants;

	while (c < end && (c->peer.ifindex != ifindex || !mac_eq(&c->peer.mac, mac)))
		c++;
	if (c == end) {
		if (probe->n_claimants == CLAIMANTS_MAX)
			return;
		*c = (struct claimant){{ifindex, *mac}, neighbor_get(p, probe, mac, ifindex, now)};
		probe->n_claimants++;
		if (c->nb)
			c->nb->refs++;
	}
	if (frame == PROBE_UNPROMPTED || (frame == PROBE_REPLY && c->evidence == ASKED))
		c->evidence = CONFIRMED;
	if (probe->confirming && c->evidence == CONFIRMED)
		probe_shorten(p, probe, now);
}

void probes_observe(struct probes *p, const struct ip *ip, const struct mac *mac, unsigned ifindex,
		    enum probe_frame frame, usec_t now)
{
	struct node_address *node = table_find_n(&p->node_set, ip, sizeof(*ip));
	struct probe *probe;

	if (node)
		node->mac = *mac;
	probe = table_find_n(&p->running, ip, sizeof(*ip));
	for (size_t i = 0; probe && i < probe->n_ifindexes; i++)
		if (probe->ifindexes[i] == ifindex)
			claimant_observe(p, probe, mac, ifindex, frame, now);
	struct neighbor *nb = neighbor_find(p, mac, ifindex);

	if (!nb)
		return;
	nb->has_node_ip |= node != NULL;
	for (size_t i = 0; i < TEST_IPS; i++)
		nb->replied[i] |= ip_eq(&nb->test_ips[i], ip);
	/* Late replies count too, or a slow router would pass as a host in every test. */
	if (nb->kind != UNCLASSIFIED)
		nb->kind = kind_of(nb);
}

void probes_observe_proxy(struct probes *p, const struct mac *mac, unsigned ifindex)
{
	struct neighbor *nb = neighbor_find(p, mac, ifindex);

	if (nb)
		nb->says_proxy = true;
}

/* ---- requests ---- */

/*
 * Builds an ARP request or neighbor solicitation for `ip`. Node IPs are solicited from the
 * link-local address, because a probe from :: could make the node's own duplicate address detection
 * fail. So are adjacent IPs and a VIP in a recheck, because the reply to a probe from :: goes to
 * all hosts, and would point their neighbor caches at the other host.
 */
static void request_build(const struct usable_link *link, const struct ip *ip, bool is_probe,
			  const struct mac *owner, struct l2_frame *out)
{
	struct ip unspecified = {.family = ip->family};
	bool from_own = !is_probe && ip->family == IP_V6;

	l2_request_build(link, from_own ? &link->link_local : &unspecified, ip, owner, out);
}

/* ---- scheduling ---- */

/*
 * Tries again to add the claimants for which the neighbor table had no room. A probe that has to
 * wait gives up its other entries, or all probes could wait for each other.
 */
static void claimants_retry(struct probes *p, struct probe *probe, usec_t now)
{
	struct claimant *end = probe->claimants + probe->n_claimants;
	bool waits = false;

	for (struct claimant *c = probe->claimants; c < end; c++) {
		if (c->nb || c->kind != UNCLASSIFIED)
			continue;
		c->nb = neighbor_get(p, probe, &c->peer.mac, c->peer.ifindex, now);
		if (c->nb)
			c->nb->refs++;
		waits |= !c->nb;
	}
	for (struct claimant *c = probe->claimants; waits && c < end; c++) {
		if (!c->nb || c->nb->kind == UNCLASSIFIED)
			continue;
		c->kind = c->nb->kind;
		c->nb->refs--;
		c->nb = NULL;
	}
}

/*
 * Outputs the result after the last round. Before that, waits until the claimants are classified,
 * and starts the confirmation if one of them may be a host.
 */
static void probe_conclude(struct probes *p, struct probe *probe, usec_t now)
{
	usec_t wait = 0;
	const struct claimant *host = NULL;
	bool sent = probe->n_sent >= PROBE_ROUNDS, replied = sent && probe->n_claimants > 0;

	claimants_retry(p, probe, now);
	for (size_t i = 0; i < probe->n_claimants; i++) {
		const struct claimant *c = &probe->claimants[i];
		enum kind kind = claimant_kind(c);

		if (c->evidence == ASKED)
			continue;
		replied = true;
		if (kind == HOST || (kind == HOST_OR_PROXY && !host))
			host = c;
		if (kind == UNCLASSIFIED)
			wait = MAX(wait, c->nb ? c->nb->classified_at : now + CLASSIFY_INTERVAL);
	}
	bool certain = host && claimant_kind(host) == HOST;

	if (!certain && wait > 0) { /* neighbor_classify() may resume the probe earlier. */
		deadlines_set(&p->deadlines, &probe->task.deadline, wait > now ? wait : now + 1);
		return;
	}
	if (host && host->evidence != CONFIRMED && !probe->confirming) {
		probe->confirming = true;
		probe->task.rounds_left = PROBE_CONFIRM_ROUNDS;
		probe->task.at = probe->n_sent = 0;
		deadlines_set(&p->deadlines, &probe->task.deadline, probe->sent_at + CONFIRM_DELAY);
		return;
	}
	const struct claimant *sender = host ?: node_claimant_find(probe);
	struct link_peer peer = sender ? sender->peer : (struct link_peer){};

	ARRAY_GROW(p->results, p->n_results, p->cap_results);
	p->results[p->n_results++] = (struct responder_probe){.ip = probe->ip,
							      .is_recheck = probe->is_recheck,
							      .sent = sent,
							      .replied = replied,
							      .in_use = host != NULL,
							      .ambiguous = host && !certain,
							      .on_node = sender && !host,
							      .mac = peer.mac,
							      .ifindex = peer.ifindex};
	table_del_n(&p->running, &probe->ip, sizeof(probe->ip));
	probe_free(p, probe);
}

/* Builds the next request of the current round. Returns false when the round is complete. */
static bool probe_next_request(struct probe *probe, const struct usable_link *links, size_t n,
			       usec_t now, struct l2_frame *out)
{
	while (probe->task.at < (probe->confirming ? probe->n_claimants : probe->n_ifindexes)) {
		unsigned at = probe->task.at++;
		struct claimant *c = probe->confirming ? &probe->claimants[at] : NULL;
		const struct usable_link *link = l2_request_link(
			links, n, c ? c->peer.ifindex : probe->ifindexes[at], &probe->ip);

		if (!link || (c && !needs_confirmation(c)))
			continue;
		request_build(link, &probe->ip, !c && !probe->is_recheck, c ? &c->peer.mac : NULL,
			      out);
		if (c)
			c->evidence = ASKED;
		probe->sent_at = now;
		probe->n_sent++;
		return true;
	}
	return false;
}

static bool neighbor_next_request(struct probes *p, struct neighbor *nb,
				  const struct usable_link *links, size_t n, struct l2_frame *out)
{
	while (nb->task.at < TEST_IPS + p->n_nodes) {
		unsigned at = nb->task.at++;
		const struct ip *ip =
			at < TEST_IPS ? &nb->test_ips[at] : &p->nodes[at - TEST_IPS].ip;
		const struct usable_link *link = l2_request_link(links, n, nb->ifindex, ip);

		if (!link || !ip->family)
			continue;
		/*
		 * A host that is probing this IP for itself would take a broadcast for a conflict
		 * (RFC 5227, section 2.1.1). A sender IP is no way out: many routers do proxy ARP
		 * only for requests that have one, and would pass as proxies for their own IPs.
		 */
		request_build(link, ip, at <= TEST_FAR, NULL, out);
		memcpy(out->data, nb->mac.b, MAC_LEN);
		return true;
	}
	return false;
}

/* Finishes a round and returns the task's next deadline. */
static usec_t round_finish(struct task *t, usec_t now)
{
	const struct probe *probe = (const struct probe *)t;
	const struct neighbor *nb = (const struct neighbor *)t;

	t->at = 0;
	t->rounds_left--;
	if (!t->is_probe)
		return t->rounds_left > 0 ? now + CLASSIFY_INTERVAL : nb->classified_at;
	if (probe->confirming)
		return now + (t->rounds_left > 0 ? CONFIRM_INTERVAL : CONFIRM_TIMEOUT);
	if (t->rounds_left > 0)
		return probe->started + (PROBE_ROUNDS - t->rounds_left) * PROBE_INTERVAL;
	return probe->started + PROBE_REPLY_TIMEOUT;
}

bool probes_output(struct probes *p, const struct usable_link *links, size_t n_links, usec_t now,
		   struct l2_frame *out)
{
	struct deadline *d;

	while ((d = deadlines_first(&p->deadlines)) && d->due <= now) {
		struct task *t = (struct task *)d; /* The deadline is the first member. */

		if (t->rounds_left == 0) {
			if (t->is_probe)
				probe_conclude(p, (struct probe *)t, now);
			else
				neighbor_classify(p, (struct neighbor *)t, now);
			continue;
		}
		if (t->is_probe
			    ? probe_next_request((struct probe *)t, links, n_links, now, out)
			    : neighbor_next_request(p, (struct neighbor *)t, links, n_links, out))
			return true;
		deadlines_set(&p->deadlines, d, round_finish(t, now));
	}
	return false;
}

usec_t probes_deadline(const struct probes *p)
{
	const struct deadline *d = deadlines_first(&p->deadlines);

	return d ? d->due : USEC_NEVER;
}

bool probes_next(struct probes *p, struct responder_probe *out)
{
	if (p->next_result == p->n_results) {
		p->next_result = p->n_results = 0;
		return false;
	}
	*out = p->results[p->next_result++];
	return true;
}
