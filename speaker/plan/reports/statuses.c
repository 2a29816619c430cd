/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/reports/statuses.h"

#include <stdio.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/name.h"
#include "metallb/xalloc.h"
#include "speaker/plan/state/decision.h"

#define DEBOUNCE (100 * USEC_PER_MSEC) /* debounces writes */
#define CONFLICT_RECHECK_INTERVAL                                                                  \
	(10 * USEC_PER_SEC) /* between checks of a conflicting owner's pod */

struct status_protocol {
	const char *prefix; /* of keys and of generated names */
	enum api_kind kind;
	bool is_layer2; /* Only elected nodes should have a status object. */
};

static const struct status_protocol protos[] = {
	{"l2", API_SERVICEL2STATUS, true},
	{"bgp", API_SERVICEBGPSTATUS, false},
};

struct statuses {
	const struct plan_context *ctx;
	statuses_enqueue_fn *enqueue;
	void *user;
	char version[24];
};

/*
 * The desired status, for this node or for a restarting VIP owner on whose behalf this node replies
 * to ARP and NDP.
 */
struct desired_status {
	const char *node; /* NULL if no object should exist */
	struct strs list; /* interface or peer names */
};

static void proto_enqueue(struct statuses *st, const struct status_protocol *proto,
			  const char *service)
{
	/* Existing objects are kept until all Services have been planned. */
	if (!lifecycle_has_planned(&st->ctx->lifecycle) ||
	    !cache_is_listed(st->ctx->cache, proto->kind))
		return;
	_cleanup_free_ char *key = xasprintf("%s %s", proto->prefix, service);

	st->enqueue(st->user, key);
}

void statuses_enqueue(struct statuses *st, const char *service)
{
	for (size_t i = 0; i < ARRAY_SIZE(protos); i++)
		proto_enqueue(st, &protos[i], service);
}

void statuses_enqueue_all(struct statuses *st)
{
	table_for_each (&st->ctx->decisions, e)
		statuses_enqueue(st, e->key);
	for (size_t i = 0; i < ARRAY_SIZE(protos); i++) {
		const struct kube_store *store = cache_store(st->ctx->cache, protos[i].kind);
		const struct api_object *obj;

		for (size_t pos = 0; (obj = kube_store_next(store, &pos, NULL));) {
			_cleanup_free_ char *service = cache_service_key(obj);

			if (service)
				proto_enqueue(st, &protos[i], service);
		}
	}
}

/* ---- objects ---- */

const char *statuses_node_of(const struct api_object *status)
{
	const char *full = labels_get(&status->meta.annotations, CACHE_LABEL_NODE);

	return full ? full : labels_get(&status->meta.labels, CACHE_LABEL_NODE);
}

static bool belongs_to(const struct service_status *s, const char *node)
{
	return node && strcmp(statuses_node_of(&s->obj), node) == 0;
}

struct strs statuses_l2_nodes(const struct statuses *st, const char *service, struct arena *a)
{
	struct multimap_list list =
		cache_find_by_service(st->ctx->cache, API_SERVICEL2STATUS, service);
	const char **names = arena_calloc(a, list.n, sizeof(*names));
	size_t n = 0;

	/* Use the metadata, because a new object has no status yet. */
	for (size_t i = 0; i < list.n; i++)
		if ((names[n] = statuses_node_of(list.items[i])))
			n++;
	return (struct strs){names, n};
}

/* ---- desired state ---- */

/*
 * Collects the interfaces of the VIPs that this node replies for. An empty list means all
 * interfaces.
 */
static struct desired_status desired_l2_status(const struct applied_decision *applied,
					       const char *own, struct arena *a)
{
	struct desired_status want = {0};
	const char **names;
	size_t max = 0;
	bool all = false, replies = false;

	for (size_t i = 0; applied && i < applied->d.l2.n_ips; i++)
		max += applied->d.l2.ips[i].interfaces.n;
	names = arena_calloc(a, max, sizeof(*names));
	want.list.items = names;
	for (size_t i = 0; applied && i < applied->d.l2.n_ips; i++) {
		const struct announce_l2_ip *ip = &applied->d.l2.ips[i];

		if (!announce_l2_responds(ip) && !ip->proxied)
			continue;
		replies |= announce_l2_responds(ip);
		want.node = replies ? own : ip->winner;
		all |= ip->all_interfaces;
		for (size_t j = 0; j < ip->interfaces.n; j++)
			if (!strs_contains(&want.list, ip->interfaces.items[j]))
				names[want.list.n++] = ip->interfaces.items[j];
	}
	if (all)
		want.list.n = 0;
	return want;
}

static struct desired_status desired_status(const struct statuses *st,
					    const struct status_protocol *proto,
					    const char *service, struct arena *a)
{
	const struct applied_decision *applied = table_find(&st->ctx->decisions, service);
	struct desired_status want = {0};

	if (proto->is_layer2)
		return desired_l2_status(applied, st->ctx->opt->node_name, a);
	if (applied_decision_announces_bgp(applied))
		want.list = sessions_peers_of(st->ctx->sessions, applied, a);
	want.node = want.list.n > 0 ? st->ctx->opt->node_name : NULL;
	return want;
}

/* A parsed queue key: the protocol and the Service. */
struct status_target {
	const struct status_protocol *proto;
	const char *service, *ns, *name;
};

static struct status_target key_split(const char *key, struct arena *a)
{
	size_t i = strncmp(key, protos[0].prefix, strlen(protos[0].prefix)) == 0 ? 0 : 1;
	struct status_target target = {.proto = &protos[i], .service = strchr(key, ' ') + 1};

	kube_key_split(arena_strdup(a, target.service), &target.ns, &target.name);
	return target;
}

static bool status_matches(const struct service_status *s, const struct desired_status *want,
			   const struct status_target *target)
{
	const struct strs *current = target->proto->is_layer2 ? &s->interfaces : &s->peers;

	if (strcmp(s->node, want->node) != 0 || strcmp(s->service_name, target->name) != 0 ||
	    strcmp(s->service_namespace, target->ns) != 0 || current->n != want->list.n)
		return false;
	for (size_t i = 0; i < current->n; i++)
		if (!strs_contains(&want->list, current->items[i]))
			return false;
	return true;
}

/* ---- requests ---- */

static json_object *status_json(const struct desired_status *want,
				const struct status_target *target)
{
	json_object *o = json_new("{'node':%s, 'serviceName':%s, 'serviceNamespace':%s}",
				  want->node, target->name, target->ns);
	bool l2 = target->proto->is_layer2;
	json_object *list = json_child(o, l2 ? "interfaces" : "peers", "[]");

	for (size_t i = 0; i < want->list.n; i++)
		if (l2)
			json_append(list, "{'name':%s}", want->list.items[i]);
		else
			json_append(list, "%s", want->list.items[i]);
	return o;
}

/* Returns the node's speaker pod, preferably a Ready one, or NULL. */
static const struct pod *speaker_of(const struct statuses *st, const char *node)
{
	const struct kube_store *pods = cache_store(st->ctx->cache, API_POD);
	const struct pod *pod, *found = NULL;

	for (size_t pos = 0; (pod = kube_store_next(pods, &pos, NULL));)
		if (strcmp(pod->node_name, node) == 0 && (!found || pod->ready))
			found = pod;
	return found;
}

/*
 * Reports whether the object belongs to a conflicting owner whose speaker has not become unready
 * since it created the object. In a split brain all objects are accurate, and the nodes would
 * otherwise delete each other's forever.
 */
static bool is_conflicting_owner(const struct statuses *st, const struct applied_decision *applied,
				 const struct service_status *s)
{
	const char *node = statuses_node_of(&s->obj);
	bool *was_ready =
		applied->conflicting_owners ? table_find(applied->conflicting_owners, node) : NULL;
	const struct pod *pod = was_ready ? speaker_of(st, node) : NULL;

	if (!pod)
		return false;
	*was_ready |= pod->ready;
	return pod->ready || !*was_ready;
}

/* Returns a duplicate or obsolete object to delete, or NULL. Sets *found to the object to keep. */
static const struct service_status *obsolete_find(const struct statuses *st,
						  const struct status_target *target,
						  const struct desired_status *want,
						  const struct service_status **found)
{
	const char *own = st->ctx->opt->node_name;
	struct multimap_list list =
		cache_find_by_service(st->ctx->cache, target->proto->kind, target->service);
	const struct applied_decision *applied = table_find(&st->ctx->decisions, target->service);

	*found = NULL;
	for (size_t i = 0; i < list.n; i++) {
		const struct service_status *s = list.items[i];

		if (s->obj.meta.deleting)
			continue;
		if (belongs_to(s, want->node)) {
			if (*found)
				return s;
			*found = s;
		} else if (belongs_to(s, own) ||
			   (target->proto->is_layer2 && want->node &&
			    !decision_is_elected(&applied->d, statuses_node_of(&s->obj)) &&
			    !is_conflicting_owner(st, applied, s))) {
			return s;
		}
	}
	return NULL;
}

static void create(const struct statuses *st, const struct desired_status *want,
		   const struct status_target *target, struct write_request *step)
{
	const struct pod *pod = plan_own_pod(st->ctx);
	_cleanup_free_ char *label = name_format(LABEL_NAME_MAX, "%s", want->node);

	if (!pod) /* An object without an owner would never be garbage-collected. */
		return;
	json_object *meta = json_new("{'generateName':%s, 'labels':{%s:%s, %s:%s, %s:%s}}",
				     arena_printf(step->arena, "%s-", target->proto->prefix),
				     CACHE_LABEL_NODE, label, CACHE_LABEL_SERVICE, target->name,
				     CACHE_LABEL_NAMESPACE, target->ns);

	if (strcmp(label, want->node) != 0)
		json_set(meta, "{'annotations':{%s:%s}}", CACHE_LABEL_NODE, want->node);
	kube_set_owner(meta, &kube_pods, pod->obj.meta.name, pod->obj.meta.uid);
	step->verb = WRITER_CREATE;
	json_write(&step->body,
		   "{'apiVersion':'metallb.io/v1beta1', 'kind':%s, 'metadata':%p, 'status':%p}",
		   step->ref.resource->kind, meta, status_json(want, target));
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	const struct statuses *st = user;
	struct status_target target = key_split(key, step->arena);
	struct desired_status want = desired_status(st, target.proto, target.service, step->arena);
	const struct applied_decision *applied = table_find(&st->ctx->decisions, target.service);
	const struct service_status *found, *extra;

	if (!target.proto->is_layer2 && !want.node && sessions_is_draining(st->ctx->sessions))
		return; /* The key is enqueued again when the drain is complete. */
	extra = obsolete_find(st, &target, &want, &found);
	if (applied && applied->conflicting_owners && target.proto->is_layer2)
		step->requeue_at = now + CONFLICT_RECHECK_INTERVAL;
	step->ref =
		(struct kube_ref){cache_resource(target.proto->kind), st->ctx->opt->ns, NULL, NULL};
	if (extra) {
		step->verb = WRITER_DELETE;
		step->ref.name = arena_strdup(step->arena, extra->obj.meta.name);
		step->uid = arena_strdup(step->arena, extra->obj.meta.uid);
	} else if (want.node && !found) {
		create(st, &want, &target, step);
	} else if (want.node && !status_matches(found, &want, &target)) {
		step->verb = WRITER_MERGE_PATCH;
		step->ref.name = arena_strdup(step->arena, found->obj.meta.name);
		step->ref.subresource = "status";
		json_write(&step->body, "{'status':%p}", status_json(&want, &target));
	}
}

/* Returns a combined version of all objects for the key, since any of them may be written next. */
static const char *version(void *user, const char *key)
{
	struct statuses *st = user;
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct status_target target = key_split(key, a);
	struct multimap_list list =
		cache_find_by_service(st->ctx->cache, target.proto->kind, target.service);
	uint64_t sum = list.n;

	for (size_t i = 0; i < list.n; i++) {
		const struct meta *m = &((const struct api_object *)list.items[i])->meta;

		sum += cache_object_version(m); /* independent of order */
	}
	snprintf(st->version, sizeof(st->version), "%llx", (unsigned long long)sum);
	return st->version;
}

struct writer_spec statuses_writer_spec(struct statuses *st)
{
	return (struct writer_spec){
		.failure_message = "failed to write Service status object, retrying",
		.next = next_request,
		.version = version,
		.debounce = DEBOUNCE,
		.user = st,
	};
}

struct statuses *statuses_new(const struct plan_context *ctx, statuses_enqueue_fn *enqueue,
			      void *user)
{
	struct statuses *st = xcalloc(1, sizeof(*st));

	st->ctx = ctx;
	st->enqueue = enqueue;
	st->user = user;
	if (!ctx->opt->pod_name[0])
		outbox_log(ctx->outbox, LOG_WARN, "no --pod-name: service statuses are not written",
			   NULL);
	return st;
}

struct statuses *statuses_free(struct statuses *st)
{
	free(st);
	return NULL;
}
