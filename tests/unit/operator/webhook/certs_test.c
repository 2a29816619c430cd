/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Webhook certificates: staged renewal, repair of a modified Secret, and the CA bundle during
 * rotation.
 */
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/webhook/certs.h"
#include "tests/unit/support/fields.h"

#define DAY ((int64_t)86400)
#define T0  ((int64_t)1700000000)

#define NEEDS_CA "tls.crt must be replaced, which requires a new CA"

static const struct certs_spec spec0 = {
	.names = {"metallb-webhook-service.metallb-system.svc",
		  "metallb-webhook-service.metallb-system.svc.cluster.local"},
	.n_names = 2,
	.now_s = T0,
};

static struct certs_spec at(int64_t now)
{
	struct certs_spec spec = spec0;

	spec.now_s = now;
	return spec;
}

/* Asserts that a renewal step is needed for reason `why`, and applies it to `*c`. */
static void expect_step(struct certs *c, const char *trusted, int64_t now, const char *why)
{
	struct certs_spec spec = at(now);
	struct certs next;
	struct err err = {0};

	assert_true(certs_next(c, trusted, &spec, &next, &err));
	assert_string_equal(err.msg, why);
	certs_fini(c);
	*c = next;
	assert_true(certs_check_serving(c, &spec, &err));
}

static void expect_no_step(const struct certs *c, const char *trusted, int64_t now)
{
	struct certs_spec spec = at(now);
	struct certs next;
	struct err err = {0};

	if (certs_next(c, trusted, &spec, &next, &err))
		fail_msg("%s", err.msg);
}

static size_t count_certs(const char *pem)
{
	size_t n = 0;

	for (const char *p = pem; (p = strstr(p, "BEGIN CERTIFICATE")); p++)
		n++;
	return n;
}

static struct certs copy(const struct certs *c)
{
	return (struct certs){xstrdup(c->ca_crt), xstrdup(c->ca_key), xstrdup(c->tls_crt),
			      xstrdup(c->tls_key)};
}

static void replace(char **text, const char *with)
{
	free(*text);
	*text = xstrdup(with);
}

static X509 *parse(const char *pem)
{
	BIO *bio = BIO_new_mem_buf(pem, -1);
	X509 *x = PEM_read_bio_X509(bio, NULL, NULL, NULL);

	BIO_free(bio);
	return x;
}

static void test_initial_issue(void **state)
{
	struct certs c = {0};

	(void)state;
	expect_step(&c, NULL, T0, "ca.crt is missing or unreadable");
	assert_int_equal(count_certs(c.ca_crt), 1);
	expect_no_step(&c, NULL, T0);
	expect_no_step(&c, c.ca_crt, T0 + 100 * DAY);

	X509 *x = parse(c.tls_crt), *ca = parse(c.ca_crt);
	char name[128];

	X509_NAME_get_text_by_NID(X509_get_subject_name(x), NID_commonName, name, sizeof(name));
	assert_string_equal(name, spec0.names[0]);
	assert_int_equal(X509_check_ca(x), 0);
	assert_int_equal(X509_get_extended_key_usage(x), XKU_SSL_SERVER);
	assert_int_equal(X509_check_host(x, spec0.names[1], 0, 0, NULL), 1);
	assert_int_equal(EVP_PKEY_get_bits(X509_get0_pubkey(x)), 256);
	X509_NAME_get_text_by_NID(X509_get_subject_name(ca), NID_organizationName, name,
				  sizeof(name));
	assert_string_equal(name, "metallb");
	X509_free(x);
	X509_free(ca);
	certs_fini(&c);
}

static void test_renew_serving(void **state)
{
	struct certs c = {0}, before;

	(void)state;
	expect_step(&c, NULL, T0, "ca.crt is missing or unreadable");
	before = copy(&c);
	expect_no_step(&c, c.ca_crt, T0 + (365 - 90) * DAY - 1);
	expect_step(&c, c.ca_crt, T0 + (365 - 90) * DAY + 1,
		    "tls.crt expires in less than 90 days");
	assert_string_equal(c.ca_crt, before.ca_crt);
	assert_string_equal(c.ca_key, before.ca_key);
	assert_string_not_equal(c.tls_crt, before.tls_crt);
	expect_no_step(&c, c.ca_crt, T0 + (365 - 90) * DAY + 1);
	certs_fini(&before);
	certs_fini(&c);
}

/* CA rotation: trust the new CA, issue a certificate from it, then remove the old CA. */
static void test_renew_ca(void **state)
{
	const int64_t late = T0 + (3650 - 90) * DAY + 1;
	struct certs c = {0}, before;

	(void)state;
	expect_step(&c, NULL, T0, "ca.crt is missing or unreadable");
	_cleanup_free_ char *old = xstrdup(c.ca_crt);
	expect_step(&c, old, late - 2, "tls.crt has expired or is not valid yet");
	before = copy(&c);

	expect_step(&c, old, late, "the CA expires in less than 90 days");
	assert_int_equal(count_certs(c.ca_crt), 2);
	assert_non_null(strstr(c.ca_crt, old));
	assert_string_equal(c.tls_crt, before.tls_crt); /* still signed by the old CA */
	expect_no_step(&c, old, late + 10);

	_cleanup_free_ char *both = xstrdup(c.ca_crt);
	expect_step(&c, both, late + 20, "the API server now trusts the new CA");
	assert_string_not_equal(c.tls_crt, before.tls_crt);
	assert_string_equal(c.ca_crt, both);
	expect_no_step(&c, both, late + 20 + CERTS_OVERLAP_S - 1);
	expect_step(&c, both, late + 20 + CERTS_OVERLAP_S + 1,
		    "the previous CA is no longer in use");
	assert_int_equal(count_certs(c.ca_crt), 1);
	assert_null(strstr(c.ca_crt, old));
	expect_no_step(&c, both, late + 2 * CERTS_OVERLAP_S);
	certs_fini(&before);
	certs_fini(&c);
}

/* Leaders change before and during a renewal; the served certificate is trusted at every step. */
static void test_renew_without_ca_key(void **state)
{
	const int64_t late = T0 + 300 * DAY;
	struct certs c = {0};

	(void)state;
	expect_step(&c, NULL, T0, "ca.crt is missing or unreadable");
	struct certs before = copy(&c);

	replace(&c.ca_key, "");
	expect_no_step(&c, c.ca_crt, T0 + DAY);
	for (int leader = 0; leader < 2; leader++) {
		replace(&c.ca_key, "");
		expect_step(&c, before.ca_crt, late, NEEDS_CA);
		assert_string_equal(c.tls_crt, before.tls_crt);
		expect_no_step(&c, before.ca_crt, late);
	}
	expect_step(&c, c.ca_crt, late, "the API server now trusts the new CA");
	replace(&c.ca_key, "");
	expect_step(&c, c.ca_crt, late + DAY, "the previous CA is no longer in use");
	expect_no_step(&c, c.ca_crt, late + DAY);
	certs_fini(&before);
	certs_fini(&c);
}

/*
 * A clock that is behind finds nothing to replace, and a clock that is ahead issues nothing early.
 */
static void test_wrong_clock(void **state)
{
	struct certs c = {0};

	(void)state;
	expect_step(&c, NULL, T0, "ca.crt is missing or unreadable");
	expect_no_step(&c, c.ca_crt, T0 - DAY);
	expect_no_step(&c, c.ca_crt, T0 - 400 * DAY);
	expect_step(&c, c.ca_crt, T0 + 400 * DAY, "tls.crt has expired or is not valid yet");
	expect_no_step(&c, c.ca_crt, T0);
	certs_fini(&c);
}

/* A new certificate is valid at T0 whichever of the two clocks is wrong. */
static void test_issue_with_one_wrong_clock(void **state)
{
	static const struct {
		int64_t local, server;
	} cases[] = {
		{T0, 0},
		{T0, 1},
		{T0, T0 - 400 * DAY},
		{T0, T0 + 400 * DAY},
		{T0, T0 + 3650 * DAY},
		{T0, INT64_MAX},
		{T0 - 400 * DAY, T0},
		{T0 - 3000 * DAY, T0},
		{T0 + 400 * DAY, T0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct certs c = {0};

		expect_step(&c, NULL, certs_now(cases[i].local, cases[i].server),
			    "ca.crt is missing or unreadable");
		expect_no_step(&c, c.ca_crt, T0);
		certs_fini(&c);
	}
}

static void test_repair(void **state)
{
	struct certs good = {0}, other = {0};
	struct certs_spec foreign = {.names = {"elsewhere.example"}, .n_names = 1, .now_s = T0};
	struct err err;

	(void)state;
	expect_step(&good, NULL, T0, "ca.crt is missing or unreadable");
	assert_true(certs_next(&other, NULL, &foreign, &other, &err));
	const struct {
		size_t field;
		const char *text, *why;
		bool keeps_ca, keeps_tls;
	} cases[] = {
		{offsetof(struct certs, tls_crt), "", "tls.crt is missing or unreadable", true,
		 false},
		{offsetof(struct certs, tls_crt), "garbage", "tls.crt is missing or unreadable",
		 true, false},
		{offsetof(struct certs, tls_crt), other.tls_crt, "tls.key does not match tls.crt",
		 true, false},
		{offsetof(struct certs, tls_key), "-----BEGIN PRIVATE KEY-----\nAAAA\n",
		 "tls.key is missing or unreadable", true, false},
		{offsetof(struct certs, tls_key), other.tls_key, "tls.key does not match tls.crt",
		 true, false},
		{offsetof(struct certs, ca_crt), "", "ca.crt is missing or unreadable", false,
		 false},
		{offsetof(struct certs, ca_crt), other.ca_crt, NEEDS_CA, false, false},
		{offsetof(struct certs, ca_crt), good.tls_crt, "ca.crt is not a CA", false, false},
	};
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct certs c = copy(&good);

		replace((char **)((char *)&c + cases[i].field), cases[i].text);
		expect_step(&c, good.ca_crt, T0 + DAY, cases[i].why);
		assert_int_equal(strcmp(c.ca_key, good.ca_key) == 0, cases[i].keeps_ca);
		assert_int_equal(strcmp(c.tls_crt, good.tls_crt) == 0, cases[i].keeps_tls);
		/* Replicas that still serve the previous certificate remain trusted. */
		assert_non_null(strstr(c.ca_crt, good.ca_crt));
		certs_fini(&c);
	}

	/* A valid certificate for the wrong DNS names. */
	expect_step(&other, NULL, T0,
		    "tls.crt is not valid for metallb-webhook-service.metallb-system.svc");
	certs_fini(&good);
	certs_fini(&other);
}

/*
 * However often the CA is replaced, the CA bundle has a bounded size and lists the newest CA first.
 */
static void test_bounded(void **state)
{
	struct certs c = {0};

	(void)state;
	for (int i = 0; i < 3 * CERTS_BUNDLE_MAX; i++) {
		_cleanup_free_ char *trusted = c.ca_crt ? xstrdup(c.ca_crt) : NULL;

		c.ca_key_exposed = true;
		expect_step(&c, trusted, T0 + i,
			    i ? "the Secret exposes ca.key, so the CA must be replaced"
			      : "ca.crt is missing or unreadable");
		assert_in_range(count_certs(c.ca_crt), 1, CERTS_BUNDLE_MAX);
	}
	certs_fini(&c);
	_cleanup_free_ char *huge = xmalloc(CERTS_PEM_MAX + 2);
	memset(huge, 'A', CERTS_PEM_MAX + 1);
	huge[CERTS_PEM_MAX + 1] = '\0';
	c.ca_crt = xstrdup(huge);
	expect_step(&c, huge, T0, "ca.crt is missing or unreadable");
	certs_fini(&c);
}

static void test_encode(void **state)
{
	struct certs c = {.ca_crt = "a", .ca_key = "bb", .tls_crt = "ccc", .tls_key = NULL};
	_cleanup_(buf_fini) struct buf out = {0};

	(void)state;
	json_write(&out, "%p", certs_secret_data(&c));
	assert_string_equal(buf_str(&out),
			    "{\"ca.crt\":\"YQ==\",\"tls.crt\":\"Y2Nj\",\"tls.key\":\"\"}");
}

static void test_equal_compares_each_field(void **state)
{
	struct certs a = {.ca_crt = "a", .ca_key = "b", .tls_crt = "c", .tls_key = "d"}, b = a;
	const struct field fields[] = {
		FIELD_TO(struct certs, ca_crt, "aa"),
		FIELD_TO(struct certs, ca_crt, NULL),
		FIELD_IGNORED(struct certs, ca_key, "never stored in the Secret"),
		FIELD_TO(struct certs, tls_crt, "cc"),
		FIELD_TO(struct certs, tls_key, "dd"),
		FIELD(struct certs, ca_key_exposed),
	};

	(void)state;
	FIELDS_CHECK(&b, fields, certs_equal(&a, &b));
	assert_true(certs_equal(&(struct certs){.tls_key = ""}, &(struct certs){0}));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_initial_issue),
		cmocka_unit_test(test_renew_serving),
		cmocka_unit_test(test_renew_ca),
		cmocka_unit_test(test_wrong_clock),
		cmocka_unit_test(test_issue_with_one_wrong_clock),
		cmocka_unit_test(test_repair),
		cmocka_unit_test(test_bounded),
		cmocka_unit_test(test_encode),
		cmocka_unit_test(test_equal_compares_each_field),
		cmocka_unit_test(test_renew_without_ca_key),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
