#include "speaker/plan/statuses.h"

#include <stdio.h>
#include <string.h>

#include "metallb/name.h"
#include "metallb/xalloc.h"
#include "speaker/plan/record.h"

#define SETTLE      (100 * USEC_PER_MSEC) /* debounces writes */
#define BEGIN_AGAIN (100 * USEC_PER_MSEC)
#define LOOK_AGAIN  (2 * USEC_PER_SEC)  /* retry interval while the cache is incomplete */
#define RIVAL_AGAIN (10 * USEC_PER_SEC) /* between checks of a conflicting owner's pod */

struct proto {
	const char *prefix; /* of keys and of generated names */
	enum api_kind kind;
	bool elects; /* Only elected nodes should have a status object. */
};

static const struct proto protos[] = {
	{"l2", API_SERVICEL2STATUS, true},
	{"bgp", API_SERVICEBGPSTATUS, false},
};

struct statuses {
	const struct parts *p;
	const struct sessions *sessions;
	statuses_touch_fn *touch;
	void *user;
	bool begun;
	char version[24];
};

/* The desired status, for this node or for the restarting owner that it proxies. */
struct wanted {
	const char *node; /* NULL if no object should exist */
	struct strs list; /* interface or peer names */
};

static void proto_touch(struct statuses *st, const struct proto *proto, const char *service)
{
	_cleanup_free_ char *key = xasprintf("%s %s", proto->prefix, service);

	st->touch(st->user, key);
}

void statuses_touch(struct statuses *st, const char *service)
{
	for (size_t i = 0; i < ARRAY_SIZE(protos); i++)
		proto_touch(st, &protos[i], service);
}

void statuses_touch_all(struct statuses *st)
{
	for (size_t i = 0; i < ARRAY_SIZE(protos); i++) {
		const struct kube_store *store = world_store(st->p->world, protos[i].kind);
		const struct api_object *obj;

		for (size_t pos = 0; (obj = kube_store_next(store, &pos, NULL));) {
			_cleanup_free_ char *service = world_service_of(obj);

			if (service)
				proto_touch(st, &protos[i], service);
		}
	}
}

/* ---- objects ---- */

const char *statuses_node_of(const struct api_object *status)
{
	const char *full = labels_get(&status->meta.annotations, WORLD_LABEL_NODE);

	return full ? full : labels_get(&status->meta.labels, WORLD_LABEL_NODE);
}

static bool is_of(const struct service_status *s, const char *node)
{
	return node && strcmp(statuses_node_of(&s->obj), node) == 0;
}

/* Reports whether the node owns one of the Service's VIPs. */
static bool is_elected(const struct announce_l2 *l2, const char *node)
{
	for (size_t i = 0; i < l2->n_ips; i++)
		if (l2->ips[i].winner && strcmp(l2->ips[i].winner, node) == 0)
			return true;
	return false;
}

struct strs statuses_l2_nodes(const struct statuses *st, const char *service, struct arena *a)
{
	struct multimap_list list = world_of_service(st->p->world, API_SERVICEL2STATUS, service);
	const char **names = arena_calloc(a, list.n, sizeof(*names));
	size_t n = 0;

	/* Use the metadata, because a new object has no status yet. */
	for (size_t i = 0; i < list.n; i++)
		if ((names[n] = statuses_node_of(list.items[i])))
			n++;
	return (struct strs){names, n};
}

void statuses_begin(struct statuses *st)
{
	st->begun = true;
}

/* ---- desired state ---- */

/* Collects the interfaces of the VIPs that this node replies for. An empty list means all. */
static struct wanted l2_wanted(const struct record *r, const char *own, struct arena *a)
{
	struct wanted want = {0};
	const char **names;
	size_t max = 0;
	bool all = false, answers = false;

	for (size_t i = 0; r && i < r->d.l2.n_ips; i++)
		max += r->d.l2.ips[i].interfaces.n;
	names = arena_calloc(a, max, sizeof(*names));
	want.list.items = names;
	for (size_t i = 0; r && i < r->d.l2.n_ips; i++) {
		const struct announce_l2_ip *ip = &r->d.l2.ips[i];

		if (!announce_l2_answers(ip) && !ip->proxied)
			continue;
		answers |= announce_l2_answers(ip);
		want.node = answers ? own : ip->winner;
		all |= ip->all_interfaces;
		for (size_t j = 0; j < ip->interfaces.n; j++)
			if (!strs_contains(&want.list, ip->interfaces.items[j]))
				names[want.list.n++] = ip->interfaces.items[j];
	}
	if (all)
		want.list.n = 0;
	return want;
}

static struct wanted wanted_of(const struct statuses *st, const struct proto *proto,
			       const char *service, struct arena *a)
{
	const struct record *r = table_find(&st->p->records, service);
	struct wanted want = {0};

	if (proto->elects)
		return l2_wanted(r, st->p->opt->node_name, a);
	if (record_announces_bgp(r))
		want.list = sessions_peers_of(st->sessions, r, a);
	want.node = want.list.n > 0 ? st->p->opt->node_name : NULL;
	return want;
}

/* A parsed queue key: the protocol and the Service. */
struct about {
	const struct proto *proto;
	const char *service, *ns, *name;
};

static struct about key_split(const char *key, struct arena *a)
{
	size_t i = strncmp(key, protos[0].prefix, strlen(protos[0].prefix)) == 0 ? 0 : 1;
	struct about about = {.proto = &protos[i], .service = strchr(key, ' ') + 1};

	kube_key_split(arena_strdup(a, about.service), &about.ns, &about.name);
	return about;
}

static bool says_what_is_wanted(const struct service_status *s, const struct wanted *want,
				const struct about *about)
{
	const struct strs *has = about->proto->elects ? &s->interfaces : &s->peers;

	if (strcmp(s->node, want->node) != 0 || strcmp(s->service_name, about->name) != 0 ||
	    strcmp(s->service_namespace, about->ns) != 0 || has->n != want->list.n)
		return false;
	for (size_t i = 0; i < has->n; i++)
		if (!strs_contains(&want->list, has->items[i]))
			return false;
	return true;
}

/* ---- requests ---- */

static void status_format(const struct wanted *want, const struct about *about, struct buf *out)
{
	bool l2 = about->proto->elects;

	buf_json(out, "'status':{'node':%s,'serviceName':%s,'serviceNamespace':%s", want->node,
		 about->name, about->ns);
	buf_json(out, l2 ? ",'interfaces':[" : ",'peers':[");
	for (size_t i = 0; i < want->list.n; i++) {
		buf_add_str(out, i ? "," : "");
		buf_json(out, l2 ? "{'name':%s}" : "%s", want->list.items[i]);
	}
	buf_add_str(out, "]}");
}

/*
 * Reports whether the object belongs to a conflicting owner with a Ready pod. In a split brain both
 * objects are accurate, and the two nodes would otherwise delete each other's object forever.
 */
static bool is_rival(const struct statuses *st, const struct record *r,
		     const struct service_status *s)
{
	const struct kube_store *pods = world_store(st->p->world, API_POD);
	const struct pod *pod;

	if (!r || !r->rival || !is_of(s, r->rival))
		return false;
	for (size_t pos = 0; (pod = kube_store_next(pods, &pos, NULL));)
		if (pod->ready && strcmp(pod->node_name, r->rival) == 0)
			return true;
	return false;
}

/* Returns a duplicate or obsolete object to delete, or NULL. Sets *found to the object to keep. */
static const struct service_status *superfluous_find(const struct statuses *st,
						     const struct about *about,
						     const struct wanted *want,
						     const struct service_status **found)
{
	const char *own = st->p->opt->node_name;
	struct multimap_list list =
		world_of_service(st->p->world, about->proto->kind, about->service);
	const struct record *r = table_find(&st->p->records, about->service);

	*found = NULL;
	for (size_t i = 0; i < list.n; i++) {
		const struct service_status *s = list.items[i];

		if (s->obj.meta.deleting)
			continue;
		if (is_of(s, want->node)) {
			if (*found)
				return s;
			*found = s;
		} else if (is_of(s, own) || (about->proto->elects && want->node &&
					     !is_elected(&r->d.l2, statuses_node_of(&s->obj)) &&
					     !is_rival(st, r, s))) {
			return s;
		}
	}
	return NULL;
}

static void create(const struct statuses *st, const struct wanted *want, const struct about *about,
		   usec_t now, struct keep_step *step)
{
	const struct options *opt = st->p->opt;
	const struct pod *pod = world_find(st->p->world, API_POD, opt->ns, opt->pod_name);
	_cleanup_free_ char *label = name_format(LABEL_NAME_MAX, "%s", want->node);

	if (!pod) { /* An object without an owner would never be garbage-collected. */
		step->again = now + LOOK_AGAIN;
		return;
	}
	step->verb = KEEP_CREATE;
	buf_json(&step->body,
		 "{'apiVersion':'metallb.io/v1beta1','kind':%s,'metadata':{'generateName':",
		 step->ref.resource->kind);
	buf_printf(&step->body, "\"%s-\"", about->proto->prefix);
	if (strcmp(label, want->node) != 0)
		buf_json(&step->body, ",'annotations':{'" WORLD_LABEL_NODE "':%s}", want->node);
	buf_json(&step->body,
		 ",'labels':{'" WORLD_LABEL_NODE "':%s,'" WORLD_LABEL_SERVICE
		 "':%s,'" WORLD_LABEL_NAMESPACE "':%s},'ownerReferences':[{'apiVersion':'v1',"
		 "'kind':'Pod','name':%s,'uid':%s}]},",
		 label, about->name, about->ns, pod->obj.meta.name, pod->obj.meta.uid);
	status_format(want, about, &step->body);
	buf_add_char(&step->body, '}');
}

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	const struct statuses *st = user;
	struct about about = key_split(key, step->arena);
	struct wanted want = wanted_of(st, about.proto, about.service, step->arena);
	const struct record *record = table_find(&st->p->records, about.service);
	const struct service_status *found, *extra;

	if (!st->begun || !world_is_listed(st->p->world, about.proto->kind)) {
		step->again = now + (st->begun ? LOOK_AGAIN : BEGIN_AGAIN);
		return;
	}
	if (!about.proto->elects && !want.node && sessions_is_draining(st->sessions))
		return; /* The key is enqueued again when the drain is complete. */
	extra = superfluous_find(st, &about, &want, &found);
	if (record && record->rival && about.proto->elects)
		step->again = now + RIVAL_AGAIN;
	step->ref =
		(struct kube_ref){world_resource(about.proto->kind), st->p->opt->ns, NULL, NULL};
	if (extra) {
		step->verb = KEEP_DELETE;
		step->ref.name = arena_strdup(step->arena, extra->obj.meta.name);
		step->uid = arena_strdup(step->arena, extra->obj.meta.uid);
	} else if (want.node && !found) {
		create(st, &want, &about, now, step);
	} else if (want.node && !says_what_is_wanted(found, &want, &about)) {
		step->verb = KEEP_MERGE;
		step->ref.name = arena_strdup(step->arena, found->obj.meta.name);
		step->ref.subresource = "status";
		buf_add_char(&step->body, '{');
		status_format(&want, &about, &step->body);
		buf_add_char(&step->body, '}');
	}
}

/* Returns a combined version of all objects for the key, since any of them may be written next. */
static const char *version(void *user, const char *key)
{
	struct statuses *st = user;
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct about about = key_split(key, a);
	struct multimap_list list =
		world_of_service(st->p->world, about.proto->kind, about.service);
	uint64_t sum = list.n;

	for (size_t i = 0; i < list.n; i++) {
		const struct meta *m = &((const struct api_object *)list.items[i])->meta;

		sum += world_version(m); /* independent of order */
	}
	snprintf(st->version, sizeof(st->version), "%llx", (unsigned long long)sum);
	return st->version;
}

struct keep_spec statuses_keep_spec(struct statuses *st)
{
	return (struct keep_spec){
		.problem = "failed to write Service status object, retrying",
		.next = next,
		.version = version,
		.settle = SETTLE,
		.user = st,
	};
}

void statuses_set_touch(struct statuses *st, statuses_touch_fn *touch, void *user)
{
	st->touch = touch;
	st->user = user;
}

struct statuses *statuses_new(const struct parts *p, const struct sessions *sessions)
{
	struct statuses *st = xcalloc(1, sizeof(*st));

	st->p = p;
	st->sessions = sessions;
	if (!p->opt->pod_name[0])
		news_log(p->news, LOG_WARN, "no --pod-name: service statuses are not written",
			 NULL);
	return st;
}

struct statuses *statuses_free(struct statuses *st)
{
	free(st);
	return NULL;
}
