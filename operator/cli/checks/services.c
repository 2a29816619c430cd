/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks Services, BGP sessions and the configuration. No I/O.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/plan/notes.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner.h"

#define SOURCES_MAX 3 /* source addresses in one finding */
/* Some routers start BFD only after BGP, and the BGPSession is written with a delay. */
#define BFD_START_TIME (15 * USEC_PER_SEC)
/* A router can reject a new speaker briefly, and frr-k8s needs about 10 s to hand over a session.
 */

#define FIX_EXTERNAL_IPS                                                                           \
	"remove the IPs from spec.externalIPs; the DenyServiceExternalIPs admission plugin "       \
	"prevents new entries"

#define FIX_GATEWAY                                                                                \
	"replace the Gateway's spec.addresses with the annotation " ANNOTATION_IPS                 \
	" in its spec.infrastructure.annotations"

/* The objects of a finding whose message starts with the Service's name. */
#define SERVICE(key, is_outage) ABOUT(.service = (key), .label = (key), .outage = (is_outage))

/* ---- pending Services ---- */

/*
 * Adds the fix for a cluster without pools to the last finding. Old tutorials create a ConfigMap.
 */
static void suggest_pool(struct checker *ck)
{
	const struct facts *f = ck->f;
	_cleanup_(fix_fini) struct fix fix = {0};

	if (*json_str_at(f->results[FACT_LEGACY_CONFIG].value, "data", "config")) {
		buf_add_str(&fix.text, "ConfigMap config has the format of MetalLB v0.9 to v0.12 "
				       "and is ignored; convert it, and apply the output");
		fix_suggest(&fix, f->kubectl_flags, CONVERT_CONFIGMAP, f->ns, "config", f->ns);
	} else {
		buf_add_str(&fix.text, "create an IPAddressPool");
		fix_suggest(&fix, f->kubectl_flags, "kubectl explain ipaddresspool.spec");
	}
	check_set_fix(ck, &fix);
}

static bool is_reason(const char *text, enum assigner_reason reason)
{
	return strcmp(text, assigner_reason_text(reason)) == 0;
}

static const char *pending_fix(const char *reason)
{
	static const char *const fixes[ASSIGNER_REASON_COUNT] = {
		[ASSIGNER_NO_POOLS] = "create an IPAddressPool",
		[ASSIGNER_NO_MATCHING_POOL] = "correct metallb.io/address-pool or the Service's "
					      "labels, or make a pool match the Service",
		[ASSIGNER_POOL_EXHAUSTED] =
			"add addresses to the pool (spec.addresses), or delete unused Services",
		[ASSIGNER_EXTERNAL_IPS] = FIX_EXTERNAL_IPS,
		[ASSIGNER_SHARING_CONFLICT] =
			"to share an IP, use the same key and externalTrafficPolicy, different "
			"ports and, with policy Local, the same namespace and selector",
		[ASSIGNER_IP_IN_USE] =
			"choose another IP, or enable IP sharing (metallb.io/allow-shared-ip)",
		[ASSIGNER_INVALID_REQUEST] =
			"correct metallb.io/loadBalancerIPs or spec.loadBalancerIP",
	};

	for (enum assigner_reason r = 0; r < ASSIGNER_REASON_COUNT; r++)
		if (fixes[r] && is_reason(reason, r))
			return fixes[r];
	return "";
}

/* Returns whether the Allocated condition's reason blames the Service's own spec or annotations. */
static bool is_request_error(const char *reason)
{
	return *reason && !is_reason(reason, ASSIGNER_NO_POOLS) &&
	       !is_reason(reason, ASSIGNER_POOL_EXHAUSTED) &&
	       !is_reason(reason, ASSIGNER_EXTERNAL_IPS);
}

static enum severity unexplained_severity(const struct checker *ck,
					  const struct cluster_service *service)
{
	if (cluster_is_recent(ck->cluster, service->svc->obj.meta.created))
		return WAIT;
	/* Without the settings, the Service may belong to another load balancer. */
	return facts_unread(ck->f) & FACT_BIT(FACT_METALLBS) ? UNKNOWN : BAD;
}

static void check_pending(struct checker *ck, const struct cluster_service *service)
{
	struct api_condition c = cluster_allocated_condition(service->svc);

	if (service->has_write_conflict)
		return; /* See check_other_controllers(). */
	if (!*c.message) {
		check_report_on(
			ck, SERVICE(service->key, true), unexplained_severity(ck, service),
			"check that the operator is running; if it is, see the Service's Events",
			"{} has no external IP: the operator has reported no reason");
		check_suggest(ck, "kubectl -n %s get pods,lease", ck->f->ns);
		return;
	}
	_cleanup_(buf_fini) struct buf invalid = {0};
	_cleanup_(fix_fini) struct fix fix = {0};

	if (is_reason(c.reason, ASSIGNER_NO_POOLS) ||
	    is_reason(c.reason, ASSIGNER_NO_MATCHING_POOL) ||
	    is_reason(c.reason, ASSIGNER_POOL_EXHAUSTED))
		cluster_explain_invalid(ck->cluster, INVALID_POOL,
					request_annotation(service->svc, ANNOTATION_POOL), &invalid,
					&fix);
	buf_add_str(&fix.text, pending_fix(c.reason));
	check_report_on(ck, SERVICE(service->key, true), is_request_error(c.reason) ? WARN : BAD,
			buf_str(&fix.text), "{} has no external IP: %s%s", c.message,
			buf_str(&invalid));
	if (is_reason(c.reason, ASSIGNER_NO_POOLS) && invalid.len == 0)
		suggest_pool(ck);
}

/* ---- Services of other classes ---- */

static bool has_pool_ip(const struct config *config, json_object *ingress)
{
	struct ip ip;

	json_for_each (ingress, entry)
		if (ip_parse(kube_json_str(entry, "ip"), &ip) && config_pool_of(config, &ip))
			return true;
	return false;
}

/* Returns the fix for a Service of another class. The caller frees the string. */
static char *class_fix(json_object *svc, const char *ours)
{
	/* A Gateway's controller recreates its Service as it was. */
	if (!*ours && (*kube_json_str(json_at(svc, "metadata", "labels"),
				      "gateway.networking.k8s.io/gateway-name") ||
		       strstr(json_str_at(svc, "spec", "loadBalancerClass"), "gateway")))
		return xstrdup("stop the Gateway's controller from setting the class: " FIX_GATEWAY
			       ", and delete the Service");
	return xasprintf("recreate the Service %s spec.loadBalancerClass%s%s; if a chart or "
			 "controller generates it, change the class there",
			 *ours ? "with" : "without", *ours ? ": " : "", ours);
}

/* Reports a Service of another class if it has no IP, or has one from our pools. */
static void check_class(struct checker *ck, json_object *svc)
{
	const char *ours = ck->cluster->settings.lb_class;
	const char *own = json_str_at(svc, "spec", "loadBalancerClass");
	json_object *ingress = kube_json_get(json_at(svc, "status", "loadBalancer"), "ingress");

	if (!json_is(kube_json_get(svc, "spec"), "type", "LoadBalancer") ||
	    strcmp(own, ours) == 0 ||
	    (json_count(ingress) > 0 && !has_pool_ip(ck->cluster->config, ingress)))
		return;
	_cleanup_free_ char *key =
		kube_key(kube_meta_str(svc, "namespace"), kube_meta_str(svc, "name"));
	_cleanup_free_ char *fix = class_fix(svc, ours);
	_cleanup_free_ char *why =
		*own ? xasprintf("spec.loadBalancerClass is %s, which this installation does not "
				 "manage",
				 own)
		     : xasprintf("this installation manages only loadBalancerClass %s", ours);

	check_report_on(ck, SERVICE(key, true), WARN, fix, "{} has %s: %s",
			json_count(ingress) > 0 ? "an unmanaged VIP" : "no external IP", why);
}

/* ---- endpoints ---- */

static void report_no_endpoint(struct checker *ck, const struct cluster_service *service)
{
	const struct labels *selector = &service->svc->selector;
	const char *cause = "spec.selector matches no running pod";
	const char *fix = "correct the selector, or start the pods";
	_cleanup_(buf_fini) struct buf labels = {0};
	size_t n = 0;

	for (size_t i = 0; i < service->n_slices; i++)
		n += service->slices[i]->n_endpoints;
	for (size_t i = 0; i < selector->n; i++)
		buf_printf(&labels, "%s%s=%s", i ? "," : "", selector->items[i].key,
			   selector->items[i].value);
	if (selector->n == 0) {
		cause = "the Service has neither a selector nor a ready endpoint";
		fix = "set spec.selector, or create an EndpointSlice for the Service";
	} else if (n > 0) {
		cause = "none of its pods is ready";
		fix = "check the pods and their readiness probes";
	}
	/* Scaling a workload to zero is normal for the cluster. */
	check_report_on(ck, SERVICE(service->key, true), NOTE, fix, "{} is not announced: %s",
			cause);
	if (selector->n > 0)
		check_suggest(ck, "kubectl -n %s get pods -l '%s'",
			      service->svc->obj.meta.namespace, buf_str(&labels));
}

/* An EndpointSlice lacks a port if the targetPort is a name that its pods do not declare. */
static void check_port(struct checker *ck, const struct cluster_service *service,
		       const struct service_port *port)
{
	for (size_t i = 0; i < service->n_slices; i++)
		for (size_t k = 0; k < service->slices[i]->n_ports; k++)
			if (strcmp(service->slices[i]->ports[k].name, port->name) == 0)
				return;
	check_report_on(
		ck, SERVICE(service->key, true), WARN,
		"set targetPort to a number, or to the name of a container port with the same "
		"protocol",
		"{} has no endpoint for port %u: no pod has a port with the name in its targetPort",
		port->port);
}

/* ---- spec.externalIPs ---- */

/*
 * Reports the spec.externalIPs of a Service of any type that are another Service's VIP, or that the
 * Service seems to expect us to announce. Any tenant can set the field, so these are only warnings.
 */
static void check_external_ip(struct checker *ck, const struct service *svc, const struct ip *ip)
{
	char text[IP_STR_MAX];
	struct multimap_list owners = cluster_sharers(ck->cluster, ip_format(ip, text));
	bool in_pool = config_can_allocate(ck->cluster->config, ip);
	_cleanup_free_ char *key = kube_key(svc->obj.meta.namespace, svc->obj.meta.name);

	if (strs_contains(&svc->ingress, text))
		return;
	for (size_t i = 0; i < owners.n; i++) {
		const struct cluster_service *owner = owners.items[i];

		check_report_on(ck, ABOUT(.service = owner->key, .label = key), WARN,
				FIX_EXTERNAL_IPS,
				"%s has an IP conflict: the load balancer IP is also in "
				"spec.externalIPs of {}",
				owner->key);
	}
	if (owners.n == 0 && table_find(&ck->cluster->by_key, key))
		check_report_on(ck, SERVICE(key, in_pool), in_pool ? WARN : NOTE,
				"move the IP to the annotation " ANNOTATION_IPS
				"; for a Gateway's Service, " FIX_GATEWAY,
				"{} has %s in spec.externalIPs, which is not announced", text);
}

static void check_external_ips(struct checker *ck)
{
	size_t n;
	const struct service *const *all = cluster_list(ck->cluster, API_SERVICE, &n);
	struct ip ip;

	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < all[i]->external_ips.n; k++)
			if (request_parse_legacy_ip(all[i]->external_ips.items[k], &ip))
				check_external_ip(ck, all[i], &ip);
}

/* ---- all Services ---- */

static void check_service(struct checker *ck, const struct cluster_service *service)
{
	const struct service *svc = service->svc;

	if (service->state == SERVICE_STATE_PENDING)
		check_pending(ck, service);
	else if (service->state == SERVICE_STATE_NO_ENDPOINT)
		report_no_endpoint(ck, service);
	else if (svc->selector.n > 0 && cluster_has_endpoint(service, NULL))
		for (size_t i = 0; i < svc->n_ports; i++)
			check_port(ck, service, &svc->ports[i]);
	for (size_t i = 0; i < svc->obj.meta.annotations.n; i++) {
		_cleanup_free_ char *typo =
			notes_check_annotation(svc->obj.meta.annotations.items[i].key);

		if (typo)
			check_report_on(ck, SERVICE(service->key, false), NOTE, NULL,
					"{} has an %s", typo);
	}
}

void check_services(struct checker *ck)
{
	for (size_t i = 0; i < ck->cluster->n_services; i++)
		check_service(ck, &ck->cluster->services[i]);
	if (ck->cluster->settings.lb_class_is_known)
		json_for_each (ck->f->results[FACT_SERVICES].value, svc)
			check_class(ck, svc);
	check_external_ips(ck);
	check_pass(ck, "every LoadBalancer Service has an external IP (Services: %zu)",
		   ck->cluster->n_services);
}

/* ---- BGP sessions ---- */

/*
 * Without graceful restart, connections may be dropped whenever an upgrade restarts the speakers.
 * The built-in BGP offers it by default, except with BFD.
 */
static void report_graceful_restart(struct checker *ck)
{
	json_for_each (ck->f->results[FACT_PEERS].value, peer) {
		const char *name = kube_meta_str(peer, "name");
		json_object *spec = kube_json_get(peer, "spec");
		bool by_default = ck->cluster->settings.backend != BACKEND_FRR_K8S &&
				  !kube_json_get(spec, "enableGracefulRestart") &&
				  !*kube_json_str(spec, "bfdProfile");

		if (!by_default && !json_flag(spec, "enableGracefulRestart"))
			check_report_on(
				ck, ABOUT(.peer = name, .label = name), NOTE,
				"recreate the BGPPeer with enableGracefulRestart: true and a "
				"bfdProfile or, with the built-in BGP, without both",
				"BGPPeer {}: open connections may be dropped when a speaker "
				"restarts");
	}
}

static const char *session_fix(const struct cluster_session *session)
{
	const struct bgp_session_status *status = session->status;

	if (session->lacks_frr_k8s)
		return "check the pods of frr-k8s and the Events of its DaemonSet";
	if (bgp_session_is_unresolved(status))
		return "correct the node, or exclude it with spec.nodeSelectors";
	if (strcmp(status->reason, BGP_REASON_FOREIGN_SESSION) == 0)
		return "give each node a second IP after adding it to the router as a passive "
		       "neighbor, and select it with spec.sourceAddressFrom; or let the other "
		       "daemon advertise the VIPs";
	if (strcmp(status->reason, BGP_REASON_PREFIX_LIMIT) == 0)
		return "raise the router's prefix limit for the nodes, and then clear the sessions "
		       "on the router";
	if (strcmp(status->reason, BGP_REASON_DUPLICATE_PEER) == 0)
		return "delete one of the two BGPPeers, or give them nodeSelectors that do not "
		       "overlap";
	if (strcmp(status->reason, BGP_REASON_BFD_DOWN) == 0 &&
	    strcmp(status->bfd_state, BGP_BFD_STATE_UP) == 0)
		return "BFD is up again, so check the router's log; BIRD rejects a neighbor during "
		       "its error wait time";
	if (strcmp(status->reason, BGP_REASON_BFD_DOWN) == 0)
		return "check the path to the router, and that UDP ports 3784 and 4784 pass in "
		       "both directions";
	return "compare the BGPPeer with the router's configuration and log";
}

static void check_bfd(struct checker *ck, const struct bgp_session_status *status)
{
	if (strcmp(status->bfd_state, BGP_BFD_STATE_DOWN) == 0 &&
	    ck->f->now - status->since > BFD_START_TIME)
		check_report_on(
			ck,
			ABOUT(.peer = status->peer, .node = status->node, .label = status->node),
			WARN,
			"enable BFD for the nodes on the router, allow UDP ports 3784 and "
			"4784, and check that no other BFD daemon runs on the nodes",
			"BGPPeer %s: BGP is up, but BFD is not, on {}: the router detects "
			"a dead node only after the hold time",
			status->peer);
}

static void check_graceful_restart(struct checker *ck, const struct bgp_session_status *status)
{
	if (strcmp(status->reason, BGP_REASON_NO_GRACEFUL_RESTART) == 0)
		check_report_on(
			ck,
			ABOUT(.peer = status->peer, .node = status->node, .label = status->node),
			WARN, "enable graceful restart for the nodes on the router",
			"BGPPeer %s: the router does not offer graceful restart to {}: open "
			"connections may be dropped when a speaker restarts",
			status->peer);
}

static void check_flapping(struct checker *ck, const struct bgp_session_status *status)
{
	if (strcmp(status->reason, BGP_REASON_FLAPPING) == 0)
		check_report_on(
			ck,
			ABOUT(.peer = status->peer, .node = status->node, .label = status->node),
			WARN, "check the link and the router's log, or relax tight timers",
			"BGPPeer %s: session flapping on {}: lost at least %d times in %d minutes, "
			"most recently: %s",
			status->peer, BGP_FLAP_COUNT, BGP_FLAP_MINUTES, status->last_error);
}

static enum severity down_severity(const struct checker *ck, const struct cluster_session *down)
{
	if (down->is_restarting)
		return WAIT;
	if (ck->f->now - down->status->since >= SESSION_START_TIME)
		return BAD;
	if (facts_unread(ck->f) & FACT_BIT(FACT_PODS))
		return UNKNOWN;
	return cluster_health_node(&ck->cluster->health, down->node)->starting ? WAIT : BAD;
}

/* Reports the leading sessions that have the same peer and error. Returns their number. */
static size_t report_down(struct checker *ck, const struct cluster_session *const *down, size_t max)
{
	_cleanup_(buf_fini) struct buf sources = {0};
	size_t n, n_sources = 0;

	for (n = 0; n < max && strcmp(down[n]->peer, down[0]->peer) == 0 &&
		    strcmp(down[n]->error, down[0]->error) == 0;
	     n++)
		if (down[n]->source && n_sources++ < SOURCES_MAX)
			buf_printf(&sources, "%s%s", sources.len ? ", " : BGP_ERROR_SOURCE,
				   down[n]->source);
	if (n_sources > SOURCES_MAX)
		buf_printf(&sources, " and %zu more", n_sources - SOURCES_MAX);
	for (size_t i = 0; i < n; i++) {
		const struct cluster_session *s = down[i];

		check_report_on(ck, ABOUT(.peer = s->peer, .node = s->node, .label = s->node),
				down_severity(ck, s), session_fix(s),
				"BGPPeer %s: session down on {}: %s%s", s->peer, s->error,
				buf_str(&sources));
		if (s->lacks_frr_k8s)
			check_suggest(ck, "kubectl -n %s get daemonsets,pods -o wide",
				      ck->cluster->settings.frr_k8s_namespace);
	}
	return n;
}

static int down_cmp(const void *pa, const void *pb)
{
	const struct cluster_session *a = *(void *const *)pa, *b = *(void *const *)pb;
	int c = strcmp(a->peer, b->peer);

	c = c ? c : strcmp(a->error, b->error);
	return c ? c : strcmp(a->node, b->node);
}

void check_sessions(struct checker *ck)
{
	const struct cluster *cl = ck->cluster;
	const struct cluster_session **down =
		arena_calloc(cl->arena, cl->n_sessions + 1, sizeof(void *));
	size_t n_down = 0, n_up = 0, n_unchecked = 0;

	for (size_t i = 0; i < cl->n_sessions; i++)
		if (cl->sessions[i]->state == SESSION_DOWN)
			down[n_down++] = cl->sessions[i];
	qsort(down, n_down, sizeof(void *), down_cmp);
	for (size_t i = 0; i < n_down;)
		i += report_down(ck, down + i, n_down - i);
	for (size_t i = 0; i < cl->n_sessions; i++) {
		const struct cluster_session *s = cl->sessions[i];

		if (s->state == SESSION_UP) {
			n_up++;
			check_flapping(ck, s->status);
			check_bfd(ck, s->status);
			check_graceful_restart(ck, s->status);
		} else if (s->state == SESSION_UNCHECKED) {
			n_unchecked++;
			/* This is only a note, because frr-k8s works without its BGPSessionStates.
			 */
			check_report_on(ck,
					ABOUT(.peer = s->peer, .node = s->node, .label = s->node),
					NOTE, NULL, "BGPPeer %s: session not checked on {}: %s",
					s->peer, s->error);
		}
	}
	/*
	 * report_graceful_restart() recommends enableGracefulRestart. With native
	 * BGP, MetalLB's webhook rejects that, so omit the note while only MetalLB's workloads
	 * exist.
	 */
	if (!facts_have_only_metallb(ck->f))
		report_graceful_restart(ck);
	if (n_down + n_unchecked > 0)
		return;
	if (n_up > 0)
		check_pass(ck, "every session is up (sessions: %zu)", n_up);
	else
		check_pass(ck, "no speaker reports a session that is down (BGPPeers: %zu)",
			   json_count(ck->f->results[FACT_PEERS].value));
}

/* ---- configuration ---- */

/*
 * Returns the object of a configuration error, or else the node that reports the error. An invalid
 * advertisement or profile may concern any Service of its protocol.
 */
static struct finding_subject about_object(const char *kind, const char *name, const char *node)
{
	enum api_kind other;

	if (strcmp(kind, "IPAddressPool") == 0)
		return ABOUT(.pool = name);
	if (strcmp(kind, "BGPPeer") == 0)
		return ABOUT(.peer = name);
	if (!api_kind_find("metallb.io/v1beta1", kind, &other))
		return ABOUT(.node = node);
	return ABOUT(.layer2 = other == API_L2ADVERTISEMENT, .bgp = other == API_BGPADVERTISEMENT ||
								    other == API_BFDPROFILE ||
								    other == API_COMMUNITY);
}

static void report_config_error(struct checker *ck, json_object *state, json_object *error)
{
	const char *node = kube_json_str(json_at(state, "status", "health"), "node");
	struct finding_subject about =
		about_object(kube_json_str(error, "kind"), kube_json_str(error, "name"), node);
	_cleanup_(buf_fini) struct buf text = {0};

	config_state_format_error(error, &text);
	about.label = kube_meta_str(state, "name");
	check_report_on(
		ck, about, BAD,
		json_flag(error, CONFIG_STATE_PREVIOUS)
			? "correct the resource, or provide its prerequisite, before any speaker "
			  "restarts"
			: "correct the resource, or provide the prerequisite, that the error names",
		"{} reports: %s", buf_str(&text));
}

static void report_send_failure(struct checker *ck, json_object *error)
{
	const char *node = kube_json_str(error, "name");

	check_report_on(ck, ABOUT(.node = node, .label = node, .outage = true, .layer2 = true), BAD,
			"check the interface's egress filters (tc, nftables) and its driver; the "
			"VIPs do not move by themselves",
			"{} %s", kube_json_str(error, "message"));
}

/* Reports a ConfigurationState's errors, except for write conflicts and unavailable features. */
static void report_config_errors(struct checker *ck, json_object *state)
{
	json_object *status = kube_json_get(state, "status");

	if (!json_is(status, "result", "Invalid"))
		return;
	json_for_each (kube_json_get(status, "errors"), error)
		if (json_is(error, "kind", CONFIG_STATE_LAYER2))
			report_send_failure(ck, error);
		else if (!json_is(error, "kind", CONFIG_STATE_WRITE_CONFLICT))
			report_config_error(ck, state, error);
	if (kube_json_get(status, "errors") || kube_json_get(status, "unavailableFeatures"))
		return;
	/* MetalLB writes only the summary. */
	_cleanup_(json_putp) json_object *error =
		json_new("{'message':%s}", kube_json_str(status, "errorSummary"));

	report_config_error(ck, state, error);
}

void check_config(struct checker *ck)
{
	json_object *states = ck->f->results[FACT_CONFIG_STATES].value;
	const struct config_report *report = ck->cluster->report;

	json_for_each (states, o)
		report_config_errors(ck, o);
	check_pass(ck, "no configuration errors are reported");
	check_helm_revisions(ck);
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];
		const char *kind = f->obj ? api_kind_info(f->obj->kind)->kind : NULL;

		if (kind && f->severity == FINDING_WARNING)
			check_report_on(ck, about_object(kind, f->obj->meta.name, NULL),
					f->is_unsupported ? BAD : NOTE,
					f->is_unsupported ? FIX_UNSUPPORTED : NULL, "%s %s: %s: %s",
					kind, f->obj->meta.name, f->field, f->message);
	}
	if (ck->f->results[FACT_POOLS].value && json_count(ck->f->results[FACT_POOLS].value) == 0) {
		check_report(ck, NOTE, NULL, "there is no IPAddressPool: no IPs can be allocated");
		suggest_pool(ck);
	}
}
