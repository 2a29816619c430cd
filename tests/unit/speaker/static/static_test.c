/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The static mode's file parsers, API server checks and netlink requests.
 */
#include <libmnl/libmnl.h>

#include <linux/rtnetlink.h>

#include "metallb/static_config.h"
#include "metallb/xalloc.h"
#include "speaker/static/kernel_rules.h"
#include "speaker/static/readyz_check.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

#define BASE "vips: [192.0.2.10]\nkeyFile: /key\nmembers:\n- {name: a, address: 192.0.2.1}\n"
#define PEER "- peerAddress: 192.0.2.9\n  myASN: 1\n  peerASN: 4294967295\n"
#define KEY  "AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\n"

static void test_defaults(void **state)
{
	static const char text[] = BASE "bgpPeers:\n" PEER "  password: 0123\n";
	struct static_config *cfg = static_config_parse(text, strlen(text), NULL);

	(void)state;
	assert_non_null(cfg);
	assert_int_equal(cfg->port, 7950);
	assert_int_equal(cfg->api_port, 6443);
	assert_int_equal(cfg->restart_grace, 30 * USEC_PER_SEC);
	assert_int_equal(cfg->bgp_peers[0].peer_asn, UINT32_MAX);
	assert_string_equal(cfg->bgp_peers[0].password, "0123");
	assert_int_equal(cfg->drain, USEC_PER_SEC);
	assert_string_equal(cfg->interface, "");
	assert_int_equal(cfg->members[0].bgp_source.family, IP_NONE);
	assert_string_equal(cfg->bgp_peers[0].name, "192.0.2.9");
	assert_int_equal(cfg->bgp_peers[0].my_asn, 1);
	assert_int_equal(cfg->bgp_peers[0].port, 179);
	assert_int_equal(cfg->bgp_peers[0].hold_ns, 3000000000);
	assert_int_equal(cfg->bgp_peers[0].keepalive_ns, 1000000000);
	assert_int_equal(cfg->bgp_peers[0].connect_ns, 2000000000);
	assert_true(cfg->bgp_peers[0].graceful_restart);
	static_config_free(cfg);
}

static void test_errors_name_line_and_field(void **state)
{
	static const char *const cases[][2] = {
		{"", "line 1: document: must be a mapping"},
		{"\nvips: []", "line 2: vips: is required"},
		{"vips: 192.0.2.1", "line 1: vips: must be a list"},
		{"vips: [a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a]", "at most 16 items"},
		{"vips:\n- ~", "line 2: vips[0]: must not be empty"},
		{"vips: [192.0.2.1/24]", "omit the prefix length"},
		{"vips: [127.0.0.2]", "vips[0]: 127.0.0.2 is not a global unicast"},
		{"vips: ['fe80::1']", "vips[0]: fe80::1 is not a global unicast"},
		{"vips: [1.1.1.1, 1.1.1.1]", "vips[1]: 1.1.1.1 is already used by vips[0]"},
		{BASE "- b", "line 5: members[1]: must be a mapping"},
		{BASE "- name: b", "line 5: members[1].address: is required"},
		{BASE "- {name: '', address: 192.0.2.2}", "line 5: members[1].name: "},
		{BASE "- {name: a, address: 192.0.2.2}", "members[1].name: is already used"},
		{BASE "- {name: b, address: 192.0.2.1}", "members[1].address: is already used"},
		{BASE "- {name: b, address: 192.0.2.10}", "already used by vips[0]"},
		{BASE "- {name: b, address: 'fd00::1'}", "same IP family"},
		{BASE "interfce: x", "line 5: interfce: unknown field; did you mean interface?"},
		{BASE "interface: [x]", "line 5: interface: must be a single value"},
		{BASE "interface: abcdefghijklmnop", "is not an interface name"},
		{BASE "port: 65536", "line 5: port: \"65536\" is not a number from 1 to 65535"},
		{BASE "port: 1023", "line 5: port: must be at least 1024"},
		{BASE "port: 6443", "line 5: port: must differ"},
		{BASE "zzz: x", "line 5: zzz: unknown field"},
		{BASE "port: 1x", "line 5: port: \"1x\" is not a number"},
		{BASE "interface: \"a\\0b\"", "line 5: interface: must be a single value"},
		{BASE "interface: a/b", "is not an interface name"},
		{BASE "healthCheck: {}", "line 5: healthCheck: requires certFile and keyFile, or"},
		{BASE "healthCheck: x", "line 5: healthCheck: must be a mapping"},
		{BASE "healthCheck: {certFile: /a}", "line 5: healthCheck.keyFile: is required"},
		{BASE "healthCheck: {keyFile: /a}", "line 5: healthCheck.certFile: is required"},
		{BASE "healthCheck: {tokenFile: /a}", "line 5: healthCheck.caFile: is required"},
		{BASE "healthCheck: {caFile: a}",
		 "line 5: healthCheck.caFile: \"a\" is not an absolute"},
		{BASE "bgpPeers: x", "line 5: bgpPeers: must be a list"},
		{"vips: [1.1.1.1]\nmembers: []", "line 2: members: is required"},
		{"vips: [1.1.1.1]\nmembers: [{name: a, address: 1.1.1.2}]\nkeyFile: k/",
		 "line 3: keyFile: \"k/\" is not an absolute path"},
		{BASE "drainPeriod: 0s", "line 5: drainPeriod: "},
		{BASE "restartGracePeriod: 2500ms", "line 5: restartGracePeriod: "},
		{BASE "bgpPeers:\n" PEER "  holdTime: 2s", "line 9: bgpPeers[0].holdTime: "},
		{BASE "bgpPeers:\n" PEER PEER, "line 9: bgpPeers[1].peerAddress: is already used"},
	};
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_null(static_config_parse(cases[i][0], strlen(cases[i][0]), &err));
		if (!strstr(err.msg, cases[i][1]))
			fail_msg("case %zu: %s", i, err.msg);
	}
}

static void test_keys(void **state)
{
	static const char valid[] = KEY "\r\n" KEY;
	static const char *const invalid[][2] = {
		{"\n", "contains no key"},
		{KEY "c2hvcnQ=", "line 2: a key must be base64 that decodes to 32 bytes"},
		{"password!", "line 1: a key must be base64 that decodes to 32 bytes"},
		{KEY KEY KEY KEY KEY, "line 5: more than 4 keys"},
	};
	struct static_keys keys;
	struct err err;

	(void)state;
	assert_true(static_keys_parse(valid, strlen(valid), &keys, &err));
	assert_int_equal(keys.n, 2);
	assert_int_equal(keys.keys[1][0], 1);
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		assert_false(static_keys_parse(invalid[i][0], strlen(invalid[i][0]), &keys, &err));
		assert_string_equal(err.msg, invalid[i][1]);
	}
}

/*
 * Each case pairs health check results, one letter per second, with the expected states. Results: o
 * = ok, f = failed, s = shutdown, r = refused, a = unauthorized, e = only etcd failed. States: R =
 * Ready, U = Unstable, N = NotReady, S = ShuttingDown, D = Down, A = Unauthorized.
 */
static void test_api_server_states(void **state)
{
	static const char results[] = "ofsrae", states[] = "?RUNSDA";
	static const char *const cases[][2] = {
		{"rrffooo", "DDNNUUR"},
		{"orooorr", "RUUURUD"},
		{"ofoffooo", "RUUUNUUR"},
		{"ossr", "RSSD"},
		{"oeeeeeeoooooo", "RUUUNNNUUUUUR"},
		{"aaffaaarr", "AAUNUUAUD"},
		{"oeeeeeeaa", "RUUUNNNAA"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct api_health api = {0};
		char got[16] = "";

		for (int t = 0; cases[i][0][t]; t++) {
			enum readyz_result result =
				(unsigned)(strchr(results, cases[i][0][t]) - results);
			bool etcd_only = cases[i][0][t] == 'e';

			api_health_add(&api, etcd_only ? READYZ_OK : result, t * USEC_PER_SEC);
			api_health_add_etcd(&api, etcd_only ? READYZ_FAILED : result,
					    t * USEC_PER_SEC);
			got[t] = states[api_health_state(&api)];
		}
		assert_string_equal(got, cases[i][1]);
	}
}

static bool __attribute__((format(printf, 1, 2))) is_valid(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *text = xvasprintf(fmt, ap);

	va_end(ap);
	struct static_config *cfg = static_config_parse(text, strlen(text), NULL);
	bool valid = cfg != NULL;

	static_config_free(cfg);
	return valid;
}

static void test_number_limits(void **state)
{
	static const struct {
		const char *key, *unit;
		long long min, max;
	} cases[] = {
		{"port", "", 1024, 65535},
		{"apiServerPort", "", 1, 65535},
		{"restartGracePeriod", "s", 2, 60},
		{"drainPeriod", "s", 1, 15},
		{"bgpPeers:\n" PEER "  peerPort", "", 1, 65535},
		{"bgpPeers:\n" PEER "  holdTime", "s", 3, 65535},
		{"bgpPeers:\n- peerAddress: 192.0.2.9\n  myASN: 1\n  peerASN", "", 1, UINT32_MAX},
		{"bgpPeers:\n- peerAddress: 192.0.2.9\n  peerASN: 1\n  myASN", "", 1, UINT32_MAX},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *key = cases[i].key, *unit = cases[i].unit;

		assert_false(is_valid(BASE "%s: %lld%s", key, cases[i].min - 1, unit));
		assert_true(is_valid(BASE "%s: %lld%s", key, cases[i].min, unit));
		assert_true(is_valid(BASE "%s: %lld%s", key, cases[i].max, unit));
		assert_false(is_valid(BASE "%s: %lld%s", key, cases[i].max + 1, unit));
	}
}

static void test_length_limits(void **state)
{
	_cleanup_(buf_fini) struct buf members = {0};

	(void)state;
	for (int extra = 0; extra <= 1; extra++) {
		assert_int_equal(is_valid(BASE "interface: %0*d", 15 + extra, 0), !extra);
		assert_int_equal(is_valid(BASE "- {name: %0*d, address: 1.1.1.1}", 253 + extra, 0),
				 !extra);
		assert_int_equal(
			is_valid(BASE "bgpPeers:\n" PEER "  password: %0*d", 80 + extra, 0),
			!extra);
	}
	for (int n = 2; n <= 17; n++) {
		buf_printf(&members, "- {name: n%d, address: 1.1.1.%d}\n", n, n);
		assert_int_equal(is_valid(BASE "%s", members.data), n <= 16);
	}
}

static void test_vip_must_be_global_unicast(void **state)
{
	static const char *const valid[] = {"1.0.0.0", "126.0.0.1", "128.0.0.1", "254.0.0.1",
					    "::2",     "ff::1",     "7f00::1",   "100::"};
	static const char *const invalid[] = {
		"0.0.0.1", "127.0.0.1", "255.0.0.1", "224.0.0.1", "169.254.0.1",
		"::",      "::1",       "ff02::1",   "x"};

	(void)state;
#define WITH_VIP "vips: ['%s']\nkeyFile: /key\nmembers: [{name: a, address: 192.0.2.1}]"
	for (size_t i = 0; i < ARRAY_SIZE(valid); i++)
		assert_true(is_valid(WITH_VIP, valid[i]));
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
		assert_false(is_valid(WITH_VIP, invalid[i]));
}

static void test_member_lookup(void **state)
{
	static const char text[] =
		BASE "- {name: abc, address: 192.0.2.2, bgpSourceAddress: 192.0.2.3}";
	struct static_config *cfg = static_config_parse(text, strlen(text), NULL);

	(void)state;
	assert_ptr_equal(static_config_member(cfg, "a"), &cfg->members[0]);
	assert_int_equal(static_config_member(cfg, "abc")->bgp_source.b[3], 3);
	assert_null(static_config_member(cfg, "ab"));
	assert_null(static_config_member(cfg, ""));
	static_config_free(cfg);
}

static void test_most_keys(void **state)
{
	static const char text[] = KEY KEY KEY KEY;
	struct static_keys keys;

	(void)state;
	for (size_t n = 1; n <= 4; n++) {
		assert_true(static_keys_parse(text, n * strlen(KEY), &keys, NULL));
		assert_int_equal(keys.n, n);
	}
}

/* ---- /readyz ---- */

static void test_readyz_requests(void **state)
{
	static const struct {
		bool with_etcd;
		const char *address, *url;
		usec_t timeout_ms, interval_ms;
	} cases[] = {
		{false, "192.0.2.1",
		 "https://192.0.2.1:6443/readyz?exclude=etcd&exclude=etcd-readiness", 1000, 200},
		{true, "2001:db8::1", "https://[2001:db8::1]:6443/readyz", 3000, 1000},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(buf_fini) struct buf url = {0};
		struct readyz_check c = {cases[i].with_etcd};
		struct ip address = ip_of(cases[i].address);
		usec_t half = cases[i].timeout_ms * USEC_PER_MSEC / 2;

		assert_true(readyz_check_set_target(&c, &address, 6443));
		assert_int_equal(c.due, 0);
		assert_int_equal(readyz_check_begin(&c, 7, &url), 2 * half);
		assert_string_equal(url.data, cases[i].url);
		assert_int_equal(c.due, USEC_NEVER);
		/* An early failure means that nothing listens. A late failure may be a timeout. */
		assert_int_equal(readyz_check_end(&c, 0, NULL, 7 + half - 1), READYZ_REFUSED);
		assert_int_equal(readyz_check_end(&c, 0, NULL, 7 + half), READYZ_FAILED);
		assert_int_equal(c.due, 7 + half + cases[i].interval_ms * USEC_PER_MSEC);
	}
}

static void test_readyz_results(void **state)
{
	static const struct {
		int status;
		const char *body;
		enum readyz_result result;
	} cases[] = {
		{200, "ok", READYZ_OK},
		{200, NULL, READYZ_REFUSED},
		{204, "", READYZ_FAILED},
		{401, "", READYZ_UNAUTHORIZED},
		{403, "", READYZ_UNAUTHORIZED},
		{500, "[-]etcd failed\n[+]shutdown ok\n", READYZ_FAILED},
		{500, "[+]etcd ok\n[-]shutdown failed\n", READYZ_SHUTDOWN},
	};
	struct readyz_check c = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_int_equal(readyz_check_end(&c, cases[i].status, cases[i].body, 0),
				 cases[i].result);
}

static void test_readyz_target(void **state)
{
	struct ip address = ip_of("192.0.2.1");
	struct readyz_check c = {.address = address, .port = 6443};
	const struct field fields[] = {
		FIELD_IGNORED(struct readyz_check, with_etcd, "not part of the target"),
		FIELD(struct readyz_check, address),
		FIELD(struct readyz_check, port),
		FIELD_IGNORED(struct readyz_check, sent_at, "not part of the target"),
		FIELD_IGNORED(struct readyz_check, due, "not part of the target"),
	};

	(void)state;
	FIELDS_CHECK(&c, fields, !readyz_check_set_target(&c, &address, 6443));
	assert_true(readyz_check_set_target(&c, &(struct ip){0}, 6443));
	assert_int_equal(c.due, USEC_NEVER);
}

/* ---- the kernel ---- */

static void address_describe(const struct nlmsghdr *head, struct buf *out)
{
	const struct ifaddrmsg *msg = mnl_nlmsg_get_payload(head);
	const struct nlattr *attr = mnl_nlmsg_get_payload_offset(head, sizeof(*msg));
	char text[IP_STR_MAX];

	assert_true(msg->ifa_family == AF_INET && msg->ifa_prefixlen == 32 && msg->ifa_index == 1 &&
		    msg->ifa_scope == RT_SCOPE_HOST);
	for (; (const void *)attr < mnl_nlmsg_get_payload_tail(head); attr = mnl_attr_next(attr)) {
		const struct ifa_cacheinfo *lifetime = mnl_attr_get_payload(attr);
		struct ip ip = ip_from_v4(mnl_attr_get_payload(attr));

		if (attr->nla_type == IFA_CACHEINFO)
			buf_printf(out, " for %u/%u", lifetime->ifa_prefered, lifetime->ifa_valid);
		else
			buf_printf(out, " %s %s", attr->nla_type == IFA_LOCAL ? "local" : "peer",
				   ip_format(&ip, text));
	}
}

static void route_describe(const struct nlmsghdr *head, struct buf *out)
{
	const struct rtmsg *msg = mnl_nlmsg_get_payload(head);
	const struct nlattr *attr = mnl_nlmsg_get_payload_offset(head, sizeof(*msg));
	char text[IP_STR_MAX];

	assert_true(msg->rtm_family == AF_INET6 && msg->rtm_dst_len == 128 &&
		    msg->rtm_type == RTN_LOCAL);
	buf_printf(out, " table %u", msg->rtm_table);
	for (; (const void *)attr < mnl_nlmsg_get_payload_tail(head); attr = mnl_attr_next(attr)) {
		if (attr->nla_type == RTA_DST) {
			struct ip ip = ip_from_v6(mnl_attr_get_payload(attr));

			buf_printf(out, " %s", ip_format(&ip, text));
		} else {
			buf_printf(out, " %s %u", attr->nla_type == RTA_OIF ? "dev" : "for",
				   mnl_attr_get_u32(attr));
		}
	}
}

static void expect_request(const struct kernel_request *request, const char *want)
{
	const struct nlmsghdr *head = (const void *)request->data;
	bool add = head->nlmsg_type == RTM_NEWADDR || head->nlmsg_type == RTM_NEWROUTE;
	_cleanup_(buf_fini) struct buf got = {0};

	assert_int_equal(head->nlmsg_flags,
			 NLM_F_REQUEST | (add ? NLM_F_CREATE | NLM_F_REPLACE : 0));
	buf_add_str(&got, add ? "add" : "delete");
	if (head->nlmsg_type == RTM_NEWADDR || head->nlmsg_type == RTM_DELADDR)
		address_describe(head, &got);
	else
		route_describe(head, &got);
	assert_string_equal(got.data, want);
}

static void test_lease_requests(void **state)
{
	struct ip v4 = ip_of("192.0.2.10"), v6 = ip_of("2001:db8::1");
	struct kernel_request r[LEASE_REQUESTS_MAX];

	(void)state;
	assert_int_equal(kernel_lease_requests(&v4, 31 * USEC_PER_SEC, false, r), 1);
	expect_request(&r[0], "add local 127.0.0.1 peer 192.0.2.10 for 31/31");
	kernel_release_request(&v4, r);
	expect_request(&r[0], "delete local 127.0.0.1 peer 192.0.2.10");

	assert_int_equal(kernel_lease_requests(&v6, 3 * USEC_PER_SEC, true, r), 1);
	assert_int_equal(kernel_lease_requests(&v6, 3 * USEC_PER_SEC, false, r), 3);
	expect_request(&r[0], "add table 255 2001:db8::1 dev 1 for 3");
	expect_request(&r[1], "add table 254 2001:db8::1 dev 1 for 3");
	expect_request(&r[2], "delete table 254 2001:db8::1 dev 1");
	kernel_release_request(&v6, r);
	expect_request(&r[0], "delete table 255 2001:db8::1 dev 1");
}

/* Connections that do not involve the VIP must never be reset. */
static void test_socket_selection(void **state)
{
	static const struct {
		const char *local, *remote;
		bool remote_client, any_client;
	} cases[] = {
		{"192.0.2.10", "192.0.2.99", true, true},  {"192.0.2.10", "127.0.0.1", false, true},
		{"127.0.0.1", "192.0.2.10", false, true},  {"192.0.2.1", "192.0.2.10", false, true},
		{"192.0.2.1", "192.0.2.99", false, false}, {"127.0.0.1", "127.0.0.1", false, false},
	};
	struct ip vip = ip_of("192.0.2.10");

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct ip local = ip_of(cases[i].local), remote = ip_of(cases[i].remote);

		assert_int_equal(kernel_socket_matches(&vip, &local, &remote, false),
				 cases[i].remote_client);
		assert_int_equal(kernel_socket_matches(&vip, &local, &remote, true),
				 cases[i].any_client);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_defaults),
		cmocka_unit_test(test_errors_name_line_and_field),
		cmocka_unit_test(test_keys),
		cmocka_unit_test(test_api_server_states),
		cmocka_unit_test(test_number_limits),
		cmocka_unit_test(test_length_limits),
		cmocka_unit_test(test_vip_must_be_global_unicast),
		cmocka_unit_test(test_member_lookup),
		cmocka_unit_test(test_most_keys),
		cmocka_unit_test(test_readyz_requests),
		cmocka_unit_test(test_readyz_results),
		cmocka_unit_test(test_readyz_target),
		cmocka_unit_test(test_lease_requests),
		cmocka_unit_test(test_socket_selection),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
