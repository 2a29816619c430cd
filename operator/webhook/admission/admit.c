/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decodes an AdmissionReview, runs the checks, and encodes the response. See admit.h.
 *
 * Denials have code 403, as in MetalLB, or 400 if the object cannot be decoded. Writes to the
 * status subresource are always allowed.
 */
#include <stdarg.h>
#include <string.h>

#include "metallb/arena.h"
#include "metallb/json.h"
#include "metallb/utf8.h"
#include "metallb/xalloc.h"
#include "operator/webhook/admission/admit_impl.h"
#include "operator/webhook/admission/review.h"

void admit_result_fini(struct admit_result *res)
{
	buf_fini(&res->message);
	for (size_t i = 0; i < res->n_warnings; i++)
		free(res->warnings[i]);
	res->n_warnings = 0;
}

/* Appends a message, which can quote invisible characters and long values from the object. */
__attribute__((format(printf, 2, 0))) static void add_message(struct buf *out, const char *fmt,
							      va_list ap)
{
	_cleanup_free_ char *text = xvasprintf(fmt, ap);
	size_t start = out->len;

	utf8_escape(text, strlen(text), out);
	if (out->len - start <= ADMIT_REASON_MAX)
		return;
	buf_truncate(out, start + ADMIT_REASON_MAX);
	buf_add_str(out, "...");
}

bool admit_deny(struct admit_result *res, int code, const char *fmt, ...)
{
	va_list ap;

	if (res->allowed)
		res->code = code;
	else if (res->n_reasons < ADMIT_FINDINGS_MAX)
		buf_add_str(&res->message, "; ");
	res->allowed = false;
	if (res->n_reasons == ADMIT_FINDINGS_MAX)
		return false;
	res->n_reasons++;
	va_start(ap, fmt);
	add_message(&res->message, fmt, ap);
	va_end(ap);
	return false;
}

void admit_warn(struct admit_result *res, const char *fmt, ...)
{
	struct buf text = {0};
	va_list ap;

	if (res->n_warnings == ADMIT_WARNINGS_MAX)
		return;
	va_start(ap, fmt);
	add_message(&text, fmt, ap);
	va_end(ap);
	res->warnings[res->n_warnings++] = buf_steal(&text);
}

static void admit_delete(const struct admit_snapshot *s, const struct api_object *old,
			 struct admit_result *res)
{
	if (old->kind == API_IPADDRESSPOOL)
		admit_warn_pool_use(s, NULL, (const void *)old, res);
	else if (old->kind == API_BFDPROFILE)
		admit_check_bfd_use(s, (const void *)old, res);
	else if (old->kind == API_COMMUNITY)
		admit_check_alias_use(s, NULL, (const void *)old, res);
}

void admit_object(const struct admit_snapshot *s, enum admit_operation op,
		  const struct api_object *object, const struct api_object *old,
		  struct admit_result *res)
{
	*res = (struct admit_result){.allowed = true, .code = 200};
	if (op == ADMIT_DELETE) {
		/* Objects in other namespaces are not part of the configuration. */
		if (strcmp(old->meta.namespace, s->ns) == 0)
			admit_delete(s, old, res);
		return;
	}
	if (op == ADMIT_UPDATE && object->meta.deleting)
		return; /* Do not block finalizer removal. */
	if (strcmp(object->meta.namespace, s->ns) != 0) {
		if (op == ADMIT_CREATE)
			admit_deny(res, 403,
				   "%s %s/%s: metadata.namespace: must be created in "
				   "the namespace %s",
				   api_kind_info(object->kind)->kind, object->meta.namespace,
				   object->meta.name, s->ns);
		return;
	}
	if (object->kind == API_METALLB) {
		admit_check_metallb(s, (const void *)object, op == ADMIT_CREATE, res);
		return;
	}
	if (op == ADMIT_UPDATE && old && !admit_check_revision(s, object, old, res))
		return;
	admit_check_config(s, object, res);
	if (res->allowed && op == ADMIT_UPDATE && object->kind == API_IPADDRESSPOOL)
		admit_warn_pool_use(s, (const void *)object, (const void *)old, res);
	if (res->allowed && op == ADMIT_UPDATE && old && object->kind == API_COMMUNITY)
		admit_check_alias_use(s, (const void *)object, (const void *)old, res);
}

/* ---- AdmissionReview ---- */

static void object_freep(struct api_object **o)
{
	*o = api_object_free(*o);
}

static bool parse_operation(const char *text, enum admit_operation *op)
{
	static const char *const names[] = {"CREATE", "UPDATE", "DELETE"};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		if (strcmp(text, names[i]) == 0) {
			*op = (enum admit_operation)i;
			return true;
		}
	return false;
}

/* Decodes request.object or request.oldObject. On error, denies the request and returns NULL. */
static struct api_object *decode(struct json_object *request, const char *member,
				 enum api_kind kind, struct admit_result *res)
{
	struct json_object *json = review_get(request, member, json_type_object);
	struct api_object *object;
	enum api_kind found;
	struct err err = {0};

	if (!json) {
		admit_deny(res, 400, "request.%s is missing", member);
		return NULL;
	}
	if (!api_kind_find(kube_json_str(json, "apiVersion"), kube_json_str(json, "kind"),
			   &found) ||
	    found != kind) {
		admit_deny(res, 400, "request.%s is a %.100s of %.100s, not a %s", member,
			   kube_json_str(json, "kind"), kube_json_str(json, "apiVersion"),
			   api_kind_info(kind)->kind);
		return NULL;
	}
	object = api_decode(kind, json, &err);
	if (!object)
		admit_deny(res, 400, "%s", err.msg);
	return object;
}

/*
 * Denies a change to a BGPPeer's spec.enableGracefulRestart. As in MetalLB, this applies only if
 * both the old and the new object set the field.
 */
static void check_immutable(struct json_object *request, enum api_kind kind,
			    struct admit_result *res)
{
	static const char name[] = "enableGracefulRestart";
	struct json_object *object = review_get(request, "object", json_type_object);
	struct json_object *old = review_get(request, "oldObject", json_type_object);
	struct json_object *new_value =
		review_get(kube_json_get(object, "spec"), name, json_type_boolean);
	struct json_object *old_value =
		review_get(kube_json_get(old, "spec"), name, json_type_boolean);

	if (kind == API_BGPPEER && new_value && old_value &&
	    json_object_get_boolean(new_value) != json_object_get_boolean(old_value))
		admit_deny(res, 403,
			   "BGPPeer %s/%s: spec.%s: cannot be changed once it is set; delete and "
			   "recreate the BGPPeer",
			   kube_meta_str(object, "namespace"), kube_meta_str(object, "name"), name);
}

static bool same_member(struct json_object *a, struct json_object *b, const char *name)
{
	return json_object_equal(review_get(a, name, json_type_object),
				 review_get(b, name, json_type_object));
}

/* Reports whether the request is an update that changes neither spec nor labels. */
static bool keeps_configuration(struct json_object *request)
{
	struct json_object *object = review_get(request, "object", json_type_object);
	struct json_object *old = review_get(request, "oldObject", json_type_object);

	return object && old && same_member(object, old, "spec") &&
	       same_member(review_get(object, "metadata", json_type_object),
			   review_get(old, "metadata", json_type_object), "labels");
}

static bool is_dry_run(struct json_object *request)
{
	return json_object_get_boolean(review_get(request, "dryRun", json_type_boolean));
}

static bool is_delete(struct json_object *request)
{
	return strcmp(kube_json_str(request, "operation"), "DELETE") == 0;
}

static void evaluate(const struct admit_snapshot *s, enum api_kind kind,
		     struct json_object *request, struct admit_result *res)
{
	_cleanup_(object_freep) struct api_object *object = NULL;
	_cleanup_(object_freep) struct api_object *old = NULL;
	const char *operation = kube_json_str(request, "operation");
	enum admit_operation op;

	*res = (struct admit_result){.allowed = true, .code = 200};
	if (*kube_json_str(request, "subResource"))
		return;
	if (!parse_operation(operation, &op)) {
		admit_deny(res, 400, "request.operation: \"%.20s\" is not supported", operation);
		return;
	}
	if (op == ADMIT_UPDATE && keeps_configuration(request))
		return; /* Finalizers must be removable even from an invalid object. */
	if (op != ADMIT_DELETE && !(object = decode(request, "object", kind, res)))
		return;
	if (op == ADMIT_UPDATE || op == ADMIT_DELETE) {
		old = decode(request, "oldObject", kind, res);
		/* A stored object that fails to decode can still be fixed or deleted. */
		if (!old && !review_get(request, "oldObject", json_type_object))
			return;
		if (!old) {
			admit_result_fini(res);
			*res = (struct admit_result){.allowed = true, .code = 200};
			if (op == ADMIT_DELETE)
				return;
		}
	}
	admit_object(s, op, object, old, res);
	if (op == ADMIT_UPDATE)
		check_immutable(request, kind, res);
}

static void format_result(const struct review *r, const struct admit_result *res, struct buf *out)
{
	json_object *response =
		json_new("{'uid':%s, 'allowed':%p}", r->uid, json_boolean(res->allowed));

	if (!res->allowed)
		json_set(response, "{'status':{'code':%d, 'reason':%s, 'message':%s}}", res->code,
			 res->code == 403 ? "Forbidden" : "BadRequest", buf_str(&res->message));
	for (size_t i = 0; i < res->n_warnings; i++)
		json_append(json_child(response, "warnings", "[]"), "%s", res->warnings[i]);
	review_format(r, response, out);
}

/* Denies an oversized request, parsing only the envelope and not the objects. */
static int reject_oversized(enum api_kind kind, const char *body, size_t len, struct buf *out,
			    struct admit_outcome *outcome)
{
	static const char *const members[] = {"object", "oldObject"};
	static const char reason[] = "too many elements to validate: split it into several objects";
	struct admit_result res = {.allowed = true};
	_cleanup_(buf_fini) struct buf rest = {0};
	struct err err = {0};
	struct review r;

	buf_add(&rest, body, len);
	for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
		size_t start, end;

		if (!review_find(buf_str(&rest), rest.len, members[i], &start, &end))
			continue;
		rest.data[start] = '0'; /* placeholder value */
		memmove(rest.data + start + 1, rest.data + end, rest.len - end + 1);
		buf_truncate(&rest, rest.len - (end - start - 1));
	}
	if (review_cost(buf_str(&rest), rest.len) > REVIEW_COST_MAX ||
	    !review_decode(&r, buf_str(&rest), rest.len, &err)) {
		buf_printf(out, "%s\n", reason);
		return 413;
	}
	admit_deny(&res, 403, "%s %s/%s: %s", api_kind_info(kind)->kind,
		   kube_json_str(r.request, "namespace"), kube_json_str(r.request, "name"), reason);
	format_result(&r, &res, out);
	*outcome = (struct admit_outcome){0};
	admit_result_fini(&res);
	review_fini(&r);
	return 200;
}

int admit_review(const struct admit_snapshot *s, enum api_kind kind, const char *body, size_t len,
		 struct buf *out, struct admit_outcome *outcome)
{
	struct review r;
	struct err err = {0};
	struct admit_result res;

	if (review_cost(body, len) > REVIEW_COST_MAX)
		return reject_oversized(kind, body, len, out, outcome);
	if (!review_decode(&r, body, len, &err)) {
		buf_printf(out, "%s\n", err.msg);
		return 400;
	}
	evaluate(s, kind, r.request, &res);
	*outcome = (struct admit_outcome){
		.allowed = res.allowed,
		.conflict_only = !res.allowed && res.conflict_only,
		.changes = res.allowed && !is_dry_run(r.request) && !keeps_configuration(r.request),
		.needs_current_cache = !is_delete(r.request) && !keeps_configuration(r.request) &&
				       (res.allowed || res.conflict_only),
	};
	if (outcome->needs_current_cache && s->may_be_stale)
		admit_warn(&res, "the webhook's cache may be out of date, because its watch of "
				 "metallb.io resources is interrupted");
	format_result(&r, &res, out);
	admit_result_fini(&res);
	review_fini(&r);
	return 200;
}
