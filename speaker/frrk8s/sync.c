/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/frrk8s/sync.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/json.h"
#include "metallb/kube.h"

#define RETRY_MIN USEC_PER_SEC
#define RETRY_MAX (30 * USEC_PER_SEC)

static void ref_replace(struct json_object **slot, struct json_object *o)
{
	struct json_object *old = *slot;

	*slot = json_object_get(o);
	json_object_put(old);
}

static void desired_update(struct frr_sync *s)
{
	json_object_put(s->desired);
	s->desired =
		frr_rejections_omit(&s->rejections, s->wanted, kube_json_get(s->observed, "spec"));
}

void frr_sync_fini(struct frr_sync *s)
{
	frr_rejections_clear(&s->rejections);
	ref_replace(&s->wanted, NULL);
	ref_replace(&s->desired, NULL);
	ref_replace(&s->observed, NULL);
	ref_replace(&s->sent, NULL);
	ref_replace(&s->stored, NULL);
}

bool frr_sync_set_desired(struct frr_sync *s, struct json_object *spec)
{
	if (s->has_desired && json_object_equal(s->wanted, spec))
		return false;
	s->has_desired = true;
	ref_replace(&s->wanted, spec);
	if (!frr_sync_has_rejected(s))
		frr_rejections_clear(&s->rejections);
	desired_update(s);
	return true;
}

void frr_sync_set_observed(struct frr_sync *s, struct json_object *object)
{
	ref_replace(&s->observed, object);
	desired_update(s);
}

enum frr_step frr_sync_next(const struct frr_sync *s)
{
	if (!s->has_desired)
		return FRR_NOTHING;
	if (!s->desired)
		return s->observed && !kube_meta_str(s->observed, "deletionTimestamp")[0]
			       ? FRR_DELETE
			       : FRR_NOTHING;
	if (!s->observed)
		return FRR_CREATE;
	if (s->sent && json_object_equal(s->desired, s->sent) &&
	    json_object_equal(kube_json_get(s->observed, "spec"), s->stored))
		return FRR_NOTHING;
	return FRR_UPDATE;
}

/* Builds the metadata, preserving existing labels, annotations and finalizers on update. */
static struct json_object *metadata_of(const struct frr_sync *s, enum frr_step step)
{
	struct json_object *old =
		step == FRR_UPDATE ? kube_json_get(s->observed, "metadata") : NULL;
	struct json_object *meta = NULL;

	if (!json_object_is_type(old, json_type_object) ||
	    json_object_deep_copy(old, &meta, NULL) != 0)
		meta = json_new("{}");
	json_set(meta, "{'name':%s, 'namespace':%s}", s->name, s->ns);
	json_set(json_child(meta, "annotations", "{}"), "{%s:%s}", FRR_WRITER_ANNOTATION,
		 FRR_WRITER);
	return meta;
}

struct json_object *frr_sync_body(const struct frr_sync *s, enum frr_step step)
{
	return json_new("{'apiVersion':'frrk8s.metallb.io/v1beta1', 'kind':'FRRConfiguration',"
			" 'metadata':%p, 'spec':%p}",
			metadata_of(s, step), json_object_get(s->desired));
}

void frr_sync_done(struct frr_sync *s, struct json_object *sent, struct json_object *response)
{
	ref_replace(&s->sent, sent);
	ref_replace(&s->stored, kube_json_get(response, "spec"));
	if (!frr_sync_has_rejected(s))
		s->retry_delay = 0;
}

void frr_sync_rejected(struct frr_sync *s, struct json_object *sent, usec_t now)
{
	frr_rejections_add(&s->rejections, sent, s->sent, kube_json_get(s->observed, "spec"));
	s->retry_delay = MIN(MAX(2 * s->retry_delay, RETRY_MIN), RETRY_MAX);
	s->retry_at = now + s->retry_delay;
	desired_update(s);
	/* If omitting the changes makes no difference, they may not be the cause. */
	if (json_object_equal(s->desired, sent)) {
		frr_rejections_clear(&s->rejections);
		desired_update(s);
	}
}

bool frr_sync_has_rejected(const struct frr_sync *s)
{
	return frr_rejections_match(&s->rejections, s->wanted);
}

usec_t frr_sync_tick(struct frr_sync *s, usec_t now)
{
	if (!frr_sync_has_rejected(s) || frr_sync_next(s) != FRR_NOTHING)
		return USEC_NEVER;
	if (now < s->retry_at)
		return s->retry_at;
	frr_rejections_clear(&s->rejections);
	desired_update(s);
	return USEC_NEVER;
}

bool frr_object_is_ours(struct json_object *object)
{
	return json_is(json_at(object, "metadata", "annotations"), FRR_WRITER_ANNOTATION,
		       FRR_WRITER);
}

bool frr_object_is_from_speaker(struct json_object *object)
{
	json_for_each (json_at(object, "metadata", "managedFields"), entry)
		if (json_is(entry, "manager", "speaker") && json_at(entry, "fieldsV1", "f:spec"))
			return true;
	return false;
}
