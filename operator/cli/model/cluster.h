/*
 * The cluster model, of which status, why, doctor, dashboard and bundle are views. It decodes and
 * indexes the facts, determines from the speakers' reports which nodes announce each Service, and
 * explains why other Services are not announced. No I/O.
 */
#ifndef CLI_MODEL_CLUSTER_H
#define CLI_MODEL_CLUSTER_H

#include "metallb/announce.h"
#include "metallb/table.h"
#include "operator/cli/model/facts.h"
#include "operator/cli/model/node_health.h"
#include "operator/cli/model/workloads.h"

enum served_state {
	SERVED_ANNOUNCED,
	SERVED_PENDING, /* no load balancer IP yet */
	SERVED_UNANNOUNCED,
	SERVED_NO_ENDPOINT, /* not announced because no endpoint is ready */
	SERVED_UNKNOWN,     /* the status objects could not be read completely */
};

/* One speaker's announcement of one Service. */
struct served_by {
	const struct service_status *status; /* a ServiceL2Status or ServiceBGPStatus */
	bool down; /* none of its BGP sessions carries an IP of the Service */
};

#define MOVE_SLACK (5 * USEC_PER_SEC) /* tolerated lag of Events and status after a move */

struct served_service {
	const struct service *svc;
	const char *key;     /* "namespace/name" */
	json_object *events; /* array of the Events about the Service, or NULL */
	enum served_state state;
	struct served_by *by; /* excludes stale status objects of failed nodes */
	size_t n_by, cap_by;
	const struct endpointslice **slices;
	size_t n_slices, cap_slices;
	const char *claimants; /* other Services that list its IPs in spec.externalIPs, or NULL */
};

/* A BGP session that is not up. */
struct served_session {
	const char *peer, *node, *error;
};

/* A change of a VIP's layer 2 owner. */
struct served_move {
	char from[254];
	const char *why; /* borrowed from the Event */
};

struct served {
	const struct doctor_facts *f;
	struct arena *arena;
	struct api_object **objects; /* owns all decoded objects */
	size_t n_objects, cap_objects;
	struct config *config;
	struct config_report *report;
	struct strs speakers; /* nodes with a Ready speaker, sorted; all nodes if unknown */
	bool knows_speakers;
	struct cluster_health health;
	const struct node *const *nodes;
	size_t n_nodes;
	struct table node_by_name;       /* name -> struct node */
	struct served_service *services; /* our LoadBalancer Services, sorted */
	size_t n_services;
	size_t n_unannounced;
	struct table by_key;             /* "namespace/name" -> struct served_service */
	struct served_session *sessions; /* sorted by peer, error and node */
	size_t n_sessions, cap_sessions;
	size_t n_up;                  /* number of Established BGPSessions */
	struct table established;     /* "PEER NODE" -> struct bgp_session_status */
	struct table down;            /* "PEER NODE" -> struct served_session */
	struct announce_view **views; /* one per entry of `speakers`; built on demand */
};

/* Builds the model from the facts, which must outlive it. */
struct served *served_new(const struct doctor_facts *f);
struct served *served_free(struct served *s); /* Accepts and returns NULL. */

/* Returns one of our LoadBalancer Services, or NULL. */
struct served_service *served_find_service(const struct served *s, const char *ns,
					   const char *name);

/* ---- helpers shared by the files in model/ ---- */

/*
 * Decodes a list into an array of *n object pointers, owned by `s`. Skips invalid objects, which
 * the operator reports.
 */
const void *served_decode(struct served *s, enum doctor_fact fact, enum api_kind kind, size_t *n);
/* Sets `sessions`, `down`, `established` and `n_up`. */
void served_find_sessions(struct served *s);
/* Sets served_service.claimants. `all` holds the n Services of every type and class. */
void served_find_claimants(struct served *s, const struct service *const *all, size_t n);

/* Returns whether the list was read completely. */
bool served_is_known(const struct served *s, enum doctor_fact fact);
/* Returns whether the node has a Ready speaker, or true if the pods could not be read. */
bool served_has_speaker(const struct served *s, const char *node);
/* Returns whether the BGPPeer is valid and selects the node, and the node has a Ready speaker. */
bool served_peer_runs(const struct served *s, const char *name, const char *node);
/* Returns the BGP session if it is reported as down, or NULL. */
const struct served_session *served_find_session(const struct served *s, const char *peer,
						 const char *node);

/* ---- model/owners.c ---- */

/* Returns false for a status object that a dead node or a stopped speaker has left behind. */
bool served_status_is_live(const struct served *s, const struct service_status *status);
/* Removes former owners that were unable to delete their ServiceL2Status. */
void served_drop_superseded(const struct served *s, struct served_service *service);
/* Returns whether the Service has more layer 2 owners than VIPs, and if so names them in `why`. */
bool served_has_duplicate_owner(const struct served *s, const struct served_service *service,
				struct buf *why);
/*
 * Returns the probe result through `node`, or through the announcing nodes if `node` is NULL.
 * A Service is reachable only if all of its VIPs are.
 */
enum probe_result served_probe(const struct served *s, const struct served_service *service,
			       const char *node);
/* Reduces "layer2" of a planned Service (plan/predict.h) to the owners that the speakers report. */
void served_confirm_owners(const struct served *s, const struct served_service *service,
			   json_object *planned);

/* ---- model/routes.c ---- */

/* Returns whether the session of `node` with `peer` carries at least one IP of the Service. */
bool served_peer_carries(const struct served *s, const struct service *svc, const char *peer,
			 const char *node);
/*
 * Returns an IP of the Service (borrowed) that depends on BGP but whose address family no session
 * carries, and appends the reason and the advice. Returns NULL if there is none.
 */
const char *served_unsent_ip(const struct served *s, const struct served_service *service,
			     struct buf *why, struct buf *fix);
/*
 * Reduces "bgp" of a planned Service (plan/predict.h) to the routes that the speakers send, and
 * explains the other routes in "bgpReasons".
 */
void served_confirm_routes(const struct served *s, const struct served_service *service,
			   json_object *planned);

/*
 * Appends why no node reports the Service, and what to do about it. Returns false if that is
 * expected, because status objects are deleted together with a speaker pod that is being replaced.
 */
bool served_explain(struct served *s, const struct served_service *service, struct buf *why,
		    struct buf *fix);

/* Returns whether the Event reports a new layer 2 owner. */
bool event_is_l2_assignment(json_object *event);
/* Extracts the previous owner and the reason from a nodeAssigned Event; false if it has none. */
bool served_parse_move(json_object *event, struct served_move *out);
/*
 * Parses the Event for the Service's latest move to node `to`. Returns false if there is none after
 * `since` (wall-clock time) minus MOVE_SLACK, or if `service` is NULL.
 */
bool served_last_move(const struct served_service *service, const char *to, usec_t since,
		      struct served_move *out);

/* Appends the failure of node `from`, if any. Used until the new owner's Event gives the reason. */
void served_explain_move(const struct served *s, const char *from, struct buf *why);

enum served_conflict { CONFLICT_NONE, CONFLICT_PAST, CONFLICT_ACTIVE };
/* Evaluates the Service's recent AddressConflict Events, and appends the conflicting host. */
enum served_conflict served_conflict(const struct served *s, const struct served_service *service,
				     struct buf *why);

#endif
