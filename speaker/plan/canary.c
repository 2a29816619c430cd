/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/canary.h"

#include <string.h>

#include "metallb/xalloc.h"

/* Returns the IP of this node's canary in the family if the pod is ready, or IP_NONE. */
static struct ip pod_ip(const struct speaker_options *opt, const struct cache *cache, int family)
{
	_cleanup_free_ char *key = kube_key(opt->ns, opt->canary_service);
	struct multimap_list slices = cache_find_by_service(cache, API_ENDPOINTSLICE, key);

	for (size_t i = 0; i < slices.n; i++) {
		const struct endpointslice *slice = slices.items[i];

		slice_for_each (slice, ep)
			if (ep.ready != TRI_FALSE && ep.address.family == family &&
			    strcmp(ep.node_name, opt->node_name) == 0)
				return ep.address;
	}
	return (struct ip){0};
}

struct canary_config canary_find(const struct speaker_options *opt, const struct cache *services,
				 const struct cache *cache)
{
	const struct service *svc = cache_find(services, API_SERVICE, opt->ns, opt->canary_service);
	const struct node *node = cache_find(cache, API_NODE, NULL, opt->node_name);
	struct canary_config cfg = {0};

	if (!node || !svc || svc->n_ports == 0 || !svc->ports[0].node_port)
		return cfg;
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		int family = f == CHECKS_V4 ? IP_V4 : IP_V6;
		struct canary_address own = {svc->ports[0].node_port,
					     strs_first_ip(&node->addresses, family),
					     pod_ip(opt, cache, family)};

		if (own.node_ip.family && strs_first_ip(&svc->cluster_ips, family).family)
			cfg.families[f] = own;
	}
	return cfg;
}

bool canary_depends_on(const struct speaker_options *opt, const struct api_object *obj)
{
	const struct endpointslice *slice = (const void *)obj;

	if (obj->kind == API_NODE)
		return strcmp(obj->meta.name, opt->node_name) == 0;
	if (strcmp(obj->meta.namespace, opt->ns) != 0)
		return false;
	return obj->kind == API_SERVICE || (obj->kind == API_ENDPOINTSLICE &&
					    strcmp(slice->service_name, opt->canary_service) == 0);
}
