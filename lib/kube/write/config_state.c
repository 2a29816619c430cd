/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Writes a ConfigurationState in three steps: get the pod's UID, apply the object, patch its
 * status.
 */
#include "metallb/config_state.h"

#include <stdarg.h>
#include <string.h>

#include "metallb/api.h"
#include "metallb/clock.h"
#include "metallb/keys.h"
#include "metallb/name.h"
#include "metallb/xalloc.h"

#define STATE_ERRORS_MAX 8192u
#define MESSAGE_MAX      1024u /* An error that quotes a long value must not displace the others. */

struct config_state {
	struct config_state_spec spec;
	char *errors;        /* NULL until first set */
	usec_t since;        /* wall-clock time of the last change to `errors` */
	char *pod_uid;       /* for the owner reference; "" without a pod, NULL if not known yet */
	char *speaker_image; /* for ANNOTATION_SPEAKER_IMAGE, or NULL */
	char *health;        /* JSON merge patch for status.health, or NULL */
	json_object *error_list;  /* status.errors; NULL if empty */
	json_object *unavailable; /* status.unavailableFeatures; NULL if empty */
	bool created, dirty;
	bool was_deleted;
};

const struct dataplane_feature_info dataplane_features[] = {
	[DATAPLANE_FEATURE_BASE] = {"DataPlane", "the data plane is unavailable"},
	[DATAPLANE_FEATURE_KEEP_CONNECTIONS] = {"KeepConnections",
						"connections are not preserved when a VIP moves"},
	[DATAPLANE_FEATURE_SPREAD_CONNECTIONS] = {"SpreadConnections",
						  "connections are not spread over nodes"},
	[DATAPLANE_FEATURE_RETURN_GATEWAY] = {"ReturnGateway",
					      "replies do not use the return gateway"},
	[DATAPLANE_FEATURE_DEFAULT_BYPASS] = {"DefaultBypass",
					      "the pods of dead nodes are not bypassed"},
};

json_object *config_state_add_error(json_object *errors, const char *kind, const char *name,
				    const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *message = xvasprintf(fmt, ap);

	va_end(ap);
	if (strlen(message) > MESSAGE_MAX)
		message[MESSAGE_MAX] = '\0';
	return json_append(errors, "{'kind'?:%s, 'name'?:%s, 'message':%s}", kind, name, message);
}

void config_state_format_error(json_object *error, struct buf *out)
{
	if (*kube_json_str(error, "kind"))
		buf_printf(out, "%s %s: ", kube_json_str(error, "kind"),
			   kube_json_str(error, "name"));
	buf_add_str(out, kube_json_str(error, "message"));
	if (json_flag(error, CONFIG_STATE_PREVIOUS))
		buf_add_str(out, "; " CONFIG_STATE_PREVIOUS_TEXT);
}

void config_state_format_errors(json_object *errors, struct buf *out)
{
	json_for_each (errors, error) {
		buf_add_str(out, out->len > 0 ? "\n" : "");
		config_state_format_error(error, out);
	}
}

/*
 * Returns a new array of the errors that start within STATE_ERRORS_MAX, or NULL if there are none.
 */
static json_object *first_errors(json_object *errors)
{
	_cleanup_(buf_fini) struct buf text = {0};
	json_object *list = json_length(errors) > 0 ? json_new("[]") : NULL;

	for (size_t i = 0; i < json_length(errors) && text.len < STATE_ERRORS_MAX; i++)
		config_state_format_error(
			json_append(list, "%p", json_object_get(json_item(errors, i))), &text);
	return list;
}

void config_state_add_unavailable(json_object *unavailable, enum dataplane_feature feature,
				  const char *cause)
{
	if (cause)
		json_append(unavailable, "{'feature':%s, 'message':%s}",
			    dataplane_features[feature].name, cause);
}

static void format_unavailable(json_object *unavailable, bool only_faults, struct buf *out)
{
	json_for_each (unavailable, item)
		for (size_t i = 0; i < DATAPLANE_FEATURE_COUNT; i++)
			if (json_is(item, "feature", dataplane_features[i].name) &&
			    !(only_faults && i == DATAPLANE_FEATURE_DEFAULT_BYPASS))
				buf_printf(out, "%s%s: %s", out->len > 0 ? "\n" : "",
					   dataplane_features[i].effect,
					   kube_json_str(item, "message"));
}

void config_state_format_unavailable(json_object *unavailable, struct buf *out)
{
	format_unavailable(unavailable, false, out);
}

/* Server-side apply creates the object or takes it over from the previous pod. */
static void create(const struct config_state *s, struct write_request *request)
{
	_cleanup_free_ char *node =
		s->spec.node ? name_format(LABEL_NAME_MAX, "%s", s->spec.node) : NULL;
	json_object *meta =
		json_new("{'name':%s, 'labels':{'metallb.io/component-type':%s, %s?:%s}}",
			 s->spec.name, s->spec.component, CONFIG_STATE_NODE, node);

	if (s->pod_uid[0])
		kube_set_owner(meta, &kube_pods, s->spec.pod_name, s->pod_uid);
	if (s->speaker_image && s->speaker_image[0])
		json_set(meta, "{'annotations':{%s:%s}}", ANNOTATION_SPEAKER_IMAGE,
			 s->speaker_image);
	request->verb = WRITER_APPLY;
	request->manager = s->spec.field_manager;
	request->force = true;
	json_write(
		&request->body,
		"{'apiVersion':'metallb.io/v1beta1', 'kind':'ConfigurationState', 'metadata':%p}",
		meta);
}

static void write_status(struct config_state *s, struct write_request *request)
{
	bool valid = !s->errors[0];
	_cleanup_free_ char *summary =
		xasprintf("configuration error: %.*s", (int)STATE_ERRORS_MAX, s->errors);
	struct api_condition condition = {
		.type = s->spec.condition,
		.status = valid ? "True" : "False",
		.reason = valid ? "Reconciled" : "ConfigurationError",
		.message = valid ? s->spec.valid_text : summary,
		.last_transition = s->since,
	};

	/* Avoid empty strings: before 1.21, API servers treat them as null in custom resources. */
	request->verb = WRITER_MERGE_PATCH;
	request->ref.subresource = "status";
	json_write(&request->body,
		   "{'status':{'result':%s, 'errorSummary':%s, 'errors':%p, "
		   "'unavailableFeatures':%p, "
		   "'conditions':[%p], 'health'?:%p}}",
		   valid ? "Valid" : "Invalid", valid ? NULL : summary,
		   json_object_get(s->error_list), json_object_get(s->unavailable),
		   api_condition_json(&condition), s->health ? json_verbatim(s->health) : NULL);
	s->dirty = false;
}

static void next(void *user, const char *key, usec_t now, struct write_request *request)
{
	struct config_state *s = user;

	(void)now;
	if (!s->dirty)
		return;
	request->ref = (struct kube_ref){&kube_configurationstates, s->spec.ns, key, NULL};
	if (!s->pod_uid && !s->spec.pod_name[0])
		s->pod_uid = xstrdup("");
	if (!s->pod_uid) {
		request->verb = WRITER_GET;
		request->ref = (struct kube_ref){&kube_pods, s->spec.ns, s->spec.pod_name, NULL};
	} else if (!s->created) {
		create(s, request);
	} else {
		write_status(s, request);
	}
}

/* Takes the owner and the image from the program's pod, which is NULL if it does not exist. */
static void set_pod(struct config_state *s, json_object *pod)
{
	json_object *speaker = json_find(json_at(pod, "spec", "containers"), "name", "speaker");

	s->pod_uid = xstrdup(kube_meta_str(pod, "uid"));
	free(s->speaker_image);
	s->speaker_image = xstrdup(kube_json_str(speaker, "image"));
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct config_state *s = user;

	(void)key;
	if (verb == WRITER_GET) {
		bool terminating =
			result->status == 404 ||
			(result->ok && *kube_meta_str(result->body, "deletionTimestamp"));

		if (s->was_deleted && terminating)
			/* The pod is terminating, so do not recreate the ConfigurationState. */
			s->dirty = false;
		else if (result->ok || result->status == 404)
			set_pod(s, result->ok ? result->body : NULL);
	} else if (verb == WRITER_APPLY) {
		s->created = result->ok;
	} else {
		s->created = result->status != 404; /* 404: the object was deleted */
		s->dirty |= !result->ok;
	}
}

bool config_state_set(struct config_state *s, json_object *errors, json_object *unavailable,
		      usec_t wall)
{
	_cleanup_(buf_fini) struct buf text = {0};
	json_object *features = json_length(unavailable) > 0 ? unavailable : NULL;

	config_state_format_errors(errors, &text);
	format_unavailable(unavailable, true, &text);
	bool same_errors = s->errors && strcmp(s->errors, buf_str(&text)) == 0;

	if (same_errors && json_object_equal(s->unavailable, features))
		return false;
	free(s->errors);
	s->errors = xstrdup(buf_str(&text));
	json_object_put(s->error_list);
	s->error_list = first_errors(errors);
	json_object_put(s->unavailable);
	s->unavailable = json_object_get(features);
	if (!same_errors)
		s->since = wall;
	s->dirty = true;
	return true;
}

void config_state_set_health(struct config_state *s, const char *json)
{
	free(s->health);
	s->health = xstrdup(json);
	s->dirty = s->errors != NULL;
}

void config_state_deleted(struct config_state *s)
{
	free(s->pod_uid);
	s->pod_uid = NULL;
	s->created = false;
	s->was_deleted = true;
	s->dirty = s->errors != NULL;
}

struct writer_spec config_state_writer_spec(struct config_state *s)
{
	return (struct writer_spec){
		.failure_message = "failed to write ConfigurationState",
		.next = next,
		.done = done,
		.user = s,
	};
}

struct config_state *config_state_new(const struct config_state_spec *spec)
{
	struct config_state *s = xcalloc(1, sizeof(*s));

	s->spec = *spec;
	return s;
}

struct config_state *config_state_free(struct config_state *s)
{
	if (!s)
		return NULL;
	free(s->errors);
	free(s->pod_uid);
	free(s->speaker_image);
	free(s->health);
	json_object_put(s->error_list);
	json_object_put(s->unavailable);
	free(s);
	return NULL;
}
