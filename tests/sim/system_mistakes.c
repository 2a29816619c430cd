/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes random mistakes in a working configuration, and repairs them. No Service may lose its IP,
 * no IP may be allocated twice, and no VIP's owner, route or BGP session may change. The operators
 * restart at random. While the only mistake is an overlap, so do all speakers.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "tests/sim/system.h"

#define VIPS     2 /* Service s0 has 192.0.2.1 from pool p0, and s1 has 192.0.2.9 from p1. */
#define MISTAKES 5
#define SETTLE   (30 * S) /* includes a change of the leader */

#define BAD_SELECTOR "[{'matchExpressions':[{'key':'a','operator':'In'}]}]"
#define RANGE0       "'192.0.2.1-192.0.2.4'"
#define RANGE1       "'192.0.2.9-192.0.2.12'"

struct edit {
	enum api_kind kind;
	const char *name;
	const char *members; /* NULL deletes the object */
};

static const struct edit working[] = {
	{API_IPADDRESSPOOL, "p0", "'spec':{'addresses':[" RANGE0 "]}"},
	{API_IPADDRESSPOOL, "p1", "'spec':{'addresses':[" RANGE1 "]}"},
	{API_SECRET, "tor", "'type':'kubernetes.io/basic-auth','data':{'password':'b25l'}"},
	{API_BFDPROFILE, "fast", "'spec':{}"},
	{API_COMMUNITY, "names", "'spec':{'communities':[{'name':'local','value':'1:1'}]}"},
	{API_L2ADVERTISEMENT, "rack", "'spec':{'nodeSelectors':[{'matchLabels':{'rack':'a'}}]}"},
	{API_BGPADVERTISEMENT, "p1", "'spec':{'ipAddressPools':['p1'],'communities':['local']}"},
	{API_BGPPEER, "tor",
	 "'spec':{'myASN':1,'peerASN':2,'peerAddress':'10.0.0.99','bfdProfile':'fast',"
	 "'passwordSecret':{'name':'tor'}}"},
};

static const struct edit overlaps[] = {
	{API_IPADDRESSPOOL, "p0", "'spec':{'addresses':[" RANGE0 ",'192.0.2.12/32']}"},
	{API_IPADDRESSPOOL, "p0", "'spec':{'addresses':[" RANGE1 "," RANGE0 "]}"},
	{API_IPADDRESSPOOL, "p0", "'spec':{'addresses':[" RANGE1 "]}"},
	{API_IPADDRESSPOOL, "p0", "'spec':{'addresses':['192.0.2.20/32'," RANGE1 "]}"},
	{API_IPADDRESSPOOL, "p1", "'spec':{'addresses':[" RANGE0 "," RANGE1 "]}"},
	{API_IPADDRESSPOOL, "p1", "'spec':{'addresses':[" RANGE0 "]}"},
};

static const struct edit mistakes[] = {
	{API_IPADDRESSPOOL, "p0", "'spec':{'addresses':['192.0.2']}"},
	{API_IPADDRESSPOOL, "p1", "'spec':{'serviceAllocation':{'namespaces':['a','a']}}"},
	{API_SECRET, "tor", NULL},
	{API_SECRET, "tor", "'type':'Opaque'"},
	{API_BFDPROFILE, "fast", NULL},
	{API_BFDPROFILE, "fast", "'spec':{'detectMultiplier':1}"},
	{API_COMMUNITY, "names", NULL},
	{API_COMMUNITY, "names", "'spec':{'communities':[{'name':'local','value':'x'}]}"},
	/* The speakers must keep watching the label of the previous selector. */
	{API_L2ADVERTISEMENT, "rack", "'spec':{'nodeSelectors':" BAD_SELECTOR "}"},
	{API_BGPADVERTISEMENT, "p1", "'spec':{'communities':['no-export']}"},
	{API_BGPADVERTISEMENT, "p1", "'spec':{'aggregationLength':8}"},
	{API_BGPPEER, "tor", "'spec':{'bfdProfile':'typo'}"},
	{API_BGPPEER, "tor", "'spec':{'holdTime':'1s'}"},
};

struct scenario {
	struct sim s;
	unsigned owners[VIPS];
	unsigned n_services;
	usec_t next_sample;
};

/* ---- invariants ---- */

static const char *ip_of(struct json_object *service)
{
	struct json_object *ingress =
		kube_json_get(json_at(service, "status", "loadBalancer"), "ingress");

	return kube_json_str(json_item(ingress, 0), "ip");
}

static const char *ip_of_service(const struct sim *s, unsigned k)
{
	_cleanup_free_ char *key = xasprintf("default/s%u", k);

	return ip_of(api_get(s, API_SERVICE, key));
}

static void check_write(struct sim *s, enum api_kind kind, struct json_object *old,
			struct json_object *now)
{
	if (kind != API_SERVICE || strcmp(ip_of(old), ip_of(now)) == 0)
		return;
	const char *name = kube_meta_str(now, "name");

	if (*ip_of(old) && atoi(name + 1) < VIPS)
		fail(s, "%s has lost %s", name, ip_of(old));
	for (unsigned k = 0; *ip_of(now) && k < container_of(s, struct scenario, s)->n_services;
	     k++)
		if (strcmp(ip_of(now), ip_of_service(s, k)) == 0)
			fail(s, "%s was assigned the IP of s%u", name, k);
}

static void check_speaker(struct sim *s, unsigned i)
{
	const struct plan_context *ctx = plan_context(s->nodes[i].speaker->plan);
	_cleanup_(arena_freep) struct arena *a = arena_new();
	size_t n_routes, n_peers;
	const struct announce_route **routes = sessions_routes(ctx->sessions, a, &n_routes);
	const struct config_peer *const *peers = sessions_peers(ctx->sessions, &n_peers);

	if (n_routes != 1 || routes[0]->prefix.len != 32 || routes[0]->prefix.ip.b[3] != 9 ||
	    routes[0]->attrs.n_communities != 1)
		fail(s, "the routes of node%u have changed", i);
	if (n_peers != 1 || strcmp(peers[0]->password, "one") != 0 ||
	    !config_find_bfd(ctx->cfg, peers[0]->bfd_profile))
		fail(s, "the BGP session of node%u has changed", i);
	if (ctx->cfg->n_l2advs != 1 || ctx->cfg->l2advs[0]->nodes.n != s->n)
		fail(s, "the layer 2 candidates of node%u have changed", i);
}

static void check(struct sim *s)
{
	struct scenario *t = container_of(s, struct scenario, s);

	if (s->now < t->next_sample)
		return;
	t->next_sample = s->now + 50 * MS;
	for (unsigned k = 0; k < VIPS; k++)
		if (vip_owners(s, 0, 8 * k) != t->owners[k] ||
		    __builtin_popcount(t->owners[k]) != 1)
			fail(s, "s%u has lost its owner", k);
	for (unsigned i = 0; i < s->n; i++)
		check_speaker(s, i);
}

static void expect_reports(struct sim *s, bool invalid)
{
	sim_run(s, 5 * S);
	for (unsigned i = 0; i < s->n; i++)
		if (plan_stats(s->nodes[i].speaker->plan).config_stale != invalid)
			fail(s, "node%u reports %s error", i, invalid ? "no" : "an");
}

/* ---- actions ---- */

static void repair(struct sim *s)
{
	sim_log(s, "the working configuration is applied");
	for (const struct edit *e = working; e < working + ARRAY_SIZE(working); e++)
		api_putf(s, e->kind,
			 "{'metadata':{'namespace':'" NS "','name':'%s','uid':'%s'},%s}", e->name,
			 e->name, e->members);
}

/* Only the first VIPS Services have endpoints, so the others add no routes. */
static void service_add(struct scenario *t)
{
	unsigned k = t->n_services++;

	api_putf(&t->s, API_SERVICE,
		 "{'metadata':{'namespace':'default','name':'s%u',"
		 "'annotations':{'metallb.io/address-pool':'p%u'}},"
		 "'spec':{'type':'LoadBalancer','clusterIP':'10.9.0.1','ports':[{'port':80}]}}",
		 k, k % 2);
	if (k < VIPS)
		slice_put(&t->s, "default", k, 1, 0);
}

static void make_mistake(struct sim *s, const struct edit *e)
{
	_cleanup_free_ char *key = kube_key(NS, e->name);

	sim_log(s, "%s %s: %s", api_kind_info(e->kind)->kind, e->name,
		e->members ? e->members : "deleted");
	if (e->members && api_get(s, e->kind, key))
		api_mergef(s, e->kind, key, "{%s}", e->members);
	else
		api_del(s, e->kind, key);
	sim_run(s, rand_between(s, 0, 2 * S));
	for (unsigned i = NODES_MAX; i < HOSTS; i++)
		if (operator_is_leader(s, i) && rand_below(s, 2))
			operator_terminate(s, i);
}

/* Waits for new speakers, and then expects their owners to stay. */
static void settle(struct scenario *t)
{
	t->s.check = NULL;
	sim_run(&t->s, SETTLE);
	for (unsigned k = 0; k < VIPS; k++)
		t->owners[k] = vip_owners(&t->s, 0, 8 * k);
	t->s.check = check;
}

static void start(struct scenario *t)
{
	struct sim *s = &t->s;

	s->secret = (struct gsp_keyring){.n = 1, .keys = {{"0123456789abcdef", 16}}};
	s->reliable_api = true;
	s->on_object_change = check_write;
	for (unsigned i = 0; i < s->n; i++) {
		node_init(s, i, true);
		s->nodes[i].opt.passwords_secret = ""; /* No simulated operator copies them. */
		node_put(s, i, ",'rack':'a'", true);
	}
	repair(s);
	while (t->n_services < VIPS)
		service_add(t);
	for (unsigned i = 0; i < s->n; i++)
		node_start(s, i);
	for (unsigned i = NODES_MAX; i < HOSTS; i++)
		operator_start(s, i);
	settle(t);
}

void mistakes_run(unsigned seed, bool trace)
{
	_cleanup_free_ struct scenario *t = xcalloc(1, sizeof(*t));
	struct sim *s = &t->s;

	sim_init(s, seed, 2 + seed % 2);
	s->trace = trace;
	strcpy(s->arguments, " --scenario mistakes");
	start(t);
	for (unsigned i = 0; i < MISTAKES; i++)
		make_mistake(s, &mistakes[rand_below(s, ARRAY_SIZE(mistakes))]);
	expect_reports(s, true);
	repair(s);
	expect_reports(s, false);

	make_mistake(s, &overlaps[seed % ARRAY_SIZE(overlaps)]);
	expect_reports(s, true);
	for (unsigned i = 0; i < 4; i++)
		service_add(t);
	for (unsigned i = 0; i < s->n; i++)
		node_crash(s, i);
	settle(t);
	expect_reports(s, true);
	repair(s);
	expect_reports(s, false);
	sim_fini(s);
}
