/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API server for the leader election tests.
 */
#ifndef TESTS_UNIT_LIB_KUBE_LEASE_SERVER_H
#define TESTS_UNIT_LIB_KUBE_LEASE_SERVER_H

#include <json-c/json.h>
#include <string.h>

#include "lib/kube/client/parse.h"
#include "lib/kube/write/elect.h"
#include "metallb/kube.h"
#include "tests/unit/support/helpers.h"

/* A fake API server: one Lease with optimistic concurrency. */
struct server {
	struct json_object *lease;
	int version;
};

static inline int server_write(struct server *s, enum kube_elect_action action, const char *body,
			       struct json_object **response)
{
	struct json_object *lease = kube_json_parse(body, strlen(body));
	char version[16];

	assert_non_null(lease);
	snprintf(version, sizeof(version), "%d", s->version);
	if ((action == KUBE_ELECT_CREATE) == (s->lease != NULL) ||
	    (action == KUBE_ELECT_UPDATE &&
	     strcmp(kube_meta_str(lease, "resourceVersion"), version) != 0)) {
		json_object_put(lease);
		return 409;
	}
	snprintf(version, sizeof(version), "%d", ++s->version);
	json_object_object_add(kube_json_get(lease, "metadata"), "resourceVersion",
			       json_object_new_string(version));
	json_object_put(s->lease);
	s->lease = lease;
	*response = lease;
	return action == KUBE_ELECT_CREATE ? 201 : 200;
}

static inline int server_handle(struct server *s, enum kube_elect_action action, const char *body,
				struct json_object **response)
{
	*response = NULL;
	if (action != KUBE_ELECT_GET)
		return server_write(s, action, body, response);
	*response = s->lease;
	return s->lease ? 200 : 404;
}

static inline const char *record(const struct server *s, const char *field)
{
	return json_object_get_string(kube_json_get(kube_json_get(s->lease, "spec"), field));
}

#endif
