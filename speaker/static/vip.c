/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/vip.h"

#include <stdio.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/layer2/conflict.h"
#include "speaker/owner/node.h"

#define SETTLE_TIME      (100 * USEC_PER_MSEC) /* for an announcement or a claim to take effect */
#define BGP_SETTLE_TIME  (5 * USEC_PER_SEC)    /* how long the sessions must stay up or down */
#define LEASE_RETRY      (5 * USEC_PER_SEC)    /* how long a member is unfit after a kernel error */
#define LEASE_OVERHANG   (5 * USEC_PER_SEC) /* how long a stopped member may still have its route */
#define TICKLE_ROUNDS    5
#define TICKLE_INTERVAL  (1 * USEC_PER_SEC)
#define DRAIN_MARGIN     (2 * USEC_PER_SEC) /* how long announcements continue after a drain */
#define WATCHED_FAILURES 2 /* failed checks after which a restarting owner loses the VIP */

struct election_context {
	struct static_plan *p;
	struct static_vip *v;
	bool offline; /* This node has lost the VIP's link and at least one peer. */
};

static const struct health_node *node_find(const struct static_plan *p, const char *name)
{
	return name ? health_find(p->health, name) : NULL;
}

/* ---- this node's candidacy ---- */

/* Returns whether a BGP peer is configured for the VIP's family, and tracks those sessions. */
static bool bgp_check(const struct static_plan *p, struct static_vip *v, usec_t now)
{
	bool configured = false, established = false;
	struct bgp_peer_status status;

	for (size_t i = 0; i < p->engines.router->n_peers; i++) {
		bgp_peer_get_status(p->engines.router->peers[i], &status);
		if (status.address.family != v->vip.ip.family)
			continue;
		configured = true;
		established |= status.state == BGP_ST_ESTABLISHED;
	}
	check_history_add(&v->bgp, established, BGP_SETTLE_TIME, now);
	return configured;
}

/* Chooses the link for ARP or NDP, and returns its state. */
static enum vip_link link_select(const struct static_plan *p, struct static_vip *v, bool has_bgp)
{
	const struct health_node *self = health_self(p->health);
	const struct links *links = p->engines.links;
	const char *name = p->cfg->interface, *ignored;
	const struct strs allowed = {&name, 1};

	if (!*name)
		name = links_subnet_next(links, &v->vip.ip, &(size_t){0});
	if (!name) /* No link in the VIP's subnet is up. */
		name = links_name(links, links_find_by_subnet(links, &v->vip.ip));
	if (!*name && !has_bgp)
		name = links_name(links, links_find_by_subnet(links, &self->addr));
	snprintf(v->link, sizeof(v->link), "%s", name);
	if (!*name)
		return has_bgp ? VIP_LINK_UP : VIP_LINK_MISSING;
	return link_state_for_vip(p->health, self, &v->vip.ip, *p->cfg->interface ? &allowed : NULL,
				  &ignored);
}

/*
 * Publishes this node's impairment (how unfit the node is to own the VIP) and next hop. Each member
 * evaluates only itself, so members with different configuration files still agree on the owner.
 */
static void candidacy_publish(struct static_plan *p, struct static_vip *v, enum vip_link link,
			      usec_t now)
{
	const struct health_node *self = health_self(p->health);
	enum impairment impairment = api_state_impairment(p->report.api);
	struct ip next_hop = static_address_toward(p, &v->vip.ip);
	uint8_t value[1 + sizeof(next_hop.b)];
	struct wr w = wr_init(value, sizeof(value));

	if (self->status.faults || now < v->lease_error_until)
		impairment = IMPAIRED_DOWN;
	else if (!*v->link && v->bgp.impairment > impairment)
		impairment = v->bgp.impairment;
	wr_u8(&w, (uint8_t)vip_assess(p->health, self, &v->vip.ip, impairment, link).impairment);
	if (next_hop.family == v->vip.ip.family)
		wire_put_ip(&w, &next_hop);
	health_publish(p->health, RECORD_CANDIDATE, v->text, value, wr_len(&w));
}

/* The value of a RECORD_CANDIDATE. */
struct candidacy {
	enum impairment impairment;
	struct ip next_hop; /* in the VIP's family, or IP_NONE */
};

static struct candidacy candidacy_of(const struct health_node *node, const struct static_vip *v)
{
	struct rd r = health_record(node, RECORD_CANDIDATE, v->text);
	struct candidacy c = {.impairment = rd_u8(&r)};

	if (c.impairment > IMPAIRED_DOWN) /* from a later version, so nothing is known */
		c.impairment = IMPAIRED_AT_RISK;
	c.next_hop = wire_read_ip(&r, v->vip.ip.family);
	return c;
}

/* ---- the election ---- */

/*
 * Reports whether no member's API server is ready, and one has just started to fail or to recover.
 * An etcd outage reaches the members at different times, and is no reason to move the VIP.
 */
static bool is_api_outage_shared(const struct static_plan *p)
{
	const struct health_node *peer;
	unsigned states = 1u << p->report.api;

	for (size_t pos = 0; (peer = health_next_peer(p->health, &pos));)
		states |= 1u << static_report_of(peer).api;
	return states & 1u << APISERVER_UNSTABLE && !(states & 1u << APISERVER_READY);
}

static struct fitness assess(void *user, const char *name)
{
	const struct election_context *c = user;
	const struct health_node *node = node_find(c->p, name);

	if (!node || (node == health_self(c->p->health) && c->offline))
		return (struct fitness){PRESENCE_NONE};
	/* The published impairment already reflects the member's link. */
	struct fitness f = vip_assess(c->p->health, node, &c->v->vip.ip,
				      candidacy_of(node, c->v).impairment, VIP_LINK_UP);

	if (f.impairment == IMPAIRED_FORWARDING && node == node_find(c->p, c->v->vip.owner) &&
	    is_api_outage_shared(c->p))
		f.impairment = IMPAIRED_AT_RISK;
	if (f.presence == PRESENCE_RESTARTING && ip_eq(&node->addr, &c->p->watched) &&
	    c->p->watched_failures >= WATCHED_FAILURES)
		f.impairment = IMPAIRED_DOWN;
	/* An owner that advertises the VIP in BGP need not be on its network. */
	f.in_subnet |= c->p->cfg->n_bgp_peers > 0;
	return f;
}

/* Writes the VIP's candidates to `out`, ranked by name, and returns their count. */
static size_t candidates_list(struct election_context *c, struct candidate *out)
{
	const struct health_node *node = health_self(c->p->health);
	size_t n = 0, i;

	for (size_t pos = 0; node; node = health_next_peer(c->p->health, &pos)) {
		struct rd record = health_record(node, RECORD_CANDIDATE, c->v->text);

		if (!rd_left(&record) && node->state != NODE_RESTARTING)
			continue;
		for (i = n++; i > 0 && strcmp(node->name, out[i - 1].node) < 0; i--)
			out[i] = out[i - 1];
		out[i].node = node->name;
	}
	return n;
}

/* Returns whether a member only appears to be stopped, because its speaker has another key. */
static bool has_hidden_member(const struct static_plan *p, usec_t now)
{
	for (size_t i = 0; i < p->cfg->n_members; i++)
		if (now < p->bad_key_until[i] &&
		    node_find(p, p->cfg->members[i].name)->state == NODE_STOPPED)
			return true;
	return false;
}

static bool is_unverified(const struct vip *vip)
{
	return vip->state == VIP_PROBING || vip->state == VIP_CONFLICT;
}

static void claims_read(struct static_plan *p, struct static_vip *v, usec_t now)
{
	const struct health_node *peer, *owner = node_find(p, v->vip.owner);
	bool hidden = has_hidden_member(p, now);

	for (size_t pos = 0; (peer = health_next_peer(p->health, &pos));) {
		struct rd claim = health_record(peer, RECORD_CLAIM, v->text), state = claim;

		if (!node_is_active(peer->state) || (hidden && rd_u8(&state) == VIP_PROXY))
			claim = rd_init("", 0);
		if (vip_set_claim(&v->vip, peer->name, claim))
			responder_burst(p->engines.responder, &v->vip.ip, now);
	}
	/*
	 * Reset the VIP's state in two cases. If a peer claims the VIP before this node has passed
	 * its conflict probe, this node yields. If the owner may only appear stopped because of a
	 * key mismatch, this node probes before taking over.
	 */
	if ((is_unverified(&v->vip) && v->vip.n_claims > 0) ||
	    (hidden && owner && owner->state == NODE_STOPPED))
		vip_reset(&v->vip);
}

static void election_run(struct election_context *c, usec_t now)
{
	struct static_plan *p = c->p;
	struct static_vip *v = c->v;
	_cleanup_free_ struct candidate *ranked =
		xcalloc(health_peer_count(p->health) + 1, sizeof(*ranked));
	const char *self = health_self(p->health)->name;
	struct vip_input in = {
		.self = self,
		.election = {ranked, candidates_list(c, ranked),
			     v == p->vips ? NULL : p->vips[0].vip.elected, assess, c},
		/* A link without carrier cannot be probed, and a single member has no successor. */
		.yield_on_conflict =
			*v->link && !(v->link_down && health_peer_count(p->health) == 0),
		.is_proxy = true,
		.quorum = health_quorum(p->health),
		.receives_alone = responder_receives_alone(p->engines.responder),
		.confirmed = p->report.api == APISERVER_READY,
		.last_owner = v->leased ? self : NULL,
		.ready_since = p->ready_since,
	};
	uint8_t claim[VIP_CLAIM_MAX];

	claims_read(p, v, now);
	v->probe_wanted |= vip_update(&v->vip, &in, now);
	/*
	 * Publish no claim while probing or in conflict: the host that uses the VIP may be a
	 * member, which must not yield to this node.
	 */
	health_publish(p->health, RECORD_CLAIM, v->text, claim,
		       is_unverified(&v->vip) ? 0 : vip_encode_claim(&v->vip, claim));
}

/* ---- connections ---- */

void static_clients_publish(struct static_plan *p)
{
	_cleanup_free_ struct static_client *clients =
		xmalloc(STATIC_CLIENTS_MAX * sizeof(*clients));
	const struct static_host *host = &p->engines.host;

	health_replace_begin(p->health, RECORD_CONNECTION);
	for (const struct static_vip *v = p->vips; v < p->vips + p->cfg->n_vips; v++) {
		size_t n = v->leased ? host->list_clients(host->user, &v->vip.ip, clients) : 0;

		for (const struct static_client *c = clients; c < clients + n; c++) {
			char text[IP_STR_MAX], key[2 * IP_STR_MAX + sizeof("65535")];
			uint8_t value[2 + sizeof(c->ip.b)];
			struct wr w = wr_init(value, sizeof(value));

			snprintf(key, sizeof(key), "%s %s %u", v->text, ip_format(&c->ip, text),
				 c->port);
			wr_u16(&w, c->port);
			wire_put_ip(&w, &c->ip);
			health_publish(p->health, RECORD_CONNECTION, key, value, wr_len(&w));
		}
	}
	health_replace_end(p->health, RECORD_CONNECTION);
}

static void clients_tickle(struct static_plan *p, struct static_vip *v, usec_t now)
{
	const struct health_node *previous = node_find(p, v->vip.previous);
	size_t len = strlen(v->text), pos = 0;
	const char *key;
	struct rd value;

	v->tickle_at = ++v->tickles < TICKLE_ROUNDS ? now + TICKLE_INTERVAL : USEC_NEVER;
	while (previous && (key = health_next_record(previous, RECORD_CONNECTION, &pos, &value))) {
		struct static_client client = {.port = rd_u16(&value)};

		client.ip = wire_read_ip(&value, v->vip.ip.family);
		if (strncmp(key, v->text, len) == 0 && key[len] == ' ' && client.ip.family)
			p->engines.host.tickle(p->engines.host.user, &v->vip.ip, &client);
	}
}

static void takeover_begin(struct static_plan *p, struct static_vip *v, usec_t now)
{
	const struct health_node *previous = node_find(p, v->vip.previous);

	v->conflict = (struct conflict){0};
	if (!previous)
		return;
	v->takeovers++;
	v->tickles = 0;
	v->tickle_at = now + SETTLE_TIME;
	struct ip next_hop = candidacy_of(previous, v).next_hop;

	if (static_report_of(previous).api != APISERVER_SHUTTING_DOWN)
		return;
	v->announce_until = now + p->cfg->drain + DRAIN_MARGIN;
	if (next_hop.family && links_find_by_subnet(p->engines.links, &next_hop))
		p->engines.host.forward(p->engines.host.user, &v->vip.ip, &next_hop,
					p->cfg->drain - SETTLE_TIME);
}

/* ---- applying the state ---- */

/* Explains the VIP's last state change. The caller frees the text. */
static char *reason_explain(const struct static_plan *p, const struct vip *vip)
{
	const struct health_node *from = NULL;

	if (vip->state == VIP_RELEASING)
		from = health_self(p->health);
	else if (vip->previous)
		from = node_find(p, vip->previous);
	enum api_state api = from ? static_report_of(from).api : APISERVER_READY;

	if (vip->reason == MOVE_OWNER_IMPAIRED && api_state_impairment(api) >= IMPAIRED_FORWARDING)
		return xasprintf("the owner's API server is %s", api_state_name(api));
	return xstrdup(move_reason_text(vip->reason));
}

static void transition_apply(struct static_plan *p, struct static_vip *v, enum vip_state from,
			     usec_t now)
{
	const struct vip *vip = &v->vip;
	bool serving = vip->state == VIP_OWNER || vip->state == VIP_RELEASING;
	_cleanup_free_ char *reason = reason_explain(p, vip);

	outbox_log(&p->log, LOG_INFO, "VIP state changed", "ip", v->text, "from",
		   vip_state_name(from), "to", vip_state_name(vip->state), "owner",
		   vip->elected ? vip->elected : "", "reason", reason, NULL);
	if (serving == v->advertised)
		return;
	v->advertised = serving;
	v->tickle_at = USEC_NEVER;
	p->routes_changed = true;
	if (serving)
		takeover_begin(p, v, now);
	else if (p->report.api == APISERVER_SHUTTING_DOWN)
		v->drain_until = now + p->cfg->drain;
}

static void lease_update(struct static_plan *p, struct static_vip *v, bool renew, usec_t now)
{
	const struct static_host *host = &p->engines.host;

	if (v->advertised && renew) {
		v->leased = true;
		v->lease_error = host->lease(host->user, &v->vip.ip,
					     p->cfg->restart_grace + STATIC_RENEW_INTERVAL);
		v->lease_error_until = v->lease_error ? now + LEASE_RETRY : 0;
	} else if (!v->advertised && v->leased && now >= v->drain_until) {
		v->leased = false;
		host->release(host->user, &v->vip.ip);
	}
}

/* Returns the ifindex of the VIP's link if it can send ARP or NDP now, and otherwise 0. */
static unsigned usable_link(const struct static_plan *p, const struct static_vip *v)
{
	struct usable_link link;

	for (size_t pos = 0; links_usable_next(p->engines.links, &pos, &link);)
		if (strcmp(link.name, v->link) == 0 &&
		    (v->vip.ip.family == IP_V4 ? link.arp : link.ndp))
			return link.ifindex;
	return 0;
}

/* A link without carrier counts too, because a peer can time out before that loss is published. */
static bool is_muted(const struct static_plan *p, const struct static_vip *v)
{
	unsigned ifindex = usable_link(p, v);

	if (ifindex)
		return responder_is_muted(p->engines.responder, ifindex);
	return *v->link && health_is_cut_off(p->health);
}

/*
 * Reports whether a former owner may still have the VIP's local route. While the former owner's
 * speaker is not running, that node's kernel replies to ARP until that route expires.
 */
static bool has_stale_lease(const struct health_node *node, usec_t now)
{
	return node && (node->state == NODE_RESTARTING ||
			(node->state == NODE_STOPPED && now - node->since < LEASE_OVERHANG));
}

static void responder_update(struct static_plan *p, struct static_vip *v, bool renew, usec_t now)
{
	struct responder *r = p->engines.responder;
	const struct vip *vip = &v->vip;
	const char *link = v->link;
	struct link_peer owner = {.ifindex = usable_link(p, v)};
	struct responder_entry entry = {.ip = vip->ip,
					.interfaces = {&link, 1},
					.proxy = vip->state == VIP_PROXY,
					.proxy_macs = &owner};

	if (v->probe_wanted && owner.ifindex) {
		v->probe_wanted = false;
		responder_probe(r, &entry, now);
	}
	if (entry.proxy)
		entry.n_proxy_macs = link_state_peer_mac(p->health, node_find(p, vip->elected),
							 link, &owner.mac);
	vip_responder_update(vip, r, &entry, now);
	if (renew && vip->state == VIP_OWNER &&
	    (now < v->announce_until || has_stale_lease(node_find(p, vip->previous), now)))
		responder_burst(r, &vip->ip, now);
}

usec_t static_vip_run(struct static_plan *p, struct static_vip *v, bool renew, usec_t now)
{
	enum vip_link link = link_select(p, v, bgp_check(p, v, now));
	bool recovering = link != VIP_LINK_UP && p->links.due != USEC_NEVER;
	enum vip_state from = v->vip.state;

	v->link_down = link >= VIP_LINK_DOWN;
	candidacy_publish(p, v, link, now);
	if (!p->ready)
		return USEC_NEVER;
	/* The kernel replies to ARP for a leased VIP even while the responder is muted. */
	bool muted = is_muted(p, v);
	bool unplugged = v->link_down || ((recovering || muted) && !v->advertised);
	/* An unplugged node must not elect itself, or it would attract clients when it returns. */
	struct election_context c = {p, v,
				     unplugged && health_state_count(p->health, NODE_DOWN) > 0};

	election_run(&c, now);
	if (v->vip.state != from)
		transition_apply(p, v, from, now);
	lease_update(p, v, renew || v->vip.state != from, now);
	responder_update(p, v, renew, now);
	if (now >= v->tickle_at)
		clients_tickle(p, v, now);
	usec_t deadline = MIN(v->tickle_at, v->vip.deadline);

	return v->drain_until > now && v->drain_until < deadline ? v->drain_until : deadline;
}

void static_vip_init(struct static_plan *p, struct static_vip *v, const struct ip *ip)
{
	*v = (struct static_vip){.vip.ip = *ip, .tickle_at = USEC_NEVER};
	v->leased = p->engines.host.is_local(p->engines.host.user, ip);
	ip_format(ip, v->text);
}

void static_vip_remove(struct static_plan *p, struct static_vip *v)
{
	if (v->leased)
		p->engines.host.release(p->engines.host.user, &v->vip.ip);
	responder_remove(p->engines.responder, &v->vip.ip);
	health_publish_key(p->health, RECORD_CANDIDATE, v->text, false);
	health_publish_key(p->health, RECORD_CLAIM, v->text, false);
	vip_fini(&v->vip);
}
