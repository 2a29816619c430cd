/*
 * Two operators that run the real leader election and reconciler against the simulated API server.
 */
#include <stdio.h>

#include "lib/kube/elect.h"
#include "metallb/kube_lease.h"
#include "metallb/xalloc.h"
#include "operator/services/reconcile.h"
#include "tests/sim/system.h"

#define DAY       (24 * 3600 * S) /* initial wall clock time */
#define FLUSH_MAX (250 * MS)      /* as in operator/lead.c */
#define STOP_MAX  (4 * S)         /* as in operator/main.c */

struct operator_sim {
	struct sim *sim;
	unsigned i;
	struct kube_elect *elect;
	uint32_t asked;  /* of the last Lease request */
	usec_t leave_at; /* 0: not terminating */
	usec_t due;
	/* leader only */
	struct reconcile *reconcile;
	struct world *world;
	struct keep *keeps[RECONCILE_KEPT_COUNT];
};

struct world *operator_world(struct operator_sim *op)
{
	return op->world;
}

struct keep *operator_keeper(struct operator_sim *op, unsigned keeper)
{
	return op->keeps[keeper];
}

bool operator_leads(const struct sim *s, unsigned i)
{
	const struct operator_sim *op = s->nodes[i].op;

	return op && op->world && kube_elect_is_held(op->elect, s->now);
}

/* ---- the Lease ---- */

static void lease_answered(struct sim *s, struct event *e)
{
	struct operator_sim *op = s->nodes[e->to].op;

	if (e->id == op->asked)
		kube_elect_recv(op->elect, s->now, (int)e->from, e->json);
}

/* A watch reports that the Lease was released. */
static void lease_is_free(struct sim *s, struct event *e)
{
	kube_elect_hint_free(s->nodes[e->to].op->elect, s->now, e->json);
}

static void lease_tell(struct sim *s)
{
	if (kube_json_str(kube_json_get(s->lease, "spec"), "holderIdentity")[0])
		return;
	for (unsigned i = NODES_MAX; i < STATIONS; i++) {
		const struct station *n = &s->nodes[i];
		struct event *e;

		if (!n->op || n->cut)
			continue;
		e = event_add(s, s->now + between(s, MS, 100 * MS), lease_is_free);
		e->to = i;
		e->life = n->life;
		e->json = json_object_get(s->lease);
	}
}

static unsigned lease_write(struct sim *s, struct json_object *wanted)
{
	const char *from = kube_meta_str(wanted, "resourceVersion");
	char version[16];

	if (s->lease ? strcmp(from, kube_meta_str(s->lease, "resourceVersion")) != 0 : *from)
		return 409;
	snprintf(version, sizeof(version), "%u", ++s->version);
	json_object_object_add(kube_json_get(wanted, "metadata"), "resourceVersion",
			       json_object_new_string(version));
	json_object_put(s->lease);
	s->lease = json_object_get(wanted);
	lease_tell(s);
	return 200;
}

/* The request takes effect even if its sender has exited. */
static void lease_arrives(struct sim *s, struct event *e)
{
	const struct station *n = &s->nodes[e->to];
	unsigned status = e->json ? lease_write(s, e->json) : s->lease ? 200 : 404;
	struct event *back;

	if (!n->op || n->life != e->from)
		return;
	back = event_add(s, s->now + between(s, MS, 20 * MS), lease_answered);
	back->to = e->to;
	back->life = n->life;
	back->id = e->id;
	back->from = status;
	back->json = status == 200 ? json_object_get(s->lease) : NULL;
}

static void lease_ask(struct sim *s, const struct operator_sim *op, const char *body)
{
	const struct station *n = &s->nodes[op->i];
	struct event *e;

	if (n->cut)
		return; /* The elector times out. */
	e = event_add(s, s->now + between(s, MS, 20 * MS), lease_arrives);
	e->to = op->i;
	e->from = n->life;
	e->id = op->asked;
	e->json = body ? json_tokener_parse(body) : NULL;
}

/* ---- leadership ---- */

static void on_touch(void *user, enum reconcile_kept what, const char *key)
{
	struct operator_sim *op = user;

	keep_touch(op->keeps[what], key, op->sim->now);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct operator_sim *op = user;

	reconcile_changed(op->reconcile, kind, key, before, after, op->sim->now,
			  DAY + op->sim->now);
}

static void on_synced(void *user)
{
	struct operator_sim *op = user;

	reconcile_synced(op->reconcile, op->sim->now, DAY + op->sim->now);
}

static bool may_write(void *user)
{
	const struct operator_sim *op = user;

	return kube_elect_is_held(op->elect, op->sim->now);
}

/* Loads the ConfigMap with the IPs of deleted Services. */
static void memory_read(struct sim *s, struct operator_sim *op)
{
	struct json_object *map = api_get(s, API_CONFIGMAP, NS "/" RECONCILE_MEMORY_NAME);
	struct kube_result answer = {
		.ok = map != NULL, .status = map ? 200 : 404, .message = "", .body = map};

	reconcile_remembered(op->reconcile, &answer, s->now, DAY + s->now);
}

static void term_begin(struct sim *s, struct operator_sim *op)
{
	struct reconcile_spec spec = {
		.ns = NS,
		.pod_name = s->nodes[op->i].name,
		.services = {.remember = true, .explain = true, .lb_class = ""},
		.touch = on_touch,
		.user = op,
	};
	struct world_want wants[RECONCILE_WANTS_MAX];

	say(s, "%s started leading", s->nodes[op->i].name);
	s->nodes[op->i].term++;
	op->reconcile = reconcile_new(&spec);
	for (unsigned i = 0; i < RECONCILE_KEPT_COUNT; i++) {
		struct keep_spec keep = reconcile_keep_spec(op->reconcile, (enum reconcile_kept)i);

		keep.may_write = may_write;
		keep.may_write_user = op;
		op->keeps[i] = keep_new(&keep, &s->random);
	}
	op->world = world_new(&(struct world_spec){wants, reconcile_wants(op->reconcile, wants),
						   false, on_change, on_synced, op});
	reconcile_set_world(op->reconcile, op->world);
	memory_read(s, op);
	memset(s->nodes[op->i].listed, 0, sizeof(s->nodes[op->i].listed));
	if (!s->nodes[op->i].cut)
		api_list(s, op->i);
}

static void term_end(struct sim *s, struct operator_sim *op)
{
	if (!op->world)
		return;
	say(s, "%s stopped leading", s->nodes[op->i].name);
	s->nodes[op->i].term++;
	for (unsigned i = 0; i < RECONCILE_KEPT_COUNT; i++)
		op->keeps[i] = keep_free(op->keeps[i]);
	op->reconcile = reconcile_free(op->reconcile);
	op->world = world_free(op->world);
}

static void news_say(struct sim *s, struct operator_sim *op)
{
	struct news news = reconcile_take_news(op->reconcile);

	for (size_t k = 0; k < news.n; k++) {
		const struct news_item *item = &news.items[k];

		if (item->type == NEWS_EVENT)
			say(s, "%s: Event %s on %s: %s", s->nodes[op->i].name, item->reason,
			    item->object, item->text);
	}
	news_fini(&news);
}

/* ---- a process ---- */

static void requests_send(struct sim *s, struct operator_sim *op)
{
	struct keep_step step;
	const char *key;

	for (unsigned i = 0; i < RECONCILE_KEPT_COUNT; i++) {
		while (keep_next(op->keeps[i], s->now, &key, &step)) {
			api_call(s, op->i, i, key, &step);
			keep_step_fini(&step);
		}
	}
}

static void elect_empty(struct sim *s, struct operator_sim *op)
{
	enum kube_elect_order order;
	const char *body = NULL;

	while ((order = kube_elect_output(op->elect, s->now, DAY + s->now, &body)) !=
	       KUBE_ELECT_NOTHING) {
		op->asked++;
		if (order != KUBE_ELECT_STOP)
			lease_ask(s, op, order == KUBE_ELECT_GET ? NULL : body);
	}
	if (kube_elect_is_leader(op->elect) && !op->world && !op->leave_at)
		term_begin(s, op);
	else if (!kube_elect_is_leader(op->elect))
		term_end(s, op);
}

/* Releases the Lease only after all allocations are written. The history is best effort. */
static void leave(struct sim *s, struct operator_sim *op)
{
	usec_t since = s->now - op->leave_at;

	if (op->world && since < STOP_MAX &&
	    (keep_is_flushing(op->keeps[RECONCILE_SERVICES], s->now) ||
	     (since < FLUSH_MAX && keep_is_flushing(op->keeps[RECONCILE_MEMORY], s->now))))
		return;
	if (since < STOP_MAX)
		kube_elect_release(op->elect, s->now);
	elect_empty(s, op);
	if (kube_elect_is_released(op->elect) || since >= STOP_MAX)
		operator_crash(s, op->i);
}

static usec_t deadline(const struct operator_sim *op)
{
	usec_t first = kube_elect_deadline(op->elect);

	for (unsigned i = 0; op->world && i < RECONCILE_KEPT_COUNT; i++)
		if (keep_deadline(op->keeps[i]) < first)
			first = keep_deadline(op->keeps[i]);
	if (op->leave_at && op->sim->now + 10 * MS < first)
		first = op->sim->now + 10 * MS;
	return first;
}

void operator_wake(struct sim *s, unsigned i)
{
	struct operator_sim *op = s->nodes[i].op;

	if (!op || s->nodes[i].runs_again > s->now)
		return;
	if (kube_elect_deadline(op->elect) <= s->now)
		kube_elect_tick(op->elect, s->now);
	elect_empty(s, op);
	if (op->world) {
		requests_send(s, op);
		news_say(s, op);
	}
	op->due = deadline(op);
	if (op->leave_at)
		leave(s, op);
}

void operators_tick(struct sim *s)
{
	for (unsigned i = NODES_MAX; i < STATIONS; i++) {
		const struct station *n = &s->nodes[i];

		if (n->op && n->op->due <= s->now)
			operator_wake(s, i);
		else if (!n->op && n->life > 0 && n->start_at <= s->now)
			operator_start(s, i);
	}
}

usec_t operators_deadline(const struct sim *s)
{
	usec_t first = USEC_NEVER;

	for (unsigned i = NODES_MAX; i < STATIONS; i++) {
		const struct station *n = &s->nodes[i];
		usec_t due = n->op ? n->op->due : n->life > 0 ? n->start_at : USEC_NEVER;

		if (n->op && due < n->runs_again)
			due = n->runs_again;
		if (due < first)
			first = due;
	}
	return first > s->now ? first : s->now;
}

/* ---- lifecycle ---- */

void operator_start(struct sim *s, unsigned i)
{
	struct operator_sim *op = xcalloc(1, sizeof(*op));
	struct station *n = &s->nodes[i];
	char identity[32], former[sizeof(n->name) + 1];
	struct kube_elect_spec spec = {
		.ns = NS,
		.name = "metallb-controller",
		.identity = identity,
		.former = former,
		.duration = KUBE_LEASE_DURATION,
		.renew = KUBE_LEASE_RENEW,
		.retry = KUBE_LEASE_RETRY,
	};
	struct err err = {0};

	n->life++;
	snprintf(n->name, sizeof(n->name), "operator%u", i - NODES_MAX);
	snprintf(former, sizeof(former), "%s_", n->name);
	snprintf(identity, sizeof(identity), "%s%u", former, n->life);
	say(s, "%s starts", n->name);
	n->op = op;
	n->runs_again = 0;
	op->sim = s;
	op->i = i;
	op->elect = kube_elect_new(&spec, &s->random, &err);
	if (!op->elect)
		fail(s, "%s", err.msg);
	operator_wake(s, i);
}

void operator_crash(struct sim *s, unsigned i)
{
	struct operator_sim *op = s->nodes[i].op;

	if (!op)
		return;
	say(s, "%s exits", s->nodes[i].name);
	s->nodes[i].op = NULL;
	s->nodes[i].start_at = s->now + between(s, 300 * MS, 5 * S);
	term_end(s, op);
	kube_elect_free(op->elect);
	free(op);
}

void operator_leave(struct sim *s, unsigned i)
{
	struct operator_sim *op = s->nodes[i].op;

	if (!op || op->leave_at || s->nodes[i].runs_again > s->now)
		return;
	say(s, "%s: SIGTERM", s->nodes[i].name);
	op->leave_at = s->now;
	if (op->world) {
		reconcile_leave(op->reconcile);
		keep_flush(op->keeps[RECONCILE_SERVICES]);
		keep_flush(op->keeps[RECONCILE_MEMORY]);
	}
	operator_wake(s, i);
}
