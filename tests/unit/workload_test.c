/*
 * Recognizing MetalLB's workloads, and deciding whether its controller is active.
 */
#include "operator/coexist/workload.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "tests/unit/helpers.h"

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
		 "METALLB_NODE_NAME}]}",
		 WORKLOAD_OUR_SPEAKER},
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
		/* Only the first word of the command counts, and the image takes precedence. */
		{"{command: [], env: [{name: METALLB_NODE_NAME}]}", WORKLOAD_METALLB_SPEAKER},
		{"{command: [sh, /speaker], env: [{name: METALLB_NODE_NAME}]}",
		 WORKLOAD_METALLB_SPEAKER},
		{"{command: [speaker, x], env: [{name: METALLB_NODE_NAME}]}", WORKLOAD_OUR_SPEAKER},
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

/* Tracks whether MetalLB's controller is active as its Deployment changes. */
static void test_active_controller_detection(void **state)
{
	static const struct {
		int second;
		const char *deployments; /* spec and status of one Deployment, or "" */
		bool active;
	} steps[] = {
		/* The controller may still be starting. */
		{1, "spec: {replicas: 1}, status: {}", true},
		{50, "spec: {replicas: 1}, status: {readyReplicas: 1}", true},
		{100, "spec: {replicas: 1}, status: {readyReplicas: 0}", true},
		{109, "spec: {x: 1}, status: {readyReplicas: 0}", true},
		/* The controller has had no ready replica for one minute. */
		{110, "spec: {replicas: 1}, status: {readyReplicas: 0}", false},
		{120, "spec: {replicas: 1}, status: {readyReplicas: 1}", true},  /* recovered */
		{121, "spec: {replicas: 0}, status: {readyReplicas: 1}", false}, /* scaled down */
		{122, "", false},
	};
	struct foreign_controller w = {0};
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		const char *d = steps[i].deployments;
		_cleanup_free_ char *text =
			*d ? xasprintf("items: [{metadata: {name: controller}, %.*s, template: "
				       "{spec: {containers: [{image: metallb/controller}]}}}%s}]",
				       (int)(strchr(d, '}') - d), d, strchr(d, '}') + 1)
			   : xstrdup("items: []");
		json_object *list = yaml_parse_one(text, strlen(text), &err);

		if (!list)
			fail_msg("%s: %s", text, err.msg);
		const char *name =
			foreign_controller_active(&w, list, steps[i].second * USEC_PER_SEC);

		assert_int_equal(name != NULL, steps[i].active);
		json_object_put(list);
	}
}

#define POD(image) "{spec: {containers: [{image: " image "}]}}"
#define DEPLOYMENT(name, image, replicas)                                                          \
	"{metadata: {name: " name "}, spec: {replicas: " replicas ", template: " POD(image) "}}"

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
		const char *items, *controller;
		bool has_speaker;
	} cases[] = {
		{"", "", false},
		{POD("nginx") "," POD("nginx"), "", false},
		{POD("nginx") "," POD("metallb/speaker"), "", true},
		{POD("metallb/speaker") "," POD("nginx"), "", true},
		{DEPLOYMENT("a", "nginx", "1"), "", false},
		{DEPLOYMENT("a", "nginx", "1") "," DEPLOYMENT("b", "metallb/controller", "2"), "b",
		 false},
		{DEPLOYMENT("a", "metallb/controller",
			    "0") "," DEPLOYMENT("b", "metallb/controller", "1"),
		 "b", false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		json_object *list = list_of(cases[i].items);
		const char *name =
			foreign_controller_active(&(struct foreign_controller){0}, list, 1);

		assert_string_equal(name ? name : "", cases[i].controller);
		assert_int_equal(pods_include_metallb_speaker(list), cases[i].has_speaker);
		json_object_put(list);
	}
}

/* For a controller that is never ready, the timeout starts at the first poll. */
static void test_timeout(void **state)
{
	const usec_t start = 10 * FOREIGN_CONTROLLER_TIMEOUT;
	json_object *list = list_of(DEPLOYMENT("a", "metallb/controller", "1"));
	struct foreign_controller w = {0};

	(void)state;
	assert_non_null(foreign_controller_active(&w, list, start));
	assert_non_null(
		foreign_controller_active(&w, list, start + FOREIGN_CONTROLLER_TIMEOUT - 1));
	assert_null(foreign_controller_active(&w, list, start + FOREIGN_CONTROLLER_TIMEOUT));
	json_object_put(list);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_workload_classification),
		cmocka_unit_test(test_active_controller_detection),
		cmocka_unit_test(test_lists),
		cmocka_unit_test(test_timeout),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
