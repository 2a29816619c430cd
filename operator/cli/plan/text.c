/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats predicted IP allocations and announcements as text.
 */
#include "operator/cli/plan/text.h"

#include <sys/param.h>

#include "metallb/buf.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/output/words.h"

#define PREVIOUS    " (reported; a previous version is in use)"
#define NODES_SHOWN 3

char *plan_layer2_text(const struct prediction *p)
{
	struct buf b = {0};

	for (size_t i = 0; i < p->n_owners; i++) {
		const struct predicted_owner *o = &p->owners[i];

		buf_printf(&b, "%s%s by %s on %s", i ? "; " : "", o->address, o->node,
			   o->interfaces.n > 0 ? "" : "the default interfaces");
		words_add(&b, o->interfaces.items, o->interfaces.n);
		buf_add_str(&b, o->is_previous ? PREVIOUS : "");
	}
	return buf_steal(&b);
}

char *plan_route_text(const struct predicted_route *r)
{
	char prefix[PREFIX_STR_MAX], community[COMMUNITY_STR_MAX];
	struct buf b = {0};

	if (!r->is_previous)
		buf_printf(&b, "%s ", prefix_format(&r->prefix, prefix));
	buf_printf(&b, "to %s from ", r->peer);
	words_add(&b, r->nodes.items, r->nodes.n);
	buf_add_str(&b, r->is_previous ? PREVIOUS : "");
	if (r->session)
		buf_printf(&b, ", session %s", r->session);
	if (r->attrs.local_pref)
		buf_printf(&b, ", localPref %u", r->attrs.local_pref);
	for (size_t i = 0; i < r->attrs.n_communities; i++)
		buf_printf(&b, ", %s%s", i ? "" : "communities ",
			   community_format(&r->attrs.communities[i], community));
	if (r->attrs.as_path_prepend)
		buf_printf(&b, ", asPathPrepend %d", r->attrs.as_path_prepend);
	return buf_steal(&b);
}

void plan_print_reasons(const char *what, const struct table *reasons)
{
	table_for_each (reasons, e) {
		const struct name_list *nodes = e->value;
		_cleanup_(buf_fini) struct buf names = {0};

		words_add(&names, nodes->items, MIN(nodes->n, NODES_SHOWN));
		if (nodes->n > NODES_SHOWN)
			buf_printf(&names, " and %zu more", nodes->n - NODES_SHOWN);
		terminal_printf(stdout, "    %s: %s (%s)\n", what, e->key, buf_str(&names));
	}
}

void plan_print_routes(const struct prediction *p)
{
	for (size_t i = 0; i < p->n_routes; i++) {
		_cleanup_free_ char *route = plan_route_text(&p->routes[i]);

		terminal_printf(stdout, "    bgp: %s\n", route);
	}
	plan_print_reasons("no session", &p->peer_errors);
}

void plan_print_partial(const struct prediction *p)
{
	_cleanup_free_ char *missing = words_join(p->unannounced.items, p->unannounced.n);

	if (prediction_is_partial(p))
		terminal_printf(stdout, "    not announced by any node: %s\n", missing);
}

void plan_print_return_paths(const struct prediction *p)
{
	for (size_t i = 0; p->has_announcements && i < p->addresses.n; i++)
		if (p->gateways[i])
			terminal_printf(stdout,
					"    replies: from %s through the return gateway %s\n",
					p->addresses.items[i], p->gateways[i]);
}

bool plan_has_errors(json_object *findings)
{
	return json_find(findings, "severity", "error");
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

void plan_print_group(const struct prediction *p)
{
	if (p->shares_with.n == 0)
		return;
	_cleanup_free_ char *names = words_join(p->shares_with.items, p->shares_with.n);

	if (p->is_elected_together)
		terminal_printf(stdout, "    layer 2: elected together with %s\n", names);
	else
		terminal_printf(stdout,
				"    layer 2: no node can also serve %s; the oldest Service takes "
				"precedence\n",
				names);
}
