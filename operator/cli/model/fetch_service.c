/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches the facts about one Service. Only the lists that are filtered on arrival grow with the
 * number of other Services: the Services and, with aggregates, the ServiceBGPStatuses.
 */
#include <string.h>
#include <sys/param.h>

#include "metallb/cache.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/connection.h"
#include "operator/cli/model/fetch_impl.h"
#include "operator/cli/vip/vip_poller.h"

/* The facts that are fetched only in part, or only for a prediction. */
#define NARROWED                                                                                   \
	(FACT_BIT(FACT_SERVICES) | FACT_BIT(FACT_SLICES) | FACT_BIT(FACT_SERVICE_EVENTS) |         \
	 FACT_BIT(FACT_L2STATUSES) | FACT_BIT(FACT_BGPSTATUSES) | FACT_BIT(FACT_DEPLOYMENTS) |     \
	 FACT_BIT(FACT_DAEMONSETS) | FACT_BIT(FACT_NAMESPACES))

struct target {
	json_object *service;
	const char *ns, *name;
	struct table ips; /* its load balancer IPs and spec.externalIPs, as text */
	/* With policy Local, the widest aggregates of its IPs, by family. Otherwise IP_NONE. */
	struct prefix aggregates[2];
	struct table neighbors; /* "namespace/name" of the other Services in these aggregates */
	bool needs_prediction;  /* it is pending, and the operator has given no reason */
};

static json_object *ingress_of(json_object *service)
{
	return kube_json_get(json_at(service, "status", "loadBalancer"), "ingress");
}

static void target_init(struct target *t, json_object *service)
{
	*t = (struct target){.service = service,
			     .ns = kube_meta_str(service, "namespace"),
			     .name = kube_meta_str(service, "name")};
	json_for_each (ingress_of(service), entry)
		if (*kube_json_str(entry, "ip"))
			table_set(&t->ips, kube_json_str(entry, "ip"), t);
	json_for_each (json_at(service, "spec", "externalIPs"), ip)
		if (ip)
			table_set(&t->ips, json_object_get_string(ip), t);
	t->needs_prediction = json_is(kube_json_get(service, "spec"), "type", "LoadBalancer") &&
			      json_count(ingress_of(service)) == 0 &&
			      !json_find(json_at(service, "status", "conditions"), "type",
					 SERVICE_CONDITION_ALLOCATED);
}

/* Sets t->aggregates from the list of BGPAdvertisements. */
static void aggregates_set(struct target *t, json_object *advertisements)
{
	struct ip ip;

	json_for_each (ingress_of(t->service), entry) {
		if (!ip_parse(kube_json_str(entry, "ip"), &ip))
			continue;
		unsigned len = IP_BITS(ip.family);

		json_for_each (advertisements, o) {
			json_object *own = json_at(o, "spec",
						   ip.family == IP_V4 ? "aggregationLength"
								      : "aggregationLengthV6");

			if (own)
				len = MIN(len, (unsigned)json_object_get_int(own));
		}
		if (len < IP_BITS(ip.family))
			t->aggregates[ip_family_index(ip.family)] = prefix_of(&ip, len);
	}
}

static bool shares_aggregate(const struct target *t, json_object *service)
{
	struct ip ip;

	json_for_each (ingress_of(service), entry)
		if (ip_parse(kube_json_str(entry, "ip"), &ip) &&
		    prefix_contains(&t->aggregates[ip_family_index(ip.family)], &ip))
			return true;
	return false;
}

static bool shares_ip(const struct target *t, json_object *service)
{
	json_for_each (ingress_of(service), entry)
		if (table_find(&t->ips, kube_json_str(entry, "ip")))
			return true;
	return false;
}

/* Returns whether `service` is another Service that can affect the target's IPs. */
static bool is_related(const void *user, json_object *service)
{
	const struct target *t = user;

	if (strcmp(kube_meta_str(service, "name"), t->name) == 0 &&
	    strcmp(kube_meta_str(service, "namespace"), t->ns) == 0)
		return false;
	if (json_count(json_at(service, "spec", "externalIPs")) > 0 || shares_ip(t, service) ||
	    shares_aggregate(t, service))
		return true;
	return t->needs_prediction &&
	       (json_is(kube_json_get(service, "spec"), "type", "LoadBalancer") ||
		json_count(ingress_of(service)) > 0);
}

static bool is_status_of_neighbor(const void *user, json_object *status)
{
	const struct target *t = user;
	_cleanup_free_ char *key = kube_key(json_str_at(status, "status", "serviceNamespace"),
					    json_str_at(status, "status", "serviceName"));

	return table_find(&t->neighbors, key);
}

/* Fetches the statuses that show which nodes advertise the target's aggregates for other Services.
 */
static void fetch_neighbor_statuses(struct fetch *fetch, struct target *t)
{
	json_for_each (fetch->facts->results[FACT_SERVICES].value, other) {
		_cleanup_free_ char *key =
			kube_key(kube_meta_str(other, "namespace"), kube_meta_str(other, "name"));

		if (shares_aggregate(t, other))
			table_set(&t->neighbors, key, t);
	}
	if (table_count(&t->neighbors) > 0)
		fetch_list(fetch, FACT_BGPSTATUSES,
			   (struct query){.keep = is_status_of_neighbor, .user = t});
}

/* Fetches the Service's EndpointSlices and status objects. */
static void fetch_details(struct fetch *fetch, json_object *service)
{
	const char *ns = kube_meta_str(service, "namespace"),
		   *name = kube_meta_str(service, "name");
	_cleanup_free_ char *slices = xasprintf("kubernetes.io/service-name=%s", name);
	_cleanup_free_ char *statuses =
		xasprintf(CACHE_LABEL_NAMESPACE "=%s," CACHE_LABEL_SERVICE "=%s", ns, name);

	fetch_list(fetch, FACT_SLICES, (struct query){.ns = ns, .labels = slices});
	fetch_list(fetch, FACT_L2STATUSES, (struct query){.labels = statuses});
	fetch_list(fetch, FACT_BGPSTATUSES, (struct query){.labels = statuses});
}

/* Another load balancer outside these namespaces is no finding about a Service. */
static void fetch_workloads(struct fetch *fetch)
{
	const char *const namespaces[] = {fetch->facts->ns, "kube-system", "metallb-system"};

	for (size_t i = 0; i < ARRAY_SIZE(namespaces); i++) {
		if (i > 0 && strcmp(namespaces[i], fetch->facts->ns) == 0)
			continue;
		fetch_list(fetch, FACT_DEPLOYMENTS, (struct query){.ns = namespaces[i]});
		fetch_list(fetch, FACT_DAEMONSETS, (struct query){.ns = namespaces[i]});
	}
}

static void fetch_narrowed(struct fetch *fetch, struct target *t)
{
	struct fact_result *services = &fetch->facts->results[FACT_SERVICES];
	_cleanup_free_ char *events =
		xasprintf("involvedObject.kind=Service,involvedObject.name=%s", t->name);

	fetch_details(fetch, t->service);
	fetch_list(fetch, FACT_SERVICE_EVENTS, (struct query){.ns = t->ns, .fields = events});
	fetch_workloads(fetch);
	if (t->needs_prediction)
		fetch_list(fetch, FACT_NAMESPACES, (struct query){0});
	if (t->needs_prediction || table_count(&t->ips) > 0)
		fetch_list(fetch, FACT_SERVICES, (struct query){.keep = is_related, .user = t});
	fetch_wait(fetch);
	/* The Services that share a VIP elect its owner together, and any of them can attract its
	 * traffic. */
	json_for_each (services->value, other)
		if (shares_ip(t, other))
			fetch_details(fetch, other);
	fetch_neighbor_statuses(fetch, t);
	fetch_dependent(fetch);
	if (!services->value)
		services->value = json_new("{'items':[]}");
	json_append(kube_json_get(services->value, "items"), "%p", json_object_get(t->service));
}

static bool fetch_service(struct fetch *fetch, const char *key, struct err *err)
{
	struct fact_result *services = &fetch->facts->results[FACT_SERVICES];
	_cleanup_free_ char *copy = xstrdup(key);
	const char *ns, *name;
	struct target t;

	kube_key_split(copy, &ns, &name);
	if (*ns && *name)
		fetch_object(fetch, FACT_SERVICES, ns, name);
	fetch_wait(fetch);
	if (services->error)
		return err_set(err, "%s", services->error);
	if (!services->value)
		return err_set(err, "Service %s not found", key);
	_cleanup_(json_putp) json_object *service = services->value;

	services->value = NULL;
	target_init(&t, service);
	fetch_sets(fetch, fetch->facts->sets, NARROWED);
	if (json_is(kube_json_get(service, "spec"), "externalTrafficPolicy", "Local")) {
		fetch_wait(fetch);
		aggregates_set(&t, fetch->facts->results[FACT_BGPADVS].value);
	}
	fetch_narrowed(fetch, &t);
	table_fini(&t.neighbors);
	table_fini(&t.ips);
	fetch->facts->results[FACT_VIP].value = vip_poll_once(fetch->client);
	fetch_admission(fetch);
	return true;
}

bool facts_load_service(const struct cli_options *opt, const char *key, struct facts *facts,
			struct err *err)
{
	const unsigned sets = FACTS_STATUS | FACTS_PLAN | FACTS_SECRETS | FACTS_CLOCKS;
	struct kube_client *client = cli_connect(opt, &facts->kubectl_flags, err);
	struct fetch fetch;
	bool ok = client && fetch_begin(&fetch, client, opt->ns, sets, facts, err) &&
		  fetch_service(&fetch, key, err);

	kube_client_free(client);
	return ok;
}
