/* SPDX-License-Identifier: Apache-2.0 */
/* speaker/health/report.c: what logs and status say about a node. */
#include "metallb/config_state.h"
#include "metallb/json.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"
#include "speaker/health/report.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/helpers.h"

#define NODE_IP_LOST "the node IP was removed or its link is down"

static void set_faults(struct mesh *m, size_t node, unsigned faults)
{
	health_set_status(m->nodes[node].health, (struct node_status){PHASE_READY, faults}, m->now);
	mesh_run(m, SEC);
}

/* Asserts how node 0 explains the state of node 1, after a prefix that must stay unchanged. */
static void assert_explanation(const struct mesh *m, const char *expected)
{
	_cleanup_(buf_fini) struct buf text = {0};

	buf_add_char(&text, '>');
	health_explain(mesh_view(m, 0, 1), &text);
	assert_string_equal(buf_str(&text) + 1, expected);
}

/* Faults that the node reported itself are no longer known once its speaker is silent. */
static void test_only_current_faults_are_explained(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);

	(void)state;
	assert_explanation(m, "the speaker is ready");
	set_faults(m, 1, FAULT_NODE_IP);
	assert_explanation(m, NODE_IP_LOST);
	m->nodes[1].stalled = true;
	mesh_run(m, 2 * SEC);
	assert_explanation(m, "the speaker does not reply, but the kernel does");
	m->nodes[1].off = true;
	mesh_run(m, 2 * SEC);
	assert_explanation(m, "no reply to heartbeats or ICMP echo requests");
	mesh_free(m);
}

static void test_failed_link_is_named_if_known(void **state)
{
	static const uint8_t link[MAC_LEN + 1] = {2};
	struct mesh *m = mesh_new(2, 2, 4);

	(void)state;
	health_publish(m->nodes[1].health, RECORD_STATUS, STATUS_KEY_LINK, "eth1", 4);
	set_faults(m, 1, FAULT_LINK);
	assert_explanation(m, "a link that carries VIPs is down");
	health_publish(m->nodes[1].health, RECORD_LINK, "eth1", link, sizeof(link));
	set_faults(m, 1, FAULT_LINK | FAULT_NODE_IP);
	assert_explanation(m, NODE_IP_LOST "; interface eth1 is down or has no carrier");
	mesh_free(m);
}

static void test_suspect_and_unknown_nodes_are_explained(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);

	(void)state;
	set_faults(m, 1, FAULT_NODE_IP);
	m->nodes[1].off = true;
	while (mesh_view(m, 0, 1)->state == NODE_DEGRADED)
		mesh_run(m, MS);
	assert_explanation(m, "heartbeats are overdue; " NODE_IP_LOST);
	mesh_restart(m, 0);
	assert_explanation(m, "the node has not been contacted yet");
	mesh_free(m);
}

static void test_pause_is_reported_in_milliseconds(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	health_publish_key(m->nodes[1].health, RECORD_CLAIM, "vip", true);
	mesh_run(m, SEC);
	m->nodes[1].off = true;
	mesh_run(m, 2 * SEC);
	m->nodes[1].off = false;
	mesh_run(m, SEC);
	struct json_object *report = health_report(m->nodes[0].health, true);
	struct json_object *peers = kube_json_get(report, "peers");

	assert_in_range(json_object_get_int(kube_json_get(json_object_array_get_idx(peers, 0),
							  "longestPauseMilliseconds")),
			2000, 2300);
	assert_null(kube_json_get(json_object_array_get_idx(peers, 1), "longestPauseMilliseconds"));
	json_object_put(report);
	mesh_free(m);
}

static void test_report(void **state)
{
	static const char *const types[] = {"NodeIPLost",    "Isolated",
					    "LinkDown",      "APIUnreachable",
					    "NotVerified",   "PodNetworkUnreachable",
					    "DataPathFailed"};
	struct mesh *m = mesh_new(8, 8, 4);

	(void)state;
	set_faults(m, 0, 2 * FAULT_DATA_PATH_V6 - 1);
	for (int all = 0; all <= 1; all++) {
		struct json_object *report = health_report(m->nodes[0].health, all);
		struct json_object *faults = kube_json_get(report, "faults");
		struct json_object *peers = kube_json_get(report, "peers");
		struct json_object *first = json_object_array_get_idx(peers, 0);

		assert_string_equal(kube_json_str(report, "state"), "Degraded");
		assert_int_equal(json_object_array_length(faults), ARRAY_SIZE(types));
		for (size_t i = 0; i < ARRAY_SIZE(types); i++)
			assert_string_equal(
				kube_json_str(json_object_array_get_idx(faults, i), "type"),
				types[i]);
		assert_int_equal(json_object_array_length(peers), all ? 7 : 2 * HEALTH_NEIGHBORS);
		assert_string_equal(kube_json_str(first, "node"), m->nodes[1].name);
		assert_string_equal(kube_json_str(first, "state"), "Up");
		assert_int_equal(json_object_array_length(kube_json_get(first, "faults")), 0);
		json_object_put(report);
	}
	mesh_free(m);
}

static void test_missing_link_local_address_has_its_own_reason(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	struct health *h = m->nodes[0].health;

	(void)state;
	health_publish(h, RECORD_STATUS, STATUS_KEY_LINK, "eth1", 4);
	set_faults(m, 0, FAULT_LINK);
	for (int up = 0; up <= 1; up++) {
		const uint8_t link[] = {2, [MAC_LEN] = up ? LINK_UP | LINK_NO_NDP : 0};

		health_publish(h, RECORD_LINK, "eth1", link, sizeof(link));
		struct json_object *report = health_report(h, false);
		struct json_object *fault =
			json_object_array_get_idx(kube_json_get(report, "faults"), 0);

		assert_string_equal(kube_json_str(fault, "reason"),
				    up ? FAULT_REASON_NO_LINK_LOCAL : "");
		json_object_put(report);
	}
	mesh_free(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_current_faults_are_explained),
		cmocka_unit_test(test_failed_link_is_named_if_known),
		cmocka_unit_test(test_suspect_and_unknown_nodes_are_explained),
		cmocka_unit_test(test_pause_is_reported_in_milliseconds),
		cmocka_unit_test(test_report),
		cmocka_unit_test(test_missing_link_local_address_has_its_own_reason),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
