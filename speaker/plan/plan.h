/*
 * What this node should announce now, why, and when to look again: the speaker without its sockets,
 * clock and files. Objects, members, links and frames come in; the engines (responder, BGP, gossip,
 * heartbeats) are fed, and what is worth telling comes out. Pure.
 *
 * Work goes by key: a changed Service is planned alone, a changed configuration plans all. Nothing
 * is decided before everything needed has been listed once.
 */
#ifndef SPEAKER_PLAN_PLAN_H
#define SPEAKER_PLAN_PLAN_H

#include "metallb/keep.h"
#include "metallb/news.h"
#include "speaker/health/local.h"
#include "speaker/plan/bfd_peers.h"
#include "speaker/plan/members.h"
#include "speaker/plan/readiness.h"

struct plan;

/* All is borrowed for the life of the plan. */
struct plan_spec {
	const struct options *opt;
	struct links *links;
	struct responder *responder;
	struct bgp_router *router; /* NULL: no BGP sessions of its own */
	bool gossips;              /* its members are waited for before anything is decided */
	const struct random_source *random;
	/* Kept by a keeper with plan_status_spec(): look at this key again. */
	void (*touch_status)(void *user, const char *key);
	/* Returns the resourceVersion up to which a kind has been received, or 0. May be NULL. */
	uint64_t (*cache_position)(void *user, enum api_kind kind);
	void *user;
};

struct plan *plan_new(const struct plan_spec *spec);
struct plan *plan_free(struct plan *p); /* returns NULL; NULL is fine */

/* ---- inputs ---- */

/* The world that it plans from, and each change of it. true: something it depends on changed. */
const struct world *plan_world(const struct plan *p);
void plan_set_world(struct plan *p, const struct world *world);
bool plan_changed(struct plan *p, enum api_kind kind, const char *key, const void *before,
		  const void *after, usec_t now);
void plan_synced(struct plan *p);
void plan_links_changed(struct plan *p, usec_t now);
/* What the responder found out; its frames go in and out beside this. */
void plan_claimed(struct plan *p, const struct responder_claim *claim, usec_t now);
void plan_probed(struct plan *p, const struct responder_probe *result, usec_t now);
void plan_set_gateways(struct plan *p, const struct responder_gateway *gateways, size_t n,
		       usec_t now);
void plan_uplink_changed(struct plan *p, usec_t now);
void plan_bgp_event(struct plan *p, const struct bgp_event *ev);
void plan_bfd_event(struct plan *p, const struct bfd_event *ev, usec_t now);
/* Of gossip and heartbeats, which tell the members themselves. */
struct members *plan_members(struct plan *p);
struct health *plan_health(const struct plan *p);
struct prober *plan_prober(const struct plan *p);
/* Sets the result of the last health check. Nothing is announced while it is pending. */
void plan_set_kube_proxy(struct plan *p, enum kube_proxy_state state, usec_t now);
/* Publishes whether this node has the flow forwarding rules. */
void plan_set_flow_forwarding(struct plan *p, bool enabled);
/* With frr-k8s, see sessions.h. */
void plan_set_frrk8s(struct plan *p, bool gone, bool clean);
void plan_frrk8s_failed(struct plan *p, const char *reason, const char *text);
/* What the speaker before this one has left of its BGP sessions. */
bool plan_wants_past(const struct plan *p);
void plan_set_past(struct plan *p, const struct readiness_past *past);

/* Do a bounded part of what is due; call at plan_deadline(). */
void plan_turn(struct plan *p, usec_t now);
usec_t plan_deadline(const struct plan *p);

/* Hand over: tell the other speakers goodbye, and go on announcing meanwhile. */
void plan_leave(struct plan *p, usec_t now);
bool plan_has_left(const struct plan *p);

/* ---- outputs ---- */

struct news plan_take_news(struct plan *p);
enum plan_change {
	PLAN_PEERS = 1,       /* the router's peers, and those that ask for BFD */
	PLAN_ROUTES = 2,      /* what frr-k8s is to be told */
	PLAN_ERRORS = 4,      /* plan_errors() */
	PLAN_NODES = 8,       /* other Nodes are to be listed anew */
	PLAN_LABELS = 16,     /* plan_label_keys() */
	PLAN_SHARES = 32,     /* which nodes serve a Service whose connections are spread */
	PLAN_HEALTH = 64,     /* plan_health_report(), or the state of any node */
	PLAN_RECONNECT = 128, /* Watches that are backing off should retry now. */
	PLAN_RECORDS = 256,   /* plan_records() */
};
/* What has changed since the last call, a set of enum plan_change. */
unsigned plan_take_changes(struct plan *p);
struct keep_spec plan_status_spec(struct plan *p);
/* What is wrong with the configuration, for the ConfigurationState; "": nothing. */
const char *plan_errors(const struct plan *p);
struct bfd_session_config *plan_bfd_sessions(struct plan *p, bfd_where_fn *where, void *user,
					     size_t *n);
/* When the node was lost whose addresses have just been taken over; 0: that was not the reason. */
usec_t plan_take_failover(struct plan *p);

/* ---- answers ---- */

const struct config *plan_config(const struct plan *p); /* NULL before the first */
/* An advertisement asks for it (spreadConnections). */
bool plan_spreads(const struct plan *p);
/* Returns health_report() with the additional member "election". The caller owns it. */
struct json_object *plan_health_report(const struct plan *p, bool all_peers);
const struct sessions *plan_sessions(const struct plan *p);
const struct table *plan_records(const struct plan *p); /* Service -> struct record */
/*
 * The first pass over everything is done, and what was decided is in force: the BGP sessions that
 * should be up are and their routers have the routes, or have had their time. Stays so.
 */
bool plan_is_ready(struct plan *p, usec_t now);
/* Of other Nodes it is not enough to know them briefly (struct world_want). */
bool plan_wants_full_nodes(const struct plan *p);
/* ... but for labels with these keys. */
const struct strs *plan_label_keys(const struct plan *p);
/* BGP routes are being withdrawn with a warning to the routers, which takes its time. */
bool plan_is_draining(const struct plan *p);
size_t plan_node_count(const struct plan *p);

struct plan_figures {
	uint64_t updates; /* changes that were worked on */
	bool passed;      /* everything has been looked at once */
	bool loaded;      /* there is a configuration */
	bool faulty;      /* ... and something in it is refused, or from before the start */
};
struct plan_figures plan_figures(const struct plan *p);
/* Each address that is not announced since another station uses it. */
void plan_refused(const struct plan *p, void (*tell)(void *user, const struct ip *ip), void *user);

#endif
