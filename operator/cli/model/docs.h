/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A list of Kubernetes objects from manifests or from a cluster, each with its source location.
 * No I/O; input/load.h reads the files.
 */
#ifndef OPERATOR_CLI_MODEL_DOCS_H
#define OPERATOR_CLI_MODEL_DOCS_H

#include <json-c/json.h>
#include <stddef.h>

#include "metallb/config.h"
#include "operator/cli/model/facts.h"

struct doc {
	json_object *json;
	char *file; /* a path, "-" for standard input, or NULL if `stored` */
	size_t line;
	const char *api_version, *kind_name, *ns, *name; /* "" when absent */
	bool known;                                      /* the kind is supported */
	bool ns_is_assumed;                              /* the namespace was defaulted */
	bool stored;                /* the object was read from the API server */
	bool checked;               /* docs_decode() does not decode the document */
	bool rejected;              /* the cluster would reject the document */
	const struct doc *replaces; /* the earlier version of the object, or NULL */
	enum api_kind kind;
	struct api_object *obj; /* NULL if not decoded yet, or rejected */
	/* Repeated YAML keys and their line numbers, for a warning; NULL if there are none. */
	char *duplicate_keys;
};

struct docs {
	struct doc *items;
	size_t n, cap;
	const char *ns;                 /* MetalLB's namespace, the default for its resources */
	bool has_pod_list;              /* the documents include all speaker pods */
	struct config_history *history; /* the objects that these replace; borrowed, may be NULL */
	/* [{file, line, severity, kind, namespace, name, field, reason}]; see doc_report() */
	json_object *findings;
};

/* Initializes `d` with the API objects in `f`, if any. `f->ns` must outlive `d`. */
void docs_init(struct docs *d, const struct facts *f);

/* Frees the documents and their decoded objects. */
void docs_fini(struct docs *d);
/* Adds one object, or each item of a valid list. Takes ownership of `json`. */
void docs_add(struct docs *d, json_object *json, const char *file, size_t line);
/* Sets doc->obj. Returns false and reports an error if the document cannot be decoded. */
bool doc_decode(struct docs *d, struct doc *doc);
/*
 * Decodes the remaining documents of known kinds. A rejected document without an earlier version
 * gets the object from d->history, if there is one.
 */
void docs_decode(struct docs *d);

/*
 * Adds an entry to d->findings. `severity` is "error", "warning" or "note". `doc` is NULL for a
 * finding about the whole input.
 */
void doc_report(struct docs *d, const struct doc *doc, const char *severity, const char *field,
		const char *fmt, ...) __attribute__((format(printf, 5, 6)));
/* Reports a message of the form "Kind namespace/name: field: reason"; each prefix is optional. */
void doc_report_message(struct docs *d, const struct doc *doc, const char *severity,
			const char *message);

/* Returns the identity of an object of a known kind. The caller frees the result. */
char *doc_key(const struct doc *doc);

/* Decoded objects, borrowed from the documents and grouped by kind for config_build(). */
struct doc_lists {
	struct objects objs;
	const void **items[API_KIND_COUNT];
	size_t n[API_KIND_COUNT];
};

/*
 * Groups the first `n_docs` documents by kind. If an object appears twice, the last copy wins.
 * Skips metallb.io objects, Secrets and ConfigMaps outside d->ns.
 */
void doc_lists_init(struct doc_lists *l, const struct docs *d, size_t n_docs);
void doc_lists_fini(struct doc_lists *l);

#endif
