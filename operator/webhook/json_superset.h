/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares a live object with its desired state. This is a subset test, because the API server adds
 * defaults and other controllers add their own fields. No I/O.
 */
#ifndef OPERATOR_WEBHOOK_JSON_SUPERSET_H
#define OPERATOR_WEBHOOK_JSON_SUPERSET_H

struct json_object;

/*
 * Reports whether `actual` contains every member of `desired` with the same value. Lists are
 * compared by position, except that lists of named entries may be reordered and have extra entries.
 */
bool json_is_superset(struct json_object *actual, struct json_object *desired);
/* Reports whether `actual` has more named list entries or resource limits than `desired`. */
bool json_has_extra_entries(struct json_object *actual, struct json_object *desired);

#endif
