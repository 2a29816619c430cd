/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/publisher.h"

#include <string.h>

#include "metallb/json.h"
#include "metallb/loop.h"
#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/net/netlink_request.h"
#include "speaker/net/sysctl.h"
#include "speaker/status/health_status.h"
#include "speaker/status/link_down_routes.h"
#include "speaker/status/networks.h"
#include "speaker/status/pool_addresses.h"
#include "speaker/status/rp_filter.h"

#define BATCH_DELAY     (500 * USEC_PER_MSEC)
#define POLL_FIRST_S    2.
#define POLL_INTERVAL_S 15.

struct publisher {
	struct ev_loop *loop;
	struct publisher_options o;
	struct health_status status;
	json_object *rp_problems;
	ev_timer update, poll;
	usec_t update_at;
	struct metric *states, *faults, *vip_faults;
};

/* ---- the kernel's state ---- */

static unsigned find_route(const struct ip *to, unsigned vrf)
{
	struct nl_event route;

	return netlink_get_route(to, &(struct ip){0}, vrf, &route) ? route.ifindex : 0;
}

static const struct kernel_view kernel = {sysctl_read, find_route};

/* ---- the report ---- */

static void schedule_at(struct publisher *p, usec_t at)
{
	p->update_at = at;
	loop_timer_at(p->loop, &p->update, at);
}

void publisher_schedule(struct publisher *p)
{
	usec_t at = clock_now() + BATCH_DELAY;

	if (at < p->update_at)
		schedule_at(p, at);
}

static void on_update(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct publisher *p = w->data;
	json_object *report = plan_health_report(p->o.plan, false);

	(void)loop;
	(void)revents;
	json_set(report, "{'node':%s, 'rpFilter':%p}", p->o.node, json_object_get(p->rp_problems));
	json_set(report, "{'addressesInPools':%p, 'linkDownRoutes':%p}",
		 pool_addresses_find(plan_context(p->o.plan)->cfg, p->o.links, &kernel),
		 link_down_routes_find(p->o.links, &kernel));
	networks_report(p->o.links, report);
	if (health_status_update(&p->status, report, clock_wall())) {
		config_state_set_health(p->o.state,
					json_object_to_json_string_ext(p->status.published,
								       JSON_C_TO_STRING_PLAIN));
		writer_enqueue(p->o.writer, p->o.state_name);
	}
	schedule_at(p, USEC_NEVER);
}

/* Notices the changes of sysctls, routes and pools, for which nothing schedules an update. */
static void on_poll(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct publisher *p = w->data;

	(void)loop;
	(void)revents;
	json_object_put(p->rp_problems);
	p->rp_problems =
		rp_filter_check(plan_context(p->o.plan)->cfg, p->o.node, p->o.links, &kernel);
	publisher_schedule(p);
}

/* ---- metrics ---- */

static void set_node_metrics(const struct publisher *p, const char *node, json_object *entry)
{
	metric_set(p->states, METRIC_VALUES(node, kube_json_str(entry, "state")), 1);
	json_for_each (kube_json_get(entry, "faults"), fault)
		metric_set(p->faults, METRIC_VALUES(node, kube_json_str(fault, "type")), 1);
}

void publisher_sync_metrics(const struct publisher *p)
{
	json_object *report = plan_health_report(p->o.plan, false);

	metric_clear(p->states);
	metric_clear(p->faults);
	set_node_metrics(p, p->o.node, report);
	json_for_each (kube_json_get(report, "peers"), peer)
		set_node_metrics(p, kube_json_str(peer, "node"), peer);
	metric_clear(p->vip_faults);
	vip_faults_report(&plan_context(p->o.plan)->vip_faults, SIZE_MAX, report);
	json_for_each (kube_json_get(report, "vipFaults"), fault)
		metric_set(
			p->vip_faults,
			METRIC_VALUES(kube_json_str(fault, "ip"), kube_json_str(fault, "reason")),
			1);
	json_object_put(report);
}

/* ---- lifecycle ---- */

struct publisher *publisher_new(struct ev_loop *loop, const struct publisher_options *options)
{
	static const char *const state_labels[] = {"target_node", "state", NULL};
	static const char *const fault_labels[] = {"target_node", "type", NULL};
	static const char *const vip_labels[] = {"ip", "reason", NULL};
	struct publisher *p = xcalloc(1, sizeof(*p));

	p->loop = loop;
	p->o = *options;
	p->rp_problems = json_new("[]");
	p->states = metric_new(METRIC_GAUGE, "metallb_speaker_node_state",
			       "1 for the state of this node and of each peer that it watches",
			       state_labels, NULL, 0);
	p->faults = metric_new(METRIC_GAUGE, "metallb_speaker_node_fault",
			       "1 for each fault of this node and of the peers that it watches",
			       fault_labels, NULL, 0);
	p->vip_faults =
		metric_new(METRIC_GAUGE, "metallb_speaker_vip_fault",
			   "1 for each fault of a layer 2 VIP on this node", vip_labels, NULL, 0);
	ev_timer_init(&p->update, on_update, 0., 0.);
	ev_timer_init(&p->poll, on_poll, POLL_FIRST_S, POLL_INTERVAL_S);
	p->update.data = p->poll.data = p;
	ev_timer_start(loop, &p->poll);
	schedule_at(p, clock_now());
	return p;
}

struct publisher *publisher_free(struct publisher *p)
{
	if (!p)
		return NULL;
	ev_timer_stop(p->loop, &p->update);
	ev_timer_stop(p->loop, &p->poll);
	health_status_fini(&p->status);
	json_object_put(p->rp_problems);
	free(p);
	return NULL;
}
