/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Simulates markPodsNotReady under partitions and other faults: the real health engines, down
 * reporters and decisions, with models of the API server, the kubelets and the EndpointSlice
 * controller. Two operator replicas see the API with different delays.
 *
 * usage: readiness_sim [FIRST_SEED [COUNT]]
 */
#include <stdio.h>

#include "lib/kube/cache/store.h"
#include "metallb/down_report.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/readiness/decide.h"
#include "speaker/status/down_reporter.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/cache_fill.h"

#define NODES_MAX      24
#define STEP           (10 * MS)
#define KUBELET_PERIOD (10 * SEC) /* between Lease renewals, and between pod status syncs */
#define REACTION_MAX   (1200 * MS)
#define NOBODY         SIZE_MAX

/* Each node has a pod of the Service "all", and shares one Service with each of its neighbors. */
enum { POD_ALL, POD_NEXT, POD_PREVIOUS, POD_ALONE, PODS };

/* clang-format off */
enum fault {
	SHUTDOWN, POWER_LOSS, ISOLATION, ISOLATION_WITH_API,
	/* The remaining faults must not cause any write to a pod. */
	TOO_MANY_OFF, LARGE_PARTITION, SPEAKER_CRASH, SPEAKER_RESTART, PAUSE,
	CRASH_WITHOUT_ICMP, CLOSED_PORTS, BROKEN_PAIR, PACKET_LOSS, FAULTS
};
/* clang-format on */

struct sim_node {
	struct down_reporter *reporter;
	struct cache *cache; /* the speaker's */
	bool no_api, faulty;
	bool marked[PODS];
	unsigned version[PODS];
	usec_t lease_due, sync_due;
	/* the first renewal after all peers had declared the node Down */
	usec_t renewed_while_down;
	bool was_marked; /* during the current fault */
};

struct event {
	usec_t at;
	enum api_kind kind; /* API_NODE stands for the node's Lease. */
	size_t node;
	json_object *object;
};

struct replica {
	struct cache *cache;
	struct readiness state;
	struct kube_store *pods[NODES_MAX];
	usec_t leases[NODES_MAX], delay;
	size_t node, cursor;
};

struct sim {
	unsigned seed;
	struct mesh *mesh;
	size_t n, liar;
	struct sim_node nodes[NODES_MAX];
	struct replica replicas[2];
	struct event *events;
	size_t n_events, cap_events, n_reports;
	enum fault fault;
	usec_t fault_at, slices_due, slice_delay;
};

static size_t marks_by_fault[FAULTS];

static void require(const struct sim *s, bool condition, const char *rule)
{
	if (condition)
		return;
	fprintf(stderr, "seed %u, %zu nodes, %.2f s after fault %d: %s\n", s->seed, s->n,
		(double)(s->mesh->now - s->fault_at) / 1e6, s->fault, rule);
	abort();
}

static size_t pick(struct sim *s, size_t n)
{
	return random_below(&s->mesh->random, (uint32_t)n);
}

static const char *name_of(const struct sim *s, size_t i)
{
	return s->mesh->nodes[i].name;
}

static bool has_api(const struct sim *s, size_t i)
{
	return !s->mesh->nodes[i].off && !s->nodes[i].no_api;
}

static struct api_object *decode(enum api_kind kind, json_object *json)
{
	struct err err;
	struct api_object *object = api_decode(kind, json, &err);

	if (!object)
		abort();
	return object;
}

/* ---- the API server ---- */

static void publish(struct sim *s, enum api_kind kind, size_t node, json_object *object)
{
	ARRAY_GROW(s->events, s->n_events, s->cap_events);
	s->events[s->n_events++] = (struct event){s->mesh->now, kind, node, object};
}

static char *pod_ip(size_t node, size_t pod)
{
	return xasprintf("10.244.%zu.%zu", node, pod);
}

static void pod_write(struct sim *s, size_t i, size_t pod, bool marked)
{
	struct sim_node *n = &s->nodes[i];
	_cleanup_free_ char *ip = pod_ip(i, pod);
	_cleanup_free_ char *version = xasprintf("%u", ++n->version[pod]);

	n->marked[pod] = marked;
	publish(s, API_POD, i,
		json_new("{'metadata':{'namespace':'app', 'name':%s, 'resourceVersion':%s}, "
			 "'spec':{'nodeName':%s}, 'status':{'podIPs':[{'ip':%s}], "
			 "'conditions':[{'type':'Ready', 'status':%s, 'reason'?:%s}]}}",
			 ip, version, name_of(s, i), ip, marked ? "False" : "True",
			 marked ? POD_REASON_NODE_DOWN : ""));
	if (s->slices_due == USEC_NEVER)
		s->slices_due = s->mesh->now + s->slice_delay;
}

static void slices_write(struct sim *s)
{
	for (size_t i = 0; i < s->n * PODS; i++) {
		size_t node = i / PODS, pod = i % PODS;
		_cleanup_free_ char *ip = pod_ip(node, pod);
		_cleanup_free_ char *service =
			pod == POD_ALL ? xstrdup("all")
			: pod == POD_ALONE
				? xasprintf("alone-%zu", node)
				: xasprintf("pair-%zu", (node + (pod == POD_NEXT)) % s->n);

		publish(s, API_ENDPOINTSLICE, node,
			json_new("{'metadata':{'namespace':'app', 'name':%s, 'labels':{"
				 "'kubernetes.io/service-name':%s}}, 'addressType':'IPv4', "
				 "'endpoints':[{'addresses':[%s], 'nodeName':%s, "
				 "'targetRef':{'name':%s}, 'conditions':{'ready':%p}}]}",
				 ip, service, ip, name_of(s, node), ip,
				 json_boolean(!s->nodes[node].marked[pod])));
	}
	s->slices_due = USEC_NEVER;
}

/* Writes node i's ConfigurationState. The admission policy keeps other nodes from doing so. */
static void report_write(struct sim *s, size_t i, const char *report)
{
	_cleanup_free_ char *name = xasprintf(DOWN_REPORT_STATE_PREFIX "%s", name_of(s, i));
	json_object *state =
		json_new("{'metadata':{'namespace':'ns', 'name':%s, 'annotations':{%s?:%s}}}", name,
			 DOWN_REPORT_ANNOTATION, report);

	cache_put(s->nodes[i].cache, decode(API_CONFIGURATIONSTATE, state));
	publish(s, API_CONFIGURATIONSTATE, i, state);
}

/* ---- the nodes ---- */

/* A running kernel replies to a TCP probe, even if a firewall drops all of the mesh's packets. */
static void probes_run(struct sim *s, size_t i)
{
	const struct mesh_node *from = &s->mesh->nodes[i];
	struct ip ip;

	while (down_reporter_next_probe(s->nodes[i].reporter, &ip))
		for (const struct mesh_node *m = s->mesh->nodes; m < s->mesh->nodes + s->n; m++)
			if (ip_eq(&m->addr, &ip) && !m->off && m->partition == from->partition)
				down_reporter_veto(s->nodes[i].reporter, &ip);
}

static void speaker_step(struct sim *s, size_t i)
{
	struct writer_spec spec = down_reporter_writer_spec(s->nodes[i].reporter);
	_cleanup_free_ char *name = xasprintf(DOWN_REPORT_STATE_PREFIX "%s", name_of(s, i));
	struct write_request request = {0};

	down_reporter_update(s->nodes[i].reporter, s->mesh->now, s->mesh->now);
	probes_run(s, i);
	spec.next(spec.user, name, s->mesh->now, &request);
	if (request.verb != WRITER_NONE && has_api(s, i)) {
		_cleanup_(json_putp) json_object *patch = json_tokener_parse(request.body.data);

		s->n_reports++;
		report_write(s, i,
			     kube_json_str(
				     kube_json_get(kube_json_get(patch, "metadata"), "annotations"),
				     DOWN_REPORT_ANNOTATION));
	}
	write_request_fini(&request);
}

static void kubelet_step(struct sim *s, size_t i)
{
	struct sim_node *n = &s->nodes[i];
	usec_t now = s->mesh->now;

	if (now >= n->lease_due) {
		n->lease_due = now + KUBELET_PERIOD;
		publish(s, API_NODE, i, NULL);
		if (n->faulty && now > s->fault_at + SEC && !n->renewed_while_down)
			n->renewed_while_down = now;
	}
	if (now < n->sync_due)
		return;
	n->sync_due = now + KUBELET_PERIOD;
	for (size_t pod = 0; pod < PODS; pod++)
		if (n->marked[pod])
			pod_write(s, i, pod, false);
}

static void speaker_restart(struct sim *s, size_t i)
{
	mesh_restart(s->mesh, i);
	down_reporter_free(s->nodes[i].reporter);
	s->nodes[i].reporter =
		down_reporter_new(s->mesh->nodes[i].health, s->nodes[i].cache, "ns", MESH_TIMEOUT);
}

/* ---- the operator ---- */

static void mark(struct sim *s, const struct pod *pod)
{
	struct ip ip;
	size_t n_marked = 0;

	require(s, ip_parse(pod->obj.meta.name, &ip), "the pod exists");
	size_t i = ip.b[2], which = ip.b[3];
	struct sim_node *n = &s->nodes[i];

	if (strtoul(pod->obj.meta.resource_version, NULL, 10) != n->version[which])
		return;
	pod_write(s, i, which, true);
	n->was_marked = true;
	marks_by_fault[s->fault]++;
	require(s, n->faulty && s->fault < TOO_MANY_OFF, "only a few unreachable nodes are marked");
	require(s, !n->renewed_while_down || s->mesh->now < n->renewed_while_down + 200 * MS,
		"a node that has renewed its Lease is left alone");
	for (size_t k = 0; k < s->n; k++) {
		const struct sim_node *a = &s->nodes[k], *b = &s->nodes[(k + 1) % s->n];

		require(s,
			!a->marked[POD_ALONE] && !(a->marked[POD_NEXT] && b->marked[POD_PREVIOUS]),
			"every Service keeps a ready pod");
		n_marked += a->was_marked;
	}
	require(s, n_marked <= down_nodes_max(s->n), "the number of marked nodes is limited");
}

static void replica_receive(const struct sim *s, struct replica *r, const struct event *e)
{
	if (e->kind == API_NODE) {
		r->leases[e->node] = e->at;
		return;
	}
	struct api_object *object = decode(e->kind, e->object);

	if (e->kind != API_POD) {
		cache_put(r->cache, object);
		return;
	}
	struct down_node *node = table_find(&r->state.nodes, name_of(s, e->node));
	void *before = kube_store_put(r->pods[e->node], 0, object->meta.name, object, 0);

	if (node)
		down_node_pod_changed(node, before, (struct pod *)object);
	api_object_free(before);
}

static void replica_step(struct sim *s, struct replica *r)
{
	_cleanup_(table_fini) struct table selected = {0};
	size_t start = r->cursor;

	while (r->cursor < s->n_events && s->events[r->cursor].at + r->delay <= s->mesh->now)
		replica_receive(s, r, &s->events[r->cursor++]);
	if (r->cursor == start)
		return;
	r->state.has_policy = true;
	readiness_count_reports(&r->state);
	for (size_t i = 0; i < s->n; i++) {
		struct down_node *node = table_find(&r->state.nodes, name_of(s, i));

		if (!node)
			continue;
		node->pods = r->pods[i];
		node->lease_renewed = r->leases[i];
		if (down_node_has_recovered(node))
			table_del(&r->state.nodes, name_of(s, i));
	}
	readiness_select_pods(&r->state, &selected);
	table_for_each (&selected, e)
		mark(s, e->value);
}

static void run(struct sim *s, usec_t duration)
{
	for (usec_t end = s->mesh->now + duration; s->mesh->now < end;) {
		mesh_run(s->mesh, STEP);
		for (size_t i = 0; i < s->n; i++) {
			const struct mesh_node *m = &s->mesh->nodes[i];

			if (!m->off && !m->stalled && i != s->liar)
				speaker_step(s, i);
			if (has_api(s, i))
				kubelet_step(s, i);
		}
		if (s->slices_due <= s->mesh->now)
			slices_write(s);
		for (struct replica *r = s->replicas; r < s->replicas + 2; r++)
			if (has_api(s, r->node))
				replica_step(s, r);
	}
}

/* ---- faults ---- */

static void inject(struct sim *s, size_t i)
{
	struct mesh_node *m = &s->mesh->nodes[i];
	enum fault f = s->fault;

	s->nodes[i].faulty = true;
	s->nodes[i].no_api = f == ISOLATION || (f == LARGE_PARTITION && pick(s, 2));
	if (f == SHUTDOWN) {
		health_set_status(m->health,
				  (struct node_status){PHASE_SHUTDOWN, 0, FLAG_NODE_STOPPING},
				  s->mesh->now);
		mesh_run(s->mesh, 100 * MS);
	}
	m->off = f == SHUTDOWN || f == POWER_LOSS || f == TOO_MANY_OFF || f == PAUSE;
	m->partition = f == ISOLATION || f == ISOLATION_WITH_API || f == LARGE_PARTITION;
	m->udp_closed = m->gossip_closed = m->no_ethernet = f == CLOSED_PORTS;
	m->stalled = f == SPEAKER_CRASH || f == CRASH_WITHOUT_ICMP;
	m->no_ip = f == CRASH_WITHOUT_ICMP;
	m->cut_from = f == BROKEN_PAIR ? &s->mesh->nodes[(i + 1) % s->n] : NULL;
	s->mesh->loss_percent = f == PACKET_LOSS ? 10 : 0;
	if (f ==
	    SPEAKER_RESTART) { /* With ICMP blocked, the node is silent until the next start. */
		health_set_status(m->health, (struct node_status){PHASE_NOT_READY}, s->mesh->now);
		run(s, 100 * MS);
		m->stalled = m->no_ip = true;
	}
}

static void heal(struct sim *s)
{
	s->mesh->loss_percent = 0;
	for (size_t i = 0; i < s->n; i++) {
		struct mesh_node *m = &s->mesh->nodes[i];

		m->udp_closed = m->gossip_closed = m->no_ethernet = m->no_ip = false;
		m->partition = 0;
		m->cut_from = NULL;
		s->nodes[i].no_api = false;
		if (s->fault == PAUSE)
			m->off = false;
		if (m->off || m->stalled)
			speaker_restart(s, i);
	}
	run(s, 2 * SEC);
	for (struct sim_node *n = s->nodes; n < s->nodes + s->n; n++) {
		n->faulty = n->was_marked = false;
		n->renewed_while_down = 0;
	}
}

static void episode(struct sim *s)
{
	size_t first = pick(s, s->n), limit = down_nodes_max(s->n), count = 1;

	s->fault = (enum fault)pick(s, FAULTS);
	if (s->fault == LARGE_PARTITION && s->n < 2 * (limit + 1))
		s->fault = TOO_MANY_OFF; /* One side would be small enough to count as isolated. */
	s->fault_at = s->mesh->now;
	s->n_reports = 0;
	if (s->fault == TOO_MANY_OFF || s->fault == LARGE_PARTITION)
		count = limit + 1 + (s->n > 2 * limit + 1 ? pick(s, s->n - 2 * limit - 1) : 0);
	else if (s->fault <= ISOLATION)
		count += pick(s, limit);
	for (size_t k = 0; k < count; k++)
		inject(s, (first + k) % s->n);
	if (s->fault == PAUSE) {
		run(s, 5 * SEC);
		heal(s);
		return;
	}
	run(s, REACTION_MAX + (s->fault == SHUTDOWN ? 0 : PAUSE_GRACE));
	bool has_operator = has_api(s, s->replicas[0].node) || has_api(s, s->replicas[1].node);

	if (s->fault <= ISOLATION && s->n > 2 && has_operator) {
		require(s, s->nodes[first].marked[POD_ALL],
			"a dead node's pods are marked in time");
		require(s, s->n_reports <= count * DOWN_REPORTERS_MAX, "the API load is bounded");
	}
	run(s, (usec_t)pick(s, s->fault == ISOLATION_WITH_API ? 25 : 4) * SEC);
	heal(s);
}

/* ---- setup ---- */

static void free_pod(void *pod)
{
	api_object_free(pod);
}

static struct cache *cache_with_speakers(const struct sim *s)
{
	static const struct cache_subscription kinds[] = {
		{API_POD}, {API_CONFIGURATIONSTATE}, {API_ENDPOINTSLICE}};
	struct cache *cache = cache_new(&(struct cache_spec){kinds, ARRAY_SIZE(kinds)});
	char ip[IP_STR_MAX];

	cache_set_listed(cache, API_POD);
	cache_set_listed(cache, API_CONFIGURATIONSTATE);
	cache_set_listed(cache, API_ENDPOINTSLICE);
	for (size_t i = 0; i < s->n; i++) {
		_cleanup_(json_putp) json_object *pod = json_new(
			"{'metadata':{'namespace':'ns', 'name':%s}, "
			"'spec':{'nodeName':%s}, 'status':{'podIPs':[{'ip':%s}]}}",
			name_of(s, i), name_of(s, i), ip_format(&s->mesh->nodes[i].addr, ip));

		cache_put(cache, decode(API_POD, pod));
	}
	return cache;
}

/* A compromised speaker reports all nodes, with a time that no Lease renewal reaches. */
static void lie(struct sim *s)
{
	_cleanup_(json_putp) json_object *report = json_new("{}");

	s->liar = pick(s, s->n);
	for (size_t i = 0; i < s->n; i++)
		json_set(report, "{%s:'2100-01-01T00:00:00Z'}", name_of(s, i));
	report_write(s, s->liar, json_object_to_json_string(report));
}

static void sim_init(struct sim *s, unsigned seed)
{
	static const size_t sizes[] = {3, 4, 5, 2, 3, 8, NODES_MAX};
	size_t n = sizes[seed % ARRAY_SIZE(sizes)];

	*s = (struct sim){seed, mesh_new(n, n, 4), n, NOBODY};
	s->mesh->seed = seed;
	s->slice_delay = pick(s, 3) ? 20 * MS : 8 * SEC;
	for (size_t i = 0; i < n; i++) {
		s->nodes[i].cache = cache_with_speakers(s);
		s->nodes[i].sync_due = s->mesh->now + (usec_t)pick(s, 10) * SEC;
		speaker_restart(s, i);
		report_write(s, i, "");
		for (size_t pod = 0; pod < PODS; pod++)
			pod_write(s, i, pod, false);
		mesh_run(s->mesh, (usec_t)pick(s, 200) * MS); /* staggers the heartbeats */
	}
	for (size_t k = 0; k < 2; k++) {
		struct replica *r = &s->replicas[k];

		r->state.cache = r->cache = cache_with_speakers(s);
		r->node = k;
		r->delay = (usec_t)pick(s, 100) * MS;
		for (size_t i = 0; i < n; i++)
			r->pods[i] = kube_store_new(free_pod);
	}
	if (pick(s, 2))
		lie(s);
}

static void sim_fini(struct sim *s)
{
	for (size_t i = 0; i < s->n; i++) {
		down_reporter_free(s->nodes[i].reporter);
		cache_free(s->nodes[i].cache);
		kube_store_free(s->replicas[0].pods[i]);
		kube_store_free(s->replicas[1].pods[i]);
	}
	for (size_t k = 0; k < 2; k++) {
		table_fini(&s->replicas[k].state.nodes);
		cache_free(s->replicas[k].cache);
	}
	for (size_t i = 0; i < s->n_events; i++)
		json_object_put(s->events[i].object);
	free(s->events);
	mesh_free(s->mesh);
}

int main(int argc, char **argv)
{
	unsigned first = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
	unsigned count = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 28;
	struct sim s;

	for (unsigned seed = first; seed < first + count; seed++) {
		sim_init(&s, seed);
		run(&s, 2 * SEC);
		for (int i = 0; i < 6; i++)
			episode(&s);
		s.n_reports = 0;
		run(&s, KUBELET_PERIOD + s.slice_delay + SEC);
		require(&s, s.n_reports == 0, "idle speakers write nothing");
		require(&s, table_count(&s.replicas[0].state.nodes) == 0, "all nodes recover");
		sim_fini(&s);
	}
	for (size_t f = 0; f < TOO_MANY_OFF; f++)
		printf("fault %zu: %zu pods marked\n", f, marks_by_fault[f]);
	return 0;
}
