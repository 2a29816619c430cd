#include "speaker/plan/canary.h"

#include <string.h>

#include "metallb/xalloc.h"

/* Returns the Service NAME + `suffix` if it has a NodePort, or NULL. */
static const struct service *service_find(const struct options *opt, const struct cache *services,
					  const char *suffix)
{
	_cleanup_free_ char *name = xasprintf("%s%s", opt->canary_service, suffix);
	const struct service *svc = cache_find(services, API_SERVICE, opt->ns, name);

	return svc && svc->n_ports > 0 && svc->ports[0].node_port ? svc : NULL;
}

/* Returns the first IP of the family in `list`, or IP_NONE. */
static struct ip first_ip(const struct strs *list, int family)
{
	struct ip ip;

	for (size_t i = 0; i < list->n; i++)
		if (ip_parse(list->items[i], &ip) && ip.family == family)
			return ip;
	return (struct ip){0};
}

static void pods_find(const struct options *opt, const struct cache *cache,
		      struct canary_config *cfg)
{
	_cleanup_free_ char *key = kube_key(opt->ns, opt->canary_service);
	struct multimap_list slices = cache_find_by_service(cache, API_ENDPOINTSLICE, key);

	for (size_t i = 0; i < slices.n; i++) {
		const struct endpointslice *slice = slices.items[i];

		slice_for_each (slice, ep) {
			if (ep.ready == TRI_FALSE || !ep.address.family || slice->n_ports == 0)
				continue;
			cfg->has_pods = true;
			cfg->pod_port = slice->ports[0].port;
			if (strcmp(ep.node_name, opt->node_name) == 0)
				cfg->families[ep.address.family == IP_V4 ? CHECKS_V4 : CHECKS_V6]
					.pod_ip = ep.address;
		}
	}
}

struct canary_config canary_find(const struct options *opt, const struct cache *services,
				 const struct cache *cache)
{
	const struct service *local = service_find(opt, services, "");
	const struct service *cluster = service_find(opt, services, "-cluster");
	const struct node *node = cache_find(cache, API_NODE, NULL, opt->node_name);

	if (!local || !cluster || !node)
		return (struct canary_config){0};
	struct canary_config cfg = {
		.local_node_port = local->ports[0].node_port,
		.cluster_node_port = cluster->ports[0].node_port,
		.service_port = cluster->ports[0].port,
	};

	pods_find(opt, cache, &cfg);
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		int family = f == CHECKS_V4 ? IP_V4 : IP_V6;

		cfg.families[f].cluster_ip = first_ip(&cluster->cluster_ips, family);
		if (cfg.families[f].cluster_ip.family)
			cfg.families[f].node_ip = first_ip(&node->addresses, family);
	}
	return cfg;
}

bool canary_depends_on(const struct options *opt, const struct api_object *obj)
{
	const struct endpointslice *slice = (const void *)obj;

	if (obj->kind == API_NODE)
		return strcmp(obj->meta.name, opt->node_name) == 0;
	if (strcmp(obj->meta.namespace, opt->ns) != 0)
		return false;
	return obj->kind == API_SERVICE || (obj->kind == API_ENDPOINTSLICE &&
					    strcmp(slice->service_name, opt->canary_service) == 0);
}
