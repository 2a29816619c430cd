/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares two configurations field by field. A pool's advertisements are compared only by name,
 * because their contents are compared separately.
 */
#include <string.h>

#include "metallb/config.h"
#include "metallb/strs.h"

static bool selectors_eq(const struct selectors *a, const struct selectors *b)
{
	if (a->n != b->n)
		return false;
	for (size_t i = 0; i < a->n; i++) {
		const struct selector *x = &a->items[i], *y = &b->items[i];

		if (!labels_equal(&x->match_labels, &y->match_labels) || x->n_exprs != y->n_exprs)
			return false;
		for (size_t j = 0; j < x->n_exprs; j++)
			if (x->exprs[j].op != y->exprs[j].op ||
			    !str_eq(x->exprs[j].key, y->exprs[j].key) ||
			    !strs_equal(&x->exprs[j].values, &y->exprs[j].values))
				return false;
	}
	return true;
}

static bool l2adv_eq(const struct config_l2adv *a, const struct config_l2adv *b)
{
	return str_eq(a->name, b->name) && a->all_interfaces == b->all_interfaces &&
	       a->yield_on_conflict == b->yield_on_conflict &&
	       a->warn_on_conflict == b->warn_on_conflict &&
	       a->spread_connections == b->spread_connections &&
	       strs_equal(&a->interfaces, &b->interfaces) && strs_equal(&a->nodes, &b->nodes) &&
	       strs_equal(&a->scored_nodes, &b->scored_nodes) &&
	       memcmp(a->scores, b->scores, a->scored_nodes.n * sizeof(*a->scores)) == 0 &&
	       selectors_eq(&a->service_selectors, &b->service_selectors);
}

static bool bgpadv_eq(const struct config_bgpadv *a, const struct config_bgpadv *b)
{
	return str_eq(a->name, b->name) && a->aggregation_length == b->aggregation_length &&
	       a->aggregation_length_v6 == b->aggregation_length_v6 &&
	       route_attrs_cmp(&a->attrs, &b->attrs) == 0 &&
	       a->link_bandwidth == b->link_bandwidth && strs_equal(&a->nodes, &b->nodes) &&
	       strs_equal(&a->peers, &b->peers) &&
	       selectors_eq(&a->service_selectors, &b->service_selectors);
}

static bool ranges_eq(const struct config_pool *a, const struct config_pool *b)
{
	if (a->n_ranges != b->n_ranges || a->n_avoid != b->n_avoid)
		return false;
	for (size_t i = 0; i < a->n_ranges; i++)
		if (!str_eq(a->ranges[i].text, b->ranges[i].text))
			return false;
	return memcmp(a->avoid, b->avoid, a->n_avoid * sizeof(*a->avoid)) == 0;
}

static bool pool_advs_eq(const struct config_pool *a, const struct config_pool *b)
{
	if (a->n_l2advs != b->n_l2advs || a->n_bgpadvs != b->n_bgpadvs)
		return false;
	for (size_t i = 0; i < a->n_l2advs; i++)
		if (!str_eq(a->l2advs[i]->name, b->l2advs[i]->name))
			return false;
	for (size_t i = 0; i < a->n_bgpadvs; i++)
		if (!str_eq(a->bgpadvs[i]->name, b->bgpadvs[i]->name))
			return false;
	return true;
}

static bool gateways_eq(const struct config_gateways *a, const struct config_gateways *b)
{
	return a->n == b->n && (a->n == 0 || memcmp(a->ips, b->ips, a->n * sizeof(*a->ips)) == 0);
}

static bool pool_eq(const struct config_pool *a, const struct config_pool *b)
{
	return str_eq(a->name, b->name) && labels_equal(&a->labels, &b->labels) &&
	       gateways_eq(&a->return_gateways[0], &b->return_gateways[0]) &&
	       gateways_eq(&a->return_gateways[1], &b->return_gateways[1]) && ranges_eq(a, b) &&
	       a->auto_assign == b->auto_assign && a->avoid_buggy_ips == b->avoid_buggy_ips &&
	       a->rejected == b->rejected && a->has_allocation == b->has_allocation &&
	       a->priority == b->priority && a->restricts_namespaces == b->restricts_namespaces &&
	       strs_equal(&a->namespaces, &b->namespaces) &&
	       selectors_eq(&a->service_selectors, &b->service_selectors) && pool_advs_eq(a, b);
}

static bool peer_sources_eq(const struct config_peer *a, const struct config_peer *b)
{
	for (enum peer_value v = 0; v < PEER_VALUE_COUNT; v++)
		if (!str_eq(a->from[v].key, b->from[v].key) ||
		    a->from[v].annotation != b->from[v].annotation)
			return false;
	return a->resolved == b->resolved && a->gateway_family == b->gateway_family;
}

static bool peer_eq(const struct config_peer *a, const struct config_peer *b)
{
	return a->age_rank == b->age_rank && str_eq(a->name, b->name) && a->my_asn == b->my_asn &&
	       a->peer_asn == b->peer_asn && a->local_asn == b->local_asn &&
	       str_eq(a->dynamic_asn, b->dynamic_asn) && ip_eq(&a->address, &b->address) &&
	       str_eq(a->interface, b->interface) &&
	       ip_eq(&a->source_address, &b->source_address) &&
	       ip_eq(&a->router_id, &b->router_id) && a->port == b->port &&
	       a->ttl_security_hops == b->ttl_security_hops && a->hold_ns == b->hold_ns &&
	       a->keepalive_ns == b->keepalive_ns && a->connect_ns == b->connect_ns &&
	       selectors_eq(&a->node_selectors, &b->node_selectors) &&
	       str_eq(a->password, b->password) && str_eq(a->secret_name, b->secret_name) &&
	       str_eq(a->secret_namespace, b->secret_namespace) &&
	       a->password_from_secret == b->password_from_secret &&
	       str_eq(a->bfd_profile, b->bfd_profile) && str_eq(a->vrf, b->vrf) &&
	       a->graceful_restart == b->graceful_restart && a->brief_restart == b->brief_restart &&
	       a->ebgp_multihop == b->ebgp_multihop && a->disable_mp == b->disable_mp &&
	       a->dual_stack == b->dual_stack && peer_sources_eq(a, b);
}

static bool bfd_eq(const struct config_bfd *a, const struct config_bfd *b)
{
	return str_eq(a->name, b->name) && a->receive_interval == b->receive_interval &&
	       a->transmit_interval == b->transmit_interval &&
	       a->detect_multiplier == b->detect_multiplier &&
	       a->echo_interval == b->echo_interval && a->minimum_ttl == b->minimum_ttl &&
	       a->echo_mode == b->echo_mode && a->passive_mode == b->passive_mode;
}

bool config_equal(const struct config *a, const struct config *b)
{
	if (a->backend != b->backend || !str_eq(a->bgp_extras, b->bgp_extras) ||
	    a->n_pools != b->n_pools || a->n_peers != b->n_peers || a->n_bfds != b->n_bfds ||
	    a->n_l2advs != b->n_l2advs || a->n_bgpadvs != b->n_bgpadvs ||
	    !strs_equal(&a->invalid_pools, &b->invalid_pools) ||
	    !strs_equal(&a->overlapping_pools, &b->overlapping_pools))
		return false;
	for (size_t i = 0; i < a->n_l2advs; i++)
		if (!l2adv_eq(a->l2advs[i], b->l2advs[i]))
			return false;
	for (size_t i = 0; i < a->n_bgpadvs; i++)
		if (!bgpadv_eq(a->bgpadvs[i], b->bgpadvs[i]))
			return false;
	for (size_t i = 0; i < a->n_pools; i++)
		if (!pool_eq(&a->pools[i], &b->pools[i]))
			return false;
	for (size_t i = 0; i < a->n_peers; i++)
		if (!peer_eq(&a->peers[i], &b->peers[i]))
			return false;
	for (size_t i = 0; i < a->n_bfds; i++)
		if (!bfd_eq(&a->bfds[i], &b->bfds[i]))
			return false;
	return true;
}
