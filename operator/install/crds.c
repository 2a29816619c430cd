/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches each CRD, then creates it or upgrades it (crd_plan.c) with its resourceVersion as a
 * precondition, and gives up the ownership of the written fields. Requests run one at a time.
 * Failures are reported and retried.
 */
#include "operator/install/crds.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/arena.h"
#include "metallb/log.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/install/crd_plan.h"
#include "operator/install/manifests/embed.h"
#include "operator/install/render.h"

#define RETRY_MAX (15 * USEC_PER_SEC)

/* One of the embedded CRDs. */
struct crd {
	struct json_object *live;   /* the result of the preceding GET, or NULL */
	struct json_object *disown; /* crd_plan_disown() of the preceding response */
	bool absent, up_to_date;
	char *error; /* the last request error, or NULL */
};

struct crds {
	struct crds_spec spec;
	struct writer *writer; /* keyed by file name */
	struct crd *items;
	struct buf error;
	bool attempted;
};

static size_t index_of(const char *file)
{
	size_t i = 0;

	while (strcmp(embedded_crds[i].name, file) != 0)
		i++;
	return i;
}

/*
 * Calls on_change() once every CRD is either up to date or has failed to install, and again
 * whenever the errors change.
 */
static void notify_if_changed(struct crds *c)
{
	struct buf error = {0};
	bool attempted = true, changed;

	for (size_t i = 0; i < embedded_crds_n; i++) {
		const char *text = c->items[i].error;

		attempted &= c->items[i].up_to_date || text;
		if (text)
			buf_printf(&error, "%s%s", error.len ? "; " : "", text);
	}
	changed = !c->attempted || strcmp(buf_str(&error), buf_str(&c->error)) != 0;
	buf_fini(&c->error);
	c->error = error;
	c->attempted = attempted;
	if (attempted && changed)
		c->spec.on_change(c->spec.user);
}

static void mark_up_to_date(struct crds *c, struct crd *crd)
{
	crd->up_to_date = true;
	free(crd->error);
	crd->error = NULL;
	notify_if_changed(c);
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct crds *c = user;
	size_t i = index_of(key);
	struct crd *crd = &c->items[i];
	struct json_object *desired_json, *desired = NULL;
	enum crd_action action = CRD_WRITE;
	struct err err;

	(void)now;
	if (crd->up_to_date)
		return;
	desired_json = yaml_parse_one(embedded_crds[i].text, embedded_crds[i].len, &err);
	step->ref.resource = &kube_crds;
	step->ref.name = arena_strdup(step->arena, kube_meta_str(desired_json, "name"));
	if (crd->absent) {
		/*
		 * Server-side apply lets RBAC restrict the create permission to this name. Do not
		 * force: kubectl may be creating the CRD concurrently.
		 */
		step->verb = WRITER_APPLY;
		step->manager = OPERATOR_MANAGER;
		buf_add_str(&step->body, render_text(desired_json));
	} else if (crd->live &&
		   (action = crd_plan(crd->live, desired_json, &desired)) == CRD_WRITE) {
		step->verb = WRITER_UPDATE;
		buf_add_str(&step->body, render_text(desired));
	} else if (crd->disown) {
		step->verb = WRITER_JSON_PATCH;
		step->manager = OPERATOR_MANAGER;
		buf_add_str(&step->body, render_text(crd->disown));
	} else if (!crd->live) {
		step->verb = WRITER_GET;
	} else {
		if (action == CRD_NEWER)
			log_info("skipping CRD that is newer than this operator", "name",
				 step->ref.name, NULL);
		mark_up_to_date(c, crd);
	}
	json_object_put(crd->live);
	json_object_put(crd->disown);
	crd->live = crd->disown = NULL;
	crd->absent = false;
	json_object_put(desired);
	json_object_put(desired_json);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct crds *c = user;
	struct crd *crd = &c->items[index_of(key)];

	if (verb == WRITER_GET && result->ok) {
		crd->live = json_object_get(result->body);
		crd->disown = crd_plan_disown(result->text);
	} else if (verb == WRITER_GET && result->status == 404) {
		crd->absent = true;
	} else if (verb == WRITER_JSON_PATCH && result->ok) {
		mark_up_to_date(c, crd);
	} else if (result->ok) {
		log_info(verb == WRITER_APPLY ? "CRD created" : "CRD upgraded", "name",
			 kube_meta_str(result->body, "name"), NULL);
		crd->disown = crd_plan_disown(result->text);
		if (!crd->disown)
			mark_up_to_date(c, crd);
	} else if (result->status != 409) {
		free(crd->error);
		crd->error = xstrdup(result->message);
		notify_if_changed(c);
	}
}

struct crds *crds_new(const struct crds_spec *spec)
{
	struct crds *c = xcalloc(1, sizeof(*c));
	struct writer_spec writer_spec = {
		.failure_message = "failed to install CRD",
		.next = next_request,
		.done = done,
		.user = c,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
		.retry_max = RETRY_MAX,
		.in_flight_max = 1,
	};

	c->spec = *spec;
	c->items = xcalloc(embedded_crds_n, sizeof(*c->items));
	c->writer = writer_new(spec->client, &writer_spec);
	for (size_t i = 0; i < embedded_crds_n; i++)
		writer_enqueue(c->writer, embedded_crds[i].name);
	return c;
}

struct crds *crds_free(struct crds *c)
{
	if (!c)
		return NULL;
	writer_free(c->writer);
	for (size_t i = 0; i < embedded_crds_n; i++) {
		json_object_put(c->items[i].live);
		json_object_put(c->items[i].disown);
		free(c->items[i].error);
	}
	free(c->items);
	buf_fini(&c->error);
	free(c);
	return NULL;
}

bool crds_were_attempted(const struct crds *c)
{
	return c->attempted;
}

const char *crds_error(const struct crds *c)
{
	return buf_str(&c->error);
}
