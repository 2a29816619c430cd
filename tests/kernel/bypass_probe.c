/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Installs the bypass rules of IPVS mode for the node "dead", and exits. The argument is a file:
 *
 *	[{"vip": IP, "service": SERVICE, "slice": ENDPOINTSLICE}...]
 */
#include <errno.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/rules/bypass.h"
#include "tests/support/probe/probe.h"

#define VIPS_MAX 8

static struct dataplane_vip vips[VIPS_MAX];
static struct api_object *slices[VIPS_MAX];

static bool vip_decode(json_object *o, size_t i)
{
	struct err err;

	vips[i].service =
		(const void *)api_decode(API_SERVICE, json_object_object_get(o, "service"), &err);
	slices[i] = api_decode(API_ENDPOINTSLICE, json_object_object_get(o, "slice"), &err);
	vips[i].slices = (struct multimap_list){(const void *)&slices[i], 1};
	return vips[i].service && slices[i] && get_ip(o, "vip", &vips[i].ip);
}

int main(int argc, char **argv)
{
	static const char *const dead[] = {"dead"};
	struct dataplane_view v = {.ipvs = true, .dead = {dead, 1}, .vips = vips};
	json_object *list = argc == 2 ? json_object_from_file(argv[1]) : NULL;
	_cleanup_(bypass_fini) struct bypass b = {0};
	struct nfnetlink netlink = {0};
	struct reconciler table;
	int r = list ? 0 : -EINVAL;

	json_for_each (list, item)
		if (v.n_vips == VIPS_MAX || !vip_decode(item, v.n_vips++))
			r = -EINVAL;
	json_object_put(list);
	reconciler_init(&table, &bypass_table, &netlink);
	if (r == 0)
		r = reconciler_apply(&table, bypass_build(&b, &v, 0), 0);
	if (r < 0)
		fprintf(stderr, "failed to install the rules: %s\n", strerror(-r));
	reconciler_fini(&table);
	nfnetlink_close(&netlink);
	return r < 0;
}
