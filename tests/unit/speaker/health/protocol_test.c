/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pins what different versions exchange: the specification's tables, golden records, and the
 * handling of values from later versions. health_wire_test.c has the golden messages around the
 * records, and the tests of the modules that publish the remaining records have those.
 */
#include <linux/if.h>
#include <linux/if_arp.h>

#include "metallb/file.h"
#include "speaker/canary/protocol.h"
#include "speaker/health/link_state.h"
#include "speaker/health/report.h"
#include "speaker/net/timers.h"
#include "speaker/owner/node.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/golden.h"

#define SPECIFICATION "docs/design/heartbeats.md"
#define UPPER_CASE    "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* ---- the specification ---- */

static void source_read(const char *path, struct buf *out)
{
	_cleanup_free_ char *full = xasprintf(SOURCE_DIR "/%s", path);

	assert_int_equal(file_read(full, 1 << 20, out), 0);
}

static const char *next_line(const char *line)
{
	return strchr(line, '\n') + 1;
}

/*
 * Appends "| NUMBER | `NAME` |\n" for the enumerator on this line of source code. Skips comments,
 * the final counter and the masks, which are defined by expressions.
 */
static void enumerator_format(const char *line, struct buf *out)
{
	const char *name = line + 1, *rest = name + strspn(name, UPPER_CASE);
	int len = (int)(rest - name);
	char *end;

	if (*line != '\t' || len == 0)
		return;
	if (strncmp(rest, " =", 2) != 0) {
		if (strncmp(rest - 6, "_COUNT", 6) != 0 && strncmp(rest - 4, "_END", 4) != 0)
			fail_msg("%.*s needs an explicit number", len, name);
		return;
	}
	unsigned long number = strtoul(rest + 2, &end, 10);

	if (end > rest + 2 && *end == ',')
		buf_printf(out, "| %lu | `%.*s` |\n", number, len, name);
	else if (!memchr(rest, '_', strcspn(rest, ",")))
		fail_msg("%.*s needs a decimal number", len, name);
}

/* Appends the first two columns of each table in the document, with an empty line around each. */
static void tables_format(const char *document, struct buf *out)
{
	bool in_table = false;

	for (const char *line = document; *line; line = next_line(line)) {
		bool separator = strncmp(line, "|---", 4) == 0;

		if (separator || (in_table && *line != '|')) {
			buf_add_char(out, '\n');
			in_table = separator;
		} else if (in_table) {
			const char *end = strchr(strchr(line + 1, '|') + 1, '|');

			buf_printf(out, "%.*s|\n", (int)(end - line), line);
		}
	}
}

static void expect_table(const char *path, const char *rows)
{
	_cleanup_(buf_fini) struct buf document = {0}, tables = {0};
	_cleanup_free_ char *table = xasprintf("\n\n%s\n", rows);

	source_read(path, &document);
	buf_add_char(&tables, '\n');
	tables_format(buf_str(&document), &tables);
	if (!strstr(buf_str(&tables), table))
		fail_msg("%s must have a table whose rows start with:\n%s", path, rows);
}

/* Reads the source code, so that a new enumerator fails too until it is specified. */
static void test_specification_has_every_number(void **state)
{
	static const char *const enums[][2] = {
		{"health/wire.h", "heartbeat_flag"},
		{"health/wire.c", "tlv_type"},
		{"health/wire.h", "record_type"},
		{"health/wire.h", "vote"},
		{"health/health.h", "node_phase"},
		{"../include/metallb/health_report.h", "node_fault"},
		{"health/health.h", "node_flag"},
		{"health/link_state.h", "link_flag"},
		{"health/checks.h", "check_observation"},
		{"health/checks.c", "check_result"},
		{"health/checks.c", "target_flag"},
		{"owner/fsm.h", "vip_state"},
		{"owner/elect.h", "move_reason"},
		{"owner/elect.h", "impairment"},
		{"static/api_health.h", "api_state"},
		{"static/plan.h", "shared_setting"},
		{"plan/delivery/serving.h", "serving_level"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(enums); i++) {
		_cleanup_free_ char *path = xasprintf("speaker/%s", enums[i][0]);
		_cleanup_free_ char *start = xasprintf("enum %s {\n", enums[i][1]);
		_cleanup_(buf_fini) struct buf source = {0}, rows = {0};

		source_read(path, &source);
		const char *line = strstr(buf_str(&source), start);

		assert_non_null(line);
		for (; *line != '}'; line = next_line(line))
			enumerator_format(line, &rows);
		assert_true(rows.len > 0);
		expect_table(SPECIFICATION, buf_str(&rows));
	}
}

static void test_constants(void **state)
{
	_cleanup_free_ char *heartbeats = xasprintf(
		"| magic | %#x |\n| version | %d |\n| EtherType | %#x |\n"
		"| EtherType in static mode | %#x |\n| bytes of a message, at most | %d |\n"
		"| bytes of a record's key and value, at most | %d |\n",
		HEARTBEAT_MAGIC, HEARTBEAT_VERSION, HEARTBEAT_ETHERTYPE, STATIC_ETHERTYPE,
		HEARTBEAT_MAX, RECORD_MAX);
	_cleanup_free_ char *canary = xasprintf("| port | %d |\n| bytes of the padded name | %d |\n"
						"| echoed bytes, at most | %d |\n",
						CANARY_PORT, CANARY_NAME_SIZE, CANARY_ECHO_MAX);

	(void)state;
	expect_table(SPECIFICATION, heartbeats);
	expect_table("docs/design/node-checks.md", canary);
	assert_true(HEARTBEAT_ETHERTYPE == 0x88b5 && STATIC_ETHERTYPE == 0x88b6);
	assert_true(HEARTBEAT_MAX == 1200 && RECORD_MAX == 400);
	assert_true(CANARY_PORT == 7949 && CANARY_NAME_SIZE == 256 && CANARY_ECHO_MAX == 16384);
}

/* ---- golden records ---- */

static void test_message_flags(void **state)
{
	static const struct {
		enum heartbeat_flag flag;
		const char *hex;
	} cases[] = {{HEARTBEAT_REPLY, "01"},
		     {HEARTBEAT_FALLBACK, "02"},
		     {HEARTBEAT_HAS_IP, "04"},
		     {HEARTBEAT_UNHEARD, "08"},
		     {HEARTBEAT_BUSY, "10"}};
	const struct gsp_keyring ring = {{{"0123456789abcdef", 16}}, 1};
	uint32_t seed = 1;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct heartbeat m = {.flags = (uint8_t)cases[i].flag};
		_cleanup_(buf_fini) struct buf sealed = {0}, plain = {0};

		assert_true(heartbeat_encode(&m, ring.keys,
					     &(struct random_source){random_fill, &seed}, &sealed));
		assert_null(
			heartbeat_decrypt(sealed.data, sealed.len, &ring, &plain, &(size_t){0}));
		expect_golden(rd_init(plain.data, 1), cases[i].hex);
	}
}

static void test_status_records(void **state)
{
	static const struct {
		struct node_status status;
		const char *hex;
	} cases[] = {
		{{PHASE_NOT_READY}, "00 0000 0000"},
		{{PHASE_READY, FAULT_NODE_IP}, "01 0001 0000"},
		{{PHASE_READY, FAULT_ISOLATED}, "01 0002 0000"},
		{{PHASE_READY, FAULT_LINK}, "01 0004 0000"},
		{{PHASE_READY, FAULT_API}, "01 0008 0000"},
		{{PHASE_READY, FAULT_NOT_VERIFIED}, "01 0010 0000"},
		{{PHASE_READY, FAULT_POD_NETWORK_V4}, "01 0020 0000"},
		{{PHASE_READY, FAULT_POD_NETWORK_V6}, "01 0040 0000"},
		{{PHASE_READY, FAULT_DATA_PATH_V4}, "01 0080 0000"},
		{{PHASE_READY, FAULT_DATA_PATH_V6}, "01 0100 0000"},
		{{PHASE_READY, 0, FLAG_HASH_ELECTION}, "01 0000 0001"},
		{{PHASE_READY, 0, FLAG_NO_NETWORK}, "01 0000 0002"},
		{{PHASE_READY, 0, FLAG_FLOW_FORWARDING}, "01 0000 0004"},
		{{PHASE_READY, 0, FLAG_FORWARDS_ON_DEMAND}, "01 0000 0010"},
		{{PHASE_SHUTDOWN}, "02 0000 0000"},
		{{PHASE_SHUTDOWN, 0, FLAG_NODE_STOPPING}, "02 0000 0008"},
	};
	struct mesh *m = mesh_new(2, 2, 4);
	const struct health_node *node = mesh_view(m, 1, 0);
	unsigned faults = 0;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		health_set_status(m->nodes[0].health, cases[i].status, m->now);
		mesh_run(m, 50 * MS);
		expect_golden_record(node, RECORD_STATUS, "", 1, cases[i].hex);
		assert_memory_equal(&node->status, &cases[i].status, sizeof(node->status));
		faults |= cases[i].status.faults;
	}
	assert_int_equal(faults, FAULTS_KNOWN);
	assert_string_equal(STATUS_KEY_LINK, "link");
	mesh_free(m);
}

static void link_set(struct link_monitor *monitor, struct links *links, bool carrier, usec_t now)
{
	links_apply(links, &(struct nl_event){.type = NL_LINK_NEW,
					      .ifindex = 1,
					      .name = "eth0",
					      .link_type = ARPHRD_ETHER,
					      .has_mac = true,
					      .mac = {2, 3, 4, 5, 6, 7},
					      .flags = IFF_UP | IFF_BROADCAST |
						       (carrier ? IFF_LOWER_UP : 0)});
	link_monitor_publish(monitor, now);
}

static void address_add(struct links *links, const char *ip, unsigned len)
{
	links_apply(links,
		    &(struct nl_event){
			    .type = NL_ADDR_NEW, .ifindex = 1, .ip = ip_of(ip), .prefix = len});
}

static void test_link_records(void **state)
{
	struct mesh *m = mesh_new(1, 1, 4);
	struct links *links = links_new(NULL, NULL);
	struct link_monitor monitor = {m->nodes[0].health, links};
	const struct health_node *node = health_self(m->nodes[0].health);

	(void)state;
	address_add(links, "192.0.2.9", 24);
	address_add(links, "2001:db8::9", 64);
	link_set(&monitor, links, false, m->now);
	link_set(&monitor, links, false, m->now += 60 * SEC);
	expect_golden_record(node, RECORD_LINK, "eth0", 2, "020304050607 04");
	address_add(links, "fe80::9", 64);
	link_set(&monitor, links, true, m->now);
	expect_golden_record(node, RECORD_LINK, "eth0", 2, "020304050607 03");
	link_set(&monitor, links, true, m->now + LINK_SETTLE);
	expect_golden_record(node, RECORD_LINK, "eth0", 2, "020304050607 01");
	expect_golden_record(node, RECORD_SUBNET, "eth0 192.0.2.0/24", 3, "18 c0000209");
	expect_golden_record(node, RECORD_SUBNET, "eth0 2001:db8::/64", 3,
			     "40 20010db8000000000000000000000000");
	link_monitor_fini(&monitor);
	links_free(links);
	mesh_free(m);
}

/* Encodes a claim, compares its bytes, and decodes it again. */
static void expect_claim(enum vip_state vip_state, enum move_reason reason, const char *hex)
{
	struct vip v = {.state = vip_state,
			.reason = reason,
			.elected = (char[]){"b"},
			.epoch = 0x0102030405060708};
	struct vip peer = {0};
	uint8_t data[VIP_CLAIM_MAX];
	struct rd value = rd_init(data, vip_encode_claim(&v, data));

	expect_golden(value, hex);
	vip_set_claim(&peer, "a", value);
	assert_int_equal(peer.n_claims, 1);
	assert_true(peer.claims[0].state == vip_state && peer.claims[0].reason == reason);
	assert_int_equal(peer.claims[0].epoch, v.epoch);
	vip_fini(&peer);
}

static void test_claim_records(void **state)
{
	static const char *const states[VIP_STATE_COUNT] = {
		[VIP_PROBING] = "01 0102030405060708 00",
		[VIP_CONFLICT] = "02 0102030405060708 00",
		[VIP_OWNER] = "03 0102030405060708 00",
		[VIP_RELEASING] = "04 0102030405060708 01 62 00",
		[VIP_PROXY] = "05 0102030405060708 01 62",
	};
	static const char *const reasons[MOVE_REASON_COUNT] = {
		[MOVE_NONE] = "00",
		[MOVE_UNOWNED] = "01",
		[MOVE_OWNER_DOWN] = "02",
		[MOVE_OWNER_INELIGIBLE] = "03",
		[MOVE_OWNER_IMPAIRED] = "04",
		[MOVE_OWNER_OFF_NETWORK] = "05",
		[MOVE_OWNER_RESTARTING] = "06",
		[MOVE_PREFERRED] = "07",
		[MOVE_REQUESTED] = "08",
		[MOVE_PREEMPTION] = "09",
		[MOVE_HASH] = "0a",
		[MOVE_NO_HEARTBEATS] = "0b",
		[MOVE_UNCLAIMED] = "0c",
		[MOVE_SUPERSEDED] = "0d",
		[MOVE_RELEASE_TIMEOUT] = "0e",
		[MOVE_NO_CANDIDATE] = "0f",
		[MOVE_RESUMED] = "10",
	};

	(void)state;
	assert_true(RECORD_CLAIM == 4 && VIP_BACKUP == 0);
	for (enum vip_state s = VIP_BACKUP + 1; s < VIP_STATE_COUNT; s++) {
		assert_non_null(states[s]);
		expect_claim(s, MOVE_NONE, states[s]);
	}
	for (enum move_reason r = 0; r < MOVE_REASON_COUNT; r++) {
		assert_non_null(reasons[r]);
		_cleanup_free_ char *hex = xasprintf("04 0102030405060708 01 62 %s", reasons[r]);

		expect_claim(VIP_RELEASING, r, hex);
	}
}

static struct fitness assess_impaired(void *user, const char *node)
{
	(void)node;
	return (struct fitness){PRESENCE_ACTIVE, *(const enum impairment *)user, true};
}

/* After a partition, speakers of different versions compare the epochs that each has computed. */
static void test_epochs(void **state)
{
	static const struct {
		enum quorum quorum;
		bool confirmed, receives_alone;
		enum impairment impairment;
		uint64_t epoch;
	} cases[] = {
		{QUORUM_MAJORITY, .epoch = 0x4000000000010000},
		{QUORUM_HALF, .epoch = 0x3fffffffffffc000},
		{QUORUM_MINORITY, .epoch = 0x3fffffffffff0000},
		{QUORUM_HALF, .confirmed = true, .epoch = 0x400000000001c000},
		{QUORUM_MAJORITY, .receives_alone = true, .epoch = 0x4000000000018000},
		{QUORUM_MAJORITY, .impairment = IMPAIRED_DOWN, .epoch = 0x3fffffffffff0000},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct candidate self = {"a"};
		enum impairment impairment = cases[i].impairment;
		const struct vip_input in = {
			.self = self.node,
			.election = {&self, 1, NULL, assess_impaired, &impairment},
			.quorum = cases[i].quorum,
			.confirmed = cases[i].confirmed,
			.receives_alone = cases[i].receives_alone,
		};
		struct vip v = {0};

		vip_update(&v, &in, 100 * SEC);
		assert_int_equal(v.state, VIP_OWNER);
		assert_int_equal(v.epoch, cases[i].epoch);
		vip_fini(&v);
	}
}

static void test_records_about_other_nodes(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	struct health *h = m->nodes[0].health;
	const struct health_node *node = health_self(h);

	(void)state;
	health_publish_key(h, RECORD_BGP, "advertisement", true);
	health_publish_key(h, RECORD_PROXY_BLOCKED, "0001", true);
	expect_golden_record(node, RECORD_BGP, "advertisement", 5, "01");
	expect_golden_record(node, RECORD_NEIGHBOR, "10.0.0.1 0001", 12, "01");
	expect_golden_record(node, RECORD_PROXY_BLOCKED, "0001", 13, "01");
	m->nodes[1].stalled = true;
	mesh_run(m, 2 * SEC);
	expect_golden_record(node, RECORD_VOTE, "0001", 6, "01");
	m->nodes[1].off = true;
	mesh_run(m, 2 * SEC);
	expect_golden_record(node, RECORD_VOTE, "0001", 6, "02");
	mesh_free(m);
}

/* Speakers must agree on the ring, or some nodes would go unwatched and unchecked. */
static void test_ring_order(void **state)
{
	struct mesh *m = mesh_new(6, 6, 4);
	_cleanup_(buf_fini) struct buf order = {0};

	(void)state;
	for (size_t i = 0; i < m->n; i++)
		buf_printf(&order, "%s%s", i ? " " : "", m->nodes[i].name);
	assert_string_equal(buf_str(&order), "0000 0001 0005 0004 0003 0002");
	mesh_free(m);
}

/* ---- values from later versions ---- */

/* Has node 0 publish a status, and returns node 0 as node 1 sees it. */
static const struct health_node *status_publish(struct mesh *m, const char value[6])
{
	health_publish(m->nodes[0].health, RECORD_STATUS, "", value, 6);
	mesh_run(m, 50 * MS);
	return mesh_view(m, 1, 0);
}

static void test_unknown_status_keeps_the_claims(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	_cleanup_(buf_fini) struct buf cause = {0};

	(void)state;
	const struct health_node *node = status_publish(m, "\3\0\0\0\0\xff");

	assert_true(node->state == NODE_UP && node->status.phase == PHASE_READY);
	assert_int_equal(status_publish(m, "\1\0\0\xff\0\xff")->state, NODE_UP);
	node = status_publish(m, "\1\xf0\0\0\0\xff");
	assert_int_equal(node->state, NODE_DEGRADED);
	health_explain(node, &cause);
	assert_string_equal(buf_str(&cause), "the node reports a fault from a later version");
	mesh_free(m);
}

static void test_link_records_may_grow(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	const struct ip vip = ip_of("192.0.2.100");
	const uint8_t subnet[1 + 16] = {24, 192, 0, 2, 9}; /* as long as an IPv6 subnet */
	const char *name;

	(void)state;
	health_publish(m->nodes[0].health, RECORD_TYPE_END, "192.0.2.100", "\1", 1);
	health_publish(m->nodes[0].health, RECORD_LINK, "eth0", "\2\3\4\5\6\7\xf1\xff", 8);
	health_publish(m->nodes[0].health, RECORD_SUBNET, "eth0 192.0.2.0/24", subnet,
		       sizeof(subnet));
	mesh_run(m, 50 * MS);
	assert_true(link_state_in_subnet(mesh_view(m, 1, 0), &vip));
	assert_int_equal(
		link_state_for_vip(m->nodes[1].health, mesh_view(m, 1, 0), &vip, NULL, &name),
		VIP_LINK_UP);
	mesh_free(m);
}

static struct fitness assess_healthy(void *user, const char *node)
{
	(void)user;
	(void)node;
	return (struct fitness){PRESENCE_ACTIVE, IMPAIRED_NOT, true};
}

/* Runs the VIP for 20 s on node b, the first candidate, after node a has sent a claim. */
static void run_with_claim(struct vip *v, const uint8_t *claim, size_t len)
{
	const struct candidate candidates[] = {{"b"}, {"a"}};
	const struct vip_input in = {.self = "b",
				     .election = {candidates, 2, NULL, assess_healthy},
				     .quorum = QUORUM_MAJORITY};

	vip_set_claim(v, "a", rd_init(claim, len));
	for (usec_t now = 100 * SEC; now < 120 * SEC; now += SEC)
		if (vip_update(v, &in, now))
			vip_probe_finished(v, VIP_PROBE_NO_REPLY, now);
}

static void test_claim_with_an_unknown_state_holds_the_vip(void **state)
{
	(void)state;
	for (unsigned number = VIP_STATE_COUNT; number <= UINT8_MAX; number++) {
		const uint8_t claim[] = {(uint8_t)number, [8] = 1, 1, 'b', 0xff};
		struct vip v = {0};

		run_with_claim(&v, claim, sizeof(claim));
		assert_int_equal(v.state, VIP_BACKUP);
		assert_string_equal(v.owner, "a");
		assert_int_equal(v.usage, USAGE_UNKNOWN);
		vip_fini(&v);
	}
}

static void test_release_with_an_unknown_reason_is_followed(void **state)
{
	(void)state;
	for (unsigned number = MOVE_REASON_COUNT; number <= UINT8_MAX; number++) {
		const uint8_t claim[] = {VIP_RELEASING, [8] = 1, 1, 'b', (uint8_t)number, 0xff};
		struct vip v = {0};

		run_with_claim(&v, claim, sizeof(claim));
		assert_int_equal(v.state, VIP_OWNER);
		assert_non_null(v.previous);
		assert_string_equal(move_reason_text(v.reason),
				    "the owner gave a reason from a later version");
		vip_fini(&v);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_specification_has_every_number),
		cmocka_unit_test(test_constants),
		cmocka_unit_test(test_message_flags),
		cmocka_unit_test(test_status_records),
		cmocka_unit_test(test_link_records),
		cmocka_unit_test(test_claim_records),
		cmocka_unit_test(test_epochs),
		cmocka_unit_test(test_records_about_other_nodes),
		cmocka_unit_test(test_ring_order),
		cmocka_unit_test(test_unknown_status_keeps_the_claims),
		cmocka_unit_test(test_link_records_may_grow),
		cmocka_unit_test(test_claim_with_an_unknown_state_holds_the_vip),
		cmocka_unit_test(test_release_with_an_unknown_reason_is_followed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
