/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The cluster model that all commands share. It decodes and indexes the raw API responses
 * (model/facts.h) and any manifests, runs the speakers' decisions with the installation's settings,
 * and determines from the speakers' reports which nodes announce each Service. No I/O.
 */
#ifndef CLI_MODEL_CLUSTER_H
#define CLI_MODEL_CLUSTER_H

#include "metallb/announce.h"
#include "metallb/multimap.h"
#include "metallb/table.h"
#include "operator/cli/model/docs.h"
#include "operator/cli/model/facts.h"
#include "operator/cli/model/reported_health.h"
#include "operator/cli/model/settings.h"
#include "operator/cli/model/workloads.h"
#include "operator/ipam/network.h"

enum service_state {
	SERVICE_STATE_ANNOUNCED,
	SERVICE_STATE_PENDING, /* no load balancer IP yet */
	SERVICE_STATE_UNANNOUNCED,
	SERVICE_STATE_NO_ENDPOINT, /* not announced because no endpoint is ready */
	SERVICE_STATE_ALLOCATED,   /* has an IP, which another program must announce */
	SERVICE_STATE_UNKNOWN,     /* late or unreadable status objects, or a foreign announcer */
};

/* One speaker's announcement of one Service. */
struct announcement {
	const struct service_status *status; /* a ServiceL2Status or ServiceBGPStatus */
	bool down; /* none of the speaker's BGP sessions carries an IP of the Service */
	/* If the node announces an IP only for another Service that shares it: that Service. */
	const struct cluster_service *sharer;
	const char *shared_ip; /* set with `sharer` */
};

/* How long Events and status objects may lag behind a change of a VIP's owner. */
#define MOVE_SLACK (5 * USEC_PER_SEC)

struct cluster_service {
	const struct service *svc;
	const char *key;     /* "namespace/name" */
	json_object *events; /* array of the Events about the Service, or NULL */
	enum service_state state;
	struct announcement *announcements; /* excludes stale status objects of failed nodes */
	size_t n_announcements, cap_announcements;
	const struct endpointslice **slices;
	size_t n_slices, cap_slices;
	bool is_new;        /* got its IP, or an EndpointSlice has changed, within MOVE_SLACK */
	bool is_unreported; /* The state is unknown because of cluster_awaits_report(). */
	bool has_write_conflict; /* The operator reports that another controller removes its IPs. */
	bool has_problem;        /* announced, but `why` shows a failure; set by checks_run() */
	bool has_warning;        /* likewise, if the worst finding is a warning */
};

/* The state of a session that frr-k8s should have, but whose BGPSessionState is unavailable. */
#define SESSION_NOT_CHECKED "NotChecked"

#define SESSION_START_TIME (20 * USEC_PER_SEC) /* that a new speaker may need for a session */

enum session_state {
	SESSION_UNREPORTED, /* There is no current report. */
	SESSION_UNCHECKED,  /* see SESSION_NOT_CHECKED */
	SESSION_DOWN,
	SESSION_UP,
};

/* All that is known about the BGP session of one node with one BGPPeer. */
struct cluster_session {
	const char *peer, *node;
	const struct config_peer
		*config; /* NULL unless the BGPPeer is valid and selects the node */
	/* The BGPSession or its equivalent for frr-k8s, which may be out of date, or NULL. */
	const struct bgp_session_status *status;
	enum session_state state;
	const char *error;     /* why the session is down or unchecked; otherwise NULL */
	const char *source;    /* the source address of the failed attempt, or NULL */
	const char *rejection; /* the speaker's error about the BGPPeer, or NULL */
	bool lacks_frr_k8s;    /* down, because frr-k8s does not run on the node */
	/* Not up only because the speaker restarts. The router may have retained the routes. */
	bool is_restarting;
};

/* A change of a VIP's layer 2 owner. */
struct owner_change {
	const char *from, *why; /* borrowed from the Event; "" if unknown */
	usec_t at;              /* wall-clock time; 0 if unknown */
};

/* What the speakers have reported about the start of an announcement. */
struct announcement_start {
	usec_t at;                /* wall-clock time; 0 if unknown */
	bool is_exact;            /* If false, the announcement may be older. */
	struct owner_change move; /* that brought the VIP to the node */
};

struct cluster {
	const struct facts *f;
	struct arena *arena;
	struct docs docs;       /* owns all decoded objects, and the findings about them */
	struct doc_lists lists; /* the decoded objects by kind */
	struct cluster_settings settings;
	struct config *config;
	struct config_report *report;
	struct strs speakers; /* nodes with a Ready speaker, sorted; all nodes if unknown */
	struct strs members;  /* those, and the nodes that keep their VIPs through a restart */
	bool reports_lag;     /* Speakers may still be writing the results of a recent change. */
	struct cluster_health health;
	struct network_ips network; /* sorted; see cluster_collect_network() */
	/*
	 * Node name -> the name of a program that may announce VIPs there without reporting them,
	 * as happens halfway through a migration.
	 */
	struct table foreign;
	const struct node *const *nodes;
	size_t n_nodes;
	struct table node_by_name;        /* name -> struct node */
	struct cluster_service *services; /* our LoadBalancer Services, sorted */
	size_t n_services;
	struct table by_key; /* "namespace/name" -> struct cluster_service */
	struct cluster_session **sessions;
	size_t n_sessions, cap_sessions;
	struct multimap sessions_by_node; /* node name -> struct cluster_session */
	/*
	 * "KIND NAME" -> an item of status.errors, if a speaker uses the object's previous version
	 */
	struct table retained;
	bool retains[CONFIG_KIND_COUNT]; /* the kinds of those objects */
	/* Built on demand by model/decide.c. */
	struct announce_view *view; /* the part that all speakers have in common */
	struct table views;         /* node name -> struct announce_view */
	struct table shared_owners; /* shared IP as text -> the result of its election */
	struct multimap sharers;    /* IP as text -> struct cluster_service, oldest first */
	bool has_sharers;
};

/* Builds the cluster model from the API responses in `f`. `f` must outlive the model. */
struct cluster *cluster_new(const struct facts *f);
/*
 * Like cluster_new(), but with the objects in `docs`: those of docs_init(), followed by
 * manifests that replace them. Moves `docs` into the model. `opt` may be NULL; see
 * cluster_settings_read().
 */
struct cluster *cluster_build(const struct facts *f, struct docs *docs,
			      const struct cli_options *opt);

/* Frees the model, which may be NULL. Returns NULL. */
struct cluster *cluster_free(struct cluster *cl);

/* Returns the named Service, or NULL unless it is a LoadBalancer Service that we manage. */
struct cluster_service *cluster_find_service(const struct cluster *cl, const char *ns,
					     const char *name);

/* Returns the Service's Allocated condition, or one with an empty reason and message. */
struct api_condition cluster_allocated_condition(const struct service *svc);
/*
 * Returns whether only a sample of the Service's status objects is known, and a VIP is not in it.
 */
bool cluster_lacks_statuses(const struct cluster *cl, const struct cluster_service *service);

/* ---- helpers shared by the files in model/ ---- */

/* Returns an array of the *n valid objects of a kind, owned by `cl`. */
const void *cluster_list(const struct cluster *cl, enum api_kind kind, size_t *n);
/* Fills cl->sessions and cl->sessions_by_node. */
void cluster_load_sessions(struct cluster *cl);

/* Appends the IPs of the nodes' network, from the same sources as the operator. */
void cluster_collect_network(const struct cluster *cl, struct network_ips *out);

/* Returns the VIP's entry in cl->network if it is a gateway or broadcast address, or NULL. */
const struct network_ip *cluster_unusable_vip(const struct cluster *cl, const char *vip);

/* Returns whether the object list that `fact` identifies was read without truncation. */
bool cluster_has_full_list(const struct cluster *cl, enum fact fact);
/* Returns whether the model has all ServiceBGPStatuses of the Service, not just a sample. */
bool cluster_has_bgp_statuses(const struct cluster *cl, const struct cluster_service *service);
/* Returns whether the wall-clock time is so recent that the status objects may lag behind. */
bool cluster_is_recent(const struct cluster *cl, usec_t at);
/* Returns whether the Service is announced, or left to another program to announce. */
bool cluster_is_served(const struct cluster_service *service);
/* Returns whether the Service has a serving endpoint on the node, or on any node for NULL. */
bool cluster_has_endpoint(const struct cluster_service *service, const char *node);
/* Returns whether the node has a Ready speaker, or true if the pods could not be read. */
bool cluster_has_speaker(const struct cluster *cl, const char *node);
/* Returns whether the BGPPeer is valid and selects the node, and the node has a Ready speaker. */
bool cluster_peer_runs(const struct cluster *cl, const char *name, const char *node);
/*
 * Like config_peer_resolve(), for the named node. Also fills in a default gateway if the node's
 * speaker reports it.
 */
bool cluster_resolve_peer(const struct cluster *cl, const struct config_peer *peer,
			  const char *node, struct config_peer *out, struct err *err);
/*
 * Returns whether the node's reported BGP session states are current. Pod readiness does not
 * decide this: a failed node's speaker pod stays Ready until Kubernetes' node grace period expires,
 * and a new speaker is unready while it waits for its sessions.
 */
bool cluster_reports_sessions(const struct cluster *cl, const char *node);
/* Returns the node's session with the BGPPeer. For an unknown one, returns an all-zero entry. */
const struct cluster_session *cluster_session(const struct cluster *cl, const char *peer,
					      const char *node);

/* ---- model/decide.c ---- */

/*
 * Runs announce_elect() for a Service, regardless of the Services that share its IPs. Do this once
 * for all nodes. `out` points into `a`.
 */
void cluster_elect(struct cluster *cl, const struct cluster_service *service, bool rank,
		   struct arena *a, struct announce_election *out);
/* Completes the decision of the speaker on `node`. `out` points into `a` and the election. */
void cluster_decide(struct cluster *cl, const char *node, const struct announce_election *election,
		    struct arena *a, struct announce_decision *out);

/* The layer 2 election of a VIP among the nodes that can serve all Services which share it. */
struct shared_owner {
	const char *winner;   /* NULL without a candidate */
	bool has_common_node; /* If false, the oldest Service takes precedence. */
};

/* Returns the election, as the speakers run it for a VIP without an owner. NULL if not shared. */
const struct shared_owner *cluster_shared_owner(struct cluster *cl, const char *ip);
/* Discards what was derived from the Services' IPs. Call this after changing those IPs. */
void cluster_forget_sharing(struct cluster *cl);
/* Returns the struct cluster_service of each Service that has the IP, oldest first. */
struct multimap_list cluster_sharers(struct cluster *cl, const char *ip);

/* ---- model/foreign.c ---- */

/* Fills cl->foreign. Requires cl->health. */
void cluster_load_foreign(struct cluster *cl);
/* Returns whether the node runs a speaker of MetalLB whose DaemonSet has been replaced. */
bool cluster_has_old_speaker(const struct cluster *cl, const char *node);
/* Returns an entry of cl->foreign that could serve the Service, or NULL. */
const struct table_entry *cluster_foreign_announcer(const struct cluster *cl,
						    const struct cluster_service *service);

/* ---- model/invalid.c ---- */

enum {
	INVALID_POOL = 1 << API_IPADDRESSPOOL,
	INVALID_PEER = 1 << API_BGPPEER,
	INVALID_L2ADV = 1 << API_L2ADVERTISEMENT,
	INVALID_ADV = INVALID_L2ADV | 1 << API_BGPADVERTISEMENT,
};

/*
 * Looks for an invalid object of these kinds that concerns the named pool; for INVALID_POOL, ""
 * means any pool. If there is one, appends its error to `why`, and starts `fix` with the advice to
 * correct it. In either case, the caller then appends its own advice.
 */
void cluster_explain_invalid(const struct cluster *cl, unsigned kinds, const char *pool,
			     struct buf *why, struct fix *fix);

/* ---- model/retained.c ---- */

/* Fills cl->retained and cl->retains. */
void cluster_load_retained(struct cluster *cl);
/* Returns whether a speaker reports using the previous version of the object. */
bool cluster_is_retained(const struct cluster *cl, enum api_kind kind, const char *name);

/* ---- model/owners.c ---- */

/* Returns false for a status object that a dead node or a stopped speaker has left behind. */
bool cluster_status_is_live(const struct cluster *cl, const struct service_status *status);
/*
 * Removes from service->announcements the nodes that no longer announce the Service, but were
 * unable to delete their status object.
 */
void cluster_drop_superseded(struct cluster *cl, struct cluster_service *service);
/*
 * Gives each Service the announcements that another Service makes for a shared IP. The network
 * knows only the IP, so those nodes get the Service's traffic even if they are not eligible for it.
 */
void cluster_add_shared(struct cluster *cl);
/*
 * Returns whether the Service has more layer 2 owners than VIPs. If so, appends the owners' names
 * to `why`.
 */
bool cluster_has_duplicate_owner(const struct cluster *cl, const struct cluster_service *service,
				 struct buf *why);

/* ---- model/routes.c ---- */

/* Returns why the session of `node` with `peer` carries no route to `ip`, or NULL if it does. */
const char *cluster_route_blocker(const struct cluster *cl, const char *peer, const char *node,
				  const struct ip *ip);
/* Returns whether the session of `node` with `peer` carries at least one IP of the Service. */
bool cluster_peer_carries(const struct cluster *cl, const struct service *svc, const char *peer,
			  const char *node);
/*
 * Returns an IP of the Service (borrowed) that is announced only by BGP but that no BGP
 * session carries. Appends the reason to `why` and the remedy to `fix`. Returns NULL if the
 * Service has no such IP.
 */
const char *cluster_unsent_ip(const struct cluster *cl, const struct cluster_service *service,
			      struct buf *why, struct fix *fix);

/*
 * Returns whether a node can announce the Service, which no node reports announcing, and there is
 * evidence that the speakers' reports are late.
 */
bool cluster_awaits_report(struct cluster *cl, const struct cluster_service *service);

/*
 * Explains why no node reports announcing the Service: appends the reason to `why` and the remedy
 * to `fix`. Returns true for a real failure. Returns false if the VIP or a speaker pod
 * is merely too new.
 */
bool cluster_explain_unannounced(struct cluster *cl, const struct cluster_service *service,
				 struct buf *why, struct fix *fix);

/*
 * Returns whether a layer 2 owner reports a fault that keeps it from announcing one of the VIPs. If
 * so, appends the fault to `why` and the remedy to `fix`.
 */
bool cluster_explain_vip_fault(const struct cluster *cl, const struct strs *vips, struct buf *why,
			       struct fix *fix);

/*
 * Like cluster_unsent_ip(), but also finds the IP of an announced dual-stack Service that no node
 * can announce.
 */
const char *cluster_unannounced_ip(struct cluster *cl, const struct cluster_service *service,
				   struct buf *why, struct fix *fix);

/* ---- model/last_move.c ---- */

/* Returns the move that the Event reports. `at` is 0 if it reports none, or has no valid time. */
struct owner_change cluster_event_move(const struct cluster *cl, json_object *event);
/* Returns since when the node of `status` announces the Service, and where the VIP came from. */
struct announcement_start cluster_announcement_start(const struct cluster *cl,
						     const struct cluster_service *service,
						     const struct service_status *status);

#endif
