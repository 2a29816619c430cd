/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's decision logic. From Kubernetes objects, node health and links, the plan determines
 * what this node announces, drives the engines (responder, BGP, gossip, health), and queues logs
 * and Events. No I/O. Times are monotonic.
 *
 * A Service change replans that Service, and a configuration change replans all of them. Nothing is
 * decided until the cache has synced.
 */
#ifndef SPEAKER_PLAN_PLAN_H
#define SPEAKER_PLAN_PLAN_H

#include "metallb/config_errors.h"
#include "metallb/keys.h"
#include "metallb/outbox.h"
#include "metallb/writer.h"
#include "speaker/health/checks.h"
#include "speaker/plan/bgp/bfd_peers.h"
#include "speaker/plan/bgp/restart_note.h"
#include "speaker/plan/delivery/serving.h"
#include "speaker/plan/membership/members.h"
#include "speaker/plan/reports/statuses.h"

#define PLAN_PODS_FORBIDDEN                                                                        \
	"no RBAC permission to watch pods: in MetalLB's DaemonSet, apply " SPEAKER_ONLY_MANIFEST   \
	" with the speakers' ServiceAccount as a subject"

struct plan;

/* All pointers are borrowed and must outlive the plan. */
struct plan_spec {
	const struct speaker_options *opt;
	usec_t uptime; /* time since the node booted */
	struct links *links;
	struct responder *responder;
	struct bgp_router *router; /* NULL with frr-k8s */
	bool await_gossip;         /* Wait for gossip to join before the first election. */
	const struct random_source *random;
	/* Enqueues a key in the API writer that was created from statuses_writer_spec(). */
	void (*enqueue_status)(void *user, const char *key);
	/* Reports whether a watch of the API server is failing. May be NULL. */
	bool (*watches_fail)(void *user);
	/*
	 * Reports whether the list of an optional kind has failed. API_SERVICE stands for the
	 * canary's Service. NULL counts as a failure.
	 */
	bool (*list_failed)(void *user, enum api_kind kind);
	void *user;
};

/* Creates the speaker's decision state. Call plan_set_cache() next. */
struct plan *plan_new(const struct plan_spec *spec);
struct plan *plan_free(struct plan *p); /* Accepts and returns NULL. */

/* ---- inputs ---- */

/* Sets the cache of Kubernetes objects (borrowed). Call before any other input function. */
void plan_set_cache(struct plan *p, const struct cache *cache);
/*
 * Handles a cache change; `before` or `after` may be NULL. Returns whether the change affects the
 * plan.
 */
bool plan_changed(struct plan *p, enum api_kind kind, const char *key, const void *before,
		  const void *after, usec_t now);
/* Resumes the work that has waited for a list. See cache_spec.on_listed. */
void plan_listed(struct plan *p, enum api_kind kind);
/* Starts planning once the cache has synced. */
void plan_synced(struct plan *p);

/*
 * Publishes a change in this node's interfaces or IP addresses to peers. Replans the Services only
 * if the change can affect a VIP.
 */
void plan_links_changed(struct plan *p, usec_t now);
/* Handles another host's ARP or NDP announcement of a VIP. */
void plan_handle_address_claim(struct plan *p, const struct address_claim *claim, usec_t now);
/* Handles the result of a probe that checked whether another host uses a VIP. */
void plan_handle_probe(struct plan *p, const struct responder_probe *result, usec_t now);
/* Handles an event from a BGP session. */
void plan_bgp_event(struct plan *p, const struct bgp_event *ev);
/* Passes a BFD state change to the affected BGP sessions. */
void plan_bfd_event(struct plan *p, const struct bfd_event *ev, usec_t now);
/* Sets the canary's addresses (copied). With a canary, the first election waits for this. */
void plan_set_canary(struct plan *p, const struct canary_config *cfg);
/* Sets or clears one of the data plane's flags in the status that this node publishes. */
void plan_set_flag(struct plan *p, enum node_flag flag, bool set);
/* Sets whether the data plane can install the rules for return gateways on this node. */
void plan_set_return_rules(struct plan *p, bool available);
/* Records which FRRConfigurations have been deleted. See sessions_set_frrk8s(). */
void plan_set_frrk8s(struct plan *p, bool deleted, bool clean);

enum pod_watch {
	POD_WATCH_OK,
	POD_WATCH_FORBIDDEN, /* The API server denies it, as MetalLB's RBAC rules do. */
	POD_WATCH_FAILED,    /* any other error, such as an outage of the API server */
};

/*
 * Sets the state of the watch of the speaker pods. While the watch is forbidden, the speaker works
 * with the pods that it has listed; in a pod of MetalLB's template, it does not become ready. Only
 * POD_WATCH_OK ends a denial, because another error says nothing about the permission. A denial
 * that lasts is reported as PLAN_PODS_FORBIDDEN. Call after each plan_tick().
 */
void plan_set_pod_watch(struct plan *p, enum pod_watch state, usec_t now);

/*
 * Runs expired timers, applies configuration changes and reconciles a limited number of queued
 * Services. Call at plan_deadline().
 */
void plan_tick(struct plan *p, usec_t now);

/* Returns when to call plan_tick(); 0 if work is pending. */
usec_t plan_deadline(const struct plan *p);

/* Starts a graceful shutdown; call it once. The node keeps announcing during the handover. */
void plan_shutdown(struct plan *p, usec_t now);
/* Reports whether peers have been notified and any VIP release or BGP drain is complete. */
bool plan_can_exit(const struct plan *p);
/* These two pass the results of the requests that PLAN_READ_POD asked for. */
void plan_recv_pod(struct plan *p, const struct kube_result *result, usec_t now);
void plan_recv_readyz(struct plan *p, const struct kube_result *result, usec_t now);
/* Returns when to exit even if plan_can_exit() is still false, or USEC_NEVER. */
usec_t plan_exit_deadline(const struct plan *p);
/* Ends the lifecycle, before the process exits. Only the outbox may be used afterward. */
void plan_stop(struct plan *p);

/* ---- outputs ---- */

/* Returns the pending logs, Events and metric updates. The caller takes ownership. */
struct outbox plan_take_outbox(struct plan *p);
/* Returns and clears the enum plan_change bits. */
unsigned plan_take_changes(struct plan *p);
/* Returns the desired BFD sessions in an array of *n elements, which the caller frees. */
struct bfd_session_config *plan_bfd_sessions(struct plan *p, bfd_route_fn *find_route, void *user,
					     size_t *n);
/*
 * After a failover to this node, returns the time at which the failure was detected, and clears
 * that time. Otherwise returns 0.
 */
usec_t plan_take_failover(struct plan *p);

/* ---- queries ---- */

/*
 * Returns the plan's state and modules, borrowed for the life of the plan. The next plan_tick() may
 * replace the configuration and the decisions.
 */
const struct plan_context *plan_context(const struct plan *p);
/* Reports whether any L2Advertisement sets spreadConnections. */
bool plan_spreads(const struct plan *p);
/* Returns health_report() with the checks and the VIP faults. The caller owns the JSON object. */
struct json_object *plan_health_report(const struct plan *p, bool all_peers);

/* Reports whether the BGP backend has this node's peers, with their passwords and routes. */
bool plan_is_configured(const struct plan *p);
/* Reports whether the speaker has reached LIFECYCLE_READY. Once true, the result stays true. */
bool plan_is_ready(const struct plan *p);

struct plan_stats {
	uint64_t updates;            /* configuration builds plus Service reconciliations */
	bool first_pass_done;        /* All Services have been planned once. */
	bool loaded;                 /* A configuration has been built. */
	bool config_stale;           /* The configuration has errors. */
	bool stops_rollout;          /* The speaker stays unready because of those errors. */
	bool reports_pods_forbidden; /* See plan_set_pod_watch(). */
};

/* Returns the update counter and the status of the configuration. */
struct plan_stats plan_stats(const struct plan *p);
struct plan_conflict {
	struct ip ip;
	bool suppressed; /* The VIP is not announced because another host uses it. */
	unsigned count;  /* conflicts that began while this node announced the VIP */
};
/* Iterates over the VIPs that have or had an address conflict. Set *pos to 0 first. */
bool plan_next_conflict(const struct plan *p, size_t *pos, struct plan_conflict *out);

#endif
