/*
 * The control plane VIP in kubectl-metallb: generated manifests and status.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/vip/vip_manifest.h"
#include "operator/cli/vip/vip_status.h"

static json_object *parse(const char *text)
{
	struct err err = {0};
	json_object *o = yaml_parse_one(text, strlen(text), &err);

	if (!o)
		fail_msg("%s: %s", text, err.msg);
	return o;
}

static void test_pod_manifest(void **state)
{
	struct static_config cfg = {.n_vips = 2, .key_file = VIP_DIRECTORY "/key", .port = 8000};
	_cleanup_(buf_fini) struct buf out = {0};
	struct err err;

	(void)state;
	assert_true(ip_parse("192.0.2.1", &cfg.vips[0]) && ip_parse("fd00::1", &cfg.vips[1]));
	assert_true(vip_manifest_pod(&cfg, "example.org:5000/a:1@sha256:00", &out, &err));
	json_object_put(parse(buf_str(&out)));
	assert_non_null(strstr(buf_str(&out), "control-plane-vips: \"192.0.2.1,fd00::1\""));
	assert_non_null(strstr(buf_str(&out), "containerPort: 8000"));

	assert_false(vip_manifest_pod(&cfg, NULL, &out, &err));
	assert_false(vip_manifest_pod(&cfg, "metallb-c:", &out, &err));
	assert_false(vip_manifest_pod(&cfg, "a\"\nb", &out, &err));
	cfg.key_file = VIP_DIRECTORY "/../key";
	assert_false(vip_manifest_pod(&cfg, "a", &out, &err));
	cfg.key_file = VIP_DIRECTORY "2/key";
	assert_false(vip_manifest_systemd(&cfg, &out, &err));
}

#define OWNER(ip, node) "{reserved: " ip ", status: {vips: [{ip: " ip ", owner: '" node "'}]}},"

static const struct {
	const char *reports, *expected;
} status_cases[] = {
	{"", ""},
	{"{status: {vips: 1, members: {}, problems: x}}", ""},
	{OWNER("10.0.0.1", "a") OWNER(
		 "10.0.0.1",
		 "a") "{status: {node: b, members: [{name: a, state: Suspect}]}},"
		      "{status: {node: a, members: [{name: a, state: Up, apiServer: Ready}]}}",
	 "API VIP   10.0.0.1 on a\n          a: Up, API server Ready\n"},
	{"{node: a, error: timeout}, {status: {members: [{name: a, state: Down, apiServer: "
	 "Unknown}]}}",
	 "warnings: control plane member a is Down, and its API server is Unknown\n"
	 "notChecked: no status from a: timeout\n"
	 "          a: Down, API server Unknown\n"},
	{OWNER("10.0.0.1", ""), "problems: control plane VIP 10.0.0.1 has no owner\n"},
	{OWNER("10.0.0.1", "a") OWNER("10.0.0.1", "b"),
	 "problems: members disagree about the owner of control plane VIP 10.0.0.1\n"},
	{OWNER("10.0.0.9", "a"), "problems: Service d/web uses control plane VIP 10.0.0.9\n"},
	{"{node: a, reserved: 10.0.0.11, status: {vips: [{ip: 10.0.0.1, owner: a}]}}",
	 "warnings: the static Pod on a does not reserve control plane VIP 10.0.0.1\n"},
	{"{node: a, status: {problems: [{type: KeyMismatch, message: text}]}}",
	 "problems: control plane VIP on a: KeyMismatch: text\n"},
};

static void add_findings(json_object *status, const char *list, struct buf *out)
{
	json_object *finding;

	for (size_t i = 0; (finding = json_object_array_get_idx(kube_json_get(status, list), i));
	     i++)
		buf_printf(out, "%s: %s\n", list, kube_json_str(finding, "message"));
}

static void test_status(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(status_cases); i++) {
		_cleanup_free_ char *text = xasprintf("reports: [%s]", status_cases[i].reports);
		_cleanup_(buf_fini) struct buf out = {0};
		json_object *polled = parse(text);
		json_object *status =
			parse("{problems: [], warnings: [], notChecked: [], services: "
			      "[{namespace: d, name: web, addresses: [10.0.0.9]}]}");

		vip_status_add(status, polled);
		add_findings(status, "problems", &out);
		add_findings(status, "warnings", &out);
		add_findings(status, "notChecked", &out);
		vip_status_format(status, &out);
		assert_string_equal(buf_str(&out), status_cases[i].expected);
		json_object_put(polled);
		json_object_put(status);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_pod_manifest),
		cmocka_unit_test(test_status),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
