/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/ipam/control_plane.h"

#include <string.h>

#include "metallb/xalloc.h"

static const char *annotated_vips(const struct meta *meta)
{
	const char *list = labels_get(&meta->annotations, CONTROL_PLANE_ANNOTATION);

	return list && strcmp(meta->namespace, CONTROL_PLANE_NAMESPACE) == 0 ? list : "";
}

bool control_plane_next_vip(const char **list, struct ip *vip)
{
	while (**list) {
		const char *entry = *list;
		size_t len = strcspn(entry, ", ");

		*list += len + strspn(entry + len, ", ");
		if (ip_parse_n(entry, len, vip))
			return true;
	}
	return false;
}

bool control_plane_reserve(struct allocator *a, const struct pod *const *pods, size_t n_pods)
{
	/* The key appears in error messages and cannot collide with a Service's. */
	const struct alloc_service claimant = {.key = "the control plane"};
	_cleanup_free_ struct ip *vips = NULL;
	size_t n = 0, cap = 0;

	for (size_t i = 0; i < n_pods; i++) {
		const char *list = annotated_vips(&pods[i]->obj.meta);
		struct ip vip;

		while (control_plane_next_vip(&list, &vip)) {
			ARRAY_GROW(vips, n, cap);
			vips[n++] = vip;
		}
	}
	return n > 0 && allocator_claim(a, &claimant, CLAIM_CONTROL_PLANE, vips, n);
}
