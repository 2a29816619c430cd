/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports pools and node IPs that conflict with pod IPs. A node's podCIDRs are only its share of
 * the cluster's pod range. Checking the shares is not enough, because new nodes get further shares,
 * and Calico assigns pod IPs without regard to podCIDRs. No I/O.
 */
#include <string.h>

#include "metallb/config.h"
#include "metallb/ip.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/coexist/kube_proxy.h"

#define FIX_POD_RANGE "give the CNI plugin and kube-proxy a pod range outside the nodes' network"

struct prefixes {
	struct prefix *items;
	size_t n, cap;
};

static void prefixes_fini(struct prefixes *p)
{
	free(p->items);
}

/* Adds the valid CIDRs of a comma-separated list, which may be NULL. */
static void prefixes_add(struct prefixes *p, const char *list)
{
	struct prefix prefix;

	for (const char *s = list; s && *s; s += strspn(s, ", ")) {
		size_t len = strcspn(s, ", ");

		if (prefix_parse_n(s, len, &prefix)) {
			ARRAY_GROW(p->items, p->n, p->cap);
			p->items[p->n++] = prefix;
		}
		s += len;
	}
}

/* The API has no object for the pod range, but kube-proxy gets it from its ConfigMap or a flag. */
static void add_cluster_ranges(const struct facts *f, struct prefixes *ranges)
{
	_cleanup_(buf_fini) struct buf configured = {0};

	kube_proxy_cluster_cidr(f->results[FACT_KUBE_PROXY].value, &configured);
	prefixes_add(ranges, buf_str(&configured));
	json_for_each (f->results[FACT_DAEMONSETS].value, o)
		if (ranges->n == 0 && strcmp(kube_meta_str(o, "namespace"), KUBE_PROXY_NS) == 0 &&
		    strcmp(kube_meta_str(o, "name"), "kube-proxy") == 0)
			prefixes_add(ranges, workload_arg(o, "cluster-cidr"));
}

static bool pool_overlaps(const struct config_pool *pool, const struct prefix *prefix)
{
	struct ip_range range = {prefix->ip, prefix_last(prefix)};

	for (size_t i = 0; i < pool->n_ranges; i++)
		if (ranges_overlap(&pool->ranges[i].range, &range))
			return true;
	return false;
}

/* Reports each node whose podCIDRs overlap the pool. Returns whether there is such a node. */
static bool report_shares(struct checker *ck, const struct config_pool *pool)
{
	bool found = false;

	for (size_t i = 0; i < ck->cluster->n_nodes; i++) {
		const struct node *node = ck->cluster->nodes[i];

		for (size_t k = 0; k < node->pod_cidrs.n; k++) {
			const char *cidr = node->pod_cidrs.items[k];
			struct prefix share;

			if (!prefix_parse(cidr, &share) || !pool_overlaps(pool, &share))
				continue;
			check_report_on(ck, ABOUT(.pool = pool->name), BAD,
					"choose a range outside the pod CIDRs",
					"pool %s overlaps the pod CIDR of node %s (%s)", pool->name,
					node->obj.meta.name, cidr);
			found = true;
		}
	}
	return found;
}

static void report_pool(struct checker *ck, const struct config_pool *pool,
			const struct prefixes *ranges)
{
	char text[PREFIX_STR_MAX];

	if (report_shares(ck, pool))
		return;
	for (size_t i = 0; i < ranges->n; i++)
		if (pool_overlaps(pool, &ranges->items[i]))
			check_report_on(ck, ABOUT(.pool = pool->name), WARN,
					"choose a range outside the pod range, or " FIX_POD_RANGE,
					"pool %s overlaps the cluster's pod range %s", pool->name,
					prefix_format(&ranges->items[i], text));
}

static const struct prefix *find_range(const struct prefixes *ranges, const char *address)
{
	struct ip ip;

	if (!ip_parse(address, &ip))
		return NULL;
	for (size_t i = 0; i < ranges->n; i++)
		if (prefix_contains(&ranges->items[i], &ip))
			return &ranges->items[i];
	return NULL;
}

static void report_node(struct checker *ck, json_object *node, const struct prefixes *ranges)
{
	const char *name = kube_meta_str(node, "name");
	char text[PREFIX_STR_MAX];

	json_for_each (json_at(node, "status", "addresses"), entry) {
		const struct prefix *range = find_range(ranges, kube_json_str(entry, "address"));

		if (!range)
			continue;
		check_report_on(ck, ABOUT(.node = name, .label = name), WARN, FIX_POD_RANGE,
				"the pod range %s contains the node IP of {}",
				prefix_format(range, text));
		return;
	}
}

void check_pod_range(struct checker *ck)
{
	const struct cluster *cl = ck->cluster;
	_cleanup_(prefixes_fini) struct prefixes ranges = {0};

	add_cluster_ranges(ck->f, &ranges);
	for (size_t i = 0; i < cl->config->n_pools; i++)
		report_pool(ck, &cl->config->pools[i], &ranges);
	/* If kube-proxy does not reveal the pod range, use the nodes' podCIDRs instead. */
	if (ranges.n == 0)
		for (size_t i = 0; i < cl->n_nodes; i++)
			for (size_t k = 0; k < cl->nodes[i]->pod_cidrs.n; k++)
				prefixes_add(&ranges, cl->nodes[i]->pod_cidrs.items[k]);
	json_for_each (ck->f->results[FACT_NODES].value, node)
		report_node(ck, node, &ranges);
}
