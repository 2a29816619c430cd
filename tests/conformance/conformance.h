/*
 * Replays cases recorded from MetalLB against our implementation. Each line of a file is one case:
 * {"id", "rule", "note", "mode", "input", "expected"}. A part (config, allocate, announce) runs the
 * case and reports mismatches, which the runner checks against exceptions.json.
 */
#ifndef METALLB_CONFORMANCE_H
#define METALLB_CONFORMANCE_H

#include <json-c/json.h>
#include <stdbool.h>
#include <stddef.h>

#include "metallb/config.h"

struct conf_mismatch {
	/*
	 * A stable category that exceptions can match: "verdict", "events", "counters", "l2", ...
	 */
	char *aspect;
	/* MetalLB's reason or message, or "". */
	char *reason;
	char *text; /* the expected and actual values */
};

/* The result of one case. The config, allocate or announce part fills it in; the runner owns it. */
struct conf_result {
	struct conf_mismatch *mismatches;
	size_t n, cap;
	/*
	 * An object that only we reject, with the reason, or "". It is appended to later
	 * mismatches, so that the same exception covers its consequences.
	 */
	struct err cause;
	bool verbose; /* the part may print a trace to stdout */
};

/* Records a mismatch. reason may be NULL. */
void conf_mismatch(struct conf_result *r, const char *aspect, const char *reason, const char *fmt,
		   ...) __attribute__((format(printf, 4, 5)));
/* Records a mismatch if two JSON values differ, ignoring the order of members and elements. */
void conf_compare(struct conf_result *r, const char *aspect, const char *what, json_object *want,
		  json_object *got);

/* Each returns 0, or -1 if the case is malformed. */
int conformance_config(json_object *test, struct conf_result *r);
int conformance_allocate(json_object *test, struct conf_result *r); /* allocate.c */
int conformance_announce(json_object *test, struct conf_result *r); /* announce.c */

/* ---- shared by the parts ---- */

/* Returns the member at a dotted path, or NULL. */
json_object *conf_get(json_object *obj, const char *path);
/* Returns the string at a dotted path, or "". */
const char *conf_text(json_object *obj, const char *path);
/* Returns the named message, or all alternatives as JSON if MetalLB is nondeterministic. */
const char *conf_message(json_object *verdict, const char *name);
/* Returns the BGP backend that the case's "mode" selects. */
enum bgp_backend conf_backend(json_object *test);

/* A cluster's objects, keyed by kind, namespace and name. */
struct conf_store;

struct conf_store *conf_store_new(const char *namespace);
struct conf_store *conf_store_free(struct conf_store *s); /* returns NULL */
/* Returns whether an API server with MetalLB's CRDs serves this kind and version. */
bool conf_served(json_object *obj);
/* Creates or replaces an object with a copy of obj. Returns false if kind or name is missing. */
bool conf_store_put(struct conf_store *s, json_object *obj);
/* RFC 7386 merge patch; false when there is no such object. */
bool conf_store_patch(struct conf_store *s, const char *kind, const char *namespace,
		      const char *name, json_object *patch);
bool conf_store_delete(struct conf_store *s, const char *kind, const char *namespace,
		       const char *name);
json_object *conf_store_find(const struct conf_store *s, const char *kind, const char *namespace,
			     const char *name); /* borrowed; NULL when absent */
/* Iterates in creation order. Start with *pos = 0; returns NULL at the end. */
json_object *conf_store_next(const struct conf_store *s, size_t *pos);
/* Applies a recorded create, patch or delete. Returns false on failure or for other operations. */
bool conf_store_apply(struct conf_store *s, json_object *op);

/*
 * Decoded lists for config_build(), of the resources in the store's namespace (and all nodes and
 * namespaces). Objects that do not decode are left out and counted in n_undecoded. Freed with
 * conf_objects_free().
 */
struct conf_objects {
	struct objects list;
	struct api_object **owned;
	size_t n_owned, cap_owned, n_undecoded;
};

void conf_objects_load(const struct conf_store *s, struct conf_objects *out);
void conf_objects_free(struct conf_objects *o);
/* Returns the *n decoded objects of a kind. Free each with api_object_free(), then the list. */
struct api_object **conf_store_decode(const struct conf_store *s, enum api_kind kind, size_t *n);

/*
 * Builds a configuration with MetalLB's all-or-nothing semantics. If MetalLB would reject it,
 * returns false, sets *out to NULL and fills in `why`. Otherwise `why` describes the first object
 * that only we reject, if any.
 */
bool conf_build(const struct conf_objects *o, const struct config_options *opt, struct config **out,
		struct err *why);

#endif
