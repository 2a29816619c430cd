/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/readiness/decide.h"

#include "metallb/down_report.h"
#include "metallb/json.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"

/* Fits DOWN_REPORTERS_MAX entries with the longest node names. */
#define REPORT_BYTES_MAX 8192u

/* ---- counting reports ---- */

/* The reports about one speaker node. */
struct tally {
	usec_t latest[DOWN_REPORTERS_MAX]; /* in descending order, then zeros */
};

static void tally_add(struct tally *t, usec_t time)
{
	for (size_t i = 0; i < ARRAY_SIZE(t->latest); i++) {
		usec_t other = t->latest[i];

		if (time > other) {
			t->latest[i] = time;
			time = other;
		}
	}
}

/* Adds a report, which is untrusted, to the tallies. Invalid entries count for nothing. */
static void report_add(struct table *tallies, const struct api_object *state)
{
	const size_t prefix = strlen(DOWN_REPORT_STATE_PREFIX);
	const char *text = labels_get(&state->meta.annotations, DOWN_REPORT_ANNOTATION);

	if (!text || strlen(text) > REPORT_BYTES_MAX ||
	    strncmp(state->meta.name, DOWN_REPORT_STATE_PREFIX, prefix) != 0)
		return;
	const struct tally *reporter = table_find(tallies, state->meta.name + prefix);
	_cleanup_(json_putp) json_object *report = json_tokener_parse(text);

	if (!reporter || !json_object_is_type(report, json_type_object))
		return;
	json_object_object_foreach(report, node, value)
	{
		struct tally *t = table_find(tallies, node);
		usec_t time;

		if (t && t != reporter && json_object_is_type(value, json_type_string) &&
		    clock_parse_rfc3339(json_object_get_string(value), &time))
			tally_add(t, time);
	}
}

/*
 * Returns how many reports are a majority. The reported node counts as one of the `n_speakers`, so
 * a single report is never enough.
 */
static size_t majority(size_t n_speakers)
{
	return (n_speakers <= DOWN_REPORTERS_MAX ? n_speakers : DOWN_REPORTERS_MAX + 1) / 2 + 1;
}

static struct down_node *node_get(struct readiness *r, const char *name)
{
	struct down_node *node = table_find(&r->nodes, name);

	if (!node) {
		node = table_ensure(&r->nodes, name, sizeof(*node));
		node->lease_renewed = USEC_NEVER;
	}
	return node;
}

void readiness_count_reports(struct readiness *r)
{
	const struct kube_store *states = cache_store(r->cache, API_CONFIGURATIONSTATE);
	_cleanup_(table_fini) struct table tallies = {0};
	const struct api_object *state;
	const struct pod *pod;
	size_t n_down = 0;

	if (!cache_is_synced(r->cache))
		return;
	for (size_t pos = 0; (pod = kube_store_next(cache_store(r->cache, API_POD), &pos, NULL));)
		if (*pod->node_name)
			table_ensure(&tallies, pod->node_name, sizeof(struct tally));
	for (size_t pos = 0; (state = kube_store_next(states, &pos, NULL));)
		report_add(&tallies, state);
	size_t last = majority(table_count(&tallies)) - 1;

	table_for_each (&tallies, e)
		if (((struct tally *)e->value)->latest[last] > 0)
			node_get(r, e->key);
	table_for_each (&r->nodes, e) {
		const struct tally *t = table_find(&tallies, e->key);
		struct down_node *node = e->value;

		node->kubelet_active &= node->since > 0;
		node->since = t ? t->latest[last] : 0;
		if (node->since > 0)
			n_down++;
	}
	r->too_many_down = n_down > down_nodes_max(table_count(&tallies));
}

/* ---- nodes ---- */

void down_node_pod_changed(struct down_node *node, const struct pod *before,
			   const struct pod *after)
{
	node->kubelet_active |= before && after && !before->ready && after->ready;
}

void down_node_lease_changed(struct down_node *node, struct json_object *lease)
{
	const char *renewed = json_str_at(lease, "spec", "renewTime");

	if (!clock_parse_rfc3339(renewed, &node->lease_renewed))
		node->lease_renewed = USEC_NEVER;
}

bool down_node_has_recovered(const struct down_node *node)
{
	const struct pod *pod;

	for (size_t pos = 0; node->pods && (pod = kube_store_next(node->pods, &pos, NULL));)
		if (pod->marked_not_ready)
			return false;
	return node->since == 0;
}

static bool is_dead(const struct down_node *node)
{
	return node->pods && node->since > node->lease_renewed && !node->kubelet_active;
}

/* ---- selecting pods ---- */

/*
 * Reports whether a client of the Service can depend on one endpoint, because of a traffic policy,
 * session affinity or the DNS records of a headless Service. Such endpoints are never marked.
 */
static bool endpoints_are_distinct(const struct service *svc)
{
	return strcmp(svc->internal_traffic_policy, "Local") == 0 || service_is_local(svc) ||
	       strcmp(svc->session_affinity, "ClientIP") == 0 ||
	       strcmp(svc->cluster_ip, "None") == 0;
}

void *readiness_decode_service(struct json_object *json, struct err *err)
{
	struct api_object *obj = api_decode(API_SERVICE, json, err);

	if (!obj || endpoints_are_distinct((const struct service *)obj))
		return obj;
	api_object_free(obj);
	err->msg[0] = '\0';
	return NULL;
}

/*
 * Reports whether the slice has a ready endpoint. Endpoints on r->nodes do not count, because an
 * EndpointSlice may not show a marked pod yet.
 */
static bool has_other_endpoint(const struct readiness *r, const struct endpointslice *slice)
{
	slice_for_each (slice, ep)
		if (ep.ready != TRI_FALSE && !table_find(&r->nodes, ep.node_name))
			return true;
	return false;
}

/* Identifies port i of the slice's Service and IP family, or any port if i is slice->n_ports. */
static char *port_key(const struct endpointslice *slice, size_t i)
{
	return xasprintf("%s/%s/%s/%s", slice->obj.meta.namespace, slice->service_name,
			 slice->address_type, i < slice->n_ports ? slice->ports[i].name : "*");
}

/* Fills `served` with the port_key() of each port that has an endpoint on another node. */
static void find_served_ports(const struct readiness *r, struct table *served)
{
	const struct kube_store *slices = cache_store(r->cache, API_ENDPOINTSLICE);
	const struct endpointslice *slice;

	for (size_t pos = 0; (slice = kube_store_next(slices, &pos, NULL));) {
		if (!has_other_endpoint(r, slice))
			continue;
		for (size_t i = 0; i <= slice->n_ports; i++) {
			_cleanup_free_ char *key = port_key(slice, i);

			table_set(served, key, served);
		}
	}
}

/* Reports whether all clients of the slice's Service can use endpoints on other nodes. */
static bool is_replaceable(const struct readiness *r, const struct table *served,
			   const struct endpointslice *slice)
{
	const struct service *service =
		cache_find(r->cache, API_SERVICE, slice->obj.meta.namespace, slice->service_name);

	if (service && endpoints_are_distinct(service))
		return false;
	for (size_t i = 0; i <= slice->n_ports; i++) {
		_cleanup_free_ char *key = port_key(slice, i);

		if (!table_find(served, key))
			return false;
	}
	return true;
}

enum use { USE_REPLACEABLE = 1, USE_ESSENTIAL = 2 };

/* Includes the target, because all pods on the host network have the same IP. */
static char *endpoint_key(const char *ns, const char *node, const struct ip *ip, uint32_t target)
{
	char text[IP_STR_MAX];

	return xasprintf("%s/%s/%s/%u", ns, node, ip_format(ip, text), target);
}

/* Fills `uses` with the enum use bits of each endpoint on r->nodes, by endpoint_key(). */
static void find_uses(const struct readiness *r, struct table *uses)
{
	const struct kube_store *slices = cache_store(r->cache, API_ENDPOINTSLICE);
	_cleanup_(table_fini) struct table served = {0};
	const struct endpointslice *slice;

	find_served_ports(r, &served);
	for (size_t pos = 0; (slice = kube_store_next(slices, &pos, NULL));) {
		unsigned use = 0;

		slice_for_each (slice, ep) {
			if (!*slice->service_name || ep.address.family == IP_NONE ||
			    !table_find(&r->nodes, ep.node_name))
				continue;
			_cleanup_free_ char *key = endpoint_key(
				slice->obj.meta.namespace, ep.node_name, &ep.address, ep.target);

			if (!use)
				use = is_replaceable(r, &served, slice) ? USE_REPLACEABLE
									: USE_ESSENTIAL;
			*(unsigned *)table_ensure(uses, key, sizeof(use)) |= use;
		}
	}
}

static unsigned uses_find(const struct table *uses, const struct pod *pod, const struct ip *ip,
			  uint32_t target)
{
	_cleanup_free_ char *key =
		endpoint_key(pod->obj.meta.namespace, pod->node_name, ip, target);
	const unsigned *use = table_find(uses, key);

	return use ? *use : 0;
}

/* An endpoint without a targetRef may be any pod with its IP, so it can only prevent a mark. */
static unsigned pod_uses(const struct table *uses, const struct pod *pod)
{
	unsigned bits = 0;
	struct ip ip;

	for (size_t i = 0; i < pod->pod_ips.n; i++)
		if (ip_parse(pod->pod_ips.items[i], &ip))
			bits |= uses_find(uses, pod, &ip, endpoint_target(pod->obj.meta.name)) |
				(uses_find(uses, pod, &ip, 0) & USE_ESSENTIAL);
	return bits;
}

void readiness_select_pods(const struct readiness *r, struct table *out)
{
	_cleanup_(table_fini) struct table uses = {0};

	table_for_each (&r->nodes, e)
		if (((const struct down_node *)e->value)->outdated)
			return;
	table_for_each (&r->nodes, e) {
		const struct down_node *node = e->value;
		const struct pod *pod;
		const char *key;

		if (!r->has_policy || r->too_many_down || !is_dead(node))
			continue;
		for (size_t pos = 0; (pod = kube_store_next(node->pods, &pos, &key));)
			if (pod->ready && strcmp(pod->node_name, e->key) == 0)
				table_set(out, key, (void *)pod);
	}
	if (table_count(out) > 0)
		find_uses(r, &uses);
	table_for_each (out, e)
		if (pod_uses(&uses, e->value) != USE_REPLACEABLE)
			table_del(out, e->key);
}

void readiness_request(const struct pod *pod, bool outdated, usec_t now, usec_t wall,
		       struct write_request *request)
{
	_cleanup_free_ char *path = xasprintf("/status/conditions/%zu", pod->ready_index);
	struct api_condition condition = {
		.type = "Ready",
		.status = "False",
		.reason = POD_REASON_NODE_DOWN,
		.message = "a majority of the load balancer's speakers cannot reach the node",
		.last_transition = wall,
	};

	if (outdated) {
		request->requeue_at = now + WRITER_GATE_INTERVAL;
		return;
	}
	request->verb = WRITER_JSON_PATCH;
	request->state_hash = WRITER_FIXED_STATE;
	request->manager = OPERATOR_MANAGER;
	request->ref = (struct kube_ref){&kube_pods, pod->obj.meta.namespace, pod->obj.meta.name,
					 "status"};
	json_write(&request->body,
		   "[{'op':'test', 'path':'/metadata/resourceVersion', 'value':%s}, "
		   "{'op':'replace', 'path':%s, 'value':%p}]",
		   pod->obj.meta.resource_version, path, api_condition_json(&condition));
}
