/*
 * IP allocation while operators crash, stall, hand over and lose the API server, and their writes
 * are delayed or lost. Meanwhile users edit Services and pools and restore etcd. Invariants:
 * 1. No IP is assigned twice.
 * 2. An IP changes only if the Service requests another, the IP leaves the pool, or the Service
 * returns to an IP that it lost to a pool edit.
 * 3. Soon after the last fault, every Service that can get an IP has one, the pool status is
 * correct, and the speakers announce the assigned IPs.
 * 4. A recreated Service gets its previous IP, even from the next leader.
 */
#include <stdio.h>
#include <stdlib.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "tests/sim/system.h"

#define SERVICES   8
#define POOL_MAX   9
#define FAULTS     12
#define SOON       (25 * S) /* the Lease duration plus a margin */
#define POOL_KNOWN (5 * S)  /* watch latency plus a delayed write */
#define LIST_KNOWN (10 * S) /* after an etcd restore */

struct story {
	struct sim s;
	unsigned pool; /* The pool starts at 192.0.2.1. */
	bool nonsense;
	usec_t in_pool[POOL_MAX + 1]; /* when each IP was added; 0: absent */
	struct backup backup;
	unsigned pool_then; /* 0: no backup */
	usec_t restored;
	unsigned displaced[SERVICES]; /* bit set of the IPs that each Service lost to pool edits */
};

static void service_key(unsigned k, char out[16])
{
	snprintf(out, 16, "default/s%u", k);
}

/* Returns the last octet of the assigned IP, or 0. */
static unsigned address_of(struct json_object *service)
{
	struct json_object *status =
		kube_json_get(kube_json_get(service, "status"), "loadBalancer");
	struct json_object *ingress = kube_json_get(status, "ingress");
	const char *ip = ingress ? kube_json_str(json_object_array_get_idx(ingress, 0), "ip") : "";

	return *ip ? (unsigned)atoi(strrchr(ip, '.') + 1) : 0;
}

/* Returns the last octet of the requested IP, or 0. */
static unsigned wish_of(struct json_object *service)
{
	struct json_object *notes =
		kube_json_get(kube_json_get(service, "metadata"), "annotations");
	const char *ip = kube_json_str(notes, ANNOTATION_IPS);

	return *ip ? (unsigned)atoi(strrchr(ip, '.') + 1) : 0;
}

static struct json_object *service_find(const struct sim *s, unsigned k)
{
	char key[16];

	service_key(k, key);
	return api_get(s, API_SERVICE, key);
}

/* ---- invariants ---- */

static bool may_lose(const struct story *t, struct json_object *service, unsigned address)
{
	unsigned wish = wish_of(service);

	return (wish && wish != address) || !t->in_pool[address] ||
	       t->s.now - t->in_pool[address] < POOL_KNOWN;
}

static void look(struct sim *s, enum api_kind kind, struct json_object *was,
		 struct json_object *now)
{
	struct story *t = container_of(s, struct story, s);
	unsigned before = address_of(was), after = address_of(now);

	if (kind != API_SERVICE || !now || before == after)
		return;
	say(s, "%s has 192.0.2.%u", kube_meta_str(now, "name"), after);
	unsigned *displaced = &t->displaced[atoi(kube_meta_str(now, "name") + 1)];

	if (before && may_lose(t, NULL, before))
		*displaced |= 1u << before;
	if (t->restored && s->now - t->restored < LIST_KNOWN)
		return; /* The operator may not have seen the restore yet. */
	if (before && !may_lose(t, now, before) && !(*displaced >> after & 1))
		fail(s, "%s had 192.0.2.%u and lost it", kube_meta_str(now, "name"), before);
	for (unsigned k = 0; k < SERVICES && after; k++) {
		struct json_object *other = service_find(s, k);

		if (other && other != was && address_of(other) == after)
			fail(s, "%s gets 192.0.2.%u, which s%u has", kube_meta_str(now, "name"),
			     after, k);
	}
}

/* Returns whether the IP is in the pool and unassigned. */
static bool is_free(const struct story *t, unsigned address)
{
	for (unsigned k = 0; k < SERVICES; k++)
		if (address_of(service_find(&t->s, k)) == address)
			return false;
	return address <= t->pool;
}

/* Returns a pending Service for which an IP is available, or SERVICES. */
static unsigned poor_find(const struct story *t)
{
	for (unsigned k = 0; k < SERVICES; k++) {
		struct json_object *service = service_find(&t->s, k);
		unsigned wish = wish_of(service);

		if (!service || address_of(service))
			continue;
		for (unsigned a = wish ? wish : 1; a <= (wish ? wish : t->pool); a++)
			if (is_free(t, a))
				return k;
	}
	return SERVICES;
}

static int used(const struct story *t)
{
	int n = 0;

	for (unsigned a = 1; a <= t->pool; a++)
		n += !is_free(t, a);
	return n;
}

/* Returns true and fills in *why if the cluster has not converged. */
static bool is_wrong(const struct story *t, struct buf *why)
{
	struct json_object *pool = api_get(&t->s, API_IPADDRESSPOOL, NS "/pool");
	int said =
		json_object_get_int(kube_json_get(kube_json_get(pool, "status"), "assignedIPv4"));
	unsigned poor = poor_find(t);

	buf_clear(why);
	if (poor < SERVICES)
		buf_printf(why, "s%u has no address", poor);
	else if (said != used(t))
		buf_printf(why, "the pool status reports %d assigned IPs, expected %d", said,
			   used(t));
	/* Assigned IPs have exactly one owner, and free IPs have none. */
	for (unsigned a = 1; a <= POOL_MAX && t->s.n > 0 && !why->len; a++) {
		unsigned set = answers(&t->s, 0, a - 1);
		bool given = a <= t->pool && !is_free(t, a);

		if (given ? set == 0 || set & (set - 1) : set != 0)
			buf_printf(why, "192.0.2.%u is %s, but its owner set is %#x", a,
				   given ? "assigned" : "free", set);
	}
	return why->len > 0;
}

/* ---- user actions ---- */

/* An invalid pool adds no IPs, because its last valid version stays in effect. */
static void pool_note(struct story *t, unsigned size, bool nonsense)
{
	say(&t->s, "the pool has %u addresses%s", size, nonsense ? " and an invalid entry" : "");
	t->pool = size;
	t->nonsense = nonsense;
	for (unsigned a = 1; a <= POOL_MAX; a++) {
		if (a > size)
			t->in_pool[a] = 0;
		else if (!t->in_pool[a] && !nonsense)
			t->in_pool[a] = t->s.now;
	}
}

static void pool_put(struct story *t, unsigned size, bool nonsense)
{
	pool_note(t, size, nonsense);
	if (api_get(&t->s, API_IPADDRESSPOOL, NS "/pool"))
		api_mergef(&t->s, API_IPADDRESSPOOL, NS "/pool",
			   "{'spec':{'addresses':['192.0.2.1-192.0.2.%u'%s]}}", size,
			   nonsense ? ",'nonsense'" : "");
	else
		api_putf(&t->s, API_IPADDRESSPOOL,
			 "{'metadata':{'namespace':'" NS "','name':'pool'},'spec':{'addresses':['"
			 "192.0.2.1-192.0.2.%u']}}",
			 size);
}

static void service_create(struct sim *s, unsigned k)
{
	say(s, "s%u is created", k);
	api_putf(s, API_SERVICE,
		 "{'metadata':{'namespace':'default','name':'s%u'},'spec':{'type':'LoadBalancer',"
		 "'clusterIP':'10.9.0.%u','ports':[{'port':80}]}}",
		 k, k + 1);
}

static void service_delete(struct sim *s, unsigned k)
{
	char key[16];

	service_key(k, key);
	say(s, "s%u is deleted", k);
	api_del(s, API_SERVICE, key);
}

/* Takes a backup, or restores the existing one. */
static void etcd_fault(struct story *t)
{
	struct sim *s = &t->s;

	say(s, "etcd is %s", t->pool_then ? "restored" : "saved");
	if (!t->pool_then) {
		t->pool_then = t->nonsense ? 0 : t->pool;
		if (t->pool_then)
			api_backup(s, &t->backup);
		return;
	}
	t->restored = s->now;
	api_restore(s, &t->backup);
	pool_note(t, t->pool_then, false);
	t->pool_then = 0;
}

static void service_fault(struct story *t, unsigned k)
{
	struct sim *s = &t->s;
	char key[16];

	service_key(k, key);
	if (!api_get(s, API_SERVICE, key)) {
		service_create(s, k);
	} else if (below(s, 2)) {
		service_delete(s, k);
	} else if (below(s, 2)) {
		unsigned wish = 1 + below(s, POOL_MAX);

		say(s, "s%u requests 192.0.2.%u", k, wish);
		api_mergef(s, API_SERVICE, key,
			   "{'metadata':{'annotations':{'" ANNOTATION_IPS "':'192.0.2.%u'}}}",
			   wish);
	} else {
		say(s, "s%u requests no specific IP", k);
		api_mergef(s, API_SERVICE, key,
			   "{'metadata':{'annotations':{'" ANNOTATION_IPS "':null}}}");
	}
}

/* ---- operator faults ---- */

static void cut(struct sim *s, unsigned i, bool away)
{
	struct station *n = &s->nodes[i];

	if (n->cut == away)
		return;
	n->cut = away;
	say(s, "%s: the API server is %s", n->name, away ? "unreachable" : "reachable");
	if (!away)
		api_relist(s, i);
}

static void operator_fault(struct sim *s)
{
	unsigned i = NODES_MAX + below(s, OPERATORS);
	struct station *n = &s->nodes[i];

	/* Prefer the leader. */
	if (!operator_leads(s, i) && below(s, 3))
		i = i == NODES_MAX ? NODES_MAX + 1 : NODES_MAX;
	n = &s->nodes[i];
	switch (below(s, 4)) {
	case 0:
		operator_crash(s, i);
		break;
	case 1:
		operator_leave(s, i);
		break;
	case 2:
		cut(s, i, !n->cut);
		break;
	case 3:
		station_hang(s, i, 20 * S);
	}
}

static void fault(struct story *t)
{
	struct sim *s = &t->s;
	unsigned what = below(s, 11);

	if (what < 3)
		operator_fault(s);
	else if (what == 10)
		etcd_fault(t);
	else if (what < 9)
		service_fault(t, below(s, SERVICES));
	else
		pool_put(t, 1 + below(s, POOL_MAX), below(s, 3) == 0);
}

/* ---- a run ---- */

static void begin(struct story *t)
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
	pool_put(t, 1 + below(s, POOL_MAX), false);
	for (unsigned i = 0; i < s->n; i++)
		node_start(s, i);
	for (unsigned i = NODES_MAX; i < STATIONS; i++)
		operator_start(s, i);
}

/* Runs until the cluster has converged. */
static void settle(struct story *t, usec_t since)
{
	struct buf why = {0};

	while (is_wrong(t, &why)) {
		if (t->s.now - since > SOON)
			fail(&t->s, "%s", buf_str(&why));
		run(&t->s, 100 * MS);
	}
	buf_fini(&why);
}

/* Returns a Service with an automatically assigned IP, or SERVICES. */
static unsigned easy_find(const struct story *t, unsigned but)
{
	for (unsigned k = 0; k < SERVICES; k++)
		if (k != but && address_of(service_find(&t->s, k)) &&
		    !wish_of(service_find(&t->s, k)))
			return k;
	return SERVICES;
}

/* Waits for a leader that is not stalled. */
static unsigned leader_find(struct sim *s)
{
	for (usec_t end = s->now + SOON; s->now < end; run(s, 100 * MS))
		for (unsigned i = NODES_MAX; i < STATIONS; i++)
			if (operator_leads(s, i) && s->nodes[i].runs_again <= s->now)
				return i;
	fail(s, "no operator became leader");
}

/* Deletes two Services and terminates the leader before it has persisted their previous IPs. */
static void memory_check(struct story *t)
{
	struct sim *s = &t->s;

	s->prompt = true; /* The flush at shutdown has a short timeout. */
	leader_find(s);
	run(s, 5 * S); /* Let the cache sync and delayed requests finish. */
	unsigned leader = leader_find(s);
	unsigned first = easy_find(t, SERVICES), k = easy_find(t, first);
	unsigned had = address_of(service_find(s, k));

	for (unsigned i = 0; i < SERVICES; i++)
		if (service_find(s, i) && !address_of(service_find(s, i)))
			return; /* A pending Service would take the released IP. */
	if (k == SERVICES)
		return;

	service_delete(s, first);
	run(s, between(s, 0, 2 * S));
	service_delete(s, k);
	run(s, between(s, 400 * MS, S));
	operator_leave(s, leader);
	run(s, SOON);
	service_create(s, k);
	settle(t, s->now);
	if (address_of(service_find(s, k)) != had)
		fail(s, "s%u had 192.0.2.%u before it was recreated", k, had);
}

static void end(struct story *t)
{
	struct sim *s = &t->s;
	struct buf why = {0};
	usec_t since = s->now;

	for (unsigned i = NODES_MAX; i < STATIONS; i++) {
		cut(s, i, false);
		since = s->nodes[i].runs_again > since ? s->nodes[i].runs_again : since;
	}
	if (t->nonsense)
		pool_put(t, t->pool, false);
	say(s, "all faults are repaired");
	settle(t, since);
	run(s, 10 * S);
	if (is_wrong(t, &why))
		fail(s, "after convergence: %s", buf_str(&why));
	buf_fini(&why);
	memory_check(t);
}

void addresses_run(unsigned seed, bool trace)
{
	struct story *t = xcalloc(1, sizeof(*t));
	struct sim *s = &t->s;

	sim_init(s, seed, 0);
	s->n = below(s, 2) ? 2 : 0;
	s->trace = trace;
	s->look = look;
	begin(t);
	for (unsigned i = 0; i < FAULTS; i++) {
		run(s, below(s, 2) ? between(s, 0, 200 * MS) : between(s, 0, 20 * S));
		fault(t);
	}
	end(t);
	if (t->pool_then)
		backup_fini(&t->backup);
	sim_fini(s);
	free(t);
}
