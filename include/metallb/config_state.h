/*
 * A program's ConfigurationState (metallb.io/v1beta1): whether the configuration that it uses is
 * valid, and if not why. Owned by the program's pod, so that it goes with it; written when the
 * verdict changes. Pure; a keeper (keep.h) sends the requests.
 */
#ifndef METALLB_CONFIG_STATE_H
#define METALLB_CONFIG_STATE_H

#include <stdbool.h>

#include "metallb/keep.h"

struct config_state;

#define CONFIG_STATE_NODE "metallb.io/node-name" /* label */

/* Starts a line of a speaker's ConfigurationState that explains why it installs no rules. */
#define CONFIG_STATE_NO_DATA_PLANE "the data plane is unavailable: "
/* In the ConfigurationState of a speaker that was told to keep connections and cannot; the reason
 * follows, up to the end of the line. */
#define CONFIG_STATE_NOT_KEPT "connections are not kept when an address moves: "
/* The same of spreading them over nodes. */
#define CONFIG_STATE_NOT_SPREAD "connections are not spread over nodes: "

/* Strings are the caller's and outlive it. */
struct config_state_spec {
	const char *ns, *name;
	const char *pod_name;      /* "": it has no owner */
	const char *component;     /* "controller" or "speaker" */
	const char *node;          /* of a speaker; NULL: no label */
	const char *field_manager; /* of the object; its status is merged */
	const char *condition;     /* type of the one condition */
	const char *valid_text;    /* its message while all is valid; not empty */
};

struct config_state *config_state_new(const struct config_state_spec *spec);
struct config_state *config_state_free(struct config_state *s); /* returns NULL; NULL is fine */
/* errors: "" when the configuration is valid; cut after 8 KiB. wall: the time of day. true: it is
 * to be written; touch the key, which is the object's name. */
bool config_state_set(struct config_state *s, const char *errors, usec_t wall);
/* Sets status.health to a copy of the JSON object, as a merge patch. Touch the key afterwards. */
void config_state_set_health(struct config_state *s, const char *json);
/* Schedules the deleted object to be recreated unless its pod is terminating. Touch the key
 * afterwards. */
void config_state_deleted(struct config_state *s);
struct keep_spec config_state_keep_spec(struct config_state *s);

#endif
