/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Links the operator and the speaker into one binary, and checks that the speaker accepts every
 * argument that the operator renders from a MetalLB resource.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "operator/install/render.h"
#include "speaker/options/options.h"

static const struct render_env env = {
	.ns = "ns",
	.version = "1.0",
	.image = "reg/metallb-c:1",
	.account = "speaker",
	.pull_secrets = "",
	.ml_secret = "memberlist",
	.log_level = "info",
	.lb_class = "a/b",
	.backend = "",
	.frrk8s_namespace = "",
	.tls_min_version = "VersionTLS12",
	.tls_cipher_suites = "",
	.tls_curves = "",
	.metrics_port = 7472,
	.health_port = 17472,
	.ml_port = 7946,
};

/* Returns a MetalLB resource with every speaker setting explicitly at its default. */
static json_object *resource(void)
{
	json_object *spec = json_tokener_parse(
		"{\"logLevel\":\"debug\",\"dataPlane\":{\"enabled\":true,\"keepConnections\":true},"
		"\"bgpBackend\":\"frr-k8s-"
		"external\","
		"\"frrk8sConfig\":{\"namespace\":\"f\",\"secretPassthrough\":true},"
		"\"speakerConfig\":{}}");
	json_object *o = json_tokener_parse(
		"{\"apiVersion\":\"metallb.io/v1beta1\",\"kind\":\"MetalLB\","
		"\"metadata\":{\"name\":\"metallb\",\"namespace\":\"ns\",\"uid\":\"u\"}}");

	for (size_t i = 0; i < SPEAKER_SETTINGS_N; i++) {
		const struct speaker_setting *s = &speaker_settings[i];
		const char *field = strchr(s->field, '.');
		bool plain = s->type == SETTING_BOOL || s->type == SETTING_PORT;

		json_object_object_add(field ? json_object_object_get(spec, "speakerConfig") : spec,
				       field ? field + 1 : s->field,
				       plain ? json_tokener_parse(s->default_value)
					     : json_object_new_string(s->default_value));
	}
	json_object_object_add(o, "spec", spec);
	return o;
}

static json_object *speaker_container(const struct rendered_objects *r)
{
	static const char *const path[] = {"spec", "template", "spec", "containers"};
	json_object *o = r->items[r->n - 1].json;

	for (size_t i = 0; i < ARRAY_SIZE(path); i++)
		o = json_object_object_get(o, path[i]);
	return json_object_array_get_idx(o, 0);
}

static const char *environment(const char *name)
{
	return strcmp(name, "METALLB_NODE_NAME") == 0  ? "node1"
	       : strcmp(name, "METALLB_BGP_TYPE") == 0 ? "frr-k8s"
						       : NULL;
}

static void test_speaker_accepts_rendered_arguments(void **state)
{
	json_object *json = resource();
	struct err err = {0};
	struct api_object *o = api_decode(API_METALLB, json, &err);
	struct speaker_options opt;
	struct rendered_objects r;
	char *argv[64] = {"speaker"};

	(void)state;
	if (!o)
		fail_msg("%s", err.msg);
	render_installation((struct metallb *)(void *)o, &env, &r);
	json_object *args = json_object_object_get(speaker_container(&r), "args");
	size_t n = json_object_array_length(args);

	assert_in_range(n, SPEAKER_SETTINGS_N, ARRAY_SIZE(argv) - 2);
	for (size_t i = 0; i < n; i++)
		argv[i + 1] = (char *)(uintptr_t)json_object_get_string(
			json_object_array_get_idx(args, i));
	if (!speaker_options_parse(&opt, (int)n + 1, argv, environment, &err))
		fail_msg("%s", err.msg);
	if (opt.n_unknown > 0)
		fail_msg("unknown to the speaker: %s", opt.unknown[0]);
	assert_true(opt.data_plane && opt.keep_connections);
	assert_string_equal(opt.frrk8s_namespace, "f");
	rendered_fini(&r);
	arena_free(o->arena);
	json_object_put(json);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_speaker_accepts_rendered_arguments)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
