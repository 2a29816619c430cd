/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Table-driven tests of the doctor and status commands, rebalancing, RBAC checks, the kube-proxy
 * strictARP fix, and detection of MetalLB workloads.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/announce.h"
#include "metallb/clock.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/model/permissions.h"
#include "operator/cli/output/words.h"
#include "operator/cli/rebalance/rebalance_plan.h"
#include "operator/cli/status/history.h"
#include "operator/cli/status/status.h"
#include "operator/coexist/kube_proxy.h"

static json_object *read_cases(const char *name)
{
	struct buf text = {0};
	struct err err = {0};
	char chunk[4096];
	_cleanup_free_ char *path = xasprintf(SOURCE_DIR "/tests/unit/operator/cli/%s", name);
	FILE *f = fopen(path, "r");

	assert_non_null(f);
	for (size_t n; (n = fread(chunk, 1, sizeof(chunk), f)) > 0;)
		buf_add(&text, chunk, n);
	fclose(f);
	json_object *doc = yaml_parse_one(buf_str(&text), text.len, &err);

	if (!doc)
		fail_msg("%s", err.msg);
	buf_fini(&text);
	return doc;
}

/* Sets one input from the test case, falling back to the base cluster. */
static void set_fact(struct fact_result *res, json_object *base, json_object *facts,
		     const char *name)
{
	json_object *v;

	if (!json_object_is_type(facts, json_type_object) ||
	    !json_object_object_get_ex(facts, name, &v))
		v = kube_json_get(base, name);
	if (json_object_is_type(v, json_type_string))
		res->error = xstrdup(json_object_get_string(v));
	else
		res->value = json_object_get(v);
	res->forbidden = res->error && strstr(res->error, "orbidden");
}

static void check_findings(json_object *row, const char *key, json_object *findings)
{
	json_object *expected = kube_json_get(row, key);
	size_t n = 0;

	for (size_t i = 0; i < json_object_array_length(findings); i++) {
		json_object *f = json_object_array_get_idx(findings, i);
		_cleanup_free_ char *got =
			xasprintf("%s %s: %s", kube_json_str(f, "severity"),
				  kube_json_str(f, "check"), kube_json_str(f, "message"));

		if (strncmp(got, "ok ", 3) == 0)
			continue;
		/*
		 * The migration cases omit memberlist's variables from MetalLB's pod template. That
		 * causes a note about the speaker-only installation, which has its own cases.
		 */
		if (strstr(got, "note speaker-only") == got &&
		    !strstr(kube_json_str(row, "id"), "speaker-only"))
			continue;
		json_object *want = json_object_array_get_idx(expected, n++);

		if (!want || strncmp(got, json_object_get_string(want),
				     strlen(json_object_get_string(want))) != 0)
			fail_msg("%s: got \"%s\", expected \"%s\"", kube_json_str(row, "id"), got,
				 want ? json_object_get_string(want) : "nothing more");
	}
	if (n != json_object_array_length(expected))
		fail_msg("%s: only %zu findings", kube_json_str(row, "id"), n);
}

static struct facts read_facts(json_object *base, json_object *row)
{
	struct facts f = {.ns = "ns"};
	json_object *now = kube_json_get(row, "now");
	usec_t at;

	assert_true(clock_parse_rfc3339("2026-01-01T00:00:00Z", &at));
	f.now = now ? json_object_get_int64(now) : at;
	for (size_t i = 0; i < FACT_COUNT; i++)
		set_fact(&f.results[i], base, kube_json_get(row, "facts"), fact_sources[i].label);
	for (size_t i = 0; i < FACT_COUNT; i++)
		f.results[i].read_at =
			f.now + json_int_at(row, "delays", fact_sources[i].label) * USEC_PER_SEC;
	return f;
}

static void add_doctor_facts(struct facts *f, json_object *row)
{
	f->sets = FACTS_DOCTOR | FACTS_CLOCKS;
	if (!f->results[FACT_CRDS].value)
		f->results[FACT_CRDS].value = json_object_new_object();
	f->permissions = json_object_get(kube_json_get(row, "permissions"));
	f->crds = json_object_get(kube_json_get(row, "wanted"));
}

static void run_case(json_object *base, json_object *row)
{
	struct facts f = read_facts(base, row);
	bool bad = false;

	add_doctor_facts(&f, row);
	struct cluster *cluster = cluster_new(&f);
	json_object *findings = checks_run(cluster, NULL);

	check_findings(row, "findings", findings);
	if (*kube_json_str(row, "passes") &&
	    !json_find(findings, "message", kube_json_str(row, "passes")))
		fail_msg("%s: no check passes with the expected message", kube_json_str(row, "id"));
	if (*kube_json_str(row, "fix") && !json_find(findings, "fix", kube_json_str(row, "fix")))
		fail_msg("%s: no finding has the expected fix", kube_json_str(row, "id"));
	for (size_t i = 0; i < json_object_array_length(findings); i++)
		bad |= strcmp(kube_json_str(json_object_array_get_idx(findings, i), "severity"),
			      "bad") == 0;
	assert_int_equal(checks_passed(findings), !bad);
	cluster_free(cluster);
	json_object_put(findings);
	facts_fini(&f);
}

static void test_cases(void **state)
{
	json_object *doc = read_cases("doctor_cases.yaml"), *cases = kube_json_get(doc, "cases");

	(void)state;
	assert_true(json_object_array_length(cases) > 40);
	for (size_t i = 0; i < json_object_array_length(cases); i++)
		run_case(kube_json_get(doc, "base"), json_object_array_get_idx(cases, i));
	json_object_put(doc);
}

/* ---- status ---- */

/* Appends the first `n_lines` lines of `text`, collapsing whitespace. */
static void append_first_lines(const char *text, size_t n_lines, struct buf *out)
{
	for (; *text && n_lines > 0; text++) {
		n_lines -= *text == '\n';
		if (*text != ' ' && *text != '\n')
			buf_add_char(out, *text);
		else if (out->len > 0 && out->data[out->len - 1] != ' ')
			buf_add_char(out, ' ');
	}
}

static void check_width(const char *id, const char *text)
{
	for (const char *line = text; *line; line += strcspn(line, "\n") + 1)
		if (strcspn(line, "\n") > 80 && strncmp(line, "     Fix: kubectl ", 18) != 0 &&
		    strncmp(line, "     Run: ", 10) != 0)
			fail_msg("%s: longer than 80: %.*s", id, (int)strcspn(line, "\n"), line);
}

static int count_problems(json_object *status)
{
	int n = 0;

	json_for_each (kube_json_get(status, "findings"), finding)
		n += json_is(finding, "severity", "bad");
	return n;
}

/* Checks the findings about Service a/web against the case's `why`, if it has one. */
static void check_why(const struct facts *f, json_object *row)
{
	struct cluster *cl = cluster_new(f);
	_cleanup_(json_putp) json_object *findings = checks_run(cl, "a/web");

	if (kube_json_get(row, "why"))
		check_findings(row, "why", findings);
	cluster_free(cl);
}

/* The dashboard draws one line for each of a peer's sessions, so no node may appear twice. */
static void check_peer_sessions(const char *id, json_object *status)
{
	json_for_each (kube_json_get(status, "peers"), peer) {
		json_object *sessions = kube_json_get(peer, "sessions");

		json_for_each (sessions, session) {
			const char *node = kube_json_str(session, "node");

			if (json_find(sessions, "node", node) != session)
				fail_msg("%s: two sessions of node %s", id, node);
		}
	}
}

static void run_status_case(json_object *base, json_object *row)
{
	struct facts f = read_facts(base, row);
	json_object *status = status_build(&f, NULL), *names = kube_json_get(row, "names");
	json_object *problems = kube_json_get(row, "problems");
	const char *id = kube_json_str(row, "id"), *full_text = kube_json_str(row, "text");
	struct status_style options = {.now = f.now,
				       .all = json_object_get_boolean(kube_json_get(row, "all"))};
	struct buf text = {0}, first_lines = {0};
	int rc = checks_exit(kube_json_get(status, "findings"));

	status_format(status, &options, &text);
	append_first_lines(buf_str(&text), 5, &first_lines);
	if (*full_text && strcmp(full_text, buf_str(&text)) != 0)
		fail_msg("%s: unexpected output\n%s", id, buf_str(&text));
	for (size_t i = 0; names && i < json_object_array_length(names); i++)
		if (!strstr(buf_str(&first_lines),
			    json_object_get_string(json_object_array_get_idx(names, i))))
			fail_msg("%s: not in the first five lines: %s\n%s", id,
				 json_object_get_string(json_object_array_get_idx(names, i)),
				 buf_str(&text));
	if (rc != json_object_get_int(kube_json_get(row, "exit")))
		fail_msg("%s: exit status %d\n%s", id, rc, buf_str(&text));
	if (problems && count_problems(status) != json_object_get_int(problems))
		fail_msg("%s: wrong number of problems\n%s", id, buf_str(&text));
	if (!strstr(buf_str(&text), kube_json_str(row, "contains")))
		fail_msg("%s: lacks \"%s\"\n%s", id, kube_json_str(row, "contains"),
			 buf_str(&text));
	check_width(id, buf_str(&text));
	check_peer_sessions(id, status);
	check_why(&f, row);
	buf_fini(&text);
	buf_fini(&first_lines);
	json_object_put(status);
	facts_fini(&f);
}

static void test_status(void **state)
{
	json_object *doc = read_cases("status_cases.yaml"), *cases = kube_json_get(doc, "cases");

	(void)state;
	assert_true(json_object_array_length(cases) > 20);
	for (size_t i = 0; i < json_object_array_length(cases); i++)
		run_status_case(kube_json_get(doc, "base"), json_object_array_get_idx(cases, i));
	json_object_put(doc);
}

/* ---- why ---- */

/* Returns whether the finding lists the object, or merely mentions it as a word after `prefix`. */
static bool is_about(json_object *finding, const char *kind, const char *prefix, const char *name)
{
	_cleanup_free_ char *phrase = xasprintf(" %s%s", prefix, name);
	_cleanup_free_ char *message = xasprintf(" %s", kube_json_str(finding, "message"));
	const char *at = strstr(message, phrase);

	json_for_each (json_at(finding, "objects", kind), item)
		if (strcmp(json_object_get_string(item), name) == 0)
			return true;
	return at && strchr(" ,:;", at[strlen(phrase)]);
}

static bool concerns(json_object *finding, const struct cluster *cl,
		     const struct cluster_service *service)
{
	bool found = is_about(finding, "services", "", service->key);
	struct ip ip;

	if (json_at(finding, "objects", "services") && !json_at(finding, "objects", "nodes"))
		return found;
	for (size_t i = 0; i < service->svc->ingress.n; i++)
		if (ip_parse(service->svc->ingress.items[i], &ip) &&
		    config_pool_of(cl->config, &ip))
			found |= is_about(finding, "pools", "pool ",
					  config_pool_of(cl->config, &ip)->name);
	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		if (status->obj.kind == API_SERVICEL2STATUS && json_at(finding, "objects", "peers"))
			continue;
		found |= is_about(finding, "nodes", "", status->node);
		for (size_t k = 0; k < status->peers.n; k++)
			found |= is_about(finding, "peers", "BGPPeer ", status->peers.items[k]);
	}
	return found;
}

/* Returns the number of findings that concern the Service, and fails if `why` lacks one. */
static size_t check_why_is_complete(struct cluster *cl, const struct cluster_service *service,
				    const char *id)
{
	_cleanup_(json_putp) json_object *all = checks_run(cl, NULL),
					 *why = checks_run(cl, service->key);
	size_t n = 0;

	json_for_each (all, finding) {
		bool shown = false;

		if (json_is(finding, "severity", "ok") || !concerns(finding, cl, service))
			continue;
		json_for_each (why, other)
			shown |= json_is(other, "check", kube_json_str(finding, "check")) &&
				 json_is(other, "fix", kube_json_str(finding, "fix"));
		if (!shown)
			fail_msg("%s: why %s lacks: %s", id, service->key,
				 kube_json_str(finding, "message"));
		n++;
	}
	return n;
}

/*
 * In each case of both tables, `why` shows every finding about a Service, its pool, its peers or
 * its announcing nodes, unless the case is about a fault that leaves the Service `unaffected`.
 * Where the doctor's cases have no Service, they get an announced one.
 */
static void test_why_lacks_no_finding(void **state)
{
	static const enum fact borrowed[] = {FACT_SERVICES, FACT_SLICES, FACT_L2STATUSES};
	_cleanup_(json_putp) json_object *status = read_cases("status_cases.yaml"),
					 *doctor = read_cases("doctor_cases.yaml");
	size_t n = 0;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(borrowed); i++) {
		const char *label = fact_sources[borrowed[i]].label;

		json_set(kube_json_get(doctor, "base"), "{%s:%p}", label,
			 json_object_get(json_at(status, "base", label)));
	}
	for (int i = 0; i < 2; i++) {
		json_object *doc = i ? doctor : status;

		json_for_each (kube_json_get(doc, "cases"), row) {
			if (json_flag(row, "unaffected"))
				continue;
			_cleanup_(facts_fini) struct facts f =
				read_facts(kube_json_get(doc, "base"), row);

			f.sets = FACTS_CLOCKS;
			struct cluster *cl = cluster_new(&f);

			for (size_t k = 0; k < cl->n_services; k++)
				n += check_why_is_complete(cl, &cl->services[k],
							   kube_json_str(row, "id"));
			cluster_free(cl);
		}
	}
	assert_true(n > 60);
}

/* ---- missing data ---- */

/* Returns the findings of `doctor`, or of `status` for a case with an exit status. */
static json_object *findings_without(json_object *doc, json_object *row, enum fact unreadable)
{
	_cleanup_(facts_fini) struct facts f = read_facts(kube_json_get(doc, "base"), row);

	if (!kube_json_get(row, "exit"))
		add_doctor_facts(&f, row);
	if (unreadable != FACT_COUNT) {
		json_object_put(f.results[unreadable].value);
		free(f.results[unreadable].error);
		f.results[unreadable] = (struct fact_result){.error = xstrdup("timeout")};
	}
	struct cluster *cl = cluster_new(&f);
	json_object *findings = checks_run(cl, NULL);

	cluster_free(cl);
	return findings;
}

static bool has_finding(json_object *findings, const char *check, const char *severity)
{
	json_for_each (findings, finding)
		if (json_is(finding, "check", check) && json_is(finding, "severity", severity))
			return true;
	return false;
}

static void check_without(json_object *doc, json_object *row, json_object *before, enum fact fact)
{
	_cleanup_(json_putp) json_object *after = findings_without(doc, row, fact);
	const char *id = kube_json_str(row, "id"), *label = fact_sources[fact].label;

	if (checks_passed(before) && !checks_passed(after))
		fail_msg("%s without %s: invented: %s", id, label,
			 kube_json_str(json_find(after, "severity", "bad"), "message"));
	json_for_each (before, finding) {
		const char *check = kube_json_str(finding, "check");
		const char *severity = kube_json_str(finding, "severity");

		if (!words_contain("bad warning", severity) || has_finding(after, check, severity))
			continue;
		/* Without frr-k8s's states, a note says so, and the exit status is 0. */
		if (fact == FACT_FRR_SESSIONS && !has_finding(after, "bgp-sessions", "ok") &&
		    strstr(json_object_get_string(after), "session not checked"))
			continue;
		if (checks_are_complete(after) || has_finding(after, check, "ok"))
			fail_msg("%s without %s: hidden: %s", id, label,
				 kube_json_str(finding, "message"));
	}
}

/*
 * In each case of both tables, a failed request neither turns a problem into a passed check nor
 * makes a healthy cluster fail. This verifies the facts that the checks declare.
 */
static void test_read_error_hides_and_invents_nothing(void **state)
{
	static const char *const tables[] = {"status_cases.yaml", "doctor_cases.yaml"};
	/* Events are information, and the last two facts come with their own errors. */
	const uint64_t skipped = FACT_BIT(FACT_EVENTS) | FACT_BIT(FACT_SERVICE_EVENTS) |
				 FACT_BIT(FACT_PROBE) | FACT_BIT(FACT_VIP);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
		_cleanup_(json_putp) json_object *doc = read_cases(tables[i]);

		json_for_each (kube_json_get(doc, "cases"), row) {
			_cleanup_(json_putp) json_object *before =
				findings_without(doc, row, FACT_COUNT);

			for (enum fact fact = 0; fact < FACT_COUNT; fact++)
				if (!(skipped & FACT_BIT(fact)))
					check_without(doc, row, before, fact);
		}
	}
}

/* ---- remedies ---- */

#define KUBECTL_FLAGS " --context c"

static json_object *all_findings(struct facts *f, json_object *row)
{
	if (!f->kubectl_flags) {
		f->kubectl_flags = xstrdup(KUBECTL_FLAGS);
		add_doctor_facts(f, row);
	}
	struct cluster *cl = cluster_new(f);
	json_object *findings = checks_run(cl, NULL);

	cluster_free(cl);
	return findings;
}

static void for_each_case(void (*check)(json_object *base, json_object *row))
{
	static const char *const tables[] = {"status_cases.yaml", "doctor_cases.yaml"};

	for (size_t i = 0; i < ARRAY_SIZE(tables); i++) {
		_cleanup_(json_putp) json_object *doc = read_cases(tables[i]);

		json_for_each (kube_json_get(doc, "cases"), row)
			check(kube_json_get(doc, "base"), row);
	}
}

static bool has_command(const char *text)
{
	return strstr(text, "kubectl ") || strstr(text, "helm ") || strstr(text, "sysctl -") ||
	       strstr(text, "ip address ");
}

static void check_commands(json_object *base, json_object *row)
{
	_cleanup_(facts_fini) struct facts f = read_facts(base, row);
	_cleanup_(json_putp) json_object *findings = all_findings(&f, row);

	json_for_each (findings, finding) {
		const char *fix = kube_json_str(finding, "fix"),
			   *command = kube_json_str(finding, "command");

		if (has_command(kube_json_str(finding, "message")) ||
		    (has_command(fix) && strcmp(fix, command) != 0))
			fail_msg("%s: a command in prose: %s", kube_json_str(row, "id"),
				 json_object_get_string(finding));
		if (strstr(command, "kubectl") && !strstr(command, KUBECTL_FLAGS))
			fail_msg("%s: for any cluster: %s", kube_json_str(row, "id"), command);
	}
}

/* In each case of both tables, commands are apart from prose, and select the cluster. */
static void test_commands_can_be_pasted(void **state)
{
	(void)state;
	for_each_case(check_commands);
}

/* The facts that a tenant, a speaker or a kubelet can write. */
static const enum fact untrusted[] = {
	FACT_SERVICES,    FACT_SLICES,        FACT_EVENTS,     FACT_SERVICE_EVENTS,
	FACT_PODS,        FACT_NODES,         FACT_L2STATUSES, FACT_BGPSTATUSES,
	FACT_SESSIONS,    FACT_CONFIG_STATES, FACT_VIP,        FACT_FRR_CONFIGURATIONS,
	FACT_FRR_SESSIONS};

/* Adds the strings of `value` that occur in `text` to `found`. */
static void find_strings(json_object *value, const char *text, struct table *found)
{
	if (json_object_is_type(value, json_type_object)) {
		json_object_object_foreach(value, key, member)
		{
			(void)key;
			find_strings(member, text, found);
		}
	} else if (json_object_is_type(value, json_type_array)) {
		for (size_t i = 0; i < json_object_array_length(value); i++)
			find_strings(json_object_array_get_idx(value, i), text, found);
	} else if (json_object_is_type(value, json_type_string) &&
		   strstr(text, json_object_get_string(value))) {
		table_set(found, json_object_get_string(value), found);
	}
}

static void replace_string(json_object **value, const char *from, const char *to)
{
	_cleanup_free_ char *quoted = xasprintf("\"%s\"", from);
	const char *rest = json_object_to_json_string_ext(*value, JSON_C_TO_STRING_NOSLASHESCAPE);
	_cleanup_(buf_fini) struct buf text = {0};

	for (const char *at; (at = strstr(rest, quoted)); rest = at + strlen(quoted))
		buf_printf(&text, "%.*s\"%s\"", (int)(at - rest), rest, to);
	buf_add_str(&text, rest);
	json_object_put(*value);
	*value = json_tokener_parse(buf_str(&text));
}

static void check_payload(json_object *base, json_object *row, const char *from,
			  const char *payload)
{
	_cleanup_(facts_fini) struct facts f = read_facts(base, row);

	for (size_t i = 0; i < ARRAY_SIZE(untrusted); i++)
		replace_string(&f.results[untrusted[i]].value, from, payload);
	_cleanup_(json_putp) json_object *findings = all_findings(&f, row);

	json_for_each (findings, finding) {
		const char *command = kube_json_str(finding, "command");
		/* A selector is the value of a flag, and is quoted (see fix_test.c). */
		bool is_data = strstr(command, " get pods -l ") && strstr(command, "=") &&
			       strstr(command, payload) > strstr(command, "=");

		if (strstr(kube_json_str(finding, "fix"), payload) ||
		    (strstr(command, payload) && !is_data))
			fail_msg("%s: with \"%s\" replaced: %s", kube_json_str(row, "id"), from,
				 json_object_get_string(finding));
	}
}

static void check_injection(json_object *base, json_object *row)
{
	static const char *const payloads[] = {"x$(reboot)", "--all", "x/../../y"};
	_cleanup_(facts_fini) struct facts f = read_facts(base, row);
	_cleanup_(json_putp) json_object *findings = all_findings(&f, row);
	_cleanup_(buf_fini) struct buf remedies = {0};
	_cleanup_(table_fini) struct table used = {0};

	json_for_each (findings, finding)
		buf_printf(&remedies, "%s\n%s\n", kube_json_str(finding, "fix"),
			   kube_json_str(finding, "command"));
	for (size_t i = 0; i < ARRAY_SIZE(untrusted); i++)
		find_strings(f.results[untrusted[i]].value, buf_str(&remedies), &used);
	table_for_each (&used, e)
		for (size_t i = 0; i < ARRAY_SIZE(payloads); i++)
			check_payload(base, row, e->key, payloads[i]);
}

/* In each case of both tables, replaces each untrusted string that a remedy may have used. */
static void test_no_injection_into_remedies(void **state)
{
	(void)state;
	for_each_case(check_injection);
}

/* Fails if a row has a label where the plugin puts its own, in a terminal with 80 columns. */
static void check_no_label(const char *text)
{
	for (const char *row = text; *row;) {
		size_t len = strcspn(row, "\n");

		if (strncmp(row, "     Fix:", 9) == 0)
			fail_msg("forged:\n%s", text);
		row += len > 80 ? 80 : len + 1;
	}
	for (const char *c = text; *c; c++)
		if (*c != '\n' && (*c < ' ' || *c > '~'))
			fail_msg("not ASCII:\n%s", text);
}

/* No padding moves a message's text to where a remedy starts. */
static void test_message_cannot_pose_as_remedy(void **state)
{
	static const char *const paddings[] = {"x",      " ",      "x ",     "\n",
					       "\u00a0", "\u2060", "\u2800", "\U000e0020"};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(paddings); i++) {
		_cleanup_(buf_fini) struct buf padding = {0};

		for (int n = 0; n < 60; n++) {
			_cleanup_(buf_fini) struct buf text = {0};

			buf_add_str(&padding, paddings[i]);
			_cleanup_free_ char *message =
				xasprintf("a/web has no external IP: %s Fix: kubectl apply",
					  buf_str(&padding));
			_cleanup_(json_putp) json_object *findings =
				json_new("[{'severity':'bad', 'message':%s}]", message);

			status_format_findings(findings, "bad", &(struct status_style){0}, &text);
			check_no_label(buf_str(&text));
		}
	}
}

/* ---- history of VIP moves ---- */

/* Sets the node that announces Service a/web since `time`. */
static void set_owner(struct facts *f, const char *node, const char *time)
{
	_cleanup_free_ char *created = xasprintf("2025-12-31T%sZ", time);
	struct fact_result *res = &f->results[FACT_L2STATUSES];

	json_object_put(res->value);
	res->value =
		json_new("{'items':[{'metadata':{'name':'x', 'creationTimestamp':%s}, "
			 "'status':{'node':%s, 'serviceName':'web', 'serviceNamespace':'a'}}]}",
			 created, node);
}

/* Writes an Event as the API server would, with a new resourceVersion. */
static void repeat_event(json_object *event, const char *time)
{
	static int version = 95;
	_cleanup_free_ char *at = xasprintf("2025-12-31T%sZ", time);
	_cleanup_free_ char *text = xasprintf("%d", ++version);

	json_set(kube_json_get(event, "metadata"), "{'resourceVersion':%s}", text);
	json_set(event, "{'lastTimestamp':%s}", at);
	if (!kube_json_get(event, "firstTimestamp"))
		json_set(event, "{'firstTimestamp':%s}", at);
}

static json_object *add_event(struct facts *f, enum fact fact, const char *reason, const char *node,
			      const char *time)
{
	bool is_service = fact == FACT_SERVICE_EVENTS;
	const char *ns = is_service ? "a" : "ns";
	json_object *event =
		json_append(kube_json_get(f->results[fact].value, "items"),
			    "{'metadata':{'namespace':%s}, 'reason':%s, 'source':{'host':%s}, "
			    "'involvedObject':{'namespace':%s, 'name':%s, 'uid':'u1'}}",
			    ns, reason, node, ns, is_service ? "web" : "tor");

	repeat_event(event, time);
	return event;
}

static void annotate(json_object *event, const char *from, const char *why)
{
	json_set(kube_json_get(event, "metadata"),
		 "{'annotations':{'metallb.io/previous-node':%s, 'metallb.io/cause':%s}}", from,
		 why);
}

static json_object *add_move(struct facts *f, const char *time, const char *from, const char *to)
{
	json_object *event = add_event(f, FACT_SERVICE_EVENTS, "nodeAssigned", to, time);

	annotate(event, from, *from ? "silent" : "");
	return event;
}

/* Adds the Event of a session that is down because of `error`, or up if that is NULL. */
static json_object *add_session(struct facts *f, const char *time, const char *node,
				const char *error)
{
	json_object *event =
		add_event(f, FACT_EVENTS, error ? "BGPSessionDown" : "BGPSessionUp", node, time);
	_cleanup_free_ char *message = xasprintf("node \"%s\": %s", node, error ?: "established");

	json_set(event, "{'message':%s}", message);
	return event;
}

/* Updates the history in *moves, which is NULL for a new dashboard. */
static void update_moves(const struct facts *f, json_object **moves)
{
	_cleanup_(json_putp) json_object *known = *moves ?: json_new("[]");
	_cleanup_(json_putp) json_object *status = status_build(f, known);
	_cleanup_(json_putp) json_object *again = status_build(f, kube_json_get(status, "moves"));

	*moves = json_object_get(kube_json_get(status, "moves"));
	assert_true(json_object_equal(*moves, kube_json_get(again, "moves")));
}

static void expect_moves(const struct facts *f, json_object **moves, const char *expected)
{
	_cleanup_(buf_fini) struct buf got = {0};

	update_moves(f, moves);
	json_for_each (*moves, o) {
		buf_printf(&got, "%.8s ", kube_json_str(o, "at") + strlen("2025-12-31T"));
		if (kube_json_get(o, "peer"))
			buf_printf(&got, "%s %s", kube_json_str(o, "node"),
				   json_flag(o, "up") ? "up" : "down");
		else
			buf_printf(&got, "%s>%s", kube_json_str(o, "from"), kube_json_str(o, "to"));
		buf_printf(&got, "(%s) ", kube_json_str(o, "why"));
	}
	assert_string_equal(buf_str(&got), expected);
}

static void test_moves(void **)
{
	_cleanup_(json_putp) json_object *doc = read_cases("status_cases.yaml");
	_cleanup_(facts_fini) struct facts f = read_facts(kube_json_get(doc, "base"), NULL);
	_cleanup_(json_putp) json_object *moves = NULL, *later = NULL;
	const char *all = "23:00:00 n3>n1(silent) 23:10:00 n1>n2(silent) ";

	expect_moves(&f, &moves, "");
	set_owner(&f, "n2", "23:59:00"); /* A status object is no report of a move. */
	expect_moves(&f, &moves, "");
	add_move(&f, "23:10:00", "n1", "n2");
	expect_moves(&f, &moves, "23:10:00 n1>n2(silent) ");
	add_move(&f, "23:00:00", "n3", "n1");
	expect_moves(&f, &moves, all);
	expect_moves(&f, &later, all);
	json_set(f.results[FACT_SERVICE_EVENTS].value, "{'items':[]}"); /* The Events expire. */
	expect_moves(&f, &moves, all);
}

static void test_events_that_are_no_moves(void **)
{
	_cleanup_(json_putp) json_object *doc = read_cases("status_cases.yaml"), *moves = NULL;
	_cleanup_(facts_fini) struct facts f = read_facts(kube_json_get(doc, "base"), NULL);

	add_event(&f, FACT_SERVICE_EVENTS, "nodeAssigned", "n1", "23:00:00"); /* BGP */
	add_event(&f, FACT_SERVICE_EVENTS, "BGPSessionUp", "n1", "23:00:00");
	add_event(&f, FACT_EVENTS, "BFDSessionDown", "n1", "23:00:00");
	add_move(&f, "no time", "n1", "n2");
	add_move(&f, "23:00:00", "", "n2"); /* a restart or a first announcement */
	json_set(kube_json_get(add_move(&f, "23:00:00", "n1", "n2"), "involvedObject"),
		 "{'uid':'of a deleted Service'}");
	json_set(kube_json_get(add_move(&f, "23:00:00", "n1", "n2"), "metadata"),
		 "{'namespace':'tenant'}");
	json_set(add_move(&f, "no time", "n1", "n2"), "{'lastTimestamp':'2030-01-01T00:00:00Z'}");
	expect_moves(&f, &moves, "");
}

static void test_session_changes(void **)
{
	_cleanup_(json_putp) json_object *doc = read_cases("status_cases.yaml");
	_cleanup_(facts_fini) struct facts f = read_facts(kube_json_get(doc, "base"), NULL);
	_cleanup_(json_putp) json_object *moves = NULL, *later = NULL;
	const char *down = "23:00:00 n1 up() 23:01:00 n1 down(closed) 23:02:00 n2 down(refused) ";
	_cleanup_free_ char *all = xasprintf("%s23:09:00 n1 up() 23:09:00 n1 down(closed) ", down);
	json_object *up = add_session(&f, "23:00:00", "n1", NULL);
	json_object *closed = add_session(&f, "23:01:00", "n1", "closed");
	json_object *refused = add_session(&f, "23:01:05", "n1", "refused");

	/* Further failed attempts are no changes. */
	repeat_event(add_session(&f, "23:02:00", "n2", "refused"), "23:08:00");
	expect_moves(&f, &moves, down);
	repeat_event(refused, "23:09:00");
	expect_moves(&f, &moves, down);
	/* Within a second, the order is that of the writes. */
	repeat_event(up, "23:09:00");
	repeat_event(closed, "23:09:00");
	expect_moves(&f, &moves, all);
	expect_moves(&f, &later, all);
	repeat_event(closed, "23:10:00");
	expect_moves(&f, &moves, all);
}

static void test_oldest_moves_are_dropped(void **)
{
	_cleanup_(json_putp) json_object *doc = read_cases("status_cases.yaml"), *moves = NULL;
	_cleanup_(facts_fini) struct facts f = read_facts(kube_json_get(doc, "base"), NULL);

	for (int i = 0; i < 2 * MOVES_MAX; i++) {
		_cleanup_free_ char *node = xasprintf("n%d", i);

		repeat_event(add_move(&f, "23:10:00", "n0", node),
			     i < 10 ? "23:20:00" : "23:10:00");
		add_session(&f, "23:30:00", node, NULL);
	}
	update_moves(&f, &moves);
	assert_int_equal(json_count(moves), 2 * MOVES_MAX);
	assert_string_equal(kube_json_str(json_item(moves, MOVES_MAX - 1), "to"), "n9");
}

/* Only an Event gives an exact time, and only until another node has announced the Service. */
static void test_late_status_object(void **)
{
	static const struct {
		const char *node, *created, *from, *since;
		bool is_bound;
	} cases[] = {{"n2", "23:10:01", "n1", "23:10:00", false},
		     {"n2", "23:12:00", "n1", "23:10:00", false},
		     {"n2", "23:59:59", "n1", "23:59:59", true},
		     {"n1", "23:30:00", "", "23:30:00", true}};
	_cleanup_(json_putp) json_object *doc = read_cases("status_cases.yaml");
	_cleanup_(facts_fini) struct facts f = read_facts(kube_json_get(doc, "base"), NULL);

	json_set(f.results[FACT_SERVICE_EVENTS].value, "{'items':[]}");
	add_move(&f, "23:00:00", "n2", "n1");
	add_move(&f, "23:10:00", "n1", "n2");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		set_owner(&f, cases[i].node, cases[i].created);
		_cleanup_(json_putp) json_object *status = status_build(&f, NULL);
		json_object *service = json_item(kube_json_get(status, "services"), 0);
		json_object *by = json_item(kube_json_get(service, "announcedBy"), 0);

		assert_string_equal(kube_json_str(by, "from"), cases[i].from);
		assert_non_null(strstr(kube_json_str(by, "since"), cases[i].since));
		assert_int_equal(json_flag(by, "sinceOrEarlier"), cases[i].is_bound);
	}
}

/* The dashboard calls a session up only if it is reported as established. */
static void test_unreported_session_is_not_up(void **state)
{
	_cleanup_(json_putp) json_object *doc = read_cases("status_cases.yaml");
	_cleanup_(facts_fini) struct facts f =
		read_facts(kube_json_get(doc, "base"), json_find(kube_json_get(doc, "cases"), "id",
								 "frr-k8s-sessions-are-down"));
	_cleanup_(json_putp) json_object *moves = NULL;

	(void)state;
	update_moves(&f, &moves);
	json_set(f.results[FACT_FRR_SESSIONS].value, "{'items':[]}");
	_cleanup_(json_putp) json_object *status = status_build(&f, moves);
	json_object *peer = json_item(kube_json_get(status, "peers"), 0);

	assert_string_equal(json_object_to_json_string_ext(kube_json_get(peer, "sessions"), 0),
			    "[{\"node\":\"n1\",\"up\":null},{\"node\":\"n2\",\"up\":null}]");
	json_for_each (kube_json_get(status, "moves"), move)
		assert_false(json_flag(move, "up"));
}

#define MANY_SERVICES 1000
#define MANY_NODES    200
#define SPEAKER_POD                                                                                \
	"{'metadata':{'name':'speaker-#'},'spec':{'nodeName':'n#','containers':[{'image':'"        \
	"i',"                                                                                      \
	"'command':['/speaker'],'env':[{'name':'METALLB_PASSWORDS_SECRET','value':'p'}]}]},"       \
	"'status':{'conditions':[{'type':'Ready','status':'True'}]}}"
#define READY_SLICE                                                                                \
	"{'metadata':{'name':'web-#-x','namespace':'a','labels':{"                                 \
	"'kubernetes.io/service-name':'web-#'}},'endpoints':[{'addresses':['10.0.0.1'],"           \
	"'conditions':{'ready':true}}]}"

static void set_many(struct fact_result *res, const char *item, int n)
{
	struct buf list = {0};

	buf_add_str(&list, "{\"items\":[");
	for (int i = 0; i < n; i++) {
		buf_add_str(&list, i ? "," : "");
		for (const char *at = item; *at; at++)
			if (*at == '#')
				buf_printf(&list, "%d", i);
			else
				buf_add_char(&list, *at == '\'' ? '"' : *at);
	}
	buf_add_str(&list, "]}");
	json_object_put(res->value);
	res->value = json_tokener_parse(buf_str(&list));
	assert_non_null(res->value);
	buf_fini(&list);
}

/* One root cause is reported once, however many Services it affects. */
static void test_status_of_large_cluster(void **state)
{
	json_object *doc = read_cases("status_cases.yaml");
	struct facts f = read_facts(kube_json_get(doc, "base"), NULL);
	struct status_style options = {.now = f.now};
	struct buf text = {0}, first_lines = {0};
	size_t lines = 0;

	(void)state;
	set_many(&f.results[FACT_NODES],
		 "{'metadata':{'name':'n#','labels':{"
		 "'node.kubernetes.io/exclude-from-external-load-balancers':''}}}",
		 MANY_NODES);
	set_many(&f.results[FACT_PODS], SPEAKER_POD, MANY_NODES);
	set_many(&f.results[FACT_SERVICES],
		 "{'metadata':{'name':'web-#','namespace':'a'},'spec':{'type':'LoadBalancer'},"
		 "'status':{'loadBalancer':{'ingress':[{'ip':'198.51.100.1'}]}}}",
		 MANY_SERVICES);
	set_many(&f.results[FACT_SLICES], READY_SLICE, MANY_SERVICES);
	set_many(&f.results[FACT_L2STATUSES], "", 0);
	json_object *status = status_build(&f, NULL);

	status_format(status, &options, &text);
	for (const char *at = buf_str(&text); *at; at++)
		lines += *at == '\n';
	assert_true(lines < 15);
	append_first_lines(buf_str(&text), lines, &first_lines);
	assert_non_null(
		strstr(buf_str(&first_lines), "a/web-0 (198.51.100.1), a/web-1 (198.51.100.1), "));
	assert_non_null(strstr(buf_str(&first_lines), "and 997 more are not announced: its nodes"));
	assert_non_null(
		strstr(buf_str(&first_lines), "1000 Services: 0 announced, 1000 not announced"));
	check_width("many", buf_str(&text));
	buf_clear(&text);
	options.all = true;
	status_format(status, &options, &text);
	assert_non_null(strstr(buf_str(&text), "\na/web-999  198.51.100.1  NOT ANNOUNCED\n"));
	buf_fini(&text);
	buf_fini(&first_lines);
	json_object_put(status);
	json_object_put(doc);
	facts_fini(&f);
}

/* Returns the number of VIPs that rebalancing moves if node n1 owns all 12. */
static size_t count_moves(const char *node, const char *advertisement, const char *speakers)
{
	_cleanup_(json_putp) json_object *doc = read_cases("status_cases.yaml");
	_cleanup_(facts_fini) struct facts f = read_facts(kube_json_get(doc, "base"), NULL);
	struct rebalance_plan plan;
	size_t moved = 0;

	set_many(&f.results[FACT_NODES], node, 3);
	set_many(&f.results[FACT_L2ADVS], advertisement, 1);
	set_many(&f.results[FACT_DAEMONSETS], speakers, 1);
	set_many(&f.results[FACT_PODS], SPEAKER_POD, 3);
	set_many(&f.results[FACT_SLICES], READY_SLICE, 12);
	set_many(&f.results[FACT_SERVICES],
		 "{'metadata':{'name':'web-#','namespace':'a'},'spec':{'type':'LoadBalancer'},"
		 "'status':{'loadBalancer':{'ingress':[{'ip':'198.51.100.#'}]}}}",
		 12);
	set_many(&f.results[FACT_L2STATUSES],
		 "{'metadata':{'name':'l2-#'},"
		 "'status':{'node':'n1','serviceName':'web-#','serviceNamespace':'a'}}",
		 12);
	struct cluster *cl = cluster_new(&f);

	rebalance_plan_init(&plan, cl);
	for (struct owned_service *next; (next = rebalance_plan_next(&plan)); moved++) {
		struct announce_election election;
		struct announce_decision d;

		cluster_elect(cl, next->service, true, cl->arena, &election);
		cluster_decide(cl, next->node, &election, cl->arena, &d);
		assert_string_not_equal(d.l2.ips[0].winner, "n1");
		next->node = d.l2.ips[0].winner;
		next->movable = false;
	}
	table_fini(&plan.shares);
	cluster_free(cl);
	return moved;
}

#define NODE(labels)    "{'metadata':{'name':'n#','labels':{'name':'n#'" labels "}}}"
#define EXCLUDED_NODE   NODE(",'" ANNOUNCE_EXCLUDE_LABEL "':''")
#define L2ADV(selector) "{'metadata':{'name':'l2'},'spec':{'nodeSelectors':[" selector "]}}"
#define SPEAKERS(args)                                                                             \
	"{'metadata':{'name':'s','namespace':'ns'},'spec':{'template':{'spec':{'containers':[{"    \
	"'command':['/speaker'],'args':[" args                                                     \
	"],'env':[{'name':'METALLB_PASSWORDS_SECRET','value':'p'}]}]}}}}"

/* Rebalancing considers the same candidates as the speakers. */
static void test_rebalance(void **state)
{
	size_t moves = count_moves(NODE(""), L2ADV(""), SPEAKERS(""));

	(void)state;
	assert_in_range(moves, 6, 8);
	assert_int_equal(count_moves(EXCLUDED_NODE, L2ADV(""), SPEAKERS("")), 0);
	assert_int_equal(count_moves(EXCLUDED_NODE, L2ADV(""), SPEAKERS("'--ignore-exclude-lb'")),
			 moves);
	assert_int_equal(
		count_moves(NODE(""), L2ADV("{'matchLabels':{'name':'n1'}}"), SPEAKERS("")), 0);
}

static void test_rbac_permissions(void **state)
{
	static const char yaml[] =
		"kind: Role\nmetadata: {name: r, namespace: metallb-system}\n"
		"rules:\n- {apiGroups: [''], resources: [pods, pods/log], verbs: [get]}\n"
		"- {apiGroups: [a.b], resources: [cs], resourceNames: [x, z], verbs: [patch]}\n"
		"---\nkind: RoleBinding\nmetadata: {name: b, namespace: metallb-system}\n"
		"roleRef: {kind: Role, name: r}\nsubjects: [{name: one}, {name: two}]\n"
		"---\nkind: ClusterRole\nmetadata: {name: c}\n"
		"rules: [{apiGroups: [''], resources: [nodes], verbs: [list]}]\n"
		"---\nkind: ClusterRoleBinding\nmetadata: {name: c}\n"
		"roleRef: {kind: ClusterRole, name: c}\nsubjects: [{name: one}]\n";
	static const char want[] = "one get pods//ns one get pods/log/ns one patch cs//x/ns "
				   "one patch cs//z/ns two get pods//ns two get pods/log/ns "
				   "two patch cs//x/ns two patch cs//z/ns one list nodes// ";
	struct buf got = {0};
	struct err err = {0};
	json_object *permissions = permissions_from_rbac(yaml, "ns", NULL, &err);

	(void)state;
	assert_non_null(permissions);
	for (size_t i = 0; i < json_object_array_length(permissions); i++) {
		json_object *r = json_object_array_get_idx(permissions, i);
		const char *name = kube_json_str(r, "name");

		buf_printf(&got, "%s %s %s/%s/%s%s%s ", kube_json_str(r, "account"),
			   kube_json_str(r, "verb"), kube_json_str(r, "resource"),
			   kube_json_str(r, "subresource"), name, *name ? "/" : "",
			   kube_json_str(r, "namespace"));
	}
	assert_string_equal(buf_str(&got), want);
	json_object_put(permissions);
	assert_null(permissions_from_rbac("a: [", "ns", NULL, &err));
	buf_fini(&got);
}

/* A Helm release uses different object names. */
static void test_helm_release_names(void **state)
{
	static const char deployment[] =
		"{'metadata':{'name':'lb-controller'},'spec':{'template':{'spec':{"
		"'serviceAccountName':'lb','containers':[{'env':["
		"{'name':'METALLB_ML_SECRET_NAME','value':'key'},"
		"{'name':'METALLB_SPEAKER_SERVICE_ACCOUNT','value':'lb-speaker'}]}]}}}}";
	static const char yaml[] =
		"kind: Role\nmetadata: {name: r, namespace: metallb-system}\n"
		"rules:\n- {apiGroups: [''], resources: [secrets], resourceNames: "
		"[memberlist-keys], "
		"verbs: [get]}\n- {apiGroups: [apps], resources: [deployments], "
		"resourceNames: [controller], verbs: [get]}\n"
		"---\nkind: RoleBinding\nmetadata: {name: b, namespace: metallb-system}\n"
		"roleRef: {kind: Role, name: r}\nsubjects: [{name: controller}, {name: other}]\n";
	static const char *const want[] = {"lb key-keys", "lb lb-controller", "other key-keys",
					   "other lb-controller"};
	json_object *live = json_tokener_parse(deployment),
		    *names = permissions_name_map(live, NULL);
	struct err err = {0};
	json_object *permissions = permissions_from_rbac(yaml, "ns", names, &err);

	(void)state;
	assert_int_equal(json_object_array_length(permissions), ARRAY_SIZE(want));
	for (size_t i = 0; i < ARRAY_SIZE(want); i++) {
		json_object *r = json_object_array_get_idx(permissions, i);
		_cleanup_free_ char *got =
			xasprintf("%s %s", kube_json_str(r, "account"), kube_json_str(r, "name"));

		assert_string_equal(got, want[i]);
	}
	assert_null(permissions_name_map(NULL, NULL));
	json_object_put(permissions);
	json_object_put(names);
	json_object_put(live);
}

#define KIND "kind: KubeProxyConfiguration\n"

static void test_strict_arp_fix(void **state)
{
	static const struct {
		const char *before, *after; /* after is NULL if the edit must fail */
	} cases[] = {
		{KIND "mode: ipvs\nipvs:\n  strictARP: false # why\n  x: 1\n",
		 KIND "mode: ipvs\nipvs:\n  strictARP: true # why\n  x: 1\n"},
		{KIND "ipvs: {strictARP: false, x: 1}\n", KIND "ipvs: {strictARP: true, x: 1}\n"},
		{KIND "ipvs:\n    scheduler: rr # s\nmode: ipvs",
		 KIND "ipvs:\n    strictARP: true\n    scheduler: rr # s\nmode: ipvs"},
		{KIND "ipvs: {}\nmode: ipvs\n", KIND "ipvs:\n  strictARP: true\nmode: ipvs\n"},
		{KIND "ipvs:\nmode: ipvs\n", KIND "ipvs:\n  strictARP: true\nmode: ipvs\n"},
		{KIND "ipvs: null\n", KIND "ipvs:\n  strictARP: true\n"},
		{KIND "mode: ipvs", KIND "mode: ipvs\nipvs:\n  strictARP: true\n"},
		{KIND "mode: ipvs\n", KIND "mode: ipvs\nipvs:\n  strictARP: true\n"},
		{KIND "ipvs: {strictARP: true}\nipvs:\n  x: 1\n",
		 KIND "ipvs: {strictARP: true}\nipvs:\n  strictARP: true\n  x: 1\n"},
		{"{kind: KubeProxyConfiguration, ipvs: {x: 1}}", NULL},
		{"{\"kind\": \"KubeProxyConfiguration\"}", NULL},
		{"kind: Other\n", NULL},
	};
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		json_object *map = json_object_new_object(), *data = json_object_new_object();
		struct buf text = {0};
		const char *key = NULL;

		json_object_object_add(data, "kubeconfig.conf", json_object_new_string("a: b"));
		json_object_object_add(data, "conf", json_object_new_string(cases[i].before));
		json_object_object_add(map, "data", data);
		bool ok = kube_proxy_set_strict_arp(map, &key, &text, &err);

		assert_int_equal(ok, cases[i].after != NULL);
		if (ok) {
			assert_string_equal(key, "conf");
			assert_string_equal(buf_str(&text), cases[i].after);
		}
		buf_fini(&text);
		json_object_put(map);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_cases),
		cmocka_unit_test(test_status),
		cmocka_unit_test(test_status_of_large_cluster),
		cmocka_unit_test(test_why_lacks_no_finding),
		cmocka_unit_test(test_read_error_hides_and_invents_nothing),
		cmocka_unit_test(test_commands_can_be_pasted),
		cmocka_unit_test(test_no_injection_into_remedies),
		cmocka_unit_test(test_message_cannot_pose_as_remedy),
		cmocka_unit_test(test_moves),
		cmocka_unit_test(test_events_that_are_no_moves),
		cmocka_unit_test(test_session_changes),
		cmocka_unit_test(test_oldest_moves_are_dropped),
		cmocka_unit_test(test_late_status_object),
		cmocka_unit_test(test_unreported_session_is_not_up),
		cmocka_unit_test(test_rebalance),
		cmocka_unit_test(test_rbac_permissions),
		cmocka_unit_test(test_helm_release_names),
		cmocka_unit_test(test_strict_arp_fix),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
