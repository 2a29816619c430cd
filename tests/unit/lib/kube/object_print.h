/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Prints the decoded fields of a Service, EndpointSlice or Node, so that tests can compare objects
 * as text.
 */
#ifndef TESTS_UNIT_LIB_KUBE_OBJECT_PRINT_H
#define TESTS_UNIT_LIB_KUBE_OBJECT_PRINT_H

#include <inttypes.h>

#include "metallb/api.h"

static inline void strs_print(struct buf *out, const char *name, const struct strs *list)
{
	for (size_t i = 0; i < list->n; i++)
		buf_printf(out, " %s=%s", name, list->items[i]);
}

static inline void labels_print(struct buf *out, const char *name, const struct labels *labels)
{
	for (size_t i = 0; i < labels->n; i++)
		buf_printf(out, " %s[%s]=%s", name, labels->items[i].key, labels->items[i].value);
}

static inline void ports_print(struct buf *out, const struct service_port *ports, size_t n)
{
	for (const struct service_port *p = ports; n > 0; p++, n--)
		buf_printf(out, " port[%s]=%d/%u", p->name, (int)p->protocol, p->port);
}

static inline void service_print(struct buf *out, const struct service *s)
{
	buf_printf(out, " type=%s class=%s loadBalancerIP=%s clusterIP=%s", s->type,
		   s->load_balancer_class ? s->load_balancer_class : "(absent)",
		   s->load_balancer_ip, s->cluster_ip);
	buf_printf(out, " internalTrafficPolicy=%s", s->internal_traffic_policy);
	buf_printf(out, " ipFamilyPolicy=%s externalTrafficPolicy=%s sessionAffinity=%s",
		   s->ip_family_policy, s->external_traffic_policy, s->session_affinity);
	buf_printf(out, " healthCheckNodePort=%u", s->health_check_node_port);
	strs_print(out, "clusterIPs", &s->cluster_ips);
	strs_print(out, "externalIPs", &s->external_ips);
	strs_print(out, "sourceRanges", &s->source_ranges);
	strs_print(out, "ipFamilies", &s->ip_families);
	labels_print(out, "selector", &s->selector);
	ports_print(out, s->ports, s->n_ports);
	strs_print(out, "ingress", &s->ingress);
	strs_print(out, "hostname", &s->ingress_hostnames);
	for (size_t i = 0; i < s->n_conditions; i++)
		buf_printf(out, " condition[%s]=%s,%s,%s", s->conditions[i].type,
			   s->conditions[i].status, s->conditions[i].reason,
			   s->conditions[i].message);
}

static inline void slice_print(struct buf *out, const struct endpointslice *s)
{
	char ip[IP_STR_MAX];

	buf_printf(out, " service=%s addressType=%s", s->service_name, s->address_type);
	ports_print(out, s->ports, s->n_ports);
	slice_for_each (s, ep)
		buf_printf(out, " endpoint[%s]=%s,%d%d%d%d",
			   ep.address.family ? ip_format(&ep.address, ip) : "", ep.node_name,
			   ep.ready, ep.serving, ep.terminating, ep.has_address);
}

static inline void node_print(struct buf *out, const struct node *n)
{
	buf_printf(out, " networkUnavailable=%d ready=%d", n->network_unavailable, n->ready);
	strs_print(out, "address", &n->addresses);
	strs_print(out, "podCIDR", &n->pod_cidrs);
}

/* Appends one line of text, without a newline, to `out`. */
static inline void object_print(struct buf *out, const struct api_object *obj)
{
	const struct meta *m = &obj->meta;

	buf_printf(out,
		   "%s/%s uid=%s version=%s generation=%" PRId64 " created=%" PRId64 " deleting=%d",
		   m->namespace, m->name, m->uid, m->resource_version, m->generation, m->created,
		   m->deleting);
	labels_print(out, "label", &m->labels);
	labels_print(out, "annotation", &m->annotations);
	if (obj->kind == API_SERVICE)
		service_print(out, (const void *)obj);
	else if (obj->kind == API_ENDPOINTSLICE)
		slice_print(out, (const void *)obj);
	else
		node_print(out, (const void *)obj);
}

#endif
