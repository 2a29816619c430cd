#include "operator/cli/vip/vip_status.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/kube.h"
#include "metallb/xalloc.h"

#define FIX_LOGS "kubectl -n kube-system logs -l component=metallb-vip --prefix"

/* Returns o.key[i], or NULL past the end or if that is not an array. */
static json_object *item(json_object *o, const char *key, size_t i)
{
	json_object *list = kube_json_get(o, key);

	return json_object_is_type(list, json_type_array) ? json_object_array_get_idx(list, i)
							  : NULL;
}

static bool equals(json_object *o, const char *key, const char *value)
{
	return strcmp(kube_json_str(o, key), value) == 0;
}

static bool contains(json_object *o, const char *key, const char *value)
{
	json_object *entry;

	for (size_t i = 0; (entry = item(o, key, i)); i++)
		if (strcmp(json_object_get_string(entry), value) == 0)
			return true;
	return false;
}

static void set_string(json_object *o, const char *key, const char *value)
{
	json_object_object_add(o, key, json_object_new_string(value));
}

/* Returns the entry of o.list with this value of `key`, creating it if necessary. */
static json_object *find_or_add(json_object *o, const char *list, const char *key,
				const char *value)
{
	json_object *entry;

	for (size_t i = 0; (entry = item(o, list, i)); i++)
		if (equals(entry, key, value))
			return entry;
	entry = json_object_new_object();
	set_string(entry, key, value);
	json_object_array_add(kube_json_get(o, list), entry);
	return entry;
}

__attribute__((format(printf, 4, 5))) static void add_finding(json_object *status, const char *list,
							      const char *fix, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *message = xvasprintf(fmt, ap);

	va_end(ap);
	json_object *finding = find_or_add(status, list, "message", message);

	set_string(finding, "check", "control-plane-vip");
	if (fix)
		set_string(finding, "fix", fix);
}

/* Merges one member's view into the summary. A member's view of itself takes precedence. */
static void merge_view(json_object *summary, json_object *view)
{
	static const char *const fields[] = {"address", "state", "apiServer"};
	json_object *from;

	for (size_t i = 0; (from = item(view, "vips", i)); i++) {
		json_object *vip = find_or_add(summary, "vips", "ip", kube_json_str(from, "ip"));
		const char *owner = kube_json_str(from, "owner");

		if (!kube_json_get(vip, "owners"))
			json_object_object_add(vip, "owners", json_object_new_array());
		if (*owner && !contains(vip, "owners", owner))
			json_object_array_add(kube_json_get(vip, "owners"),
					      json_object_new_string(owner));
	}
	for (size_t i = 0; (from = item(view, "members", i)); i++) {
		const char *name = kube_json_str(from, "name");
		json_object *member = find_or_add(summary, "members", "name", name);

		if (kube_json_get(member, "state") && !equals(view, "node", name))
			continue;
		for (size_t k = 0; k < ARRAY_SIZE(fields); k++)
			set_string(member, fields[k], kube_json_str(from, fields[k]));
	}
}

static void check_report(json_object *status, json_object *report)
{
	_cleanup_free_ char *reserved = xasprintf(",%s,", kube_json_str(report, "reserved"));
	json_object *view = kube_json_get(report, "status"), *entry;
	const char *node = kube_json_str(report, "node");

	if (!view)
		add_finding(status, "notChecked", NULL, "no status from %s: %s", node,
			    kube_json_str(report, "error"));
	for (size_t i = 0; (entry = item(view, "problems", i)); i++)
		add_finding(status, "problems", FIX_LOGS, "control plane VIP on %s: %s: %s", node,
			    kube_json_str(entry, "type"), kube_json_str(entry, "message"));
	for (size_t i = 0; (entry = item(view, "vips", i)); i++) {
		_cleanup_free_ char *wanted = xasprintf(",%s,", kube_json_str(entry, "ip"));

		if (!strstr(reserved, wanted))
			add_finding(status, "warnings",
				    "regenerate the manifest with kubectl metallb vip pod",
				    "the static Pod on %s does not reserve control plane VIP %s",
				    node, kube_json_str(entry, "ip"));
	}
}

static void check_vip(json_object *status, json_object *vip)
{
	const char *ip = kube_json_str(vip, "ip");
	json_object *service;

	if (!item(vip, "owners", 0))
		add_finding(status, "problems", FIX_LOGS, "control plane VIP %s has no owner", ip);
	if (item(vip, "owners", 1))
		add_finding(status, "problems", FIX_LOGS,
			    "members disagree about the owner of control plane VIP %s", ip);
	for (size_t i = 0; (service = item(status, "services", i)); i++)
		if (contains(service, "addresses", ip))
			add_finding(status, "problems", "remove the VIP from the IPAddressPool",
				    "Service %s/%s uses control plane VIP %s",
				    kube_json_str(service, "namespace"),
				    kube_json_str(service, "name"), ip);
}

static void check_member(json_object *status, json_object *member)
{
	if (!equals(member, "state", "Up") || !equals(member, "apiServer", "Ready"))
		add_finding(status, "warnings", NULL,
			    "control plane member %s is %s, and its API server is %s",
			    kube_json_str(member, "name"), kube_json_str(member, "state"),
			    kube_json_str(member, "apiServer"));
}

void vip_status_add(json_object *status, json_object *polled)
{
	json_object *summary = json_object_new_object(), *entry;

	json_object_object_add(summary, "vips", json_object_new_array());
	json_object_object_add(summary, "members", json_object_new_array());
	if (kube_json_get(polled, "error"))
		add_finding(status, "notChecked", NULL, "%s", kube_json_str(polled, "error"));
	for (size_t i = 0; (entry = item(polled, "reports", i)); i++) {
		check_report(status, entry);
		merge_view(summary, kube_json_get(entry, "status"));
	}
	for (size_t i = 0; (entry = item(summary, "vips", i)); i++)
		check_vip(status, entry);
	for (size_t i = 0; (entry = item(summary, "members", i)); i++)
		check_member(status, entry);
	if (item(summary, "members", 0))
		json_object_object_add(status, "controlPlane", summary);
	else
		json_object_put(summary);
}

void vip_status_format(json_object *status, struct buf *out)
{
	json_object *summary = kube_json_get(status, "controlPlane"), *entry, *owner;

	for (size_t i = 0; (entry = item(summary, "vips", i)); i++) {
		buf_printf(out, "API VIP   %s", kube_json_str(entry, "ip"));
		for (size_t k = 0; (owner = item(entry, "owners", k)); k++)
			buf_printf(out, "%s%s", k ? ", " : " on ", json_object_get_string(owner));
		buf_add_str(out, item(entry, "owners", 0) ? "\n" : " has no owner\n");
	}
	for (size_t i = 0; (entry = item(summary, "members", i)); i++)
		buf_printf(out, "          %s: %s, API server %s\n", kube_json_str(entry, "name"),
			   kube_json_str(entry, "state"), kube_json_str(entry, "apiServer"));
}
