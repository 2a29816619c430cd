/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/checks/findings.h"

#include <stdarg.h>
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
	ARRAY_GROW(ck->findings, ck->n_findings, ck->cap_findings);
	ck->findings[ck->n_findings] = (struct finding){
		.check = ck->check,
		.message = arena_strdup(ck->cluster->arena, message),
		.fix = arena_strdup(ck->cluster->arena, fix ? fix : ""),
		.command = "",
		.severity = severity,
		.about = {copy(ck, about.service), copy(ck, about.pool), copy(ck, about.peer),
			  copy(ck, about.node), copy(ck, about.label), about.outage},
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

void check_drop_repeated(struct checker *ck, const char *earlier)
{
	_cleanup_(table_fini) struct table seen = {0};
	size_t n = 0;

	for (const struct finding *f = ck->findings; f < ck->findings + ck->n_findings; f++) {
		_cleanup_free_ char *key = xasprintf("%s\n%s", f->message, f->about.label ?: "");

		if (strcmp(f->check, earlier) == 0)
			table_set(&seen, key, ck);
		if (strcmp(f->check, ck->check) != 0 || !table_find(&seen, key))
			ck->findings[n++] = *f;
	}
	ck->n_findings = n;
}

/* ---- the findings about one Service ---- */

/* The names of the objects on which a Service depends. */
struct scope {
	struct table pools, peers, nodes;
	struct table serving; /* the nodes to which the network sends its traffic */
	bool all_peers, announced;
};

static void scope_add_pool(struct scope *scope, const struct config_pool *pool)
{
	table_set(&scope->pools, pool->name, scope);
	for (size_t i = 0; i < pool->n_bgpadvs; i++) {
		const struct strs *peers = &pool->bgpadvs[i]->peers;

		scope->all_peers |= peers->n == 0;
		for (size_t k = 0; k < peers->n; k++)
			table_set(&scope->peers, peers->items[k], scope);
	}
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

	/* An invalid pool is not in the configuration, so the annotations must name it. */
	table_set(&scope->pools, request_annotation(service->svc, ANNOTATION_POOL), scope);
	table_set(&scope->pools, request_annotation(service->svc, ANNOTATION_FROM_POOL), scope);
	for (size_t i = 0; i < service->svc->ingress.n; i++)
		if (ip_parse(service->svc->ingress.items[i], &ip) &&
		    config_pool_of(cl->config, &ip))
			scope_add_pool(scope, config_pool_of(cl->config, &ip));
	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		table_set(&scope->nodes, status->node, scope);
		for (size_t k = 0; k < status->peers.n; k++)
			table_set(&scope->peers, status->peers.items[k], scope);
	}
	scope->announced = cluster_is_served(service);
	scope_add_serving(scope, cl, service, false);
	if (table_count(&scope->serving) == 0)
		scope_add_serving(scope, cl, service, true);
	/* The failure of its pods' nodes may be why no node announces the Service. */
	for (size_t i = 0; service->state == SERVICE_STATE_UNANNOUNCED && i < service->n_slices;
	     i++)
		slice_for_each (service->slices[i], ep)
			if (cluster_health_node(&cl->health, ep.node_name)->failed)
				table_set(&scope->nodes, ep.node_name, scope);
}

static void scope_fini(struct scope *scope)
{
	table_fini(&scope->pools);
	table_fini(&scope->peers);
	table_fini(&scope->nodes);
	table_fini(&scope->serving);
}

/*
 * Returns the finding's severity for a Service, or HIDDEN if it does not concern that Service. BAD
 * means that its clients fail: a possible effect, or lost redundancy, is at most a warning.
 */
static enum severity severity_for(const struct finding *f, const char *key,
				  const struct scope *scope)
{
	const struct finding_subject *a = &f->about;
	bool pool_related = a->pool && table_find(&scope->pools, a->pool);
	bool peer_related = a->peer && (scope->all_peers || table_find(&scope->peers, a->peer));
	bool node_related = a->node && table_find(&scope->nodes, a->node);
	bool all_related = !a->service && (!a->pool || pool_related) &&
			   (!a->peer || peer_related) && (!a->node || node_related);
	/* Any pool could serve a Service that has no announcement to tell us its pool. */
	bool elsewhere = a->service || a->peer || (a->pool && table_count(&scope->nodes) > 0);

	if (a->service && strcmp(a->service, key) == 0)
		return a->outage ? BAD : f->severity;
	if (!a->service && !a->pool && !a->peer && !a->node && f->severity == UNKNOWN)
		return UNKNOWN;
	if (!pool_related && !peer_related && !node_related)
		return f->severity == BAD && !elsewhere ? WARN : HIDDEN;
	if (f->severity != BAD)
		return f->severity;
	if (!all_related)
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
	/* A finding that names only a Service concerns no other. The rest are under "". */
	_cleanup_(multimap_fini) struct multimap by_service = {0};

	for (size_t i = 0; i < ck->n_findings; i++) {
		const struct finding_subject *a = &ck->findings[i].about;

		if (ck->findings[i].severity <= WARN)
			multimap_add(&by_service,
				     a->service && !a->pool && !a->peer && !a->node ? a->service
										    : "",
				     &ck->findings[i]);
	}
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
		_cleanup_free_ char *key = xasprintf("%s %d\n%s\n%s\n%s", f->check, f->severity,
						     f->message, f->fix, f->command);

		group_add(table_ensure(&groups, key, sizeof(struct group)), f, severity);
	}
	table_for_each (&groups, e)
		group_finish(e->value, list);
	return list;
}
