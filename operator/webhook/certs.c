/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Generates and validates the webhook certificates with OpenSSL (X.509 v3, RFC 5280). See certs.h
 * for the rotation rules. User-provided certificates bypass this module.
 */
#include "operator/webhook/certs.h"

#include <assert.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/strs.h"
#include "metallb/x509.h"
#include "metallb/xalloc.h"

#define DAY_S          ((int64_t)86400)
#define CA_COMMON_NAME "cert"

/* Certificates read from PEM text. */
struct bundle {
	X509 *items[CERTS_BUNDLE_MAX];
	size_t n;
};

static void x509_freep(X509 **x)
{
	X509_free(*x);
}

static void pkey_freep(EVP_PKEY **k)
{
	EVP_PKEY_free(*k);
}

static void bundle_fini(struct bundle *b)
{
	for (size_t i = 0; i < b->n; i++)
		X509_free(b->items[i]);
	b->n = 0;
}

int64_t certs_now(int64_t local_s, int64_t server_s)
{
	return server_s > local_s && server_s - local_s < X509_BACKDATE_S ? server_s : local_s;
}

void certs_fini(struct certs *c)
{
	free(c->ca_crt);
	free(c->ca_key);
	free(c->tls_crt);
	free(c->tls_key);
	*c = (struct certs){0};
}

bool certs_equal(const struct certs *a, const struct certs *b)
{
	return str_eq(a->ca_crt, b->ca_crt) && a->ca_key_exposed == b->ca_key_exposed &&
	       str_eq(a->tls_crt, b->tls_crt) && str_eq(a->tls_key, b->tls_key);
}

/* ---- parsing ---- */

/* Parses up to CERTS_BUNDLE_MAX certificates, stopping at the first malformed one. */
static void bundle_init(struct bundle *b, const char *pem)
{
	*b = (struct bundle){0};
	if (!pem || strlen(pem) > CERTS_PEM_MAX)
		return;
	_cleanup_(bio_freep) BIO *bio = BIO_new_mem_buf(pem, -1);
	X509 *x;

	while (b->n < CERTS_BUNDLE_MAX &&
	       (x = PEM_read_bio_X509(bio, NULL, x509_no_password, NULL)))
		b->items[b->n++] = x;
	ERR_clear_error();
}

static EVP_PKEY *read_key(const char *pem)
{
	if (!pem || strlen(pem) > CERTS_PEM_MAX)
		return NULL;
	_cleanup_(bio_freep) BIO *bio = BIO_new_mem_buf(pem, -1);
	EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, x509_no_password, NULL);

	ERR_clear_error();
	return key;
}

static bool bundle_has(const struct bundle *b, const X509 *x)
{
	for (size_t i = 0; i < b->n; i++)
		if (X509_cmp(b->items[i], x) == 0)
			return true;
	return false;
}

/* Adds a new reference to `x`, unless the bundle is full or already contains it. */
static void bundle_add(struct bundle *b, X509 *x)
{
	if (b->n == CERTS_BUNDLE_MAX || bundle_has(b, x))
		return;
	X509_up_ref(x);
	b->items[b->n++] = x;
}

/* Returns whether the certificate is valid at time `at`. `at` is Unix time in seconds. */
static bool is_valid_at(const X509 *x, int64_t at)
{
	time_t t = (time_t)at;

	return X509_cmp_time(X509_get0_notBefore(x), &t) < 0 &&
	       X509_cmp_time(X509_get0_notAfter(x), &t) > 0;
}

static bool is_key_of(X509 *x, EVP_PKEY *key)
{
	bool ok = key && X509_check_private_key(x, key) == 1;

	ERR_clear_error();
	return ok;
}

static bool is_signed_by(X509 *x, X509 *ca)
{
	bool ok = X509_check_ca(ca) == 1 && X509_check_issued(ca, x) == X509_V_OK &&
		  X509_verify(x, X509_get0_pubkey(ca)) == 1;

	ERR_clear_error();
	return ok;
}

static bool has_names(X509 *x, const struct certs_spec *spec)
{
	for (size_t i = 0; i < spec->n_names; i++)
		if (X509_check_host(x, spec->names[i], 0, 0, NULL) != 1)
			return false;
	return true;
}

/* ---- rotation ---- */

/* The current certificates and keys, parsed. */
struct cert_state {
	struct bundle cas; /* the first is the signing CA if ca_key is set */
	struct bundle trusted;
	EVP_PKEY *ca_key; /* NULL if no CA can sign */
	X509 *tls;        /* NULL if there is no usable serving certificate */
	EVP_PKEY *tls_key;
	size_t signer; /* index in `cas` of the issuer of `tls` */
};

static void state_fini(struct cert_state *s)
{
	bundle_fini(&s->cas);
	bundle_fini(&s->trusted);
	EVP_PKEY_free(s->ca_key);
	X509_free(s->tls);
	EVP_PKEY_free(s->tls_key);
}

static bool read_serving(struct cert_state *s, const struct certs *c, const struct certs_spec *spec,
			 struct err *err)
{
	struct bundle chain;

	bundle_init(&chain, c->tls_crt);
	_cleanup_(x509_freep) X509 *x = chain.n > 0 ? chain.items[0] : NULL;
	_cleanup_(pkey_freep) EVP_PKEY *key = read_key(c->tls_key);

	for (size_t i = 1; i < chain.n; i++)
		X509_free(chain.items[i]);
	if (!x)
		return err_set(err, "tls.crt is missing or unreadable");
	if (!key)
		return err_set(err, "tls.key is missing or unreadable");
	if (!is_key_of(x, key))
		return err_set(err, "tls.key does not match tls.crt");
	if (!has_names(x, spec))
		return err_set(err, "tls.crt is not valid for %s", spec->names[0]);
	if (!is_valid_at(x, spec->now_s))
		return err_set(err, "tls.crt has expired or is not valid yet");
	for (s->signer = 0; s->signer < s->cas.n; s->signer++)
		if (is_signed_by(x, s->cas.items[s->signer]))
			break;
	if (s->signer == s->cas.n)
		return err_set(err, "tls.crt is not signed by any CA in ca.crt");
	s->tls = x;
	s->tls_key = key;
	x = NULL; /* ownership moved */
	key = NULL;
	return true;
}

static bool must_sign(const struct cert_state *s, int64_t now)
{
	return !s->tls || s->signer != 0 || !is_valid_at(s->tls, now + CERTS_RENEW_DAYS * DAY_S);
}

static bool read_ca(struct cert_state *s, const struct certs *c, int64_t now, struct err *err)
{
	_cleanup_(pkey_freep) EVP_PKEY *key = read_key(c->ca_key);

	if (s->cas.n == 0)
		return err_set(err, "ca.crt is missing or unreadable");
	if (c->ca_key_exposed)
		return err_set(err, "the Secret exposes ca.key, so the CA must be replaced");
	if (X509_check_ca(s->cas.items[0]) != 1)
		return err_set(err, "ca.crt is not a CA");
	if (!is_valid_at(s->cas.items[0], now))
		return err_set(err, "ca.crt has expired or is not valid yet");
	if (!is_valid_at(s->cas.items[0], now + CERTS_RENEW_DAYS * DAY_S))
		return err_set(err, "the CA expires in less than %d days", CERTS_RENEW_DAYS);
	if (!is_key_of(s->cas.items[0], key))
		return !must_sign(s, now) ||
		       err_set(err, "tls.crt must be replaced, which requires a new CA");
	s->ca_key = key;
	key = NULL; /* ownership moved */
	return true;
}

static void issue(struct cert_state *s, const struct certs_spec *spec, struct certs *next)
{
	_cleanup_(pkey_freep) EVP_PKEY *key = x509_generate_key();
	_cleanup_(x509_freep) X509 *x =
		x509_generate_serving(key, spec->names, spec->n_names, s->cas.items[0], s->ca_key,
				      spec->now_s, CERTS_SERVING_DAYS);

	next->tls_crt = x509_write(&x, 1);
	next->tls_key = x509_write_key(key);
}

static void keep_serving(const struct certs *actual, struct certs *next)
{
	next->tls_crt = xstrdup(actual->tls_crt);
	next->tls_key = xstrdup(actual->tls_key);
}

/* Creates a CA and puts it first in the bundle, followed by the old CAs that are still valid. */
static void replace_ca(struct cert_state *s, const struct certs_spec *spec)
{
	struct bundle all = {0};
	EVP_PKEY *key = x509_generate_key();
	X509 *ca = x509_generate_ca(key, CA_COMMON_NAME, spec->now_s, CERTS_CA_DAYS);

	bundle_add(&all, ca);
	X509_free(ca);
	if (s->tls) /* Add the current issuer next, so that the size limit cannot drop it. */
		bundle_add(&all, s->cas.items[s->signer]);
	for (size_t i = 0; i < s->cas.n; i++)
		if (is_valid_at(s->cas.items[i], spec->now_s))
			bundle_add(&all, s->cas.items[i]);
	for (size_t i = 0; i < s->trusted.n; i++)
		if (is_valid_at(s->trusted.items[i], spec->now_s))
			bundle_add(&all, s->trusted.items[i]);
	bundle_fini(&s->cas);
	s->cas = all;
	EVP_PKEY_free(s->ca_key);
	s->ca_key = key;
}

static void write_ca(const struct cert_state *s, struct certs *next)
{
	next->ca_crt = x509_write(s->cas.items, s->cas.n);
	next->ca_key = s->ca_key ? x509_write_key(s->ca_key) : NULL;
}

/* Reports whether the serving certificate was issued more than CERTS_OVERLAP_S ago. */
static bool overlap_has_ended(const struct cert_state *s, int64_t now)
{
	time_t t = (time_t)(now - CERTS_OVERLAP_S - X509_BACKDATE_S);

	return X509_cmp_time(X509_get0_notBefore(s->tls), &t) < 0;
}

/*
 * Computes the next rotation step when both the CA and the serving certificate are valid. s->ca_key
 * is set whenever must_sign() is true.
 */
static bool rotate_valid(struct cert_state *s, const struct certs *actual,
			 const struct certs_spec *spec, struct certs *next, struct err *reason)
{
	if (s->signer != 0) {
		/* Second step of a CA rotation. */
		if (!bundle_has(&s->trusted, s->cas.items[0]))
			return false;
		write_ca(s, next);
		issue(s, spec, next);
		err_set(reason, "the API server now trusts the new CA");
		return true;
	}
	if (!is_valid_at(s->tls, spec->now_s + CERTS_RENEW_DAYS * DAY_S)) {
		write_ca(s, next);
		issue(s, spec, next);
		err_set(reason, "tls.crt expires in less than %d days", CERTS_RENEW_DAYS);
		return true;
	}
	if (s->cas.n > 1 && overlap_has_ended(s, spec->now_s)) {
		while (s->cas.n > 1)
			X509_free(s->cas.items[--s->cas.n]);
		write_ca(s, next);
		keep_serving(actual, next);
		err_set(reason, "the previous CA is no longer in use");
		return true;
	}
	return false;
}

bool certs_next(const struct certs *actual, const char *trusted, const struct certs_spec *spec,
		struct certs *next, struct err *reason)
{
	_cleanup_(state_fini) struct cert_state s = {0};
	struct err ca_error = {0}, tls_error = {0};
	struct certs out = {0};
	bool ca_ok, tls_ok;

	assert(spec->n_names > 0 && spec->n_names <= CERTS_NAMES_MAX);
	bundle_init(&s.cas, actual->ca_crt);
	bundle_init(&s.trusted, trusted);
	tls_ok = read_serving(&s, actual, spec, &tls_error);
	ca_ok = read_ca(&s, actual, spec->now_s, &ca_error);
	if (ca_ok && tls_ok) {
		if (!rotate_valid(&s, actual, spec, &out, reason))
			return false;
		*next = out;
		return true;
	}
	if (!ca_ok)
		replace_ca(&s, spec);
	write_ca(&s, &out);
	/* Keep a valid serving certificate until the API server trusts the new CA. */
	if (tls_ok)
		keep_serving(actual, &out);
	else
		issue(&s, spec, &out);
	err_set(reason, "%s", ca_ok ? tls_error.msg : ca_error.msg);
	*next = out;
	return true;
}

bool certs_check_serving(const struct certs *c, const struct certs_spec *spec, struct err *err)
{
	_cleanup_(state_fini) struct cert_state s = {0};

	bundle_init(&s.cas, c->ca_crt);
	return read_serving(&s, c, spec, err);
}

static json_object *encode_pem(const char *pem)
{
	return json_base64(pem, pem ? strlen(pem) : 0);
}

json_object *certs_secret_data(const struct certs *c)
{
	return json_new("{'ca.crt':%p, 'tls.crt':%p, 'tls.key':%p}", encode_pem(c->ca_crt),
			encode_pem(c->tls_crt), encode_pem(c->tls_key));
}
