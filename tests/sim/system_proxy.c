/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kube-proxy and the pod network. Each node forwards traffic according to its own snapshot of the
 * Services and EndpointSlices. A pod exists while the API server lists it in the slice
 * "<Service>-x".
 */
#include <assert.h>
#include <stdlib.h>

#include "metallb/xalloc.h"
#include "tests/sim/system.h"

#define SYNC_PERIOD (30 * S)

static void endpoints_read(struct proxy_rule *rule, struct json_object *slice)
{
	struct json_object *list = kube_json_get(slice, "endpoints");

	for (size_t k = 0; list && k < json_object_array_length(list); k++) {
		struct json_object *ep = json_object_array_get_idx(list, k);
		struct json_object *ip =
			json_object_array_get_idx(kube_json_get(ep, "addresses"), 0);
		int node = atoi(kube_json_str(ep, "nodeName") + strlen("node"));
		struct json_object *conditions = kube_json_get(ep, "conditions");

		if (!ip_parse(json_object_get_string(ip), &rule->pods[node]))
			continue;
		if (json_object_get_boolean(kube_json_get(conditions, "ready")))
			rule->ready |= 1u << node;
		else if (json_object_get_boolean(kube_json_get(conditions, "serving")))
			rule->terminating |= 1u << node;
	}
}

static void service_read(struct sim *s, const char *key, struct json_object *service)
{
	_cleanup_free_ char *slice = xasprintf("%s-x", key);
	struct json_object *spec = kube_json_get(service, "spec"),
			   *ports = kube_json_get(spec, "ports");
	struct json_object *ingress = kube_json_get(
		kube_json_get(kube_json_get(service, "status"), "loadBalancer"), "ingress");
	struct proxy_rule rule = {
		.local = strcmp(kube_json_str(spec, "externalTrafficPolicy"), "Local") == 0,
		.health_port =
			(unsigned)json_object_get_int(kube_json_get(spec, "healthCheckNodePort")),
	};

	if (!ports || !ingress)
		return;
	rule.port = (unsigned)json_object_get_int(
		kube_json_get(json_object_array_get_idx(ports, 0), "port"));
	endpoints_read(&rule, api_get(s, API_ENDPOINTSLICE, slice));
	for (size_t k = 0; k < json_object_array_length(ingress); k++) {
		assert(s->rules.n < VIPS_MAX);
		if (ip_parse(kube_json_str(json_object_array_get_idx(ingress, k), "ip"), &rule.vip))
			s->rules.items[s->rules.n++] = rule;
	}
}

static const struct proxy_rules *current_rules(struct sim *s)
{
	static const char prefix[] = "Service ";

	if (s->rules_valid)
		return &s->rules;
	s->rules_valid = true;
	s->rules = (struct proxy_rules){0};
	if (api_get(s, API_SERVICE, NS "/canary"))
		endpoints_read(&s->rules.canary, api_get(s, API_ENDPOINTSLICE, NS "/canary-x"));
	table_for_each (&s->objects, e)
		if (strncmp(e->key, prefix, strlen(prefix)) == 0)
			service_read(s, e->key + strlen(prefix), e->value);
	return &s->rules;
}

void proxies_notify(struct sim *s)
{
	s->rules_valid = false;
	for (unsigned i = 0; i < s->n; i++)
		if (s->nodes[i].proxy.sync_at == USEC_NEVER)
			s->nodes[i].proxy.sync_at = s->now + rand_between(s, 0, PROXY_SYNC_MAX) +
						    s->nodes[i].proxy.extra_lag;
}

void proxies_slow_down(struct sim *s)
{
	for (unsigned i = 0; i < s->n; i++)
		s->nodes[i].proxy.extra_lag =
			rand_below(s, 3) ? rand_between(s, 0, PROXY_LAG_MAX - S) : 0;
}

void proxy_tick(struct sim *s, unsigned i)
{
	struct host *n = &s->nodes[i];

	if (n->proxy.sync_at > s->now || n->proxy.stopped || n->off || n->api_unreachable)
		return;
	n->proxy.rules = *current_rules(s);
	n->proxy.sync_at = USEC_NEVER;
}

void proxy_start(struct sim *s, unsigned i, usec_t delay)
{
	struct sim_proxy *proxy = &s->nodes[i].proxy;

	sim_log(s, "node%u: kube-proxy starts", i);
	proxy->stopped = false;
	proxy->sync_at = s->now + delay;
}

void proxy_stop(struct sim *s, unsigned i)
{
	sim_log(s, "node%u: kube-proxy stops", i);
	s->nodes[i].proxy.stopped = true;
}

void proxy_flush(struct sim *s, unsigned i)
{
	sim_log(s, "node%u: the kube-proxy rules are deleted", i);
	s->nodes[i].proxy.rules = (struct proxy_rules){0};
	s->nodes[i].proxy.sync_at = s->now + SYNC_PERIOD;
}

int proxy_health_status(const struct sim *s, unsigned i, unsigned port)
{
	const struct sim_proxy *proxy = &s->nodes[i].proxy;

	for (size_t k = 0; !proxy->stopped && k < proxy->rules.n; k++)
		if (proxy->rules.items[k].health_port == port)
			return proxy->rules.items[k].ready >> i & 1 ? 200 : 503;
	return 0;
}

/* ---- forwarding ---- */

static const struct proxy_rule *rule_find(const struct proxy_rules *rules, const struct ip *vip,
					  unsigned port)
{
	for (size_t k = 0; k < rules->n; k++)
		if (rules->items[k].port == port && ip_eq(&rules->items[k].vip, vip))
			return &rules->items[k];
	return NULL;
}

static unsigned rule_endpoints(const struct proxy_rule *rule, unsigned i)
{
	unsigned usable = rule->local ? 1u << i : ~0u;

	/* Terminating endpoints are the fallback if no usable endpoint is ready. */
	return rule->ready & usable ? rule->ready & usable : rule->terminating & usable;
}

bool pods_are_reachable(const struct sim *s, unsigned from, unsigned to, bool forwarded)
{
	enum pod_network state = s->nodes[from].pod_network;

	if (state == PODS_NOT_FORWARDED && forwarded)
		return false;
	return from == to || (nodes_connected(s, from, to) && state != PODS_LOCAL_ONLY &&
			      s->nodes[to].pod_network == PODS_REACHABLE);
}

static bool pod_is_reachable(struct sim *s, const struct proxy_rule *rule, unsigned from,
			     unsigned to)
{
	const struct proxy_rule *current = rule_find(current_rules(s), &rule->vip, rule->port);

	return current && ip_eq(&current->pods[to], &rule->pods[to]) &&
	       !(s->apps[rule->vip.b[3]].drops_from >> from & 1) &&
	       pods_are_reachable(s, from, to, true);
}

/* Returns the number of endpoints that a client's requests reach through node i. */
static unsigned endpoints_reached(struct sim *s, unsigned i, const struct ip *vip, unsigned port)
{
	const struct proxy_rule *rule = rule_find(&s->nodes[i].proxy.rules, vip, port);
	unsigned n = 0;

	for (unsigned to = 0; rule && !s->apps[vip->b[3]].down && to < s->n; to++)
		n += rule_endpoints(rule, i) >> to & 1 && pod_is_reachable(s, rule, i, to);
	return n;
}

unsigned vip_working_nodes(struct sim *s, const struct ip *vip, unsigned port)
{
	unsigned nodes = 0;

	for (unsigned i = 0; i < s->n; i++)
		if (endpoints_reached(s, i, vip, port) > 0)
			nodes |= 1u << i;
	return nodes;
}

unsigned vip_delivering_nodes(struct sim *s, const struct ip *vip, unsigned port)
{
	unsigned reached[NODES_MAX], most = 0, nodes = 0;

	for (unsigned i = 0; i < s->n; i++) {
		reached[i] = endpoints_reached(s, i, vip, port);
		most = reached[i] > most ? reached[i] : most;
	}
	for (unsigned i = 0; i < s->n; i++) {
		const struct proxy_rule *rule = rule_find(&s->nodes[i].proxy.rules, vip, port);
		unsigned expected = most;

		if (rule && s->nodes[i].pod_network != PODS_REACHABLE)
			expected = (unsigned)__builtin_popcount(rule_endpoints(rule, i));
		if (2 * reached[i] > expected)
			nodes |= 1u << i;
	}
	return nodes;
}
