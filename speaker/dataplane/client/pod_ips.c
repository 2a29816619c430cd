/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/client/pod_ips.h"

#include "metallb/cache.h"

void pod_ips_update(struct table *known, const struct cache *cache)
{
	const struct pod *pod;
	struct ip ip;

	for (size_t pos = 0; (pod = kube_store_next(cache_store(cache, API_POD), &pos, NULL));) {
		struct node_pod_ips found = {0};

		for (size_t i = 0; i < pod->pod_ips.n; i++)
			if (ip_parse(pod->pod_ips.items[i], &ip))
				found.items[ip.family == IP_V6] = ip;
		if (pod->pod_ips.n > 0)
			*(struct node_pod_ips *)table_ensure(known, pod->node_name, sizeof(found)) =
				found;
	}
	table_for_each (known, e)
		if (!cache_find(cache, API_NODE, NULL, e->key))
			table_del(known, e->key);
}
