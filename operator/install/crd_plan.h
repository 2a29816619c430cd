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

/*
 * Returns a JSON patch that removes the operator as the field manager of spec.names and
 * spec.versions, or NULL if it manages neither. `text` is the API server's JSON of the CRD. The
 * caller owns the patch.
 *
 * Writing a field makes the operator its manager. A later server-side apply of another version of
 * the CRD, such as an upgrade or a rollback with Helm 4, would then fail with a conflict.
 */
struct json_object *crd_plan_disown(const char *text);

#endif
