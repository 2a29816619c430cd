/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the proxy for an API server from the environment, by the rules that kubectl follows (Go's
 * net/http.ProxyFromEnvironment). libcurl's own rules differ. No I/O. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_PROXY_H
#define LIB_KUBE_CLIENT_PROXY_H

/* Returns the value of an environment variable, or NULL. */
typedef const char *proxy_getenv_fn(const char *name);

/*
 * Returns the proxy for the URL `server`, borrowed from the environment, or NULL to connect
 * directly.
 *
 * The URL's scheme selects HTTPS_PROXY or HTTP_PROXY; ALL_PROXY is ignored. A nonempty uppercase
 * variable overrides the lowercase one. "localhost" and loopback addresses never use a proxy.
 * NO_PROXY is a comma-separated list of "*", CIDR prefixes, and IP addresses or domains with an
 * optional port. A domain covers its subdomains, and only those if it starts with "." or "*.".
 */
const char *proxy_select(const char *server, proxy_getenv_fn *get);

#endif
