/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the BGP sessions from the BGPPeers, the BGPSessions, frr-k8s's pods and BGPSessionStates,
 * and the speakers' errors about BGPPeers.
 */
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"
#include "operator/install/rollout.h"

static struct cluster_session *session_find(const struct cluster *cl, const char *peer,
					    const char *node)
{
	struct multimap_list list = multimap_find(&cl->sessions_by_node, node);

	for (size_t i = 0; i < list.n; i++)
		if (strcmp(((const struct cluster_session *)list.items[i])->peer, peer) == 0)
			return (void *)(uintptr_t)list.items[i];
	return NULL;
}

const struct cluster_session *cluster_session(const struct cluster *cl, const char *peer,
					      const char *node)
{
	static const struct cluster_session unknown;

	return session_find(cl, peer, node) ?: &unknown;
}

static bool selects_node(const struct cluster *cl, const char *name, const char *node)
{
	const struct config_peer *peer = config_find_peer(cl->config, name);
	const struct node *found = table_find(&cl->node_by_name, node);

	return peer && announce_peer_selects_node(peer, found ? &found->obj.meta.labels : NULL);
}

bool cluster_peer_runs(const struct cluster *cl, const char *name, const char *node)
{
	return cluster_has_speaker(cl, node) && selects_node(cl, name, node);
}

/* Reports whether the speakers use the same gateways, which a previewed manifest may change. */
static bool gateway_is_applied(const struct cluster *cl, const struct config_peer *peer)
{
	json_for_each (cl->f->results[FACT_PEERS].value, o) {
		json_object *spec = kube_json_get(o, "spec");

		if (strcmp(kube_meta_str(o, "name"), peer->name) == 0)
			return json_is(kube_json_get(spec, "peerAddressFrom"), "defaultGateway",
				       peer->gateway_family == IP_V6 ? "IPv6" : "IPv4") &&
			       json_is(spec, "interface", peer->interface) &&
			       json_is(spec, "vrf", peer->vrf);
	}
	return false;
}

bool cluster_resolve_peer(const struct cluster *cl, const struct config_peer *peer,
			  const char *node, struct config_peer *out, struct err *err)
{
	const struct cluster_session *s = cluster_session(cl, peer->name, node);
	const struct node *found = table_find(&cl->node_by_name, node);
	struct ip gateway;

	if (!config_peer_resolve(peer, found ? &found->obj.meta : NULL, out, err))
		return false;
	if (peer->gateway_family && s->state != SESSION_UNREPORTED &&
	    gateway_is_applied(cl, peer) &&
	    ip_parse_n(s->status->address, strcspn(s->status->address, "%"), &gateway))
		out->address = gateway;
	return true;
}

bool cluster_reports_sessions(const struct cluster *cl, const char *node)
{
	const struct reported_health *rh = cluster_health_node(&cl->health, node);

	if (pod_runs_unready(rh->pod))
		return rh->entry.state != NODE_DOWN;
	return cluster_has_speaker(cl, node) && !cluster_has_old_speaker(cl, node) &&
	       !reported_health_is_silent(rh);
}

static struct cluster_session *session_add(struct cluster *cl, const char *peer, const char *node)
{
	struct cluster_session *s = arena_alloc(cl->arena, sizeof(*s));

	*s = (struct cluster_session){.peer = peer, .node = node};
	if (selects_node(cl, peer, node))
		s->config = config_find_peer(cl->config, peer);
	ARRAY_GROW(cl->sessions, cl->n_sessions, cl->cap_sessions);
	cl->sessions[cl->n_sessions++] = s;
	multimap_add(&cl->sessions_by_node, node, s);
	return s;
}

static struct cluster_session *session_ensure(struct cluster *cl, const char *peer,
					      const char *node)
{
	return session_find(cl, peer, node) ?: session_add(cl, peer, node);
}

static void load_rejections(struct cluster *cl)
{
	json_for_each (cl->f->results[FACT_CONFIG_STATES].value, state) {
		json_object *status = kube_json_get(state, "status");
		const char *node = json_str_at(status, "health", "node");

		json_for_each (kube_json_get(status, "errors"), error)
			if (json_is(error, "kind", "BGPPeer") &&
			    !json_flag(error, CONFIG_STATE_PREVIOUS))
				session_ensure(cl, kube_json_str(error, "name"), node)->rejection =
					kube_json_str(error, "message");
	}
}

static void load_status(struct cluster *cl, const struct bgp_session_status *status)
{
	struct cluster_session *s = session_ensure(cl, status->peer, status->node);
	bool is_expected = s->config || cl->retains[API_BFDPROFILE] ||
			   cluster_is_retained(cl, API_BGPPEER, s->peer);

	s->status = status;
	if (!is_expected || !cluster_reports_sessions(cl, s->node))
		return;
	s->state = strcmp(status->state, BGP_SESSION_ESTABLISHED) == 0 ? SESSION_UP : SESSION_DOWN;
	if (s->state == SESSION_UP)
		return;
	char *error = arena_strdup(cl->arena,
				   *status->last_error ? status->last_error : "not connected yet");
	char *source = strstr(error, BGP_ERROR_SOURCE);

	/* Without the address, the nodes that have the same error share one finding. */
	if (source) {
		*source = '\0';
		s->source = source + strlen(BGP_ERROR_SOURCE);
	}
	s->error = error;
}

/* ---- frr-k8s ---- */

/*
 * Returns the neighbor as a BGPSessionState names it, in the syntax of a label value: an interface,
 * an IPv4 address, or an expanded IPv6 address with hyphens.
 */
static const char *frr_neighbor(struct arena *a, const struct config_peer *peer)
{
	_cleanup_(buf_fini) struct buf text = {0};
	const uint8_t *b = peer->address.b;

	if (*peer->interface)
		return peer->interface;
	if (peer->address.family == IP_V4)
		return arena_strdup(a, ip_format(&peer->address, (char[IP_STR_MAX]){0}));
	for (size_t i = 0; i < 16; i += 2)
		buf_printf(&text, "%s%02x%02x", i ? "-" : "", b[i], b[i + 1]);
	return arena_strdup(a, buf_str(&text));
}

/* What frr-k8s shows in the namespace whose FRRConfigurations it reads. */
struct frr_k8s {
	struct multimap states; /* node name -> the BGPSessionStates that have a status */
	struct table pods;      /* node name -> its frr-k8s pod, preferably a Ready one */
	bool is_installed;
};

static void frr_k8s_read(struct frr_k8s *frr, const struct facts *f, const char *ns)
{
	json_for_each (f->results[FACT_FRR_SESSIONS].value, o)
		if (strcmp(kube_meta_str(o, "namespace"), ns) == 0)
			multimap_add(&frr->states, json_str_at(o, "status", "node"), o);
	json_for_each (f->results[facts_frr_k8s_pods(f)].value, pod)
		if (workload_runs_frr_k8s(pod) &&
		    !json_true_condition(table_find(&frr->pods, pod_target_node(pod)), "Ready"))
			table_set(&frr->pods, pod_target_node(pod), pod);
	/* `why` reads the DaemonSets of only a few namespaces. */
	frr->is_installed = table_count(&frr->pods) > 0;
	json_for_each (f->results[FACT_DAEMONSETS].value, o)
		frr->is_installed |=
			strcmp(kube_meta_str(o, "namespace"), ns) == 0 && workload_runs_frr_k8s(o);
}

/* frr-k8s also reports the sessions of other FRRConfigurations, which are ignored. */
static json_object *frr_state_find(const struct cluster *cl, const struct frr_k8s *frr,
				   const struct cluster_session *s)
{
	struct multimap_list list = multimap_find(&frr->states, s->node);
	const char *neighbor = frr_neighbor(cl->arena, s->config);
	const char *vrf = strcmp(s->config->vrf, "default") == 0 ? "" : s->config->vrf;

	for (size_t i = 0; i < list.n; i++) {
		json_object *status = kube_json_get((void *)(uintptr_t)list.items[i], "status");

		if (json_is(status, "peer", neighbor) && json_is(status, "vrf", vrf))
			return status;
	}
	return NULL;
}

/* Sets the session's state and error. Returns the BGPSessionState's status if they rest on it. */
static json_object *frr_evaluate(const struct cluster *cl, const struct frr_k8s *frr,
				 struct cluster_session *s)
{
	const struct fact_result *pods = &cl->f->results[facts_frr_k8s_pods(cl->f)];
	const char *ns = cl->settings.frr_k8s_namespace;
	json_object *pod = table_find(&frr->pods, s->node), *found = frr_state_find(cl, frr, s);
	const char *state = kube_json_str(found, "bgpStatus");
	/* A state keeps its last value when the pod that writes it stops. */
	bool is_stale = pod ? !json_true_condition(pod, "Ready") : frr->is_installed;

	s->lacks_frr_k8s = pods->value && is_stale && !(pod && pod_is_in_transition(cl->f, pod));
	if (s->lacks_frr_k8s) {
		s->state = SESSION_DOWN;
		s->error = pod ? "the frr-k8s pod is not Ready" : "frr-k8s has no pod";
		return NULL;
	}
	if (pods->error || is_stale || !*state) {
		s->state = SESSION_UNCHECKED;
		s->error = cl->f->results[FACT_FRR_SESSIONS].error ?: pods->error;
		if (!s->error)
			s->error = arena_printf(
				cl->arena, "no Ready frr-k8s pod in namespace %s reports it", ns);
		return NULL;
	}
	s->state = strcmp(state, BGP_SESSION_ESTABLISHED) == 0 ? SESSION_UP : SESSION_DOWN;
	/* By default, frr-k8s polls FRR every two minutes. */
	if (s->state == SESSION_DOWN)
		s->error = arena_printf(
			cl->arena, "frr-k8s reports the state %s, which can be two minutes old",
			state);
	return found;
}

static void frr_session_load(struct cluster *cl, const struct frr_k8s *frr,
			     struct cluster_session *s)
{
	static const char *const names[] = {[SESSION_UNCHECKED] = SESSION_NOT_CHECKED,
					    [SESSION_DOWN] = BGP_SESSION_DOWN,
					    [SESSION_UP] = BGP_SESSION_ESTABLISHED};
	struct bgp_session_status *status = arena_alloc(cl->arena, sizeof(*status));
	json_object *found = frr_evaluate(cl, frr, s);
	char address[IP_STR_MAX];

	*status = (struct bgp_session_status){
		.node = s->node,
		.peer = s->peer,
		.address = arena_strdup(cl->arena, ip_format(&s->config->address, address)),
		.vrf = s->config->vrf,
		.state = names[s->state],
		.reason = "",
		.duplicate_of = "",
		.bfd_state = "",
		.last_error = s->state == SESSION_DOWN ? s->error : "",
		.ipv4_error = "",
		.ipv6_error = "",
	};
	if (found && *s->config->bfd_profile)
		status->bfd_state =
			json_is(found, "bfdStatus", "Up") ? BGP_BFD_STATE_UP : BGP_BFD_STATE_DOWN;
	s->status = status;
}

static void load_frr_sessions(struct cluster *cl)
{
	struct frr_k8s frr = {0};

	frr_k8s_read(&frr, cl->f, cl->settings.frr_k8s_namespace);
	for (size_t i = 0; i < cl->n_sessions; i++) {
		struct cluster_session *s = cl->sessions[i];

		/* While the backend changes, a node can still have a BGPSession. */
		if (s->config && !s->status && cluster_reports_sessions(cl, s->node))
			frr_session_load(cl, &frr, s);
	}
	multimap_fini(&frr.states);
	table_fini(&frr.pods);
}

/* ---- all sessions ---- */

static bool may_be_restarting(const struct cluster *cl, const struct cluster_session *s)
{
	return cluster_health_node(&cl->health, s->node)->restarting &&
	       (s->state == SESSION_UNREPORTED ||
		(s->state == SESSION_DOWN && cl->f->now - s->status->since < SESSION_START_TIME));
}

/* A restart explains nothing if the other nodes have lost the router too. */
static void mark_restarting(struct cluster *cl)
{
	_cleanup_(table_fini) struct table up = {0}, down = {0}; /* names of BGPPeers */

	for (size_t i = 0; i < cl->n_sessions; i++) {
		struct cluster_session *s = cl->sessions[i];

		s->is_restarting = may_be_restarting(cl, s);
		if (!s->is_restarting && (s->state == SESSION_UP || s->state == SESSION_DOWN))
			table_set(s->state == SESSION_UP ? &up : &down, s->peer, s);
	}
	for (size_t i = 0; i < cl->n_sessions; i++) {
		struct cluster_session *s = cl->sessions[i];

		s->is_restarting &= table_find(&up, s->peer) || !table_find(&down, s->peer);
	}
}

void cluster_load_sessions(struct cluster *cl)
{
	size_t n;
	const struct bgp_session_status *const *all = cluster_list(cl, API_BGPSESSION, &n);

	for (size_t i = 0; i < cl->config->n_peers; i++)
		for (size_t k = 0; k < cl->n_nodes; k++)
			if (announce_peer_selects_node(&cl->config->peers[i],
						       &cl->nodes[k]->obj.meta.labels))
				session_add(cl, cl->config->peers[i].name,
					    cl->nodes[k]->obj.meta.name);
	for (size_t i = 0; i < n; i++)
		load_status(cl, all[i]);
	if (cl->settings.frr_k8s_namespace)
		load_frr_sessions(cl);
	load_rejections(cl);
	mark_restarting(cl);
}
