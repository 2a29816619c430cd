/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The metrics endpoint. Sends the reviews that metrics_auth.h asks for to the API server.
 */
#include <ev.h>
#include <string.h>

#include "lib/serve/metrics_auth.h"
#include "metallb/kube_client.h"
#include "metallb/list.h"
#include "metallb/log.h"
#include "metallb/metrics.h"
#include "metallb/serve_metrics.h"
#include "metallb/x509.h"
#include "metallb/xalloc.h"

#define CONNECTIONS_MAX  32
#define SELF_SIGNED_DAYS 365
#define RENEW            (30 * 24 * 3600 * USEC_PER_SEC)
#define CONTENT_TYPE     "text/plain; version=0.0.4; charset=utf-8"

static const struct kube_resource tokenreviews = {"authentication.k8s.io", "v1", "tokenreviews",
						  "TokenReview", false};
static const struct kube_resource accessreviews = {
	"authorization.k8s.io", "v1", "subjectaccessreviews", "SubjectAccessReview", false};

struct serve_metrics {
	struct ev_loop *loop;
	ev_timer renew; /* renews the self-signed certificate */
	struct serve *serve;
	struct serve_certdir *certdir;
	struct kube_client *kube;
	void (*refresh)(void *user);
	void *user;
	struct metrics_auth auth;
	struct list reviews; /* struct review */
	struct serve_route route;
};

/* One request whose token is being reviewed. */
struct review {
	struct list link;
	struct serve_metrics *metrics;
	struct serve_request *request;
	struct kube_call *call;
	struct metrics_review token;
};

static void respond(struct serve_metrics *m, struct serve_request *r, int status)
{
	struct buf out = {0};

	switch (status) {
	case 200:
		if (m->refresh)
			m->refresh(m->user);
		metrics_format(&out);
		serve_reply(r, 200, CONTENT_TYPE, &out);
		return;
	case 401:
		serve_reply_text(r, 401, "Authentication failed\n");
		return;
	case 403:
		serve_reply_text(r, 403, "Authorization denied for /metrics\n");
		return;
	default:
		serve_reply_text(r, 503, "Unable to verify the token with the API server\n");
		return;
	}
}

static void review_free(struct review *review)
{
	list_del(&review->link);
	free(review);
}

static void review_end(struct review *review, int status)
{
	respond(review->metrics, review->request, status);
	review_free(review);
}

/* Returns the API server's reply, or logs `failure` and returns NULL. */
static struct json_object *reply_of(const struct kube_result *result, const char *failure)
{
	if (result->ok)
		return result->body;
	log_limited(LOG_WARN, failure, "error", result->message, NULL);
	return NULL;
}

static void on_access(void *user, const struct kube_result *result)
{
	struct review *review = user;
	struct json_object *reply = reply_of(result, "metrics: SubjectAccessReview failed");

	review_end(review, metrics_auth_access_reviewed(&review->metrics->auth, &review->token,
							reply, clock_now()));
}

static void on_token(void *user, const struct kube_result *result)
{
	_cleanup_(buf_fini) struct buf body = {0};
	struct review *review = user;
	struct kube_ref ref = {.resource = &accessreviews};
	struct json_object *reply = reply_of(result, "metrics: TokenReview failed");
	int status = metrics_auth_token_reviewed(&review->metrics->auth, &review->token, reply,
						 clock_now(), &body);

	if (status == METRICS_AUTH_PENDING)
		review->call = kube_client_create(review->metrics->kube, &ref, buf_str(&body),
						  on_access, review);
	else
		review_end(review, status);
}

static void on_metrics(struct serve_request *r, void *user)
{
	_cleanup_(buf_fini) struct buf body = {0};
	struct serve_metrics *m = user;
	struct kube_ref ref = {.resource = &tokenreviews};
	struct metrics_review token;
	int status = metrics_auth_begin(&m->auth, serve_request_authorization(r), clock_now(),
					&token, &body);

	if (status != METRICS_AUTH_PENDING) {
		respond(m, r, status);
		return;
	}
	struct review *review = xcalloc(1, sizeof(*review));

	*review = (struct review){.metrics = m, .request = r, .token = token};
	list_add_tail(&m->reviews, &review->link);
	review->call = kube_client_create(m->kube, &ref, buf_str(&body), on_token, review);
	explicit_bzero(body.data, body.len);
}

static bool use_self_signed(struct serve *s, struct err *err)
{
	static const char *const names[] = {"localhost"};
	EVP_PKEY *key = x509_generate_key();
	X509 *x = x509_generate_serving(key, names, 1, NULL, NULL, clock_wall() / USEC_PER_SEC,
					SELF_SIGNED_DAYS);
	_cleanup_free_ char *cert = x509_write(&x, 1);
	_cleanup_free_ char *secret = x509_write_key(key);
	bool ok = serve_set_certificate(s, cert, strlen(cert), secret, strlen(secret), err);

	explicit_bzero(secret, strlen(secret));
	X509_free(x);
	EVP_PKEY_free(key);
	return ok;
}

static void on_renew(struct ev_loop *loop, ev_timer *t, int events)
{
	struct serve_metrics *m = t->data;
	struct err err;

	(void)loop;
	(void)events;
	if (!use_self_signed(m->serve, &err))
		log_error("metrics: cannot renew the certificate", "error", err.msg, NULL);
}

bool serve_metrics_new(struct ev_loop *loop, const struct serve_metrics_options *o,
		       struct serve_metrics **out, struct err *err)
{
	struct serve_metrics *m = xcalloc(1, sizeof(*m));
	struct serve_options serve = {
		.name = "metrics",
		.addresses = o->addresses,
		.port = o->port,
		.routes = &m->route,
		.n_routes = 1,
		.tls = o->tls,
		.max_connections = CONNECTIONS_MAX,
	};
	double renew = (double)(o->renew ? o->renew : RENEW) / USEC_PER_SEC;
	int r;

	m->loop = loop;
	ev_timer_init(&m->renew, on_renew, renew, renew);
	m->renew.data = m;
	m->kube = o->kube;
	m->refresh = o->refresh;
	m->user = o->user;
	m->route = (struct serve_route){SERVE_GET, "/metrics", NULL, on_metrics, m};
	list_init(&m->reviews);
	r = serve_new(loop, &serve, &m->serve);
	if (r < 0) {
		serve_metrics_free(m);
		return err_set(err, "cannot serve metrics on port %u of %s: %s", o->port,
			       o->addresses && *o->addresses ? o->addresses : "all addresses",
			       strerror(-r));
	}
	if (o->cert_dir && *o->cert_dir) {
		m->certdir = serve_certdir_new(loop, m->serve, o->cert_dir, NULL, NULL);
	} else if (use_self_signed(m->serve, err)) {
		ev_timer_start(loop, &m->renew);
	} else {
		serve_metrics_free(m);
		return false;
	}
	*out = m;
	return true;
}

struct serve_metrics *serve_metrics_free(struct serve_metrics *m)
{
	struct list *pos, *tmp;

	if (!m)
		return NULL;
	ev_timer_stop(m->loop, &m->renew);
	serve_certdir_free(m->certdir);
	serve_free(m->serve);
	list_for_each_safe (pos, tmp, &m->reviews) {
		struct review *review = container_of(pos, struct review, link);

		kube_client_cancel(review->call);
		serve_reply_text(review->request, 503, "");
		review_free(review);
	}
	free(m);
	return NULL;
}
