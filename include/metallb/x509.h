/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Generates ECDSA P-256 keys, CAs and serving certificates with OpenSSL. The caller frees all
 * results. `now_s` is in Unix seconds. Aborts if OpenSSL fails, for example when out of memory.
 */
#ifndef METALLB_X509_H
#define METALLB_X509_H

#include <openssl/x509.h>
#include <stddef.h>
#include <stdint.h>

/*
 * notBefore is backdated by ten years, so that a certificate is already valid for a host whose
 * clock is far behind.
 */
#define X509_BACKDATE_S ((int64_t)3650 * 86400)

EVP_PKEY *x509_generate_key(void);
/* Creates a self-signed CA certificate for `key` that expires after `days` days. */
X509 *x509_generate_ca(EVP_PKEY *key, const char *common_name, int64_t now_s, int64_t days);
/*
 * Issues a certificate for one or more DNS names. The certificate is self-signed if `ca` is NULL.
 */
X509 *x509_generate_serving(EVP_PKEY *key, const char *const *names, size_t n_names, X509 *ca,
			    EVP_PKEY *ca_key, int64_t now_s, int64_t days);
/* Returns the n certificates as PEM text, which the caller frees. */
char *x509_write(X509 *const *items, size_t n);
/* Returns the private key as PEM text, which the caller frees. */
char *x509_write_key(EVP_PKEY *key);

/* Frees *bio. For use with _cleanup_(). */
static inline void bio_freep(BIO **bio)
{
	BIO_free(*bio);
}

/* Prevents OpenSSL from prompting for the passphrase of an encrypted key. */
static inline int x509_no_password(char *buf, int size, int writing, void *user)
{
	(void)buf;
	(void)size;
	(void)writing;
	(void)user;
	return -1;
}

#endif
