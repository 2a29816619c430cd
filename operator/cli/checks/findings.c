/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/checks/findings.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"

#define MAX_LABELS 3 /* labels that a merged message lists */

static const char *copy(struct checker *ck, const char *text)
{
	return text && *text ? arena_strdup(ck->cluster->arena, text) : NULL;
}

struct finding *check_report_on(struct checker *ck, struct finding_subject about,
				enum severity severity, const char *fix, const char *fmt, ...)
{
	va_list ap;

	if (severity == OK && ck->lacks_data)
		return NULL;
	va_start(ap, fmt);
	_cleanup_free_ char *message = xvasprintf(fmt, ap);

	va_end(ap);
	if (severity <= WARN || severity == UNKNOWN)
		ck->n_problems++;
	ck->has_failed |= severity == BAD;
	ARRAY_GROW(ck->findings, ck->n_findings, ck->cap_findings);
	ck->findings[ck->n_findings] = (struct finding){
		.check = ck->check,
		.topic = ck->topic ?: ck->check,
		.message = arena_strdup(ck->cluster->arena, message),
		.fix = arena_strdup(ck->cluster->arena, fix ? fix : ""),
		.command = "",
		.severity = severity,
		.about = {copy(ck, about.service), copy(ck, about.pool), copy(ck, about.peer),
			  copy(ck, about.node), copy(ck, about.label), about.outage, about.layer2,
			  about.bgp},
	};
	return &ck->findings[ck->n_findings++];
}

void check_set_fix(struct checker *ck, const struct fix *fix)
{
	struct finding *last = &ck->findings[ck->n_findings - 1];

	last->fix = arena_strdup(ck->cluster->arena, buf_str(&fix->text));
	last->command = arena_strdup(ck->cluster->arena, buf_str(&fix->command));
}

void check_suggest(struct checker *ck, const char *fmt, ...)
{
	_cleanup_(fix_fini) struct fix fix = {0};
	va_list ap;

	va_start(ap, fmt);
	fix_vsuggest(&fix, ck->f->kubectl_flags, fmt, ap);
	va_end(ap);
	ck->findings[ck->n_findings - 1].command =
		arena_strdup(ck->cluster->arena, buf_str(&fix.command));
}

void check_report_missing(struct checker *ck, enum fact fact)
{
	const char *error = ck->f->results[fact].error;
	bool repeated =
		ck->f->sets & FACTS_DOCTOR ? ck->lacks_data : (ck->reported & FACT_BIT(fact)) != 0;

	ck->lacks_data = true;
	ck->reported |= FACT_BIT(fact);
	if (repeated)
		return;
	if (error)
		check_report(ck, UNKNOWN, NULL, "not checked: %s", error);
	else
		check_report(ck, UNKNOWN, NULL, "not checked: %s not found",
			     fact_sources[fact].label);
}

json_object *check_require(struct checker *ck, enum fact fact)
{
	if (!ck->f->results[fact].value)
		check_report_missing(ck, fact);
	return ck->f->results[fact].value;
}

/* ---- the findings about one Service ---- */

/* An advertisement that selects a Service. */
struct path {
	const struct strs *nodes;
	const struct strs *peers; /* NULL for layer 2; empty for all peers */
};

/* The objects on which a Service depends. The tables are sets of names. */
struct scope {
	const struct cluster *cl;
	const struct service *svc; /* NULL if we do not manage the Service */
	struct path *paths;
	size_t n_paths, cap_paths;
	struct table pools, pod_nodes;
	struct table layer2_nodes, bgp_nodes, peers; /* from the announcements */
	struct table serving; /* the nodes to which the network sends its traffic */
	bool announced, has_pool;
};

static void scope_add_path(struct scope *scope, const struct selectors *services, struct path path)
{
	if (services->n > 0 && !selectors_match_any(services, &scope->svc->obj.meta.labels))
		return;
	ARRAY_GROW(scope->paths, scope->n_paths, scope->cap_paths);
	scope->paths[scope->n_paths++] = path;
}

static void scope_add_pool(struct scope *scope, const struct config_pool *pool)
{
	if (!pool)
		return;
	scope->has_pool = true;
	table_set(&scope->pools, pool->name, scope);
	for (size_t i = 0; i < pool->n_l2advs; i++)
		scope_add_path(scope, &pool->l2advs[i]->service_selectors,
			       (struct path){&pool->l2advs[i]->nodes});
	for (size_t i = 0; i < pool->n_bgpadvs; i++)
		scope_add_path(scope, &pool->bgpadvs[i]->service_selectors,
			       (struct path){&pool->bgpadvs[i]->nodes, &pool->bgpadvs[i]->peers});
}

/* An isolated node cannot delete its status objects, so it counts only if no other node is left. */
static void scope_add_serving(struct scope *scope, const struct cluster *cl,
			      const struct cluster_service *service, bool outdated)
{
	for (size_t i = 0; i < service->n_announcements; i++) {
		const char *node = service->announcements[i].status->node;

		if (!service->announcements[i].down &&
		    cluster_health_node(&cl->health, node)->outdated == outdated)
			table_set(&scope->serving, node, scope);
	}
}

static void scope_init(struct scope *scope, const struct cluster *cl,
		       const struct cluster_service *service)
{
	struct ip ip;

	scope->cl = cl;
	scope->svc = service->svc;
	/* An invalid pool is not in the configuration, so the annotations must name it. */
	table_set(&scope->pools, request_annotation(service->svc, ANNOTATION_POOL), scope);
	table_set(&scope->pools, request_annotation(service->svc, ANNOTATION_FROM_POOL), scope);
	for (size_t i = 0; i < service->svc->ingress.n; i++)
		if (ip_parse(service->svc->ingress.items[i], &ip))
			scope_add_pool(scope, config_pool_of_vip(cl->config, service->svc, &ip));
	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		table_set(status->obj.kind == API_SERVICEL2STATUS ? &scope->layer2_nodes
								  : &scope->bgp_nodes,
			  status->node, scope);
		for (size_t k = 0; k < status->peers.n; k++)
			table_set(&scope->peers, status->peers.items[k], scope);
	}
	scope->announced = cluster_is_served(service) || service->is_unreported;
	scope->has_pool |= service->n_announcements > 0;
	scope_add_serving(scope, cl, service, false);
	if (table_count(&scope->serving) == 0)
		scope_add_serving(scope, cl, service, true);
	for (size_t i = 0; i < service->n_slices; i++)
		slice_for_each (service->slices[i], ep)
			table_set(&scope->pod_nodes, ep.node_name, scope);
}

static void scope_fini(struct scope *scope)
{
	free(scope->paths);
	table_fini(&scope->pools);
	table_fini(&scope->pod_nodes);
	table_fini(&scope->layer2_nodes);
	table_fini(&scope->bgp_nodes);
	table_fini(&scope->peers);
	table_fini(&scope->serving);
}

static bool concerns_protocol(const struct finding_subject *a, bool is_bgp)
{
	return is_bgp ? !a->layer2 : !a->bgp && !a->peer;
}

/* Like table_find(), but a NULL name matches any entry. */
static bool has_name(const struct table *names, const char *name)
{
	return name ? table_find(names, name) != NULL : table_count(names) > 0;
}

/* Returns whether the Service is announced with the finding's protocol, node and peer. */
static bool scope_uses(const struct scope *scope, const struct finding_subject *a)
{
	return (concerns_protocol(a, false) && has_name(&scope->layer2_nodes, a->node)) ||
	       (concerns_protocol(a, true) && has_name(&scope->bgp_nodes, a->node) &&
		(!a->peer || table_find(&scope->peers, a->peer)));
}

/* Returns whether the configuration lets the Service use the finding's protocol, node and peer. */
static bool scope_may_use(const struct scope *scope, const struct finding_subject *a)
{
	for (size_t i = 0; i < scope->n_paths; i++) {
		const struct path *p = &scope->paths[i];

		if (!concerns_protocol(a, p->peers != NULL) ||
		    (a->peer && p->peers->n > 0 && !strs_contains(p->peers, a->peer)))
			continue;
		/* Any node can disturb ARP and NDP, but only an owner can drop the traffic. */
		if (!a->node || (a->layer2 && !a->outage))
			return true;
		if (service_is_local(scope->svc) && !table_find(&scope->pod_nodes, a->node))
			return false;
		/* Without the Node, its labels are unknown. */
		if (strs_bsearch(p->nodes, a->node) ||
		    !table_find(&scope->cl->node_by_name, a->node))
			return true;
	}
	return false;
}

/* Returns false if the BGPPeer's address family matches no VIP of the Service. */
static bool scope_fits_peer(const struct scope *scope, const char *name)
{
	const struct config_peer *peer = config_find_peer(scope->cl->config, name);
	struct ip ip;

	for (size_t i = 0; peer && i < scope->svc->ingress.n; i++)
		if (ip_parse(scope->svc->ingress.items[i], &ip) &&
		    config_peer_has_family(peer, &ip))
			return true;
	return !peer;
}

/* Returns whether a finding that names no Service can affect the Service or its redundancy. */
static bool scope_is_affected(const struct scope *scope, const struct finding_subject *a)
{
	bool has_protocol = a->peer || a->layer2 || a->bgp;

	/* Any pool could serve a Service that has none. */
	if (a->pool && scope->has_pool && !table_find(&scope->pools, a->pool))
		return false;
	if (a->peer && scope->announced && !scope_fits_peer(scope, a->peer))
		return false;
	/* An invalid advertisement may be the one that an unannounced Service lacks. */
	if (!a->node && !a->peer && (!has_protocol || !scope->announced))
		return true;
	return scope_uses(scope, a) || scope_may_use(scope, a) ||
	       (!has_protocol && table_find(&scope->pod_nodes, a->node));
}

/*
 * Returns the finding's severity for a Service, or HIDDEN if it does not concern that Service. BAD
 * means that its clients fail: a possible effect, or lost redundancy, is at most a warning.
 */
static enum severity severity_for(const struct finding *f, const char *key,
				  const struct scope *scope)
{
	const struct finding_subject *a = &f->about;

	if (a->service)
		return strcmp(a->service, key) != 0 ? HIDDEN : a->outage ? BAD : f->severity;
	if (!scope_is_affected(scope, a))
		return HIDDEN;
	bool pool_related = a->pool && table_find(&scope->pools, a->pool);
	/* The failure of its pods' nodes may be why no node announces the Service. */
	bool node_related =
		a->node && (scope_uses(scope, a) ||
			    (!scope->announced && table_find(&scope->pod_nodes, a->node) &&
			     cluster_health_node(&scope->cl->health, a->node)->failed));

	if (!a->pool && !a->peer && !a->node && f->severity == UNKNOWN)
		return UNKNOWN;
	if (!pool_related && !a->peer && !node_related)
		return f->severity == BAD ? WARN : HIDDEN;
	if (f->severity != BAD)
		return f->severity;
	if ((a->pool && !pool_related) || (a->node && !node_related))
		return WARN;
	if (!scope->announced)
		return BAD; /* a likely cause */
	return a->outage && (!a->node || table_find(&scope->serving, a->node)) ? BAD : WARN;
}

static enum severity worst_of(struct multimap_list findings, const char *key,
			      const struct scope *scope)
{
	enum severity worst = OK;

	for (size_t i = 0; i < findings.n; i++) {
		enum severity severity = severity_for(findings.items[i], key, scope);

		worst = MIN(worst, severity);
	}
	return worst;
}

void findings_mark_services(const struct checker *ck)
{
	/* A finding that names a Service concerns no other. The rest are under "". */
	_cleanup_(multimap_fini) struct multimap by_service = {0};

	for (size_t i = 0; i < ck->n_findings; i++)
		if (ck->findings[i].severity <= WARN)
			multimap_add(&by_service, ck->findings[i].about.service ?: "",
				     &ck->findings[i]);
	for (size_t i = 0; i < ck->cluster->n_services; i++) {
		struct cluster_service *service = &ck->cluster->services[i];
		_cleanup_(scope_fini) struct scope scope = {0};

		if (!cluster_is_served(service))
			continue;
		scope_init(&scope, ck->cluster, service);
		enum severity own =
			worst_of(multimap_find(&by_service, service->key), service->key, &scope);
		enum severity general =
			worst_of(multimap_find(&by_service, ""), service->key, &scope);

		service->has_problem = MIN(own, general) == BAD;
		service->has_warning = MIN(own, general) == WARN;
	}
}

/* ---- merging ---- */

struct group {
	struct finding first; /* with the worst severity of the group */
	struct table seen;    /* "KIND NAME" of its objects and labels */
	struct buf labels;
	size_t n_labels;
	json_object *objects;
};

static bool is_new(struct group *g, const char *kind, const char *name)
{
	_cleanup_free_ char *key = name ? xasprintf("%s %s", kind, name) : NULL;

	return key && !table_set(&g->seen, key, g);
}

static void group_add(struct group *g, const struct finding *f, enum severity severity)
{
	static const char *const kinds[] = {"services", "pools", "peers", "nodes"};
	const char *names[] = {f->about.service, f->about.pool, f->about.peer, f->about.node};

	if (!g->objects) {
		g->first = *f;
		g->first.severity = OK;
		g->objects = json_new("{}");
	}
	if (severity < g->first.severity)
		g->first.severity = severity;
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (is_new(g, kinds[i], names[i]))
			json_append(json_child(g->objects, kinds[i], "[]"), "%s", names[i]);
	if (is_new(g, "label", f->about.label) && g->n_labels++ < MAX_LABELS)
		buf_printf(&g->labels, "%s%s", g->labels.len ? ", " : "", f->about.label);
}

static void group_message(const struct group *g, struct buf *out)
{
	static const char *const verbs[][2] = {
		{" is ", " are "}, {" has ", " have "}, {" reports:", " report:"}};
	const char *rest = g->first.message, *slot = g->n_labels ? strstr(rest, "{}") : NULL;

	if (slot) {
		buf_printf(out, "%.*s%s", (int)(slot - rest), rest, buf_str(&g->labels));
		if (g->n_labels > MAX_LABELS)
			buf_printf(out, " and %zu more", g->n_labels - MAX_LABELS);
		rest = slot + 2;
	}
	for (size_t i = 0; slot && g->n_labels > 1 && i < ARRAY_SIZE(verbs); i++) {
		if (strncmp(rest, verbs[i][0], strlen(verbs[i][0])) != 0)
			continue;
		buf_add_str(out, verbs[i][1]);
		rest += strlen(verbs[i][0]);
	}
	buf_add_str(out, rest);
}

/* Appends the merged finding to `list`, and releases the group's members. */
static void group_finish(struct group *g, json_object *list)
{
	static const char *const names[] = {
		[BAD] = "bad",         [WARN] = "warning", [WAIT] = "waiting",
		[UNKNOWN] = "unknown", [NOTE] = "note",    [OK] = "ok"};
	_cleanup_(buf_fini) struct buf message = {0};

	group_message(g, &message);
	json_append(list,
		    "{'check':%s, 'severity':%s, 'message':%s, 'fix'?:%s, 'command'?:%s, "
		    "'since'?:%s, 'objects':%p}",
		    g->first.check, names[g->first.severity], buf_str(&message),
		    *g->first.fix ? g->first.fix : g->first.command, g->first.command,
		    g->first.since, g->objects);
	table_fini(&g->seen);
	buf_fini(&g->labels);
}

json_object *findings_select(const struct checker *ck, const char *service)
{
	const struct cluster_service *ours =
		service ? table_find(&ck->cluster->by_key, service) : NULL;
	_cleanup_(table_fini) struct table groups = {0};
	_cleanup_(scope_fini) struct scope scope = {0};
	json_object *list = json_new("[]");

	if (ours)
		scope_init(&scope, ck->cluster, ours);
	for (size_t i = 0; i < ck->n_findings; i++) {
		const struct finding *f = &ck->findings[i];
		enum severity severity = service ? severity_for(f, service, &scope) : f->severity;

		if (severity == HIDDEN)
			continue;
		_cleanup_free_ char *key = xasprintf("%s %d\n%s\n%s\n%s", f->topic, f->severity,
						     f->message, f->fix, f->command);

		group_add(table_ensure(&groups, key, sizeof(struct group)), f, severity);
	}
	table_for_each (&groups, e)
		group_finish(e->value, list);
	return list;
}
