/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the decisions of decide.c to the API server. A node's pods and Lease are watched only
 * from the time at which it is reported down.
 */
#include "operator/readiness/controller.h"

#include "metallb/cache_watch.h"
#include "metallb/down_report.h"
#include "metallb/http.h"
#include "metallb/kube_event.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/writer.h"
#include "metallb/xalloc.h"
#include "operator/readiness/decide.h"

struct readiness_controller {
	struct kube_client *client;
	char *speaker_selector;
	struct cache *cache;
	struct cache_watch *watch;
	struct kube_informer *policy; /* the binding of DOWN_REPORT_POLICY */
	struct readiness state;
	struct table selected; /* the pods to mark; outdated while `update` is pending */
	ev_timer update;
	struct writer *writer;
	struct kube_recorder *recorder;
};

struct node_watch {
	struct readiness_controller *controller;
	struct down_node *node;
	char *pod_selector;
	struct kube_informer *pods, *lease;
};

static void schedule(void *user)
{
	struct readiness_controller *c = user;

	loop_timer_at(kube_client_loop(c->client), &c->update, 0);
}

/* ---- the pods and Lease of one node ---- */

static void *decode_pod(struct json_object *json, struct err *err)
{
	return api_decode(API_POD, json, err);
}

static void on_pod(void *user, const char *key, void *before, void *after)
{
	const struct node_watch *w = user;

	(void)key;
	down_node_pod_changed(w->node, before, after);
}

static void on_lease(void *user, const char *key, void *before, void *after)
{
	const struct node_watch *w = user;

	(void)key;
	(void)before;
	down_node_lease_changed(w->node, after);
}

static void on_node_event(void *user)
{
	const struct node_watch *w = user;

	schedule(w->controller);
}

static void node_watch_start(struct readiness_controller *c, const char *name,
			     struct down_node *node)
{
	struct node_watch *w = xcalloc(1, sizeof(*w));

	*w = (struct node_watch){c, node, xasprintf("spec.nodeName=%s", name)};
	struct kube_informer_spec pods = {
		.sources = {{&kube_pods, decode_pod}},
		.n_sources = 1,
		.field_selector = w->pod_selector,
		.free_value = kube_free_object,
		.on_change = on_pod,
		.on_any = on_node_event,
		.user = w,
	};
	struct kube_informer_spec lease = {
		.sources = {{&kube_leases, kube_decode_json}},
		.n_sources = 1,
		.ns = "kube-node-lease",
		.name = name,
		.free_value = kube_free_json,
		.on_change = on_lease,
		.on_any = on_node_event,
		.user = w,
	};

	w->pods = kube_informer_new(c->client, &pods);
	w->lease = kube_informer_new(c->client, &lease);
	node->pods = kube_informer_store(w->pods);
	node->user = w;
}

static void node_watch_free(struct node_watch *w)
{
	kube_informer_free(w->pods);
	kube_informer_free(w->lease);
	free(w->pod_selector);
	free(w);
}

/* ---- deciding ---- */

/* Starts and stops the node watches. */
static void nodes_update(struct readiness_controller *c)
{
	c->state.has_policy = kube_store_count(kube_informer_store(c->policy)) > 0;
	readiness_count_reports(&c->state);
	table_for_each (&c->state.nodes, e) {
		struct down_node *node = e->value;
		struct node_watch *w = node->user;

		if (!w) {
			log_warn("a majority of the speakers report a node as down", "node", e->key,
				 NULL);
			if (kube_informer_is_synced(c->policy) && !c->state.has_policy)
				log_error("not marking pods: admission policy binding not found",
					  "name", DOWN_REPORT_POLICY, NULL);
			node_watch_start(c, e->key, node);
		} else if (down_node_has_recovered(node)) {
			log_info("node is no longer reported as down", "node", e->key, NULL);
			node_watch_free(w);
			table_del(&c->state.nodes, e->key);
		} else {
			node->outdated =
				kube_informer_error(w->pods) || kube_informer_error(w->lease);
		}
	}
}

static void on_update(struct ev_loop *loop, ev_timer *timer, int events)
{
	struct readiness_controller *c = timer->data;

	(void)loop;
	(void)events;
	table_fini(&c->selected);
	nodes_update(c);
	readiness_select_pods(&c->state, &c->selected);
	table_for_each (&c->selected, e)
		writer_enqueue(c->writer, e->key);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct readiness_controller *c = user;

	(void)key;
	(void)before;
	(void)after;
	if (kind == API_CONFIGURATIONSTATE || kind == API_POD || table_count(&c->state.nodes) > 0)
		schedule(c);
}

/* ---- writing ---- */

/* Returns the pod if it is to be marked. A pending update enqueues the pod again if necessary. */
static const struct pod *find_selected(const struct readiness_controller *c, const char *key)
{
	if (ev_is_active(&c->update) || ev_is_pending(&c->update))
		return NULL;
	return table_find(&c->selected, key);
}

static void next(void *user, const char *key, usec_t now, struct write_request *request)
{
	const struct readiness_controller *c = user;
	const struct pod *pod = find_selected(c, key);

	if (pod)
		readiness_request(pod, cache_watch_has_error(c->watch), now, clock_wall(), request);
}

static const char *version(void *user, const char *key)
{
	const struct pod *pod = find_selected(user, key);

	return pod ? pod->obj.meta.resource_version : "";
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	const struct readiness_controller *c = user;

	(void)verb;
	if (!result->ok)
		return;
	const char *node = json_str_at(result->body, "spec", "nodeName");
	_cleanup_free_ char *message = xasprintf(
		"marked the pod as not ready: a majority of the speakers cannot reach node %s",
		node);
	struct kube_event_object pod = {&kube_pods, kube_meta_str(result->body, "namespace"),
					kube_meta_str(result->body, "name"),
					kube_meta_str(result->body, "uid"), NULL};

	log_info("marked pod as not ready", "pod", key, "node", node, NULL);
	kube_recorder_event(c->recorder, &pod, "Warning", POD_REASON_NODE_DOWN, message);
}

/* ---- lifecycle ---- */

static void *decode_report(struct json_object *json, struct err *err)
{
	struct json_object *annotations = json_at(json, "metadata", "annotations");

	err->msg[0] = '\0';
	if (!kube_json_get(annotations, DOWN_REPORT_ANNOTATION))
		return NULL;
	return api_decode_stored(API_CONFIGURATIONSTATE, json, err);
}

static void watches_start(struct readiness_controller *c, const char *ns)
{
	const struct cache_subscription watches[] = {
		{API_CONFIGURATIONSTATE, ns, .decode = decode_report},
		{API_POD, ns, .field_selector = c->speaker_selector},
		{API_ENDPOINTSLICE},
		{API_SERVICE, .decode = readiness_decode_service},
	};
	struct kube_informer_spec policy = {
		.sources = {{&kube_admission_policy_bindings, kube_decode_json}},
		.n_sources = 1,
		.name = DOWN_REPORT_POLICY,
		.free_value = kube_free_json,
		.on_any = schedule,
		.user = c,
	};

	c->cache = cache_new(&(struct cache_spec){.subscriptions = watches,
						  .n_subscriptions = ARRAY_SIZE(watches),
						  .on_change = on_change,
						  .on_synced = schedule,
						  .user = c});
	c->state.cache = c->cache;
	c->watch = cache_watch_new(c->client, c->cache);
	c->policy = kube_informer_new(c->client, &policy);
}

struct readiness_controller *readiness_controller_new(struct kube_client *client, const char *ns,
						      const char *speaker_account)
{
	struct readiness_controller *c = xcalloc(1, sizeof(*c));
	struct writer_spec writer = {
		.failure_message = "failed to mark pod as not ready",
		.next = next,
		.done = done,
		.version = version,
		.user = c,
		/* kube-proxy applies the changes of one second together, so do not trickle them. */
		.in_flight_max = HTTP_IN_FLIGHT_MAX,
	};

	c->client = client;
	c->speaker_selector = xasprintf("spec.serviceAccountName=%s", speaker_account);
	ev_init(&c->update, on_update);
	c->update.data = c;
	c->writer = writer_new(client, &writer);
	c->recorder = kube_recorder_new(client, "metallb-controller", NULL);
	watches_start(c, ns);
	return c;
}

struct readiness_controller *readiness_controller_free(struct readiness_controller *c)
{
	if (!c)
		return NULL;
	ev_timer_stop(kube_client_loop(c->client), &c->update);
	writer_free(c->writer);
	kube_recorder_free(c->recorder);
	table_for_each (&c->state.nodes, e)
		node_watch_free(((struct down_node *)e->value)->user);
	table_fini(&c->state.nodes);
	table_fini(&c->selected);
	kube_informer_free(c->policy);
	cache_watch_free(c->watch);
	cache_free(c->cache);
	free(c->speaker_selector);
	free(c);
	return NULL;
}
