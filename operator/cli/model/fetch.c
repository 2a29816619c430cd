/*
 * Gathers facts with concurrent requests: paginated lists, single objects, access reviews, and a
 * dry run of an invalid pool that the webhook must reject.
 */
#include "operator/cli/model/fetch.h"

#include <ev.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/bundle/bundle.h"
#include "operator/cli/client/credentials.h"
#include "operator/cli/model/facts.h"
#include "operator/cli/model/permissions.h"
#include "operator/cli/model/workloads.h"
#include "operator/cli/vip/vip_poller.h"
#include "operator/install/manifests/embed.h"

#define PAGE 500
/*
 * There is one ServiceBGPStatus per Service and node, so the list is capped. Because the names are
 * random, the sample still covers nearly all Services.
 */
#define BGP_STATUSES_MAX 10000

static const struct kube_resource access_reviews = {
	.group = "authorization.k8s.io",
	.version = "v1",
	.plural = "subjectaccessreviews",
	.kind = "SubjectAccessReview",
};
static const struct kube_resource self_reviews = {
	.group = "authorization.k8s.io",
	.version = "v1",
	.plural = "selfsubjectaccessreviews",
	.kind = "SelfSubjectAccessReview",
};

struct gather {
	struct kube_client *client;
	struct ev_loop *loop;
	struct doctor_facts *facts;
	size_t n_open;
	bool protobuf;
};

/* A request in flight, freed by finish(). */
struct question {
	struct gather *g;
	enum doctor_fact fact;
	struct kube_ref ref;
	struct json_object *list; /* items received so far; NULL unless listing */
	struct json_object *right;
};

static void finish(struct question *q)
{
	struct gather *g = q->g;

	json_object_put(q->list);
	free(q);
	if (--g->n_open == 0)
		ev_break(g->loop, EVBREAK_ALL);
}

static struct question *begin(struct gather *g, enum doctor_fact fact)
{
	struct question *q = xcalloc(1, sizeof(*q));

	q->g = g;
	q->fact = fact;
	g->n_open++;
	return q;
}

static void note_date(struct gather *g, const struct kube_result *r)
{
	/* The Date header has a resolution of one second; assume the midpoint. */
	if (r->date > 0)
		g->facts->now = r->date * USEC_PER_SEC + USEC_PER_SEC / 2;
}

static void note_problem(struct question *q, const struct kube_result *r)
{
	struct doctor_known *k = &q->g->facts->known[q->fact];

	if (r->status != 404)
		k->problem = xstrdup(r->message);
}

/* ---- objects and lists ---- */

static void on_object(void *user, const struct kube_result *r)
{
	struct question *q = user;

	note_date(q->g, r);
	if (r->ok)
		q->g->facts->known[q->fact].value = json_object_get(r->body);
	else
		note_problem(q, r);
	finish(q);
}

static void on_page(void *user, const struct kube_result *r);

static void ask_page(struct question *q, const char *token)
{
	struct kube_list_options opt = {.limit = PAGE,
					.continue_token = token,
					.field_selector = fact_sources[q->fact].selector,
					.protobuf = q->g->protobuf};

	kube_client_list(q->g->client, &q->ref, &opt, on_page, q);
}

static void on_page(void *user, const struct kube_result *r)
{
	struct question *q = user;

	note_date(q->g, r);
	if (r->status == 404 && q->ref.resource == &kube_endpointslices) { /* Kubernetes < 1.21 */
		q->ref.resource = &kube_endpointslices_v1beta1;
		ask_page(q, NULL);
		return;
	}
	if (!r->ok) {
		note_problem(q, r);
		finish(q);
		return;
	}
	const char *token = kube_json_str(kube_json_get(r->body, "metadata"), "continue");

	json_for_each (kube_json_get(r->body, "items"), item)
		json_object_array_add(q->list, json_object_get(item));
	bool enough = q->fact == FACT_BGPSTATUSES && doctor_count(q->list) >= BGP_STATUSES_MAX;

	if (*token && !enough) {
		ask_page(q, token);
		return;
	}
	struct json_object *whole = json_object_new_object();

	json_set_bool(whole, "truncated", *token != '\0');

	json_object_object_add(whole, "items", json_object_get(q->list));
	q->g->facts->known[q->fact].value = whole;
	finish(q);
}

/* ---- RBAC permissions ---- */

static void on_review(void *user, const struct kube_result *r)
{
	struct question *q = user;
	struct json_object *status = kube_json_get(r->body, "status");
	bool allowed = r->ok && json_flag(status, "allowed");

	json_set_bool(q->right, "allowed", allowed);
	if (!r->ok)
		json_set_str(q->right, "problem", r->message);
	finish(q);
}

static void copy(struct json_object *to, const char *key, const char *value)
{
	if (*value)
		json_set_str(to, key, value);
}

/* Formats a permission, such as "patch services/status in kube-system". */
static struct json_object *describe(struct json_object *r)
{
	const char *sub = kube_json_str(r, "subresource"), *name = kube_json_str(r, "name");
	const char *ns = kube_json_str(r, "namespace");
	_cleanup_free_ char *s = xasprintf("%s %s%s%s%s%s%s%s", kube_json_str(r, "verb"),
					   kube_json_str(r, "resource"), *sub ? "/" : "", sub,
					   *name ? " " : "", name, *ns ? " in " : "", ns);

	return json_object_new_string(s);
}

static struct json_object *attributes_of(struct json_object *r)
{
	static const char *const keys[] = {"verb",        "group", "resource",
					   "subresource", "name",  "namespace"};
	struct json_object *attributes = json_object_new_object();

	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		copy(attributes, keys[i], kube_json_str(r, keys[i]));
	return attributes;
}

static void ask_right(struct gather *g, struct json_object *r)
{
	const char *account = kube_json_str(r, "account");
	struct question *q = begin(g, FACT_COUNT);
	struct json_object *review = json_object_new_object(), *spec = json_object_new_object();

	q->ref = (struct kube_ref){.resource = *account ? &access_reviews : &self_reviews};
	q->right = json_object_new_object();
	copy(q->right, "account", account);
	json_object_object_add(q->right, "permission", describe(r));
	json_object_array_add(g->facts->rights, q->right);
	if (*account) {
		_cleanup_free_ char *user =
			xasprintf("system:serviceaccount:%s:%s", g->facts->ns, account);
		_cleanup_free_ char *of_ns = xasprintf("system:serviceaccounts:%s", g->facts->ns);
		struct json_object *groups = json_object_new_array();

		json_append_str(groups, "system:serviceaccounts");
		json_append_str(groups, of_ns);
		json_append_str(groups, "system:authenticated");
		copy(spec, "user", user);
		json_object_object_add(spec, "groups", groups);
	}
	json_object_object_add(spec, "resourceAttributes", attributes_of(r));
	copy(review, "apiVersion", "authorization.k8s.io/v1");
	copy(review, "kind", q->ref.resource->kind);
	json_object_object_add(review, "spec", spec);
	kube_client_create(g->client, &q->ref, json_object_to_json_string(review), on_review, q);
	json_object_put(review);
}

/* Checks whether the current user has permission to configure MetalLB. */
static void ask_own_rights(struct gather *g)
{
	static const char *const kinds[] = {"ipaddresspools", "l2advertisements",
					    "bgpadvertisements", "bgppeers"};
	static const char *const verbs[] = {"create", "update", "delete"};

	for (size_t k = 0; k < ARRAY_SIZE(kinds); k++)
		for (size_t v = 0; v < ARRAY_SIZE(verbs); v++) {
			struct json_object *r = json_object_new_object();

			copy(r, "group", "metallb.io");
			copy(r, "resource", kinds[k]);
			copy(r, "verb", verbs[v]);
			copy(r, "namespace", g->facts->ns);
			ask_right(g, r);
			json_object_put(r);
		}
}

static bool ask_rights(struct gather *g, struct err *err)
{
	struct json_object *names = rights_names(doctor_find_ours(g->facts, FACT_DEPLOYMENTS));
	_cleanup_(buf_fini) struct buf yaml = {0};

	for (size_t i = 0; i < embedded_rbac_n; i++)
		buf_printf(&yaml, "%s\n---\n", embedded_rbac[i].text);
	struct json_object *rights = rights_of(buf_str(&yaml), g->facts->ns, names, err);

	json_object_put(names);
	if (!rights)
		return false;
	json_for_each (rights, right)
		ask_right(g, right);
	json_object_put(rights);
	ask_own_rights(g);
	return true;
}

/* ---- the webhook ---- */

static void on_probe(void *user, const struct kube_result *r)
{
	struct question *q = user;
	struct doctor_known *k = &q->g->facts->known[FACT_PROBE];

	if (r->status == 0) {
		k->problem = xstrdup(r->message);
	} else {
		k->value = json_object_new_object();
		json_set_int(k->value, "status", r->status);
		json_set_str(k->value, "message", r->message);
	}
	finish(q);
}

static void ask_probe(struct gather *g)
{
	struct question *q = begin(g, FACT_PROBE);
	_cleanup_(buf_fini) struct buf body = {0};

	q->ref = (struct kube_ref){.resource = &kube_ipaddresspools, .ns = g->facts->ns};
	buf_add_str(&body, "{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"IPAddressPool\","
			   "\"metadata\":{\"name\":\"doctor-probe\",\"namespace\":");
	buf_add_json_str(&body, g->facts->ns, strlen(g->facts->ns));
	buf_add_str(&body, "},\"spec\":{\"addresses\":[\"invalid\"]}}");
	kube_client_try(g->client, &q->ref, buf_str(&body), on_probe, q);
}

/* ---- entry points ---- */

/* Fetches the facts concurrently, and waits for all requests in flight. */
static void fetch_sets(struct gather *g, unsigned sets)
{
	for (enum doctor_fact fact = 0; fact < FACT_COUNT; fact++) {
		const struct fact_source *source = &fact_sources[fact];

		if (!(source->sets & sets))
			continue;
		struct question *q = begin(g, fact);

		q->ref = (struct kube_ref){source->resource, fact_source_ns(source, g->facts->ns),
					   source->name, NULL};
		if (source->name) {
			kube_client_get(g->client, &q->ref, on_object, q);
		} else {
			q->list = json_object_new_array();
			ask_page(q, NULL);
		}
	}
	if (g->n_open > 0)
		ev_run(g->loop, 0);
}

static bool parse_crds(struct json_object *list, struct err *err)
{
	for (size_t i = 0; i < embedded_crds_n; i++) {
		struct json_object *crd =
			yaml_parse_one(embedded_crds[i].text, embedded_crds[i].len, err);

		if (!crd)
			return err_wrap(err, "%s", embedded_crds[i].name);
		json_object_array_add(list, crd);
	}
	return true;
}

bool facts_fetch(struct kube_client *client, const char *ns, unsigned sets,
		 struct doctor_facts *facts, struct err *err)
{
	struct gather g = {.client = client,
			   .loop = kube_client_loop(client),
			   .facts = facts,
			   .protobuf = !(sets & FACTS_ALL_FIELDS)};
	const struct doctor_known *version = &facts->known[FACT_VERSION];

	facts->ns = ns;
	kube_client_get_path(client, "/version", on_object, begin(&g, FACT_VERSION));
	ev_run(g.loop, 0);
	if (!version->value)
		return err_set(err, "%s",
			       version->problem ? version->problem
						: "the server is not a Kubernetes API server");
	fetch_sets(&g, sets);
	if (sets & FACTS_STATUS)
		facts->known[FACT_VIP].value = vip_poll_once(client);
	if (!(sets & FACTS_DOCTOR))
		return true;
	facts->rights = json_object_new_array();
	facts->crds = json_object_new_array();
	if (!parse_crds(facts->crds, err) || !ask_rights(&g, err))
		return false;
	ask_probe(&g);
	fetch_sets(&g, doctor_has_metallb(facts) ? FACTS_MIGRATION : 0);
	return true;
}

bool facts_load(const struct cli_options *opt, unsigned sets, struct doctor_facts *facts,
		struct err *err)
{
	if (opt->bundle)
		return bundle_read(opt->bundle, facts, err);
	struct kube_client *client = cli_connect(opt, err);
	bool ok = client && facts_fetch(client, opt->ns, sets, facts, err);

	kube_client_free(client);
	return ok;
}
