/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb rebalance`: rebalances layer 2 VIPs. Speakers do not preempt, so one node may
 * own most VIPs after a rolling reboot. This command annotates the Services of overloaded nodes one
 * at a time, which makes the speakers re-elect the owner.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "metallb/cache.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/request.h"
#include "operator/cli/input/load.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/rebalance/rebalance_plan.h"

#define MOVE_TIMEOUT     (5 * USEC_PER_SEC)
#define POLL_INTERVAL_US 200000

/* Returns the Service's current owner, or "" if there is none or the request fails. */
static const char *current_owner(struct api_client *c, const char *ns, const struct meta *service)
{
	_cleanup_free_ char *selector =
		xasprintf(CACHE_LABEL_NAMESPACE "=%s," CACHE_LABEL_SERVICE "=%s",
			  service->namespace, service->name);

	if (!api_client_list(c, &kube_servicel2statuses, ns,
			     &(struct kube_list_options){.label_selector = selector}))
		return "";
	return json_str_at(json_item(c->body, 0), "status", "node");
}

/* Requests a re-election, and waits for a new owner. Returns whether the Service moved. */
static bool reelect(struct api_client *c, const struct cluster *cl, struct owned_service *owned)
{
	const struct meta *meta = &owned->service->svc->obj.meta;
	usec_t end = clock_now() + MOVE_TIMEOUT;
	char time[32];
	_cleanup_(buf_fini) struct buf body = {0};

	json_write(&body, "{'metadata':{'annotations':{%s:%s}}}", ANNOTATION_REELECT,
		   clock_format_rfc3339(clock_wall(), time));
	owned->movable = false;
	if (!api_client_patch(c, &kube_services, meta->namespace, meta->name, buf_str(&body)))
		return false;
	while (clock_now() < end) {
		usleep(POLL_INTERVAL_US);
		const char *now = current_owner(c, cl->f->ns, meta);

		if (!*now || strcmp(now, owned->node) == 0)
			continue;
		terminal_printf(stdout, "%s: %s -> %s\n", owned->service->key, owned->node, now);
		owned->node = arena_strdup(cl->arena, now);
		return true;
	}
	return false;
}

int cli_rebalance(const struct cli_options *opt)
{
	_cleanup_(api_client_fini) struct api_client c = {0};
	_cleanup_(facts_fini) struct facts facts = {0};
	struct rebalance_plan plan;
	size_t n = 0;

	if (!api_client_init(&c, opt) || !facts_load_for_plan(opt, 0, &facts, &c.err))
		return terminal_fail(c.err.msg);
	if (facts.results[FACT_L2STATUSES].error)
		return terminal_fail(facts.results[FACT_L2STATUSES].error);
	struct cluster *cl = cluster_new(&facts);

	rebalance_plan_init(&plan, cl);
	c.ok = true;
	for (struct owned_service *next; c.ok && (next = rebalance_plan_next(&plan));)
		if (reelect(&c, cl, next))
			n++;
	table_fini(&plan.shares);
	cluster_free(cl);
	if (!c.ok)
		return terminal_fail(c.err.msg);
	terminal_printf(stdout, "%zu Service%s moved\n", n, n == 1 ? "" : "s");
	return 0;
}
