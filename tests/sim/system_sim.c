/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Injects random, overlapping faults into a cluster: speaker crashes, stalls and restarts, power
 * loss, partitions, blocked ports, API server outages, gossip key rotation, invalid objects, and
 * changes to labels, endpoints and Services. A new speaker can have other links, subnets and
 * return gateways than its predecessor. Invariants:
 * 1. Every servable VIP has exactly one owner, except for a bounded time after a fault.
 * 2. An invalid object does not affect other objects.
 * 3. After convergence, status objects, Events and plans agree with the ARP replies.
 * 4. A new speaker starts announcing promptly once it reaches the API server.
 * 5. At rest, an update without new input changes no owner and starts no timer.
 * 6. After convergence, a VIP's owner has its return gateway if any eligible node has.
 *
 * While faults overlap, the owner need not be the best node; it must deliver once they have ended.
 * Single faults have tighter bounds; see `single_faults`. Neither they nor the link faults of
 * system_flaps.c may make any node announce a healthy owner's VIP. Each seed runs one of the two.
 *
 * Usage: system_sim [--seeds N] [--first SEED] [--seed SEED] [--trace] [MODE]
 * --speakers-only skips the simulations of the operator, and --operators-only skips the others.
 * --scenario NAME runs a scenario of system_scenarios.c instead; NAME can be "all" or "list".
 * --scenario baseline runs the comparison of system_baseline.c.
 * --scenario mistakes runs the invalid edits of system_mistakes.c.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/net/timers.h"
#include "tests/sim/system.h"

#define SERVICES        5
#define ADDRESSES       (SERVICES + 1) /* Service s0 has a second IP from another pool. */
#define SECOND_IP       256            /* address(SECOND_IP) is 192.0.3.1. */
#define ROUTED          4              /* The pool of this Service can have a return gateway. */
#define FAULTS          7
#define START           (10 * S) /* time for all speakers to start */
#define SAMPLE_INTERVAL (20 * MS)
#define QUIET           (20 * S)
/* Maximum time after the last fault during which a VIP may have no owner or several. */
#define VIOLATION_MAX (4 * S)
/* Bounds for a single fault, including network latency. */
#define FAILOVER_MAX (650 * MS)
#define START_MAX    (8 * S) /* Time allowed for a new speaker to reconcile every Service. */

/* The desired state and the active faults. */
struct testbed {
	struct sim s;
	bool mixed;           /* Some speakers send no heartbeats, like MetalLB's. */
	usec_t restart_grace; /* The speakers' restart grace period; 0 selects the default. */
	bool restarts_only;   /* Speakers only restart or stall, so no VIP may move. */
	/* If restarts_only is set: a bitmask of all nodes that have owned each VIP. */
	unsigned owners[ADDRESSES];
	unsigned last_owner[ADDRESSES];     /* A bitmask too, which a lapse does not clear. */
	bool cold_start[ADDRESSES];         /* See node_is_forgotten(). */
	unsigned healthy_owners[ADDRESSES]; /* Each VIP's owner, unless it gets the single fault. */
	bool partial;                       /* The run includes partial node failures. */
	bool gateway;                       /* The pool of ROUTED has a return gateway. */
	unsigned lacked_gateway;            /* Nodes that have been without that gateway. */
	bool excluded[NODES_MAX];
	bool exists[SERVICES];
	/*
	 * For each Service, the node index plus 1 from the last nodeAssigned Event, or 0 if there
	 * was none. An Event counts as confirmed once that node has written its status object.
	 */
	unsigned confirmed_event_node[SERVICES], last_event_node[SERVICES];
	/*
	 * Index of the Service with externalTrafficPolicy Local. `pods` marks the nodes that run
	 * this Service's pods.
	 */
	unsigned local;
	bool pods[NODES_MAX];
	unsigned n_cut, n_peers, n_invalid_peers;
	bool filtered, partitioned, was_cut;
	usec_t sample_interval, next_sample;
	usec_t last_fault;
	/* When a speaker last became ready, and the last process of each node that did. */
	usec_t last_ready;
	unsigned ready_incarnation[NODES_MAX];
	/* Since when each VIP has had no owner or several; 0 while it has exactly one. */
	usec_t violated_since[ADDRESSES];
	usec_t longest;
};

static struct ip address(unsigned k)
{
	uint8_t b[4] = {192, 0, (uint8_t)(2 + k / 256), (uint8_t)(k % 256 + 1)};

	return ip_from_v4(b);
}

static unsigned service_of(unsigned a)
{
	return a % SERVICES;
}

static unsigned number_of(unsigned a)
{
	return a < SERVICES ? a : SECOND_IP;
}

/* ---- invariants ---- */

static bool can_serve(const struct testbed *t, unsigned i, unsigned k)
{
	const struct host *n = &t->s.nodes[i];
	bool has_endpoints = !t->partial;

	/* Endpoints follow Node readiness only in runs with partial failures. */
	for (unsigned j = 0; j < t->s.n; j++)
		has_endpoints |= !t->s.nodes[j].not_ready;
	return has_endpoints && node_has_planned(&t->s, i) && !t->excluded[i] &&
	       n->nics[1] == NIC_UP && (k != t->local || (t->pods[i] && !n->not_ready));
}

unsigned vip_owners(const struct sim *s, unsigned side, unsigned k)
{
	struct ip vip = address(k);

	return vip_resolve(s, side, &vip);
}

static unsigned all_owners(const struct sim *s, unsigned a)
{
	return vip_owners(s, 0, number_of(a)) | vip_owners(s, 1, number_of(a));
}

static void nodes_list(const struct sim *s, unsigned set, struct buf *out)
{
	for (unsigned i = 0; i < s->n; i++)
		if (set >> i & 1)
			buf_printf(out, " node%u", i);
}

/* Logs the VIP's owners and each node's last decision. */
static void log_owners(struct sim *s, unsigned a)
{
	struct buf owners = {0};

	struct ip ip = address(number_of(a));
	char key[24];
	size_t j;

	nodes_list(s, all_owners(s, a), &owners);
	snprintf(key, sizeof(key), "default/s%u", service_of(a));
	sim_log(s, "address %u of %s is owned by:%s", a / SERVICES, key,
		owners.len ? buf_str(&owners) : " no node");
	buf_fini(&owners);
	for (unsigned i = 0; i < s->n; i++) {
		const struct applied_decision *applied =
			s->nodes[i].speaker
				? table_find(&plan_context(s->nodes[i].speaker->plan)->decisions,
					     key)
				: NULL;

		if (!applied || !decision_find_ip(&applied->d, &ip, &j) ||
		    j >= applied->d.l2.n_ips) {
			sim_log(s, "  node%u has not decided", i);
			continue;
		}
		const struct announce_l2_ip *d = &applied->d.l2.ips[j];

		sim_log(s, "  node%u: %s, elected %s, best %s%s", i,
			d->reason == ANNOUNCE_YES ? "announces" : announce_reason_text(d->reason),
			d->winner ? d->winner : "none", d->best ? d->best : "none",
			d->proxied ? ", proxy" : "");
	}
}

/*
 * Returns whether VIP `a` has exactly one owner on each side of a partition that has an eligible
 * node.
 */
static bool has_single_owner(const struct testbed *t, unsigned a)
{
	unsigned n_eligible[2] = {0};

	for (unsigned i = 0; i < t->s.n; i++)
		n_eligible[t->s.nodes[i].partition] += can_serve(t, i, service_of(a));
	for (unsigned side = 0; side < 2; side++) {
		unsigned set = n_eligible[side] > 0 ? vip_owners(&t->s, side, number_of(a)) : 1;

		/* Require exactly one owner, which must be powered on. */
		if (set == 0 || set & (set - 1) ||
		    (n_eligible[side] > 0 && t->s.nodes[__builtin_ctz(set)].off))
			return false;
	}
	return true;
}

/* Returns the bit of the node in `set`, which must not be empty, that ranks first for VIP `a`. */
static unsigned best_ranked(const struct sim *s, unsigned set, unsigned a)
{
	struct announce_candidate ranked[NODES_MAX] = {0};
	struct ip ip = address(service_of(a)); /* A Service's first IP ranks the nodes for both. */
	unsigned n = 0, best = 0;

	for (unsigned i = 0; i < s->n; i++)
		if (set >> i & 1)
			ranked[n++].node = s->nodes[i].name;
	announce_elect_rank(ranked, n, &ip);
	while (s->nodes[best].name != ranked[0].node)
		best++;
	return 1u << best;
}

/*
 * Fails if VIP `a` has changed its owner, because a move drops open connections. A lapsed or
 * forgotten owner may lose the VIP to any node. After a forgotten one, the VIP has a cold start,
 * and may then move on, but only to better-ranked nodes.
 */
static void moves_check(struct testbed *t, unsigned a)
{
	unsigned owners = vip_owners(&t->s, 0, number_of(a));

	t->owners[a] |= owners;
	if (owners)
		t->last_owner[a] = owners;
	for (unsigned i = 0; i < t->s.n; i++)
		if (t->gateway && !node_has_gateway(&t->s, i))
			t->lacked_gateway |= 1u << i;
	/* A node that loses or gains the gateway can cause a move, and preemption can follow. */
	if (a == ROUTED && t->owners[a] & t->lacked_gateway)
		return;
	for (unsigned i = 0; i < t->s.n; i++) {
		bool forgotten = t->last_owner[a] == 1u << i && node_is_forgotten(&t->s, i);

		t->cold_start[a] |= forgotten;
		if (forgotten || t->s.nodes[i].lapsed)
			t->owners[a] &= ~(1u << i);
	}
	if (!owners || !(t->owners[a] & (t->owners[a] - 1)))
		return;
	if (!t->cold_start[a] || !(owners & best_ranked(&t->s, t->owners[a], a)))
		fail(&t->s, "address %u of s%u has moved", a / SERVICES, service_of(a));
	t->owners[a] = owners;
}

static void violation_begin(struct testbed *t, unsigned a)
{
	t->violated_since[a] = t->s.now;
	if (t->s.trace)
		log_owners(&t->s, a);
}

static void starts_check(struct sim *s)
{
	for (unsigned i = 0; i < s->n; i++) {
		const struct host *n = &s->nodes[i];
		usec_t since = n->stalled_until > n->started ? n->stalled_until : n->started;

		since = n->api_restored_at > since ? n->api_restored_at : since;
		if (node_is_running(s, i) && !n->terminating && !n->api_unreachable &&
		    s->now - since > START_MAX && !plan_stats(n->speaker->plan).first_pass_done)
			fail(s, "node%u has no initial plan after %.1f s", i,
			     (double)(s->now - since) / 1e6);
	}
}

static void readiness_track(struct testbed *t)
{
	for (unsigned i = 0; i < t->s.n; i++) {
		if (t->ready_incarnation[i] == t->s.nodes[i].incarnation ||
		    !node_has_planned(&t->s, i))
			continue;
		t->ready_incarnation[i] = t->s.nodes[i].incarnation;
		t->last_ready = t->s.now;
	}
}

/* Reports whether VIP `a` may still have no owner or several, `duration` after the last fault. */
static bool is_tolerated(const struct testbed *t, unsigned a, usec_t duration)
{
	if (duration <= (t->mixed ? 8 : 1) * VIOLATION_MAX)
		return true;
	/* A new speaker waits for an owner that it has never heard, instead of replying for it. */
	return !t->mixed && t->s.now - t->last_ready <= OWNER_WAIT_MAX && !all_owners(&t->s, a);
}

static void check(struct sim *s)
{
	struct testbed *t = container_of(s, struct testbed, s);

	if (s->now < t->next_sample)
		return;
	t->next_sample = s->now + t->sample_interval;
	starts_check(s);
	readiness_track(t);
	for (unsigned a = 0; a < ADDRESSES; a++) {
		if (t->restarts_only)
			moves_check(t, a);
		if (!t->exists[service_of(a)] || has_single_owner(t, a)) {
			t->violated_since[a] = 0;
			continue;
		}
		if (t->violated_since[a] == 0)
			violation_begin(t, a);
		usec_t since =
			t->violated_since[a] > t->last_fault ? t->violated_since[a] : t->last_fault;

		if (s->now - since > t->longest)
			t->longest = s->now - since;
		if (is_tolerated(t, a, s->now - since))
			continue;
		log_owners(s, a);
		fail(s, "%.1f s without exactly one owner for address %u of s%u",
		     (double)(s->now - since) / 1e6, a / SERVICES, service_of(a));
	}
}

/* Returns the owners of all of the Service's VIPs. */
static unsigned service_owners(const struct sim *s, unsigned k)
{
	return all_owners(s, k) | (k == 0 ? all_owners(s, SERVICES) : 0);
}

static bool is_status_of(struct json_object *status, unsigned k, unsigned i)
{
	struct json_object *labels = kube_json_get(kube_json_get(status, "metadata"), "labels");

	return (unsigned)atoi(kube_json_str(labels, CACHE_LABEL_SERVICE) + 1) == k &&
	       (unsigned)atoi(kube_json_str(labels, CACHE_LABEL_NODE) + 4) == i;
}

/* Counts the ServiceL2Status objects for Service k and node i. */
static unsigned status_count(const struct sim *s, unsigned k, unsigned i)
{
	unsigned n = 0;

	table_for_each (&s->objects, e)
		n += strncmp(e->key, "ServiceL2Status ", 16) == 0 && is_status_of(e->value, k, i);
	return n;
}

/* The Service's status objects must name exactly its owners. */
static void status_check(struct sim *s, unsigned k)
{
	struct buf reported = {0}, actual = {0};

	nodes_list(s, service_owners(s, k), &actual);
	for (unsigned i = 0; i < s->n; i++)
		for (unsigned n = status_count(s, k, i); n > 0; n--)
			buf_printf(&reported, " node%u", i);
	if (strcmp(buf_str(&reported), buf_str(&actual)) != 0)
		fail(s, "ServiceL2Status of s%u:%s, actual owners:%s", k, buf_str(&reported),
		     buf_str(&actual));
	buf_fini(&reported);
	buf_fini(&actual);
}

/* Checks that every speaker's decision for Service k names the VIP's actual owner. */
static void reason_check(struct sim *s, unsigned k)
{
	char key[24];

	snprintf(key, sizeof(key), "default/s%u", k);
	for (unsigned i = 0; i < s->n; i++) {
		const struct applied_decision *applied =
			s->nodes[i].speaker
				? table_find(&plan_context(s->nodes[i].speaker->plan)->decisions,
					     key)
				: NULL;

		for (unsigned j = 0; applied && j < applied->d.l2.n_ips; j++) {
			const char *winner = applied->d.l2.ips[j].winner;

			if (winner && vip_owners(s, 0, j ? SECOND_IP : k) != 1u << atoi(winner + 4))
				fail(s,
				     "node%u wrongly reports %s as the owner of address %u of %s",
				     i, winner, j, key);
		}
	}
}

/*
 * Tracks the last nodeAssigned Event. Nodes learn about interim owners from status objects, so an
 * owner that released the VIP before writing its status object is ignored.
 */
static void on_event(struct sim *s, unsigned i, const struct outbox_item *item)
{
	struct testbed *t = container_of(s, struct testbed, s);
	unsigned k = (unsigned)atoi(strchr(item->object, '/') + 2);

	if (strcmp(item->reason, "nodeAssigned") != 0 || !strstr(item->text, "layer2"))
		return;
	t->last_event_node[k] = i + 1;
	if (status_count(s, k, i))
		t->confirmed_event_node[k] = i + 1;
}

static void log_status(struct sim *s, struct json_object *status, const char *what)
{
	struct json_object *labels = kube_json_get(kube_json_get(status, "metadata"), "labels");

	sim_log(s, "ServiceL2Status of %s for %s %s", kube_json_str(labels, CACHE_LABEL_SERVICE),
		kube_json_str(labels, CACHE_LABEL_NODE), what);
}

static void on_object(struct sim *s, enum api_kind kind, struct json_object *old,
		      struct json_object *now)
{
	struct testbed *t = container_of(s, struct testbed, s);

	if (kind != API_SERVICEL2STATUS || (old && now))
		return;
	log_status(s, old ? old : now, old ? "deleted" : "created");
	if (old)
		return;
	for (unsigned k = 0; k < SERVICES; k++)
		if (t->last_event_node[k] > 0 && is_status_of(now, k, t->last_event_node[k] - 1))
			t->confirmed_event_node[k] = t->last_event_node[k];
}

static void event_check(struct testbed *t, unsigned k)
{
	/* A node without API access can neither emit Events nor see other owners. */
	if (!t->was_cut && t->confirmed_event_node[k] > 0 &&
	    !(service_owners(&t->s, k) >> (t->confirmed_event_node[k] - 1) & 1))
		fail(&t->s, "the last Event wrongly names node%u as the owner of s%u",
		     t->confirmed_event_node[k] - 1, k);
}

static void gateway_check(struct testbed *t)
{
	unsigned suitable = 0;

	for (unsigned i = 0; i < t->s.n; i++)
		if (can_serve(t, i, ROUTED) && node_has_gateway(&t->s, i))
			suitable |= 1u << i;
	if (suitable && !(all_owners(&t->s, ROUTED) & suitable))
		fail(&t->s, "the owner of s%d has no return gateway, but the nodes %#x have",
		     ROUTED, suitable);
}

/* Valid BGPPeers must have sessions regardless of invalid ones. */
static void peers_check(struct testbed *t)
{
	for (unsigned i = 0; i < t->s.n; i++) {
		if (!node_is_running(&t->s, i) ||
		    !plan_stats(t->s.nodes[i].speaker->plan).first_pass_done)
			continue;
		for (unsigned k = 0; k < t->n_peers; k++) {
			char name[16];

			snprintf(name, sizeof(name), "good%u", k);
			if (!bgp_router_find(&t->s.nodes[i].speaker->router, name))
				fail(&t->s, "node%u has no session for the BGPPeer %s", i, name);
		}
	}
}

/* ---- user actions ---- */

static void service_put(struct testbed *t, unsigned k)
{
	bool local = k == t->local;

	t->exists[k] = true;
	api_putf(&t->s, API_SERVICE,
		 "{'metadata':{'namespace':'default','name':'s%u'},'spec':{'type':'LoadBalancer',"
		 "'clusterIP':'10.9.0.%u','externalTrafficPolicy':'%s','ports':[{'port':80}],"
		 "'healthCheckNodePort':%u},"
		 "'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.%u'}%s]}}}",
		 k, k + 1, local ? "Local" : "Cluster", local ? HEALTH_PORTS + k : 0, k + 1,
		 k == 0 ? ",{'ip':'192.0.3.1'}" : "");
}

static void endpoints_put(struct testbed *t, unsigned k)
{
	unsigned nodes = 0;

	for (unsigned i = 0; i < t->s.n; i++)
		if (k != t->local || t->pods[i])
			nodes |= 1u << i;
	slice_put(&t->s, "default", k, nodes, 0);
}

static void on_node_readiness(struct sim *s, unsigned node)
{
	(void)node;
	for (unsigned k = 0; k < SERVICES; k++)
		endpoints_put(container_of(s, struct testbed, s), k);
}

static void peer_put(struct testbed *t, const char *name, const char *spec)
{
	api_putf(&t->s, API_BGPPEER,
		 "{'apiVersion':'metallb.io/v1beta2','metadata':{'namespace':'" NS "','name':'%s'},"
		 "'spec':{'myASN':64512,'peerASN':64513,%s}}",
		 name, spec);
}

static void objects_make(struct testbed *t)
{
	struct sim *s = &t->s;

	api_putf(s, API_IPADDRESSPOOL,
		 "{'metadata':{'namespace':'" NS "','name':'pool'},'spec':{'addresses':["
		 "'192.0.2.1-192.0.2.4']}}");
	api_putf(s, API_IPADDRESSPOOL,
		 "{'metadata':{'namespace':'" NS "','name':'other'},'spec':{'addresses':["
		 "'192.0.3.1/32']}}");
	api_putf(s, API_IPADDRESSPOOL,
		 "{'metadata':{'namespace':'" NS "','name':'routed'},'spec':{'addresses':["
		 "'192.0.2.5/32']%s}}",
		 t->gateway ? ",'returnGateways':['" SPARE_GATEWAY "']" : "");
	api_putf(s, API_L2ADVERTISEMENT,
		 "{'metadata':{'namespace':'" NS "','name':'all'},'spec':{}}");
	api_putf(s, API_BGPADVERTISEMENT,
		 "{'metadata':{'namespace':'" NS "','name':'all'},'spec':{}}");
	for (unsigned k = 0; k < t->n_peers; k++) {
		char name[16], spec[64];

		snprintf(name, sizeof(name), "good%u", k);
		snprintf(spec, sizeof(spec), "'peerAddress':'10.1.0.%u'", k + 1);
		peer_put(t, name, spec);
	}
	for (unsigned k = 0; k < SERVICES; k++) {
		service_put(t, k);
		endpoints_put(t, k);
	}
}

/* ---- faults ---- */

static bool other_node_can_serve(const struct testbed *t, unsigned except)
{
	for (unsigned i = 0; i < t->s.n; i++)
		if (i != except && can_serve(t, i, t->local) && can_serve(t, i, t->local + 1))
			return true;
	return false;
}

static void speaker_fault(struct testbed *t, unsigned i)
{
	struct sim *s = &t->s;
	struct host *n = &s->nodes[i];

	if (!n->speaker)
		return;
	if (rand_below(s, 3) == 0)
		node_crash(s, i);
	else if (rand_below(s, 2) && !n->api_unreachable)
		node_terminate(s, i, t->restarts_only || rand_below(s, 3));
	else
		process_stall(s, i, 3 * S);
}

static void power_fault(struct testbed *t, unsigned i)
{
	struct host *n = &t->s.nodes[i];

	/* A reboot takes at least 5 s. */
	if (n->off ? t->s.now - n->off_since > 5 * S
		   : other_node_can_serve(t, i) && !n->api_unreachable)
		node_power(&t->s, i, n->off);
}

static void partition_fault(struct testbed *t)
{
	if (t->filtered)
		return; /* one network fault at a time */
	t->partitioned = !t->partitioned;
	sim_log(&t->s, "%s", t->partitioned ? "the network is partitioned" : "the partition heals");
	for (unsigned i = 0; i < t->s.n; i++)
		t->s.nodes[i].partition = t->partitioned ? rand_below(&t->s, 2) : 0;
}

/* Blocks or unblocks a random set of ports, on one node or all, in one direction or both. */
static void filter_fault(struct testbed *t)
{
	struct sim *s = &t->s;
	unsigned ports = 1 + rand_below(s, (1 << PORTS) - 1), target = rand_below(s, s->n + 1);
	unsigned directions = 1 + rand_below(s, 3);

	/*
	 * With blocked ports, speakers rely on Pod readiness. Skip this fault if a node may be
	 * unable to see Pod readiness, or if BGP sessions could delay readiness.
	 */
	if (t->partitioned || t->n_cut > 0 || t->n_peers + t->n_invalid_peers > 0)
		return;
	t->filtered = !t->filtered;
	memset(s->closed, 0, sizeof(s->closed));
	sim_log(s, "%s (ports %u, node %u, directions %u)",
		t->filtered ? "ports are closed" : "all ports are open", ports, target, directions);
	for (unsigned p = 0; t->filtered && p < PORTS; p++)
		for (unsigned a = 0; a < s->n; a++)
			for (unsigned b = 0; b < s->n; b++)
				s->closed[p][a][b] =
					ports >> p & 1 &&
					(target == s->n || (directions & 1 && target == a) ||
					 (directions & 2 && target == b));
}

static void set_api_unreachable(struct testbed *t, unsigned i, bool unreachable)
{
	t->n_cut += unreachable ? 1 : -1u;
	api_set_unreachable(&t->s, i, unreachable);
}

static void api_fault(struct testbed *t, unsigned i)
{
	const struct host *n = &t->s.nodes[i];

	if (n->off || n->terminating || n->deleted || t->filtered)
		return;
	t->was_cut = true;
	set_api_unreachable(t, i, !n->api_unreachable);
}

static void key_fault(struct testbed *t)
{
	uint8_t key[16];

	for (size_t i = 0; i < sizeof(key); i++)
		key[i] = (uint8_t)rand_below(&t->s, 256);
	struct gsp_keyring ring = {.n = 1, .keys = {{.len = sizeof(key)}}};

	memcpy(ring.keys[0].bytes, key, sizeof(key));
	/* The operator retains the previous keys. */
	for (size_t i = 0; i < t->s.secret.n && ring.n < GSP_SECRETS_MAX; i++)
		ring.keys[ring.n++] = t->s.secret.keys[i];
	t->s.secret = ring;
	sim_log(&t->s, "the gossip key is rotated");
	secret_change(&t->s, rand_below(&t->s, 2) ? 20 * S : 120 * S);
}

/* Replaces the speaker with one that has the opposite heartbeat setting. */
static void version_fault(struct testbed *t, unsigned i)
{
	if (!node_is_running(&t->s, i) || t->s.nodes[i].terminating)
		return;
	sim_log(&t->s, "node%u: switching the speaker version", i);
	t->s.nodes[i].switch_version = true;
	node_terminate(&t->s, i, true);
}

static void label_fault(struct testbed *t, unsigned i)
{
	if (t->n_cut > 0 || (!t->excluded[i] && !other_node_can_serve(t, i)))
		return;
	bool labelled = rand_below(&t->s, 2);

	t->excluded[i] = !t->excluded[i];
	sim_log(&t->s, "node%u: %s", i,
		!t->excluded[i] ? "may announce again"
		: labelled      ? "excluded by its label"
				: "NetworkUnavailable");
	node_put(&t->s, i, t->excluded[i] && labelled ? ",'" ANNOUNCE_EXCLUDE_LABEL "':''" : "",
		 !t->excluded[i] || labelled);
}

static void service_fault(struct testbed *t, unsigned k)
{
	char key[24];

	if (t->n_cut > 0)
		return;
	snprintf(key, sizeof(key), "default/s%u", k);
	sim_log(&t->s, "Service s%u %s", k, t->exists[k] ? "deleted" : "created");
	if (!t->exists[k]) {
		service_put(t, k);
		return;
	}
	t->exists[k] = false;
	api_del(&t->s, API_SERVICE, key);
}

static void pods_fault(struct testbed *t, unsigned i)
{
	if (t->n_cut > 0 || (t->pods[i] && !other_node_can_serve(t, i)))
		return;
	t->pods[i] = !t->pods[i];
	sim_log(&t->s, "node%u: %s", i, t->pods[i] ? "has a ready pod" : "has no ready pod");
	endpoints_put(t, t->local);
}

/* Creates an invalid object, which must not affect any other. */
static void object_fault(struct testbed *t)
{
	static const char *const peers[] = {
		"'peerAddress':'fe80::1'",
		"'peerAddress':'10.1.0.77','sourceAddress':'2001:db8::1'",
		"'peerAddress':'10.1.0.78','holdTime':'1s'",
		"'peerAddress':'10.1.0.1'", /* same address as the peer good0 */
		"'peerAddress':'10.1.0.79','passwordSecret':{'name':'none'}",
		"'peerAddress':'10.1.0.80','bfdProfile':'none'",
		"'peerAddress':'nonsense'",
	};
	static const char *const pools[] = {"192.0.2.10-192.0.2.5", "192.0.2.0/25", "nonsense"};
	struct sim *s = &t->s;
	unsigned k = rand_below(s, ARRAY_SIZE(peers) + ARRAY_SIZE(pools) + 1);

	/*
	 * Some invalid peers never establish a session, which delays Pod readiness; see
	 * filter_fault().
	 */
	if (k < ARRAY_SIZE(peers) && t->filtered)
		return;
	t->n_invalid_peers += k < ARRAY_SIZE(peers);

	sim_log(s, "creating invalid object %u", k);
	if (k < ARRAY_SIZE(peers))
		peer_put(t, "wrong", peers[k]);
	else if (k < ARRAY_SIZE(peers) + ARRAY_SIZE(pools))
		api_putf(s, API_IPADDRESSPOOL,
			 "{'metadata':{'namespace':'" NS "','name':'wrong','creationTimestamp':"
			 "'2030-01-01T00:00:00Z'},'spec':{'addresses':['%s']}}",
			 pools[k - ARRAY_SIZE(peers)]);
	else
		api_putf(s, API_BGPADVERTISEMENT,
			 "{'metadata':{'namespace':'" NS "','name':'wrong'},'spec':{'communities':["
			 "'none'],'aggregationLength':99}}");
}

static void fault(struct testbed *t)
{
	struct sim *s = &t->s;
	unsigned i = rand_below(s, s->n), what = rand_below(s, t->mixed ? 8 : 11);

	t->last_fault = s->now;
	switch (what) {
	case 0:
	case 1:
		speaker_fault(t, i);
		break;
	case 2:
		power_fault(t, i);
		break;
	case 3:
		label_fault(t, i);
		break;
	case 4:
		service_fault(t, rand_below(s, SERVICES));
		break;
	case 5:
		pods_fault(t, i);
		break;
	case 6:
		object_fault(t);
		break;
	case 7:
		if (t->mixed)
			version_fault(t, i);
		else
			partition_fault(t);
		break;
	case 8:
		filter_fault(t);
		break;
	case 9:
		api_fault(t, i);
		break;
	case 10:
		key_fault(t);
		break;
	}
}

static void partial_fault(struct testbed *t, unsigned i)
{
	struct sim *s = &t->s;

	if (!other_node_can_serve(t, i))
		return;
	t->last_fault = s->now;
	switch (rand_below(s, 5)) {
	case 0:
		kubelet_set_dead(s, i, true);
		if (rand_below(s, 2))
			node_crash(s, i);
		break;
	case 1:
		proxy_stop(s, i);
		break;
	case 2:
		proxy_flush(s, i);
		break;
	case 3:
		s->nodes[i].pod_network = rand_below(s, 2) ? PODS_LOCAL_ONLY : PODS_NOT_FORWARDED;
		sim_log(s, "node%u: the pod network fails (mode %d)", i,
			(int)s->nodes[i].pod_network);
		break;
	case 4:
		second_nic_set(s, i, s->nodes[i].nics[1] == NIC_UP ? NIC_NO_CARRIER : NIC_UP);
		break;
	}
}

/* Reports whether the VIP's owner cannot deliver traffic although an eligible, healthy node can. */
static bool is_misplaced(struct testbed *t, unsigned a)
{
	struct sim *s = &t->s;
	struct ip vip = address(number_of(a));
	unsigned working = vip_working_nodes(s, &vip, 80);

	for (unsigned i = 0; i < s->n && !(all_owners(s, a) & working); i++)
		if (working >> i & 1 && can_serve(t, i, service_of(a)) &&
		    s->nodes[i].pod_network == PODS_REACHABLE)
			return true;
	return false;
}

static void restart_fault(struct testbed *t)
{
	struct sim *s = &t->s;

	t->last_fault = s->now;
	if (rand_below(s, 4)) {
		speaker_fault(t, rand_below(s, s->n));
		return;
	}
	for (unsigned i = 0; i < s->n; i++)
		if (node_is_running(s, i))
			node_crash(s, i);
}

static void repair_all(struct testbed *t)
{
	struct sim *s = &t->s;

	if (t->partitioned)
		partition_fault(t);
	if (t->filtered)
		filter_fault(t);
	for (unsigned i = 0; i < s->n; i++) {
		struct host *n = &s->nodes[i];

		if (n->api_unreachable)
			set_api_unreachable(t, i, false);
		node_repair(s, i);
	}
	t->last_fault = s->now;
}

/* ---- running one seed ---- */

static struct testbed *testbed_new(unsigned seed, bool trace)
{
	struct testbed *t = xcalloc(1, sizeof(*t));

	t->sample_interval = SAMPLE_INTERVAL;
	sim_init(&t->s, seed, 2);
	t->s.trace = trace;
	t->s.links_vary = true;
	t->s.secret = (struct gsp_keyring){.n = 1, .keys = {{"0123456789abcdef", 16}}};
	return t;
}

static void testbed_free(struct testbed *t)
{
	sim_fini(&t->s);
	free(t);
}

/* Starts the cluster and waits until the speakers have reconciled every Service once. */
static void testbed_start(struct testbed *t)
{
	struct sim *s = &t->s;

	for (unsigned i = 0; i < s->n; i++) {
		t->pods[i] = i < 2 || rand_below(s, 2);
		node_init(s, i, !t->mixed || rand_below(s, 2));
		s->nodes[i].opt.data_plane = t->gateway;
		if (t->restart_grace)
			s->nodes[i].opt.graceful_restart_time = t->restart_grace;
	}
	/* Only the node checks detect partial faults. Other runs alternate. */
	if (t->partial || s->seed & 1)
		canary_install(s);
	objects_make(t);
	for (unsigned i = 0; i < s->n; i++)
		node_start(s, i);
	sim_run(s, START);
	readiness_track(t);
	t->last_ready = 0;
	t->last_fault = s->now;
	s->check = check;
}

static usec_t random_faults_run(unsigned seed, bool trace)
{
	struct testbed *t = testbed_new(seed, trace);
	struct sim *s = &t->s;
	usec_t longest;

	s->n = 2 + rand_below(s, NODES_MAX - 1);
	s->on_event = on_event;
	s->on_object_change = on_object;
	s->loss = rand_below(s, 4) ? 0 : 3;
	t->mixed = rand_below(s, 6) == 0;
	t->restarts_only = !t->mixed && rand_below(s, 5) == 0;
	t->n_peers = rand_below(s, 3);
	t->partial = seed % 3 == 0 && !t->mixed && !t->restarts_only;
	t->gateway = !t->mixed && rand_below(s, 4); /* MetalLB's algorithm ignores gateways. */
	if (t->partial) {
		s->n_networks = 2;
		s->strict_arp = rand_below(s, 2);
		s->on_node_readiness = on_node_readiness;
	}
	testbed_start(t);
	/* Record the owners now, because the first fault can stop them before the first sample. */
	for (unsigned a = 0; a < ADDRESSES && t->restarts_only; a++)
		moves_check(t, a);
	if (rand_below(s, 2))
		proxies_slow_down(s);
	for (unsigned i = 0; i < FAULTS; i++) {
		if (t->restarts_only)
			restart_fault(t);
		else if (t->partial && rand_below(s, 3) == 0)
			partial_fault(t, rand_below(s, s->n));
		else
			fault(t);
		sim_run(s, rand_below(s, 3) ? rand_between(s, 0, 2 * S)
					    : rand_between(s, 2 * S, 15 * S));
	}
	repair_all(t);
	/* A node that has just booted gets its VIPs START_WAIT after it has become healthy. */
	sim_run(s, QUIET + START_WAIT);
	for (unsigned k = 0; k < SERVICES; k++) {
		if (!t->exists[k])
			continue;
		status_check(s, k);
		reason_check(s, k);
		event_check(t, k);
	}
	peers_check(t);
	if (t->gateway && t->exists[ROUTED])
		gateway_check(t);
	for (unsigned a = 0; a < ADDRESSES; a++)
		if (is_misplaced(t, a))
			fail(s, "the owner of s%u cannot deliver, but another node can",
			     service_of(a));
	expect_idle(s);
	longest = t->longest;
	testbed_free(t);
	return longest;
}

/* ---- single faults and their outage bounds ---- */

static void kill_speaker(struct testbed *t, unsigned i)
{
	node_crash(&t->s, i);
}

static void replace_speaker(struct testbed *t, unsigned i)
{
	node_terminate(&t->s, i, true);
}

static void shut_down_node(struct testbed *t, unsigned i)
{
	node_terminate(&t->s, i, false);
}

static void power_off(struct testbed *t, unsigned i)
{
	node_power(&t->s, i, false);
}

/* Blocks the heartbeat and gossip ports. ICMP and Ethernet frames still pass. */
static void block_all_ports(struct testbed *t, unsigned i)
{
	for (int p = 0; p < PORTS; p++)
		for (unsigned k = 0; k < t->s.n; k++)
			t->s.closed[p][i][k] = t->s.closed[p][k][i] = true;
}

static const struct single_fault {
	const char *name;
	void (*inject)(struct testbed *t, unsigned i);
	usec_t max_outage;    /* longest allowed time without exactly one owner */
	usec_t restart_grace; /* The restart grace period; 0 selects the default. */
} single_faults[] = {
	{"speaker killed", kill_speaker, FAILOVER_MAX, 0},
	{"speaker replaced", replace_speaker, HANDOVER_MAX, 0},
	{"node shut down", shut_down_node, HANDOVER_MAX, 0},
	{"node without power", power_off, FAILOVER_MAX, 0},
	/* The run outlasts the restart grace period. */
	{"all ports closed", block_all_ports, S, 5 * S},
};
static usec_t single_worst[ARRAY_SIZE(single_faults)];

static void announcement_check(struct sim *s, unsigned i, const struct ip *vip)
{
	const struct testbed *t = container_of(s, struct testbed, s);

	for (unsigned a = 0; a < ADDRESSES; a++) {
		struct ip ip = address(number_of(a));

		if (ip_eq(vip, &ip) && t->healthy_owners[a] & ~(1u << i))
			fail(s, "node%u announces s%u, which has a healthy owner", i,
			     service_of(a));
	}
}

static void single_run(unsigned seed, bool trace)
{
	unsigned what = seed % ARRAY_SIZE(single_faults);
	const struct single_fault *f = &single_faults[what];
	struct testbed *t = testbed_new(seed, trace);
	struct sim *s = &t->s;

	s->n = 3 + rand_below(s, NODES_MAX - 2);
	s->reliable_api = true;
	t->restart_grace = f->restart_grace;
	testbed_start(t);
	sim_run(s, rand_between(s, 5 * S, 6 * S));
	t->sample_interval = MS;
	t->longest = t->next_sample = 0;
	t->last_fault = s->now;
	unsigned i = rand_below(s, s->n);

	sim_log(s, "node%u: %s", i, f->name);
	for (unsigned a = 0; a < ADDRESSES; a++)
		t->healthy_owners[a] = all_owners(s, a) & ~(1u << i);
	s->on_announcement = announcement_check;
	f->inject(t, i);
	sim_run(s, 15 * S);
	if (t->longest > f->max_outage)
		fail(s, "%s: %.3f s without exactly one owner", f->name, (double)t->longest / 1e6);
	if (t->longest > single_worst[what])
		single_worst[what] = t->longest;
	testbed_free(t);
}

int main(int argc, char **argv)
{
	unsigned seeds = 200, first = 1;
	usec_t longest = 0;
	bool trace = false, speakers_only = false, operators_only = false;
	const char *scenario = NULL;

	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--trace") == 0)
			trace = true;
		else if (strcmp(argv[i], "--speakers-only") == 0)
			speakers_only = true;
		else if (strcmp(argv[i], "--operators-only") == 0)
			operators_only = true;
		else if (i + 1 == argc)
			return 2;
		else if (strcmp(argv[i], "--scenario") == 0)
			scenario = argv[++i];
		else if (strcmp(argv[i], "--seeds") == 0)
			seeds = (unsigned)strtoul(argv[++i], NULL, 10);
		else if (strcmp(argv[i], "--first") == 0)
			first = (unsigned)strtoul(argv[++i], NULL, 10);
		else if (strcmp(argv[i], "--seed") == 0) {
			first = (unsigned)strtoul(argv[++i], NULL, 10);
			seeds = 1;
		}
	}
	if (scenario && strcmp(scenario, "baseline") == 0) {
		baseline_run(first, seeds, trace);
		return 0;
	}
	if (scenario && strcmp(scenario, "mistakes") == 0) {
		for (unsigned i = 0; i < seeds; i++)
			mistakes_run(first + i, trace);
		return 0;
	}
	if (scenario)
		return failover_run(scenario, first, seeds, trace) ? 0 : 2;
	for (unsigned i = 0; i < seeds && !speakers_only; i++) {
		addresses_run(first + i, trace);
		tenants_run(first + i, trace);
	}
	if (operators_only)
		return 0;
	for (unsigned i = 0; i < seeds; i++) {
		usec_t t = random_faults_run(first + i, trace);

		longest = t > longest ? t : longest;
		if ((first + i) / ARRAY_SIZE(single_faults) % 2)
			flaps_run(first + i, trace);
		else
			single_run(first + i, trace);
	}
	printf("%u seeds, %u faults each: never more than %.2f s without exactly one owner\n",
	       seeds, FAULTS, (double)longest / 1e6);
	for (unsigned i = 0; i < ARRAY_SIZE(single_faults); i++)
		printf("%s: at most %.3f s\n", single_faults[i].name,
		       (double)single_worst[i] / 1e6);
	return 0;
}
