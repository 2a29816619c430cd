/*
 * Addresses while operators crash, hang, hand over, lose the API server and have writes that arrive
 * late or not at all; people create, change and delete Services and pools meanwhile, and restore
 * etcd from a backup. Promises, at the API server:
 * 1. no address is given twice;
 * 2. none changes without a reason: the Service asks for another, the pool has it no more, or
 * the Service returns to an IP that a pool edit took away;
 * 3. once it is quiet, each Service that can have an address has one, soon, the pool's status is
 * right, and speakers announce what was given;
 * 4. a Service that is made again gets its address back, also from the next leader.
 */
#include <stdio.h>
#include <stdlib.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "tests/sim/system.h"

#define SERVICES   8
#define POOL_MAX   9
#define FAULTS     12
#define SOON       (25 * S) /* the Lease, and then some */
#define POOL_KNOWN (5 * S)  /* for a change of the pool to be heard of, and a late write to end */
#define LIST_KNOWN (10 * S) /* for all that a restored etcd has */

struct story {
	struct sim s;
	unsigned pool;                /* it has 192.0.2.1 to this one */
	bool nonsense;                /* nobody can read it at the moment */
	usec_t in_pool[POOL_MAX + 1]; /* since when; 0: not */
	struct backup backup;
	unsigned pool_then; /* when it was made; 0: there is none */
	usec_t restored;
	unsigned displaced[SERVICES]; /* bit set of the IPs that each Service lost to pool edits */
};

static void service_key(unsigned k, char out[16])
{
	snprintf(out, 16, "default/s%u", k);
}

/* Its last number; 0: none. */
static unsigned address_of(struct json_object *service)
{
	struct json_object *status =
		kube_json_get(kube_json_get(service, "status"), "loadBalancer");
	struct json_object *ingress = kube_json_get(status, "ingress");
	const char *ip = ingress ? kube_json_str(json_object_array_get_idx(ingress, 0), "ip") : "";

	return *ip ? (unsigned)atoi(strrchr(ip, '.') + 1) : 0;
}

/* That it asks for; 0: any. */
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

/* ---- promises ---- */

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
		return; /* what was given since the backup is only learnt to be gone */
	if (before && !may_lose(t, now, before) && !(*displaced >> after & 1))
		fail(s, "%s had 192.0.2.%u and lost it", kube_meta_str(now, "name"), before);
	for (unsigned k = 0; k < SERVICES && after; k++) {
		struct json_object *other = service_find(s, k);

		if (other && other != was && address_of(other) == after)
			fail(s, "%s gets 192.0.2.%u, which s%u has", kube_meta_str(now, "name"),
			     after, k);
	}
}

/* The address is in the pool, and nobody has it. */
static bool is_free(const struct story *t, unsigned address)
{
	for (unsigned k = 0; k < SERVICES; k++)
		if (address_of(service_find(&t->s, k)) == address)
			return false;
	return address <= t->pool;
}

/* A Service that lacks what it could have; SERVICES: none does. */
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

/* What is not yet as promised, in *why; false: nothing. */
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
		buf_printf(why, "the pool's status says %d, but %d are used", said, used(t));
	/* one node answers for each address that a Service has, none for the others */
	for (unsigned a = 1; a <= POOL_MAX && t->s.n > 0 && !why->len; a++) {
		unsigned set = answers(&t->s, 0, a - 1);
		bool given = a <= t->pool && !is_free(t, a);

		if (given ? set == 0 || set & (set - 1) : set != 0)
			buf_printf(why, "192.0.2.%u is %s, but nodes %#x answer", a,
				   given ? "given" : "free", set);
	}
	return why->len > 0;
}

/* ---- what people do ---- */

/* With nonsense in it the pool of before stays in force: nothing is added. */
static void pool_note(struct story *t, unsigned size, bool nonsense)
{
	say(&t->s, "the pool has %u addresses%s", size, nonsense ? " and nonsense" : "");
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

/* A backup, or back to the last one. */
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

		say(s, "s%u asks for 192.0.2.%u", k, wish);
		api_mergef(s, API_SERVICE, key,
			   "{'metadata':{'annotations':{'" ANNOTATION_IPS "':'192.0.2.%u'}}}",
			   wish);
	} else {
		say(s, "s%u takes any address", k);
		api_mergef(s, API_SERVICE, key,
			   "{'metadata':{'annotations':{'" ANNOTATION_IPS "':null}}}");
	}
}

/* ---- what befalls the operators ---- */

static void cut(struct sim *s, unsigned i, bool away)
{
	struct station *n = &s->nodes[i];

	if (n->cut == away)
		return;
	n->cut = away;
	say(s, "%s: the API server is %s", n->name, away ? "away" : "back");
	if (!away)
		api_relist(s, i);
}

static void operator_fault(struct sim *s)
{
	unsigned i = NODES_MAX + below(s, OPERATORS);
	struct station *n = &s->nodes[i];

	/* mostly the one that has something to lose */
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

/* Until all is as promised. */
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

/* A Service that takes any address and has one; SERVICES: none. */
static unsigned easy_find(const struct story *t, unsigned but)
{
	for (unsigned k = 0; k < SERVICES; k++)
		if (k != but && address_of(service_find(&t->s, k)) &&
		    !wish_of(service_find(&t->s, k)))
			return k;
	return SERVICES;
}

/* A leader that does not hang, soon. */
static unsigned leader_find(struct sim *s)
{
	for (usec_t end = s->now + SOON; s->now < end; run(s, 100 * MS))
		for (unsigned i = NODES_MAX; i < STATIONS; i++)
			if (operator_leads(s, i) && s->nodes[i].runs_again <= s->now)
				return i;
	fail(s, "no operator leads");
}

/* Two Services are deleted, and the leader ends before all that it remembers is written. */
static void memory_check(struct story *t)
{
	struct sim *s = &t->s;

	s->prompt = true; /* the leader waits for what it remembers, but not for long */
	leader_find(s);
	run(s, 5 * S); /* for what it has to read first, and for requests that were late before */
	unsigned leader = leader_find(s);
	unsigned first = easy_find(t, SERVICES), k = easy_find(t, first);
	unsigned had = address_of(service_find(s, k));

	for (unsigned i = 0; i < SERVICES; i++)
		if (service_find(s, i) && !address_of(service_find(s, i)))
			return; /* it waits for what they leave */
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
		fail(s, "s%u had 192.0.2.%u before it was made again", k, had);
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
	say(s, "all is well");
	settle(t, since);
	run(s, 10 * S);
	if (is_wrong(t, &why))
		fail(s, "after a while: %s", buf_str(&why));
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
