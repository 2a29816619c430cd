/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/frrk8s/rejections.h"

#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

/* A neighbor and its router, both borrowed from a spec. */
struct session {
	json_object *router, *neighbor;
};

/* The sessions of a spec. */
struct session_list {
	struct session *items;
	size_t n, cap;
};

static void list_fini(struct session_list *list)
{
	free(list->items);
}

static struct session_list list_of(json_object *spec)
{
	struct session_list list = {0};

	json_for_each (json_at(spec, "bgp", "routers"), router) {
		json_for_each (kube_json_get(router, "neighbors"), neighbor) {
			ARRAY_GROW(list.items, list.n, list.cap);
			list.items[list.n++] = (struct session){router, neighbor};
		}
	}
	return list;
}

/* Returns a shallow copy of a JSON object without up to two members. */
static json_object *copy_except(json_object *o, const char *first, const char *second)
{
	json_object *copy = json_new("{}");

	json_object_object_foreach(o, key, value)
	{
		if (strcmp(key, first) != 0 && strcmp(key, second) != 0)
			json_set(copy, "{%s:%p}", key, json_object_get(value));
	}
	return copy;
}

/* Returns the text by which frr-k8s identifies a neighbor. The caller frees it. */
static char *identity_of(const struct session *s)
{
	return xasprintf("%s %s %s", kube_json_str(s->router, "vrf"),
			 kube_json_str(s->neighbor, "address"),
			 kube_json_str(s->neighbor, "interface"));
}

/* Returns everything about a session except its routes, as text. The caller frees it. */
static char *settings_of(const struct session *s)
{
	_cleanup_(json_putp) json_object *both =
		json_new("[%p, %p]", copy_except(s->router, "neighbors", "prefixes"),
			 copy_except(s->neighbor, "toAdvertise", ""));

	return xstrdup(json_object_to_json_string(both));
}

/* Returns the session of `list` for which key_of() returns `key`, or NULL. */
static const struct session *list_find(const struct session_list *list,
				       char *(*key_of)(const struct session *), const char *key)
{
	for (size_t i = 0; i < list->n; i++) {
		_cleanup_free_ char *candidate = key_of(&list->items[i]);

		if (strcmp(candidate, key) == 0)
			return &list->items[i];
	}
	return NULL;
}

/* Adds the keys of the sessions that `spec` has and `other` lacks to `set`. */
static void difference_add(struct table *set, char *(*key_of)(const struct session *),
			   json_object *spec, json_object *other)
{
	_cleanup_(list_fini) struct session_list list = list_of(spec);
	_cleanup_(list_fini) struct session_list others = list_of(other);

	for (size_t i = 0; i < list.n; i++) {
		_cleanup_free_ char *key = key_of(&list.items[i]);

		if (!list_find(&others, key_of, key))
			table_set(set, key, set);
	}
}

void frr_rejections_clear(struct frr_rejections *r)
{
	table_fini(&r->sessions);
	table_fini(&r->removals);
}

void frr_rejections_add(struct frr_rejections *r, json_object *rejected, json_object *accepted,
			json_object *stored)
{
	difference_add(&r->sessions, settings_of, rejected, accepted);
	/* An edited peer address looks like a new neighbor and a removed one. */
	difference_add(&r->removals, identity_of, stored, rejected);
}

static bool is_rejected(const struct frr_rejections *r, const struct session *s)
{
	_cleanup_free_ char *settings = settings_of(s);

	return table_find(&r->sessions, settings);
}

bool frr_rejections_match(const struct frr_rejections *r, json_object *spec)
{
	_cleanup_(list_fini) struct session_list list = list_of(spec);

	for (size_t i = 0; i < list.n; i++)
		if (is_rejected(r, &list.items[i]))
			return true;
	return false;
}

static bool is_same_router(json_object *a, json_object *b)
{
	return json_object_equal(kube_json_get(a, "asn"), kube_json_get(b, "asn")) &&
	       strcmp(kube_json_str(a, "id"), kube_json_str(b, "id")) == 0 &&
	       strcmp(kube_json_str(a, "vrf"), kube_json_str(b, "vrf")) == 0;
}

/* Adds session `s` to `routers`, with the routes of the neighbor `routes`. */
static void session_add(json_object *routers, const struct session *s, json_object *routes)
{
	json_object *router = NULL, *neighbor = copy_except(s->neighbor, "toAdvertise", "");

	json_for_each (routers, candidate)
		if (is_same_router(candidate, s->router))
			router = candidate;
	if (!router)
		router =
			json_append(routers, "%p", copy_except(s->router, "neighbors", "prefixes"));
	json_set(neighbor, "{'toAdvertise'?:%p}",
		 json_object_get(kube_json_get(routes, "toAdvertise")));
	json_append(json_child(router, "neighbors", "[]"), "%p", neighbor);
}

/* frr-k8s requires a router to list every prefix that one of its neighbors advertises. */
static void prefixes_add(json_object *router)
{
	_cleanup_(table_fini) struct table listed = {0};

	json_for_each (kube_json_get(router, "neighbors"), neighbor) {
		json_object *allowed = json_at(neighbor, "toAdvertise", "allowed");

		json_for_each (kube_json_get(allowed, "prefixes"), prefix) {
			const char *text = json_object_get_string(prefix);

			if (!table_set(&listed, text, router))
				json_append(json_child(router, "prefixes", "[]"), "%s", text);
		}
	}
}

/* Adds the stored version of the rejected session `s`, if there is one. */
static void previous_add(json_object *routers, const struct session *s,
			 const struct session_list *stored)
{
	static const char dual_stack[] = "dualStackAddressFamily";
	_cleanup_free_ char *identity = identity_of(s);
	const struct session *old = list_find(stored, identity_of, identity);

	if (!old)
		return;
	/* The new routes are those of the new address families. */
	bool fit = json_flag(old->neighbor, dual_stack) == json_flag(s->neighbor, dual_stack);

	session_add(routers, old, fit ? s->neighbor : old->neighbor);
}

json_object *frr_rejections_omit(const struct frr_rejections *r, json_object *wanted,
				 json_object *stored)
{
	_cleanup_(list_fini) struct session_list list = list_of(wanted);
	_cleanup_(list_fini) struct session_list old = list_of(stored);
	_cleanup_(json_putp) json_object *routers = json_new("[]");

	if (!frr_rejections_match(r, wanted))
		return json_object_get(wanted);
	for (size_t i = 0; i < list.n; i++) {
		if (is_rejected(r, &list.items[i]))
			previous_add(routers, &list.items[i], &old);
		else
			session_add(routers, &list.items[i], list.items[i].neighbor);
	}
	for (size_t i = 0; i < old.n; i++) {
		_cleanup_free_ char *identity = identity_of(&old.items[i]);

		if (table_find(&r->removals, identity) && !list_find(&list, identity_of, identity))
			session_add(routers, &old.items[i], old.items[i].neighbor);
	}
	if (json_length(routers) == 0)
		return NULL;
	json_for_each (routers, router)
		prefixes_add(router);
	json_object *spec = copy_except(wanted, "bgp", "");

	json_set(spec, "{'bgp':{'routers':%p, 'bfdProfiles'?:%p}}", json_object_get(routers),
		 json_object_get(json_at(wanted, "bgp", "bfdProfiles")));
	return spec;
}
