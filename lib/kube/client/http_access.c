/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/client/http_access.h"

#include <string.h>

#include "metallb/file.h"
#include "metallb/log.h"
#include "metallb/xalloc.h"

/* ---- credentials ---- */

/* Leaves the token empty on failure. */
static bool read_token(struct http_access *a, struct err *err)
{
	int e = file_read(a->token_file.path, CREDFILE_MAX, &a->token);

	while (a->token.len > 0 && strchr(" \t\r\n", a->token.data[a->token.len - 1]))
		buf_truncate(&a->token, a->token.len - 1);
	if (e == 0 && !strpbrk(buf_str(&a->token), "\r\n"))
		return true;
	buf_fini_secret(&a->token);
	return err_set(err, "cannot read %s: %s", a->token_file.path,
		       e < 0 ? strerror(-e) : "the token contains a line break");
}

bool http_access_refresh(struct http_access *a)
{
	usec_t now = clock_now();
	struct err err;

	if (credfile_changed(&a->token_file, now, a->token_rejected) && !read_token(a, &err))
		log_warn("http: cannot read the token file", "error", err.msg, NULL);
	a->token_rejected = false;
	bool ca = credfile_changed(&a->ca_file, now, false);
	bool cert = credfile_changed(&a->cert_file, now, false);
	bool key = credfile_changed(&a->key_file, now, false);
	return ca || cert || key;
}

static char *copy(const char *s)
{
	return s ? xstrdup(s) : NULL;
}

static bool check_files(const struct http_access *a, struct err *err)
{
	const char *const paths[] = {a->ca_file.path, a->cert_file.path, a->key_file.path};
	struct buf text = {0};

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		int e = paths[i] ? file_read(paths[i], CREDFILE_MAX, &text) : 0;

		buf_fini_secret(&text);
		if (e < 0)
			return err_set(err, "cannot read %s: %s", paths[i], strerror(-e));
	}
	return true;
}

bool http_access_init(struct http_access *a, const struct http_options *o, struct err *err)
{
	a->user_agent = copy(o->user_agent);
	a->tls_server_name = copy(o->tls_server_name);
	a->proxy_url = copy(o->proxy_url);
	a->socket = copy(o->socket);
	a->socket_server = copy(o->socket_server);
	a->headers = copy(o->headers);
	a->ca_data = copy(o->ca_data);
	a->cert_data = copy(o->cert_data);
	a->key_data = copy(o->key_data);
	a->insecure = o->insecure;
	credfile_init(&a->ca_file, o->ca_file);
	credfile_init(&a->cert_file, o->cert_file);
	credfile_init(&a->key_file, o->key_file);
	credfile_init(&a->token_file, o->token_file);
	if (o->token)
		buf_add_str(&a->token, o->token);
	if (!check_files(a, err) || (o->token_file && !read_token(a, err)))
		return false;
	(void)http_access_refresh(a);
	return true;
}

void http_access_fini(struct http_access *a)
{
	free(a->user_agent);
	free(a->tls_server_name);
	free(a->proxy_url);
	free(a->socket);
	free(a->socket_server);
	free(a->headers);
	free(a->ca_data);
	free(a->cert_data);
	free_secret(a->key_data);
	credfile_fini(&a->ca_file);
	credfile_fini(&a->cert_file);
	credfile_fini(&a->key_file);
	credfile_fini(&a->token_file);
	buf_fini_secret(&a->token);
}

/* ---- transfer options ---- */

static void set_blob(CURL *easy, CURLoption option, const char *data)
{
	struct curl_blob blob = {
		.data = (void *)(uintptr_t)data, .len = strlen(data), .flags = CURL_BLOB_NOCOPY};

	curl_easy_setopt(easy, option, &blob);
}

static void set_tls(const struct http_access *a, CURL *easy)
{
	curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, a->insecure ? 0L : 1L);
	curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, a->insecure ? 0L : 2L);
	/* A configured CA replaces the system trust store. */
	if (a->ca_file.path || a->ca_data)
		curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
	if (a->ca_file.path)
		curl_easy_setopt(easy, CURLOPT_CAINFO, a->ca_file.path);
	else if (a->ca_data)
		set_blob(easy, CURLOPT_CAINFO_BLOB, a->ca_data);
	if (a->cert_file.path)
		curl_easy_setopt(easy, CURLOPT_SSLCERT, a->cert_file.path);
	else if (a->cert_data)
		set_blob(easy, CURLOPT_SSLCERT_BLOB, a->cert_data);
	if (a->key_file.path)
		curl_easy_setopt(easy, CURLOPT_SSLKEY, a->key_file.path);
	else if (a->key_data)
		set_blob(easy, CURLOPT_SSLKEY_BLOB, a->key_data);
}

/* Overrides libcurl's proxy variables, and interprets the URL as kubectl does. */
static void set_proxy(const char *url, CURL *easy)
{
	/* With socks5h, the proxy resolves the server's name. */
	_cleanup_free_ char *socks =
		strncmp(url, "socks5:", 7) == 0 ? xasprintf("socks5h:%s", url + 7) : NULL;

	curl_easy_setopt(easy, CURLOPT_PROXY, socks ? socks : url);
	curl_easy_setopt(easy, CURLOPT_NOPROXY, "");
	if (!strstr(url, "://") || strncmp(url, "http:", 5) == 0)
		curl_easy_setopt(easy, CURLOPT_PROXYPORT, 80L); /* unless the URL has a port */
}

static void append(struct curl_slist **list, const char *line)
{
	*list = curl_slist_append(*list, line);
	if (!*list)
		abort();
}

static void add_header(struct http_lists *lists, const char *name, const char *value)
{
	char *line = xasprintf("%s: %s", name, value);

	append(&lists->headers, line);
	free_secret(line);
}

static void add_headers(const struct http_access *a, const struct http_request *r,
			struct http_lists *lists)
{
	for (const char *s = a->headers; s && *s; s += strcspn(s, "\n") + 1) {
		_cleanup_free_ char *line = xstrndup(s, strcspn(s, "\n"));

		append(&lists->headers, line);
	}
	add_header(lists, "Accept", r->accept ? r->accept : "application/json");
	if (r->body)
		add_header(lists, "Content-Type",
			   r->content_type ? r->content_type : "application/json");
	if (a->token.len && strncmp(r->url, "https://", 8) == 0) {
		char *bearer = xasprintf("Bearer %s", buf_str(&a->token));

		add_header(lists, "Authorization", bearer);
		free_secret(bearer);
	}
}

/*
 * libcurl takes the name for SNI and verification from the URL. To override that name, put the TLS
 * server name in the URL, and the real host in CURLOPT_CONNECT_TO and the Host header.
 */
static bool set_url(const struct http_access *a, const char *url, CURL *easy,
		    struct http_lists *lists)
{
	const char *name = a->tls_server_name;
	char *host = NULL, *port = NULL, *scheme = NULL, *renamed = NULL;
	CURLU *u;
	bool ok;

	if (!name)
		return curl_easy_setopt(easy, CURLOPT_URL, url) == CURLE_OK;
	u = curl_url();
	ok = u && !curl_url_set(u, CURLUPART_URL, url, 0) &&
	     !curl_url_get(u, CURLUPART_SCHEME, &scheme, 0) &&
	     !curl_url_get(u, CURLUPART_HOST, &host, 0) &&
	     !curl_url_get(u, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) &&
	     !curl_url_set(u, CURLUPART_HOST, name, 0) &&
	     !curl_url_get(u, CURLUPART_URL, &renamed, 0);
	if (ok) {
		_cleanup_free_ char *to = xasprintf("::%s:%s", host, port);
		_cleanup_free_ char *authority = xasprintf("%s:%s", host, port);

		append(&lists->connect_to, to);
		curl_easy_setopt(easy, CURLOPT_CONNECT_TO, lists->connect_to);
		add_header(lists, "Host", authority);
		ok = curl_easy_setopt(easy, CURLOPT_URL, renamed) == CURLE_OK;
	}
	curl_free(host);
	curl_free(port);
	curl_free(scheme);
	curl_free(renamed);
	curl_url_cleanup(u);
	return ok;
}

bool http_access_apply(const struct http_access *a, const struct http_request *request, CURL *easy,
		       struct http_lists *lists)
{
	set_proxy(a->proxy_url ? a->proxy_url : "", easy);
	if (a->user_agent)
		curl_easy_setopt(easy, CURLOPT_USERAGENT, a->user_agent);
	if (a->socket && curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, a->socket) != CURLE_OK)
		return false;
	set_tls(a, easy);
	if (!set_url(a, request->url, easy, lists))
		return false;
	add_headers(a, request, lists);
	curl_easy_setopt(easy, CURLOPT_HTTPHEADER, lists->headers);
	return true;
}

void http_lists_fini(struct http_lists *lists)
{
	curl_slist_free_all(lists->headers);
	curl_slist_free_all(lists->connect_to);
	*lists = (struct http_lists){0};
}
