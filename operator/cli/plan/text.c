/*
 * Formats a plan as text.
 */
#include "operator/cli/plan/text.h"

#include <stdio.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/terminal.h"

json_object *plan_member(json_object *o, const char *name)
{
	json_object *v = NULL;

	json_object_object_get_ex(o, name, &v);
	return v;
}

const char *plan_str(json_object *o, const char *name)
{
	json_object *v = plan_member(o, name);

	return v ? json_object_get_string(v) : "";
}

char *plan_join(json_object *list)
{
	struct buf b = {0};

	for (size_t i = 0; i < json_object_array_length(list); i++)
		buf_printf(&b, "%s%s", i ? ", " : "",
			   json_object_get_string(json_object_array_get_idx(list, i)));
	return buf_steal(&b);
}

char *plan_layer2_text(json_object *svc)
{
	json_object *list = plan_member(svc, "layer2");
	struct buf b = {0};

	for (size_t i = 0; i < json_object_array_length(list); i++) {
		json_object *o = json_object_array_get_idx(list, i);
		json_object *on = plan_member(o, "interfaces");
		_cleanup_free_ char *names =
			json_object_is_type(on, json_type_array) ? plan_join(on) : xstrdup("all");

		buf_printf(&b, "%s%s by %s on %s", i ? "; " : "", plan_str(o, "address"),
			   plan_str(o, "node"), names);
	}
	return buf_steal(&b);
}

char *plan_route_text(json_object *o)
{
	_cleanup_free_ char *nodes = plan_join(plan_member(o, "nodes"));
	_cleanup_free_ char *communities = plan_join(plan_member(o, "communities"));
	int64_t pref = json_object_get_int64(plan_member(o, "localPref"));
	struct buf b = {0};

	buf_printf(&b, "%s to %s from %s", plan_str(o, "prefix"), plan_str(o, "peer"), nodes);
	if (pref)
		buf_printf(&b, ", local preference %lld", (long long)pref);
	if (*communities)
		buf_printf(&b, ", communities %s", communities);
	return buf_steal(&b);
}

#define NODES_SHOWN 3

void plan_print_reasons(const char *what, json_object *reasons)
{
	json_object_object_foreach(reasons, why, nodes)
	{
		size_t n = json_object_array_length(nodes);

		terminal_printf(stdout, "    %s: %s (", what, why);
		for (size_t i = 0; i < n && i < NODES_SHOWN; i++)
			terminal_printf(
				stdout, "%s%s", i ? ", " : "",
				json_object_get_string(json_object_array_get_idx(nodes, i)));
		if (n > NODES_SHOWN)
			terminal_printf(stdout, " and %zu more", n - NODES_SHOWN);
		terminal_printf(stdout, ")\n");
	}
}

bool plan_is_partial(json_object *svc)
{
	size_t n = json_object_array_length(plan_member(svc, "unannounced"));

	return n > 0 && n < json_object_array_length(plan_member(svc, "addresses"));
}

void plan_print_partial(json_object *svc)
{
	_cleanup_free_ char *missing = plan_join(plan_member(svc, "unannounced"));

	if (plan_is_partial(svc))
		terminal_printf(stdout, "    announced by no node: %s\n", missing);
}

void plan_print_findings(json_object *list, bool notes)
{
	for (size_t i = 0; i < json_object_array_length(list); i++) {
		json_object *f = json_object_array_get_idx(list, i);

		if (!notes && strcmp(plan_str(f, "severity"), "note") == 0)
			continue;
		if (!*plan_str(f, "kind")) {
			terminal_printf(stdout, "%s: %s\n", plan_str(f, "severity"),
					plan_str(f, "reason"));
			continue;
		}
		const char *ns = plan_str(f, "namespace"), *field = plan_str(f, "field");

		terminal_printf(stdout, "%s: %s %s%s%s: %s%s%s\n", plan_str(f, "severity"),
				plan_str(f, "kind"), ns, *ns ? "/" : "", plan_str(f, "name"), field,
				*field ? ": " : "", plan_str(f, "reason"));
	}
}

void plan_print_group(json_object *svc)
{
	json_object *others = plan_member(svc, "sharesWith");

	if (!others)
		return;
	_cleanup_free_ char *names = plan_join(others);

	if (json_object_get_boolean(plan_member(svc, "electedTogether")))
		terminal_printf(stdout, "    layer 2: elected together with %s\n", names);
	else
		terminal_printf(
			stdout,
			"    layer 2: no node can also serve %s; the oldest Service decides\n",
			names);
}
