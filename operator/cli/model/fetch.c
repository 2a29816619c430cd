/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads the cluster's state (model/facts.h) with concurrent API requests: paginated lists, single
 * objects, RBAC access reviews, and a dry-run creation of an invalid pool that the webhook must
 * reject.
 */
#include "operator/cli/model/fetch_impl.h"

#include <ev.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/cache.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/client/connection.h"
#include "operator/cli/model/cluster.h"
#include "operator/cli/model/permissions.h"
#include "operator/cli/model/workloads.h"
#include "operator/cli/vip/vip_poller.h"
#include "operator/install/manifests/embed.h"

#define PAGE_LIMIT 500
/*
 * Maximum number of ServiceBGPStatus objects to fetch; a cluster has one per Service and node. The
 * objects have random names, so a truncated list still covers nearly all Services.
 * complete_sample() fetches about as many again for the other Services.
 */
#define BGP_STATUSES_MAX 10000
#define NAMES_MAX        50 /* Services per label selector, which keeps the URL below 8 KiB */

static const struct kube_resource access_reviews = {
	.group = "authorization.k8s.io",
	.version = "v1",
	.plural = "subjectaccessreviews",
	.kind = "SubjectAccessReview",
};
const struct kube_resource fetch_self_reviews = {
	.group = "authorization.k8s.io",
	.version = "v1",
	.plural = "selfsubjectaccessreviews",
	.kind = "SelfSubjectAccessReview",
};

/* A request in flight, freed by request_finish(). */
struct request {
	struct fetch *fetch;
	enum fact fact;
	struct kube_ref ref;
	char *labels, *fields;    /* the selectors of a list, or NULL */
	struct json_object *list; /* items received so far; NULL unless listing */
	bool has_items;           /* an item has arrived, even if `keep` rejected it */
	bool (*keep)(const void *user, struct json_object *item);
	const void *user;
	struct json_object *permission;
	bool allow_stale;
};

static void request_finish(struct request *q)
{
	struct fetch *fetch = q->fetch;

	json_object_put(q->list);
	free(q->labels);
	free(q->fields);
	free(q);
	if (--fetch->n_in_flight == 0)
		ev_break(fetch->loop, EVBREAK_ALL);
}

static struct request *request_new(struct fetch *fetch, enum fact fact)
{
	struct request *q = xcalloc(1, sizeof(*q));

	q->fetch = fetch;
	q->fact = fact;
	fetch->n_in_flight++;
	return q;
}

/* All pages of a list show the state at the time of its first page. */
static void record_server_time(struct request *q, const struct kube_result *r)
{
	struct fact_result *res = &q->fetch->facts->results[q->fact];

	if (res->read_at == 0)
		res->read_at = facts_reply_time(r->date);
}

static void record_error(struct request *q, const struct kube_result *r)
{
	struct fact_result *res = &q->fetch->facts->results[q->fact];

	if (r->status == 404 || res->error)
		return;
	json_object_put(res->value);
	res->value = NULL;
	res->forbidden = r->status == 403;
	res->error = xstrdup(r->message);
}

/* ---- objects and lists ---- */

static void on_object(void *user, const struct kube_result *r)
{
	struct request *q = user;

	record_server_time(q, r);
	if (r->ok)
		q->fetch->facts->results[q->fact].value = json_object_get(r->body);
	else
		record_error(q, r);
	request_finish(q);
}

void fetch_object(struct fetch *fetch, enum fact fact, const char *ns, const char *name)
{
	struct request *q = request_new(fetch, fact);

	q->ref = (struct kube_ref){fact_sources[fact].resource, ns, name, NULL};
	kube_client_get(fetch->client, &q->ref, on_object, q);
}

static void on_page(void *user, const struct kube_result *r);

static void on_item(void *user, struct json_object *item)
{
	struct request *q = user;

	q->has_items = true;
	if (!q->keep || q->keep(q->user, item))
		json_append(q->list, "%p", json_object_get(item));
}

static void fetch_page(struct request *q, const char *token)
{
	struct kube_list_options opt = {.limit = PAGE_LIMIT,
					.continue_token = token,
					.field_selector = q->fields,
					.label_selector = q->labels,
					.allow_stale = q->allow_stale,
					.on_item = on_item,
					.protobuf = true};

	kube_client_list(q->fetch->client, &q->ref, &opt, on_page, q);
}

static void add_items(struct fact_result *res, struct json_object *items)
{
	if (res->error)
		return;
	if (!res->value)
		res->value = json_new("{'items':[]}");
	json_for_each (items, item)
		json_append(kube_json_get(res->value, "items"), "%p", json_object_get(item));
}

static void on_page(void *user, const struct kube_result *r)
{
	struct request *q = user;

	record_server_time(q, r);
	if (r->status == 404 && q->ref.resource == &kube_endpointslices) { /* Kubernetes < 1.21 */
		q->ref.resource = &kube_endpointslices_v1beta1;
		fetch_page(q, NULL);
		return;
	}
	/*
	 * The API server's watch cache does not paginate, so a large list can time out on a slow
	 * link. Retry with a paginated list.
	 */
	if (!r->ok && q->allow_stale && q->has_items) {
		json_object_put(q->list);
		q->list = json_new("[]");
		q->allow_stale = false;
		fetch_page(q, NULL);
		return;
	}
	if (!r->ok) {
		record_error(q, r);
		request_finish(q);
		return;
	}
	const char *token = r->continue_token;
	bool at_limit = q->fact == FACT_BGPSTATUSES && json_count(q->list) >= BGP_STATUSES_MAX;

	if (*token && !at_limit) {
		fetch_page(q, token);
		return;
	}
	q->fetch->truncated |= *token != '\0';
	add_items(&q->fetch->facts->results[q->fact], q->list);
	request_finish(q);
}

static char *copy_selector(const char *selector, const char *fallback)
{
	const char *text = selector ? selector : fallback;

	return text ? xstrdup(text) : NULL;
}

void fetch_list(struct fetch *fetch, enum fact fact, struct query query)
{
	const struct fact_source *source = &fact_sources[fact];
	struct request *q = request_new(fetch, fact);

	q->ref = (struct kube_ref){.resource = source->resource,
				   .ns = query.ns ? query.ns
						  : fact_source_ns(source, fetch->facts->ns)};
	q->labels = copy_selector(query.labels, source->labels);
	q->fields = copy_selector(query.fields, source->selector);
	q->keep = query.keep;
	q->user = query.user;
	q->list = json_new("[]");
	/* The watch cache does not paginate, so it could not stop at BGP_STATUSES_MAX items. */
	q->allow_stale =
		(query.keep || fetch->facts->sets & FACTS_ALLOW_STALE) && fact != FACT_BGPSTATUSES;
	fetch_page(q, NULL);
}

void fetch_wait(struct fetch *fetch)
{
	if (fetch->n_in_flight > 0)
		ev_run(fetch->loop, 0);
}

/* ---- too many ServiceBGPStatuses ---- */

/*
 * Fetches all ServiceBGPStatuses of `n` Services, and records that the list is complete for them.
 */
static void fetch_statuses_of(struct fetch *fetch, const struct cluster_service *const *services,
			      size_t n)
{
	struct fact_result *res = &fetch->facts->results[FACT_BGPSTATUSES];
	_cleanup_(buf_fini) struct buf namespaces = {0}, names = {0};

	for (size_t i = 0; i < n; i++) {
		buf_printf(&namespaces, "%s%s", i ? "," : "", services[i]->svc->obj.meta.namespace);
		buf_printf(&names, "%s%s", i ? "," : "", services[i]->svc->obj.meta.name);
	}
	_cleanup_free_ char *labels =
		xasprintf(CACHE_LABEL_NAMESPACE " in (%s)," CACHE_LABEL_SERVICE " in (%s)",
			  buf_str(&namespaces), buf_str(&names));

	fetch->truncated = false;
	fetch_list(fetch, FACT_BGPSTATUSES, (struct query){.labels = labels});
	fetch_wait(fetch);
	for (size_t i = 0; res->value && !fetch->truncated && i < n; i++)
		json_set(json_child(res->value, "completeFor", "{}"), "{%s:true}",
			 services[i]->key);
}

/* Fetches the ServiceBGPStatuses of the Services whose state the truncated list leaves open. */
static void complete_sample(struct fetch *fetch)
{
	struct fact_result *res = &fetch->facts->results[FACT_BGPSTATUSES];
	struct cluster *cl = cluster_new(fetch->facts);
	const struct cluster_service **open =
		arena_calloc(cl->arena, cl->n_services + 1, sizeof(void *));
	size_t n = 0;

	for (size_t i = 0; i < cl->n_services; i++)
		if (cluster_lacks_statuses(cl, &cl->services[i]))
			open[n++] = &cl->services[i];
	for (size_t i = 0; i < n && res->value && json_count(res->value) < 2 * BGP_STATUSES_MAX;
	     i += NAMES_MAX)
		fetch_statuses_of(fetch, open + i, MIN(n - i, NAMES_MAX));
	cluster_free(cl);
}

/* ---- RBAC permissions ---- */

static void on_review(void *user, const struct kube_result *r)
{
	struct request *q = user;
	struct json_object *status = kube_json_get(r->body, "status");
	bool allowed = r->ok && json_flag(status, "allowed");

	json_set(q->permission, "{'allowed':%p}", json_boolean(allowed));
	if (!r->ok)
		json_set(q->permission, "{'problem':%s}", r->message);
	request_finish(q);
}

/* Formats a permission, such as "patch services/status in kube-system". */
static struct json_object *format_permission(struct json_object *r)
{
	const char *sub = kube_json_str(r, "subresource"), *name = kube_json_str(r, "name");
	const char *ns = kube_json_str(r, "namespace");
	_cleanup_free_ char *s = xasprintf("%s %s%s%s%s%s%s%s", kube_json_str(r, "verb"),
					   kube_json_str(r, "resource"), *sub ? "/" : "", sub,
					   *name ? " " : "", name, *ns ? " in " : "", ns);

	return json_new("%s", s);
}

static struct json_object *attributes_of(struct json_object *r)
{
	static const char *const keys[] = {"verb",        "group", "resource",
					   "subresource", "name",  "namespace"};
	struct json_object *attributes = json_new("{}");

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		json_set(attributes, "{%s?:%s}", keys[i], kube_json_str(r, keys[i]));
	return attributes;
}

static void review_permission(struct fetch *fetch, struct json_object *r)
{
	const char *account = kube_json_str(r, "account");
	struct request *q = request_new(fetch, FACT_COUNT);
	struct json_object *spec = json_new("{'resourceAttributes':%p}", attributes_of(r));
	_cleanup_(buf_fini) struct buf body = {0};

	q->ref = (struct kube_ref){.resource = *account ? &access_reviews : &fetch_self_reviews};
	q->permission = json_append(
		fetch->facts->permissions, "{'account'?:%s, 'permission':%p, 'ofMetalLB'?:%p}",
		account, format_permission(r), json_object_get(kube_json_get(r, "ofMetalLB")));
	if (*account) {
		_cleanup_free_ char *user =
			xasprintf("system:serviceaccount:%s:%s", fetch->facts->ns, account);
		_cleanup_free_ char *ns_group =
			xasprintf("system:serviceaccounts:%s", fetch->facts->ns);

		json_set(spec,
			 "{'user':%s, 'groups':['system:serviceaccounts', %s, "
			 "'system:authenticated']}",
			 user, ns_group);
	}
	json_write(&body, "{'apiVersion':'authorization.k8s.io/v1', 'kind':%s, 'spec':%p}",
		   q->ref.resource->kind, spec);
	kube_client_create(fetch->client, &q->ref, buf_str(&body), on_review, q);
}

/* Checks whether the current user has permission to configure MetalLB. */
static void review_user_permissions(struct fetch *fetch)
{
	static const char *const kinds[] = {"ipaddresspools", "l2advertisements",
					    "bgpadvertisements", "bgppeers"};
	static const char *const verbs[] = {"create", "update", "delete"};

	for (size_t k = 0; k < ARRAY_SIZE(kinds); k++)
		for (size_t v = 0; v < ARRAY_SIZE(verbs); v++) {
			struct json_object *r = json_new("{'group':'metallb.io', 'resource'?:%s, "
							 "'verb'?:%s, 'namespace'?:%s}",
							 kinds[k], verbs[v], fetch->facts->ns);

			review_permission(fetch, r);
			json_object_put(r);
		}
}

/*
 * Reviews the RBAC permissions of MetalLB's speaker pods that remain after their DaemonSet was
 * deleted or replaced. Without those permissions, such a speaker cannot start again.
 */
static void review_old_speakers(struct fetch *fetch)
{
	const struct facts *f = fetch->facts;

	if (workload_find_metallb(f, FACT_DAEMONSETS))
		return;
	_cleanup_(json_putp) json_object *permissions =
		permissions_of_metallb_speakers(f->results[FACT_PODS].value, f->ns);

	json_for_each (permissions, permission)
		review_permission(fetch, permission);
}

/* Returns whether the installation uses the permissions in a file of config/rbac. */
static bool is_rbac_needed(const struct facts *f, const char *file)
{
	if (strcmp(file, "speaker.yaml") == 0)
		return workload_find_ours(f, FACT_DAEMONSETS) ||
		       !workload_is_allocation_only(workload_find_ours(f, FACT_DEPLOYMENTS));
	return strcmp(file, "speaker_management.yaml") != 0 || facts_operator_manages_speakers(f);
}

/*
 * Reviews whether the ServiceAccount of MetalLB's speakers may watch pods. MetalLB does not grant
 * that permission, and our speaker does not become ready without it.
 */
static void review_speaker_only(struct fetch *fetch)
{
	json_object *speaker = workload_find_metallb(fetch->facts, FACT_DAEMONSETS);
	const char *account =
		json_str_at(json_at(speaker, "spec", "template"), "spec", "serviceAccountName");
	_cleanup_(json_putp) json_object *r =
		json_new("{'account':%s, 'verb':'watch', 'resource':'pods', 'namespace':%s}",
			 *account ? account : "default", fetch->facts->ns);

	review_permission(fetch, r);
}

static bool review_permissions(struct fetch *fetch, struct err *err)
{
	if (facts_have_only_metallb(fetch->facts)) {
		review_speaker_only(fetch);
		return true;
	}
	_cleanup_(json_putp) json_object *names =
		permissions_name_map(workload_find_ours(fetch->facts, FACT_DEPLOYMENTS),
				     workload_find_ours(fetch->facts, FACT_DAEMONSETS));
	_cleanup_(buf_fini) struct buf yaml = {0};

	for (size_t i = 0; i < embedded_rbac_n; i++)
		if (is_rbac_needed(fetch->facts, embedded_rbac[i].name))
			buf_printf(&yaml, "%s\n---\n", embedded_rbac[i].text);
	_cleanup_(json_putp) json_object *permissions =
		permissions_from_rbac(buf_str(&yaml), fetch->facts->ns, names, err);

	if (!permissions)
		return false;
	json_for_each (permissions, permission)
		review_permission(fetch, permission);
	review_old_speakers(fetch);
	review_user_permissions(fetch);
	return true;
}

/* ---- the webhook ---- */

static void on_probe(void *user, const struct kube_result *r)
{
	struct request *q = user;
	struct fact_result *res = &q->fetch->facts->results[FACT_WEBHOOK_PROBE];

	if (r->status == 0) {
		res->error = xstrdup(r->message);
	} else {
		res->value =
			json_new("{'status':%d, 'message':%s, 'details'?:%p}", r->status,
				 r->message, json_object_get(kube_json_get(r->body, "details")));
	}
	request_finish(q);
}

static void probe_webhook(struct fetch *fetch)
{
	struct request *q = request_new(fetch, FACT_WEBHOOK_PROBE);
	_cleanup_(buf_fini) struct buf body = {0};

	q->ref = (struct kube_ref){.resource = &kube_ipaddresspools, .ns = fetch->facts->ns};
	json_write(&body,
		   "{'apiVersion':'metallb.io/v1beta1', 'kind':'IPAddressPool', "
		   "'metadata':{'name':'doctor-probe', 'namespace':%s}, "
		   "'spec':{'addresses':['invalid']}}",
		   fetch->facts->ns);
	kube_client_create_dry_run(fetch->client, &q->ref, buf_str(&body), on_probe, q);
}

/* ---- entry points ---- */

void fetch_sets(struct fetch *fetch, unsigned sets, uint64_t skipped)
{
	for (enum fact fact = 0; fact < FACT_COUNT; fact++) {
		const struct fact_source *source = &fact_sources[fact];

		if (!(source->sets & sets) || skipped & FACT_BIT(fact) || source->find_ns)
			continue;
		if (source->name)
			fetch_object(fetch, fact, fact_source_ns(source, fetch->facts->ns),
				     source->name);
		else
			fetch_list(fetch, fact, (struct query){0});
	}
}

void fetch_dependent(struct fetch *fetch)
{
	for (enum fact fact = 0; fact < FACT_COUNT; fact++) {
		const struct fact_source *source = &fact_sources[fact];
		const char *ns = source->find_ns ? source->find_ns(fetch->facts) : NULL;

		if (ns && source->sets & fetch->facts->sets)
			fetch_list(fetch, fact, (struct query){.ns = ns});
	}
	fetch_wait(fetch);
}

static void on_crd(void *user, const struct kube_result *r)
{
	struct request *q = user;
	_cleanup_(json_putp) json_object *items =
		r->ok ? json_new("[%p]", json_object_get(r->body)) : NULL;

	if (!r->ok)
		record_error(q, r);
	add_items(&q->fetch->facts->results[FACT_CRDS], items);
	request_finish(q);
}

/* Gets our CRDs by name, because those of other projects can add up to tens of megabytes. */
static void fetch_crds(struct fetch *fetch)
{
	json_for_each (fetch->facts->crds, crd) {
		struct request *q = request_new(fetch, FACT_CRDS);

		q->ref = (struct kube_ref){&kube_crds, .name = kube_meta_str(crd, "name")};
		kube_client_get(fetch->client, &q->ref, on_crd, q);
	}
}

static bool parse_crds(struct json_object *list, struct err *err)
{
	for (size_t i = 0; i < embedded_crds_n; i++) {
		struct json_object *crd =
			yaml_parse_one(embedded_crds[i].text, embedded_crds[i].len, err);

		if (!crd)
			return err_wrap(err, "%s", embedded_crds[i].name);
		json_append(list, "%p", crd);
	}
	return true;
}

bool fetch_begin(struct fetch *fetch, struct kube_client *client, const char *ns, unsigned sets,
		 struct facts *facts, struct err *err)
{
	const struct fact_result *version = &facts->results[FACT_VERSION];

	*fetch = (struct fetch){.client = client, .loop = kube_client_loop(client), .facts = facts};
	facts->ns = ns;
	facts->sets = sets;
	kube_client_get_path(client, "/version", on_object, request_new(fetch, FACT_VERSION));
	fetch_wait(fetch);
	if (!version->value)
		return err_set(err, "%s",
			       version->error ? version->error
					      : "the server is not a Kubernetes API server");
	facts->now = version->read_at;
	return true;
}

static bool facts_fetch(struct kube_client *client, const char *ns, unsigned sets,
			struct facts *facts, struct err *err)
{
	struct fetch fetch;

	if (!fetch_begin(&fetch, client, ns, sets, facts, err))
		return false;
	fetch_sets(&fetch, sets, 0);
	fetch_wait(&fetch);
	fetch_dependent(&fetch);
	if (fetch.truncated && facts->results[FACT_BGPSTATUSES].value) {
		json_set(facts->results[FACT_BGPSTATUSES].value, "{'truncated':true}");
		if (sets & FACTS_STATUS)
			complete_sample(&fetch);
	}
	if (sets & FACTS_STATUS) {
		facts->results[FACT_VIP].value = vip_poll_once(client);
		fetch_admission(&fetch);
	}
	if (!(sets & FACTS_DOCTOR))
		return true;
	facts->permissions = json_new("[]");
	facts->crds = json_new("[]");
	if (!parse_crds(facts->crds, err) || !review_permissions(&fetch, err))
		return false;
	fetch_crds(&fetch);
	probe_webhook(&fetch);
	fetch_sets(&fetch,
		   (facts_have_metallb(facts) ? FACTS_MIGRATION : 0) |
			   (workload_find_frr_k8s(facts) ? FACTS_FRR_K8S : 0),
		   0);
	fetch_wait(&fetch);
	return true;
}

bool facts_load(const struct cli_options *opt, unsigned sets, struct facts *facts, struct err *err)
{
	struct kube_client *client = cli_connect(opt, &facts->kubectl_flags, err);
	bool ok = client && facts_fetch(client, opt->ns, sets, facts, err);

	kube_client_free(client);
	return ok;
}
