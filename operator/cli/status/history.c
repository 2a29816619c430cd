/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/status/history.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/words.h"

/* A VIP that has no owner for this long gets a history entry. */
#define GAP_MAX     (1 * USEC_PER_SEC)
#define REASON_WAIT (30 * USEC_PER_SEC)

/* The layer 2 ownership of one Service. */
struct ownership {
	char *nodes;        /* the last known owners, such as "n1" or "n1, n2" */
	usec_t since;       /* when the Service lost its owner; 0 while it has one */
	usec_t event_at;    /* newest_assignment() in the last snapshot */
	bool loss_recorded; /* the history already has an entry for the loss of the owner */
	bool is_explained;  /* in this update, Events have supplied the Service's moves */
};

struct move_history {
	json_object *list;
	struct table owners; /* "namespace/name" -> struct ownership */
	struct table down;   /* set of "PEER NODE" sessions */
	usec_t updated_at;   /* the time of the last snapshot; 0 before the first */
	uint64_t unread;     /* the facts that the last snapshot lacked */
	bool has_events;     /* the Events have been loaded once */
	bool initialized;    /* the running update has a comparable previous snapshot */
	bool is_late;        /* the changes being recorded were noticed after a pause */
};

struct move_history *move_history_new(void)
{
	struct move_history *m = xcalloc(1, sizeof(*m));

	m->list = json_new("[]");
	return m;
}

struct move_history *move_history_free(struct move_history *m)
{
	if (!m)
		return NULL;
	table_for_each (&m->owners, e)
		free(((struct ownership *)e->value)->nodes);
	table_fini(&m->owners);
	table_fini(&m->down);
	json_object_put(m->list);
	free(m);
	return NULL;
}

json_object *move_history_list(const struct move_history *m)
{
	return m->list;
}

/* ---- recording ---- */

static json_object *add_entry(struct move_history *m, usec_t at, const char *why)
{
	char text[40];

	if (json_count(m->list) >= MOVES_MAX)
		json_object_array_del_idx(m->list, 0, 1);
	return json_append(m->list, "{'at':%s, 'why':%s, 'atOrEarlier'?:%p}",
			   clock_format_rfc3339_micro(at, text), why,
			   m->is_late ? json_boolean(true) : NULL);
}

static void record_move(struct move_history *m, usec_t at, const struct meta *meta,
			const char *from, const char *to, const char *why)
{
	json_object *o = add_entry(m, at, why);

	json_set(o, "{'namespace':%s, 'name':%s, 'from':%s, 'to':%s}", meta->namespace, meta->name,
		 from, to);
}

/* Fills in the reasons for recent moves from the speakers' Events, which arrive slightly later. */
static void fill_reasons(struct move_history *m, const struct cluster *cl)
{
	for (size_t i = json_count(m->list); i-- > 0;) {
		json_object *o = json_item(m->list, i);
		const struct cluster_service *service = cluster_find_service(
			cl, kube_json_str(o, "namespace"), kube_json_str(o, "name"));
		struct owner_change move;
		usec_t at;

		if (!clock_parse_rfc3339(kube_json_str(o, "at"), &at) ||
		    cl->f->now - at > REASON_WAIT)
			return;
		if (*kube_json_str(o, "from") &&
		    cluster_last_move(service, kube_json_str(o, "to"), at, &move) &&
		    strcmp(move.from, kube_json_str(o, "from")) == 0)
			json_set(o, "{'why':%s}", move.why);
	}
}

/* ---- unobserved moves, from Events ---- */

static int by_time(const void *a, const void *b)
{
	json_object *x = *(json_object *const *)a, *y = *(json_object *const *)b;

	return strcmp(kube_json_str(x, "lastTimestamp"), kube_json_str(y, "lastTimestamp"));
}

static json_object *assignments(const struct cluster *cl)
{
	json_object *list = json_new("[]");

	for (size_t i = 0; i < cl->n_services; i++)
		json_for_each (cl->services[i].events, e)
			if (event_is_l2_assignment(e))
				json_append(list, "%p", json_object_get(e));
	json_object_array_sort(list, by_time);
	return list;
}

/* Returns whether the history lacks the Event at `at`, which assigns the VIP to `node`. */
static bool is_unseen(const struct move_history *m, const struct ownership *own, const char *node,
		      usec_t at)
{
	if (!m->has_events || own->is_explained)
		return true;
	/* The Event of the last observed move may have arrived after the last snapshot. */
	return at > own->event_at &&
	       (!own->nodes || own->loss_recorded || strcmp(own->nodes, node) != 0);
}

/* Returns the time of the Service's newest assignment Event, or 0. */
static usec_t newest_assignment(const struct cluster_service *service)
{
	usec_t at, newest = 0;

	json_for_each (service->events, e)
		if (event_is_l2_assignment(e) &&
		    clock_parse_rfc3339(kube_json_str(e, "lastTimestamp"), &at))
			newest = MAX(newest, at);
	return newest;
}

static void load_from_events(struct move_history *m, const struct cluster *cl)
{
	_cleanup_(json_putp) json_object *list = assignments(cl);
	_cleanup_(table_fini) struct table last = {0};

	json_for_each (list, e) {
		const char *node = json_str_at(e, "source", "host");
		struct meta involved = {.namespace = json_str_at(e, "involvedObject", "namespace"),
					.name = json_str_at(e, "involvedObject", "name")};
		_cleanup_free_ char *key = kube_key(involved.namespace, involved.name);
		struct ownership *own = table_ensure(&m->owners, key, sizeof(*own));
		const char *from = table_set(&last, key, (void *)(uintptr_t)node);
		struct owner_change move;
		bool has_reason = event_get_move(e, &move);
		usec_t at;

		if ((!has_reason && from && strcmp(from, node) == 0) ||
		    !clock_parse_rfc3339(kube_json_str(e, "lastTimestamp"), &at) ||
		    !is_unseen(m, own, node, at))
			continue;
		if (has_reason)
			record_move(m, at, &involved, move.from, node, move.why);
		else
			record_move(m, at, &involved, from ? from : "", node, "");
		own->is_explained = true;
	}
}

/* ---- Services ---- */

static char *nodes_of(const struct cluster_service *service, struct arena *a)
{
	const char **names = arena_calloc(a, service->n_announcements + 1, sizeof(*names));
	size_t n = 0;

	for (size_t i = 0; i < service->n_announcements; i++)
		if (service->announcements[i].status->obj.kind == API_SERVICEL2STATUS)
			names[n++] = service->announcements[i].status->node;
	struct strs sorted = strs_sorted(a, &(struct strs){names, n});

	return words_join(sorted.items, sorted.n);
}

/* Records that a Service has had no owner for GAP_MAX. Shorter gaps are a normal part of a move. */
static void update_gap(struct move_history *m, struct cluster *cl,
		       const struct cluster_service *service, struct ownership *own)
{
	_cleanup_(buf_fini) struct buf why = {0};
	_cleanup_(fix_fini) struct fix fix = {0};
	usec_t now = cl->f->now;

	if (!own->nodes || own->loss_recorded)
		return;
	if (own->since == 0)
		own->since = now;
	if (now - own->since < GAP_MAX)
		return;
	if (service->state == SERVICE_STATE_UNANNOUNCED)
		cluster_explain_unannounced(cl, service, &why, &fix);
	else if (service->state == SERVICE_STATE_NO_ENDPOINT)
		buf_add_str(&why, "no pod is ready");
	own->loss_recorded = true;
	record_move(m, own->since, &service->svc->obj.meta, own->nodes, "", buf_str(&why));
}

static void update_service(struct move_history *m, struct cluster *cl,
			   const struct cluster_service *service)
{
	const struct meta *meta = &service->svc->obj.meta;
	_cleanup_free_ char *nodes = nodes_of(service, cl->arena);
	_cleanup_(buf_fini) struct buf why = {0};
	struct ownership *own = table_ensure(&m->owners, service->key, sizeof(*own));
	bool records = m->initialized && !own->is_explained;

	own->is_explained = false;
	own->event_at = newest_assignment(service);
	if (!*nodes) {
		own->loss_recorded |= !m->initialized;
		update_gap(m, cl, service, own);
		return;
	}
	bool moved = !own->nodes || own->loss_recorded || strcmp(own->nodes, nodes) != 0;
	const char *from = own->nodes && !own->loss_recorded ? own->nodes : "";

	if (moved && *from)
		cluster_explain_move(cl, from, &why);
	if (moved && records)
		record_move(m, cl->f->now, meta, from, nodes, buf_str(&why));
	free(own->nodes);
	own->nodes = nodes;
	nodes = NULL; /* now owned by `own` */
	own->loss_recorded = false;
	own->since = 0;
}

static void prune_deleted(struct move_history *m, const struct cluster *cl)
{
	table_for_each (&m->owners, e) {
		if (table_find(&cl->by_key, e->key))
			continue;
		free(((struct ownership *)e->value)->nodes);
		table_del(&m->owners, e->key);
	}
}

/* ---- sessions ---- */

static void update_sessions(struct move_history *m, const struct cluster *cl)
{
	struct table down = {0};

	for (size_t i = 0; i < cl->n_sessions; i++) {
		const struct cluster_session *s = cl->sessions[i];
		/* The history outlives the model, so it needs a key of its own. */
		_cleanup_free_ char *key = kube_key(s->node, s->peer);
		bool is_up = s->state == SESSION_UP, is_down = s->state == SESSION_DOWN;

		if (is_down)
			table_set(&down, key, m);
		if (table_find(&m->down, key) ? is_up : is_down && m->initialized)
			json_set(add_entry(m, cl->f->now, is_up ? "" : s->error),
				 "{'peer':%s, 'node':%s, 'up':%p}", s->peer, s->node,
				 json_boolean(is_up));
	}
	table_fini(&m->down);
	m->down = down;
}

void move_history_update(struct move_history *m, struct cluster *cl)
{
	uint64_t unread = facts_unread(cl->f) & ~FACT_BIT(FACT_LEASE);
	bool has_events = !(unread & (FACT_BIT(FACT_SERVICES) | FACT_BIT(FACT_SERVICE_EVENTS)));
	bool is_late = cl->f->now - m->updated_at > MOVE_SLACK;

	/* A list that has become readable changes the snapshot, although nothing has moved. */
	m->initialized = m->updated_at && unread == m->unread;
	if (has_events && !m->has_events) /* The Events repeat any observed moves. */
		json_object_array_del_idx(m->list, 0, json_count(m->list));
	if (has_events && (!m->initialized || is_late))
		load_from_events(m, cl);
	m->is_late = is_late;
	for (size_t i = 0; i < cl->n_services; i++)
		update_service(m, cl, &cl->services[i]);
	prune_deleted(m, cl);
	update_sessions(m, cl);
	fill_reasons(m, cl);
	m->updated_at = cl->f->now;
	m->unread = unread;
	m->is_late = false;
	m->has_events |= has_events;
}
