/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/client/proxy.h"

#include <string.h>
#include <strings.h>

#include "metallb/ip.h"
#include "metallb/xalloc.h"

struct endpoint {
	const char *host; /* without brackets */
	const char *port; /* "" if absent */
	struct ip ip;     /* IP_NONE if `host` is a name */
};

/* Splits "HOST", "HOST:PORT", "[HOST]:PORT" or an IPv6 address in place. */
static struct endpoint endpoint_parse(char *text)
{
	struct endpoint e = {.host = text, .port = ""};
	char *bracket = *text == '[' ? strchr(text, ']') : NULL;
	char *colon = strchr(bracket ? bracket : text, ':');

	if (colon && !strchr(colon + 1, ':')) {
		*colon = '\0';
		e.port = colon + 1;
	}
	if (bracket) {
		*bracket = '\0';
		e.host++;
	}
	if (!ip_parse(e.host, &e.ip))
		e.ip = (struct ip){0};
	return e;
}

static bool is_loopback(const struct endpoint *e)
{
	return strcmp(e->host, "localhost") == 0 || (e->ip.family == IP_V4 && e->ip.b[0] == 127) ||
	       ip_eq(&e->ip, &(struct ip){IP_V6, {[15] = 1}});
}

static bool domain_covers(const char *domain, const char *host)
{
	if (strncmp(domain, "*.", 2) == 0)
		domain++;
	size_t len = strlen(domain), host_len = strlen(host);

	if (len == 0 || len > host_len || strcasecmp(host + host_len - len, domain) != 0)
		return false;
	return *domain == '.' || len == host_len || host[host_len - len - 1] == '.';
}

/* Reports whether an entry of NO_PROXY covers the server. Modifies `entry`. */
static bool entry_covers(char *entry, const struct endpoint *server)
{
	struct prefix prefix;

	entry += strspn(entry, " \t\r\n");
	for (size_t len = strlen(entry); len > 0 && strchr(" \t\r\n", entry[len - 1]); len--)
		entry[len - 1] = '\0';
	if (strcmp(entry, "*") == 0)
		return true;
	if (prefix_parse(entry, &prefix))
		return prefix_contains(&prefix, &server->ip);
	struct endpoint e = endpoint_parse(entry);

	if (*e.port && strcmp(e.port, server->port) != 0)
		return false;
	if (e.ip.family || server->ip.family)
		return ip_eq(&e.ip, &server->ip);
	return domain_covers(e.host, server->host);
}

static const char *variable(proxy_getenv_fn *get, const char *upper, const char *lower)
{
	const char *value = get(upper);

	value = value && *value ? value : get(lower);
	return value ? value : "";
}

const char *proxy_select(const char *server, proxy_getenv_fn *get)
{
	bool tls = strncasecmp(server, "https://", 8) == 0;
	const char *proxy = tls ? variable(get, "HTTPS_PROXY", "https_proxy")
				: variable(get, "HTTP_PROXY", "http_proxy");
	const char *scheme_end = strstr(server, "://"),
		   *start = scheme_end ? scheme_end + 3 : server;
	_cleanup_free_ char *authority = xstrndup(start, strcspn(start, "/?#"));
	_cleanup_free_ char *no_proxy = xstrdup(variable(get, "NO_PROXY", "no_proxy"));
	char *user_end = strrchr(authority, '@');
	struct endpoint e = endpoint_parse(user_end ? user_end + 1 : authority);

	if (!*proxy || is_loopback(&e))
		return NULL;
	if (!*e.port)
		e.port = tls ? "443" : "80";
	for (char *rest = no_proxy; rest;)
		if (entry_covers(strsep(&rest, ","), &e))
			return NULL;
	return proxy;
}
