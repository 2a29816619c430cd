/*
 * Decides whether and how to upgrade a live CRD to the embedded version. No I/O.
 */
#ifndef OPERATOR_CRD_PLAN_H
#define OPERATOR_CRD_PLAN_H

#include <stddef.h>

struct json_object;

/* Annotation on each CRD: the version of its schema, as an integer. */
#define CRD_SCHEMA_VERSION "metallb.io/schema-version"

enum crd_action {
	CRD_CURRENT, /* same schema version: no change */
	CRD_NEWER,   /* installed by a newer operator: no change */
	CRD_WRITE,   /* the live CRD is older and must be updated */
};

/*
 * Compares schema versions. For CRD_WRITE, *update receives the upgraded CRD, owned by the caller,
 * which retains the live resourceVersion, conversion settings and other non-schema fields. A
 * version in status.storedVersions that `desired_json` lacks is retained with its live schema.
 */
enum crd_action crd_plan(struct json_object *live, struct json_object *desired_json,
			 struct json_object **update);

#endif
