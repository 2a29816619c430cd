/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Speaker flags, excluded interfaces and readiness.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "speaker/net/exclude.h"
#include "speaker/options/options.h"
#include "speaker/plan/bgp/restart_note.h"

static const char *no_env(const char *name)
{
	(void)name;
	return NULL;
}

static const char *pod_env(const char *name)
{
	if (strcmp(name, "METALLB_NODE_NAME") == 0)
		return "node7";
	if (strcmp(name, "METALLB_BGP_TYPE") == 0)
		return "frr";
	return strcmp(name, "METALLB_ML_BIND_PORT") == 0 ? "7947" : NULL;
}

static bool parse(struct speaker_options *o, flags_env_fn *env, struct err *err, const char *a,
		  const char *b, const char *c)
{
	const char *argv[] = {"speaker", a, b, c};
	int argc = 1;

	while (argc < 4 && argv[argc])
		argc++;
	return speaker_options_parse(o, argc, (char **)argv, env, err);
}

static void test_options(void **state)
{
	struct speaker_options o;
	struct err err;

	(void)state;
	assert_true(parse(&o, pod_env, &err, "--port=0", "-lb-class", "x"));
	assert_string_equal(o.node_name, "node7");
	assert_string_equal(o.ml_bind_port, "7947");
	assert_int_equal(o.port, 0);
	assert_int_equal(o.health_port, 17472);
	assert_string_equal(o.lb_class, "x");
	assert_int_equal(o.backend, BACKEND_FRR);
	assert_int_equal(o.refresh_interval, 180 * USEC_PER_SEC);
	assert_int_equal(o.graceful_shutdown_time, 5 * USEC_PER_SEC);
	assert_int_equal(o.heartbeat_timeout, 600 * USEC_PER_MSEC);
	assert_string_equal(o.daemonset, "speaker");
	assert_true(parse(&o, no_env, &err, "--node-name=a", "--ignore-exclude-lb",
			  "--gratuitous-arp-interval=0"));
	assert_true(o.ignore_exclude_lb);
	assert_int_equal(o.refresh_interval, 0);
	assert_true(parse(&o, pod_env, &err, "--ignore-exclude-lb=false", NULL, NULL));
	assert_false(o.ignore_exclude_lb);
	assert_true(parse(&o, pod_env, &err, "--host=192.0.2.1,2001:db8::1", NULL, NULL));
	assert_true(parse(&o, no_env, &err, "-h", NULL, NULL));
	assert_true(o.help);
}

static void test_heartbeats_avoid_the_gossip_port(void **state)
{
	static const struct {
		const char *gossip, *heartbeats;
		int expected;
	} cases[] = {
		{"--ml-bindport=", NULL, 7947},
		{"--ml-bindport=7946", NULL, 7947},
		{"--ml-bindport=7947", NULL, 7949},
		{"--ml-bindport=07947", NULL, 7949},
		{"--ml-bindport=7947", "--heartbeat-port=7947", 7949},
		{"--ml-bindport=7947", "--heartbeat-port=8000", 8000},
		{"--ml-bindport=7947", "--heartbeat-port=0", 0},
	};
	struct speaker_options o;
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_true(parse(&o, no_env, &err, "--node-name=a", cases[i].gossip,
				  cases[i].heartbeats));
		assert_int_equal(o.heartbeat_port, cases[i].expected);
	}
}

static const char *variables; /* the names of the variables that listed_env() sets */

static const char *listed_env(const char *name)
{
	return strstr(variables, name) ? "x" : NULL;
}

#define IN_POD       "KUBERNETES_SERVICE_HOST "
#define SPEAKER_0_13 IN_POD "METALLB_NODE_NAME "
#define SPEAKER_0_16 SPEAKER_0_13 "METALLB_POD_NAME "
#define MEMBERLIST   "METALLB_ML_BIND_ADDR METALLB_ML_LABELS "

static void test_unsupported_pods_of_metallb(void **state)
{
	static const struct {
		const char *variables, *fix;
	} cases[] = {
		{SPEAKER_0_16 MEMBERLIST},
		{SPEAKER_0_16 "METALLB_PASSWORDS_SECRET"}, /* our own pod, without memberlist */
		{"METALLB_NODE_NAME"},                     /* no pod */
		{IN_POD "METALLB_POD_NAME", "MetalLB's controller"},
		{SPEAKER_0_13 MEMBERLIST, "upgrade MetalLB"},
		{SPEAKER_0_16 MEMBERLIST "FRR_CONFIG_FILE", "switch to frr-k8s"},
		{SPEAKER_0_16, "enable memberlist"},
		{SPEAKER_0_16 "METALLB_ML_LABELS", "enable memberlist"},
		{SPEAKER_0_16 "METALLB_ML_BIND_ADDR", "enable memberlist"},
	};
	struct speaker_options o;
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		variables = cases[i].variables;
		assert_int_equal(parse(&o, listed_env, &err, NULL, NULL, NULL), !cases[i].fix);
		if (cases[i].fix)
			assert_non_null(strstr(err.msg, cases[i].fix));
	}
	variables = IN_POD;
	assert_true(parse(&o, listed_env, &err, "--static-config=file", NULL, NULL));
}

/* MetalLB's flags and unknown flags do not prevent the speaker from starting. */
static void test_metallb_and_unknown_options(void **state)
{
	struct speaker_options o;
	struct err err;

	(void)state;
	assert_true(parse(&o, pod_env, &err, "--gratuitous-arp-interval=60", NULL, NULL));
	assert_int_equal(o.refresh_interval, 60 * USEC_PER_SEC);
	assert_int_equal(o.n_unknown, 0);
	assert_true(parse(&o, pod_env, &err, "--gratuitous-arp-interval", "1", NULL));
	assert_int_equal(o.refresh_interval, 1 * USEC_PER_SEC);
	assert_true(parse(&o, pod_env, &err, "--gratuitous-arp-interval=999999999999999999999",
			  NULL, NULL));
	assert_int_equal(o.refresh_interval, 86400 * USEC_PER_SEC);
	assert_true(parse(&o, pod_env, &err, "--gratuitous-arp-interval=1m", NULL, NULL));
	assert_int_equal(o.refresh_interval, 60 * USEC_PER_SEC);
	assert_true(parse(&o, pod_env, &err, "--anycast-gateway", "192.0.2.1", "--port=7"));
	assert_int_equal(o.port, 7);
	assert_int_equal(o.n_unknown, 1);
	assert_string_equal(o.unknown[0], "--anycast-gateway");
	assert_true(parse(&o, pod_env, &err, "--anycast", "--port=7", "-v=4"));
	assert_int_equal(o.port, 7);
	assert_int_equal(o.n_unknown, 2);
}

static void test_invalid_options(void **state)
{
	static const struct {
		const char *arg, *names;
	} cases[] = {
		{"--lb-clas=x", "did you mean --lb-class"},
		{"--gratuitousarp-interval", "did you mean --gratuitous-arp-interval"},
		{"--gratuitous-arp-interval=-1", "--gratuitous-arp-interval"},
		{"--port=70000", "--port"},
		{"--port=", "--port"},
		{"--port=12x", "--port"},
		{"--host=192.0.2.1,node1", "METALLB_HOST): \"node1\" is not an IP address"},
		{"--log-level=loud", "--log-level"},
		{"--ml-wan-config=maybe", "--ml-wan-config"},
		{"--lb-class", "--lb-class"},
		{"word", "word"},
		{"--gratuitous-arp-interval=999ms", "--gratuitous-arp-interval"},
		{"--bgp-graceful-shutdown-time=21s", "--bgp-graceful-shutdown-time"},
		{"--bgp-graceful-shutdown-time=-1s", "--bgp-graceful-shutdown-time"},
		{"--bgp-graceful-shutdown-time=x", "--bgp-graceful-shutdown-time"},
		{"--gratuitous-arp-interval=-1m", "--gratuitous-arp-interval"},
		{"--heartbeat-port=x", "--heartbeat-port"},
		{"--heartbeat-timeout=59ms", "--heartbeat-timeout"},
		{"--log-format=xml", "--log-format"},
		{"--frrk8s-secret-passthrough", "--frrk8s-secret-passthrough"},
	};
	struct err err = {0};
	struct speaker_options o;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_false(parse(&o, pod_env, &err, cases[i].arg, NULL, NULL));
		if (!strstr(err.msg, cases[i].names))
			fail_msg("%s: %s", cases[i].arg, err.msg);
	}

	assert_false(parse(&o, no_env, &err, NULL, NULL, NULL));
	assert_non_null(strstr(err.msg, "--node-name"));
}

static struct exclude *exclude_of(const char *text, struct err *err)
{
	return exclude_parse(text, strlen(text), err);
}

static void test_exclude(void **state)
{
	struct err err = {0};
	struct exclude *x = exclude_of("announcedInterfacesToExclude: "
				       "['^docker.*', '^lo$', 'cali', '^(a+)+$']\n",
				       &err);

	(void)state;
	assert_non_null(x);
	assert_true(exclude_matches(x, "docker0"));
	assert_true(exclude_matches(x, "lo"));
	assert_false(exclude_matches(x, "lo0"));
	assert_true(exclude_matches(x, "xcali1")); /* Patterns are not anchored. */
	assert_false(exclude_matches(x, "eth0"));
	assert_false(exclude_matches(x, "aaaaaaaaaaaaaab")); /* Backtracking is bounded. */
	exclude_free(x);
	x = exclude_of("", &err);
	assert_false(exclude_matches(x, "docker0"));
	exclude_free(x);
	x = exclude_of("announcedInterfacesToExclude:\n", &err);
	assert_false(exclude_matches(x, "docker0"));
	exclude_free(x);
	assert_null(exclude_of("announcedInterfacesToExclude: ['(']\n", &err));
	assert_non_null(strstr(err.msg, "pattern \"(\""));
	assert_null(exclude_of("announcedInterfacesToExclude: 7\n", &err));
	assert_null(exclude_of("announcedInterfacesToExclude: [7]\n", &err));
	assert_null(exclude_of("- a\n", &err));
	assert_null(exclude_of("a: [\n", &err));
	x = exclude_load("/nonexistent/excludel2.yaml", &err);
	assert_non_null(x);
	exclude_free(x);
}

/* ---- readiness ---- */

#define STOPPED ((usec_t)1767323045 * USEC_PER_SEC) /* 2026-01-02T03:04:05Z */

/*
 * Checks which BGP peer blocks readiness before and after the timeout. The sessions with peers a
 * and b were established before the restart.
 */
static void test_readiness(void **state)
{
	static const struct {
		struct restart_note_session s[3];
		const char *early, *late;
	} cases[] = {
		{{{0}}, NULL, NULL},
		{{{"a", true, true}, {"b", true, true}, {"c", true, true}}, NULL, NULL},
		/* A session that was already down blocks readiness only until the timeout. */
		{{{"a", true, true}, {"b", true, true}, {"c", false, false}}, "c", NULL},
		{{{"a", true, true}, {"b", false, false}, {"c", false, false}}, "b", "b"},
		/*
		 * A router that is slow to read the routes also blocks readiness only until the
		 * timeout.
		 */
		{{{"a", true, false}, {"b", true, true}, {"c", true, true}}, "a", NULL},
		/* A peer that is no longer configured on this node is ignored. */
		{{{"a", true, true}, {"c", true, true}}, NULL, NULL},
	};
	struct arena *a = arena_new();
	struct restart_note previous = restart_note_parse("2026-01-02T03:04:05Z a,b", STOPPED, a);

	(void)state;
	assert_int_equal(previous.peers.n, 2);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		size_t n = 0;

		while (n < ARRAY_SIZE(cases[i].s) && cases[i].s[n].peer)
			n++;
		for (int late = 0; late < 2; late++) {
			const char *want = late ? cases[i].late : cases[i].early;
			const char *got =
				restart_note_blocking_peer(cases[i].s, n, &previous, late);

			assert_string_equal(got ? got : "-", want ? want : "-");
		}
	}
	arena_free(a);
}

static void test_readiness_handover(void **state)
{
	static const struct restart_note_session sessions[] = {{"a", true, false}, {"b"}, {"c"}};
	static const struct {
		const char *text;
		usec_t created; /* seconds from the old pod's shutdown to the new pod's creation */
		size_t n;
	} cases[] = {
		{"2026-01-02T03:04:05Z a,b", 2, 2},
		{"2026-01-02T03:04:05Z a,,b,", -2, 2},
		{"2026-01-02T03:04:05Z a,b", 301, 0},  /* The saved peer list has expired. */
		{"2026-01-02T03:04:05Z a,b", -301, 0}, /* container restart in the same pod */
		{"2026-01-02T03:04:05Z", 2, 0},
		{"2026-01-02T03:04:05Z ", 2, 0},
		{"a,b", 2, 0},
		{"", 2, 0},
	};
	struct arena *a = arena_new();
	struct restart_note previous = {0};
	struct buf out = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_int_equal(restart_note_parse(cases[i].text,
						    STOPPED + cases[i].created * USEC_PER_SEC, a)
					 .peers.n,
				 cases[i].n);
	restart_note_format(sessions + 1, 2, &previous, STOPPED, &out);
	assert_string_equal(buf_str(&out), "");
	restart_note_format(sessions, 3, &previous, STOPPED, &out);
	assert_string_equal(buf_str(&out), "2026-01-02T03:04:05Z a");
	/*
	 * A speaker that stops before it is Ready tells its successor which BGP peers it was still
	 * waiting for.
	 */
	previous = restart_note_parse("2026-01-02T03:04:05Z b", STOPPED, a);
	buf_clear(&out);
	restart_note_format(sessions, 3, &previous, STOPPED + 900 * USEC_PER_SEC, &out);
	assert_string_equal(buf_str(&out), "2026-01-02T03:04:05Z a,b");
	buf_fini(&out);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_readiness),
		cmocka_unit_test(test_readiness_handover),
		cmocka_unit_test(test_options),
		cmocka_unit_test(test_heartbeats_avoid_the_gossip_port),
		cmocka_unit_test(test_invalid_options),
		cmocka_unit_test(test_unsupported_pods_of_metallb),
		cmocka_unit_test(test_metallb_and_unknown_options),
		cmocka_unit_test(test_exclude),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
