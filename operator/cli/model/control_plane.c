#include "operator/cli/model/control_plane.h"

#include <string.h>

#include "metallb/xalloc.h"

/* Returns the item of `list` with the same `key` as `like`, creating it if necessary. */
static json_object *find_or_add(json_object *list, const char *key, json_object *like)
{
	json_for_each (list, item)
		if (json_is(item, key, kube_json_str(like, key)))
			return item;
	json_object *added = json_object_new_object();

	json_set_str(added, key, kube_json_str(like, key));
	json_object_array_add(list, added);
	return added;
}

static void add_owner(json_object *vip, const char *name)
{
	if (!kube_json_get(vip, "owners"))
		json_object_object_add(vip, "owners", json_object_new_array());
	json_for_each (kube_json_get(vip, "owners"), owner)
		if (strcmp(json_object_get_string(owner), name) == 0)
			return;
	if (*name)
		json_append_str(kube_json_get(vip, "owners"), name);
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
			json_set_str(member, fields[i], kube_json_str(from, fields[i]));
	}
}

json_object *control_plane_summary(const struct facts *f)
{
	json_object *summary = json_object_new_object();
	json_object *vips = json_object_new_array(), *members = json_object_new_array();

	json_object_object_add(summary, "vips", vips);
	json_object_object_add(summary, "members", members);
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
