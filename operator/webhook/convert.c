/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles ConversionReview (apiextensions.k8s.io v1 and v1beta1) for BGPPeer.
 *
 * Shared fields have the same format in both versions, so objects are edited as JSON and unknown
 * fields are preserved. To make round trips lossless, v1beta2-only fields are saved in an
 * annotation on the v1beta1 object. Fields that v1beta1 always has get their zero value, and the
 * annotation shows that they were absent. A timer omitted in v1beta1 is 0, as in MetalLB. Other
 * metadata must not change.
 *
 * Two values are dropped: an explicit false that equals the default, and a v1beta1 peerPort of 0,
 * which means the default port and is invalid in v1beta2.
 */
#include "operator/webhook/convert.h"

#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

#define GROUP          "apiextensions.k8s.io"
#define KIND           "ConversionReview"
#define V1             "metallb.io/v1beta1"
#define V2             "metallb.io/v1beta2"
#define ABSENT         "absent"
#define ANNOTATION_MAX 65536 /* bytes; a longer annotation is ignored */
/*
 * The highest review_cost() of one object. The limit is four times that of admission, because
 * conversion is four times faster.
 */
#define OBJECT_COST_MAX (4 * REVIEW_COST_MAX)
/* Total review_cost() of the objects converted in one batch, which takes about 5 ms. */
#define STEP_COST (REVIEW_COST_MAX / 2)

/* Fields that MetalLB's v1beta1 lacks, and that its clients would therefore drop from the spec. */
static const struct {
	const char *name;
	enum json_type type;
	bool default_false; /* false is the default and is not saved */
} only_v2[] = {
	{"localASN", json_type_int, false},
	{"dynamicASN", json_type_string, false},
	{"interface", json_type_string, false},
	{"connectTime", json_type_string, false},
	{"passwordSecret", json_type_object, false},
	{"enableGracefulRestart", json_type_boolean, false},
	{"ttlSecurityHops", json_type_int, false},
	{"vrf", json_type_string, false},
	{"disableMP", json_type_boolean, true},
	{"dualStackAddressFamily", json_type_boolean, true},
	{"peerAddressFrom", json_type_object, false},
	{"sourceAddressFrom", json_type_object, false},
	{"myASNFrom", json_type_object, false},
	{"peerASNFrom", json_type_object, false},
};

/* Fields that v1beta1 always has, with their zero values. */
static const struct {
	const char *name;
	const char *text; /* NULL: the number 0 */
	bool implied;     /* omitting the field in v1beta1 implies this value */
} always_v1[] = {
	{"myASN", NULL, false},   {"peerASN", NULL, false},      {"peerAddress", "", false},
	{"holdTime", "0s", true}, {"keepaliveTime", "0s", true},
};

static struct json_object *empty_value(size_t i)
{
	return always_v1[i].text ? json_new("%s", always_v1[i].text) : json_new("0");
}

static bool is_empty(struct json_object *spec, size_t i)
{
	struct json_object *v;

	if (!json_object_object_get_ex(spec, always_v1[i].name, &v))
		return false;
	if (always_v1[i].text)
		return json_object_is_type(v, json_type_string) &&
		       strcmp(json_object_get_string(v), always_v1[i].text) == 0;
	return json_object_is_type(v, json_type_int) && json_object_get_int64(v) == 0;
}

/* Removes a member from `o` and returns it, or NULL if absent. The caller owns the reference. */
static struct json_object *take(struct json_object *o, const char *name)
{
	struct json_object *v;

	if (!json_object_object_get_ex(o, name, &v))
		return NULL;
	v = json_object_get(v);
	json_object_object_del(o, name);
	return v;
}

static void fill_absent_fields(struct json_object *spec, struct json_object *saved)
{
	for (size_t i = 0; i < ARRAY_SIZE(always_v1); i++) {
		const char *name = always_v1[i].name;

		if (json_object_object_get_ex(spec, name, NULL))
			continue;
		json_append(json_child(saved, ABSENT, "[]"), "%s", name);
		json_set(spec, "{%s:%p}", name, empty_value(i));
	}
}

/* Converts a BGPPeer from v1beta2 to v1beta1 in place. */
static void convert_down(struct json_object *object)
{
	_cleanup_(json_putp) struct json_object *saved = json_new("{}");
	struct json_object *spec = review_get(object, "spec", json_type_object);

	if (!spec)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(only_v2); i++) {
		struct json_object *v;

		if (!json_object_object_get_ex(spec, only_v2[i].name, NULL))
			continue;
		v = take(spec, only_v2[i].name);
		if (only_v2[i].default_false && json_object_is_type(v, json_type_boolean) &&
		    !json_object_get_boolean(v))
			json_object_put(v);
		else
			json_set(saved, "{%s:%p}", only_v2[i].name, v);
	}
	fill_absent_fields(spec, saved);
	if (json_object_object_length(saved) == 0)
		return;
	json_set(json_child(json_child(object, "metadata", "{}"), "annotations", "{}"), "{%s:%s}",
		 CONVERT_ANNOTATION,
		 json_object_to_json_string_ext(saved, JSON_C_TO_STRING_PLAIN |
							       JSON_C_TO_STRING_NOSLASHESCAPE));
}

static bool was_absent(struct json_object *saved, const char *name)
{
	struct json_object *absent = review_get(saved, ABSENT, json_type_array);

	for (size_t i = 0; absent && i < json_object_array_length(absent); i++) {
		struct json_object *v = json_object_array_get_idx(absent, i);

		if (json_object_is_type(v, json_type_string) &&
		    strcmp(json_object_get_string(v), name) == 0)
			return true;
	}
	return false;
}

static void restore_absent_fields(struct json_object *spec, struct json_object *saved)
{
	for (size_t i = 0; i < ARRAY_SIZE(always_v1); i++) {
		const char *name = always_v1[i].name;

		if (was_absent(saved, name)) {
			if (is_empty(spec, i))
				json_object_object_del(spec, name);
		} else if (always_v1[i].implied && !json_object_object_get_ex(spec, name, NULL)) {
			json_set(spec, "{%s:%p}", name, empty_value(i));
		}
	}
}

/*
 * Removes CONVERT_ANNOTATION from the object and returns the v1beta2 fields saved in the
 * annotation. Returns NULL and changes nothing if the annotation is absent, too long or malformed.
 */
static struct json_object *take_saved_fields(struct json_object *object)
{
	struct json_object *metadata = review_get(object, "metadata", json_type_object);
	struct json_object *all = review_get(metadata, "annotations", json_type_object);
	struct json_object *text = review_get(all, CONVERT_ANNOTATION, json_type_string);
	struct json_object *saved;

	if (!text || json_object_get_string_len(text) > ANNOTATION_MAX)
		return NULL;
	saved = json_tokener_parse(json_object_get_string(text));
	if (!json_object_is_type(saved, json_type_object)) {
		json_object_put(saved);
		return NULL;
	}
	json_object_object_del(all, CONVERT_ANNOTATION);
	if (json_object_object_length(all) == 0)
		json_object_object_del(metadata, "annotations");
	return saved;
}

/*
 * Converts a BGPPeer from v1beta1 to v1beta2 in place. Users can edit CONVERT_ANNOTATION, so only
 * known fields of the right type are restored from that annotation.
 */
static void convert_up(struct json_object *object)
{
	struct json_object *spec = review_get(object, "spec", json_type_object);
	struct json_object *port = review_get(spec, "peerPort", json_type_int);

	if (!spec)
		return;
	if (port && json_object_get_int64(port) == 0)
		json_object_object_del(spec, "peerPort");
	_cleanup_(json_putp) struct json_object *saved = take_saved_fields(object);
	for (size_t i = 0; i < ARRAY_SIZE(only_v2); i++) {
		struct json_object *v = review_get(saved, only_v2[i].name, only_v2[i].type);

		if (v && !json_object_object_get_ex(spec, only_v2[i].name, NULL))
			json_set(spec, "{%s:%p}", only_v2[i].name, json_object_get(v));
	}
	restore_absent_fields(spec, saved);
}

static bool convert_object(struct json_object *object, const char *desired, struct err *err)
{
	const char *actual = kube_json_str(object, "apiVersion"),
		   *kind = kube_json_str(object, "kind");
	struct json_object *metadata = review_get(object, "metadata", json_type_object);

	if (strcmp(kind, "BGPPeer") != 0)
		return err_set(err, "cannot convert kind \"%s\"; only BGPPeer is supported", kind);
	if (strcmp(actual, desired) == 0)
		return true;
	if (strcmp(actual, V2) == 0 && strcmp(desired, V1) == 0)
		convert_down(object);
	else if (strcmp(actual, V1) == 0 && strcmp(desired, V2) == 0)
		convert_up(object);
	else
		return err_set(err, "BGPPeer %s/%s: cannot convert from %s to %s",
			       kube_json_str(metadata, "namespace"),
			       kube_json_str(metadata, "name"),
			       *actual ? actual : "an empty apiVersion",
			       *desired ? desired : "an empty apiVersion");
	json_set(object, "{'apiVersion':%s}", desired);
	return true;
}

/* ---- ConversionReview ---- */

/* Sets c->at and c->end to the byte range between the brackets of request.objects. */
static void find_objects(struct conversion *c, size_t len)
{
	const char *s = c->body;
	size_t start, end;

	if (!review_find(s, len, "objects", &start, &end) || s[start] != '[')
		return;
	c->at = c->end = start + 1;
	while ((c->end = review_skip(s, end, c->end)) < end && s[c->end] == ',')
		c->end++;
	if (review_skip_space(s, c->end, c->at) == c->end)
		c->at = c->end; /* empty array */
}

static int reject(int status, const char *reason, struct buf *out)
{
	buf_clear(out);
	buf_printf(out, "%s\n", reason);
	return status;
}

int conversion_init(struct conversion *c, const char *body, size_t len, struct buf *out)
{
	_cleanup_(buf_fini) struct buf envelope = {0};
	struct err err = {0};

	*c = (struct conversion){.body = body, .converted = json_new("[]")};
	find_objects(c, len);
	buf_add(&envelope, body, c->at);
	buf_add(&envelope, body + c->end, len - c->end);
	if (review_cost(buf_str(&envelope), envelope.len) > REVIEW_COST_MAX)
		return reject(413, "the request is too large, excluding request.objects", out);
	if (!review_decode(&c->review, buf_str(&envelope), envelope.len, GROUP, KIND, &err))
		return reject(400, err.msg, out);
	return 0;
}

void conversion_fini(struct conversion *c)
{
	review_fini(&c->review);
	json_object_put(c->converted);
}

static bool check_request(const struct conversion *c, struct err *err)
{
	const char *desired = kube_json_str(c->review.request, "desiredAPIVersion");
	struct json_object *objects = review_get(c->review.request, "objects", json_type_array);

	if (strcmp(desired, V1) != 0 && strcmp(desired, V2) != 0)
		return err_set(err, "request.desiredAPIVersion: \"%.100s\" is neither %s nor %s",
			       desired, V1, V2);
	if (!objects)
		return err_set(err, "request.objects is missing");
	if (json_object_array_length(objects) > 0)
		return err_set(err, "request.objects is duplicated");
	return true;
}

/*
 * Converts the next object. Returns 0, or an HTTP status with `err` set. 200 means a conversion
 * failure that belongs in the ConversionReview response.
 */
static int convert_next(struct conversion *c, size_t end, struct err *err)
{
	_cleanup_(json_putp) struct json_object *object = NULL;
	size_t start = review_skip_space(c->body, end, c->at);

	if (review_cost(c->body + c->at, end - c->at) > OBJECT_COST_MAX) {
		err_set(err, "an object is too large to be converted");
		return 413;
	}
	if (start < end && c->body[start] == '{' &&
	    !(object = review_parse(c->body + c->at, end - c->at, err)))
		return 400;
	if (!convert_object(object, kube_json_str(c->review.request, "desiredAPIVersion"), err))
		return 200;
	/* As text, the converted objects take a fraction of the memory. */
	json_append(c->converted, "%p",
		    json_verbatim(json_object_to_json_string_ext(
			    object, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE)));
	return 0;
}

static int respond(const struct conversion *c, const struct err *err, struct buf *out)
{
	json_object *response = json_new("{'uid':%s}", c->review.uid);

	if (*err->msg)
		json_set(response,
			 "{'convertedObjects':[], 'result':{'status':'Failure', 'message':%s}}",
			 err->msg);
	else
		json_set(response, "{'convertedObjects':%p, 'result':{'status':'Success'}}",
			 json_object_get(c->converted));
	review_format(&c->review, KIND, response, out);
	return 200;
}

int conversion_step(struct conversion *c, struct buf *out)
{
	size_t cost = 0;
	struct err err = {0};

	if (!check_request(c, &err))
		return respond(c, &err, out);
	while (c->at < c->end) {
		size_t end = review_skip(c->body, c->end, c->at);
		int status;

		if (cost > STEP_COST)
			return 0;
		cost += review_cost(c->body + c->at, end - c->at);
		status = convert_next(c, end, &err);
		if (status == 200)
			return respond(c, &err, out);
		if (status)
			return reject(status, err.msg, out);
		c->at = end < c->end ? end + 1 : end;
		if (end + 1 == c->end)
			return reject(400, "the body is not JSON: trailing comma", out);
	}
	return respond(c, &err, out);
}
