/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognizing MetalLB's workloads, and deciding whether its controller is active.
 */
#include "operator/coexist/workload.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "tests/unit/support/helpers.h"

static void test_workload_classification(void **state)
{
	static const struct {
		const char *container;
		enum workload_kind kind;
	} cases[] = {
		{"{image: quay.io/metallb/controller:v0.14.9}", WORKLOAD_METALLB_CONTROLLER},
		{"{image: metallb/controller}", WORKLOAD_METALLB_CONTROLLER},
		{"{image: 'localhost:5000/metallb/speaker@sha256:12'}", WORKLOAD_METALLB_SPEAKER},
		{"{image: docker.io/bitnami/metallb-speaker:0.13}", WORKLOAD_METALLB_SPEAKER},
		{"{image: rancher/mirrored-metallb-controller:v0.13}", WORKLOAD_METALLB_CONTROLLER},
		{"{image: 'x/y@sha256:1', command: [/controller], env: [{name: "
		 "METALLB_ML_SECRET_NAME}]}",
		 WORKLOAD_METALLB_CONTROLLER},
		{"{image: x, env: [{name: METALLB_NODE_NAME}]}", WORKLOAD_METALLB_SPEAKER},
		{"{image: x, command: [/operator], env: [{name: METALLB_POD_NAME}]}",
		 WORKLOAD_OUR_OPERATOR},
		{"{image: 'r:5/a/metallb-c:1', command: [/speaker], env: [{name: "
		 "METALLB_PASSWORDS_SECRET, value: p}]}",
		 WORKLOAD_OUR_SPEAKER},
		/* Our image in MetalLB's DaemonSet; the MetalLB Operator adds a command. */
		{"{image: metallb-c, env: [{name: METALLB_NODE_NAME}]}", WORKLOAD_METALLB_SPEAKER},
		{"{image: metallb-c, command: [/speaker], env: [{name: METALLB_NODE_NAME}]}",
		 WORKLOAD_METALLB_SPEAKER},
		/* Our workloads, from a mirror with one repository for everything. */
		{"{image: metallb/speaker, command: [/speaker], env: [{name: "
		 "METALLB_PASSWORDS_SECRET, value: p}]}",
		 WORKLOAD_OUR_SPEAKER},
		{"{image: metallb/speaker, command: [/operator], env: [{name: METALLB_POD_NAME}]}",
		 WORKLOAD_OUR_OPERATOR},
		{"{image: metallb/speaker, command: [/operator]}", WORKLOAD_UNRELATED},
		{"{image: metallb/speaker, command: [/metallb-canary]}", WORKLOAD_UNRELATED},
		{"{image: metallb/speaker, command: [/speaker]}", WORKLOAD_UNRELATED},
		{"{image: metallb/controller, command: [/controller]}",
		 WORKLOAD_METALLB_CONTROLLER},
		{"{image: nginx, command: [/operator]}", WORKLOAD_UNRELATED},
		{"{image: metallb/frr}", WORKLOAD_UNRELATED},
		{"{}", WORKLOAD_UNRELATED},
		/* Names that share a prefix with MetalLB's or ours. */
		{"{image: metallb/controller2}", WORKLOAD_UNRELATED},
		{"{image: metallb/speake}", WORKLOAD_UNRELATED},
		{"{image: metallb/speaker/x}", WORKLOAD_UNRELATED},
		{"{image: metallb-c/speaker}", WORKLOAD_UNRELATED},
		{"{image: registry.metallb/speaker}", WORKLOAD_UNRELATED},
		{"{image: 'x:metallb-speaker'}", WORKLOAD_UNRELATED},
		{"{image: x, env: []}", WORKLOAD_UNRELATED},
		{"{image: x, env: [{name: METALLB_NODE}, {name: METALLB_NODE_NAME2}]}",
		 WORKLOAD_UNRELATED},
		{"{command: [/speaker2], env: [{name: A}, {name: METALLB_NODE_NAME}]}",
		 WORKLOAD_METALLB_SPEAKER},
		{"{command: [/operator2], env: [{name: METALLB_POD_NAME}]}",
		 WORKLOAD_METALLB_CONTROLLER},
		/* Only the first word of the command counts. */
		{"{command: [], env: [{name: METALLB_NODE_NAME}]}", WORKLOAD_METALLB_SPEAKER},
		{"{command: [sh, /speaker], env: [{name: METALLB_NODE_NAME}]}",
		 WORKLOAD_METALLB_SPEAKER},
		{"{command: [speaker, x], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}",
		 WORKLOAD_OUR_SPEAKER},
		{"{image: metallb/speaker, command: [/speaker], env: [{name: METALLB_NODE_NAME}]}",
		 WORKLOAD_METALLB_SPEAKER},
		/* No container, and two. */
		{"", WORKLOAD_UNRELATED},
		{"{image: metallb/frr}, {image: metallb/speaker}", WORKLOAD_METALLB_SPEAKER},
		{"{image: metallb/controller}, {image: metallb/speaker}",
		 WORKLOAD_METALLB_CONTROLLER},
	};
	struct err err;
	const char *image;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *text = xasprintf(
			"spec: {template: {spec: {containers: [%s]}}}", cases[i].container);
		json_object *o = yaml_parse_one(text, strlen(text), &err);

		assert_non_null(o);
		if (workload_classify(o, &image) != cases[i].kind)
			fail_msg("%s", cases[i].container);
		json_object *list = json_object_new_object(), *items = json_object_new_array();

		json_object_array_add(items, o);
		json_object_object_add(list, "items", items);
		assert_int_equal(pods_include_metallb_speaker(list),
				 cases[i].kind == WORKLOAD_METALLB_SPEAKER);
		json_object_put(list);
	}
}

#define POD(image) "{spec: {containers: [{image: " image "}]}}"

static json_object *list_of(const char *items)
{
	_cleanup_free_ char *text = xasprintf("items: [%s]", items);
	json_object *list = yaml_parse_one(text, strlen(text), &(struct err){0});

	assert_non_null(list);
	return list;
}

static void test_lists(void **state)
{
	static const struct {
		const char *items;
		bool has_speaker;
	} cases[] = {
		{"", false},
		{POD("nginx") "," POD("nginx"), false},
		{POD("nginx") "," POD("metallb/speaker"), true},
		{POD("metallb/speaker") "," POD("nginx"), true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		json_object *list = list_of(cases[i].items);

		assert_int_equal(pods_include_metallb_speaker(list), cases[i].has_speaker);
		json_object_put(list);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_workload_classification),
		cmocka_unit_test(test_lists),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
