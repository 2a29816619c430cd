/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/plan.h"

#include <sys/param.h>

#include "metallb/hash.h"
#include "metallb/xalloc.h"
#include "speaker/health/report.h"
#include "speaker/layer2/conflict.h"
#include "speaker/net/timers.h"
#include "speaker/owner/node.h"
#include "speaker/static/vip.h"

#define BAD_KEY_MEMORY (2 * USEC_PER_SEC) /* how long a message with the wrong key is evidence */

static struct static_vip *vip_find(struct static_plan *p, const struct ip *ip)
{
	for (size_t i = 0; p->cfg && i < p->cfg->n_vips; i++)
		if (ip_eq(&p->vips[i].vip.ip, ip))
			return &p->vips[i];
	return NULL;
}

struct ip static_address_toward(const struct static_plan *p, const struct ip *ip)
{
	unsigned ifindex = links_find_by_subnet(p->engines.links, ip);
	struct prefix subnet;
	struct ip own;

	for (size_t pos = 0; links_address_next(p->engines.links, ifindex, &pos, &own, &subnet);)
		if (prefix_contains(&subnet, ip) && !ip_eq(&own, ip))
			return own;
	return health_self(p->health)->addr;
}

/* ---- published records ---- */

struct static_report static_report_of(const struct health_node *node)
{
	struct rd r = health_record(node, RECORD_MEMBER, "");
	struct static_report report = {.api = rd_u8(&r)};

	for (size_t i = 0; i < SHARED_COUNT; i++)
		report.digests[i] = rd_u64(&r);
	if (report.api >= APISERVER_STATE_COUNT)
		report.api = APISERVER_UNKNOWN;
	return node_is_active(node->state) ? report : (struct static_report){0};
}

static void report_publish(struct static_plan *p)
{
	enum api_state api = api_health_state(&p->api);
	uint8_t value[1 + sizeof(p->report.digests)];
	struct wr w = wr_init(value, sizeof(value));

	if (api != p->report.api)
		outbox_log(&p->log, LOG_INFO, "API server state changed", "from",
			   api_state_name(p->report.api), "to", api_state_name(api), NULL);
	p->report.api = api;
	wr_u8(&w, (uint8_t)api);
	for (size_t i = 0; i < SHARED_COUNT; i++)
		wr_u64(&w, p->report.digests[i]);
	health_publish(p->health, RECORD_MEMBER, "", value, sizeof(value));
}

static void status_publish(struct static_plan *p, usec_t now)
{
	struct node_status status = {p->ready ? PHASE_READY : PHASE_NOT_READY,
				     link_monitor_faults(&p->links, now)};

	health_set_status(p->health, status, now);
}

/*
 * Passes the configured members to the health engine. Also removes unlisted peers that have stopped
 * since the last call.
 */
static void members_set(struct static_plan *p, usec_t now)
{
	struct health_member members[STATIC_LIST_MAX] = {0};

	for (size_t i = 0; i < p->cfg->n_members; i++)
		members[i] =
			(struct health_member){p->cfg->members[i].name, p->cfg->members[i].address};
	health_set_members(p->health, members, p->cfg->n_members, now);
}

/* ---- BGP ---- */

static void bgp_peers_set(struct static_plan *p, const struct static_member *self, usec_t now)
{
	struct bgp_peer_config peers[STATIC_LIST_MAX] = {0};

	for (size_t i = 0; i < p->cfg->n_bgp_peers; i++) {
		bgp_peer_config_build(&p->cfg->bgp_peers[i], BACKEND_NATIVE, &peers[i]);
		peers[i].restart_s = (uint16_t)(p->cfg->restart_grace / USEC_PER_SEC);
		if (self->bgp_source.family == peers[i].address.family)
			peers[i].source = self->bgp_source;
	}
	bgp_router_set_peers(p->engines.router, peers, p->cfg->n_bgp_peers, now);
	p->routes_changed = true;
}

static void bgp_routes_set(struct static_plan *p, const struct config_peer *peer, usec_t now)
{
	struct bgp_route routes[STATIC_LIST_MAX] = {0};
	struct err err;
	size_t n = 0;

	for (size_t i = 0; i < p->cfg->n_vips; i++) {
		const struct ip *ip = &p->cfg->vips[i];

		if (p->vips[i].advertised && config_peer_has_family(peer, ip))
			routes[n++].prefix = prefix_of(ip, IP_BITS(ip->family));
	}
	if (!bgp_router_set_routes(p->engines.router, peer->name, routes, n, now, &err))
		outbox_log(&p->log, LOG_ERROR, "failed to set BGP routes", "peer", peer->name,
			   "error", err.msg, NULL);
}

/* ---- running ---- */

/*
 * Selects the restarting VIP owner whose API server this node checks. An owner without a running
 * speaker cannot report that its API server has died.
 */
static void watched_update(struct static_plan *p)
{
	struct ip address = {0};

	for (size_t i = 0; i < p->cfg->n_vips && !address.family; i++) {
		const char *name = p->vips[i].vip.owner;
		const struct health_node *owner = name ? health_find(p->health, name) : NULL;

		if (owner && owner->state == NODE_RESTARTING)
			address = owner->addr;
	}
	if (!ip_eq(&address, &p->watched))
		p->watched_failures = 0;
	p->watched = address;
}

usec_t static_plan_run(struct static_plan *p, usec_t now)
{
	bool renew = now >= p->renew_at;

	if (p->stopping)
		return USEC_NEVER;
	if (renew)
		p->renew_at = now + STATIC_RENEW_INTERVAL;
	if (now >= p->links.due)
		link_monitor_publish(&p->links, now);
	link_state_update_responder(p->health, p->engines.responder, &p->log, now);
	link_monitor_check_reception(&p->links, p->engines.responder);
	report_publish(p);
	if (!p->ready) {
		p->ready = p->report.api != APISERVER_UNKNOWN &&
			   health_state_count(p->health, NODE_UNKNOWN) == 0;
		p->ready_since = now;
	}
	status_publish(p, now);
	usec_t deadline = MIN(p->renew_at, p->links.due);

	for (size_t i = 0; i < p->cfg->n_vips; i++) {
		usec_t due = static_vip_run(p, &p->vips[i], renew, now);

		deadline = MIN(due, deadline);
	}
	if (!p->ready)
		return deadline;
	for (size_t i = 0; p->routes_changed && i < p->cfg->n_bgp_peers; i++)
		bgp_routes_set(p, &p->cfg->bgp_peers[i], now);
	p->routes_changed = false;
	watched_update(p);
	if (renew) {
		static_clients_publish(p);
		members_set(p, now);
	}
	return deadline;
}

void static_plan_stop(struct static_plan *p, usec_t now)
{
	/*
	 * Renew the expiring local routes of this node's VIPs, but remove the route of a VIP that
	 * has already moved.
	 */
	for (size_t i = 0; i < p->cfg->n_vips; i++)
		p->vips[i].drain_until = 0;
	p->renew_at = now;
	static_plan_run(p, now);
	p->ready = false;
	p->stopping = true;
	status_publish(p, now);
	bgp_router_shutdown(p->engines.router, "the speaker is restarting", now);
}

/* ---- inputs ---- */

void static_plan_links_changed(struct static_plan *p, usec_t now)
{
	link_monitor_publish(&p->links, now);
}

void static_plan_owner_checked(struct static_plan *p, enum readyz_result result)
{
	bool stopped = result == READYZ_REFUSED || result == READYZ_SHUTDOWN;

	p->watched_failures = stopped ? p->watched_failures + 1 : 0;
}

void static_plan_bad_key(struct static_plan *p, const struct ip *from, usec_t now)
{
	for (size_t i = 0; i < p->cfg->n_members; i++)
		if (ip_eq(from, &p->cfg->members[i].address))
			p->bad_key_until[i] = now + BAD_KEY_MEMORY;
}

void static_plan_handle_address_claim(struct static_plan *p, const struct address_claim *claim,
				      usec_t now)
{
	const struct health_node *peer = link_state_find_mac(p->health, &claim->mac);
	struct static_vip *v = vip_find(p, &claim->ip);

	if (!v || v->vip.state != VIP_OWNER)
		return;
	if (peer) {
		health_poll(p->health, peer->name, now);
		responder_defend_against_peer(p->engines.responder, claim);
		return; /* The election settles this; it is not an address conflict. */
	}
	responder_defend(p->engines.responder, claim);
	conflict_claimed(&v->conflict, p->engines.responder, &claim->ip, now);
}

/*
 * Before a takeover, even a reply from another member is a conflict: that member runs keepalived,
 * or a speaker with a different key.
 */
void static_plan_probed(struct static_plan *p, const struct responder_probe *result, usec_t now)
{
	struct static_vip *v = vip_find(p, &result->ip);

	if (!v)
		return;
	if (result->is_recheck) {
		conflict_probed(&v->conflict, p->engines.responder, result,
				result->in_use && !link_state_find_mac(p->health, &result->mac),
				now);
		return;
	}
	v->conflict = (struct conflict){.host = {result->ifindex, result->mac}};
	vip_probe_finished(&v->vip, vip_probe_result_of(result), now);
}

/* ---- configuration ---- */

/*
 * Hashes the settings that all members should share. The digests do not depend on the order of the
 * lists.
 */
static void digests_compute(const struct static_config *cfg, uint64_t out[SHARED_COUNT])
{
	char text[IP_STR_MAX];

	out[SHARED_VIPS] = out[SHARED_MEMBERS] = 0;
	for (size_t i = 0; i < cfg->n_vips; i++) {
		ip_format(&cfg->vips[i], text);
		/*
		 * Hash the text twice. A single pass is nearly linear in the last byte, so
		 * different sets of VIPs could have the same sum.
		 */
		out[SHARED_VIPS] += hash_text(hash_text(HASH_START, text), text);
	}
	for (size_t i = 0; i < cfg->n_members; i++) {
		ip_format(&cfg->members[i].address, text);
		out[SHARED_MEMBERS] += hash_text(
			hash_text(hash_text(HASH_START, text), cfg->members[i].name), text);
	}
	out[SHARED_API_PORT] = cfg->api_port;
	out[SHARED_GRACE] = (uint64_t)cfg->restart_grace;
}

static void vips_replace(struct static_plan *p, const struct static_config *cfg)
{
	struct static_vip next[STATIC_LIST_MAX] = {0};

	for (size_t i = 0; i < cfg->n_vips; i++) {
		struct static_vip *old = vip_find(p, &cfg->vips[i]);

		if (old) {
			next[i] = *old;
			*old = (struct static_vip){0};
		} else {
			static_vip_init(p, &next[i], &cfg->vips[i]);
		}
	}
	for (size_t i = 0; i < STATIC_LIST_MAX; i++)
		if (p->vips[i].vip.ip.family)
			static_vip_remove(p, &p->vips[i]);
	memcpy(p->vips, next, sizeof(next));
}

static void configure(struct static_plan *p, struct static_config *cfg,
		      const struct static_keys *keys, usec_t now)
{
	const struct static_member *self = static_config_member(cfg, health_self(p->health)->name);
	struct gsp_keyring ring = {0};

	vips_replace(p, cfg);
	static_config_free(p->cfg);
	p->cfg = cfg;
	memset(p->bad_key_until, 0, sizeof(p->bad_key_until));
	digests_compute(cfg, p->report.digests);
	for (size_t i = 0; i < keys->n; i++)
		gsp_keyring_add(&ring, keys->keys[i], STATIC_KEY_LEN);
	health_start(p->health, &self->address, &ring, now);
	members_set(p, now);
	bgp_peers_set(p, self, now);
}

bool static_plan_reload(struct static_plan *p, struct static_config *cfg,
			const struct static_keys *keys, usec_t now, struct err *err)
{
	const struct health_node *self = health_self(p->health);
	const struct static_member *member = static_config_member(cfg, self->name);

	if (!member || !ip_eq(&member->address, &self->addr)) {
		err_set(err,
			"members: cannot remove this node (%s) or change its address while the "
			"speaker is running",
			self->name);
	} else if (cfg->port != p->cfg->port || cfg->restart_grace != p->cfg->restart_grace) {
		err_set(err, "%s: restart the speaker to apply this change",
			cfg->port != p->cfg->port ? "port" : "restartGracePeriod");
	} else {
		configure(p, cfg, keys, now);
		return true;
	}
	static_config_free(cfg);
	return false;
}

/* ---- lifecycle ---- */

static void on_transition(void *user, const struct health_node *node, enum node_state from,
			  usec_t now)
{
	_cleanup_(buf_fini) struct buf reason = {0};
	struct static_plan *p = user;

	/* The peer may have announced a VIP while it was cut off, and have restarted since. */
	if (from == NODE_DOWN)
		responder_burst_all(p->engines.responder, now + RESPONDER_PEER_DELAY, 0);
	health_explain(node, &reason);
	outbox_log(&p->log, LOG_INFO, "node state changed", "node", node->name, "from",
		   node_state_name(from), "to", node_state_name(node->state), "reason",
		   buf_str(&reason), NULL);
}

/*
 * Drops an inactive peer's claim to a VIP as soon as the claim record is deleted, because the peer
 * may be freed before the next election.
 */
static void on_record(void *user, const struct health_node *node, enum record_type type,
		      const char *key, struct rd value)
{
	struct static_plan *p = user;
	struct static_vip *v;
	struct ip ip;

	if (type == RECORD_CLAIM && !node_is_active(node->state) && !rd_left(&value) &&
	    ip_parse(key, &ip) && (v = vip_find(p, &ip)))
		vip_set_claim(&v->vip, node->name, value);
}

struct static_plan *static_plan_new(const struct static_engines *engines, const char *name,
				    struct static_config *cfg, const struct static_keys *keys,
				    usec_t now)
{
	struct static_plan *p = xcalloc(1, sizeof(*p));

	p->engines = *engines;
	p->health = health_new(&(struct health_config){
		.name = name,
		.timeout = STATIC_HEARTBEAT_TIMEOUT,
		.restart_grace = cfg->restart_grace,
		.random = engines->random,
		.observer = {.on_transition = on_transition, .on_record = on_record, .user = p},
	});
	p->links = (struct link_monitor){p->health, engines->links};
	configure(p, cfg, keys, now);
	static_plan_links_changed(p, now);
	/*
	 * The first heartbeat must list this node as a candidate for its VIPs, or peers would take
	 * the VIPs.
	 */
	static_plan_run(p, now);
	return p;
}

struct static_plan *static_plan_free(struct static_plan *p)
{
	if (!p)
		return NULL;
	for (size_t i = 0; i < p->cfg->n_vips; i++)
		vip_fini(&p->vips[i].vip);
	link_monitor_fini(&p->links);
	health_free(p->health);
	static_config_free(p->cfg);
	outbox_fini(&p->log);
	free(p);
	return NULL;
}
