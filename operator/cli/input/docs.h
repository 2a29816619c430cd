/*
 * A list of Kubernetes objects from manifests or from a cluster, each with its source location.
 * No I/O; input/load.h reads the files.
 */
#ifndef CLI_INPUT_DOCS_H
#define CLI_INPUT_DOCS_H

#include <json-c/json.h>
#include <stdbool.h>
#include <stddef.h>

#include "metallb/config.h"
#include "operator/cli/model/facts.h"

struct doc {
	json_object *json;
	char *file; /* a path, "-" for standard input, or "cluster" */
	size_t line;
	const char *api_version, *kind_name, *ns, *name; /* "" when absent */
	bool known;                                      /* the kind is supported */
	bool ns_is_assumed;                              /* the namespace was defaulted */
	enum api_kind kind;
	struct api_object *obj; /* NULL if not decoded yet, or rejected */
	/* Repeated YAML keys and their line numbers, for a warning; NULL if there are none. */
	char *duplicate_keys;
};

struct docs {
	struct doc *items;
	size_t n, cap;
	const char *ns;     /* MetalLB's namespace, the default for its resources */
	bool has_pod_list;  /* the documents include all speaker pods */
	bool lacks_secrets; /* Secrets were not loaded; skip references to them */
	/*
	 * Set while adding objects read from a cluster, which already have the API server's
	 * defaults.
	 */
	bool stored;
};

/* Initializes an empty document list. `ns` is MetalLB's namespace and must outlive `d`. */
void docs_init(struct docs *d, const char *ns);

/* Frees the documents and their decoded objects. */
void docs_fini(struct docs *d);
/* Adds one object, or each item of a List. Takes ownership of `json`. */
void docs_add(struct docs *d, json_object *json, const char *file, size_t line);
/*
 * Adds the API objects in `f` that plan_build() needs, without copying them, and sets d->ns to
 * f->ns.
 */
void docs_add_facts(struct docs *d, const struct facts *f);

/*
 * Appends an explanation and returns true if the document's kind or apiVersion is missing or wrong.
 * Returns false for supported kinds and for unrelated kinds.
 */
bool doc_explain_unknown(const struct doc *doc, struct buf *why);

/* Returns the part of `message` that follows the prefix "Kind namespace/name: ", if it has one. */
const char *doc_strip_name(const struct doc *doc, const char *message);

/* Returns the loadBalancerClass of the MetalLB resource (borrowed), or "". */
const char *docs_class(const struct docs *d);

/* Decoded objects, borrowed from the documents and grouped by kind for config_build(). */
struct doc_lists {
	struct objects objs;
	const void **items[API_KIND_COUNT];
	size_t n[API_KIND_COUNT];
};

/*
 * Groups the first `n_docs` documents by kind, skipping any that `use` rejects (NULL accepts all).
 * If an object appears twice, the last copy wins. Skips metallb.io objects, Secrets and ConfigMaps
 * outside d->ns.
 */
void doc_lists_init(struct doc_lists *l, const struct docs *d, size_t n_docs,
		    bool (*use)(const struct doc *doc));
void doc_lists_fini(struct doc_lists *l);

#endif
