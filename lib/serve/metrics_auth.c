/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/serve/metrics_auth.h"

#include <string.h>
#include <strings.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

#define SCHEME      "Bearer "
#define UNAVAILABLE 503

int metrics_auth_begin(struct metrics_auth *a, const char *header, usec_t now,
		       struct metrics_review *review, struct buf *body)
{
	if (strncasecmp(header, SCHEME, strlen(SCHEME)) != 0 || !header[strlen(SCHEME)])
		return 401;
	const char *token = header + strlen(SCHEME);

	authcache_hash(token, review->hash);
	int cached = authcache_find(&a->cache, review->hash, now);

	if (cached)
		return cached;
	if (a->n_reviews >= METRICS_AUTH_REVIEWS_MAX)
		return UNAVAILABLE;
	a->n_reviews++;
	json_write(body,
		   "{'apiVersion':'authentication.k8s.io/v1', 'kind':'TokenReview', "
		   "'spec':{'token':%p}}",
		   json_secret(token));
	return METRICS_AUTH_PENDING;
}

/* Ends a review and returns `status`. Caches the status unless the review has failed. */
static int review_end(struct metrics_auth *a, const struct metrics_review *review, int status,
		      usec_t now)
{
	a->n_reviews--;
	if (status != UNAVAILABLE)
		authcache_add(&a->cache, review->hash, status, now);
	return status;
}

static bool status_is_true(struct json_object *reply, const char *name)
{
	struct json_object *v = json_at(reply, "status", name);

	return json_object_is_type(v, json_type_boolean) && json_object_get_boolean(v);
}

/* Appends a SubjectAccessReview for the user that a TokenReview has returned. */
static void access_review_format(struct json_object *user, struct buf *body)
{
	static const char *const fields[][2] = {
		{"username", "user"}, {"groups", "groups"}, {"uid", "uid"}, {"extra", "extra"}};
	json_object *spec = json_new("{}");

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		json_set(spec, "{%s?:%p}", fields[i][1],
			 json_object_get(kube_json_get(user, fields[i][0])));
	json_set(spec, "{'nonResourceAttributes':{'path':'/metrics', 'verb':'get'}}");
	json_write(
		body,
		"{'apiVersion':'authorization.k8s.io/v1', 'kind':'SubjectAccessReview', 'spec':%p}",
		spec);
}

int metrics_auth_token_reviewed(struct metrics_auth *a, const struct metrics_review *review,
				struct json_object *reply, usec_t now, struct buf *body)
{
	if (!reply)
		return review_end(a, review, UNAVAILABLE, now);
	if (!status_is_true(reply, "authenticated"))
		return review_end(a, review, 401, now);
	access_review_format(json_at(reply, "status", "user"), body);
	return METRICS_AUTH_PENDING;
}

int metrics_auth_access_reviewed(struct metrics_auth *a, const struct metrics_review *review,
				 struct json_object *reply, usec_t now)
{
	if (!reply)
		return review_end(a, review, UNAVAILABLE, now);
	return review_end(a, review, status_is_true(reply, "allowed") ? 200 : 403, now);
}
