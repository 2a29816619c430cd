/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kubeconfig files: contexts, file and inline credentials, and errors.
 */
#include "lib/kube/client/kubeconfig.h"

#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"

static struct json_object *parse(const char *text)
{
	struct err err;
	struct json_object *o = yaml_parse_one(text, strlen(text), &err);

	if (!o)
		fail_msg("%s", err.msg);
	return o;
}

static struct kube_config *build(const char *text, const char *context, struct err *err)
{
	struct json_object *o = parse(text);
	struct kube_config *c = kubeconfig_build(o, "/etc/kube/config", context, err);

	json_object_put(o);
	return c;
}

static const char full[] =
	"current-context: one\n"
	"contexts:\n"
	"- {name: one, context: {cluster: c1, user: u1, namespace: ns1}}\n"
	"- {name: two, context: {cluster: c2, user: u2}}\n"
	"- {name: bare, context: {cluster: c2}}\n"
	"clusters:\n"
	"- {name: c1, cluster: {server: 'https://a:6443/', certificate-authority: pki/ca.crt,\n"
	"   tls-server-name: api, proxy-url: 'http://p:1'}}\n"
	"- {name: c2, cluster: {server: 'b:80', certificate-authority-data: Q0E=,\n"
	"   certificate-authority: x, insecure-skip-tls-verify: true}}\n"
	"users:\n"
	"- {name: u1, user: {client-certificate: /abs.crt, client-key-data: S0VZ}}\n"
	"- {name: u2, user: {token: t, tokenFile: tf, client-key-data: S0VZ, as-user-extra: {}}}\n";

static void test_contexts(void **state)
{
	struct err err = {0};
	struct kube_config *c = build(full, NULL, &err);

	(void)state;
	assert_non_null(c);
	assert_string_equal(c->server, "https://a:6443");
	assert_string_equal(c->ca_file, "/etc/kube/pki/ca.crt");
	assert_null(c->ca_data);
	assert_string_equal(c->tls_server_name, "api");
	assert_string_equal(c->proxy_url, "http://p:1");
	assert_string_equal(c->cert_file, "/abs.crt");
	assert_string_equal(c->key_data, "KEY");
	assert_string_equal(c->ns, "ns1");
	assert_false(c->insecure);
	kube_config_free(c);

	c = build(full, "two", &err);
	assert_string_equal(c->server, "http://b:80");
	assert_string_equal(c->ca_data, "CA");
	assert_null(c->ca_file);
	assert_true(c->insecure);
	assert_string_equal(c->token, "t");
	assert_string_equal(c->token_file, "/etc/kube/tf");
	assert_null(c->key_data);
	assert_null(c->headers);
	assert_string_equal(c->ns, "default");
	kube_config_free(c);

	c = build(full, "bare", &err);
	assert_null(c->token);
	kube_config_free(c);
}

#define WITH(cluster, user)                                                                        \
	"current-context: x\ncontexts: [{name: x, context: {cluster: c, user: u}}]\n"              \
	"clusters: [{name: c, cluster: {" cluster "}}]\nusers: [{name: u, user: {" user "}}]\n"

static void test_errors(void **state)
{
	static const struct {
		const char *text, *reason;
	} cases[] = {
		{"[]", "not a kubeconfig"},
		{"{}", "no current-context is set and no context was specified"},
		{"current-context: x", "no entry \"x\" in contexts"},
		{"{current-context: x, contexts: 7}", "contexts is not a list"},
		{"{current-context: x, contexts: [7, {name: x}, {name: x, context: 5}]}",
		 "no entry \"x\" in contexts"},
		{"{current-context: x, contexts: [{name: x, context: {user: u}}]}",
		 "contexts \"x\": cluster: missing"},
		{"{current-context: x, contexts: [{name: x, context: {cluster: c}}]}",
		 "no entry \"c\" in clusters"},
		{WITH("", ""), "clusters \"c\": server: missing"},
		{WITH("server: 5", ""), "clusters \"c\": server: not a string"},
		{WITH("server: 'ftp://x'", ""),
		 "clusters \"c\": server: must begin with https:// or http://"},
		{WITH("server: s, insecure-skip-tls-verify: 'yes'", ""),
		 "clusters \"c\": insecure-skip-tls-verify: not a boolean"},
		{WITH("server: s, certificate-authority-data: '%'", ""),
		 "clusters \"c\": certificate-authority-data: not base64-encoded "
		 "PEM data"},
		{WITH("server: s, certificate-authority-data: AAAA", ""),
		 "clusters \"c\": certificate-authority-data: not base64-encoded "
		 "PEM data"},
		{WITH("server: s", "token: t, exec: {command: aws}"),
		 "users \"u\": exec: not supported; use a token or a certificate"},
		{WITH("server: s", "auth-provider: {name: oidc}"),
		 "users \"u\": auth-provider: not supported; use a token or a certificate"},
		{WITH("server: s", "token: \"a\\nb: c\""),
		 "users \"u\": token: contains a line break"},
		{WITH("server: s", "token: \"a\\rb\""),
		 "users \"u\": token: contains a line break"},
		{WITH("server: s", "as: \"a\\r\\nb: c\""),
		 "users \"u\": as: contains a control character"},
		{WITH("server: s", "as: [a]"), "users \"u\": as: not a string"},
		{WITH("server: s", "as-groups: [a]"), "users \"u\": as: required "
						      "to impersonate a group, UID or extra field"},
		{WITH("server: s", "as: a, as-groups: b"), "users \"u\": as-groups: not a list"},
		{WITH("server: s", "as: a, as-user-extra: [b]"),
		 "users \"u\": as-user-extra: not an object"},
		{WITH("server: s", "client-certificate: x"), "users \"u\": client-key: missing"},
		{WITH("server: s", "username: x"),
		 "users \"u\": username: not supported; use a token or a certificate"},
		{WITH("server: \"a\\0b\"", ""), "clusters \"c\": server: contains a NUL character"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct err err = {0};

		assert_null(build(cases[i].text, NULL, &err));
		assert_string_equal(err.msg, cases[i].reason);
	}
}

static void test_impersonation(void **state)
{
	struct err err = {0};
	struct kube_config *c =
		build(WITH("server: s",
			   "as: 'jane doe', as-uid: '7', as-groups: [ops, 'a:b'], as-user-extra: "
			   "{'example.org/scope%': [v, w]}, token: t"),
		      NULL, &err);

	(void)state;
	if (!c)
		fail_msg("%s", err.msg);
	assert_string_equal(c->headers, "Impersonate-User: jane doe\n"
					"Impersonate-Uid: 7\n"
					"Impersonate-Group: ops\n"
					"Impersonate-Group: a:b\n"
					"Impersonate-Extra-example.org%2Fscope%25: v\n"
					"Impersonate-Extra-example.org%2Fscope%25: w\n");
	assert_string_equal(c->token, "t");
	kube_config_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_contexts),
		cmocka_unit_test(test_errors),
		cmocka_unit_test(test_impersonation),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
