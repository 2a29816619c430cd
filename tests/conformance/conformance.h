/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replays cases recorded from MetalLB against our implementation. Each line of a file is one case:
 * {"id", "rule", "note", "mode", "input", "expected"}. A part (config, allocate, announce) runs the
 * case and reports mismatches, which the runner checks against exceptions.json.
 */
#ifndef METALLB_CONFORMANCE_H
#define METALLB_CONFORMANCE_H

#include <json-c/json.h>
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
	 * Describes an object that we reject but MetalLB accepts, or is empty. This text is
	 * appended to later mismatches, so that one entry in exceptions.json also covers the
	 * consequences of the rejection.
	 */
	struct err cause;
	bool verbose; /* whether to print a trace of the case to stdout */
};

/* Adds a mismatch of the category `aspect` to `r`. `reason` is MetalLB's message; may be NULL. */
void conf_mismatch(struct conf_result *r, const char *aspect, const char *reason, const char *fmt,
		   ...) __attribute__((format(printf, 4, 5)));
/* Records a mismatch if two JSON values differ, ignoring the order of members and elements. */
void conf_compare(struct conf_result *r, const char *aspect, const char *what, json_object *want,
		  json_object *got);

/*
 * Replays a configuration case and adds mismatches to `r`. Returns 0, or -1 for a malformed case.
 */
int conformance_config(json_object *test, struct conf_result *r);
/* Like conformance_config(), for an IP allocation case. */
int conformance_allocate(json_object *test, struct conf_result *r);
/* Like conformance_config(), for a layer 2 or BGP announcement case. */
int conformance_announce(json_object *test, struct conf_result *r);

/* ---- helpers for config.c, allocate.c and announce.c ---- */

/* Returns the member at a dotted path, or NULL. */
json_object *conf_get(json_object *obj, const char *path);
/* Returns the string at a dotted path, or "". */
const char *conf_text(json_object *obj, const char *path);
/*
 * Returns MetalLB's message in the member `name` of a recorded result. If the message varies
 * between runs of MetalLB, returns all recorded alternatives as JSON text.
 */
const char *conf_message(json_object *verdict, const char *name);
/* Returns the BGP backend that the case's "mode" selects. */
enum bgp_backend conf_backend(json_object *test);

/* A cluster's objects, keyed by kind, namespace and name. */
struct conf_store;

/* Creates an empty store. `namespace` is the namespace in which MetalLB is installed. */
struct conf_store *conf_store_new(const char *namespace);
/* Frees the store, which may be NULL, and its objects. Returns NULL. */
struct conf_store *conf_store_free(struct conf_store *s);
/* Returns whether an API server with MetalLB's CRDs serves this kind and version. */
bool conf_served(json_object *obj);
/* Creates or replaces an object with a copy of obj. Returns false if kind or name is missing. */
bool conf_store_put(struct conf_store *s, json_object *obj);
/*
 * Applies a JSON merge patch (RFC 7386). Returns false if the object is missing or the patch is
 * invalid.
 */
bool conf_store_patch(struct conf_store *s, const char *kind, const char *namespace,
		      const char *name, json_object *patch);
/* Deletes an object. Returns false if the object does not exist. */
bool conf_store_delete(struct conf_store *s, const char *kind, const char *namespace,
		       const char *name);
/* Returns an object, which the store still owns, or NULL if the object does not exist. */
json_object *conf_store_find(const struct conf_store *s, const char *kind, const char *namespace,
			     const char *name);
/* Returns the next object in creation order, or NULL at the end. Start with *pos = 0. */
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

/* Decodes the store's configuration objects into `out`. */
void conf_objects_load(const struct conf_store *s, struct conf_objects *out);
/* Frees the lists and objects that conf_objects_load() allocated. */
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
