/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Webhook certificates: a self-signed CA and a serving certificate, both ECDSA P-256. Plans their
 * rotation so that the API server trusts every replica's certificate at all times.
 *
 * The CA's private key is never stored, because the webhook server can read the Secret. The leader
 * that created a CA keeps the key in memory; any other leader replaces the CA when it has to sign.
 *
 * No I/O, except for OpenSSL's random numbers. The caller supplies the time.
 */
#ifndef OPERATOR_CERTS_H
#define OPERATOR_CERTS_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/err.h"

#define CERTS_NAMES_MAX    4
#define CERTS_BUNDLE_MAX   8 /* certificates in a CA bundle */
#define CERTS_PEM_MAX      ((size_t)64 << 10)
#define CERTS_CA_DAYS      3650
#define CERTS_SERVING_DAYS 365
#define CERTS_RENEW_DAYS   90 /* remaining validity that triggers renewal */
/*
 * Seconds that a retired CA stays in the bundle. Replicas normally load a new certificate within
 * seconds; the margin is for replicas that cannot reach the API server.
 */
#define CERTS_OVERLAP_S 3600

/* PEM strings, NULL if absent. certs_fini() frees them. */
struct certs {
	char *ca_crt; /* the signing CA, then older CAs that are still trusted */
	char *ca_key; /* in memory only */
	char *tls_crt, *tls_key;
	bool ca_key_exposed; /* the Secret has a ca.key, as MetalLB's does */
};

struct certs_spec {
	const char *names[CERTS_NAMES_MAX]; /* DNS names; the first is also the common name */
	size_t n_names;
	int64_t now_s; /* Unix time in seconds */
};

/*
 * Returns the value for certs_spec.now_s, from this node's time and the API server's time (0 if
 * unknown). A node whose clock is behind would issue certificates that have already expired, so the
 * later time is used. If that time is too far ahead, the certificates are still valid, because
 * notBefore is backdated by X509_BACKDATE_S. A server time that is ahead by X509_BACKDATE_S or more
 * is ignored.
 */
int64_t certs_now(int64_t local_s, int64_t server_s);

void certs_fini(struct certs *c);
/* Compares all fields except ca_key. NULL equals "". */
bool certs_equal(const struct certs *a, const struct certs *b);

/*
 * Computes the next rotation step. Any part of `actual` may be missing or invalid. `trusted` is the
 * PEM CA bundle that the API server uses, or NULL or "" if there is none. Returns false if nothing
 * needs to change. Otherwise, `reason` gives the reason, and the caller stores and frees *next.
 *
 * CA rotation takes two steps: the new CA is added to the bundle, and it signs a serving
 * certificate only once the API server trusts it.
 */
bool certs_next(const struct certs *actual, const char *trusted, const struct certs_spec *spec,
		struct certs *next, struct err *reason);

/*
 * Checks that the serving certificate matches its key, covers the names in `spec`, is currently
 * valid, and is signed by a CA in the bundle. Otherwise, returns false and sets `err`.
 */
bool certs_check_serving(const struct certs *c, const struct certs_spec *spec, struct err *err);

/* Returns `c`, except ca_key, as the "data" object of a Secret. */
struct json_object *certs_secret_data(const struct certs *c);

#endif
