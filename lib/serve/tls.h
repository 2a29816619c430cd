/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Server-side TLS settings and certificate rotation.
 */
#ifndef SERVE_TLS_H
#define SERVE_TLS_H

#include <openssl/ssl.h>

#include "metallb/serve.h"

/* A certificate with its chain and key. */
struct tls_identity {
	X509 *cert;
	EVP_PKEY *key;
	STACK_OF(X509) * chain;
};

/* Parses a PEM chain and key. Returns NULL and sets err if they are invalid or do not match. */
struct tls_identity *tls_identity_new(const char *cert_pem, size_t cert_len, const char *key_pem,
				      size_t key_len, struct err *err);
struct tls_identity *tls_identity_free(struct tls_identity *id); /* Accepts and returns NULL. */

/*
 * Applies the TLS settings to ctx. Each handshake reads *identity, so replacing it rotates the
 * certificate. Handshakes fail while *identity is NULL. Returns false if OpenSSL rejects a setting.
 */
bool tls_setup(SSL_CTX *ctx, const struct serve_tls *tls, struct tls_identity **identity);

#endif
