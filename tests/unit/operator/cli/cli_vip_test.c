/* SPDX-License-Identifier: Apache-2.0 */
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
#include "operator/cli/checks/checks.h"
#include "operator/cli/status/status.h"
#include "operator/cli/vip/vip_manifest.h"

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
	cfg.credentials.token_file = "/root/token";
	assert_false(vip_manifest_pod(&cfg, "a", &out, &err));
	assert_non_null(strstr(err.msg, "healthCheck.tokenFile"));
	cfg.credentials.token_file = NULL;
	cfg.key_file = VIP_DIRECTORY "/../key";
	assert_false(vip_manifest_pod(&cfg, "a", &out, &err));
	cfg.key_file = VIP_DIRECTORY "2/key";
	assert_false(vip_manifest_systemd(&cfg, &out, &err));
}

#define OWNER(ip, node) "{reserved: " ip ", status: {vips: [{ip: " ip ", owner: '" node "'}]}},"

static const struct {
	const char *reports, *findings, *text;
} status_cases[] = {
	{"", ""},
	{"{status: {vips: 1, members: {}, problems: x}}", ""},
	{OWNER("10.0.0.1", "a") OWNER(
		 "10.0.0.1",
		 "a") "{status: {node: b, members: [{name: a, state: Suspect}]}},"
		      "{status: {node: a, members: [{name: a, state: Up, apiServer: Ready}]}}",
	 "ok: 10.0.0.1 is on a\n", "API VIP   10.0.0.1 on a\n          a: Up, API server Ready\n"},
	{"{node: a, error: timeout}, {status: {members: [{name: a, state: Down, apiServer: "
	 "Unknown}]}}",
	 "unknown: no status from a: timeout\n"
	 "warning: control plane member a is Down, and its API server is Unknown\n",
	 "          a: Down, API server Unknown\n"},
	{OWNER("10.0.0.1", ""), "bad: control plane VIP 10.0.0.1 has no owner\n"},
	{OWNER("10.0.0.1", "a") OWNER("10.0.0.1", "b"),
	 "bad: members disagree about the owner of control plane VIP 10.0.0.1\n"},
	{OWNER("10.0.0.9", "a"),
	 "ok: 10.0.0.9 is on a\nbad: Service d/web uses control plane VIP 10.0.0.9\n"},
	{"{node: a, reserved: 10.0.0.11, status: {vips: [{ip: 10.0.0.1, owner: a}]}}",
	 "warning: the static Pod on a does not reserve control plane VIP 10.0.0.1\n"
	 "ok: 10.0.0.1 is on a\n"},
	{"{node: a, reserved: '10.0.0.2, FD00:0::1', status: {vips: [{ip: 'fd00::1', owner: a}]}}",
	 "ok: fd00::1 is on a\n"},
	{"{node: a, status: {problems: [{type: KeyMismatch, message: text}]}}",
	 "bad: control plane VIP on a: KeyMismatch: text\n"},
};

static void assert_findings(struct facts *facts, unsigned sets, const char *expected)
{
	_cleanup_(buf_fini) struct buf out = {0};
	struct cluster *cluster = cluster_new(facts);

	facts->sets = sets;
	json_object *findings = checks_run(cluster, NULL);

	json_for_each (findings, f)
		if (json_is(f, "check", "control-plane-vip"))
			buf_printf(&out, "%s: %s\n", kube_json_str(f, "severity"),
				   kube_json_str(f, "message"));
	assert_string_equal(buf_str(&out), expected);
	json_object_put(findings);
	cluster_free(cluster);
}

static void test_status(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(status_cases); i++) {
		_cleanup_free_ char *text = xasprintf("reports: [%s]", status_cases[i].reports);
		_cleanup_(facts_fini) struct facts facts = {.ns = "metallb-system"};
		_cleanup_(buf_fini) struct buf out = {0};

		facts.results[FACT_VIP].value = parse(text);
		facts.results[FACT_SERVICES].value = parse(
			"items: [{metadata: {namespace: d, name: web}, spec: {type: LoadBalancer}, "
			"status: {loadBalancer: {ingress: [{ip: 10.0.0.9}]}}}]");
		assert_findings(&facts, FACTS_STATUS, status_cases[i].findings);
		assert_findings(&facts, FACTS_DOCTOR, status_cases[i].findings);
		json_object *status = status_build(&facts, NULL);

		status_format(status, &(struct status_style){0}, &out);
		if (status_cases[i].text)
			assert_non_null(strstr(buf_str(&out), status_cases[i].text));
		json_object_put(status);
	}
}

static void test_static_pod_image(void **state)
{
	static const struct {
		const char *image, *id, *pulled,
			*secrets; /* The pulled image has the digest sha256:a. */
		bool is_at_risk;
	} cases[] = {
		{"metallb-c:1", "sha256:c", "r:5000/metallb-c:1@sha256:a", "", true},
		{"metallb-c:1", "metallb-c@sha256:b", "r/metallb-c:2", "", true}, /* an upgrade */
		{"r/metallb-c:1", "r/metallb-c@sha256:a", "r/metallb-c:1", "{name: s}", true},
		{"metallb-c:1-vip", "metallb-c@sha256:a", "r/metallb-c:1", "",
		 true}, /* only a tag */
		{"metallb-c@sha256:a", "metallb-c@sha256:a", "r/metallb-c:1", "", true},
		{"metallb-c:1-vip", "metallb-c@sha256:b", "r/metallb-c:1", "{name: s}", false},
		{"r:5000/m:1-vip@sha256:b", "", "r/metallb-c:1", "", false},
		{"r:5000/m@sha256:b", "r:5000/m@sha256:b", "r/metallb-c:1", "", false},
		{"r:5000/m:1", "r:5000/m@sha256:a", "r:5000/m@sha256:a", "", false},
		{"docker.io/library/metallb-c:1", "sha256:a", "metallb-c:1@sha256:a", "", false},
	};
	static const char warning[] =
		"warning: the control plane VIP's static Pod on a may not start after a reboot on "
		"Kubernetes 1.35 or later: it has the speakers' image, which the kubelet pulls "
		"with "
		"another name or with a Secret\n";

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(facts_fini) struct facts facts = {.ns = "metallb-system"};
		_cleanup_free_ char *mirror =
			xasprintf("items: [{spec: {nodeName: a, containers: [{image: '%s'}]}, "
				  "status: {containerStatuses: [{imageID: '%s'}]}}]",
				  cases[i].image, cases[i].id);
		_cleanup_free_ char *pods = xasprintf(
			"items: [{spec: {containers: [{image: 'frr:1'}]}}, "
			"{spec: {imagePullSecrets: [%s], containers: [{image: '%s', "
			"command: [/operator], env: [{name: METALLB_POD_NAME}]}]}, "
			"status: {containerStatuses: [{imageID: 'r/metallb-c@sha256:a'}]}}]",
			cases[i].secrets, cases[i].pulled);

		facts.results[FACT_VIP_PODS].value = parse(mirror);
		facts.results[FACT_PODS].value = parse(pods);
		assert_findings(&facts, FACTS_DOCTOR, cases[i].is_at_risk ? warning : "");
		assert_findings(&facts, FACTS_STATUS, "");
	}
}

static void test_bgp_collision(void **state)
{
	static const char collision[] =
		"bad: BGPPeer tor and the control plane VIP on a both connect from %s to "
		"10.0.0.254, so their sessions displace each other\n";
	static const struct {
		const char *spec, *source;
		bool collides;
	} cases[] = {
		{"peerAddress: 10.0.0.254", "10.0.0.1", true},
		{"peerAddress: 10.0.0.254", "10.0.0.2", false},
		{"peerAddress: 10.0.0.253", "10.0.0.1", false},
		{"peerAddress: 10.0.0.254, sourceAddress: 10.0.0.1", "10.0.0.1", true},
		{"peerAddress: 10.0.0.254, sourceAddress: 10.0.0.2", "10.0.0.2", true},
		{"peerAddress: 10.0.0.254, sourceAddress: 10.0.0.2", "10.0.0.1", false},
		{"peerAddress: 10.0.0.254, vrf: red", "10.0.0.1", false},
		{"peerAddress: 10.0.0.254, nodeSelectors: [{matchLabels: {a: b}}]", "10.0.0.1",
		 false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(facts_fini) struct facts facts = {.ns = "metallb-system"};
		_cleanup_free_ char *reports =
			xasprintf("reports: [{node: a, status: {bgpPeers: [{address: 10.0.0.254, "
				  "source: %s, defaultSource: 10.0.0.1}]}}]",
				  cases[i].source);
		_cleanup_free_ char *peers =
			xasprintf("items: [{apiVersion: metallb.io/v1beta2, kind: BGPPeer, "
				  "metadata: {namespace: metallb-system, name: tor}, spec: {myASN: "
				  "1, peerASN: 2, %s}}]",
				  cases[i].spec);
		_cleanup_free_ char *expected = xasprintf(collision, cases[i].source);

		facts.results[FACT_VIP].value = parse(reports);
		facts.results[FACT_PEERS].value = parse(peers);
		facts.results[FACT_NODES].value = parse("items: [{metadata: {name: a}}]");
		assert_findings(&facts, FACTS_STATUS, cases[i].collides ? expected : "");
		assert_findings(&facts, FACTS_DOCTOR, cases[i].collides ? expected : "");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_pod_manifest),
		cmocka_unit_test(test_status),
		cmocka_unit_test(test_static_pod_image),
		cmocka_unit_test(test_bgp_collision),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
