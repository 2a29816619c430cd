#include "operator/cli/status/history.h"

#include <string.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"

#define GAP_MAX     (1 * USEC_PER_SEC) /* longer periods without an owner are recorded */
#define REASON_WAIT (30 * USEC_PER_SEC)

/* The layer 2 ownership of one Service. */
struct holder {
	char *nodes;  /* the last known owners, such as "n1" or "n1, n2" */
	usec_t since; /* when the Service lost its owner; 0 while it has one */
	bool told;    /* the loss has been recorded */
	bool seen;
};

struct moves {
	json_object *list;
	struct table holders; /* "namespace/name" -> struct holder */
	struct table down;    /* set of "PEER NODE" sessions */
	bool begun;
};

struct moves *moves_new(void)
{
	struct moves *m = xcalloc(1, sizeof(*m));

	m->list = json_object_new_array();
	return m;
}

static void holder_free(struct holder *h)
{
	free(h->nodes);
	free(h);
}

struct moves *moves_free(struct moves *m)
{
	if (!m)
		return NULL;
	table_for_each (&m->holders, e)
		holder_free(e->value);
	table_fini(&m->holders);
	table_fini(&m->down);
	json_object_put(m->list);
	free(m);
	return NULL;
}

json_object *moves_list(const struct moves *m)
{
	return m->list;
}

/* ---- recording ---- */

static json_object *note(struct moves *m, usec_t at, const char *why)
{
	json_object *o = json_object_new_object();
	char text[40];

	json_set_str(o, "at", clock_format_rfc3339_micro(at, text));
	json_set_str(o, "why", why);
	if (doctor_count(m->list) >= MOVES_MAX)
		json_object_array_del_idx(m->list, 0, 1);
	json_object_array_add(m->list, o);
	return o;
}

static void note_service(struct moves *m, usec_t at, const struct meta *meta, const char *from,
			 const char *to, const char *why)
{
	json_object *o = note(m, at, why);

	json_set_str(o, "namespace", meta->namespace);
	json_set_str(o, "name", meta->name);
	json_set_str(o, "from", from);
	json_set_str(o, "to", to);
}

/* Fills in the reasons for recent moves from the speakers' Events, which arrive slightly later. */
static void take_reasons(struct moves *m, const struct served *s)
{
	for (size_t i = doctor_count(m->list); i-- > 0;) {
		json_object *o = doctor_item(m->list, i);
		const struct served_service *service = served_find_service(
			s, kube_json_str(o, "namespace"), kube_json_str(o, "name"));
		struct served_move move;
		usec_t at;

		if (!clock_parse_rfc3339(kube_json_str(o, "at"), &at) ||
		    s->f->now - at > REASON_WAIT)
			return;
		if (*kube_json_str(o, "from") &&
		    served_last_move(service, kube_json_str(o, "to"), at, &move) &&
		    strcmp(move.from, kube_json_str(o, "from")) == 0)
			json_set_str(o, "why", move.why);
	}
}

/* ---- initial history from Events ---- */

static int by_time(const void *a, const void *b)
{
	json_object *x = *(json_object *const *)a, *y = *(json_object *const *)b;

	return strcmp(kube_json_str(x, "lastTimestamp"), kube_json_str(y, "lastTimestamp"));
}

static json_object *assignments(const struct served *s)
{
	json_object *events = s->f->known[FACT_REASONS].value, *list = json_object_new_array();

	json_for_each (events, e) {
		if (event_is_l2_assignment(e))
			json_object_array_add(list, json_object_get(e));
	}
	json_object_array_sort(list, by_time);
	return list;
}

static void recall(struct moves *m, const struct served *s)
{
	json_object *list = assignments(s);
	_cleanup_(table_fini) struct table last = {0};

	json_for_each (list, e) {
		const char *node = doctor_text(e, "source", "host");
		struct meta about = {.namespace = doctor_text(e, "involvedObject", "namespace"),
				     .name = doctor_text(e, "involvedObject", "name")};
		_cleanup_free_ char *key = kube_key(about.namespace, about.name);
		const char *from = table_find(&last, key);
		struct served_move move;
		bool told = served_parse_move(e, &move);
		usec_t at;

		if (!table_find(&s->by_key, key) || (!told && from && strcmp(from, node) == 0) ||
		    !clock_parse_rfc3339(kube_json_str(e, "lastTimestamp"), &at))
			continue;
		note_service(m, at, &about,
			     told   ? move.from
			     : from ? from
				    : "",
			     node, told ? move.why : "");
		table_set(&last, key, (void *)(uintptr_t)node);
	}
	json_object_put(list);
}

/* ---- Services ---- */

static char *nodes_of(const struct served_service *service)
{
	const char **names = xcalloc(service->n_by + 1, sizeof(*names));
	struct buf out = {0};
	size_t n = 0;

	for (size_t i = 0; i < service->n_by; i++)
		if (service->by[i].status->obj.kind == API_SERVICEL2STATUS)
			names[n++] = service->by[i].status->node;
	if (n > 1)
		qsort(names, n, sizeof(*names), strs_item_cmp);
	for (size_t i = 0; i < n; i++)
		if (i == 0 || strcmp(names[i], names[i - 1]) != 0)
			buf_printf(&out, "%s%s", i ? ", " : "", names[i]);
	free(names);
	return buf_steal(&out);
}

/* Records that a Service has had no owner for GAP_MAX. Shorter gaps are a normal part of a move. */
static void look_at_gap(struct moves *m, struct served *s, const struct served_service *service,
			struct holder *h)
{
	_cleanup_(buf_fini) struct buf why = {0}, fix = {0};
	usec_t now = s->f->now;

	if (!h->nodes || h->told)
		return;
	if (h->since == 0)
		h->since = now;
	if (now - h->since < GAP_MAX)
		return;
	if (service->state == SERVED_UNANNOUNCED)
		served_explain(s, service, &why, &fix);
	else if (service->state == SERVED_NO_ENDPOINT)
		buf_add_str(&why, "no pod is ready");
	h->told = true;
	note_service(m, h->since, &service->svc->obj.meta, h->nodes, "", buf_str(&why));
}

static void look_at_service(struct moves *m, struct served *s, const struct served_service *service)
{
	const struct meta *meta = &service->svc->obj.meta;
	_cleanup_free_ char *nodes = nodes_of(service);
	_cleanup_(buf_fini) struct buf why = {0};
	struct holder *h = table_find(&m->holders, service->key);

	if (!h) {
		h = xcalloc(1, sizeof(*h));
		table_set(&m->holders, service->key, h);
	}
	h->seen = true;
	if (!*nodes) {
		look_at_gap(m, s, service, h);
		return;
	}
	bool moved = !h->nodes || h->told || strcmp(h->nodes, nodes) != 0;
	const char *from = h->nodes && !h->told ? h->nodes : "";

	if (moved && *from)
		served_explain_move(s, from, &why);
	if (moved && m->begun)
		note_service(m, s->f->now, meta, from, nodes, buf_str(&why));
	free(h->nodes);
	h->nodes = nodes;
	nodes = NULL; /* now owned by `h` */
	h->told = false;
	h->since = 0;
}

static void forget_gone(struct moves *m)
{
	table_for_each (&m->holders, e) {
		struct holder *h = e->value;

		if (!h->seen) {
			table_del(&m->holders, e->key);
			holder_free(h);
			continue;
		}
		h->seen = false;
	}
}

/* ---- sessions ---- */

static void note_session(struct moves *m, usec_t at, const char *key, bool up, const char *why)
{
	json_object *o = note(m, at, why);
	const char *space = strchr(key, ' ');
	_cleanup_free_ char *peer = xstrndup(key, (size_t)(space - key));

	json_set_str(o, "peer", peer);
	json_set_str(o, "node", space + 1);
	json_set_bool(o, "up", up);
}

static void look_at_sessions(struct moves *m, const struct served *s)
{
	table_for_each (&s->down, e) {
		const struct served_session *session = e->value;

		if (!table_set(&m->down, e->key, m) && m->begun)
			note_session(m, s->f->now, e->key, false, session->error);
	}
	table_for_each (&m->down, e) {
		if (table_find(&s->down, e->key))
			continue;
		note_session(m, s->f->now, e->key, true, "");
		table_del(&m->down, e->key);
	}
}

void moves_look(struct moves *m, struct served *s)
{
	if (!m->begun)
		recall(m, s);
	for (size_t i = 0; i < s->n_services; i++)
		look_at_service(m, s, &s->services[i]);
	forget_gone(m);
	look_at_sessions(m, s);
	take_reasons(m, s);
	m->begun = true;
}
