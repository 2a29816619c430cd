/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/dashboard/access.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "metallb/xalloc.h"

/*
 * Response headers. The Content-Security-Policy allows only same-origin scripts and styles, and
 * forbids embedding the page in a frame.
 */
static const struct serve_header security_headers[] = {
	{"cache-control:", "no-store"},
	{"content-security-policy:",
	 "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src "
	 "data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"},
	{"x-content-type-options:", "nosniff"},
	{"referrer-policy:", "no-referrer"},
	{"cross-origin-resource-policy:", "same-origin"},
	{0},
};

void dashboard_generate_token(char token[DASHBOARD_TOKEN_LEN + 1])
{
	for (size_t i = 0; i < DASHBOARD_TOKEN_LEN; i += 8)
		snprintf(token + i, 9, "%08x", random_u32(&random_system));
}

struct serve *dashboard_listen(struct ev_loop *loop, uint16_t port, const struct serve_route *route,
			       struct err *err)
{
	struct serve_options options = {
		.name = "dashboard",
		.addresses = "127.0.0.1",
		.port = port,
		.routes = route,
		.n_routes = 1,
		.headers = security_headers,
		.no_plugin = true,
		.max_connections = 32,
		/* In bytes. Browsers also send the cookies of other apps on localhost. */
		.max_header = 16 << 10,
	};
	struct serve *s = NULL;
	int r = serve_new(loop, &options, &s);

	if (r < 0)
		err_set(err, "cannot listen on 127.0.0.1 port %u: %s", port, strerror(-r));
	return s;
}

/*
 * Returns whether the Host header names the loopback interface. Accepts any port, to allow port
 * forwarding.
 */
static bool is_loopback(const char *host)
{
	static const char *const names[] = {"127.0.0.1", "localhost", "[::1]"};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strncasecmp(host, names[i], strlen(names[i])) != 0)
			continue;
		const char *port = host + strlen(names[i]);

		return !*port || (*port == ':' && !port[1 + strspn(port + 1, "0123456789")]);
	}
	return false;
}

static bool is_same_origin(const struct serve_request *r)
{
	_cleanup_free_ char *host = serve_request_header(r, "host:");
	_cleanup_free_ char *origin = serve_request_header(r, "origin:");
	_cleanup_free_ char *site = serve_request_header(r, "sec-fetch-site:");
	_cleanup_free_ char *expected = xasprintf("http://%s", host);

	return is_loopback(host) && (!*origin || strcasecmp(origin, expected) == 0) &&
	       (!*site || strcmp(site, "same-origin") == 0 || strcmp(site, "none") == 0);
}

const char *dashboard_authorize(struct serve_request *r, const char *token)
{
	_cleanup_free_ char *prefix = xasprintf("/%s/", token);
	const char *path = serve_request_path(r);
	size_t len = strlen(prefix);

	/* Compare in constant time, so that timing does not reveal the token. */
	if (is_same_origin(r) && strlen(path) >= len && CRYPTO_memcmp(path, prefix, len) == 0)
		return path + len;
	serve_reply_text(r, 403, "Open the URL that kubectl metallb dashboard printed.\n");
	return NULL;
}
