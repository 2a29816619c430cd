/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats predicted IP allocations and announcements as text.
 */
#include "operator/cli/plan/text.h"

#include <stdio.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/plan/predict.h"

#define PREVIOUS " (reported; a previous version is in use)"

char *plan_layer2_text(json_object *svc)
{
	json_object *list = kube_json_get(svc, "layer2");
	struct buf b = {0};

	for (size_t i = 0; i < json_count(list); i++) {
		json_object *o = json_item(list, i);
		json_object *on = kube_json_get(o, "interfaces");
		_cleanup_free_ char *names = json_object_is_type(on, json_type_array)
						     ? json_join(on)
						     : xstrdup("the default interfaces");

		buf_printf(&b, "%s%s by %s on %s%s", i ? "; " : "", kube_json_str(o, "address"),
			   kube_json_str(o, "node"), names,
			   json_flag(o, "previousVersion") ? PREVIOUS : "");
	}
	return buf_steal(&b);
}

char *plan_route_text(json_object *o)
{
	_cleanup_free_ char *nodes = json_join(kube_json_get(o, "nodes"));
	struct buf b = {0};

	if (json_flag(o, "previousVersion"))
		return xasprintf("to %s from %s" PREVIOUS, kube_json_str(o, "peer"), nodes);
	buf_printf(&b, "%s to %s from %s", kube_json_str(o, "prefix"), kube_json_str(o, "peer"),
		   nodes);
	json_object_object_foreach(o, name, value)
	{
		_cleanup_free_ char *text = NULL;

		if (strcmp(name, "prefix") == 0 || strcmp(name, "peer") == 0 ||
		    strcmp(name, "nodes") == 0)
			continue;
		/*
		 * The other members are the session and route attributes. Omit those that are
		 * unset.
		 */
		text = json_object_is_type(value, json_type_array)
			       ? json_join(value)
			       : xstrdup(json_object_get_string(value));
		if (*text && strcmp(text, "0") != 0)
			buf_printf(&b, ", %s %s", name, text);
	}
	return buf_steal(&b);
}

#define NODES_SHOWN 3

void plan_print_reasons(const char *what, json_object *reasons)
{
	json_object_object_foreach(reasons, why, nodes)
	{
		size_t n = json_count(nodes);

		terminal_printf(stdout, "    %s: %s (", what, why);
		for (size_t i = 0; i < n && i < NODES_SHOWN; i++)
			terminal_printf(stdout, "%s%s", i ? ", " : "",
					json_object_get_string(json_item(nodes, i)));
		if (n > NODES_SHOWN)
			terminal_printf(stdout, " and %zu more", n - NODES_SHOWN);
		terminal_printf(stdout, ")\n");
	}
}

void plan_print_peer_errors(json_object *svc)
{
	if (kube_json_get(svc, "peerErrors"))
		plan_print_reasons("no session", kube_json_get(svc, "peerErrors"));
}

void plan_print_partial(json_object *svc)
{
	_cleanup_free_ char *missing = json_join(kube_json_get(svc, "unannounced"));

	if (plan_is_partial(svc))
		terminal_printf(stdout, "    not announced by any node: %s\n", missing);
}

void plan_print_return_paths(json_object *svc)
{
	json_for_each (kube_json_get(svc, "returnPaths"), path)
		terminal_printf(stdout, "    replies: from %s through the return gateway %s\n",
				kube_json_str(path, "address"), kube_json_str(path, "gateway"));
}

bool plan_has_errors(json_object *findings)
{
	json_for_each (findings, f)
		if (json_is(f, "severity", "error"))
			return true;
	return false;
}

void plan_print_findings(FILE *to, json_object *list, bool notes)
{
	json_for_each (list, f) {
		const char *ns = kube_json_str(f, "namespace"), *field = kube_json_str(f, "field");
		const char *kind = kube_json_str(f, "kind"), *name = kube_json_str(f, "name");

		if (!notes && json_is(f, "severity", "note"))
			continue;
		if (kube_json_get(f, "file"))
			terminal_printf_verbatim(to, "%s:%d: ", kube_json_str(f, "file"),
						 json_object_get_int(kube_json_get(f, "line")));
		terminal_printf(to, "%s: ", kube_json_str(f, "severity"));
		if (*kind || kube_json_get(f, "file"))
			terminal_printf(to, "%s%s%s%s%s: ", *kind ? kind : "document",
					*ns || *name ? " " : "", ns, *ns ? "/" : "", name);
		terminal_printf(to, "%s%s%s\n", field, *field ? ": " : "",
				kube_json_str(f, "reason"));
	}
}

void plan_print_group(json_object *svc)
{
	json_object *others = kube_json_get(svc, "sharesWith");

	if (!others)
		return;
	_cleanup_free_ char *names = json_join(others);

	if (json_flag(svc, "electedTogether"))
		terminal_printf(stdout, "    layer 2: elected together with %s\n", names);
	else
		terminal_printf(stdout,
				"    layer 2: no node can also serve %s; the oldest Service takes "
				"precedence\n",
				names);
}
