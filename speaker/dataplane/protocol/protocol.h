/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The messages between the data plane in the speaker (dataplane.c) and its helper (server.c). The
 * helper replies to each request with a struct dataplane_status. It does not trust the speaker, and
 * builds all netlink messages itself. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_PROTOCOL_PROTOCOL_H
#define SPEAKER_DATAPLANE_PROTOCOL_PROTOCOL_H

#include "speaker/dataplane/protocol/specs.h"
#include "speaker/dataplane/protocol/view.h"

/* A request is smaller than the speaker's cache, from which its view is built. */
#define DATAPLANE_REQUEST_MAX ((size_t)1 << 30)

enum dataplane_op {
	DATAPLANE_READ,  /* reads the counters */
	DATAPLANE_POLL,  /* also renews the leases, runs the self-test and looks for kube-proxy */
	DATAPLANE_APPLY, /* updates or removes tables */
};

struct dataplane_request {
	enum dataplane_op op;
	bool test_flows;                            /* for the first DATAPLANE_POLL */
	enum feature_action actions[FEATURE_COUNT]; /* for DATAPLANE_APPLY */
	struct dataplane_view view;                 /* only if an action is FEATURE_UPDATE */
};

struct table_status {
	bool synced, installed;              /* as in struct reconciler */
	int error;                           /* -errno if this request's update was rejected */
	uint64_t totals[TABLE_COUNTERS_MAX]; /* packets since the helper started */
};

struct dataplane_status {
	struct table_status tables[FEATURE_COUNT];
	int vxlan_error; /* -errno if this request failed to create the VXLAN interface */
	bool vxlan_is_missing;
	bool inherited_flows; /* The flow forwarding table existed when the helper started. */
	size_t n_bypassed, spread_skipped;
	char routing_problem[128];    /* as in struct routing */
	usec_t bypass_deadline;       /* as in struct bypass */
	uint32_t missing_expressions; /* see expressions.h; found after the first -ENOENT */

	/* The results of the last DATAPLANE_POLL. */
	int base, flows;           /* as in struct selftest_result */
	char proxy_problem[128];   /* see proxy_check(); "": none */
	bool ipvs, proxy_replaced; /* see proxy.h */
};

/* Reports whether an action of the request is FEATURE_UPDATE, so that it needs a view. */
bool dataplane_request_has_view(const struct dataplane_request *request);
/* Returns a hash of the view's return gateways, to detect changes. */
uint64_t view_hash_gateways(const struct dataplane_view *v);
/* Appends a request. Omits the EndpointSlices unless the bypass needs them. */
void dataplane_request_encode(const struct dataplane_request *request, struct buf *out);
/*
 * Decodes a request into memory that is borrowed from `data` and allocated in `a`. Returns false if
 * the request is malformed. No content of a Service or an EndpointSlice makes a request malformed.
 */
bool dataplane_request_decode(const void *data, size_t len, struct arena *a,
			      struct dataplane_request *out);

#endif
