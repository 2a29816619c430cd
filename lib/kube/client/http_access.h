/* SPDX-License-Identifier: Apache-2.0 */
/* How the HTTP client reaches its server: the proxy, TLS and credentials. Private to the client. */
#ifndef LIB_KUBE_CLIENT_HTTP_ACCESS_H
#define LIB_KUBE_CLIENT_HTTP_ACCESS_H

#include <curl/curl.h>

#include "lib/kube/client/credfile.h"
#include "metallb/http.h"

/* An owned copy of struct http_options. */
struct http_access {
	char *user_agent, *tls_server_name, *proxy_url, *socket, *socket_server, *headers;
	char *ca_data, *cert_data, *key_data;
	struct credfile ca_file, cert_file, key_file, token_file;
	struct buf token;
	bool insecure;
	bool token_rejected; /* set by the caller: check the token file at the next refresh */
};

/* The lists that libcurl borrows for the duration of a transfer. Initialize to zero. */
struct http_lists {
	struct curl_slist *headers, *connect_to;
};

/* Initializes a zeroed `a`, which always needs http_access_fini(). Fails on an unusable file. */
bool http_access_init(struct http_access *a, const struct http_options *o, struct err *err);
void http_access_fini(struct http_access *a);
/* Reloads a changed token. Returns true if a TLS file has changed, which needs new connections. */
bool http_access_refresh(struct http_access *a);
/* Sets the URL, headers, proxy, TLS options and credentials. Returns false if libcurl rejects the
 * URL or the socket. */
bool http_access_apply(const struct http_access *a, const struct http_request *request, CURL *easy,
		       struct http_lists *lists);
void http_lists_fini(struct http_lists *lists);

#endif
