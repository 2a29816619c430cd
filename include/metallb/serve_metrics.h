/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serves GET /metrics over HTTPS. Bearer tokens are authenticated with a TokenReview and authorized
 * with a SubjectAccessReview (non-resource URL /metrics, verb get). Results are cached briefly.
 */
#ifndef METALLB_SERVE_METRICS_H
#define METALLB_SERVE_METRICS_H

#include "metallb/err.h"
#include "metallb/serve.h"

struct ev_loop;
struct kube_client;
struct serve_metrics;
struct serve_certdir;

struct serve_metrics_options {
	const char *addresses; /* comma-separated listen IPs; NULL or "": all */
	uint16_t port;
	const struct serve_tls *tls;
	/* The directory with tls.crt and tls.key. "" or NULL selects a self-signed certificate. */
	const char *cert_dir;
	usec_t renew; /* renewal interval if self-signed; 0: 30 days */
	struct kube_client *kube;
	/* Called before each scrape to update gauges. May be NULL. */
	void (*refresh)(void *user);
	void *user;
};

/* Starts the server. Returns false and sets err if the server cannot listen or set up TLS. */
bool serve_metrics_new(struct ev_loop *loop, const struct serve_metrics_options *options,
		       struct serve_metrics **out, struct err *err);
struct serve_metrics *serve_metrics_free(struct serve_metrics *m);

/*
 * Loads tls.crt and tls.key from `dir` into the server and polls them for changes. An unusable
 * certificate is logged once. on_ca, if set, receives the content of ca.crt, or "" if it is
 * missing, initially and on each change. If `s` is NULL, only ca.crt is used.
 */
struct serve_certdir *serve_certdir_new(struct ev_loop *loop, struct serve *s, const char *dir,
					void (*on_ca)(void *user, const char *pem), void *user);
struct serve_certdir *serve_certdir_free(struct serve_certdir *d);

#endif
