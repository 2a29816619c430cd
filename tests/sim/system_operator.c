/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two operators that run the real leader election and reconciler against the simulated API server.
 */
#include <stdio.h>

#include "lib/kube/write/elect.h"
#include "metallb/kube_lease.h"
#include "metallb/xalloc.h"
#include "operator/ipam_controller.h"
#include "tests/sim/system.h"

#define DAY      (24 * 3600 * S) /* initial wall clock time */
#define STOP_MAX (IPAM_DRAIN_S * S)

struct operator_sim {
	struct sim *sim;
	unsigned i;
	struct kube_elect *elect;
	uint32_t request_id; /* ID of the last Lease request */
	usec_t sigterm_at;   /* When SIGTERM arrived; 0 if the operator is not terminating. */
	usec_t due;
	/* The following fields are set only while the operator is the leader. */
	struct reconcile *reconcile;
	struct cache *cache;
	struct writer_fsm *writers[RECONCILE_TARGET_COUNT];
};

struct cache *operator_cache(struct operator_sim *op)
{
	return op->cache;
}

struct writer_fsm *operator_writer(struct operator_sim *op, unsigned writer)
{
	return op->writers[writer];
}

bool operator_is_leader(const struct sim *s, unsigned i)
{
	const struct operator_sim *op = s->nodes[i].op;

	return op && op->cache && kube_elect_is_held(op->elect, s->now);
}

static bool is_cache_current(const struct sim *s, const struct cache *cache, enum api_kind kind)
{
	const struct kube_store *store = cache_store(cache, kind);
	_cleanup_free_ char *prefix = xasprintf("%s ", api_kind_info(kind)->kind);
	size_t n = 0;

	table_for_each (&s->objects, e) {
		if (strncmp(e->key, prefix, strlen(prefix)) != 0)
			continue;
		const struct api_object *cached = kube_store_find(store, e->key + strlen(prefix));

		if (!cached && !api_is_watched(cache, kind, e->value))
			continue;
		if (!cached || strcmp(cached->meta.resource_version,
				      kube_meta_str(e->value, "resourceVersion")) != 0)
			return false;
		n++;
	}
	return n == kube_store_count(store);
}

static bool has_work(const struct operator_sim *op, usec_t now)
{
	/* Later deadlines include the timers that repeat the Warnings of pending Services. */
	return writer_fsm_deadline(op->writers[RECONCILE_SERVICES]) <= now + 2 * S;
}

bool operators_are_idle(const struct sim *s)
{
	for (size_t i = 0; i < s->n_heap; i++)
		if (s->heap[i]->to >= NODES_MAX && (s->heap[i]->call || s->heap[i]->key))
			return false; /* A request or a watch event is in flight. */
	for (unsigned i = NODES_MAX; i < HOSTS; i++) {
		const struct operator_sim *op = s->nodes[i].op;

		if (operator_is_leader(s, i) && !op->sigterm_at && cache_is_synced(op->cache) &&
		    is_cache_current(s, op->cache, API_SERVICE) &&
		    is_cache_current(s, op->cache, API_IPADDRESSPOOL) && !has_work(op, s->now))
			return true;
	}
	return false;
}

/* ---- the Lease ---- */

static void lease_response_arrives(struct sim *s, struct event *e)
{
	struct operator_sim *op = s->nodes[e->to].op;

	if (e->id == op->request_id)
		kube_elect_recv(op->elect, s->now, (int)e->from, e->json);
}

/* A watch reports that the Lease was released. */
static void lease_is_free(struct sim *s, struct event *e)
{
	kube_elect_notify_released(s->nodes[e->to].op->elect, s->now, e->json);
}

static void lease_notify(struct sim *s)
{
	if (kube_json_str(kube_json_get(s->lease, "spec"), "holderIdentity")[0])
		return;
	for (unsigned i = NODES_MAX; i < HOSTS; i++) {
		const struct host *n = &s->nodes[i];
		struct event *e;

		if (!n->op || n->api_unreachable)
			continue;
		e = event_add(s, s->now + rand_between(s, MS, 100 * MS), lease_is_free);
		e->to = i;
		e->incarnation = n->incarnation;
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
	lease_notify(s);
	return 200;
}

/* Executes a Lease request on the API server, even if the sender has exited. */
static void lease_arrives(struct sim *s, struct event *e)
{
	const struct host *n = &s->nodes[e->to];
	unsigned status = e->json ? lease_write(s, e->json) : s->lease ? 200 : 404;
	struct event *response;

	if (!n->op || n->incarnation != e->from)
		return;
	response = event_add(s, s->now + rand_between(s, MS, 20 * MS), lease_response_arrives);
	response->to = e->to;
	response->incarnation = n->incarnation;
	response->id = e->id;
	response->from = status;
	response->json = status == 200 ? json_object_get(s->lease) : NULL;
}

static void lease_request(struct sim *s, const struct operator_sim *op, const char *body)
{
	const struct host *n = &s->nodes[op->i];
	struct event *e;

	if (n->api_unreachable)
		return; /* No response arrives, so the Lease request times out. */
	e = event_add(s, s->now + rand_between(s, MS, 20 * MS), lease_arrives);
	e->to = op->i;
	e->from = n->incarnation;
	e->id = op->request_id;
	e->json = body ? json_tokener_parse(body) : NULL;
}

/* ---- leadership ---- */

static void on_enqueue(void *user, enum reconcile_target what, const char *key)
{
	struct operator_sim *op = user;

	writer_fsm_enqueue(op->writers[what], key, op->sim->now);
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

static void term_begin(struct sim *s, struct operator_sim *op)
{
	struct reconcile_spec spec = {
		.ns = NS,
		.pod_name = s->nodes[op->i].name,
		.lb_class = "",
		.enqueue = on_enqueue,
		.user = op,
	};
	struct cache_subscription wants[RECONCILE_KINDS_MAX];

	sim_log(s, "%s started leading", s->nodes[op->i].name);
	s->nodes[op->i].term++;
	op->reconcile = reconcile_new(&spec);
	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++) {
		struct writer_spec writer_options =
			reconcile_writer_spec(op->reconcile, (enum reconcile_target)i);

		writer_options.may_write = may_write;
		writer_options.may_write_user = op;
		op->writers[i] = writer_fsm_new(&writer_options, &s->random);
	}
	op->cache =
		cache_new(&(struct cache_spec){wants, reconcile_watched_kinds(op->reconcile, wants),
					       false, on_change, on_synced, op});
	reconcile_set_cache(op->reconcile, op->cache);
	memset(s->nodes[op->i].last_event_at, 0, sizeof(s->nodes[op->i].last_event_at));
	if (!s->nodes[op->i].api_unreachable)
		api_list(s, op->i);
}

static void term_end(struct sim *s, struct operator_sim *op)
{
	if (!op->cache)
		return;
	sim_log(s, "%s stopped leading", s->nodes[op->i].name);
	s->nodes[op->i].term++;
	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++)
		op->writers[i] = writer_fsm_free(op->writers[i]);
	op->reconcile = reconcile_free(op->reconcile);
	op->cache = cache_free(op->cache);
}

static void outbox_drain(struct sim *s, struct operator_sim *op)
{
	struct outbox outbox = reconcile_take_outbox(op->reconcile);

	for (size_t k = 0; k < outbox.n; k++) {
		const struct outbox_item *item = &outbox.items[k];

		if (item->type == OUTBOX_EVENT)
			sim_log(s, "%s: Event %s on %s: %s", s->nodes[op->i].name, item->reason,
				item->object, item->text);
	}
	outbox_fini(&outbox);
}

/* ---- the operator process ---- */

static void requests_send(struct sim *s, struct operator_sim *op)
{
	struct write_request step;
	const char *key;

	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++) {
		while (writer_fsm_next(op->writers[i], s->now, &key, &step)) {
			api_call(s, op->i, i, key, &step);
			write_request_fini(&step);
		}
	}
}

static void drain_election(struct sim *s, struct operator_sim *op)
{
	enum kube_elect_action order;
	const char *body = NULL;

	while ((order = kube_elect_output(op->elect, s->now, DAY + s->now, &body)) !=
	       KUBE_ELECT_NONE) {
		op->request_id++;
		if (order != KUBE_ELECT_STOP)
			lease_request(s, op, order == KUBE_ELECT_GET ? NULL : body);
	}
	if (kube_elect_is_leader(op->elect) && !op->cache && !op->sigterm_at)
		term_begin(s, op);
	else if (!kube_elect_is_leader(op->elect))
		term_end(s, op);
}

/* Advances the shutdown. The Lease is released only after all allocations are written. */
static void shutdown_step(struct sim *s, struct operator_sim *op)
{
	usec_t since = s->now - op->sigterm_at;

	if (op->cache && since < STOP_MAX &&
	    writer_fsm_is_flushing(op->writers[RECONCILE_SERVICES], s->now))
		return;
	if (since < STOP_MAX)
		kube_elect_release(op->elect, s->now);
	drain_election(s, op);
	if (kube_elect_is_released(op->elect) || since >= STOP_MAX)
		operator_crash(s, op->i);
}

static usec_t deadline(const struct operator_sim *op)
{
	usec_t first = kube_elect_deadline(op->elect);

	for (unsigned i = 0; op->cache && i < RECONCILE_TARGET_COUNT; i++)
		if (writer_fsm_deadline(op->writers[i]) < first)
			first = writer_fsm_deadline(op->writers[i]);
	if (op->sigterm_at && op->sim->now + 10 * MS < first)
		first = op->sim->now + 10 * MS;
	return first;
}

void operator_wake(struct sim *s, unsigned i)
{
	struct operator_sim *op = s->nodes[i].op;

	if (!op || s->nodes[i].stalled_until > s->now)
		return;
	if (kube_elect_deadline(op->elect) <= s->now)
		kube_elect_tick(op->elect, s->now);
	drain_election(s, op);
	if (op->cache) {
		requests_send(s, op);
		outbox_drain(s, op);
	}
	op->due = deadline(op);
	if (op->sigterm_at)
		shutdown_step(s, op);
}

void operators_tick(struct sim *s)
{
	for (unsigned i = NODES_MAX; i < HOSTS; i++) {
		const struct host *n = &s->nodes[i];

		if (n->op && n->op->due <= s->now)
			operator_wake(s, i);
		else if (!n->op && n->incarnation > 0 && n->start_at <= s->now)
			operator_start(s, i);
	}
}

usec_t operators_deadline(const struct sim *s)
{
	usec_t first = USEC_NEVER;

	for (unsigned i = NODES_MAX; i < HOSTS; i++) {
		const struct host *n = &s->nodes[i];
		usec_t due = n->op ? n->op->due : n->incarnation > 0 ? n->start_at : USEC_NEVER;

		if (n->op && due < n->stalled_until)
			due = n->stalled_until;
		if (due < first)
			first = due;
	}
	return first > s->now ? first : s->now;
}

/* ---- lifecycle ---- */

void operator_start(struct sim *s, unsigned i)
{
	struct operator_sim *op = xcalloc(1, sizeof(*op));
	struct host *n = &s->nodes[i];
	char identity[32], former[sizeof(n->name) + 1];
	struct kube_elect_spec spec = {
		.ns = NS,
		.name = "metallb-controller",
		.identity = identity,
		.predecessor_prefix = former,
		.duration = KUBE_LEASE_DURATION,
		.renew = KUBE_LEASE_RENEW,
		.retry = KUBE_LEASE_RETRY,
	};
	struct err err = {0};

	n->incarnation++;
	snprintf(n->name, sizeof(n->name), "operator%u", i - NODES_MAX);
	snprintf(former, sizeof(former), "%s_", n->name);
	snprintf(identity, sizeof(identity), "%s%u", former, n->incarnation);
	sim_log(s, "%s starts", n->name);
	n->op = op;
	n->stalled_until = 0;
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
	sim_log(s, "%s exits", s->nodes[i].name);
	s->nodes[i].op = NULL;
	s->nodes[i].start_at = s->now + rand_between(s, 300 * MS, 5 * S);
	term_end(s, op);
	kube_elect_free(op->elect);
	free(op);
}

void operator_terminate(struct sim *s, unsigned i)
{
	struct operator_sim *op = s->nodes[i].op;

	if (!op || op->sigterm_at || s->nodes[i].stalled_until > s->now)
		return;
	sim_log(s, "%s: SIGTERM", s->nodes[i].name);
	op->sigterm_at = s->now;
	if (op->cache) {
		reconcile_drain(op->reconcile);
		writer_fsm_flush(op->writers[RECONCILE_SERVICES]);
	}
	operator_wake(s, i);
}
