/*
 * Fetches each CRD, then creates it or upgrades it (crd_plan.c) with its resourceVersion as a
 * precondition. Requests run one at a time. Failures are reported and retried.
 */
#include "operator/install/crds.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/arena.h"
#include "metallb/keep.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/install/crd_plan.h"
#include "operator/install/manifests/embed.h"
#include "operator/install/render.h"

#define RETRY_MAX (15 * USEC_PER_SEC)

/* One of the embedded CRDs. */
struct crd {
	struct json_object *live; /* the result of the preceding GET, or NULL */
	bool absent, settled;
	char *problem; /* the last request error, or NULL */
};

struct crds {
	struct crds_spec spec;
	struct keeper *keeper; /* keyed by file name */
	struct crd *items;
	struct buf problem;
	bool settled;
};

static size_t index_of(const char *file)
{
	size_t i = 0;

	while (strcmp(embedded_crds[i].name, file) != 0)
		i++;
	return i;
}

/* Calls on_change() once every CRD has been attempted, and again when the errors change. */
static void tell(struct crds *c)
{
	struct buf problem = {0};
	bool settled = true, changed;

	for (size_t i = 0; i < embedded_crds_n; i++) {
		const char *text = c->items[i].problem;

		settled &= c->items[i].settled || text;
		if (text)
			buf_printf(&problem, "%s%s", problem.len ? "; " : "", text);
	}
	changed = !c->settled || strcmp(buf_str(&problem), buf_str(&c->problem)) != 0;
	buf_fini(&c->problem);
	c->problem = problem;
	c->settled = settled;
	if (settled && changed)
		c->spec.on_change(c->spec.user);
}

static void settle(struct crds *c, struct crd *crd)
{
	crd->settled = true;
	free(crd->problem);
	crd->problem = NULL;
	tell(c);
}

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	struct crds *c = user;
	size_t i = index_of(key);
	struct crd *crd = &c->items[i];
	struct json_object *ours, *want = NULL;
	enum crd_action action = CRD_WRITE;
	struct err err;

	(void)now;
	if (crd->settled)
		return;
	ours = yaml_parse_one(embedded_crds[i].text, embedded_crds[i].len, &err);
	step->ref.resource = &kube_crds;
	step->ref.name = arena_strdup(step->arena, kube_meta_str(ours, "name"));
	if (crd->absent) {
		/*
		 * Server-side apply lets RBAC restrict the create permission to this name. Do not
		 * force: kubectl may be creating the CRD concurrently.
		 */
		step->verb = KEEP_APPLY;
		step->manager = RENDER_MANAGER;
		buf_add_str(&step->body, render_text(ours));
	} else if (!crd->live) {
		step->verb = KEEP_GET;
	} else if ((action = crd_plan(crd->live, ours, &want)) == CRD_WRITE) {
		step->verb = KEEP_UPDATE;
		buf_add_str(&step->body, render_text(want));
	} else {
		if (action == CRD_NEWER)
			log_info("skipping CRD that is newer than this operator", "name",
				 step->ref.name, NULL);
		settle(c, crd);
	}
	json_object_put(crd->live);
	crd->live = NULL;
	crd->absent = false;
	json_object_put(want);
	json_object_put(ours);
}

static void done(void *user, const char *key, enum keep_verb verb, const struct kube_result *result)
{
	struct crds *c = user;
	struct crd *crd = &c->items[index_of(key)];

	if (verb == KEEP_GET && result->ok) {
		crd->live = json_object_get(result->body);
	} else if (verb == KEEP_GET && result->status == 404) {
		crd->absent = true;
	} else if (result->ok) {
		log_info(verb == KEEP_APPLY ? "CRD created" : "CRD upgraded", "name",
			 kube_meta_str(result->body, "name"), NULL);
		settle(c, crd);
	} else if (result->status != 409) {
		free(crd->problem);
		crd->problem = xstrdup(result->message);
		tell(c);
	}
}

struct crds *crds_new(const struct crds_spec *spec)
{
	struct crds *c = xcalloc(1, sizeof(*c));
	struct keep_spec keep = {
		.problem = "failed to install CRD",
		.next = next,
		.done = done,
		.user = c,
		.may_write = spec->may_write,
		.may_write_user = spec->may_write_user,
		.retry_max = RETRY_MAX,
		.in_flight_max = 1,
	};

	c->spec = *spec;
	c->items = xcalloc(embedded_crds_n, sizeof(*c->items));
	c->keeper = keeper_new(spec->client, &keep);
	for (size_t i = 0; i < embedded_crds_n; i++)
		keeper_touch(c->keeper, embedded_crds[i].name);
	return c;
}

struct crds *crds_free(struct crds *c)
{
	if (!c)
		return NULL;
	keeper_free(c->keeper);
	for (size_t i = 0; i < embedded_crds_n; i++) {
		json_object_put(c->items[i].live);
		free(c->items[i].problem);
	}
	free(c->items);
	buf_fini(&c->problem);
	free(c);
	return NULL;
}

bool crds_are_settled(const struct crds *c)
{
	return c->settled;
}

const char *crds_problem(const struct crds *c)
{
	return buf_str(&c->problem);
}
