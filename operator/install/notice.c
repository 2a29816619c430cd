#include "operator/install/notice.h"

#include "metallb/keep.h"
#include "metallb/xalloc.h"
#include "operator/install/render.h"
#include "operator/settings.h"

struct notice {
	struct notice_spec spec;
	struct keeper *keeper;
};

/* Preserves all conditions except the extra ones. */
static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	const struct notice *n = user;
	const struct setting *set = settings_find(n->spec.settings);
	struct install_notices notices = {0};

	(void)now;
	if (!set)
		return;
	n->spec.gather(n->spec.user, &notices);
	if (!install_notices_patch(set->metallb, &notices, clock_wall(), &step->body))
		return;
	step->verb = KEEP_MERGE;
	step->ref = (struct kube_ref){&kube_metallbs, n->spec.ns, key, "status"};
}

static const char *version(void *user, const char *key)
{
	const struct notice *n = user;
	const struct setting *set = settings_find(n->spec.settings);

	(void)key;
	return set ? set->metallb->obj.meta.resource_version : "";
}

void notice_touch(struct notice *n)
{
	keeper_touch(n->keeper, RENDER_NAME);
}

struct notice *notice_new(const struct notice_spec *spec)
{
	struct notice *n = xcalloc(1, sizeof(*n));
	struct keep_spec keep = {
		.problem = "failed to update MetalLB resource status",
		.next = next,
		.version = version,
		.user = n,
		.may_write = spec->may_write,
		.may_write_user = spec->user,
	};

	n->spec = *spec;
	n->keeper = keeper_new(spec->client, &keep);
	notice_touch(n);
	return n;
}

struct notice *notice_free(struct notice *n)
{
	if (!n)
		return NULL;
	keeper_free(n->keeper);
	free(n);
	return NULL;
}
