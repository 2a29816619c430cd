/*
 * Maps the facts about Services, speakers, the operator and BGP sessions to API resources.
 */
#ifndef CLI_MODEL_RESOURCES_H
#define CLI_MODEL_RESOURCES_H

#include "metallb/kube.h"
#include "operator/cli/checks/checks.h"

struct fact_source {
	enum doctor_fact fact;
	const struct kube_resource *resource;
	const char *ns;       /* NULL for all namespaces, FACT_NS_OURS for MetalLB's */
	const char *name;     /* of a single object; NULL for a list */
	const char *selector; /* field selector, or NULL */
	bool plans;           /* only needed for a plan */
};

#define FACT_NS_OURS ""

extern const struct fact_source fact_sources[];
extern const size_t fact_sources_n;

/* Returns the source's namespace, substituting `ours` for FACT_NS_OURS. */
const char *fact_source_ns(const struct fact_source *source, const char *ours);

#endif
