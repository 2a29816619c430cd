/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts the IP allocations and announcements for MetalLB's configuration (plan/predict.h) and
 * compares them with the cluster's current state. Also checks for the differences in
 * docs/compatibility.md that this prediction does not cover.
 */
#include <string.h>

#include "metallb/schema.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/convert/legacy_config.h"
#include "operator/cli/output/words.h"
#include "operator/cli/plan/predict.h"
#include "operator/coexist/workload.h"

#define IMAGE_ARCHITECTURES "amd64 arm64"
#define FIX_OPERATOR        "follow \"Migrate from the MetalLB Operator\" in the migration guide"

struct migration {
	struct checker *ck;
	struct docs docs;
	enum bgp_backend old_backend, new_backend;
	bool speakers_only; /* MetalLB's controller, CRDs and BGP backend stay. */
	bool replaced;      /* All of MetalLB's speaker pods already run our image. */
};

static const char *configmap_value(const struct migration *m, const char *name, const char *key)
{
	json_object *maps = m->ck->f->results[FACT_CONFIGMAPS].value;

	return json_str_at(json_find_named(maps, name), "data", key);
}

/*
 * If the cluster still uses the ConfigMap of MetalLB v0.9 to v0.12, loads the resources that
 * `kubectl metallb convert` would generate from it.
 */
static void load_legacy_config(struct migration *m)
{
	const char *arg = workload_arg(workload_find_metallb(m->ck->f, FACT_DEPLOYMENTS), "config");
	const char *name = *arg ? arg : "config", *text = configmap_value(m, name, "config");
	struct err err;

	if (!*text || json_count(m->ck->f->results[FACT_POOLS].value) > 0)
		return;
	_cleanup_(json_putp) json_object *items = json_new("[]"), *notes = json_new("[]");

	if (legacy_config_convert(text, strlen(text), m->docs.ns, items, notes, &err)) {
		check_report(
			m->ck, BAD,
			"before you install, apply metallb-c-crds.yaml and the converted ConfigMap",
			"ConfigMap %s has not been converted to resources", name);
		check_suggest(m->ck, CONVERT_CONFIGMAP, m->docs.ns, name, m->docs.ns);
	} else {
		check_report(m->ck, BAD, NULL, "ConfigMap %s cannot be converted: %s", name,
			     err.msg);
	}
	json_for_each (notes, note)
		check_report(m->ck, WARN, NULL, "%s", json_object_get_string(note));
	json_for_each (items, item)
		docs_add(&m->docs, json_object_get(item), name, 0);
}

static void report_invalid(struct checker *ck, const char *kind, const char *name,
			   const char *field, const char *reason)
{
	check_report(ck, BAD,
		     "correct or delete the object first; a new speaker that has to "
		     "skip an object stops the rollout",
		     "%s %s would be rejected: %s%s%s", kind, name, field, *field ? ": " : "",
		     reason);
}

/* Call this before plan_predict(), while the documents' findings are only their decoding errors. */
static void check_objects(struct checker *ck, const struct cluster *after)
{
	json_for_each (after->docs.findings, f)
		report_invalid(ck, kube_json_str(f, "kind"), kube_json_str(f, "name"),
			       kube_json_str(f, "field"), kube_json_str(f, "reason"));
	for (size_t i = 0; i < after->report->n_findings; i++) {
		const struct config_finding *f = &after->report->findings[i];
		const char *kind = api_kind_info(f->obj->kind)->kind, *name = f->obj->meta.name;

		if (f->severity == FINDING_WARNING)
			check_report(ck, f->is_unsupported ? BAD : WARN,
				     f->is_unsupported ? FIX_UNSUPPORTED : NULL, "%s %s: %s%s%s",
				     kind, name, f->field, *f->field ? ": " : "", f->message);
		else
			report_invalid(ck, kind, name, f->field, f->message);
	}
}

/* Reports the fields of a later MetalLB version, which the API server prunes with our CRDs. */
static void check_unknown_fields(const struct migration *m, const struct docs *docs)
{
	for (const struct doc *d = docs->items; d < docs->items + docs->n; d++) {
		struct schema_report report;

		if (!d->known || d->kind >= CONFIG_KIND_COUNT)
			continue;
		api_schema_check(d->kind, d->json, NULL, &report);
		for (size_t i = 0; i < report.unknown.n; i++)
			if (strncmp(report.unknown.items[i], "spec.", 5) == 0)
				check_report(m->ck, m->speakers_only ? WARN : BAD,
					     "remove the field if you do not need it",
					     "%s %s: %s is not supported, and would be %s",
					     d->kind_name, d->name, report.unknown.items[i],
					     m->speakers_only ? "ignored by the speakers"
							      : "dropped");
		schema_report_fini(&report);
	}
}

static void check_peer(const struct migration *m, const struct bgppeer *peer)
{
	const char *name = peer->obj.meta.name;
	bool leaves_frr = !m->speakers_only && m->old_backend != BACKEND_NATIVE &&
			  m->new_backend != BACKEND_FRR_K8S;

	if (!m->speakers_only && m->old_backend == BACKEND_FRR &&
	    *configmap_value(m, "bgpextras", "extras"))
		check_report(
			m->ck, BAD,
			"move these settings to the router, or to an FRRConfiguration with the "
			"frr-k8s backend",
			"BGPPeer %s: the raw FRR configuration in ConfigMap bgpextras would not "
			"be applied",
			name);
	if (leaves_frr && m->new_backend == BACKEND_NATIVE)
		check_report(
			m->ck, WARN,
			"select the frr backend with spec.bgpBackend of the MetalLB resource (Helm "
			"value: speaker.frr.enabled)",
			"BGPPeer %s: the native backend has different defaults from FRR for the "
			"hold time, LOCAL_PREF and TTL",
			name);
	if (leaves_frr && !*peer->router_id)
		check_report(m->ck, WARN, "set spec.routerID if the router depends on it",
			     "BGPPeer %s: the router ID would be the session's local IPv4 address "
			     "instead of the node's highest address",
			     name);
	if (leaves_frr && *peer->bfd_profile)
		check_report(m->ck, WARN,
			     "set echoMode in the BFDProfile if the router uses echo packets",
			     "BGPPeer %s: BFD would stop whenever the speaker restarts, and accept "
			     "echo packets only with echoMode on a single hop",
			     name);
	if (m->old_backend == BACKEND_FRR_K8S && !m->replaced &&
	    (*peer->source_address || peer->local_asn))
		check_report(m->ck, WARN, "remove the fields unless the router expects them",
			     "BGPPeer %s: spec.sourceAddress and spec.localASN, which MetalLB "
			     "ignores with frr-k8s, would take effect",
			     name);
}

static bool same_ips(const struct strs *current, const struct strs *planned)
{
	for (size_t i = 0; i < current->n; i++)
		if (!strs_contains(planned, current->items[i]))
			return false;
	return current->n == planned->n;
}

/*
 * Reports a Service with externalTrafficPolicy Local that would be denied its shared IP if the
 * Service were recreated. Our IP sharing rule is stricter than MetalLB's, but does not revoke IPs
 * that are already shared.
 */
static void check_local_sharing(struct checker *ck, const struct service *svc, const char *key)
{
	if (!service_is_local(svc) || svc->ingress.n == 0)
		return;
	struct multimap_list sharers = cluster_sharers(ck->cluster, svc->ingress.items[0]);

	for (size_t i = 0; i < sharers.n; i++) {
		const struct meta *meta =
			&((const struct cluster_service *)sharers.items[i])->svc->obj.meta;

		if (strcmp(meta->namespace, svc->obj.meta.namespace) == 0)
			continue;
		check_report(
			ck, WARN, "use externalTrafficPolicy: Cluster, or one namespace",
			"Service %s could not share its IP with %s/%s again if it were recreated",
			key, meta->namespace, meta->name);
		return;
	}
}

/* Returns whether the Service is announced only for a sharer, which a new speaker does as well. */
static bool relies_on_sharer(const struct cluster_service *service)
{
	for (size_t i = 0; i < service->n_announcements; i++)
		if (!service->announcements[i].down && !service->announcements[i].sharer)
			return false;
	return service->state == SERVICE_STATE_ANNOUNCED;
}

static void check_service(const struct migration *m, const struct prediction *planned)
{
	const char *key = planned->service->key;
	_cleanup_free_ char *ips = words_join(planned->addresses.items, planned->addresses.n);
	_cleanup_free_ char *unannounced =
		words_join(planned->unannounced.items, planned->unannounced.n);
	const struct cluster_service *now = table_find(&m->ck->cluster->by_key, key);
	const struct strs *current = &now->svc->ingress;
	bool same = same_ips(current, &planned->addresses);

	if (!m->speakers_only)
		check_local_sharing(m->ck, now->svc, key);
	if (!same && current->n == 0)
		check_report(m->ck, WARN, NULL, "Service %s is pending and would get %s", key, ips);
	else if (!same && *ips)
		check_report(m->ck, BAD, NULL, "Service %s would change from %s to %s", key,
			     current->items[0], ips);
	else if (!same)
		check_report(m->ck, BAD, NULL, "Service %s would lose %s: %s", key,
			     current->items[0], planned->reason ?: "");
	else if (*unannounced && now->state != SERVICE_STATE_NO_ENDPOINT && !relies_on_sharer(now))
		/*
		 * Older MetalLB versions write no status objects, so we cannot tell whether the IP
		 * is announced now. In that case, only warn.
		 */
		check_report(m->ck,
			     now->state == SERVICE_STATE_ANNOUNCED &&
					     !prediction_is_partial(planned)
				     ? BAD
				     : WARN,
			     NULL, "Service %s: %s would not be announced", key, unannounced);
	else
		return;
	check_suggest(m->ck, "kubectl metallb why %s/%s --system-namespace %s",
		      now->svc->obj.meta.namespace, now->svc->obj.meta.name, m->ck->f->ns);
}

static void check_predictions(const struct migration *m, struct cluster *after)
{
	/* Without pools, MetalLB still reads a ConfigMap, and our speaker cannot replace it. */
	if (m->speakers_only && after->lists.objs.n_pools == 0)
		return;
	struct prediction *allocated = m->speakers_only ? NULL : plan_predict(after, m->ck->f->now);

	for (size_t i = 0; i < after->n_services; i++) {
		/* With only new speakers, each Service keeps the IPs from MetalLB's controller. */
		struct prediction p = {&after->services[i], after->services[i].svc->ingress};

		if (allocated)
			p = allocated[i];
		prediction_announce(&p, after, PREDICT_BRIEFLY);
		check_service(m, &p);
		prediction_fini(&p);
	}
}

static void compare(struct migration *m)
{
	/* Only frr-k8s restricts the configuration. */
	struct cli_options opt = {.backend =
					  m->new_backend == BACKEND_FRR_K8S ? "frr-k8s" : "native"};
	struct cluster *after = cluster_build(m->ck->f, &m->docs, &opt);

	check_objects(m->ck, after);
	check_unknown_fields(m, &after->docs);
	for (size_t i = 0; i < after->lists.objs.n_peers; i++)
		check_peer(m, after->lists.objs.peers[i]);
	check_predictions(m, after);
	cluster_free(after);
}

/* Reports the Services that MetalLB serves and that the MetalLB resource's class leaves out. */
static void check_class(struct checker *ck)
{
	json_object *controller = workload_find_metallb(ck->f, FACT_DEPLOYMENTS);
	const char *class = workload_arg(controller, "lb-class");

	if (!controller || strcmp(class, ck->cluster->settings.lb_class) == 0)
		return;
	json_for_each (ck->f->results[FACT_SERVICES].value, o)
		if (json_is(kube_json_get(o, "spec"), "type", "LoadBalancer") &&
		    json_is(kube_json_get(o, "spec"), "loadBalancerClass", class))
			check_report(ck, WARN,
				     "set loadBalancerClass in the Helm values or the MetalLB "
				     "resource to MetalLB's --lb-class",
				     "Service %s/%s would only be served with load balancer class "
				     "\"%s\"",
				     kube_meta_str(o, "namespace"), kube_meta_str(o, "name"),
				     class);
}

/* A node without a pod of MetalLB gets a warning, because the operator might be scheduled there. */
static void check_architectures(const struct migration *m)
{
	struct checker *ck = m->ck;

	json_for_each (ck->f->results[FACT_NODES].value, node) {
		const char *name = kube_meta_str(node, "name");
		const char *arch =
			kube_json_str(json_at(node, "metadata", "labels"), "kubernetes.io/arch");
		bool has_speaker = pod_find_on_node(ck->f, name, WORKLOAD_METALLB_SPEAKER);

		if (!*arch || words_contain(IMAGE_ARCHITECTURES, arch) ||
		    (m->speakers_only && !has_speaker))
			continue;
		struct finding *finding = check_report_on(
			ck, ABOUT(.node = name, .label = name),
			has_speaker || pod_find_on_node(ck->f, name, WORKLOAD_METALLB_CONTROLLER)
				? BAD
				: WARN,
			"first restrict MetalLB's speakers and controller to amd64 or arm64 nodes "
			"with node selectors",
			"{} has the architecture %s, for which metallb-c has no image", arch);

		if (!has_speaker) /* The node matters only for a full migration. */
			finding->topic = ck->check;
	}
}

/* A speaker that cannot be replaced uses up the rollout's only unavailable pod. */
static void check_unready_nodes(struct checker *ck)
{
	json_for_each (ck->f->results[FACT_NODES].value, node) {
		const char *name = kube_meta_str(node, "name");
		json_object *ready =
			json_find(json_at(node, "status", "conditions"), "type", "Ready");

		if (ready && !json_is(ready, "status", "True") &&
		    pod_find_on_node(ck->f, name, WORKLOAD_METALLB_SPEAKER))
			check_report_on(ck, ABOUT(.node = name, .label = name), BAD,
					"first repair the node, or delete its Node object",
					"{} is not Ready, which would stop the speakers' rollout");
	}
}

/*
 * Returns whether the resources that the migration check needs could be read. A missing CRD is
 * normal for an older MetalLB, but a failed request would distort the result.
 */
static bool has_facts(struct checker *ck)
{
	static const enum fact needed[] = {
		FACT_SERVICES,   FACT_SLICES,   FACT_NODES, FACT_NAMESPACES, FACT_POOLS,
		FACT_L2ADVS,     FACT_BGPADVS,  FACT_PEERS, FACT_BFDS,       FACT_COMMUNITIES,
		FACT_CONFIGMAPS, FACT_METALLBS, FACT_PODS};

	for (size_t i = 0; i < ARRAY_SIZE(needed); i++)
		if (ck->f->results[needed[i]].error && !check_require(ck, needed[i]))
			return false;
	return true;
}

/*
 * The MetalLB Operator overwrites our operator and speaker workloads, which then look like
 * MetalLB's. It leaves our webhook server alone, so that Deployment still shows that metallb-c was
 * installed.
 */
bool check_has_two_operators(const struct facts *f)
{
	if (!workload_find_metallb_operator(f))
		return false;
	json_for_each (f->results[FACT_DEPLOYMENTS].value, o)
		if (workload_is_webhook_server(f, o) &&
		    workload_kind_of(o) != WORKLOAD_METALLB_CONTROLLER)
			return true;
	return workload_find_ours(f, FACT_DEPLOYMENTS) || workload_find_ours(f, FACT_DAEMONSETS);
}

bool check_metallb_operator(struct checker *ck)
{
	json_object *deployment = workload_find_metallb_operator(ck->f);

	if (!deployment)
		return true;
	if (json_find(json_at(deployment, "metadata", "ownerReferences"), "kind",
		      "ClusterServiceVersion")) {
		check_report(ck, BAD, "do not migrate: there is no procedure for OLM",
			     "OLM manages the MetalLB Operator, and would recreate it");
		return false;
	}
	if (check_has_two_operators(ck->f)) {
		check_report(ck, BAD, FIX_OPERATOR ", from its first step",
			     "metallb-c was installed while the MetalLB Operator is running, and "
			     "they overwrite each other's workloads");
		return false;
	}
	check_report(ck, BAD, FIX_OPERATOR,
		     "the MetalLB Operator is running, and would overwrite metallb-c's workloads");
	return true;
}

static void check_gitops(struct checker *ck, json_object *speaker)
{
	const char *tool = check_gitops_tool(
		speaker ? speaker : workload_find_metallb(ck->f, FACT_DEPLOYMENTS));

	if (tool)
		check_report(ck, WARN, "follow \"Migrate with GitOps\" in the migration guide",
			     "%s manages MetalLB, and would revert a manual migration", tool);
}

/* Loads the objects and MetalLB's BGP backend, and checks the nodes. */
static void migration_start(struct migration *m, json_object *speaker)
{
	int64_t replaced = (int64_t)facts_count_replaced_speakers(m->ck->f);

	m->replaced = replaced > 0 &&
		      replaced >= json_int_at(speaker, "status", "desiredNumberScheduled");
	if (!config_parse_backend(workload_env(speaker, "METALLB_BGP_TYPE"), &m->old_backend))
		m->old_backend = BACKEND_NATIVE;
	docs_init(&m->docs, m->ck->f);
	m->docs.has_pod_list = false; /* check_lost_settings() covers where the speakers run. */
	check_architectures(m);
	check_unready_nodes(m->ck);
}

void check_new_speakers(struct checker *ck, json_object *speaker)
{
	struct migration m = {.ck = ck, .speakers_only = true};

	if (!has_facts(ck))
		return;
	(void)check_require(ck, FACT_PASSWORDS); /* The comparison works without them. */
	migration_start(&m, speaker);
	m.new_backend = m.old_backend;
	compare(&m);
}

void check_migration(struct checker *ck)
{
	const struct facts *f = ck->f;
	struct migration m = {.ck = ck, .new_backend = ck->cluster->settings.migration_backend};
	json_object *speaker = workload_find_metallb(f, FACT_DAEMONSETS);

	if (!check_metallb_operator(ck) || !facts_have_metallb(f) || !has_facts(ck))
		return;
	ck->topic = "speaker-only"; /* That check has run a part of this comparison. */
	(void)check_require(ck, FACT_PASSWORDS);
	check_gitops(ck, speaker);
	size_t before = ck->n_findings;

	migration_start(&m, speaker);
	/* The chart ignores the MetalLB resource, and replaces FRR with the frr backend. */
	if (check_is_from_chart(speaker))
		m.new_backend = m.old_backend == BACKEND_NATIVE ? BACKEND_NATIVE : BACKEND_FRR;
	if (check_is_from_chart(speaker) && m.old_backend == BACKEND_FRR_K8S &&
	    !workload_find_bundled_frr_k8s(f, speaker))
		m.new_backend = BACKEND_FRR_K8S;
	check_lost_settings(ck);
	check_migration_admission(ck, speaker);
	check_frr_k8s_preparation(ck);
	load_legacy_config(&m);
	compare(&m);
	check_class(ck);
	if (ck->n_findings == before)
		check_report(ck, OK, NULL, "no Service or BGPPeer would behave differently");
}
