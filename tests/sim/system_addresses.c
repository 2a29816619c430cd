/* SPDX-License-Identifier: Apache-2.0 */
/*
 * IP allocation while operators crash, stall, hand over and lose the API server, and their writes
 * are delayed or lost. Meanwhile users edit Services and pools and restore etcd. Invariants:
 * 1. No IP is assigned twice.
 * 2. An IP changes only if the Service requests another, the IP leaves the pool, or the Service
 * returns to an IP that it lost. Once the operator has processed all edits of a Service and of the
 * pool, nothing else changes the Service's IP.
 * 3. Soon after the last fault, every Service that can get an IP has one, the pool status is
 * correct, and the speakers announce the assigned IPs.
 * 4. Services that are restored from a backup without status get their IPs back.
 */
#include <stdio.h>
#include <stdlib.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "tests/sim/system.h"

#define SERVICES             8
#define POOL_MAX             9
#define FAULTS               24
#define CONVERGENCE_MAX      (25 * S) /* the Lease duration plus a margin */
#define POOL_PROPAGATION_MAX (5 * S)  /* watch latency plus a delayed write */
#define STALL_MAX            (20 * S) /* of an operator */
#define RELIST_MAX           (10 * S) /* Time allowed for relisting after an etcd restore. */

struct testbed {
	struct sim s;
	unsigned pool_size; /* Number of IPs in the pool, which starts at 192.0.2.1. */
	bool pool_invalid;
	/* When each IP was added to the pool; 0 if the IP is not in the pool. */
	usec_t in_pool[POOL_MAX + 1];
	struct backup backup;
	unsigned backup_pool_size; /* The pool size in `backup`; 0 if there is no backup. */
	usec_t restored;
	unsigned displaced[SERVICES]; /* bit set of the IPs that each Service lost to edits */
	unsigned edited; /* bit set of the Services that an unprocessed edit may still move */
};

static void service_key(unsigned k, char out[16])
{
	snprintf(out, 16, "default/s%u", k);
}

/* Returns the last octet of the Service's assigned IP, or 0 if it has none. */
static unsigned address_of(struct json_object *service)
{
	struct json_object *status =
		kube_json_get(kube_json_get(service, "status"), "loadBalancer");
	struct json_object *ingress = kube_json_get(status, "ingress");
	const char *ip = ingress ? kube_json_str(json_object_array_get_idx(ingress, 0), "ip") : "";

	return *ip ? (unsigned)atoi(strrchr(ip, '.') + 1) : 0;
}

/* Returns the last octet of the IP that the Service requests, or 0 if it requests none. */
static unsigned requested_ip(struct json_object *service)
{
	struct json_object *annotations =
		kube_json_get(kube_json_get(service, "metadata"), "annotations");
	const char *ip = kube_json_str(annotations, ANNOTATION_IPS);

	return *ip ? (unsigned)atoi(strrchr(ip, '.') + 1) : 0;
}

static struct json_object *service_find(const struct sim *s, unsigned k)
{
	char key[16];

	service_key(k, key);
	return api_get(s, API_SERVICE, key);
}

/* ---- invariants ---- */

static bool may_lose(const struct testbed *t, struct json_object *service, unsigned address)
{
	unsigned requested = requested_ip(service);
	usec_t added = t->in_pool[address], sent = added;

	/* An operator that was stalled during the edit receives it only afterward. */
	for (unsigned i = NODES_MAX; i < HOSTS; i++)
		if (t->s.nodes[i].stalled_until > sent &&
		    t->s.nodes[i].stalled_until < added + STALL_MAX)
			sent = t->s.nodes[i].stalled_until;
	return (requested && requested != address) || !added ||
	       t->s.now - sent < POOL_PROPAGATION_MAX;
}

/* Reports whether another Service's status has the IP too, which only an etcd restore can cause. */
static bool is_duplicate(struct sim *s, struct json_object *svc, unsigned address)
{
	for (unsigned k = 0; k < SERVICES; k++)
		if (service_find(s, k) != svc && address_of(service_find(s, k)) == address)
			return true;
	return false;
}

/* The edit of a pending Service still counts: it may get another IP until its own is released. */
static void edits_expire(struct testbed *t)
{
	for (unsigned k = 0; k < SERVICES; k++)
		if (address_of(service_find(&t->s, k)))
			t->edited &= ~(1u << k);
}

static void check_write(struct sim *s, enum api_kind kind, struct json_object *old,
			struct json_object *now)
{
	struct testbed *t = container_of(s, struct testbed, s);
	unsigned before = address_of(old), after = address_of(now);

	if (kind != API_SERVICE || !now || before == after)
		return;
	sim_log(s, "%s has 192.0.2.%u", kube_meta_str(now, "name"), after);
	unsigned index = (unsigned)atoi(kube_meta_str(now, "name") + 1);
	unsigned *displaced = &t->displaced[index];

	if (before && may_lose(t, now, before))
		*displaced |= 1u << before;
	if (t->restored && s->now - t->restored < RELIST_MAX)
		return; /* The operator may not have seen the restore yet. */
	if (before && is_duplicate(s, old, before))
		before = 0; /* One of the two Services must give the IP up. */
	if (before && !(t->edited >> index & 1))
		fail(s, "s%u lost 192.0.2.%u, but neither s%u nor the pool was edited", index,
		     before, index);
	if (before && !may_lose(t, now, before) && !(*displaced >> after & 1))
		fail(s, "%s had 192.0.2.%u and lost it", kube_meta_str(now, "name"), before);
	for (unsigned k = 0; k < SERVICES && after; k++) {
		struct json_object *other = service_find(s, k);

		if (other && other != old && address_of(other) == after)
			fail(s, "%s gets 192.0.2.%u, which s%u has", kube_meta_str(now, "name"),
			     after, k);
	}
}

/* Returns whether the IP is in the pool and unassigned. */
static bool is_free(const struct testbed *t, unsigned address)
{
	for (unsigned k = 0; k < SERVICES; k++)
		if (address_of(service_find(&t->s, k)) == address)
			return false;
	return address <= t->pool_size;
}

/*
 * Returns the index of a pending Service for which an IP is available, or SERVICES if there is
 * none.
 */
static unsigned find_pending_service(const struct testbed *t)
{
	for (unsigned k = 0; k < SERVICES; k++) {
		struct json_object *service = service_find(&t->s, k);
		unsigned requested = requested_ip(service);

		if (!service || address_of(service))
			continue;
		for (unsigned a = requested ? requested : 1;
		     a <= (requested ? requested : t->pool_size); a++)
			if (is_free(t, a))
				return k;
	}
	return SERVICES;
}

static int count_assigned(const struct testbed *t)
{
	int n = 0;

	for (unsigned a = 1; a <= t->pool_size; a++)
		n += !is_free(t, a);
	return n;
}

/* Returns true and fills in *why if the cluster has not converged. */
static bool find_violation(const struct testbed *t, struct buf *why)
{
	struct json_object *pool = api_get(&t->s, API_IPADDRESSPOOL, NS "/pool");
	int reported =
		json_object_get_int(kube_json_get(kube_json_get(pool, "status"), "assignedIPv4"));
	unsigned pending = find_pending_service(t);

	buf_clear(why);
	if (pending < SERVICES)
		buf_printf(why, "s%u has no address", pending);
	else if (reported != count_assigned(t))
		buf_printf(why, "the pool status reports %d assigned IPs, expected %d", reported,
			   count_assigned(t));
	/* Assigned IPs have exactly one owner, and free IPs have none. */
	for (unsigned a = 1; a <= POOL_MAX && t->s.n > 0 && !why->len; a++) {
		unsigned set = vip_owners(&t->s, 0, a - 1);
		bool assigned = a <= t->pool_size && !is_free(t, a);

		if (assigned ? set == 0 || set & (set - 1) : set != 0)
			buf_printf(why, "192.0.2.%u is %s, but its owner set is %#x", a,
				   assigned ? "assigned" : "free", set);
	}
	return why->len > 0;
}

/* ---- user actions ---- */

/*
 * Records a pool edit in the test's expected state. An invalid pool adds no IPs, because its last
 * valid version stays in effect.
 */
static void pool_record(struct testbed *t, unsigned size, bool pool_invalid)
{
	sim_log(&t->s, "the pool has %u addresses%s", size,
		pool_invalid ? " and an invalid entry" : "");
	t->edited = ~0u;
	t->pool_size = size;
	t->pool_invalid = pool_invalid;
	for (unsigned a = 1; a <= POOL_MAX; a++) {
		if (a > size)
			t->in_pool[a] = 0;
		else if (!t->in_pool[a] && !pool_invalid)
			t->in_pool[a] = t->s.now;
	}
}

static void pool_put(struct testbed *t, unsigned size, bool pool_invalid)
{
	pool_record(t, size, pool_invalid);
	if (api_get(&t->s, API_IPADDRESSPOOL, NS "/pool"))
		api_mergef(&t->s, API_IPADDRESSPOOL, NS "/pool",
			   "{'spec':{'addresses':['192.0.2.1-192.0.2.%u'%s]}}", size,
			   pool_invalid ? ",'nonsense'" : "");
	else
		api_putf(&t->s, API_IPADDRESSPOOL,
			 "{'metadata':{'namespace':'" NS "','name':'pool'},'spec':{'addresses':['"
			 "192.0.2.1-192.0.2.%u']}}",
			 size);
}

/* `annotations` is a JSON object. */
static void service_create(struct sim *s, unsigned k, const char *annotations)
{
	sim_log(s, "s%u is created", k);
	api_putf(s, API_SERVICE,
		 "{'metadata':{'namespace':'default','name':'s%u','annotations':%s},'spec':{"
		 "'type':'LoadBalancer','clusterIP':'10.9.0.%u','ports':[{'port':80}]}}",
		 k, annotations, k + 1);
}

static void service_delete(struct sim *s, unsigned k)
{
	char key[16];

	service_key(k, key);
	sim_log(s, "s%u is deleted", k);
	api_del(s, API_SERVICE, key);
}

/* Restores the etcd backup if one exists; otherwise takes a backup. */
static void etcd_fault(struct testbed *t)
{
	struct sim *s = &t->s;

	sim_log(s, "etcd is %s", t->backup_pool_size ? "restored" : "saved");
	if (!t->backup_pool_size) {
		t->backup_pool_size = t->pool_invalid ? 0 : t->pool_size;
		if (t->backup_pool_size)
			api_backup(s, &t->backup);
		return;
	}
	t->restored = s->now;
	api_restore(s, &t->backup, true);
	pool_record(t, t->backup_pool_size, false);
	t->backup_pool_size = 0;
}

static void service_fault(struct testbed *t, unsigned k)
{
	struct sim *s = &t->s;
	char key[16];

	service_key(k, key);
	if (!api_get(s, API_SERVICE, key)) {
		service_create(s, k, "{}");
	} else if (rand_below(s, 2)) {
		service_delete(s, k);
	} else if (rand_below(s, 2)) {
		unsigned requested = 1 + rand_below(s, POOL_MAX);

		t->edited |= 1u << k;
		sim_log(s, "s%u requests 192.0.2.%u", k, requested);
		api_mergef(s, API_SERVICE, key,
			   "{'metadata':{'annotations':{'" ANNOTATION_IPS "':'192.0.2.%u'}}}",
			   requested);
	} else {
		t->edited |= 1u << k;
		sim_log(s, "s%u requests no specific IP", k);
		api_mergef(s, API_SERVICE, key,
			   "{'metadata':{'annotations':{'" ANNOTATION_IPS "':null}}}");
	}
}

/* ---- operator faults ---- */

static void set_api_unreachable(struct sim *s, unsigned i, bool unreachable)
{
	struct host *n = &s->nodes[i];

	if (n->api_unreachable == unreachable)
		return;
	n->api_unreachable = unreachable;
	sim_log(s, "%s: the API server is %s", n->name, unreachable ? "unreachable" : "reachable");
	if (!unreachable)
		api_relist(s, i);
}

static void operator_fault(struct sim *s)
{
	unsigned i = NODES_MAX + rand_below(s, OPERATORS);
	struct host *n = &s->nodes[i];

	/* Inject most faults into the leader. */
	if (!operator_is_leader(s, i) && rand_below(s, 3))
		i = i == NODES_MAX ? NODES_MAX + 1 : NODES_MAX;
	n = &s->nodes[i];
	switch (rand_below(s, 4)) {
	case 0:
		operator_crash(s, i);
		break;
	case 1:
		operator_terminate(s, i);
		break;
	case 2:
		set_api_unreachable(s, i, !n->api_unreachable);
		break;
	case 3:
		process_stall(s, i, STALL_MAX);
	}
}

static void fault(struct testbed *t)
{
	struct sim *s = &t->s;
	unsigned what = rand_below(s, 11);

	if (operators_are_idle(s))
		edits_expire(t);
	if (what < 3)
		operator_fault(s);
	else if (what == 10)
		etcd_fault(t);
	else if (what < 9)
		service_fault(t, rand_below(s, SERVICES));
	else
		pool_put(t, 1 + rand_below(s, POOL_MAX), rand_below(s, 3) == 0);
}

/* ---- running one seed ---- */

static void testbed_start(struct testbed *t)
{
	struct sim *s = &t->s;

	s->secret = (struct gsp_keyring){.n = 1, .keys = {{"0123456789abcdef", 16}}};
	for (unsigned i = 0; i < s->n; i++)
		node_init(s, i, true);
	api_putf(s, API_L2ADVERTISEMENT,
		 "{'metadata':{'namespace':'" NS "','name':'all'},'spec':{}}");
	for (unsigned k = 0; k < SERVICES && s->n > 0; k++)
		api_putf(s, API_ENDPOINTSLICE,
			 "{'metadata':{'namespace':'default','name':'s%u-x','labels':{"
			 "'kubernetes.io/service-name':'s%u'}},'addressType':'IPv4','endpoints':[{"
			 "'addresses':['10.8.0.1'],'nodeName':'node0','conditions':{'ready':true}}]"
			 "}",
			 k, k);
	pool_put(t, 1 + rand_below(s, POOL_MAX), false);
	for (unsigned i = 0; i < s->n; i++)
		node_start(s, i);
	for (unsigned i = NODES_MAX; i < HOSTS; i++)
		operator_start(s, i);
}

/*
 * Runs until the cluster has converged. A state that looks correct does not count while the
 * operator has work left, for example because it is stalled.
 */
static void settle(struct testbed *t, usec_t since)
{
	struct buf why = {0};

	while (find_violation(t, &why) || !operators_are_idle(&t->s)) {
		if (t->s.now - since > CONVERGENCE_MAX)
			fail(&t->s, "%s", why.len ? buf_str(&why) : "the operator is not idle");
		sim_run(&t->s, 100 * MS);
	}
	edits_expire(t);
	buf_fini(&why);
}

/* Deletes the Services one by one, which must not move the others. */
static void delete_services(struct testbed *t)
{
	for (unsigned k = 0; k < SERVICES; k++) {
		if (!service_find(&t->s, k))
			continue;
		service_delete(&t->s, k);
		sim_run(&t->s, rand_between(&t->s, 0, S));
	}
}

/*
 * Deletes all Services, and creates those that had an IP again in name order, with their
 * annotations but without status. Meanwhile, the leader may change and the pool may be missing.
 */
static void check_restore_without_status(struct testbed *t)
{
	struct sim *s = &t->s;
	struct json_object *saved[SERVICES];
	unsigned pool_size = t->pool_size;

	for (unsigned k = 0; k < SERVICES; k++)
		saved[k] = json_object_get(service_find(s, k));
	delete_services(t);
	if (rand_below(s, 2)) {
		pool_record(t, 0, false);
		api_del(s, API_IPADDRESSPOOL, NS "/pool");
	}
	operator_terminate(s, NODES_MAX + rand_below(s, OPERATORS));
	for (unsigned k = 0; k < SERVICES; k++) {
		if (!address_of(saved[k]))
			continue;
		sim_run(s, rand_between(s, 0, S));
		service_create(s, k,
			       json_object_to_json_string(kube_json_get(
				       kube_json_get(saved[k], "metadata"), "annotations")));
	}
	pool_put(t, pool_size, false);
	settle(t, s->now);
	for (unsigned k = 0; k < SERVICES; k++) {
		if (address_of(service_find(s, k)) != address_of(saved[k]))
			fail(s, "s%u had 192.0.2.%u in the backup", k, address_of(saved[k]));
		json_object_put(saved[k]);
	}
}

static void end(struct testbed *t)
{
	struct sim *s = &t->s;
	struct buf why = {0};
	usec_t since = s->now;

	for (unsigned i = NODES_MAX; i < HOSTS; i++) {
		set_api_unreachable(s, i, false);
		since = s->nodes[i].stalled_until > since ? s->nodes[i].stalled_until : since;
	}
	if (t->pool_invalid)
		pool_put(t, t->pool_size, false);
	sim_log(s, "all faults are repaired");
	settle(t, since);
	sim_run(s, 10 * S);
	if (find_violation(t, &why))
		fail(s, "after convergence: %s", buf_str(&why));
	buf_fini(&why);
	check_restore_without_status(t);
}

void addresses_run(unsigned seed, bool trace)
{
	struct testbed *t = xcalloc(1, sizeof(*t));
	struct sim *s = &t->s;

	sim_init(s, seed, 0);
	s->n = rand_below(s, 2) ? 2 : 0;
	s->trace = trace;
	s->on_object_change = check_write;
	testbed_start(t);
	for (unsigned i = 0; i < FAULTS; i++) {
		sim_run(s, rand_below(s, 2) ? rand_between(s, 0, 200 * MS)
					    : rand_between(s, 0, 20 * S));
		fault(t);
	}
	end(t);
	if (t->backup_pool_size)
		backup_fini(&t->backup);
	sim_fini(s);
	free(t);
}
