/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/control_plane.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/workloads.h"

/* Returns the item of `list` with the same `key` as `like`, creating it if necessary. */
static json_object *find_or_add(json_object *list, const char *key, json_object *like)
{
	const char *value = kube_json_str(like, key);

	return json_find(list, key, value) ?: json_append(list, "{%s:%s}", key, value);
}

static void add_owner(json_object *vip, const char *name)
{
	json_object *owners = json_child(vip, "owners", "[]");

	json_for_each (owners, owner)
		if (strcmp(json_object_get_string(owner), name) == 0)
			return;
	if (*name)
		json_append(owners, "%s", name);
}

/*
 * Merges the member list that one control plane node reports into `members`. A node's report about
 * itself overrides the reports of other nodes.
 */
static void merge_members(json_object *members, json_object *view)
{
	static const char *const fields[] = {"address", "state", "apiServer"};

	json_for_each (kube_json_get(view, "members"), from) {
		json_object *member = find_or_add(members, "name", from);

		if (kube_json_get(member, "state") &&
		    !json_is(view, "node", kube_json_str(from, "name")))
			continue;
		for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
			json_set(member, "{%s:%s}", fields[i], kube_json_str(from, fields[i]));
	}
}

json_object *control_plane_summary(const struct facts *f)
{
	json_object *vips = json_new("[]"), *members = json_new("[]");
	json_object *summary = json_new("{'vips':%p, 'members':%p}", vips, members);

	json_for_each (kube_json_get(f->results[FACT_VIP].value, "reports"), report) {
		json_for_each (json_at(report, "status", "vips"), vip)
			add_owner(find_or_add(vips, "ip", vip), kube_json_str(vip, "owner"));
		merge_members(members, kube_json_get(report, "status"));
	}
	if (json_count(vips) + json_count(members) > 0)
		return summary;
	json_object_put(summary);
	return NULL;
}

bool control_plane_is_standalone(const struct facts *f)
{
	return json_count(kube_json_get(f->results[FACT_VIP].value, "reports")) > 0 &&
	       json_count(f->results[FACT_POOLS].value) == 0 &&
	       !workload_find_ours(f, FACT_DEPLOYMENTS) &&
	       !workload_find_ours(f, FACT_DAEMONSETS) && !facts_have_metallb(f);
}
