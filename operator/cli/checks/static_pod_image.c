/* SPDX-License-Identifier: Apache-2.0 */
/*
 * From Kubernetes 1.35 on, the kubelet records each pull by image ID. Any other Pod with that ID
 * must have the same repository and credentials, or pull again (KubeletEnsureSecretPulledImages).
 * A static Pod has no pull Secrets, and its imported image may be in no registry.
 */
#include <string.h>

#include "metallb/strs.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/model/workloads.h"

#define OWN_TAG_SUFFIX "-vip" /* see hack/packing.py */

struct image {
	const char *repository, *tag, *digest; /* The last two are "" if unknown. */
};

static const char *without_prefix(const char *s, const char *prefix)
{
	return strncmp(s, prefix, strlen(prefix)) == 0 ? s + strlen(prefix) : s;
}

static struct image image_of(struct arena *arena, json_object *pod)
{
	const char *reference = kube_json_str(json_item(workload_containers(pod), 0), "image");
	const char *id =
		kube_json_str(json_item(json_at(pod, "status", "containerStatuses"), 0), "imageID");
	char *name = arena_printf(arena, "%.*s", (int)strcspn(reference, "@"), reference);
	char *tag = strrchr(name, '/') ?: name;

	strsep(&tag, ":");
	return (struct image){without_prefix(without_prefix(name, "docker.io/"), "library/"),
			      tag ?: "", strstr(id, "sha256:") ?: ""};
}

/* Returns whether a pull for `pod` locks the static Pod out of `image`. */
static bool locks_out(const struct checker *ck, json_object *pod, const struct image *image)
{
	struct image pulled = image_of(ck->cluster->arena, pod);
	enum workload_kind kind = workload_kind_of(pod);
	bool is_ours = kind == WORKLOAD_OUR_OPERATOR || kind == WORKLOAD_OUR_SPEAKER ||
		       (kind == WORKLOAD_METALLB_SPEAKER && ck->cluster->settings.speaker_only);

	if (!is_ours || (str_eq(pulled.repository, image->repository) &&
			 json_length(json_at(pod, "spec", "imagePullSecrets")) == 0))
		return false;
	/* The kubelet's record outlives the pod, so a different digest after an upgrade is no
	 * proof. */
	return (*image->digest && str_eq(image->digest, pulled.digest)) ||
	       (*image->tag && !str_ends_with(image->tag, OWN_TAG_SUFFIX));
}

void check_static_pod_image(struct checker *ck)
{
	json_for_each (ck->f->results[FACT_VIP_PODS].value, mirror) {
		const char *node = json_str_at(mirror, "spec", "nodeName");
		struct image image = image_of(ck->cluster->arena, mirror);
		bool is_at_risk = false;

		json_for_each (check_require(ck, FACT_PODS), pod)
			is_at_risk |= locks_out(ck, pod, &image);
		if (is_at_risk)
			check_report_on(
				ck, ABOUT(.node = node, .label = node), WARN,
				"upgrade the static Pod to the release's image with the tag "
				"VERSION" OWN_TAG_SUFFIX ", which no other pod uses",
				"the control plane VIP's static Pod on {} may not start after a "
				"reboot "
				"on Kubernetes 1.35 or later: it has the speakers' image, which "
				"the kubelet "
				"pulls with another name or with a Secret");
	}
}
