/*
 * The static mode's file parsers and API server states.
 */
#include "metallb/static_config.h"
#include "metallb/xalloc.h"
#include "speaker/static/api_health.h"
#include "tests/unit/helpers.h"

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
		{BASE "port: 6443", "line 5: port: must differ"},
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
 * = ok, f = failed, s = shutdown, r = refused, e = only etcd failed. States: R = Ready, U =
 * Unstable, N = NotReady, S = ShuttingDown, D = Down.
 */
static void test_api_server_states(void **state)
{
	static const char results[] = "ofsre", states[] = "?RUNSD";
	static const char *const cases[][2] = {
		{"rrffooo", "DDNNUUR"},
		{"orooorr", "RUUURUD"},
		{"ofoffooo", "RUUUNUUR"},
		{"ossr", "RSSD"},
		{"oeeeeeeoooooo", "RUUUUUNUUUUUR"},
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_defaults),
		cmocka_unit_test(test_errors_name_line_and_field),
		cmocka_unit_test(test_keys),
		cmocka_unit_test(test_api_server_states),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
