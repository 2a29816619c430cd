/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether and how to upgrade a live CRD to the embedded version. No I/O.
 */
#ifndef OPERATOR_CRD_PLAN_H
#define OPERATOR_CRD_PLAN_H

#include <stddef.h>

struct json_object;

enum crd_action {
	CRD_CURRENT, /* no change is needed */
	CRD_NEWER,   /* has every desired version, field and value, and more: no change */
	CRD_WRITE,   /* the live CRD must be updated */
};

/*
 * Compares the schemas. For CRD_WRITE, *update receives the upgraded CRD, owned by the caller,
 * which retains the live resourceVersion, conversion settings and other non-schema fields.
 *
 * An update never removes a field, because the API server would then prune it from every object.
 * Nor does it narrow an enum or a range, because the API server would then reject writes by the
 * speakers of a later version, which keep running during a rollback.
 * A version that `desired_json` lacks is retained if it is in status.storedVersions.
 */
enum crd_action crd_plan(struct json_object *live, struct json_object *desired_json,
			 struct json_object **update);

#endif
