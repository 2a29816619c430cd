/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Precedence of client configuration sources, and reloading of credential files.
 */
#include "metallb/kube_config.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/kube/client/credfile.h"
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/fields.h"

static char dir[] = "/tmp/kube_config_test.XXXXXX";

/* Atomically replaces a file. The returned path is valid until the next call. */
static const char *write_file(const char *name, const char *text)
{
	static char path[128], temp[160];
	FILE *f;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	snprintf(temp, sizeof(temp), "%s.new", path);
	f = fopen(temp, "w");
	assert_non_null(f);
	assert_true(fputs(text, f) >= 0);
	assert_int_equal(fclose(f), 0);
	assert_int_equal(rename(temp, path), 0);
	return path;
}

static void write_config(const char *name, const char *context, const char *server)
{
	_cleanup_free_ char *text =
		xasprintf("{current-context: %s, contexts: [{name: %s, context: {cluster: c}}], "
			  "clusters: [{name: c, cluster: {server: 'https://%s'}}]}\n",
			  context, context, server);

	write_file(name, text);
}

static int set_up(void **state)
{
	(void)state;
	unsetenv("KUBECONFIG");
	unsetenv("KUBERNETES_SERVICE_HOST");
	unsetenv("KUBERNETES_SERVICE_PORT");
	setenv("HOME", dir, 1);
	return 0;
}

static void assert_server(const char *kubeconfig, const char *context, const char *server)
{
	struct kube_config_options options = {.kubeconfig = kubeconfig, .context = context};
	struct err err = {0};
	struct kube_config *c = kube_config_load(&options, &err);

	if (!c)
		fail_msg("%s", err.msg);
	assert_string_equal(c->server, server);
	kube_config_free(c);
}

static void assert_rejected(const char *kubeconfig, const char *reason)
{
	struct kube_config_options options = {.kubeconfig = kubeconfig};
	struct err err = {0};

	assert_null(kube_config_load(&options, &err));
	if (!strstr(err.msg, reason))
		fail_msg("%s", err.msg);
}

static void test_precedence(void **state)
{
	_cleanup_free_ char *flag = xasprintf("%s/flag", dir);
	_cleanup_free_ char *list = xasprintf(":%s/one:", dir);

	(void)state;
	write_config("flag", "f", "flag");
	write_config("one", "o", "one");
	assert_rejected(NULL, "no cluster is configured: pass --kubeconfig");
	setenv("KUBERNETES_SERVICE_HOST", "10.0.0.1", 1);
	setenv("KUBERNETES_SERVICE_PORT", "443", 1);
	assert_rejected(NULL, "in-cluster: /var/run/secrets/kubernetes.io/serviceaccount/token");
	setenv("KUBECONFIG", list, 1);
	assert_server(NULL, NULL, "https://one");
	assert_server(NULL, "", "https://one");
	assert_server(flag, NULL, "https://flag");
	setenv("KUBECONFIG", "one:two", 1);
	assert_rejected(NULL, "KUBECONFIG \"one:two\" must name exactly one file");
}

static void test_home_in_a_pod(void **state)
{
	struct kube_config_options options = {.context = "h"};
	_cleanup_free_ char *kube = xasprintf("%s/.kube", dir);
	struct err err;

	(void)state;
	setenv("KUBERNETES_SERVICE_HOST", "10.0.0.1", 1);
	setenv("KUBERNETES_SERVICE_PORT", "443", 1);
	assert_null(kube_config_load(&options, &err));
	assert_non_null(strstr(err.msg, ".kube/config: No such file"));
	assert_int_equal(mkdir(kube, 0700), 0);
	write_config(".kube/config", "h", "home");
	assert_rejected(NULL, "in-cluster: ");
	assert_server(NULL, "h", "https://home");
	options = (struct kube_config_options){.prefer_home = true};
	struct kube_config *c = kube_config_load(&options, &err);

	assert_non_null(c);
	assert_string_equal(c->server, "https://home");
	assert_int_equal(unlink(c->source), 0);
	assert_int_equal(rmdir(kube), 0);
	kube_config_free(c);
}

static void test_files_that_cannot_be_read(void **state)
{
	_cleanup_free_ char *absent = xasprintf("%s/absent", dir);

	(void)state;
	assert_rejected(absent, "absent: No such file or directory");
	setenv("KUBECONFIG", absent, 1);
	assert_rejected(NULL, "absent: No such file or directory");
	unsetenv("KUBECONFIG");
	assert_rejected(write_file("broken", "a: [1\n"), "broken: line 2: did not find");
	assert_rejected(write_file("empty", ""), "empty: contains no YAML document");
	assert_rejected(dir, "Is a directory");
}

static void test_credential_file(void **state)
{
	struct credfile f;
	struct buf text = {0};
	usec_t now = 0;

	(void)state;
	credfile_init(&f, write_file("token", "one"));
	assert_true(credfile_changed(&f, now, false));
	assert_false(credfile_changed(&f, now + 10 * USEC_PER_SEC, false));
	now += 10 * USEC_PER_SEC;
	write_file("token", "two");
	assert_false(credfile_changed(&f, now + 1, false)); /* Checks are rate limited. */
	assert_true(credfile_changed(&f, now + 1, true));
	write_file("token", "3");
	assert_true(credfile_changed(&f, now + CREDFILE_RECHECK + 1, false));
	assert_int_equal(unlink(f.path), 0);
	write_file("token", "3");
	assert_false(credfile_changed(&f, now + CREDFILE_RECHECK + 2, true));
	assert_int_equal(file_read(f.path, CREDFILE_MAX, &text), 0);
	assert_string_equal(buf_str(&text), "3");
	assert_int_equal(unlink(f.path), 0);
	assert_false(credfile_changed(&f, now + 100 * USEC_PER_SEC, false));
	assert_int_equal(file_read(f.path, CREDFILE_MAX, &text), -ENOENT);
	credfile_fini(&f);
	credfile_init(&f, NULL);
	assert_false(credfile_changed(&f, 0, true));
	credfile_fini(&f);
	buf_fini(&text);
}

static int make_dir(void **state)
{
	(void)state;
	return mkdtemp(dir) ? 0 : -1;
}

static int remove_dir(void **state)
{
	static const char *const names[] = {"flag", "one", "broken", "empty", "token"};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		_cleanup_free_ char *path = xasprintf("%s/%s", dir, names[i]);

		if (unlink(path) < 0 && errno != ENOENT)
			return -1;
	}
	return rmdir(dir);
}

/* Returns whether a change is found if the file had another content at the previous check. */
static bool finds_other_content(struct credfile f)
{
	f.hash++;
	return credfile_changed(&f, 0, true);
}

/* A rotated token can keep its size or its modification time, so each attribute counts. */
static void test_credential_file_attributes(void **state)
{
	const struct field fields[] = {
		FIELD_SKIPPED(struct credfile, path, "identifies the file"),
		FIELD(struct credfile, known),
		FIELD_IGNORED(struct credfile, checked, "only limits the rate"),
		FIELD_SKIPPED(struct credfile, hash, "compared only if another attribute differs"),
		FIELD(struct credfile, size),
		FIELD(struct credfile, inode),
		FIELD(struct credfile, mtime.tv_sec),
		FIELD(struct credfile, mtime.tv_nsec),
	};
	struct credfile f;

	(void)state;
	credfile_init(&f, write_file("token", "one"));
	assert_true(credfile_changed(&f, 0, true));
	FIELDS_CHECK(&f, fields, !finds_other_content(f));
	assert_int_equal(unlink(f.path), 0);
	credfile_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_precedence, set_up),
		cmocka_unit_test_setup(test_home_in_a_pod, set_up),
		cmocka_unit_test_setup(test_files_that_cannot_be_read, set_up),
		cmocka_unit_test_setup(test_credential_file, set_up),
		cmocka_unit_test(test_credential_file_attributes),
	};

	return cmocka_run_group_tests(tests, make_dir, remove_dir);
}
