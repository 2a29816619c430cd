/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system_failover.h"

#include <stdio.h>
#include <stdlib.h>

#include "metallb/xalloc.h"

#define SAMPLE  (50 * MS)
#define GAP_MAX S /* A client repeats an ARP request or a SYN after this time. */
/*
 * Time allowed for recovery after a repair. It is long enough for the backoff of moves to expire.
 */
#define REPAIR_MAX (300 * S)

/* ---- objects ---- */

void trial_put_service(struct trial *t, unsigned k, const char *annotations, const char *spec)
{
	const struct trial_service *svc = &t->services[k];
	bool shared = k == SVC_SHARED_A || k == SVC_SHARED_B;
	char vip[IP_STR_MAX];

	api_putf(&t->s, API_SERVICE,
		 "{'metadata':{'namespace':'%s','name':'s%u','uid':'s%u','annotations':{'%s':'a'%s}"
		 "},"
		 "'spec':{'type':'LoadBalancer','clusterIP':'10.9.0.%u',"
		 "'externalTrafficPolicy':'%s','healthCheckNodePort':%u,"
		 "'ports':[{'protocol':'TCP','port':%u}]%s},"
		 "'status':{'loadBalancer':{'ingress':[{'ip':'%s'}]}}}",
		 svc->ns, k, k, shared ? "metallb.io/allow-shared-ip" : "note", annotations, k + 1,
		 svc->local ? "Local" : "Cluster", svc->local ? HEALTH_PORTS + k : 0, svc->port,
		 spec, ip_format(&svc->vip, vip));
}

void trial_put_endpoints(struct trial *t, unsigned k)
{
	const struct trial_service *svc = &t->services[k];

	slice_put(&t->s, svc->ns, k, svc->pods, svc->generation);
}

void trial_change_unrelated(struct trial *t)
{
	unsigned k = SVC_COUNT + t->s.version;

	api_putf(&t->s, API_SERVICE,
		 "{'metadata':{'namespace':'shop','name':'s%u'},'spec':{'clusterIP':'10.9.1.1'}}",
		 k);
	slice_put(&t->s, "shop", k, 1, 0);
}

static void on_node_readiness(struct sim *s, unsigned node)
{
	struct trial *t = container_of(s, struct trial, s);

	for (unsigned k = 0; k < SVC_COUNT; k++)
		if (t->services[k].pods >> node & 1)
			trial_put_endpoints(t, k);
}

unsigned hash_winner_among(const struct sim *s, const struct ip *vip, unsigned nodes)
{
	struct announce_candidate candidates[NODES_MAX] = {0};
	size_t n = 0;

	for (unsigned i = 0; i < s->n; i++)
		if (nodes >> i & 1)
			candidates[n++].node = s->nodes[i].name;
	announce_elect_rank(candidates, n, vip);
	return (unsigned)atoi(candidates[0].node + strlen("node"));
}

unsigned hash_winner(const struct sim *s, const struct ip *vip)
{
	return hash_winner_among(s, vip, ~0u);
}

/* Changes the VIPs so that each node is the hash winner of at least one. */
static void vips_distribute(struct trial *t)
{
	struct sim *s = &t->s;
	unsigned node = rand_below(s, s->n), host = 20;

	for (unsigned k = 0; k < SVC_COUNT; k++) {
		struct trial_service *svc = &t->services[k];

		if (k == SVC_SHARED_B) {
			svc->vip = t->services[SVC_SHARED_A].vip;
			continue;
		}
		node = (node + 1) % s->n;
		do
			svc->vip.b[3] = (uint8_t)host++;
		while (hash_winner(s, &svc->vip) != node);
		svc->pods |= svc->local ? 1u << node : 0;
	}
}

static void objects_create(struct trial *t, const struct failover_scenario *scenario)
{
	static const char *const namespaces[SVC_COUNT] = {"shop", "shop", "mail",
							  "mail", "mail", "tenant"};
	struct sim *s = &t->s;
	unsigned first_host = 20 + rand_below(s, 150);

	api_putf(s, API_IPADDRESSPOOL,
		 "{'metadata':{'namespace':'" NS "','name':'pool'},'spec':{'addresses':["
		 "'10.0.0.20-10.0.0.199','192.0.2.20-192.0.2.199','10.0.101.20-10.0.101.199']}}");
	api_putf(s, API_L2ADVERTISEMENT,
		 "{'metadata':{'namespace':'" NS "','name':'all'},'spec':{}}");
	api_putf(s, API_BGPPEER,
		 "{'apiVersion':'metallb.io/v1beta2','metadata':{'namespace':'" NS
		 "','name':'router'},"
		 "'spec':{'myASN':64512,'peerASN':64513,'peerAddress':'10.1.0.1'}}");
	api_putf(s, API_BGPADVERTISEMENT,
		 "{'metadata':{'namespace':'" NS "','name':'all'},'spec':{}}");
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		struct trial_service *svc = &t->services[k];
		unsigned network = k == SVC_OTHER || k == SVC_TENANT ? 0 : s->n_networks - 1;

		svc->ns = namespaces[k];
		svc->vip = network_ip(scenario->off_subnet ? 1 : network,
				      first_host + (k == SVC_SHARED_B ? SVC_SHARED_A : k));
		svc->port = 80 + k;
		svc->local = k == SVC_LOCAL;
		while (__builtin_popcount(svc->pods) < 2)
			svc->pods = rand_below(s, 1u << s->n);
	}
	if (scenario->all_nodes_own)
		vips_distribute(t);
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		client_entry(s, &t->services[k].vip);
		trial_put_service(t, k, "", "");
		trial_put_endpoints(t, k);
	}
}

/* ---- expectations ---- */

[[noreturn]] static void service_fail(struct trial *t, unsigned k, const char *problem)
{
	const struct trial_service *svc = &t->services[k];
	struct sim *s = &t->s;
	char vip[IP_STR_MAX];

	fail(s,
	     "%s/s%u (%s) %s; victim node%u, ARP cache node%u; node sets: ARP %#x, pinned %#x, "
	     "BGP %#x, working %#x, pods %#x",
	     svc->ns, k, ip_format(&svc->vip, vip), problem, t->victim,
	     client_entry(s, &svc->vip)->node, vip_resolve(s, 0, &svc->vip), svc->pinned,
	     vip_next_hops(s, &svc->vip), vip_working_nodes(s, &svc->vip, svc->port), svc->pods);
}

unsigned trial_owner(struct trial *t, unsigned k)
{
	unsigned owners = vip_resolve(&t->s, 0, &t->services[k].vip);

	if (__builtin_popcount(owners) != 1)
		service_fail(t, k, "does not have exactly one owner");
	return (unsigned)__builtin_ctz(owners);
}

void trial_pin(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		struct trial_service *svc = &t->services[k];

		svc->pinned = 1u << trial_owner(t, k);
		svc->replied_at = t->s.now;
		client_entry(&t->s, &svc->vip)->history = 0;
	}
}

void trial_unpin(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++)
		t->services[k].pinned = 0;
}

/* Returns why the VIP is not served, or NULL if the VIP is served. */
static const char *outage_of(struct sim *s, const struct trial_service *svc)
{
	unsigned owners = vip_resolve(s, 0, &svc->vip), hops = vip_next_hops(s, &svc->vip);
	unsigned working = vip_working_nodes(s, &svc->vip, svc->port);
	unsigned cached = client_entry(s, &svc->vip)->node;

	if (owners & (owners - 1))
		return "has duplicate owners";
	if (svc->unservable)
		return NULL;
	if (!owners)
		return "gets no ARP reply";
	if (owners != 1u << cached)
		return "has a stale entry in the client's ARP cache";
	if (!(owners & working) || s->nodes[cached].nics[network_of(s, &svc->vip)] != NIC_UP)
		return "has an owner that cannot deliver";
	if (hops & ~working)
		return "has a BGP next hop that cannot deliver";
	return hops ? NULL : "has no BGP route";
}

static void stability_check(struct trial *t, unsigned k)
{
	struct sim *s = &t->s;
	struct trial_service *svc = &t->services[k];
	unsigned owners = vip_resolve(s, 0, &svc->vip), hops = vip_next_hops(s, &svc->vip);
	unsigned withdrawn = svc->next_hops & ~hops & ~t->may_withdraw;

	if (owners)
		svc->replied_at = s->now;
	if (svc->pinned && (owners | client_entry(s, &svc->vip)->history) & ~svc->pinned)
		service_fail(t, k, "has moved");
	if (svc->pinned && s->now - svc->replied_at > GAP_MAX)
		service_fail(t, k, "has had no ARP reply for 1 s");
	if ((owners | hops) & t->forbidden)
		service_fail(t, k, "is advertised by a node that cannot deliver yet");
	/*
	 * Graceful restart keeps the routes until the next speaker has reconciled every Service
	 * once.
	 */
	for (unsigned i = 0; i < s->n; i++)
		if (withdrawn >> i & 1 && node_has_planned(s, i))
			service_fail(t, k, "lost the BGP route of a healthy node");
}

void trial_observe(struct trial *t, usec_t time)
{
	for (; time > 0; time -= SAMPLE) {
		sim_run(&t->s, time < SAMPLE ? time : SAMPLE);
		for (unsigned k = 0; k < SVC_COUNT; k++)
			stability_check(t, k);
	}
}

void expect_served(struct trial *t, usec_t time)
{
	usec_t outage[SVC_COUNT] = {0};

	sim_log(&t->s, "all VIPs must be served from now on");
	for (usec_t elapsed = 0; elapsed <= time; elapsed += SAMPLE) {
		for (unsigned k = 0; k < SVC_COUNT; k++) {
			const char *problem = outage_of(&t->s, &t->services[k]);

			outage[k] += problem ? SAMPLE : 0;
			if (problem && (elapsed == 0 || outage[k] > GAP_MAX))
				service_fail(t, k, problem);
		}
		trial_observe(t, SAMPLE);
	}
}

void expect_recovery(struct trial *t, usec_t goal, usec_t time)
{
	t->may_withdraw |= 1u << t->victim;
	for (unsigned k = 0; k < SVC_COUNT; k++)
		t->services[k].pinned &= ~(1u << t->victim);
	trial_observe(t, goal);
	expect_served(t, time);
}

/* ---- steps of several scenarios ---- */

unsigned all_but_victim(const struct trial *t)
{
	return ((1u << t->s.n) - 1) & ~(1u << t->victim);
}

void api_server_stop(struct trial *t)
{
	t->s.api_down = true;
	for (unsigned i = 0; i < t->s.n; i++)
		api_set_unreachable(&t->s, i, true);
}

void pods_distribute(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		t->services[k].pods = (1u << t->s.n) - 1;
		trial_put_endpoints(t, k);
	}
	trial_observe(t, 5 * S);
}

void speaker_await_exit(struct trial *t, unsigned i)
{
	for (usec_t end = t->s.now + 5 * S; t->s.nodes[i].speaker; sim_run(&t->s, 10 * MS))
		if (t->s.now > end)
			fail(&t->s, "the speaker of node%u did not exit", i);
}

void speaker_await(struct trial *t, unsigned i, unsigned old_incarnation)
{
	const struct host *n = &t->s.nodes[i];
	usec_t deadline = t->s.now + 30 * S;

	while (n->incarnation == old_incarnation || !n->ready || !node_has_planned(&t->s, i)) {
		if (t->s.now > deadline)
			fail(&t->s, "the new speaker of node%u did not become Ready", i);
		trial_observe(t, 100 * MS);
	}
}

void speaker_replace_unready(struct trial *t)
{
	node_terminate(&t->s, t->victim, true);
	speaker_await_exit(t, t->victim);
	trial_observe(t, 100 * MS);
	api_set_unreachable(&t->s, t->victim, true);
	node_start(&t->s, t->victim);
}

void application_down(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		struct application *app = &t->s.apps[t->services[k].vip.b[3]];

		app->down = true;
		/* Connections either time out or are reset. */
		app->drops_from = rand_below(&t->s, 2) ? ~0u : 0;
		t->services[k].unservable = true;
	}
	expect_served(t, 30 * S);
}

struct member_list members_of(const struct trial *t, unsigned i, struct arena *a)
{
	_cleanup_(table_fini) struct table absences = {0};

	return member_list_read(plan_context(t->s.nodes[i].speaker->plan)->health, &absences, NULL,
				a, t->s.now);
}

unsigned bypassed_by(const struct trial *t, unsigned i)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct member_list list = members_of(t, i, a);
	unsigned nodes = 0;

	for (size_t k = 0; k < list.n; k++)
		if (list.items[k].bypassed)
			nodes |= 1u << atoi(list.items[k].name + strlen("node"));
	return nodes;
}

/* ---- running one scenario ---- */

void trial_displace(struct trial *t)
{
	unsigned owner = trial_owner(t, SVC_MAIN);

	sim_log(&t->s, "node%u: excluded for 3 s", owner);
	trial_unpin(t);
	node_put(&t->s, owner, ",'" ANNOUNCE_EXCLUDE_LABEL "':''", true);
	sim_run(&t->s, 3 * S);
	node_put(&t->s, owner, "", true);
	sim_run(&t->s, 3 * S);
	if (trial_owner(t, SVC_MAIN) == owner)
		service_fail(t, SVC_MAIN, "was preempted");
}

/* Seeds 0, 1 and 2 cover clusters of two, three and five nodes, as far as the scenario allows. */
static unsigned cluster_size(const struct failover_scenario *scenario, unsigned seed)
{
	static const unsigned order[] = {2, 3, 5, 4, 6};
	unsigned sizes[ARRAY_SIZE(order)], n = 0;

	for (size_t k = 0; k < ARRAY_SIZE(order); k++)
		if (order[k] >= scenario->min_nodes &&
		    (!scenario->all_nodes_own || order[k] < SVC_COUNT))
			sizes[n++] = order[k];
	return sizes[seed % n];
}

static void cluster_start(struct trial *t, const struct failover_scenario *scenario)
{
	struct sim *s = &t->s;

	s->n = cluster_size(scenario, s->seed);
	s->n_networks = scenario->networks ? scenario->networks : 1 + rand_below(s, 2);
	s->strict_arp = scenario->strict_arp || rand_below(s, 2);
	s->secret = (struct gsp_keyring){.n = 1, .keys = {{"0123456789abcdef", 16}}};
	s->unnumbered = scenario->unnumbered ? ~1u : 0;
	s->on_node_readiness = on_node_readiness;
	for (unsigned i = 0; i < s->n; i++)
		node_init(s, i, !scenario->no_heartbeats);
	if (scenario->checks == CHECKS_ON || (scenario->checks == CHECKS_EITHER && s->seed & 2))
		canary_install(s);
	objects_create(t, scenario);
	for (unsigned i = 0; i < s->n; i++)
		node_start(s, i);
	sim_run(s, rand_between(s, 10 * S, 12 * S));
	if (s->seed & 1 && !scenario->hash_owners && !scenario->all_nodes_own)
		trial_displace(t);
	expect_idle(s);
	trial_pin(t);
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		struct trial_service *svc = &t->services[k];

		svc->next_hops = vip_next_hops(s, &svc->vip);
		if (scenario->all_nodes_own && trial_owner(t, k) != hash_winner(s, &svc->vip))
			service_fail(t, k, "is not on the hash winner after a cold start");
	}
	t->victim = trial_owner(t, SVC_MAIN);
	expect_served(t, 0);
	sim_log(s, "the scenario starts: %u networks, strictARP %d", s->n_networks, s->strict_arp);
}

void trial_repair(struct trial *t)
{
	struct sim *s = &t->s;
	usec_t deadline = s->now + REPAIR_MAX;

	sim_log(s, "all faults are repaired");
	t->forbidden = 0;
	s->api_down = false;
	memset(s->apps, 0, sizeof(s->apps));
	memset(s->cut, 0, sizeof(s->cut));
	for (unsigned i = 0; i < s->n; i++)
		node_repair(s, i);
	trial_observe(t, 5 * S);
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		while (t->services[k].next_hops & ~vip_next_hops(s, &t->services[k].vip)) {
			if (s->now > deadline)
				service_fail(t, k, "did not get its BGP routes back");
			trial_observe(t, S);
		}
	}
	expect_idle(s);
	expect_served(t, 0);
}

struct trial *trial_start(const struct failover_scenario *scenario, unsigned seed, bool trace)
{
	struct trial *t = xcalloc(1, sizeof(*t));

	sim_init(&t->s, seed, 0);
	t->s.trace = trace;
	snprintf(t->s.arguments, sizeof(t->s.arguments), " --scenario %s", scenario->name);
	cluster_start(t, scenario);
	return t;
}

void trial_free(struct trial *t)
{
	sim_fini(&t->s);
	free(t);
}

static void trial_run(const struct failover_scenario *scenario, unsigned seed, bool trace)
{
	struct trial *t = trial_start(scenario, seed, trace);

	scenario->run(t);
	expect_idle(&t->s);
	expect_served(t, 0);
	trial_repair(t);
	trial_free(t);
}

/* Runs the matching scenarios of one table. Returns whether `name` matched. */
static bool table_run(const struct failover_scenario *table, const char *name, unsigned first,
		      unsigned seeds, bool trace)
{
	bool list = strcmp(name, "list") == 0, found = list;

	for (const struct failover_scenario *c = table; c->name; c++) {
		unsigned n = c->every ? (seeds + c->every - 1) / c->every : seeds;

		if (list)
			puts(c->name);
		if (strcmp(name, "all") != 0 && strcmp(name, c->name) != 0)
			continue;
		for (unsigned i = 0; i < n; i++)
			trial_run(c, first + i, trace);
		printf("%s: %u seeds passed\n", c->name, n);
		found = true;
	}
	return found;
}

bool failover_run(const char *name, unsigned first, unsigned seeds, bool trace)
{
	bool found = table_run(failover_scenarios, name, first, seeds, trace);

	found |= table_run(no_move_scenarios, name, first, seeds, trace);
	found |= table_run(flap_scenarios, name, first, seeds, trace);
	found |= table_run(slow_scenarios, name, first, seeds, trace);
	if (!found)
		fprintf(stderr, "unknown scenario \"%s\"; try --scenario list\n", name);
	return found;
}
