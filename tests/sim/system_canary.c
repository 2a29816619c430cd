/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The canary's pods and Service, and the connections that speakers make to them. Speakers and
 * kube-proxy learn about the pods from an EndpointSlice, which lags behind the pods.
 */
#include "metallb/xalloc.h"
#include "speaker/canary/protocol.h"
#include "tests/sim/system.h"

#define NODE_PORT       30000
#define READY_AFTER_MAX (2 * S) /* the period of the readiness probe */
/* The number of packets of a check whose loss delays it past its timeout. */
#define CRITICAL_PACKETS 4

static struct ip pod_ip(unsigned i, unsigned generation)
{
	const uint8_t b[] = {10, 244, (uint8_t)generation, (uint8_t)(i + 1)};

	return ip_from_v4(b);
}

/* ---- objects ---- */

void canary_slice_put(struct sim *s)
{
	_cleanup_(buf_fini) struct buf list = {0};
	char text[IP_STR_MAX];

	for (unsigned i = 0; i < s->n; i++) {
		const struct host *n = &s->nodes[i];
		struct ip ip = pod_ip(i, n->canary.listed_generation);

		buf_printf(&list,
			   "%s{'addresses':['%s'],'nodeName':'%s','conditions':{'ready':%s}}",
			   i ? "," : "", ip_format(&ip, text), n->name,
			   n->canary.unready || n->not_ready ? "false" : "true");
	}
	api_putf(s, API_ENDPOINTSLICE,
		 "{'metadata':{'namespace':'" NS "','name':'canary-x','uid':'canary-x','labels':{"
		 "'kubernetes.io/service-name':'canary'}},'addressType':'IPv4','endpoints':[%s],"
		 "'ports':[{'name':'echo','protocol':'TCP','port':%d}]}",
		 buf_str(&list), CANARY_PORT);
}

void canary_install(struct sim *s)
{
	api_putf(s, API_SERVICE,
		 "{'metadata':{'namespace':'" NS "','name':'canary'},'spec':{'type':'NodePort',"
		 "'clusterIP':'10.96.0.1','clusterIPs':['10.96.0.1'],'externalTrafficPolicy':'"
		 "Local',"
		 "'ports':[{'name':'echo','protocol':'TCP','port':%d,'nodePort':%d}]}}",
		 CANARY_PORT, NODE_PORT);
	canary_slice_put(s);
}

void canary_uninstall(struct sim *s)
{
	api_del(s, API_SERVICE, NS "/canary");
}

/* ---- pods ---- */

void canary_replace(struct sim *s, unsigned i, usec_t downtime)
{
	struct sim_canary *c = &s->nodes[i].canary;

	sim_log(s, "node%u: the canary stops", i);
	c->generation++;
	c->starts_at = downtime == USEC_NEVER ? USEC_NEVER : s->now + downtime;
}

static bool is_running(const struct sim *s, unsigned i)
{
	return !s->nodes[i].off && s->nodes[i].canary.starts_at <= s->now;
}

void canary_tick(struct sim *s, unsigned i)
{
	struct sim_canary *c = &s->nodes[i].canary;
	bool running = is_running(s, i);
	bool unready = !running;

	if (unready == c->unready && (!running || c->generation == c->listed_generation)) {
		c->report_at = 0;
		return;
	}
	if (!c->report_at)
		c->report_at = s->now + rand_between(s, 0, READY_AFTER_MAX);
	if (s->now < c->report_at)
		return;
	sim_log(s, "node%u: the canary is %s", i, unready ? "not ready" : "ready");
	c->unready = unready;
	c->listed_generation = c->generation;
	c->report_at = 0;
	canary_slice_put(s);
}

/* ---- connections ---- */

/* Reports whether a pod on node i accepts a connection to `ip` from the speaker of node `from`. */
static bool accepts(struct sim *s, unsigned from, unsigned i, const struct ip *ip)
{
	const struct sim_canary *c = &s->nodes[i].canary;
	struct ip own = pod_ip(i, c->generation);

	/* A NetworkPolicy never blocks the pod's own node. */
	return is_running(s, i) && ip_eq(ip, &own) && (!c->blocked || from == i) &&
	       rand_below(s, 100) >= c->drops;
}

bool canary_connect(struct sim *s, unsigned from, const struct check_request *request,
		    unsigned *replier)
{
	unsigned to = request->ip.b[3] - 1u;

	*replier = to;
	if (to != from &&
	    (rand_below(s, 100) < CRITICAL_PACKETS * s->loss || s->nodes[from].egress_filtered))
		return false;
	if (request->port == CANARY_PORT)
		return pods_are_reachable(s, from, to, false) && accepts(s, from, to, &request->ip);
	/* The node whose proxy rules select the canary. */
	unsigned via = s->translates_node_ports ? from : to;
	const struct proxy_rule *rule = &s->nodes[via].proxy.rules.canary;

	if (s->translates_node_ports && rule->ready)
		*replier = to = rand_member(s, rule->ready);
	else if (!nodes_connected(s, from, to) || s->nodes[to].node_ports_filtered)
		return false;
	return rule->ready >> to & 1 && pods_are_reachable(s, via, to, from != via) &&
	       accepts(s, from, to, &rule->pods[to]);
}
