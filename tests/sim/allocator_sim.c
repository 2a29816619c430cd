/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Property test of IP allocation. Random operations create, update and delete Services, edit their
 * status, restore them from a backup, change pools and node IPs, decline or settle IPs, and restart
 * the operator. After each operation the system must converge and satisfy check_all(). In
 * particular, a Service changes a settled IP only because that Service or a pool was edited.
 *
 * Usage: allocator_sim [--steps N] [--seed N]
 *
 * The default is 8 seeds of 1,000 steps, or 4 seeds of 250,000 steps if METALLB_SOAK is set. Runs
 * are deterministic; a failure prints the seed and the step.
 */
#include <inttypes.h>
#include <json-c/json.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner.h"
#include "tests/unit/operator/ipam/allocator_check.h"

#define N_SLOTS        24u
#define N_POOLS        5u
#define GATEWAY        1u
#define SETTLE_MAX     2000u
#define SEEDS_PER_RUN  8u
#define STEPS_PER_SEED 1000u
#define SOAK_SEEDS     4u
#define SOAK_STEPS     250000u

#define TEXT_MAX 1024u /* bytes of a condition message */

/* A status condition; absent if `message` is empty. */
struct condition {
	bool status;
	const char *reason;
	char message[TEXT_MAX];
	usec_t changed;
};

/* A Service as stored in the API server. */
struct slot {
	bool exists, local, v6_first, load_balancer;
	unsigned ns, sharing, port, label, families; /* families: 1 = IPv4, 2 = IPv6, 3 = both */
	enum alloc_policy policy;
	/* The requested IPs and pool; "" if not requested. */
	char request[2 * IP_STR_MAX], pool[8];
	struct alloc_ips ips;
	char from[24]; /* The annotation that names the pool from which the IPs were allocated. */
	char last_ips[2 * IP_STR_MAX]; /* ANNOTATION_LAST_IPS */
	struct condition allocated, history, provisional, declined;
	char shareable[128]; /* the message of ASSIGNER_SHAREABLE */
	usec_t expires;      /* when the operator reconciles the Service again; 0 = never */
	bool foreign; /* The operator kept IPs that another controller wrote, but serves none. */
	/* The IPs that the Service has had, and those that it has claimed to have had. */
	uint16_t owned[FAM_COUNT][N_POOLS], claimed[FAM_COUNT][N_POOLS];
};

struct sim {
	struct slot slots[N_SLOTS];
	struct assigner *services;
	struct config *config;
	struct ip node_ips[3]; /* The IP at index GATEWAY is the nodes' gateway. */
	size_t n_node_ips;
	struct alloc_ips declined, usable; /* in the speakers' reports */
	uint64_t random, seed, step;
	usec_t wall;
	const char *op;
	bool modified[N_SLOTS]; /* Whether the current step modified each Service. */
	bool pools_changed;
};

static const char *const namespaces[] = {"a", "b", "c"};
static const char *const sharing_keys[] = {"", "", "", "k", "l"};
static const char *const label_values[] = {"x", "y"};

static unsigned rand_below(struct sim *w, unsigned n)
{
	uint64_t z = (w->random += 0x9e3779b97f4a7c15u);

	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
	z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
	return (unsigned)((z ^ (z >> 31)) % n);
}

[[noreturn]] static void fail(const struct sim *w, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	fprintf(stderr, "seed %" PRIu64 " step %" PRIu64 " (%s): ", w->seed, w->step, w->op);
	vfprintf(stderr, fmt, ap);
	fputc('\n', stderr);
	va_end(ap);
	abort();
}

/* Sets of IPs are bitmaps, indexed by family and pool. */
static uint16_t *set_word(uint16_t set[FAM_COUNT][N_POOLS], const struct ip *ip)
{
	return &set[fam_of(ip)][ip->b[ip->family == IP_V4 ? 2 : 7]];
}

static uint16_t set_bit(const struct ip *ip)
{
	return (uint16_t)(1u << ip->b[ip->family == IP_V4 ? 3 : 15] % 16);
}

static void set_add(uint16_t set[FAM_COUNT][N_POOLS], const struct alloc_ips *ips)
{
	for (size_t i = 0; i < ips->n; i++)
		*set_word(set, &ips->ip[i]) |= set_bit(&ips->ip[i]);
}

static bool set_has(uint16_t set[FAM_COUNT][N_POOLS], const struct ip *ip)
{
	return *set_word(set, ip) & set_bit(ip);
}

/* ---- converting a struct slot to a Service ---- */

static const char *slot_name(unsigned i, char buf[8])
{
	snprintf(buf, 8, "s%u", i);
	return buf;
}

static struct strs one_or_two(struct arena *a, const char *first, const char *second)
{
	const char **items = arena_calloc(a, 2, sizeof(*items));
	size_t n = 0;

	if (first)
		items[n++] = first;
	if (second)
		items[n++] = second;
	return (struct strs){items, n};
}

static struct api_condition build_condition(const char *type, const struct condition *c)
{
	return (struct api_condition){
		type, c->status ? "True" : "False", c->reason, c->message, 0, c->changed};
}

static void build_status(const struct slot *s, struct service *svc, struct arena *a)
{
	const char **ips = arena_calloc(a, ALLOC_IPS_MAX, sizeof(*ips));
	const char **hosts = arena_calloc(a, ALLOC_IPS_MAX, sizeof(*hosts));
	struct api_condition *c = arena_calloc(a, 5, sizeof(*c));

	for (size_t i = 0; i < s->ips.n; i++) {
		ips[i] = ip_format(&s->ips.ip[i], arena_alloc(a, IP_STR_MAX));
		hosts[i] = "";
	}
	svc->ingress = (struct strs){ips, s->ips.n};
	svc->ingress_hostnames = (struct strs){hosts, s->ips.n};
	if (s->allocated.message[0])
		c[svc->n_conditions++] =
			build_condition(SERVICE_CONDITION_ALLOCATED, &s->allocated);
	if (s->history.message[0])
		c[svc->n_conditions++] = build_condition(ASSIGNER_HISTORY, &s->history);
	if (s->provisional.message[0])
		c[svc->n_conditions++] =
			build_condition(SERVICE_CONDITION_PROVISIONAL, &s->provisional);
	if (s->declined.message[0])
		c[svc->n_conditions++] = build_condition(SERVICE_CONDITION_DECLINED, &s->declined);
	if (s->shareable[0])
		c[svc->n_conditions++] =
			(struct api_condition){ASSIGNER_SHAREABLE, "True", "", s->shareable};
	svc->conditions = c;
}

static struct service *build_service(const struct sim *w, unsigned i, struct arena *a)
{
	static const struct service_port ports[] = {
		{"p", SVC_TCP, 80}, {"p", SVC_TCP, 81}, {"p", SVC_UDP, 80}};
	static const char *const policies[] = {"SingleStack", "PreferDualStack",
					       "RequireDualStack"};
	const struct slot *s = &w->slots[i];
	struct service *svc = arena_calloc(a, 1, sizeof(*svc));
	struct kv *annotations = arena_calloc(a, 5, sizeof(*annotations));
	struct kv *labels = arena_calloc(a, 1, sizeof(*labels));
	size_t n = 0;

	if (s->pool[0])
		annotations[n++] = (struct kv){ANNOTATION_POOL, s->pool};
	if (sharing_keys[s->sharing][0])
		annotations[n++] = (struct kv){ANNOTATION_SHARING, sharing_keys[s->sharing]};
	if (s->from[0])
		annotations[n++] = (struct kv){ANNOTATION_FROM_POOL, s->from};
	if (s->last_ips[0])
		annotations[n++] = (struct kv){ANNOTATION_LAST_IPS, s->last_ips};
	if (s->request[0])
		annotations[n++] = (struct kv){ANNOTATION_IPS, s->request};
	labels[0] = (struct kv){"l", label_values[s->label]};
	svc->obj.meta = (struct meta){
		.name = slot_name(i, arena_alloc(a, 8)),
		.namespace = namespaces[s->ns],
		.uid = "u",
		.resource_version = "1",
		.labels = {labels, 1},
		.annotations = {annotations, n},
	};
	svc->type = s->load_balancer ? "LoadBalancer" : "ClusterIP";
	svc->load_balancer_ip = "";
	svc->cluster_ips = one_or_two(a, s->families & 1 ? "10.96.0.1" : NULL,
				      s->families & 2 ? "fd00:96::1" : NULL);
	svc->cluster_ip = svc->cluster_ips.items[0];
	svc->ip_families = one_or_two(a, s->v6_first ? "IPv6" : "IPv4", NULL);
	svc->ip_family_policy = policies[s->policy];
	svc->external_traffic_policy = s->local ? "Local" : "Cluster";
	svc->selector = (struct labels){labels, 1};
	svc->ports = &ports[s->port];
	svc->n_ports = 1;
	build_status(s, svc, a);
	return svc;
}

/* ---- convergence ---- */

static bool ips_equal(const struct alloc_ips *a, const struct alloc_ips *b)
{
	return a->n == b->n && memcmp(a->ip, b->ip, a->n * sizeof(a->ip[0])) == 0;
}

static void apply_condition(struct condition *c, const struct assigner_condition *r, usec_t wall)
{
	if (r->since || c->status != r->status)
		c->changed = r->since ? r->since : wall;
	c->status = r->status;
	c->reason = assigner_reason_text(r->reason);
	snprintf(c->message, sizeof(c->message), "%s", r->wanted ? r->message : "");
}

static void apply_note(struct condition *c, const char *message, usec_t wall)
{
	if (strcmp(c->message, message ?: "") != 0)
		*c = (struct condition){true, "", "", wall};
	snprintf(c->message, sizeof(c->message), "%s", message ?: "");
}

/* Applies an allocation result to the stored Service. */
static void apply(struct slot *s, const struct assigner_result *r, usec_t wall)
{
	if (r->history &&
	    (strcmp(s->history.message, r->history) != 0 || !ips_equal(&s->ips, &r->ips))) {
		s->history = (struct condition){true, "", "", wall};
		snprintf(s->history.message, sizeof(s->history.message), "%s", r->history);
	}
	if (!r->keep_ips) {
		s->ips = r->ips;
		snprintf(s->from, sizeof(s->from), "%s", r->pool ? r->pool : "");
		snprintf(s->last_ips, sizeof(s->last_ips), "%s", r->last_ips ? r->last_ips : "");
	}
	if (!r->keep_condition) {
		apply_condition(&s->allocated, &r->condition, wall);
		snprintf(s->shareable, sizeof(s->shareable), "%s", r->sharing ? r->sharing : "");
		apply_note(&s->provisional, r->provisional, wall);
		apply_note(&s->declined, r->declined, wall);
	}
}

static void observe(struct sim *w, unsigned i)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();

	assigner_observe(w->services, build_service(w, i, a), w->wall);
}

/*
 * An IP that the Service has never had and does not request is one for automatic allocation. This
 * is checked after every write, because one pool edit can move a Service twice: first to a free IP,
 * and then to a preferred IP that the same edit takes from another Service.
 */
static void check_gained(struct sim *w, unsigned i, const struct alloc_ips *had)
{
	struct slot *s = &w->slots[i];

	for (size_t k = 0; k < s->ips.n && !s->request[0]; k++) {
		const struct ip *ip = &s->ips.ip[k];
		const struct config_pool *p = config_pool_of(w->config, ip);
		/* A second IP family is added from the pool of the first, as in MetalLB. */
		bool added =
			s->ips.n == 2 && p == config_pool_of(w->config, &s->ips.ip[1 - k]) &&
			(s->policy == ALLOC_PREFER_DUAL || set_has(s->owned, &s->ips.ip[1 - k]));

		if (w->n_node_ips > GATEWAY && ip_eq(ip, &w->node_ips[GATEWAY]) &&
		    !alloc_ips_contain(had, ip))
			fail(w, "s%u got the gateway", i);
		if (condition_lists_ip(s->provisional.message, ip) &&
		    condition_lists_ip(s->last_ips, ip))
			fail(w, "the backup of s%u has a provisional IP", i);
		if (set_has(s->owned, ip))
			continue;
		if (!p->auto_assign && !s->pool[0] && !added)
			fail(w, "s%u got an IP from a pool without autoAssign", i);
	}
	set_add(s->owned, &s->ips);
}

/* Reconciles a Service and stores the result. Returns true if the Service changed. */
static bool reconcile_slot(struct sim *w, unsigned i)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct service *svc = build_service(w, i, a);
	struct slot *s = &w->slots[i];
	struct assigner_result r;

	assigner_reconcile(w->services, svc, w->wall, &r);
	bool changed = assigner_patch(svc, &r, true, w->wall, NULL);

	s->expires = r.expires;
	s->foreign = r.keep_ips && !r.condition.status;
	if (changed) {
		struct alloc_ips had = s->ips;

		apply(s, &r, w->wall);
		check_gained(w, i, &had);
		observe(w, i);
	}
	assigner_result_fini(&r);
	return changed;
}

/* Passes on the nodes' IPs, the reports and the declined IPs, and marks the affected Services. */
static void apply_network(struct sim *w, bool dirty[N_SLOTS])
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct network_ips network = {}, usable = {};
	const struct service *services[N_SLOTS] = {};

	for (size_t i = 0; i < w->n_node_ips; i++)
		network_ips_add(&network, &w->node_ips[i],
				i == GATEWAY ? NETWORK_GATEWAY : NETWORK_NODE,
				i == GATEWAY ? NULL : "n");
	for (size_t i = 0; i < w->declined.n; i++)
		network_ips_add(&network, &w->declined.ip[i], NETWORK_HOST, NULL);
	for (size_t i = 0; i < w->usable.n; i++)
		network_ips_add(&usable, &w->usable.ip[i], NETWORK_HOST, NULL);
	for (unsigned i = 0; i < N_SLOTS; i++)
		if (w->slots[i].exists)
			network_ips_add_declined(&network, services[i] = build_service(w, i, a));
	assigner_set_usable(w->services, &usable);
	assigner_set_network(w->services, &network);
	assigner_expect_reports(w->services, true);
	for (unsigned i = 0; i < N_SLOTS; i++)
		dirty[i] |= assigner_has_news(w->services, services[i]);
}

static void settle(struct sim *w, bool dirty[N_SLOTS])
{
	bool wrote = true;

	for (unsigned round = 0; round < SETTLE_MAX; round++) {
		bool any = false;

		if (wrote)
			apply_network(w, dirty);
		wrote = false;
		for (size_t held = ALLOC_IPS_MAX + 1; held-- > 0;)
			for (unsigned i = 0; i < N_SLOTS; i++) {
				if (!dirty[i] || w->slots[i].ips.n != held)
					continue;
				any = true;
				dirty[i] = w->slots[i].exists && reconcile_slot(w, i);
				wrote |= dirty[i];
			}
		if (any)
			continue;
		if (!assigner_take_recheck(w->services))
			return;
		size_t pos = 0;

		for (const char *key; (key = assigner_next_pending(w->services, &pos)) != NULL;)
			dirty[atoi(strchr(key, '/') + 2)] = true;
	}
	fail(w, "does not converge");
}

static void settle_one(struct sim *w, unsigned i)
{
	bool dirty[N_SLOTS] = {false};

	dirty[i] = true;
	w->modified[i] = true;
	observe(w, i);
	settle(w, dirty);
}

static void settle_all(struct sim *w)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	const struct service *services[N_SLOTS];
	bool dirty[N_SLOTS];
	size_t n = 0;

	for (unsigned i = 0; i < N_SLOTS; i++)
		if (w->slots[i].exists)
			services[n++] = build_service(w, i, a);
	assigner_resync(w->services, services, n, w->wall);
	memset(dirty, true, sizeof(dirty));
	settle(w, dirty);
}

/* ---- random changes to the cluster ---- */

static void random_address(struct sim *w, bool v6, char out[IP_STR_MAX])
{
	if (v6)
		snprintf(out, IP_STR_MAX, "fd00:0:0:%u::%x", rand_below(w, N_POOLS),
			 rand_below(w, 8));
	else
		snprintf(out, IP_STR_MAX, "10.0.%u.%u", rand_below(w, N_POOLS),
			 250 + rand_below(w, 6));
}

static void random_request(struct sim *w, struct slot *s)
{
	char v4[IP_STR_MAX], v6[IP_STR_MAX];

	s->request[0] = s->pool[0] = '\0';
	random_address(w, false, v4);
	random_address(w, true, v6);
	switch (rand_below(w, 8)) {
	case 0:
		snprintf(s->request, sizeof(s->request), "%s", v4);
		break;
	case 1:
		snprintf(s->request, sizeof(s->request), "%s", v6);
		break;
	case 2:
		snprintf(s->request, sizeof(s->request), "%s,%s", v4, v6);
		break;
	case 3:
		snprintf(s->pool, sizeof(s->pool), "p%u", rand_below(w, N_POOLS + 1));
		break;
	case 4:
		snprintf(s->request, sizeof(s->request), "nonsense");
		break;
	default:
		break;
	}
}

static void random_spec(struct sim *w, struct slot *s)
{
	s->load_balancer = rand_below(w, 12) > 0;
	s->local = rand_below(w, 4) == 0;
	s->v6_first = rand_below(w, 4) == 0;
	s->sharing = rand_below(w, (unsigned)ARRAY_SIZE(sharing_keys));
	s->port = rand_below(w, 3);
	s->label = rand_below(w, 2);
	s->families = 1 + rand_below(w, 3);
	s->policy = (enum alloc_policy)rand_below(w, 3);
	random_request(w, s);
}

static void op_create_or_change(struct sim *w)
{
	unsigned i = rand_below(w, N_SLOTS);
	struct slot *s = &w->slots[i];

	w->op = s->exists ? "change" : "create";
	if (s->exists && rand_below(w, 2)) {
		random_request(w, s);
	} else {
		s->exists = true;
		s->ns = i % 3;
		random_spec(w, s);
	}
	settle_one(w, i);
}

static void release(struct sim *w, unsigned i)
{
	char key[16], name[8];

	snprintf(key, sizeof(key), "%s/%s", namespaces[w->slots[i].ns], slot_name(i, name));
	w->modified[i] = true;
	assigner_release(w->services, key);
}

static void op_delete(struct sim *w)
{
	unsigned i = rand_below(w, N_SLOTS);
	bool dirty[N_SLOTS] = {false};

	w->op = "delete";
	if (!w->slots[i].exists)
		return;
	release(w, i);
	w->slots[i] = (struct slot){0};
	settle(w, dirty);
}

static struct alloc_ips random_ips(struct sim *w)
{
	struct alloc_ips ips = {0};

	for (unsigned f = 0; f < FAM_COUNT; f++) {
		char text[IP_STR_MAX];

		if (rand_below(w, 2) == 0)
			continue;
		random_address(w, f == FAM_V6, text);
		if (!ip_parse(text, &ips.ip[ips.n++]))
			fail(w, "bad address %s", text);
	}
	return ips;
}

static void op_edit_status(struct sim *w)
{
	unsigned i = rand_below(w, N_SLOTS);
	struct slot *s = &w->slots[i];

	w->op = "edit status";
	if (!s->exists)
		return;
	s->ips = random_ips(w);
	set_add(s->owned, &s->ips);
	settle_one(w, i);
}

/* Creates a Service again without its status. Half of the time, the annotation is forged. */
static void op_restore(struct sim *w)
{
	unsigned i = rand_below(w, N_SLOTS);
	struct slot *s = &w->slots[i];
	_cleanup_(buf_fini) struct buf text = {0};

	w->op = "restore";
	if (!s->exists)
		return;
	struct alloc_ips last = rand_below(w, 2) ? s->ips : random_ips(w);

	release(w, i);
	alloc_ips_format(&last, &text);
	snprintf(s->last_ips, sizeof(s->last_ips), "%s", buf_str(&text));
	s->ips.n = 0;
	s->allocated = s->history = s->provisional = s->declined = (struct condition){0};
	s->shareable[0] = '\0';
	memset(s->owned, 0, sizeof(s->owned));
	set_add(s->claimed, &last);
	settle_one(w, i);
}

static struct api_object *random_pool(struct sim *w, unsigned i)
{
	static const char *const allocations[] = {
		"",
		"",
		"",
		",\"serviceAllocation\":{\"priority\":2,\"namespaces\":[\"a\"]}",
		",\"serviceAllocation\":{\"priority\":1,\"serviceSelectors\":[{\"matchLabels\":{"
		"\"l\":\"x\"}}]}",
		",\"serviceAllocation\":{\"namespaces\":[\"b\",\"c\"],\"serviceSelectors\":[{"
		"\"matchLabels\":{\"l\":\"y\"}}]}",
	};
	_cleanup_(buf_fini) struct buf text = {0};
	unsigned first = rand_below(w, 4), kind = rand_below(w, 4);
	struct err err;

	buf_printf(&text, "{\"metadata\":{\"name\":\"p%u\",\"namespace\":\"m\"},\"spec\":{", i);
	buf_add_str(&text, "\"addresses\":[");
	if (kind != 0)
		buf_printf(&text, "\"10.0.%u.%u-10.0.%u.%u\"", i, 250 + first, i,
			   250 + first + rand_below(w, 6 - first));
	if (kind != 1)
		buf_printf(&text, "%s\"fd00:0:0:%u::%x-fd00:0:0:%u::%x\"", kind ? "," : "", i,
			   first, i, first + rand_below(w, 6));
	buf_printf(&text, "],\"autoAssign\":%s,\"avoidBuggyIPs\":%s",
		   rand_below(w, 6) ? "true" : "false", rand_below(w, 3) ? "false" : "true");
	if (rand_below(w, 3) == 0)
		buf_printf(
			&text,
			",\"avoidAddresses\":[\"10.0.%u.251-10.0.%u.252\",\"fd00:0:0:%u::2/128\"]",
			i, i, i);
	buf_printf(&text, "%s}}", allocations[rand_below(w, (unsigned)ARRAY_SIZE(allocations))]);

	json_object *json = json_tokener_parse(buf_str(&text));
	struct api_object *obj = api_decode(API_IPADDRESSPOOL, json, &err);

	json_object_put(json);
	if (!obj)
		fail(w, "pool %s: %s", buf_str(&text), err.msg);
	return obj;
}

static void op_pools(struct sim *w)
{
	const struct ipaddresspool *pools[N_POOLS];
	struct objects objs = {.pools = pools, .bgp_extras = ""};
	struct config_options opt = {.backend = BACKEND_NATIVE};
	struct config *old = w->config;
	struct config_report *report;

	w->op = "pools";
	w->pools_changed = true;
	for (unsigned i = 0; i < N_POOLS; i++)
		if (rand_below(w, 5) > 0)
			pools[objs.n_pools++] = (const struct ipaddresspool *)random_pool(w, i);
	config_build(&objs, &opt, &w->config, &report);
	if (report->n_errors > 0)
		fail(w, "%s: %s", report->findings[0].field, report->findings[0].message);
	config_report_free(report);
	for (size_t i = 0; i < objs.n_pools; i++)
		api_object_free((struct api_object *)(uintptr_t)&pools[i]->obj);
	assigner_set_config(w->services, w->config);
	config_free(old);
	settle_all(w);
}

static void op_nodes(struct sim *w)
{
	bool dirty[N_SLOTS] = {false};

	w->op = "nodes";
	for (size_t i = 0; i < ARRAY_SIZE(w->node_ips); i++) {
		char text[IP_STR_MAX];

		random_address(w, rand_below(w, 2), text);
		if (!ip_parse(text, &w->node_ips[i]))
			fail(w, "bad address %s", text);
	}
	w->n_node_ips = rand_below(w, ARRAY_SIZE(w->node_ips) + 1);
	settle(w, dirty);
}

/* The speakers decline the IPs of one Service, and find those of another, or any, usable. */
static void op_report(struct sim *w)
{
	bool dirty[N_SLOTS] = {false};

	w->op = "report";
	w->declined = w->slots[rand_below(w, N_SLOTS)].ips;
	w->usable = rand_below(w, 2) ? w->slots[rand_below(w, N_SLOTS)].ips : random_ips(w);
	settle(w, dirty);
}

/*
 * Simulates an operator restart, which rebuilds the allocator's state from Service statuses. No
 * allocation may change.
 */
static void op_restart(struct sim *w)
{
	w->op = "restart";
	assigner_free(w->services);
	w->services = assigner_new("");
	assigner_set_config(w->services, w->config);
	settle_all(w);
}

/* ---- invariants ---- */

static bool may_share(const struct slot *a, const struct slot *b)
{
	/*
	 * To share an IP, Services with externalTrafficPolicy Local need identical selectors.
	 * `label` also serves as the selector.
	 */
	bool backends = a->local == b->local && (!a->local || a->label == b->label);

	return sharing_keys[a->sharing][0] &&
	       strcmp(sharing_keys[a->sharing], sharing_keys[b->sharing]) == 0 && backends &&
	       a->port != b->port;
}

static bool has_address(const struct slot *s, const struct ip *ip)
{
	for (size_t i = 0; i < s->ips.n; i++)
		if (ip_eq(&s->ips.ip[i], ip))
			return true;
	return false;
}

static void check_unique(const struct sim *w, unsigned i)
{
	for (unsigned j = 0; j < N_SLOTS; j++)
		for (size_t k = 0; k < w->slots[i].ips.n && j != i; k++)
			if (has_address(&w->slots[j], &w->slots[i].ips.ip[k]) &&
			    !w->slots[j].foreign && !may_share(&w->slots[i], &w->slots[j]))
				fail(w, "s%u and s%u have the same address", i, j);
}

static bool pool_serves(const struct config_pool *p, const struct slot *s)
{
	bool ns = p->namespaces.n == 0;
	struct kv label = {"l", label_values[s->label]};
	struct labels labels = {&label, 1};

	for (size_t i = 0; i < p->namespaces.n; i++)
		ns |= strcmp(p->namespaces.items[i], namespaces[s->ns]) == 0;
	return ns &&
	       (p->service_selectors.n == 0 || selectors_match_any(&p->service_selectors, &labels));
}

static bool ip_is_allowed(const struct sim *w, const struct slot *s, const struct ip *ip)
{
	const struct config_pool *p = config_pool_of(w->config, ip);

	return p && pool_serves(p, s) && !(p->avoid_buggy_ips && config_ip_is_buggy(ip)) &&
	       (!s->pool[0] || strcmp(s->pool, p->name) == 0);
}

/* Returns whether the current pools allow all of the Service's IPs. */
static bool may_keep(const struct sim *w, const struct slot *s)
{
	for (size_t i = 0; i < s->ips.n; i++)
		if (!ip_is_allowed(w, s, &s->ips.ip[i]))
			return false;
	return true;
}

/* The IPs in use are those in statuses, and at most the IPs in histories besides. */
static void check_counters(const struct sim *w)
{
	const struct allocator *a = assigner_allocator(w->services);
	uint16_t counted[FAM_COUNT][N_POOLS] = {0};
	size_t in_use = 0, in_statuses = 0, in_histories = 0;

	if (!allocator_is_consistent(a))
		fail(w, "the allocator's indexes are inconsistent");
	for (size_t i = 0; i < allocator_n_pools(a); i++) {
		struct alloc_counters c;

		allocator_counters(a, i, &c);
		in_use += (size_t)(c.in_use[FAM_V4] + c.in_use[FAM_V6]);
	}
	for (const struct slot *s = w->slots; s < w->slots + N_SLOTS; s++) {
		struct ip_history h;

		for (size_t k = 0; k < s->ips.n; k++)
			in_statuses += allocator_pool_of(a, &s->ips.ip[k]) &&
				       !set_has(counted, &s->ips.ip[k]);
		set_add(counted, &s->ips);
		(void)ip_history_parse(s->history.message, &h);
		for (size_t k = 0; k < h.n; k++)
			in_histories += ip_tenure_is_known(h.tenures[k]) ? h.entries[k].n : 0;
	}
	if (in_use < in_statuses || in_use > in_statuses + in_histories)
		fail(w, "%zu IPs in use, %zu in statuses, %zu in histories", in_use, in_statuses,
		     in_histories);
}

/*
 * A Service keeps its IPs unless it or a pool was edited. A pool edit that still allows the IPs can
 * only return the Service to earlier IPs.
 */
static void check_retained(const struct sim *w, unsigned i, struct slot *before)
{
	const struct slot *now = &w->slots[i];
	bool kept = true, returned = false;

	if (w->modified[i] || before->foreign || (w->pools_changed && !may_keep(w, before)))
		return;
	for (size_t k = 0; k < before->ips.n; k++)
		kept &= has_address(now, &before->ips.ip[k]) ||
			condition_lists_ip(before->provisional.message, &before->ips.ip[k]);
	/* One IP suffices, because a PreferDualStack Service then adds the other family. */
	for (size_t k = 0; k < now->ips.n; k++)
		returned |= set_has(before->owned, &now->ips.ip[k]) ||
			    set_has(before->claimed, &now->ips.ip[k]);
	if (!kept && !(w->pools_changed && returned))
		fail(w, "s%u changed without a reason from \"%s\" (history: %s) to \"%s\"", i,
		     before->allocated.message, before->history.message, now->allocated.message);
}

/* Returns whether an IP is in two statuses that another controller wrote. A restart removes one. */
static bool has_foreign_duplicate(const struct slot slots[N_SLOTS])
{
	for (unsigned i = 0; i < N_SLOTS; i++)
		for (unsigned j = 0; j < N_SLOTS; j++)
			for (size_t k = 0; i != j && slots[i].foreign && k < slots[i].ips.n; k++)
				if (slots[j].foreign && has_address(&slots[j], &slots[i].ips.ip[k]))
					return true;
	return false;
}

static void check_all(const struct sim *w, struct slot before[N_SLOTS])
{
	for (unsigned i = 0; i < N_SLOTS; i++) {
		const struct slot *s = &w->slots[i];

		if (!s->exists)
			continue;
		check_retained(w, i, &before[i]);
		if (s->foreign)
			continue;
		check_unique(w, i);
		if (s->ips.n > 0 && (!s->load_balancer || !may_keep(w, s)))
			fail(w, "s%u has an IP that is not allowed", i);
		if (s->load_balancer != (s->allocated.message[0] != '\0') ||
		    s->allocated.status != (s->ips.n > 0))
			fail(w, "s%u has %zu IPs and the condition \"%s\"", i, s->ips.n,
			     s->allocated.message);
	}
	check_counters(w);
	if (strcmp(w->op, "restart") == 0 && !has_foreign_duplicate(before))
		for (unsigned i = 0; i < N_SLOTS; i++)
			if (!ips_equal(&w->slots[i].ips, &before[i].ips))
				fail(w, "a restart changed s%u from \"%s\" (history: %s) to \"%s\"",
				     i, before[i].allocated.message, before[i].history.message,
				     w->slots[i].allocated.message);
}

/* ---- running the simulation ---- */

static void op_wait(struct sim *w)
{
	bool dirty[N_SLOTS];

	w->op = "wait";
	w->wall += (usec_t)rand_below(w, 7200) * USEC_PER_SEC;
	for (unsigned i = 0; i < N_SLOTS; i++)
		dirty[i] = w->slots[i].expires && w->slots[i].expires <= w->wall;
	settle(w, dirty);
}

static void op_random(struct sim *w)
{
	switch (rand_below(w, 24)) {
	case 0:
		op_pools(w);
		break;
	case 1:
		op_nodes(w);
		break;
	case 2:
		op_restart(w);
		break;
	case 3:
	case 4:
		op_edit_status(w);
		break;
	case 5:
	case 6:
		op_restore(w);
		break;
	case 7:
	case 8:
	case 9:
	case 10:
		op_delete(w);
		break;
	case 11:
	case 12:
	case 13:
	case 14:
		op_report(w);
		break;
	default:
		op_create_or_change(w);
	}
}

static void take_step(struct sim *w, void (*op)(struct sim *w))
{
	struct slot before[N_SLOTS];

	memcpy(before, w->slots, sizeof(before));
	memset(w->modified, 0, sizeof(w->modified));
	w->pools_changed = false;
	op(w);
	check_all(w, before);
}

static void run_seed(uint64_t seed, uint64_t steps)
{
	struct sim w = {.seed = seed, .random = seed, .op = "start"};

	w.wall = (usec_t)1700000000 * USEC_PER_SEC;
	w.services = assigner_new("");
	op_pools(&w);
	for (w.step = 1; w.step <= steps; w.step++) {
		take_step(&w, op_wait);
		take_step(&w, op_random);
	}
	assigner_free(w.services);
	config_free(w.config);
}

int main(int argc, char **argv)
{
	uint64_t seed = 1, steps = 0;

	for (int i = 1; i + 1 < argc; i += 2) {
		if (strcmp(argv[i], "--steps") == 0)
			steps = strtoull(argv[i + 1], NULL, 10);
		else if (strcmp(argv[i], "--seed") == 0)
			seed = strtoull(argv[i + 1], NULL, 10);
	}
	if (argc > 1) {
		run_seed(seed, steps ? steps : STEPS_PER_SEED);
		printf("seed %" PRIu64 ": all steps passed\n", seed);
		return 0;
	}
	bool soak = getenv("METALLB_SOAK") != NULL;

	for (seed = 1; seed <= (soak ? SOAK_SEEDS : SEEDS_PER_RUN); seed++)
		run_seed(seed, soak ? SOAK_STEPS : STEPS_PER_SEED);
	return 0;
}
