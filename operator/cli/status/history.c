/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/status/history.h"

#include <stdlib.h>
#include <string.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"

/* Takes ownership of `entry`, and adds it to the table unless that has the same change already. */
static void add_entry(struct table *entries, json_object *entry)
{
	_cleanup_free_ char *key =
		xasprintf("%s %s/%s %s %s %s %d", kube_json_str(entry, "at"),
			  kube_json_str(entry, "namespace"), kube_json_str(entry, "name"),
			  kube_json_str(entry, "to"), kube_json_str(entry, "peer"),
			  kube_json_str(entry, "node"), json_flag(entry, "up"));

	if (table_find(entries, key))
		json_object_put(entry);
	else
		table_set(entries, key, entry);
}

static intmax_t version_of(json_object *event)
{
	return strtoll(kube_meta_str(event, "resourceVersion"), NULL, 10);
}

static void add_move(struct table *entries, json_object *event, struct owner_change move)
{
	char at[40];

	if (move.at == 0)
		return;
	json_object *entry = json_new("{'namespace':%s, 'name':%s, 'from':%s, 'to':%s, 'why':%s}",
				      kube_meta_str(event, "namespace"),
				      json_str_at(event, "involvedObject", "name"), move.from,
				      json_str_at(event, "source", "host"), move.why);

	json_set(entry, "{'at':%s, 'version':%jd}", clock_format_rfc3339_micro(move.at, at),
		 version_of(event));
	add_entry(entries, entry);
}

/* A speaker counts repetitions in one Event, which keeps only the first time and the last. */
static void add_session_changes(struct table *entries, json_object *event, usec_t now)
{
	static const char *const times[] = {"lastTimestamp", "firstTimestamp"};
	const char *node = json_str_at(event, "source", "host");
	_cleanup_free_ char *prefix = xasprintf("node \"%s\": ", node);
	const char *message = kube_json_str(event, "message"), *cause = strstr(message, prefix);
	bool is_up = json_is(event, "reason", "BGPSessionUp");
	char text[40];
	usec_t at;

	cause = cause ? cause + strlen(prefix) : message;
	for (size_t i = 0; i < ARRAY_SIZE(times); i++) {
		/* Events from the future would displace all other entries for good. */
		if (!clock_parse_rfc3339(kube_json_str(event, times[i]), &at) ||
		    at > now + MOVE_SLACK)
			continue;
		json_object *entry = json_new("{'peer':%s, 'node':%s, 'up':%p, 'why':%s}",
					      json_str_at(event, "involvedObject", "name"), node,
					      json_boolean(is_up), is_up ? "" : cause);

		json_set(entry, "{'at':%s, 'version':%jd}", clock_format_rfc3339_micro(at, text),
			 i == 0 ? version_of(event) : 0);
		add_entry(entries, entry);
	}
}

/* The order is total, so that the same entries are dropped in each call. */
static int entry_cmp(const void *pa, const void *pb)
{
	const struct table_entry *a = pa, *b = pb;
	int64_t x = json_object_get_int64(kube_json_get(a->value, "version"));
	int64_t y = json_object_get_int64(kube_json_get(b->value, "version"));
	int c = strcmp(kube_json_str(a->value, "at"), kube_json_str(b->value, "at"));

	c = c ? c : (x > y) - (x < y);
	return c ? c : strcmp(a->key, b->key);
}

/* Returns whether the entry only reports another failed attempt of a session in the set `down`. */
static bool is_still_down(struct table *down, json_object *entry)
{
	_cleanup_free_ char *key =
		kube_key(kube_json_str(entry, "node"), kube_json_str(entry, "peer"));

	if (kube_json_get(entry, "peer") && !json_flag(entry, "up"))
		return table_set(down, key, down);
	table_del(down, key);
	return false;
}

/* Limits each kind separately, so that the sessions of a rollout push out no move. */
static void drop_oldest(json_object *list)
{
	size_t n_moves = 0, n_changes = 0;

	for (size_t i = json_count(list); i-- > 0;) {
		size_t *n = kube_json_get(json_item(list, i), "peer") ? &n_changes : &n_moves;

		if (++*n > MOVES_MAX)
			json_object_array_del_idx(list, i, 1);
	}
}

json_object *move_history_merge(json_object *known, const struct cluster *cl)
{
	_cleanup_(table_fini) struct table entries = {0}, down = {0};
	json_object *list = json_new("[]");
	size_t n = 0;

	json_for_each (known, entry)
		add_entry(&entries, json_object_get(entry));
	for (size_t i = 0; i < cl->n_services; i++)
		json_for_each (cl->services[i].events, e)
			add_move(&entries, e, cluster_event_move(cl, e));
	json_for_each (cl->f->results[FACT_EVENTS].value, e)
		if (json_is(e, "reason", "BGPSessionUp") || json_is(e, "reason", "BGPSessionDown"))
			add_session_changes(&entries, e, cl->f->now);
	struct table_entry *sorted =
		arena_calloc(cl->arena, table_count(&entries) + 1, sizeof(*sorted));

	table_for_each (&entries, e)
		sorted[n++] = *e;
	qsort(sorted, n, sizeof(*sorted), entry_cmp);
	for (size_t i = 0; i < n; i++)
		if (is_still_down(&down, sorted[i].value))
			json_object_put(sorted[i].value);
		else
			json_append(list, "%p", sorted[i].value);
	drop_oldest(list);
	return list;
}
