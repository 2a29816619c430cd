/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs admission against the cases of webhook_cases.yaml. Each invalid object must be denied with
 * the expected message, and its valid counterpart must be allowed.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/schema.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/webhook/admission/admit.h"

#define NS   "metallb-system"
#define PATH SOURCE_DIR "/tests/e2e/admission/webhook_cases.yaml"

static const struct {
	const char *kind, *api_version;
	enum api_kind which;
} kinds[] = {
	{"IPAddressPool", "metallb.io/v1beta1", API_IPADDRESSPOOL},
	{"L2Advertisement", "metallb.io/v1beta1", API_L2ADVERTISEMENT},
	{"BGPAdvertisement", "metallb.io/v1beta1", API_BGPADVERTISEMENT},
	{"BGPPeer", "metallb.io/v1beta2", API_BGPPEER},
	{"BFDProfile", "metallb.io/v1beta1", API_BFDPROFILE},
	{"Community", "metallb.io/v1beta1", API_COMMUNITY},
	{"MetalLB", "metallb.io/v1beta1", API_METALLB},
	{"Secret", "v1", API_SECRET},
};

static json_object *get(json_object *o, const char *name)
{
	json_object *v = NULL;

	json_object_object_get_ex(o, name, &v);
	return v;
}

static const char *text(json_object *o, const char *name)
{
	return get(o, name) ? json_object_get_string(get(o, name)) : "";
}

static size_t kind_of(json_object *row)
{
	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (strcmp(kinds[i].kind, text(row, "kind")) == 0)
			return i;
	fail_msg("%s: unknown kind", text(row, "id"));
	return 0;
}

/* Builds the object as the API server would store it. */
static json_object *make_object(json_object *row, const char *name, json_object *spec,
				json_object *extra_meta)
{
	size_t k = kind_of(row);
	json_object *o = json_object_new_object(), *meta = json_object_new_object();
	const char *version = text(row, "version");
	_cleanup_free_ char *api =
		*version ? xasprintf("metallb.io/%s", version) : xstrdup(kinds[k].api_version);

	json_object_object_add(o, "apiVersion", json_object_new_string(api));
	json_object_object_add(o, "kind", json_object_new_string(kinds[k].kind));
	json_object_object_add(meta, "name", json_object_new_string(name));
	json_object_object_add(meta, "namespace", json_object_new_string(NS));
	if (extra_meta) {
		json_object_object_foreach(extra_meta, key, value)
			json_object_object_add(meta, key, json_object_get(value));
	}
	json_object_object_add(o, "metadata", meta);
	if (spec)
		json_object_object_add(o, "spec", json_object_get(spec));
	return o;
}

/* The objects that already exist in the cluster. */
struct cluster {
	struct api_object *owned[16];
	const void *lists[ARRAY_SIZE(kinds)][16];
	size_t n_owned, n[ARRAY_SIZE(kinds)];
	struct node node;
	const struct node *nodes[1];
	struct admit_snapshot snapshot;
};

static void cluster_add(struct cluster *cl, json_object *existing)
{
	size_t k = kind_of(existing);
	json_object *o = make_object(existing, text(existing, "name"), get(existing, "spec"), NULL);
	struct err err;

	json_object_object_foreach(existing, key,
				   value) if (strcmp(key, "type") == 0 || strcmp(key, "data") == 0)
		json_object_object_add(o, key, json_object_get(value));
	struct api_object *object = api_decode(kinds[k].which, o, &err);

	if (!object)
		fail_msg("given: %s", err.msg);
	json_object_put(o);
	cl->owned[cl->n_owned++] = object;
	cl->lists[k][cl->n[k]++] = object;
}

static void cluster_init(struct cluster *cl, json_object *existing)
{
	*cl = (struct cluster){0};
	cl->node.obj.meta = (struct meta){.name = "node", .namespace = "", .uid = ""};
	cl->nodes[0] = &cl->node;
	for (size_t i = 0; existing && i < json_object_array_length(existing); i++)
		cluster_add(cl, json_object_array_get_idx(existing, i));
	cl->snapshot = (struct admit_snapshot){
		.ns = NS,
		.backend = BACKEND_FRR,
		.objs =
			{
				.pools = (void *)cl->lists[0],
				.n_pools = cl->n[0],
				.l2advs = (void *)cl->lists[1],
				.n_l2advs = cl->n[1],
				.bgpadvs = (void *)cl->lists[2],
				.n_bgpadvs = cl->n[2],
				.peers = (void *)cl->lists[3],
				.n_peers = cl->n[3],
				.bfds = (void *)cl->lists[4],
				.n_bfds = cl->n[4],
				.communities = (void *)cl->lists[5],
				.n_communities = cl->n[5],
				.secrets = (void *)cl->lists[7],
				.n_secrets = cl->n[7],
				.nodes = cl->nodes,
				.n_nodes = 1,
				.bgp_extras = "",
			},
	};
}

static void cluster_fini(struct cluster *cl)
{
	for (size_t i = 0; i < cl->n_owned; i++)
		api_object_free(cl->owned[i]);
}

/* Returns the review response, which the caller releases. Consumes `object` and `old`. */
static json_object *review(const struct cluster *cl, size_t k, const char *operation,
			   json_object *object, json_object *old)
{
	_cleanup_(buf_fini) struct buf out = {0};
	json_object *root = json_object_new_object(), *request = json_object_new_object();
	struct admit_outcome outcome;

	json_object_object_add(root, "apiVersion", json_object_new_string("admission.k8s.io/v1"));
	json_object_object_add(root, "kind", json_object_new_string("AdmissionReview"));
	json_object_object_add(request, "uid", json_object_new_string("u"));
	json_object_object_add(request, "operation", json_object_new_string(operation));
	json_object_object_add(request, "object", object);
	json_object_object_add(request, "oldObject", old);
	json_object_object_add(root, "request", request);
	const char *body = json_object_to_json_string(root);

	assert_int_equal(
		admit_review(&cl->snapshot, kinds[k].which, body, strlen(body), &out, &outcome),
		200);
	json_object_put(root);
	json_object *response = json_tokener_parse(buf_str(&out));

	assert_non_null(response);
	assert_int_equal(outcome.allowed,
			 json_object_get_boolean(get(get(response, "response"), "allowed")));
	return response;
}

static json_object *review_case(json_object *row, bool bad)
{
	size_t k = kind_of(row);
	const char *id = text(row, "id");
	json_object *spec = get(row, bad ? "bad" : "good"), *response;
	json_object *meta = get(row, bad ? "badMeta" : "goodMeta"), *old = NULL, *object;
	bool deletes = json_object_get_boolean(get(row, "delete"));
	struct cluster cl;

	cluster_init(&cl, deletes && !bad ? NULL : get(row, "given"));
	object = make_object(row, id, spec, meta);
	if (get(row, "old")) {
		old = make_object(row, id, get(row, "old"), NULL);
		struct err err;
		struct api_object *before = api_decode(kinds[k].which, old, &err);

		assert_non_null(before);
		cl.owned[cl.n_owned++] = before;
		cl.lists[k][cl.n[k]] = before;
		cl.n[k]++;
	}
	struct admit_snapshot *s = &cl.snapshot;
	size_t *counts[] = {&s->objs.n_pools, &s->objs.n_l2advs, &s->objs.n_bgpadvs,
			    &s->objs.n_peers, &s->objs.n_bfds,   &s->objs.n_communities};
	if (k < ARRAY_SIZE(counts))
		*counts[k] = cl.n[k];
	admit_snapshot_build(s);
	response = deletes ? review(&cl, k, "DELETE", NULL, object)
			   : review(&cl, k, old ? "UPDATE" : "CREATE", object, old);
	admit_snapshot_fini(s);
	cluster_fini(&cl);
	return response;
}

static size_t rows_failed;

static void row_fail(json_object *row, const char *what, const char *got)
{
	print_error("%s: %s: %s\n", text(row, "id"), what, got);
	rows_failed++;
}

/* Checks that schema validation reports the expected field, or nothing for a valid object. */
static void check_schema(json_object *row, bool bad)
{
	json_object *o = make_object(row, text(row, "id"), get(row, bad ? "bad" : "good"),
				     get(row, bad ? "badMeta" : "goodMeta"));
	struct schema_report report;
	bool found = false;

	api_schema_check(kinds[kind_of(row)].which, o, NULL, &report);
	for (size_t i = 0; i < report.n_issues; i++)
		found |= strcmp(report.issues[i].field, text(row, "message")) == 0;
	if (bad && !found)
		row_fail(row, "not rejected by the schema", text(row, "message"));
	if (!bad && report.n_issues > 0)
		row_fail(row, "valid object rejected by the schema", report.issues[0].field);
	schema_report_fini(&report);
	json_object_put(o);
}

static void check_row(json_object *row)
{
	json_object *bad = review_case(row, true), *good = review_case(row, false);
	const char *why = text(get(get(bad, "response"), "status"), "message");
	bool schema = json_object_get_boolean(get(row, "schema"));

	if (schema)
		check_schema(row, true);
	else if (json_object_get_boolean(get(get(bad, "response"), "allowed")))
		row_fail(row, "allowed", "");
	else if (!strstr(why, text(row, "message")))
		row_fail(row, text(row, "message"), why);
	check_schema(row, false);
	if (!json_object_get_boolean(get(get(good, "response"), "allowed")))
		row_fail(row, "valid object denied",
			 text(get(get(good, "response"), "status"), "message"));
	json_object_put(bad);
	json_object_put(good);
}

static json_object *read_table(void)
{
	_cleanup_(buf_fini) struct buf all = {0};
	char chunk[4096];
	struct err err = {0};
	size_t n;
	FILE *f = fopen(PATH, "r");

	assert_non_null(f);
	while ((n = fread(chunk, 1, sizeof(chunk), f)) > 0)
		buf_add(&all, chunk, n);
	fclose(f);
	json_object *table = yaml_parse_one(all.data, all.len, &err);

	if (!table)
		fail_msg("%s", err.msg);
	return table;
}

static void test_table(void **state)
{
	json_object *table = read_table();
	size_t n = json_object_array_length(table);

	(void)state;
	assert_true(n >= 120);
	for (size_t i = 0; i < n; i++)
		check_row(json_object_array_get_idx(table, i));
	json_object_put(table);
	assert_int_equal(rows_failed, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_table)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
