/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Installation status conditions and CRD upgrades.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/install/crd_plan.h"
#include "operator/install/manifests/embed.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

/* ---- pods ---- */

#define POD(status)                                                                                \
	"{'metadata':{'name':'p','namespace':'n'},'spec':{'nodeName':'node-3'},'status':" status "}"
#define CONTAINER(state) "{'containerStatuses':[{'image':'i:1','state':" state "}]}"
#define READY            "{'conditions':[{'type':'Ready','status':'True'}]}"

static void test_pods(void **state)
{
	static const struct {
		const char *pod, *problem;
	} cases[] = {
		{POD(READY), ""},
		{POD("{}"), "pod is starting"},
		{POD(CONTAINER("{'waiting':{'reason':'ImagePullBackOff','message':'no'}}")),
		 "image i:1 cannot be pulled (ImagePullBackOff: no)"},
		{POD(CONTAINER("{'waiting':{'reason':'ErrImagePull'}}")),
		 "image i:1 cannot be pulled (ErrImagePull)"},
		{POD("{'containerStatuses':[{'image':'sidecar','ready':true,'state':{'running':{}}}"
		     ","
		     "{'image':'i:1','state':{'waiting':{'reason':'ErrImagePull'}}}]}"),
		 "image i:1 cannot be pulled (ErrImagePull)"},
		{POD(CONTAINER(
			 "{'waiting':{'reason':'CreateContainerConfigError','message':'secret'}}")),
		 "container failed to start (CreateContainerConfigError: secret)"},
		{POD(CONTAINER("{'waiting':{'reason':'CrashLoopBackOff'}},"
			       "'lastState':{'terminated':{'exitCode':3}}")),
		 "container is in CrashLoopBackOff with exit code 3"},
		{POD(CONTAINER("{'terminated':{'exitCode':4}}")),
		 "container terminated with exit code 4"},
		{POD(CONTAINER("{'running':{}}")),
		 "pod is running but not ready (see the log of p)"},
		{POD("{'conditions':[{'type':'PodScheduled','status':'False','message':'no "
		     "room'}]}"),
		 "pod cannot be scheduled (no room)"},
		{POD("{'message':'evicted'}"), "evicted"},
		{"{'metadata':{'deletionTimestamp':'t'},'status':" READY "}",
		 "previous pod is terminating"},
		{"[]", "pod is starting"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		json_object *o = json_tokener_parse(cases[i].pod);
		struct err err;
		struct speaker_pod *p = speaker_pod_decode(o, &err);

		assert_non_null(o);
		assert_string_equal(p->not_ready_reason, cases[i].problem);
		assert_int_equal(p->ready, !*cases[i].problem);
		speaker_pod_free(p);
		json_object_put(o);
	}
}

static void test_pod_node(void **state)
{
	static const char text[] =
		"{'spec':{'affinity':{'nodeAffinity':{"
		"'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTerms':[{"
		"'matchFields':[{'key':'metadata.name','values':['node-7']}]}]}}}}}";
	json_object *o = json_tokener_parse(text);
	struct err err;
	struct speaker_pod *p = speaker_pod_decode(o, &err);

	(void)state;
	assert_string_equal(p->node, "node-7");
	speaker_pod_free(p);
	json_object_put(o);
}

/* ---- status ---- */

static const struct rollout done = {true, true, 3, 3, 3, 3}, half = {true, true, 3, 1, 2, 2};

static void test_status(void **state)
{
	struct speaker_pod bad = {.node = (char *)(uintptr_t) "node-3",
				  .name = (char *)(uintptr_t) "p",
				  .not_ready_reason =
					  (char *)(uintptr_t) "image x cannot be pulled"};
	struct speaker_pod good = {.node = bad.node, .not_ready_reason = bad.name, .ready = true};
	const struct speaker_pod *const pods[] = {&good, &bad};
	const struct speaker_pod *const many[] = {&bad, &bad, &bad, &bad, &bad};
	const struct {
		struct install_observed facts;
		enum install_state state;
		const char *reason, *part; /* part is a substring of the message */
	} cases[] = {
		{{.rollout = done}, INSTALL_AVAILABLE, "Available", "ready on 3 nodes"},
		{{.rollout = {.observed = true}},
		 INSTALL_PROGRESSING,
		 "Progressing",
		 "creating the speaker DaemonSet"},
		{{.rollout = {true, false, 3, 3, 3, 3}},
		 INSTALL_PROGRESSING,
		 "Progressing",
		 "3 of 3"},
		{{.rollout = half, .pods = pods, .n_pods = 2},
		 INSTALL_PROGRESSING,
		 "Progressing",
		 "1 of 3 nodes have speaker new, 2 of 3 speakers are ready; speaker not ready on "
		 "node-3: image x cannot be pulled"},
		{{.rollout = half, .pods = many, .n_pods = 5},
		 INSTALL_PROGRESSING,
		 "Progressing",
		 "and on 2 more nodes"},
		{{.rollout = half, .pods = pods, .n_pods = 2, .stalled = true},
		 INSTALL_DEGRADED,
		 "RolloutStalled",
		 "speaker not ready on node-3: image x cannot be pulled; the rollout to the "
		 "remaining nodes"},
		{{.rollout = done,
		  .failure = "patch daemonsets.apps: 403 Forbidden",
		  .forbidden = true},
		 INSTALL_DEGRADED,
		 "Forbidden",
		 "patch daemonsets.apps: 403 Forbidden; the operator's ServiceAccount needs"},
		{{.rollout = done, .failure = "no answer"},
		 INSTALL_DEGRADED,
		 "FailedToSyncMetalLBResources",
		 "no answer"},
		{{.rollout = done, .invalid = "spec.x: no", .failure = "no answer"},
		 INSTALL_DEGRADED,
		 "InvalidSpec",
		 "spec.x: no; the running speakers are unchanged"},
		{{.rollout = done, .frr_missing = true},
		 INSTALL_DEGRADED,
		 "FRRConfigurationMissing",
		 "install frr-k8s, or set spec.bgpBackend"},
		{{.rollout = half, .frr_missing = true, .pods = pods, .n_pods = 2},
		 INSTALL_PROGRESSING,
		 "Progressing",
		 "speaker not ready on node-3"},
		{{.wrong_name = "other"},
		 INSTALL_DEGRADED,
		 "IncorrectMetalLBResourceName",
		 "Incorrect MetalLB resource name: other"},
		{{.rollout = done, .note = "by the way"},
		 INSTALL_AVAILABLE,
		 "Available",
		 "nodes; by the way"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct install_observed obs = cases[i].facts;
		struct install_status st;

		obs.invalid = obs.invalid ? obs.invalid : "";
		obs.failure = obs.failure ? obs.failure : "";
		obs.note = obs.note ? obs.note : "";
		obs.image = "new";
		install_evaluate(&obs, &st);
		assert_int_equal(st.state, cases[i].state);
		assert_string_equal(st.reason, cases[i].reason);
		if (!strstr(buf_str(&st.message), cases[i].part))
			fail_msg("%zu: %s", i, buf_str(&st.message));
		buf_fini(&st.message);
	}
}

#define DEPLOYMENT(spec, generation, replicas, updated, ready, conditions)                         \
	"{'metadata':{'name':'d','generation':" #generation "},'spec':{'replicas':2" spec "},"     \
	"'status':{'observedGeneration':1,'replicas':" #replicas ",'updatedReplicas':" #updated    \
	",'readyReplicas':" #ready ",'conditions':[" conditions "]}}"
#define COMPLETE  "{'reason':'NewReplicaSetAvailable'}"
#define UPDATING  "{'reason':'ReplicaSetUpdated'}"
#define TIMED_OUT "{'reason':'ProgressDeadlineExceeded','message':'timed out'}"
#define NO_PODS   "{'type':'ReplicaFailure','status':'True','message':'no class'}"

static void assert_status(struct install_observed obs, const char *reason, const char *part)
{
	struct install_status st;

	obs.invalid = obs.failure = obs.note = obs.image = "";
	install_evaluate(&obs, &st);
	if (strcmp(st.reason, reason) != 0 || !strstr(buf_str(&st.message), part))
		fail_msg("expected %s: %s, got %s: %s", reason, part, st.reason,
			 buf_str(&st.message));
	assert_int_equal(st.state == INSTALL_AVAILABLE, strcmp(reason, "Available") == 0);
	buf_fini(&st.message);
}

static void test_status_covers_the_deployments(void **state)
{
	static const struct {
		const char *deployment, *reason, *part;
	} cases[] = {
		{DEPLOYMENT("", 1, 2, 2, 2, COMPLETE), "Available", ""},
		/* A drain, and a quota that rejects the evicted pod's replacement. */
		{DEPLOYMENT("", 1, 2, 2, 1, COMPLETE), "Available", ""},
		{DEPLOYMENT("", 1, 1, 1, 1, COMPLETE "," NO_PODS), "Available", ""},
		{DEPLOYMENT("", 2, 2, 2, 2, COMPLETE), "Progressing", "Deployment d is incomplete"},
		{DEPLOYMENT("", 1, 3, 1, 2, UPDATING), "Progressing", "Deployment d is incomplete"},
		{DEPLOYMENT("", 1, 2, 2, 1, UPDATING), "Progressing", "Deployment d is incomplete"},
		{DEPLOYMENT("", 1, 2, 0, 2, UPDATING "," NO_PODS), "Progressing", ": no class"},
		{DEPLOYMENT(",'paused':true", 1, 2, 0, 2, ""), "Progressing", "d is paused"},
		{DEPLOYMENT("", 1, 3, 1, 2, TIMED_OUT), "RolloutStalled", ": timed out"},
		{DEPLOYMENT("", 1, 2, 2, 2, TIMED_OUT), "Available", ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(json_putp) json_object *o = json_tokener_parse(cases[i].deployment);

		assert_non_null(o);
		assert_status((struct install_observed){.rollout = done, .deployments = {o, NULL}},
			      cases[i].reason, cases[i].part);
		assert_status((struct install_observed){.rollout = done, .deployments = {NULL, o}},
			      cases[i].reason, cases[i].part);
	}
}

static void test_status_covers_held_speakers(void **state)
{
	_cleanup_(json_putp) json_object *o =
		json_tokener_parse("{'spec':{'containers':[{'image':'metallb/speaker'}]}}");
	struct speaker_pod *held = speaker_pod_decode(o, &(struct err){0});
	const struct speaker_pod *const pods[] = {held, held};

	(void)state;
	assert_status((struct install_observed){.rollout = done, .pods = pods, .n_pods = 2},
		      "Progressing", "MetalLB's speaker still runs on 2 nodes");
	speaker_pod_free(held);
}

static struct metallb *resource(const char *conditions)
{
	_cleanup_free_ char *text =
		xasprintf("{'apiVersion':'metallb.io/v1beta1','kind':'MetalLB',"
			  "'metadata':{'name':'metallb','namespace':'n','generation':2},'spec':{},"
			  "'status':%s}",
			  conditions);
	json_object *json = json_tokener_parse(text);
	struct err err;
	struct api_object *o = api_decode(API_METALLB, json, &err);

	json_object_put(json);
	if (!o)
		fail_msg("%s", err.msg);
	return (struct metallb *)(void *)o;
}

static const struct install_extra_conditions none = {0};

/* Unchanged conditions are not rewritten, and lastTransitionTime changes only with the status. */
static void test_conditions(void **state)
{
	const usec_t early = 1000 * USEC_PER_SEC, late = 2000 * USEC_PER_SEC;
	struct install_observed obs = {
		.invalid = "", .failure = "", .note = "", .image = "i", .rollout = done};
	struct install_status st;
	struct metallb *m = resource("{}");
	struct buf first = {0}, second = {0};

	(void)state;
	install_evaluate(&obs, &st);
	assert_true(install_patch(m, &st, &none, early, &first));
	json_object *patch = json_tokener_parse(buf_str(&first));

	assert_non_null(patch);
	arena_free(m->obj.arena);
	m = resource(json_object_to_json_string(kube_json_get(patch, "status")));
	assert_int_equal(m->n_conditions, 4);
	assert_string_equal(m->conditions[0].type, "Available");
	assert_string_equal(m->conditions[1].type, "Upgradeable");
	assert_string_equal(m->conditions[2].type, "Progressing");
	assert_string_equal(m->conditions[3].type, "Degraded");
	for (size_t i = 0; i < m->n_conditions; i++)
		assert_string_not_equal(m->conditions[i].message, "");
	assert_string_equal(m->conditions[0].status, "True");
	assert_string_equal(m->conditions[3].status, "False");
	assert_int_equal(m->conditions[0].observed_generation, 2);
	assert_false(install_patch(m, &st, &none, late, &second));
	buf_fini(&st.message);
	buf_clear(&second);

	obs.note = "new";
	install_evaluate(&obs, &st);
	assert_true(install_patch(m, &st, &none, late, &second));
	assert_null(strstr(buf_str(&second), "00:33:20"));
	buf_fini(&st.message);
	buf_clear(&second);

	obs.rollout = half;
	install_evaluate(&obs, &st);
	assert_true(install_patch(m, &st, &none, late, &second));
	assert_non_null(strstr(buf_str(&second), "00:33:20")); /* Available became False. */
	assert_non_null(strstr(buf_str(&second), "00:16:40")); /* Degraded is still False. */
	buf_fini(&st.message);
	buf_fini(&first);
	buf_fini(&second);
	json_object_put(patch);
	arena_free(m->obj.arena);
}

static struct metallb *patched(struct metallb *m, const struct buf *patch)
{
	json_object *json = json_tokener_parse(buf_str(patch));

	assert_non_null(json);
	arena_free(m->obj.arena);
	m = resource(json_object_to_json_string(kube_json_get(json, "status")));
	json_object_put(json);
	return m;
}

/* An extra condition exists alongside the standard ones only while its cause persists. */
static void test_extra_conditions(void **state)
{
	const struct install_extra_conditions one = {{{INSTALL_LAYER2_DEGRADED, "R", "fix it"}}, 1};
	struct install_observed obs = {
		.invalid = "", .failure = "", .note = "", .image = "i", .rollout = done};
	struct install_status st;
	struct metallb *m = resource("{}");
	_cleanup_(buf_fini) struct buf with = {0}, without = {0};

	(void)state;
	install_evaluate(&obs, &st);
	assert_true(install_patch(m, &st, &one, USEC_PER_SEC, &with));
	m = patched(m, &with);
	assert_int_equal(m->n_conditions, 5);
	assert_string_equal(m->conditions[4].type, INSTALL_LAYER2_DEGRADED);
	assert_string_equal(m->conditions[4].status, "True");
	assert_string_equal(m->conditions[4].message, "fix it");
	buf_clear(&with);
	assert_false(install_patch(m, &st, &one, 2 * USEC_PER_SEC, &with));
	assert_true(install_patch(m, &st, &none, 2 * USEC_PER_SEC, &without));
	m = patched(m, &without);
	assert_int_equal(m->n_conditions, 4);
	buf_fini(&st.message);
	arena_free(m->obj.arena);
}

/* ---- CRDs ---- */

/* These CRDs are YAML, to avoid escaping. */
#define CRD(versions, more)                                                                        \
	"{metadata: {name: x, resourceVersion: '9', annotations: {other: o}}, "                    \
	"spec: {names: {plural: xs}, versions: [" versions "]}" more "}"
#define VERSION(name, fields)                                                                      \
	"{name: " name ", storage: true, schema: {openAPIV3Schema: {properties: {" fields "}}}}"
#define LIST(fields) "list: {type: array, items: {type: object, properties: {" fields "}}}"
#define OURS         VERSION("v1", "a: {maximum: 2}, " LIST("b: {}"))
#define STORED       ", status: {storedVersions: [v0, v1]}"

static json_object *crd_parse(const char *text)
{
	struct err err = {0};
	json_object *crd = yaml_parse_one(text, strlen(text), &err);

	if (!crd)
		fail_msg("%s: %s", text, err.msg);
	return crd;
}

static void test_crds(void **state)
{
	static const struct {
		const char *live;
		enum crd_action action;
		const char *update;
	} cases[] = {
		{CRD(OURS, ""), CRD_CURRENT},
		/* Any change upgrades the CRD: a field at any depth, or a limit. */
		{CRD(VERSION("v1", LIST("b: {}")), ""), CRD_WRITE, CRD(OURS, "")},
		{CRD(VERSION("v1", "a: {maximum: 2}, " LIST("")), ""), CRD_WRITE, CRD(OURS, "")},
		{CRD(VERSION("v1", "a: {maximum: 1}, " LIST("b: {}")), ""), CRD_WRITE,
		 CRD(OURS, "")},
		/* A CRD with an additional field or version is left alone. */
		{CRD(VERSION("v1", "a: {}, z: {}, " LIST("b: {}")), ""), CRD_NEWER},
		{CRD(VERSION("v1", "a: {}, " LIST("b: {}, z: {}")), ""), CRD_NEWER},
		{CRD(OURS "," VERSION("v2", ""), ""), CRD_NEWER},
		/* So is a CRD with a wider range. An upgrade does not narrow the range either. */
		{CRD(VERSION("v1", "a: {maximum: 3}, " LIST("b: {}")), ""), CRD_NEWER},
		{CRD(VERSION("v1", "a: {maximum: 3}, " LIST("")), ""), CRD_WRITE,
		 CRD(VERSION("v1", "a: {maximum: 3}, " LIST("b: {}")), "")},
		/* If each side has a field of its own, both are kept, unless the type changed. */
		{CRD(VERSION("v1", "z: {}, " LIST("z: {}")), ""), CRD_WRITE,
		 CRD(VERSION("v1", "a: {maximum: 2}, z: {}, " LIST("b: {}, z: {}")), "")},
		{CRD(VERSION("v1", "list: {type: object, properties: {z: {}}}"), ""), CRD_WRITE,
		 CRD(OURS, "")},
		/* A response that is no CRD must not crash the operator. */
		{"{}", CRD_WRITE,
		 "{metadata: {}, spec: {names: {plural: xs}, versions: [" OURS "]}}"},
		/* An upgrade keeps an unknown version only if it is in storedVersions. */
		{CRD("{name: v0, storage: true}, {name: v2}", STORED), CRD_WRITE,
		 CRD(OURS ", {name: v0, storage: false}", STORED)},
	};
	json_object *ours = crd_parse(CRD(OURS, ""));

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		json_object *live = crd_parse(cases[i].live), *update = NULL, *again = NULL;
		json_object *want = cases[i].update ? crd_parse(cases[i].update) : NULL;

		if (crd_plan(live, ours, &update) != cases[i].action ||
		    !json_object_equal(update, want))
			fail_msg("case %zu: %s", i, json_object_to_json_string(update));
		if (update)
			assert_int_not_equal(crd_plan(update, ours, &again), CRD_WRITE);
		json_object_put(want);
		json_object_put(update);
		json_object_put(live);
	}
	json_object_put(ours);
}

static void test_crd_values(void **state)
{
	static const struct {
		const char *live, *desired;
		enum crd_action action;
		const char *update;
	} cases[] = {
#define ONLY(schema) CRD(VERSION("v1", "a: {" schema "}"), "")
		{ONLY("enum: [A, B]"), ONLY("enum: [A]"), CRD_NEWER},
		{ONLY("enum: [A]"), ONLY("enum: [A, B]"), CRD_WRITE, ONLY("enum: [A, B]")},
		{ONLY("enum: [A, C]"), ONLY("enum: [A, B]"), CRD_WRITE, ONLY("enum: [A, B, C]")},
		{ONLY("minimum: 0"), ONLY("minimum: 1"), CRD_NEWER},
		{ONLY("minimum: 1"), ONLY("minimum: 0"), CRD_WRITE, ONLY("minimum: 0")},
#undef ONLY
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(json_putp) json_object *live = crd_parse(cases[i].live);
		_cleanup_(json_putp) json_object *desired = crd_parse(cases[i].desired);
		_cleanup_(json_putp) json_object *update = NULL;
		_cleanup_(json_putp) json_object *want =
			cases[i].update ? crd_parse(cases[i].update) : NULL;

		if (crd_plan(live, desired, &update) != cases[i].action ||
		    !json_object_equal(update, want))
			fail_msg("case %zu: %s", i, json_object_to_json_string(update));
	}
}

static void test_crd_disown(void **state)
{
	_cleanup_(json_putp) json_object *expected = json_new(
		"[{'op':'test', 'path':'/metadata/managedFields/2/manager', "
		"'value':'metallb-operator'},"
		"{'op':'remove', 'path':'/metadata/managedFields/2/fieldsV1/f:spec/f:versions'}]");

	(void)state;
	for (size_t i = 0; i < embedded_crds_n; i++) {
		_cleanup_(json_putp) json_object *crd = crd_parse(embedded_crds[i].text);

		assert_null(crd_plan_disown(json_object_to_json_string(crd)));
		json_set(crd, "{'metadata':{'managedFields':["
			      "{'manager':'helm', 'fieldsV1':{'f:spec':{'f:names':{}}}}, 7,"
			      "{'manager':'metallb-operator', "
			      "'fieldsV1':{'f:spec':{'f:conversion':{}, 'f:versions':{}}}}]}}");
		_cleanup_(json_putp) json_object *patch =
			crd_plan_disown(json_object_to_json_string(crd));

		assert_true(json_object_equal(patch, expected));
	}
}

static void test_embedded_crds(void **state)
{
	(void)state;
	assert_true(embedded_crds_n >= 10);
	for (size_t i = 0; i < embedded_crds_n; i++) {
		const struct embedded_file *e = &embedded_crds[i];
		struct err err = {0};
		json_object *o = yaml_parse_one(e->text, e->len, &err), *update = NULL;

		if (!o)
			fail_msg("%s: %s", e->name, err.msg);
		assert_string_equal(kube_json_str(o, "kind"), "CustomResourceDefinition");
		assert_int_equal(crd_plan(o, o, &update), CRD_CURRENT);
		json_object_put(o);
	}
}

static void test_rollout_has_advanced(void **state)
{
	static const struct {
		struct rollout last, rollout;
		bool advanced;
	} cases[] = {
		{{true, true, 3, 2, 2, 1}, {true, true, 3, 2, 2, 1}, false},
		{{true, true, 3, 2, 2, 1}, {true, true, 3, 2, 1, 0}, false},
		{{true, true, 3, 2, 2, 1}, {true, true, 3, 2, 3, 1}, true},
		{{true, true, 3, 2, 2, 1}, {true, true, 3, 2, 2, 2}, true},
		{{true, true, 3, 2, 2, 1}, {true, true, 3, 3, 1, 1}, true},
		{{true, true, 3, 2, 2, 1}, {true, true, 3, 0, 2, 1}, true},
		{{true, true, 3, 2, 2, 1}, {true, true, 2, 2, 1, 1}, true},
		{{true, true, 3, 2, 2, 1}, {true, false, 3, 2, 2, 1}, true},
		{{false, false, 0, 0, 0, 0}, {true, false, 0, 0, 0, 0}, true},
		{{true, true, 3, 3, 3, 3}, {true, true, 3, 3, 2, 2}, true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_int_equal(rollout_has_advanced(&cases[i].last, &cases[i].rollout),
				 cases[i].advanced);
}

static void test_rollout_is_done(void **state)
{
	static const struct {
		struct rollout rollout;
		bool done;
	} cases[] = {
		{{true, true, 0, 0, 0, 0}, true},   {{true, true, 1, 1, 1, 1}, true},
		{{true, true, 2, 2, 2, 2}, true},   {{false, true, 0, 0, 0, 0}, false},
		{{true, false, 2, 2, 2, 2}, false}, {{true, true, 2, 1, 2, 2}, false},
		{{true, true, 2, 2, 1, 2}, false},  {{true, true, 2, 2, 2, 1}, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_int_equal(rollout_is_done(&cases[i].rollout), cases[i].done);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_pods),
		cmocka_unit_test(test_pod_node),
		cmocka_unit_test(test_rollout_has_advanced),
		cmocka_unit_test(test_rollout_is_done),
		cmocka_unit_test(test_status),
		cmocka_unit_test(test_status_covers_the_deployments),
		cmocka_unit_test(test_status_covers_held_speakers),
		cmocka_unit_test(test_conditions),
		cmocka_unit_test(test_extra_conditions),
		cmocka_unit_test(test_crds),
		cmocka_unit_test(test_crd_values),
		cmocka_unit_test(test_crd_disown),
		cmocka_unit_test(test_embedded_crds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
