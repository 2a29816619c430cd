#include "operator/install/condition_writer.h"

#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "operator/install/render.h"
#include "operator/settings.h"

struct condition_writer {
	struct condition_writer_spec spec;
	struct writer *writer;
};

/*
 * Builds the status patch for the extra conditions (rollout.h), such as Layer2Degraded. Preserves
 * all other conditions.
 */
static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	const struct condition_writer *n = user;
	const struct setting *set = settings_find(n->spec.settings);
	struct install_extra_conditions extra_conditions = {0};

	(void)now;
	if (!set)
		return;
	n->spec.collect(n->spec.user, &extra_conditions);
	if (!install_extra_conditions_patch(set->metallb, &extra_conditions, clock_wall(),
					    &step->body))
		return;
	step->verb = WRITER_MERGE_PATCH;
	step->ref = (struct kube_ref){&kube_metallbs, n->spec.ns, key, "status"};
}

static const char *version(void *user, const char *key)
{
	const struct condition_writer *n = user;
	const struct setting *set = settings_find(n->spec.settings);

	(void)key;
	return set ? set->metallb->obj.meta.resource_version : "";
}

void condition_writer_enqueue(struct condition_writer *n)
{
	writer_enqueue(n->writer, RENDER_NAME);
}

struct condition_writer *condition_writer_new(const struct condition_writer_spec *spec)
{
	struct condition_writer *n = xcalloc(1, sizeof(*n));
	struct writer_spec writer_spec = {
		.failure_message = "failed to update MetalLB resource status",
		.next = next_request,
		.version = version,
		.user = n,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
	};

	n->spec = *spec;
	n->writer = writer_new(spec->client, &writer_spec);
	condition_writer_enqueue(n);
	return n;
}

struct condition_writer *condition_writer_free(struct condition_writer *n)
{
	if (!n)
		return NULL;
	writer_free(n->writer);
	free(n);
	return NULL;
}
