/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Measures how long it takes to compute the rules that bypass a dead node's endpoints for 2,000
 * Services, and to commit the rules to the kernel. Runs in its own network namespace and requires
 * root.
 */
#include <errno.h>
#include <sched.h>
#include <stdio.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/bypass.h"
#include "speaker/dataplane/reconciler.h"

#define SERVICES 2000
#define RUNS     9

static void check(int result, const char *action)
{
	if (result >= 0)
		return;
	fprintf(stderr, "bypass_bench: failed to %s: %s\n", action, strerror(-result));
	exit(1);
}

static struct dataplane_vip vip_new(size_t number, const struct service *service, uint8_t endpoints,
				    struct arena *a)
{
	uint8_t high = (uint8_t)(number >> 8), low = (uint8_t)number;
	struct endpointslice slice = {.address_type = "IPv4",
				      .n_endpoints = endpoints,
				      .ports = service->ports,
				      .n_ports = 1};
	const void **list = arena_alloc(a, sizeof(*list));
	_cleanup_(buf_fini) struct buf packed = {0};

	for (uint8_t i = 0; i < endpoints; i++)
		slice_pack(&packed, &(struct endpoint){i == 0 ? "dead" : "alive",
						       .address = {IP_V4, {10, i, high, low}}});
	slice_pack_end(&packed);
	slice.endpoints = arena_memdup(a, packed.data, packed.len);
	*list = arena_memdup(a, &slice, sizeof(slice));
	return (struct dataplane_vip){{IP_V4, {198, 18, high, low}}, service, {list, 1}};
}

static int double_cmp(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;

	return (x > y) - (x < y);
}

static void measure(struct reconciler *r, uint8_t endpoints, size_t n_ranges)
{
	static const char *const dead[] = {"dead"};
	static const char *const ranges[] = {"192.0.2.0/24", "203.0.113.0/25"};
	static const struct service_port port = {"", SVC_TCP, 80};
	static struct dataplane_vip vips[SERVICES];
	const struct service service = {.external_traffic_policy = "",
					.session_affinity = "",
					.source_ranges = {ranges, n_ranges},
					.ports = &port,
					.n_ports = 1};
	const struct dataplane_view view = {.dead = {dead, 1}, .vips = vips, .n_vips = SERVICES};
	_cleanup_(arena_freep) struct arena *a = arena_new();
	double ms[RUNS];

	for (size_t i = 0; i < SERVICES; i++)
		vips[i] = vip_new(i, &service, endpoints, a);
	for (size_t i = 0; i < RUNS; i++) {
		_cleanup_(bypass_fini) struct bypass bypass = {0};
		usec_t start = clock_now();

		check(reconciler_apply(r, bypass_build(&bypass, &view, start), start),
		      "install the rules");
		ms[i] = (double)(clock_now() - start) / 1000;
		check(bypass.n_bypassed == SERVICES ? 0 : -E2BIG, "bypass all Services");
		check(reconciler_apply(r, NULL, start), "delete the rules");
	}
	qsort(ms, RUNS, sizeof(*ms), double_cmp);
	printf("{\"bench\":\"bypass\",\"metric\":\"%d Services, %u endpoints, %zu source ranges\","
	       "\"unit\":\"ms\",\"value\":%.1f,\"runs\":%d,\"min\":%.1f,\"max\":%.1f}\n",
	       SERVICES, endpoints, n_ranges, ms[RUNS / 2], RUNS, ms[0], ms[RUNS - 1]);
}

int main(void)
{
	_cleanup_(nfnetlink_close) struct nfnetlink netlink = {0};
	struct reconciler r;

	check(unshare(CLONE_NEWNET) < 0 ? -errno : 0, "create a network namespace");
	reconciler_init(&r, &bypass_table, &netlink);
	measure(&r, 3, 0);
	measure(&r, 3, 2);
	measure(&r, 25, 0);
	reconciler_fini(&r);
	return 0;
}
