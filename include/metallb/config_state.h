/*
 * Maintains a component's ConfigurationState (metallb.io/v1beta1), which reports configuration
 * errors. The component's pod owns the ConfigurationState, which is therefore garbage-collected
 * with the pod. No I/O; an API writer (writer.h) sends the requests.
 */
#ifndef METALLB_CONFIG_STATE_H
#define METALLB_CONFIG_STATE_H

#include <stdbool.h>

#include "metallb/writer.h"

struct config_state;

#define CONFIG_STATE_NODE "metallb.io/node-name" /* key of the label that names the node */

/*
 * The prefix of the line in a speaker's ConfigurationState that explains why the speaker installs
 * no data plane rules.
 */
#define CONFIG_STATE_NO_DATA_PLANE "the data plane is unavailable: "
/*
 * The prefix of the ConfigurationState line that explains why keepConnections is enabled but not in
 * effect.
 */
#define CONFIG_STATE_NO_KEEP_CONNECTIONS "connections are not preserved when a VIP moves: "
/*
 * The prefix of the ConfigurationState line that explains why spreadConnections is enabled but not
 * in effect.
 */
#define CONFIG_STATE_NO_SPREAD_CONNECTIONS "connections are not spread over nodes: "
/* The prefix of a ConfigurationState line that explains why a return gateway is not in effect. */
#define CONFIG_STATE_NO_RETURN_GATEWAY "replies do not use the return gateway: "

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
 * Sets the error text, or "" if the configuration is valid. At most 8 KiB are written. `wall` is
 * the wall-clock time. Returns true if the text changed, in which case the caller must pass the
 * ConfigurationState's name to writer_enqueue().
 */
bool config_state_set(struct config_state *s, const char *errors, usec_t wall);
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
