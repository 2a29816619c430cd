/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The logs and Events about what this node announces for each Service. No I/O.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/net/timers.h"
#include "speaker/plan/layer2/vips.h"
#include "speaker/plan/services_impl.h"

/*
 * Delays the nodeAssigned Event so that, if a VIP moves again at once, the last Event names the
 * final owner.
 */
#define ASSIGNED_EVENT_DELAY (500 * USEC_PER_MSEC)
#define EVENT_NAMES_MAX      8 /* interfaces that an Event lists */

static const char *const protocol_names[] = {"layer2", "bgp"};

/* Emits the nodeAssigned Event. Other controllers parse the message, so it is exactly MetalLB's. */
static void assigned_event_emit(const struct services *s, const char *key,
				enum announce_protocol protocol)
{
	_cleanup_free_ char *text = xasprintf("announcing from node \"%s\" with protocol \"%s\"",
					      s->ctx->opt->node_name, protocol_names[protocol]);

	outbox_event(s->ctx->outbox, API_SERVICE, key, false, "nodeAssigned", text);
}

static void announced_log(const struct services *s, const char *key,
			  const struct announce_decision *d, enum announce_protocol protocol)
{
	_cleanup_(buf_fini) struct buf ips = {0};
	char ip[IP_STR_MAX];

	for (size_t i = 0; i < d->n_ips; i++)
		if (services_is_effective(s->ctx, d, protocol, i))
			buf_printf(&ips, "%s%s", ips.len ? ", " : "", ip_format(&d->ips[i], ip));
	outbox_log(s->ctx->outbox, LOG_INFO, "service announced", "event", "serviceAnnounced",
		   "service", key, "protocol", protocol_names[protocol], "ips", buf_str(&ips),
		   NULL);
}

/* Schedules assigned_event_emit(). `yielded` is the other owner in a split brain, or "". */
static void assigned_event_schedule(const struct services *s, const char *key,
				    struct applied_decision *applied, const char *yielded,
				    usec_t now)
{
	free(applied->pending_event);
	applied->pending_event = xstrdup(yielded);
	applied->event_at = now + ASSIGNED_EVENT_DELAY;
	kube_queue_add_after(s->ctx->services, key, applied->event_at);
}

/*
 * Returns the previous owner of the VIP that this node has gained last, or "", and sets *cause. A
 * move from before the Service could be announced belongs to another Service that shares the VIP.
 */
static const char *previous_owner(const struct services *s, const char *key,
				  const struct announce_decision *d, const char **cause)
{
	const struct service_state *state = table_find(&s->states, key);
	usec_t latest = state->first_announcement - RULES_WAIT;
	const char *from = "";

	*cause = "";
	for (size_t i = 0; i < d->l2.n_ips; i++) {
		const struct vip *vip = vips_find(s->ctx->vips, &d->ips[i]);

		if (d->l2.ips[i].reason != ANNOUNCE_YES || vip->since < latest)
			continue;
		latest = vip->since;
		from = vips_last_move(s->ctx->vips, &d->ips[i], cause);
	}
	return from;
}

void services_report_pending(const struct services *s, const char *key,
			     struct applied_decision *applied, usec_t now)
{
	if (!applied || !applied->pending_event)
		return;
	if (now < applied->event_at) { /* The Service was dequeued early for another reason. */
		kube_queue_add_after(s->ctx->services, key, applied->event_at);
		return;
	}
	const char *from = applied->pending_event, *cause = "a split brain was resolved";

	if (!*from)
		from = previous_owner(s, key, &applied->d, &cause);
	assigned_event_emit(s, key, ANNOUNCE_LAYER2);
	outbox_annotate(s->ctx->outbox, cause, from, applied->event_at - ASSIGNED_EVENT_DELAY);
	free(applied->pending_event);
	applied->pending_event = NULL;
}

static void withdrawn_log(const struct services *s, const char *key,
			  enum announce_protocol protocol, const struct ip *ip, const char *reason)
{
	char text[IP_STR_MAX];

	outbox_log(s->ctx->outbox, LOG_INFO, "service withdrawn", "event", "serviceWithdrawn",
		   "service", key, "protocol", protocol_names[protocol], "ip", ip_format(ip, text),
		   "reason", reason, NULL);
}

void services_report_announced(struct services *s, const char *key,
			       struct applied_decision *applied, enum announce_protocol protocol,
			       usec_t now)
{
	size_t *n_reported = &state_of(s, key)->n_reported[protocol];
	size_t n = 0;

	for (size_t i = 0; i < applied->d.n_ips; i++)
		if (services_is_effective(s->ctx, &applied->d, protocol, i))
			n++;
	if (n <= *n_reported)
		return;
	*n_reported = n;
	announced_log(s, key, &applied->d, protocol);
	if (protocol == ANNOUNCE_BGP)
		assigned_event_emit(s, key, protocol);
	else
		assigned_event_schedule(s, key, applied, "", now);
}

/* Returns the reason for withdrawing a VIP. `d` is NULL if the Service was deleted. */
static const char *withdraw_reason(const struct announce_decision *d,
				   enum announce_protocol protocol, const struct ip *ip)
{
	size_t i;

	if (!d)
		return "serviceDeleted";
	if (d->gate != ANNOUNCE_YES)
		return announce_reason_text(d->gate);
	return decision_find_ip(d, ip, &i)
		       ? announce_reason_text(announce_reason_of(d, protocol, i))
		       : "loadBalancerIPChanged";
}

bool services_report_withdrawn(const struct services *s, const char *key,
			       const struct announce_decision *old,
			       const struct announce_decision *d, enum announce_protocol protocol)
{
	bool any = false;

	for (size_t i = 0; old && i < old->n_ips; i++) {
		const struct ip *ip = &old->ips[i];

		if (announce_reason_of(old, protocol, i) != ANNOUNCE_YES ||
		    announces(d, protocol, ip))
			continue;
		withdrawn_log(s, key, protocol, ip, withdraw_reason(d, protocol, ip));
		any = true;
	}
	return any;
}

static bool lacks_interface(const struct announce_decision *d, const struct ip *ip)
{
	size_t i;

	return d && d->gate == ANNOUNCE_YES && decision_find_ip(d, ip, &i) &&
	       d->l2.ips[i].detail == ANNOUNCE_DETAIL_NO_INTERFACE;
}

static void add_names(const struct strs *names, struct buf *out)
{
	for (size_t i = 0; i < names->n && i < EVENT_NAMES_MAX; i++)
		buf_printf(out, "%s%s", i ? ", " : "", names->items[i]);
	if (names->n > EVENT_NAMES_MAX)
		buf_printf(out, " and %zu more", names->n - EVENT_NAMES_MAX);
}

void services_report_missing_interfaces(const struct services *s, const char *key,
					const struct announce_decision *old,
					const struct announce_decision *d)
{
	for (size_t i = 0; i < d->n_ips; i++) {
		char ip[IP_STR_MAX];

		if (!lacks_interface(d, &d->ips[i]) || lacks_interface(old, &d->ips[i]))
			continue;
		_cleanup_(arena_freep) struct arena *a = arena_new();
		_cleanup_(buf_fini) struct buf text = {0};
		struct strs local = links_names(s->ctx->links, a);

		local = strs_sorted(a, &local);
		/* The first clause matches MetalLB's Event, because users search for it. */
		buf_printf(
			&text,
			"the interfaces specified by LB IP \"%s\" doesn't exist in assigned node "
			"\"%s\" with protocol \"layer2\": the L2Advertisements name ",
			ip_format(&d->ips[i], ip), s->ctx->opt->node_name);
		add_names(&d->l2.ips[i].interfaces, &text);
		buf_add_str(&text,
			    local.n ? ", but the node has " : ", and all interfaces are excluded");
		add_names(&local, &text);
		warn(s, key, "announceFailed", buf_str(&text));
	}
}

void services_report_gateways(const struct services *s, const char *key,
			      const struct announce_decision *old,
			      const struct announce_decision *d)
{
	const struct service *svc = kube_store_find(cache_store(s->ctx->cache, API_SERVICE), key);

	for (size_t i = 0; i < d->n_ips; i++) {
		char ip[IP_STR_MAX];

		/* The operator replaces a provisional IP. */
		if (!decision_is_gateway(d, &d->ips[i]) ||
		    service_is_provisional(svc, &d->ips[i]) ||
		    decision_is_gateway(old, &d->ips[i]) ||
		    unannounced_has_earlier_neighbor(s->ctx, &d->ips[i]))
			continue;
		_cleanup_free_ char *text =
			xasprintf("%s is the default gateway of node \"%s\", which does not "
				  "announce it; add it to the pool's spec.avoidAddresses, and "
				  "recreate the Service",
				  ip_format(&d->ips[i], ip), s->ctx->opt->node_name);

		warn(s, key, "GatewayIPAllocated", text);
	}
}

static bool has_reason(const struct announce_decision *d, enum announce_reason reason)
{
	for (size_t i = 0; d && i < d->n_ips; i++)
		if (announce_reason_of(d, ANNOUNCE_LAYER2, i) == reason)
			return true;
	return d && d->gate == reason;
}

void services_report_invalid_ips(const struct services *s, const char *key,
				 const struct announce_decision *old,
				 const struct announce_decision *d)
{
	static const enum announce_reason bad[] = {ANNOUNCE_INVALID_IP, ANNOUNCE_IP_NOT_ALLOWED};

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		if (has_reason(d, bad[i]) && !has_reason(old, bad[i]))
			outbox_log_limited(s->ctx->outbox, LOG_ERROR, "service cannot be announced",
					   "service", key, "reason", announce_reason_text(bad[i]),
					   NULL);
}

/*
 * Another node's ServiceL2Status for a Service that this node announces indicates a split brain,
 * caused by a stalled process or a partition. Record that node, so that nodeAssigned is emitted
 * again when all such nodes have yielded, and the last Event names the actual owner.
 */
void services_l2_status_added(struct services *s, const char *key, const char *node)
{
	struct applied_decision *applied = table_find(&s->ctx->decisions, key);

	if (!applied_decision_replies_l2(applied) || strcmp(node, s->ctx->opt->node_name) == 0)
		return;
	if (decision_is_elected(&applied->d, node))
		return; /* The node owns another VIP of the Service. */
	if (!applied->conflicting_owners)
		applied->conflicting_owners = xcalloc(1, sizeof(struct table));
	table_ensure(applied->conflicting_owners, node, sizeof(bool));
	/* The split brain continues: a third owner has merely deleted this node's object. */
	if (applied->pending_event && *applied->pending_event) {
		free(applied->pending_event);
		applied->pending_event = NULL;
	}
}

void services_l2_status_deleted(struct services *s, const char *key, const char *node, usec_t now)
{
	struct applied_decision *applied = table_find(&s->ctx->decisions, key);

	if (!applied || !applied->conflicting_owners)
		return;
	table_del(applied->conflicting_owners, node);
	if (table_count(applied->conflicting_owners) > 0)
		return;
	applied_decision_clear_conflicts(applied);
	if (!applied_decision_announces_l2(applied))
		return;
	/* A pending Event is postponed, so that it follows the other node's own delayed Event. */
	if (applied->pending_event)
		applied->event_at = now + ASSIGNED_EVENT_DELAY;
	else
		assigned_event_schedule(s, key, applied, node, now);
}

void services_flush_events(struct services *s)
{
	table_for_each (&s->ctx->decisions, e)
		services_report_pending(s, e->key, e->value, USEC_NEVER);
}
