/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/status.h"

#include "metallb/json.h"
#include "metallb/xalloc.h"

/* A starting API server rejects requests until it has loaded its RBAC rules. */
#define UNAUTHORIZED_DELAY (10 * USEC_PER_SEC)

static void __attribute__((format(printf, 3, 4)))
problem_add(struct table *out, const char *type, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *message = xvasprintf(fmt, ap);

	va_end(ap);
	table_set(out, message, (void *)type);
}

static void peer_problems(const struct static_plan *p, const struct health_node *peer, usec_t now,
			  struct table *out)
{
	static const char *const fields[SHARED_COUNT] = {"vips", "members", "apiServerPort",
							 "restartGracePeriod"};
	const struct static_member *member = static_config_member(p->cfg, peer->name);
	struct static_report report = static_report_of(peer);
	bool active = node_is_active(peer->state);

	if (!active && member && now < p->bad_key_until[member - p->cfg->members])
		problem_add(
			out, "KeyMismatch",
			"heartbeats from %s fail authentication; copy the same %s to all members",
			peer->name, p->cfg->key_file);
	for (size_t i = 0; active && i < SHARED_COUNT; i++)
		if (report.digests[i] != p->report.digests[i])
			problem_add(out, "ConfigMismatch",
				    "%s has a different value for %s; use the same value on all "
				    "members",
				    peer->name, fields[i]);
	if (peer->udp_blocked)
		problem_add(out, "HeartbeatPortBlocked",
			    "heartbeats from %s do not arrive on UDP port %u; check the firewall "
			    "and that member's port setting",
			    peer->name, p->cfg->port);
}

static void vip_problems(const struct links *links, const struct static_vip *v, struct table *out)
{
	unsigned ifindex = links_find_by_address(links, &v->vip.ip);
	char mac[MAC_STR_MAX];

	if (v->vip.state == VIP_CONFLICT || (v->vip.state == VIP_OWNER && v->conflict.active))
		problem_add(out, "AddressConflict", "VIP %s is in use by %s on interface %s",
			    v->text, mac_format(&v->conflict.host.mac, mac), v->link);
	/* The kernel keeps replying for an interface address when the VIP moves away. */
	if (ifindex)
		problem_add(out, "AddressConflict",
			    "VIP %s is also an address of interface %s; stop whatever added the "
			    "address, such as kube-vip or keepalived, and then delete the address",
			    v->text, links_name(links, ifindex));
	if (v->link_down)
		problem_add(out, "LinkDown", "interface \"%s\" for VIP %s is missing or down",
			    v->link, v->text);
	if (v->lease_error)
		problem_add(out, "KernelError",
			    "failed to add the local route for VIP %s (requires NET_ADMIN): %s",
			    v->text, strerror(-v->lease_error));
}

static void health_check_problems(const struct static_plan *p, usec_t now, struct table *out)
{
	const struct static_credentials *c = &p->cfg->credentials;

	if (p->report.api != APISERVER_UNAUTHORIZED ||
	    now - p->api.server.since < UNAUTHORIZED_DELAY)
		return;
	if (*p->credentials_error.msg)
		problem_add(out, "HealthCheckUnauthorized",
			    "failed to use the credentials in healthCheck: %s",
			    p->credentials_error.msg);
	else if (c->cert_file || c->token_file)
		problem_add(out, "HealthCheckUnauthorized",
			    "the API server rejects the credentials in healthCheck; renew %s",
			    c->cert_file ? c->cert_file : c->token_file);
	else
		problem_add(
			out, "HealthCheckUnauthorized",
			"the API server rejects anonymous requests for /readyz, so its readiness "
			"is unknown; set a client certificate or token in healthCheck");
}

void static_problems(const struct static_plan *p, const char *config_error, usec_t now,
		     struct table *out)
{
	const struct health_node *peer;
	struct bgp_peer_status bgp;

	if (*config_error)
		problem_add(out, "InvalidConfig", "%s (keeping the last valid configuration)",
			    config_error);
	health_check_problems(p, now, out);
	for (size_t pos = 0; (peer = health_next_peer(p->health, &pos));)
		peer_problems(p, peer, now, out);
	for (size_t i = 0; i < p->cfg->n_vips; i++)
		vip_problems(p->engines.links, &p->vips[i], out);
	for (size_t i = 0; i < p->engines.router->n_peers; i++) {
		bgp_peer_get_status(p->engines.router->peers[i], &bgp);
		if (bgp.state != BGP_ST_ESTABLISHED && *bgp.last_error)
			problem_add(out, "BGPSessionDown", "BGP session to %s is down: %s",
				    bgp.name, bgp.last_error);
	}
}

/* Returns the name of the member that serves the VIP, or "". Borrowed until the next input. */
static const char *static_owner(const struct static_vip *v)
{
	bool served = v->advertised || v->vip.state == VIP_PROXY || v->vip.n_claims > 0;

	return served && v->vip.owner ? v->vip.owner : "";
}

/* The source addresses let the plugin detect a BGPPeer that competes for the same session. */
static void bgp_peer_append(const struct static_plan *p, const struct bgp_peer *peer,
			    json_object *list)
{
	struct ip fallback = static_address_toward(p, &peer->cfg.address);
	char source[IP_STR_MAX], default_source[IP_STR_MAX];
	struct bgp_peer_status status;

	bgp_peer_get_status(peer, &status);
	json_append(list, "{'address':%s, 'state':%s, 'source':%s, 'defaultSource':%s}",
		    status.name, bgp_state_format(status.state),
		    ip_format(peer->cfg.source.family ? &peer->cfg.source : &fallback, source),
		    ip_format(&fallback, default_source));
}

/*
 * A member whose kernel replies is treated as restarting, in case it owned VIPs before this speaker
 * started. Unless its speaker has been ready, it may just as well never have run.
 */
static const char *member_state_name(const struct health_node *node)
{
	bool never_ready =
		node->reason == NODE_EV_SPEAKER_TIMEOUT && node->status.phase == PHASE_NOT_READY;

	return node_state_name(node->state == NODE_RESTARTING && never_ready ? NODE_UNKNOWN
									     : node->state);
}

void static_status_format(const struct static_plan *p, const struct table *problems,
			  struct buf *out)
{
	json_object *vips = json_new("[]"), *members = json_new("[]"), *peers = json_new("[]"),
		    *problem_list = json_new("[]");
	const struct health_node *self = health_self(p->health), *node = self;
	char text[IP_STR_MAX];
	size_t pos = 0;

	for (const struct static_vip *v = p->vips; v < p->vips + p->cfg->n_vips; v++)
		json_append(vips, "{'ip':%s, 'state':%s, 'owner':%s}", v->text,
			    vip_state_name(v->vip.state), static_owner(v));
	do {
		json_append(members, "{'name':%s, 'address':%s, 'state':%s, 'apiServer':%s}",
			    node->name, ip_format(&node->addr, text), member_state_name(node),
			    api_state_name(static_report_of(node).api));
	} while ((node = health_next_peer(p->health, &pos)));
	for (size_t i = 0; i < p->engines.router->n_peers; i++)
		bgp_peer_append(p, p->engines.router->peers[i], peers);
	table_for_each (problems, e)
		json_append(problem_list, "{'type':%s, 'message':%s}", (const char *)e->value,
			    e->key);
	json_write(out, "{'node':%s, 'vips':%p, 'members':%p, 'bgpPeers':%p, 'problems':%p}",
		   self->name, vips, members, peers, problem_list);
	buf_add_char(out, '\n');
}

void static_samples(const struct static_plan *p, const struct table *problems,
		    static_sample_fn *add, void *user)
{
	const struct health_node *node = health_self(p->health);

	for (const struct static_vip *v = p->vips; v < p->vips + p->cfg->n_vips; v++) {
		if (*static_owner(v))
			add(user, STATIC_METRIC_OWNER, v->text, static_owner(v), 1);
		add(user, STATIC_METRIC_TAKEOVERS, v->text, NULL, v->takeovers);
	}
	for (size_t pos = 0; node; node = health_next_peer(p->health, &pos)) {
		add(user, STATIC_METRIC_MEMBER_STATE, node->name, member_state_name(node), 1);
		add(user, STATIC_METRIC_API_SERVER_STATE, node->name,
		    api_state_name(static_report_of(node).api), 1);
	}
	table_for_each (problems, e)
		add(user, STATIC_METRIC_PROBLEMS, e->value, NULL, 1);
}
