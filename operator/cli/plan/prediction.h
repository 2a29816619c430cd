/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The predicted IPs and announcements of one Service. A prediction borrows its strings from the
 * cluster model. No I/O.
 */
#ifndef CLI_PLAN_PREDICTION_H
#define CLI_PLAN_PREDICTION_H

#include "operator/cli/model/cluster.h"

struct name_list {
	const char **items;
	size_t n, cap;
};

/* The node that announces a VIP in layer 2. */
struct predicted_owner {
	const char *address, *node;
	struct strs interfaces; /* empty: the default interfaces */
	bool is_previous;       /* reported by a speaker that uses an object's previous version */
};

/* A route that one or more nodes send to a BGPPeer. */
struct predicted_route {
	const char *peer;
	struct name_list nodes;
	bool is_previous; /* as for an owner; the members below are then unset */
	struct prefix prefix;
	const char *session; /* describes a session with per-node values; otherwise NULL */
	struct route_attrs attrs;
};

struct prediction {
	const struct cluster_service *service;
	struct strs addresses;
	const char *pool;   /* "" for none; NULL if unknown */
	const char *reason; /* why allocation fails, or NULL */
	bool reason_is_reported;

	struct predicted_owner *owners;
	size_t n_owners, cap_owners;
	struct predicted_route *routes;
	size_t n_routes, cap_routes;
	/* Why nodes do not announce: text -> struct name_list. See prediction_add_reason(). */
	struct table layer2_reasons, bgp_reasons;
	struct table peer_errors; /* likewise, for nodes that lack a per-node value of a BGPPeer */

	/* The members below are set if the announcements were predicted. */
	bool has_announcements;
	struct strs unannounced; /* the IPs that no node announces */
	const char **gateways;   /* for each IP, its return gateways or NULL */
	struct name_list
		shares_with;      /* "namespace/name" of the other Services with one of the IPs */
	bool is_elected_together; /* Some node can serve all of those Services. */
};

void prediction_fini(struct prediction *p);

void name_list_add(struct name_list *names, const char *node);
/* Records a reason for a node in one of the prediction's tables, which copies `text`. */
void prediction_add_reason(struct table *reasons, const char *text, const char *node);
/* Empties one of the prediction's tables. */
void prediction_clear_reasons(struct table *reasons);
void prediction_add_owner(struct prediction *p, struct predicted_owner owner);
/* Returns the added route, which is valid until the next one is added. */
struct predicted_route *prediction_add_route(struct prediction *p, struct predicted_route route);

/* Returns whether some, but not all, of the Service's IPs are announced. */
bool prediction_is_partial(const struct prediction *p);
/* Returns the prediction as docs/reference/cli.md describes it. The caller owns the result. */
json_object *prediction_json(const struct prediction *p);

/* ---- plan/announce.c ---- */

enum prediction_detail {
	PREDICT_BRIEFLY, /* may omit why the other nodes do not own an announced VIP */
	PREDICT_ALL_REASONS,
};

/* Predicts the announcements of p->service, whose IPs must be p->addresses. */
void prediction_announce(struct prediction *p, struct cluster *cl, enum prediction_detail detail);

/* ---- plan/reported.c ---- */

/*
 * Adds the reported announcements that may rest on an object's previous version, which only the
 * speakers have. Returns whether there are any.
 */
bool prediction_add_previous(struct prediction *p, const struct cluster *cl);
/* Removes the owners and routes that the speakers do not report, and explains those routes. */
void prediction_confirm(struct prediction *p, const struct cluster *cl);

#endif
