/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/plan/prediction.h"

#include "metallb/xalloc.h"

void prediction_fini(struct prediction *p)
{
	for (size_t i = 0; i < p->n_routes; i++)
		free(p->routes[i].nodes.items);
	free(p->routes);
	free(p->owners);
	free(p->shares_with.items);
	prediction_clear_reasons(&p->layer2_reasons);
	prediction_clear_reasons(&p->bgp_reasons);
	prediction_clear_reasons(&p->peer_errors);
	*p = (struct prediction){0};
}

void name_list_add(struct name_list *names, const char *node)
{
	ARRAY_GROW(names->items, names->n, names->cap);
	names->items[names->n++] = node;
}

void prediction_add_reason(struct table *reasons, const char *text, const char *node)
{
	name_list_add(table_ensure(reasons, text, sizeof(struct name_list)), node);
}

void prediction_clear_reasons(struct table *reasons)
{
	table_for_each (reasons, e)
		free(((struct name_list *)e->value)->items);
	table_fini(reasons);
}

void prediction_add_owner(struct prediction *p, struct predicted_owner owner)
{
	ARRAY_GROW(p->owners, p->n_owners, p->cap_owners);
	p->owners[p->n_owners++] = owner;
}

struct predicted_route *prediction_add_route(struct prediction *p, struct predicted_route route)
{
	ARRAY_GROW(p->routes, p->n_routes, p->cap_routes);
	p->routes[p->n_routes] = route;
	return &p->routes[p->n_routes++];
}

bool prediction_is_partial(const struct prediction *p)
{
	return p->unannounced.n > 0 && p->unannounced.n < p->addresses.n;
}

/* ---- JSON ---- */

static json_object *names_json(const struct name_list *names)
{
	return json_strings(&(struct strs){names->items, names->n});
}

static json_object *reasons_json(const struct table *reasons)
{
	json_object *o = json_new("{}");

	table_for_each (reasons, e)
		json_set(o, "{%s:%p}", e->key, names_json(e->value));
	return o;
}

static json_object *true_or_null(bool value)
{
	return value ? json_boolean(true) : NULL;
}

static json_object *owners_json(const struct prediction *p)
{
	json_object *list = json_new("[]");

	for (size_t i = 0; i < p->n_owners; i++) {
		const struct predicted_owner *o = &p->owners[i];

		json_append(list,
			    "{'address':%s, 'node':%s, 'interfaces':%p, 'previousVersion'?:%p}",
			    o->address, o->node,
			    o->interfaces.n > 0 ? json_strings(&o->interfaces) : json_new("'all'"),
			    true_or_null(o->is_previous));
	}
	return list;
}

static json_object *routes_json(const struct prediction *p)
{
	json_object *list = json_new("[]");
	char prefix[PREFIX_STR_MAX];

	for (size_t i = 0; i < p->n_routes; i++) {
		const struct predicted_route *r = &p->routes[i];
		json_object *o =
			json_append(list, "{'prefix'?:%s, 'peer':%s, 'session'?:%s}",
				    r->is_previous ? NULL : prefix_format(&r->prefix, prefix),
				    r->peer, r->session);

		if (!r->is_previous)
			route_attrs_add_json(&r->attrs, o);
		json_set(o, "{'nodes':%p, 'previousVersion'?:%p}", names_json(&r->nodes),
			 true_or_null(r->is_previous));
	}
	return list;
}

json_object *prediction_json(const struct prediction *p)
{
	const struct service *svc = p->service->svc;
	json_object *o =
		json_new("{'namespace':%s, 'name':%s, 'addresses':%p}", svc->obj.meta.namespace,
			 svc->obj.meta.name, json_strings(&p->addresses));

	if (svc->external_ips.n > 0)
		json_set(o, "{'externalIPs':%p}", json_strings(&svc->external_ips));
	if (p->pool)
		json_set(o, "{'pool':%s}", *p->pool ? p->pool : NULL);
	json_set(o, "{'reason'?:%s, 'reasonIsReported'?:%p}", p->reason,
		 true_or_null(p->reason_is_reported));
	json_set(o, "{'layer2':%p, 'layer2Reasons':%p, 'bgp':%p, 'bgpReasons':%p}", owners_json(p),
		 reasons_json(&p->layer2_reasons), routes_json(p), reasons_json(&p->bgp_reasons));
	if (table_count(&p->peer_errors) > 0)
		json_set(o, "{'peerErrors':%p}", reasons_json(&p->peer_errors));
	if (!p->has_announcements)
		return o;
	json_set(o, "{'unannounced':%p}", json_strings(&p->unannounced));
	for (size_t i = 0; i < p->addresses.n; i++)
		if (p->gateways[i])
			json_append(json_child(o, "returnPaths", "[]"),
				    "{'address':%s, 'gateway':%s}", p->addresses.items[i],
				    p->gateways[i]);
	if (p->shares_with.n > 0)
		json_set(o, "{'sharesWith':%p, 'electedTogether':%p}", names_json(&p->shares_with),
			 json_boolean(p->is_elected_together));
	return o;
}
