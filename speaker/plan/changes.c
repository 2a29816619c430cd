/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/changes.h"

#include <string.h>

#include "metallb/keys.h"

bool changes_affect_node(const struct node *before, const struct node *after)
{
	return !before || !after || before->ready != after->ready ||
	       before->network_unavailable != after->network_unavailable ||
	       !strs_equal(&before->addresses, &after->addresses) ||
	       !labels_equal(&before->obj.meta.labels, &after->obj.meta.labels);
}

bool changes_affect_pod(const struct pod *before, const struct pod *after)
{
	return !before || !after || before->ready != after->ready ||
	       before->heartbeats != after->heartbeats ||
	       !str_eq(before->repository, after->repository) ||
	       strcmp(before->pod_ip, after->pod_ip) != 0 ||
	       !strs_equal(&before->pod_ips, &after->pod_ips) ||
	       before->obj.meta.deleting != after->obj.meta.deleting ||
	       strcmp(before->node_name, after->node_name) != 0;
}

bool changes_request_reelection(const struct service *before, const struct service *after,
				const char *primary)
{
	const char *old = labels_get(&before->obj.meta.annotations, ANNOTATION_REELECT);
	const char *new = labels_get(&after->obj.meta.annotations, ANNOTATION_REELECT);
	size_t len = strlen(after->obj.meta.namespace);

	if (!new || (old && strcmp(old, new) == 0))
		return false;
	return strncmp(primary, after->obj.meta.namespace, len) == 0 && primary[len] == '/';
}
