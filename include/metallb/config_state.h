/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Maintains a component's ConfigurationState (metallb.io/v1beta1), which reports configuration
 * errors. The component's pod owns the ConfigurationState, which is therefore garbage-collected
 * with the pod. No I/O; an API writer (writer.h) sends the requests.
 */
#ifndef METALLB_CONFIG_STATE_H
#define METALLB_CONFIG_STATE_H

#include "metallb/json.h"
#include "metallb/writer.h"

struct config_state;

#define CONFIG_STATE_NODE "metallb.io/node-name" /* key of the label that names the node */

/* The member of status.errors[] that is true while the object's previous version is in use. */
#define CONFIG_STATE_PREVIOUS      "previousVersionInUse"
#define CONFIG_STATE_PREVIOUS_TEXT "the previous version is in use until the pod restarts"
/* The kind in status.errors[] for a working speaker that stays unready to stop a rollout. */
#define CONFIG_STATE_STOPS_ROLLOUT "Pod"

/* The kind in status.errors[] for a node that cannot send ARP or NDP. */
#define CONFIG_STATE_LAYER2 "Node"

/* The kind in status.errors[] for a Service, named "namespace/name", that has a write conflict. */
#define CONFIG_STATE_WRITE_CONFLICT "Service"

/* The value of status.health.faults[].reason. */
#define FAULT_REASON_NO_LINK_LOCAL "NoLinkLocalAddress"

/* The values of status.health.vipFaults[].reason. */
#define VIP_REASON_ADDRESS_CONFLICT "AddressConflict"
#define VIP_REASON_ADDRESS_IN_USE   "AddressInUse"
#define VIP_REASON_INTERFACE_DOWN   "InterfaceDown"
#define VIP_REASON_NO_INTERFACE     "NoInterface"
/* The fix for VIP_REASON_ADDRESS_IN_USE, in the Service's Event and in the plugin's output. */
#define VIP_FIX_ADDRESS_IN_USE                                                                     \
	"give the Service another IP by extending the pool or requesting one, or remove the IP "   \
	"from the conflicting host; to announce it anyway, set spec.conflictPolicy of the "        \
	"L2Advertisement to Warn"

enum dataplane_feature {
	DATAPLANE_FEATURE_BASE,
	DATAPLANE_FEATURE_KEEP_CONNECTIONS,
	DATAPLANE_FEATURE_SPREAD_CONNECTIONS,
	DATAPLANE_FEATURE_RETURN_GATEWAY,
	DATAPLANE_FEATURE_DEFAULT_BYPASS, /* The user has not asked for it, so this is no fault. */
	DATAPLANE_FEATURE_COUNT
};

extern const struct dataplane_feature_info {
	const char *name;   /* in status.unavailableFeatures[].feature */
	const char *effect; /* what it means that the feature is unavailable, as a sentence */
} dataplane_features[DATAPLANE_FEATURE_COUNT];

/*
 * Appends an item to `errors`, a JSON array in the form of status.errors. `kind` and `name`
 * identify the invalid object, and are "" for other errors. `fmt` is a printf format for the
 * message, which is truncated to 1 KiB. Returns the item (borrowed).
 */
json_object *config_state_add_error(json_object *errors, const char *kind, const char *name,
				    const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* Appends one item of status.errors to `out`, as "KIND NAME: MESSAGE" or "MESSAGE". */
void config_state_format_error(json_object *error, struct buf *out);
/* Appends each item of `errors`, which may be NULL, to `out`, one per line. */
void config_state_format_errors(json_object *errors, struct buf *out);

/*
 * Appends an item to `unavailable`, a JSON array in the form of status.unavailableFeatures. Does
 * nothing if `cause` is NULL.
 */
void config_state_add_unavailable(json_object *unavailable, enum dataplane_feature feature,
				  const char *cause);
/* Appends the effect and the cause of each item of `unavailable` to `out`, one per line. */
void config_state_format_unavailable(json_object *unavailable, struct buf *out);

/* The strings are borrowed and must outlive the config_state. */
struct config_state_spec {
	const char *ns, *name;
	const char *pod_name;      /* "" for no owner reference */
	const char *component;     /* "controller" or "speaker" */
	const char *node;          /* the speaker's node; NULL omits the label */
	const char *field_manager; /* for server-side apply; status uses a merge patch */
	const char *condition;     /* the condition type */
	const char *valid_text;    /* the condition message when valid; not empty */
};

/* Creates the module from a shallow copy of `spec`. Free the result with config_state_free(). */
struct config_state *config_state_new(const struct config_state_spec *spec);
struct config_state *config_state_free(struct config_state *s); /* Accepts and returns NULL. */
/*
 * Sets the errors and the unavailable features. Both arrays are borrowed, and may be NULL or empty.
 * Each item makes the result Invalid, except DATAPLANE_FEATURE_DEFAULT_BYPASS.
 * About 8 KiB of errors are written at most. `wall` is the wall-clock time. Returns true if
 * either changed, in which case the caller must pass the ConfigurationState's name to
 * writer_enqueue().
 */
bool config_state_set(struct config_state *s, json_object *errors, json_object *unavailable,
		      usec_t wall);
/*
 * Stores a copy of `json`, a merge patch for status.health. To send the patch, pass the
 * ConfigurationState's name to writer_enqueue() afterward.
 */
void config_state_set_health(struct config_state *s, const char *json);
/*
 * Records that the ConfigurationState was deleted, so that it is recreated unless its pod is
 * terminating. Pass the object's name to writer_enqueue() afterward.
 */
void config_state_deleted(struct config_state *s);
/* Returns the spec for the API writer, which borrows `s`. */
struct writer_spec config_state_writer_spec(struct config_state *s);

#endif
