/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pools and Services for the allocator's unit tests.
 */
#ifndef TESTS_UNIT_OPERATOR_IPAM_ALLOCATOR_FIXTURE_H
#define TESTS_UNIT_OPERATOR_IPAM_ALLOCATOR_FIXTURE_H

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/ipam/allocator.h"
#include "tests/unit/support/helpers.h"

static inline struct ip_range range_of(const char *first, const char *last)
{
	return (struct ip_range){ip_of(first), ip_of(last)};
}

/* Up to three pools with up to two ranges each. */
struct fixture {
	struct config config;
	struct config_pool pools[3];
	struct config_range ranges[3][2];
	struct allocator *a;
};

static inline void add_pool(struct fixture *f, const char *name, const char *p1, const char *p2)
{
	size_t n = f->config.n_pools++, i = 0;
	const char *texts[] = {p1, p2};

	for (; i < 2 && texts[i]; i++) {
		struct prefix p;

		assert_true(prefix_parse(texts[i], &p));
		f->ranges[n][i] = (struct config_range){texts[i], {p.ip, prefix_last(&p)}};
	}
	f->pools[n] = (struct config_pool){
		.name = name, .ranges = f->ranges[n], .n_ranges = i, .auto_assign = true};
	f->config.pools = f->pools;
}

static inline void start(struct fixture *f)
{
	f->a = allocator_new();
	allocator_set_config(f->a, &f->config);
}

/* Sets the node IPs, which all belong to the node "n1". */
static inline void set_nodes(struct fixture *f, const struct ip *ips, size_t n)
{
	struct network_ips network = {0};

	for (size_t i = 0; i < n; i++)
		network_ips_add(&network, &ips[i], NETWORK_NODE, "n1");
	allocator_set_network(f->a, &network);
}

static inline struct alloc_service make_service(const char *key, const char *sharing, uint16_t port)
{
	static const struct labels none;
	static struct service_port ports[8];
	static size_t at;
	struct service_port *p = &ports[at++ % ARRAY_SIZE(ports)];

	*p = (struct service_port){"", SVC_TCP, port};
	return (struct alloc_service){key, "default", &none, sharing, "", p, 1};
}

/* Allocates and returns the IPs as text, or the error message. */
static inline const char *allocate(struct fixture *f, struct alloc_service svc,
				   struct alloc_constraints want)
{
	static char text[ERR_MAX];
	char one[IP_STR_MAX];
	struct alloc_ips ips = {0};
	struct err err = {0};

	want.pool = want.pool ? want.pool : "";
	if (!allocator_allocate(f->a, &svc, &want, &ips, &err)) {
		snprintf(text, sizeof(text), "%s", err.msg);
		return text;
	}
	text[0] = '\0';
	for (size_t i = 0; i < ips.n; i++) {
		strcat(text, i ? " " : "");
		strcat(text, ip_format(&ips.ip[i], one));
	}
	return text;
}

static const struct alloc_constraints v4 = {.fam = {true, false}};

#endif
