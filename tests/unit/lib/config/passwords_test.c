/* SPDX-License-Identifier: Apache-2.0 */
/*
 * BGP password copying: which Secrets are copied for the speakers, and that the copy yields the
 * same configuration as the originals.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "metallb/passwords.h"
#include "metallb/xalloc.h"

#define META(name) "\"metadata\":{\"name\":\"" name "\",\"namespace\":\"ns\"}"
#define PEER(name, secret)                                                                         \
	"{\"apiVersion\":\"metallb.io/v1beta2\",\"kind\":\"BGPPeer\"," META(                       \
		name) ",\"spec\":{\"myASN\":1,\"peerASN\":2,\"peerAddress\":\"192.0.2.1\","        \
		      "\"passwordSecret\":{\"name\":\"" secret "\"}}}"
#define SECRET(name, type, data)                                                                   \
	"{\"apiVersion\":\"v1\",\"kind\":\"Secret\"," META(name) ",\"type\":\"" type               \
								 "\",\"data\":{" data "}}"
#define LOGIN "kubernetes.io/basic-auth"

static const char *const secrets[] = {
	/* the password is "s3cret" */
	SECRET("tor-a", LOGIN, "\"username\":\"eA==\",\"password\":\"czNjcmV0\""),
	SECRET("tor-b", LOGIN, "\"password\":\"\""),
	SECRET("no-key", LOGIN, "\"username\":\"eA==\""),
	SECRET("controller-token", "kubernetes.io/service-account-token", "\"token\":\"dG9rZW4=\""),
	SECRET("opaque", "Opaque", "\"password\":\"czNjcmV0\""),
	SECRET("other", LOGIN, "\"password\":\"b3RoZXI=\""),
};
/* The peers reference all Secrets but the last, one of them twice, and a missing Secret. */
static const char *const peers[] = {
	PEER("a", "tor-a"),   PEER("a2", "tor-a"), PEER("b", "tor-b"),
	PEER("c", "no-key"),  PEER("d", "opaque"), PEER("e", "controller-token"),
	PEER("f", "missing"),
};

static struct api_object *decode(enum api_kind kind, const char *text)
{
	json_object *json = json_tokener_parse(text);
	struct err err = {0};
	struct api_object *o;

	assert_non_null(json);
	o = api_decode(kind, json, &err);
	json_object_put(json);
	if (!o)
		fail_msg("%s: %s", text, err.msg);
	return o;
}

struct fixture {
	const struct bgppeer *peers[ARRAY_SIZE(peers)];
	const struct secret *secrets[ARRAY_SIZE(secrets)];
	struct objects objs;
};

static int setup(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));

	for (size_t i = 0; i < ARRAY_SIZE(peers); i++)
		f->peers[i] = (const void *)decode(API_BGPPEER, peers[i]);
	for (size_t i = 0; i < ARRAY_SIZE(secrets); i++)
		f->secrets[i] = (const void *)decode(API_SECRET, secrets[i]);
	f->objs = (struct objects){
		.peers = f->peers,
		.n_peers = ARRAY_SIZE(peers),
		.secrets = f->secrets,
		.n_secrets = ARRAY_SIZE(secrets),
		.bgp_extras = "",
	};
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;

	for (size_t i = 0; i < ARRAY_SIZE(peers); i++)
		api_object_free((struct api_object *)(uintptr_t)&f->peers[i]->obj);
	for (size_t i = 0; i < ARRAY_SIZE(secrets); i++)
		api_object_free((struct api_object *)(uintptr_t)&f->secrets[i]->obj);
	free(f);
	return 0;
}

/* Returns the copied Secret as the API server would store it. */
static struct secret *copied(const struct objects *objs, const struct secret *before)
{
	_cleanup_(buf_fini) struct buf patch = {0};

	assert_true(passwords_patch(objs, before, &patch));
	return (struct secret *)(void *)decode(API_SECRET, buf_str(&patch));
}

/* Formats each peer's password and all findings from config_build(). */
static void report(const struct objects *objs, struct buf *out)
{
	struct config_options opt = {.backend = BACKEND_FRR, .node = ""};
	struct config_report *findings;
	struct config *cfg;

	config_build(objs, &opt, &cfg, &findings);
	for (size_t i = 0; i < cfg->n_peers; i++)
		buf_printf(out, "%s=\"%s\"\n", cfg->peers[i].name, cfg->peers[i].password);
	for (size_t i = 0; i < findings->n_findings; i++)
		buf_printf(out, "%s: %s\n", findings->findings[i].obj->meta.name,
			   findings->findings[i].message);
	config_free(cfg);
	config_report_free(findings);
}

static void test_a_speaker_sees_no_difference(void **state)
{
	const struct fixture *f = *state;
	struct secret *copy = copied(&f->objs, NULL);
	struct arena *a = arena_new();
	struct objects objs = f->objs;
	_cleanup_(buf_fini) struct buf want = {0};
	_cleanup_(buf_fini) struct buf have = {0};

	passwords_unpack(copy, a, &objs);
	assert_int_equal(objs.n_secrets, 5);
	report(&f->objs, &want);
	report(&objs, &have);
	assert_string_equal(buf_str(&have), buf_str(&want));
	assert_non_null(strstr(buf_str(&have), "a=\"s3cret\""));
	assert_non_null(strstr(buf_str(&have), "Secret opaque is of type Opaque"));
	arena_free(a);
	api_object_free(&copy->obj);
}

static void test_nothing_else_is_copied(void **state)
{
	const struct fixture *f = *state;
	struct secret *copy = copied(&f->objs, NULL);

	for (size_t i = 0; i < copy->n_items; i++) {
		const char *value = (const char *)copy->items[i].value;

		assert_string_not_equal(copy->items[i].key, "other");
		if (strcmp(copy->items[i].key, "controller-token") == 0)
			assert_string_equal(value, "kubernetes.io/service-account-token");
		if (strcmp(copy->items[i].key, "opaque") == 0)
			assert_string_equal(value, "Opaque");
	}
	api_object_free(&copy->obj);
}

static void test_only_changes_are_written(void **state)
{
	struct fixture *f = *state;
	struct secret *copy = copied(&f->objs, NULL);
	_cleanup_(buf_fini) struct buf patch = {0};

	assert_false(passwords_patch(&f->objs, copy, &patch));
	assert_true(passwords_are_copied(&f->objs, copy));
	assert_false(passwords_are_copied(&f->objs, NULL));
	buf_clear(&patch);
	/* An entry is removed when no peer references it. */
	f->objs.n_peers = 2;
	assert_true(passwords_patch(&f->objs, copy, &patch));
	assert_non_null(strstr(buf_str(&patch), "\"data\":{\"tor-b\":null,"));
	assert_null(strstr(buf_str(&patch), "tor-a"));
	buf_clear(&patch);
	/* Without references, the Secret is not created. */
	f->objs.n_peers = 0;
	assert_false(passwords_patch(&f->objs, NULL, &patch));
	assert_true(passwords_are_copied(&f->objs, NULL));
	api_object_free(&copy->obj);
}

/* Returns whether the entry `entry` of the copy is up to date for a Secret with this password. */
static bool is_current(const struct fixture *f, const char *entry, const char *password)
{
	struct secret_item item = {"password", (const uint8_t *)password, strlen(password)};
	struct secret_item stored = {"tor-a", (const uint8_t *)entry, strlen(entry)};
	struct secret source = {
		.obj.meta.name = "tor-a", .type = LOGIN, .items = &item, .n_items = 1};
	const struct secret *list = &source;
	struct objects objs = {.peers = f->peers, .n_peers = 1, .secrets = &list, .n_secrets = 1};
	_cleanup_(buf_fini) struct buf patch = {0};

	return !passwords_patch(&objs, &(struct secret){.items = &stored, .n_items = 1}, &patch);
}

static void test_edited_passwords_are_copied(void **state)
{
	static const char *const edits[] = {"", "a", "abc", "xb", "ax"};

	assert_true(is_current(*state, LOGIN "\nab", "ab"));
	for (size_t i = 0; i < ARRAY_SIZE(edits); i++)
		assert_false(is_current(*state, LOGIN "\nab", edits[i]));
	assert_false(is_current(*state, "", "ab"));
}

static void test_password_outlasts_its_secret(void **state)
{
	struct fixture *f = *state;
	struct secret *copy = copied(&f->objs, NULL);
	const struct secret opaque = {.obj.meta.name = "tor-a", .type = "Opaque"};
	const struct secret *list = &opaque;
	_cleanup_(buf_fini) struct buf patch = {0};

	assert_false(passwords_is_orphan(&f->objs, copy, "tor-a"));
	assert_false(passwords_is_orphan(&f->objs, copy, "missing"));
	assert_false(passwords_is_orphan(&f->objs, copy, "no-key"));
	for (size_t n = 0; n <= 1; n++) {
		struct objects objs = {
			.peers = f->peers, .n_peers = 1, .secrets = &list, .n_secrets = n};

		buf_clear(&patch);
		passwords_patch(&objs, copy, &patch);
		assert_null(strstr(buf_str(&patch), "tor-a"));
		assert_true(passwords_is_orphan(&objs, copy, "tor-a"));
	}
	api_object_free(&copy->obj);
}

static void test_each_peer_waits_for_its_secret(void **state)
{
	struct fixture *f = *state;
	struct secret_item items[] = {{"tor"}, {"tor-a2"}, {"tor-a"}, {"tor-b"}};

	for (size_t n = 0; n <= ARRAY_SIZE(items); n++) {
		struct secret copy = {.items = items, .n_items = n};

		f->objs.n_peers = 1;
		assert_int_equal(passwords_are_copied(&f->objs, &copy), n >= 3);
		f->objs.n_peers = 3;
		assert_int_equal(passwords_are_copied(&f->objs, &copy), n == 4);
	}
}

static void test_long_passwords_are_truncated(void **state)
{
	for (int len = 127; len <= 129; len++) {
		_cleanup_free_ char *password = xasprintf("%0*d", len, 0);
		_cleanup_free_ char *entry = xasprintf(LOGIN "\n%.128s", password);

		assert_true(is_current(*state, entry, password));
	}
}

static void test_impossible_names_are_ignored(void **state)
{
	_cleanup_free_ char *too_long = xasprintf("%0254d", 0);
	const char *const names[] = {"ns/tor", "${SECRET}", "tor ", "..", "..data", too_long};
	struct bgppeer peer = {0};
	const struct bgppeer *list = &peer;
	struct objects objs = {.peers = &list, .n_peers = 1};
	_cleanup_(buf_fini) struct buf patch = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		peer.password_secret_name = names[i];
		assert_false(passwords_patch(&objs, NULL, &patch));
		assert_true(passwords_are_copied(&objs, NULL));
	}
	peer.password_secret_name = too_long + 1;
	assert_true(passwords_patch(&objs, NULL, &patch));
}

static void test_types_are_truncated(void **state)
{
	struct fixture *f = *state;
	_cleanup_free_ char *too_long = xasprintf("%0129d", 0);
	const char *const cases[][2] = {{too_long, too_long + 1}, {LOGIN "\npassword", LOGIN}};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct secret source = {.obj.meta.name = "tor-a", .type = cases[i][0]};
		const struct secret *list = &source;
		struct objects objs = {
			.peers = f->peers, .n_peers = 1, .secrets = &list, .n_secrets = 1};
		struct secret *copy = copied(&objs, NULL);

		assert_string_equal((const char *)copy->items[0].value, cases[i][1]);
		api_object_free(&copy->obj);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_a_speaker_sees_no_difference, setup, teardown),
		cmocka_unit_test_setup_teardown(test_nothing_else_is_copied, setup, teardown),
		cmocka_unit_test_setup_teardown(test_only_changes_are_written, setup, teardown),
		cmocka_unit_test_setup_teardown(test_edited_passwords_are_copied, setup, teardown),
		cmocka_unit_test_setup_teardown(test_password_outlasts_its_secret, setup, teardown),
		cmocka_unit_test_setup_teardown(test_each_peer_waits_for_its_secret, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_long_passwords_are_truncated, setup, teardown),
		cmocka_unit_test(test_impossible_names_are_ignored),
		cmocka_unit_test_setup_teardown(test_types_are_truncated, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
