/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when each nftables table is built, kept or removed, and which problems are reported. The
 * shell (dataplane.c) executes these decisions. No I/O. Times are monotonic.
 *
 * At `due`, the shell runs one pass:
 *
 *	features_set_kernel(), if `poll_at` has been reached
 *	features_set_nodes()
 *	for each feature: features_next(), and after an update features_updated()
 *	features_end_pass()
 */
#ifndef SPEAKER_DATAPLANE_CLIENT_FEATURES_H
#define SPEAKER_DATAPLANE_CLIENT_FEATURES_H

#include "metallb/json.h"
#include "speaker/dataplane/protocol/specs.h"
#include "speaker/dataplane/protocol/view.h"

enum dataplane_mode {
	DATAPLANE_OFF,
	DATAPLANE_DEFAULT, /* --default-bypass: a node that cannot run it has no fault */
	DATAPLANE_FULL,    /* --data-plane */
};

enum flows_mode {
	FLOWS_OFF,
	FLOWS_ON_DEMAND, /* only while forwarding.h asks for it; a node that cannot has no fault */
	FLOWS_ALWAYS,    /* --keep-connections */
};

enum dataplane_input {
	DATAPLANE_NODES,     /* node states; applied without delay */
	DATAPLANE_OBJECTS,   /* Services, Nodes and speaker pods */
	DATAPLANE_ENDPOINTS, /* EndpointSlices */
	DATAPLANE_DECISIONS, /* PLAN_DECISIONS */
	DATAPLANE_SHARES,    /* PLAN_SHARES */
};

struct feature {
	bool dirty;  /* An input has changed since the last update. */
	char *error; /* of the last update; NULL: none */
	usec_t retry_at;

	/* The last good table is the result of the last successful update. */
	bool has_good;
	uint64_t good_nodes_hash;
	usec_t good_until; /* USEC_NEVER unless `error` is set */
};

/* Callers set `spread_skipped` and `paused_until`, and only read the other fields. */
struct features {
	enum dataplane_mode mode;
	enum flows_mode flows;
	struct feature items[FEATURE_COUNT];
	size_t spread_skipped; /* see spread_build() */
	usec_t paused_until;   /* as in struct member_list */

	usec_t due; /* of the next pass; USEC_NEVER if the data plane is disabled */
	usec_t polled_at, poll_at, pause_until;
	usec_t peers_deadline; /* USEC_NEVER until the first features_set_nodes() */
	uint64_t nodes_hash;
	bool any_dead, flows_demanded, peers_known;

	const char *unavailable, *flows_unavailable; /* static reasons; NULL: none */
	/*
	 * Why packets seem not to reach the rules, or NULL. This is an inference, so it is reported
	 * but removes no rule that the user has asked for.
	 */
	const char *bypassed;
	usec_t replaced_since; /* the first of consecutive polls with `proxy_replaced`, or
				  USEC_NEVER */
	bool flows_tested, saw_untracked;
};

void features_init(struct features *f, enum dataplane_mode mode, enum flows_mode flows);
void features_fini(struct features *f);

/* ---- inputs ---- */

/* Marks the tables that depend on `input` as out of date, and may move `due` forward. */
void features_changed(struct features *f, enum dataplane_input input, usec_t now);
/* Stores the input that objects of `kind` belong to. Returns false if no table depends on them. */
bool features_input_of(enum api_kind kind, enum dataplane_input *out);
/* Marks one table as out of date, during a pass. */
void features_invalidate(struct features *f, enum feature_id id);

struct kernel_status {
	int base, flows;           /* as in struct selftest_result */
	const char *proxy_problem; /* the result of proxy_check() */
	bool untracked;            /* The flow forwarding rules have counted untracked packets. */
	uint32_t missing_expressions; /* see expressions.h */
	bool proxy_replaced;          /* the result of proxy_is_replaced() */
	bool translates;              /* the result of checks_translates() */
};
/* Records the result of polling the kernel, and sets `poll_at`. */
void features_set_kernel(struct features *f, const struct kernel_status *status, usec_t now);
/*
 * Records the nodes of a view. `complete` says that the state of every other node is known. Call
 * only after all Services have been planned.
 */
void features_set_nodes(struct features *f, const struct dataplane_view *v, bool complete,
			usec_t now);

/* ---- decisions ---- */

/* Returns what to do with a table. `synced`: the kernel holds what this speaker last applied. */
enum feature_action features_next(struct features *f, enum feature_id id, bool synced, usec_t now);
/*
 * Records the result of an update, and takes ownership of `error`, which is NULL on success. After
 * an error, the last good table stays, so that a bad object does not affect other Services.
 * features_next() removes that table after its lease period, or if the nodes have changed, because
 * its rules could then send traffic to a dead node.
 */
void features_updated(struct features *f, enum feature_id id, char *error, usec_t now);
/* Sets `due` after a pass that ran from `start` to `end`. */
void features_end_pass(struct features *f, usec_t start, usec_t end);

/*
 * Reports whether the next speaker pod will adopt the tables, so that this speaker leaves them in
 * place when it exits. `daemonset` is the speaker's DaemonSet, or NULL.
 */
bool features_have_successor(const struct api_object *daemonset);

/* ---- problems ---- */

/*
 * Explains a feature's -errno from nftables or the self-test, with the help of the mask of
 * expressions.h. Returns a static string.
 */
const char *features_error_text(int error, enum feature_id id, uint32_t missing_expressions);
/* Reports whether the VIP and bypass rules work. `vips_synced` is as in features_next(). */
bool features_are_active(const struct features *f, bool vips_synced);
/* Reports whether this node can install the rules for flow forwarding when it needs them. */
bool features_can_forward_on_demand(const struct features *f);
/* Reports whether a table is absent because it is unsupported or the kernel has rejected it. */
bool features_is_lost(const struct features *f, enum feature_id id);
/*
 * Appends an item for each enabled feature that does not work; see config_state_add_unavailable().
 * `spreads` says that an L2Advertisement sets spreadConnections.
 */
void features_append_problems(const struct features *f, bool spreads, json_object *out);
/* Does the same for return gateways. `routing` is the `problem` of struct routing. */
void features_append_return_problem(const struct features *f, const char *routing,
				    json_object *out);

#endif
