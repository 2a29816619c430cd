/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares docs_apply(), which checks objects in batches, with a webhook that reviews one object
 * after the other. The sequences are random, and can start with stored objects.
 */
#include "operator/cli/input/apply.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/webhook/admission/admit.h"

#define PEER "myASN: 1, peerASN: 2, peerAddress: "

/* The specs of a kind have the same fields, because the API server would fill in the defaults. */
static const struct {
	const char *kind;
	enum fact fact;
	const char *specs[4];
} kinds[] = {
	{"IPAddressPool",
	 FACT_POOLS,
	 {"{addresses: [10.0.0.0/24]}", "{addresses: [10.0.0.0/25]}",
	  "{addresses: [10.0.0.128/25]}", "{addresses: ['fd00::/120']}"}},
	{"BGPAdvertisement",
	 FACT_BGPADVS,
	 {"{aggregationLength: 32, localPref: 1}", "{aggregationLength: 32, localPref: 2}",
	  "{aggregationLength: 24, localPref: 1}", "{aggregationLength: 33, localPref: 1}"}},
	{"BGPPeer",
	 FACT_PEERS,
	 {"{" PEER "10.1.0.1, bfdProfile: ''}", "{" PEER "10.1.0.2, bfdProfile: ''}",
	  "{" PEER "10.1.0.1, bfdProfile: a}", "{" PEER "10.1.0.3, bfdProfile: b}"}},
	{"BFDProfile",
	 FACT_BFDS,
	 {"{echoMode: true}", "{echoMode: true}", "{echoMode: false}", "{echoMode: false}"}},
	{"Community",
	 FACT_COMMUNITIES,
	 {"{communities: [{name: p, value: '1:1'}]}", "{communities: [{name: p, value: '1:2'}]}",
	  "{communities: [{name: q, value: '1:1'}]}", "{communities: [{name: q, value: z}]}"}},
};

static json_object *random_object(unsigned *seed, enum fact *fact)
{
	size_t k = (size_t)rand_r(seed) % ARRAY_SIZE(kinds);
	const char *spec = kinds[k].specs[rand_r(seed) % 4];
	const char *name = (const char *[]){"a", "b", "c"}[rand_r(seed) % 3];

	*fact = kinds[k].fact;
	return json_new("{'apiVersion':%s, 'kind':%s, 'metadata':{'name':%s, 'namespace':'ns'}, "
			"'spec':%p}",
			*fact == FACT_PEERS ? "metallb.io/v1beta2" : "metallb.io/v1beta1",
			kinds[k].kind, name, yaml_parse_one(spec, strlen(spec), NULL));
}

/* Adds the object to `stored` if the webhook admits it. */
static bool admit(struct docs *stored, enum bgp_backend backend, json_object *json)
{
	struct admit_snapshot s = {.ns = "ns", .backend = backend};
	struct admit_result result;
	struct doc_lists lists;

	doc_lists_init(&lists, stored, stored->n);
	s.objs = lists.objs;
	admit_snapshot_build(&s);
	docs_add(stored, json_object_get(json), "-", 0);
	struct doc *doc = &stored->items[stored->n - 1];

	assert_true(doc_decode(stored, doc));
	admit_object(&s, ADMIT_CREATE, doc->obj, NULL, &result);
	bool allowed = result.allowed;

	if (!allowed)
		doc->obj = api_object_free(doc->obj);
	admit_result_fini(&result);
	admit_snapshot_fini(&s);
	doc_lists_fini(&lists);
	return allowed;
}

/* Returns whether the webhook admitted the whole sequence. */
static bool compare(unsigned run)
{
	const struct cli_options opt = {.backend = run % 2 ? "frr-k8s" : "native"};
	enum bgp_backend backend = run % 2 ? BACKEND_FRR_K8S : BACKEND_NATIVE;
	_cleanup_(facts_fini) struct facts facts = {.ns = "ns"};
	_cleanup_(docs_fini) struct docs reference = {0}, docs = {0};
	unsigned seed = run;
	bool admitted = true;
	enum fact fact;

	docs_init(&reference, &facts);
	for (unsigned i = 0; i < run % 7; i++) {
		_cleanup_(json_putp) json_object *json = random_object(&seed, &fact);
		json_object **list = &facts.results[fact].value;

		*list = *list ?: json_new("{'items':[]}");
		if (!json_find_named(*list, kube_meta_str(json, "name")) &&
		    admit(&reference, backend, json))
			json_append(kube_json_get(*list, "items"), "%p", json_object_get(json));
	}
	docs_init(&docs, &facts);
	for (unsigned i = 0; i <= run % 9; i++) {
		json_object *json = random_object(&seed, &fact);

		admitted &= admit(&reference, backend, json);
		docs_add(&docs, json, "-", i);
	}
	docs_apply(&docs, &facts, &opt);
	if (admitted == (json_find(docs.findings, "severity", "error") != NULL))
		fail_msg("run %u: %s", run, json_object_to_json_string(docs.findings));
	return admitted;
}

static void test_same_result_as_the_webhook(void **state)
{
	unsigned runs = 1000, admitted = 0;

	(void)state;
	for (unsigned run = 0; run < runs; run++)
		admitted += compare(run);
	assert_in_range(admitted, runs / 5, runs - runs / 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_same_result_as_the_webhook)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
