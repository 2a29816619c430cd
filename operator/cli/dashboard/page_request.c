#include "operator/cli/dashboard/page_request.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

/* Compares in constant time, so that timing reveals only the length of the secret. */
static bool is_secret(const char *s, size_t len, const char *secret)
{
	size_t want = strlen(secret);
	unsigned char differ = len != want;

	for (size_t i = 0; i < want; i++)
		differ |= (unsigned char)(secret[i] ^ (i < len ? s[i] : '\0'));
	return differ == 0;
}

/* ---- headers ---- */

struct headers {
	const char *host, *origin, *site; /* NULL: absent */
	bool twice;
};

static void header_set(struct headers *h, const char **to, char *value)
{
	size_t len;

	value += strspn(value, " \t");
	for (len = strlen(value); len > 0 && strchr(" \t", value[len - 1]); len--)
		;
	value[len] = '\0';
	h->twice |= *to != NULL;
	*to = value;
}

/* Parses CRLF-terminated header lines in place. Returns false if they are malformed. */
static bool headers_read(char *at, struct headers *out)
{
	const struct {
		const char *name;
		const char **to;
	} known[] = {
		{"host", &out->host}, {"origin", &out->origin}, {"sec-fetch-site", &out->site}};

	*out = (struct headers){0};
	while (*at) {
		char *end = strstr(at, "\r\n"), *colon = strchr(at, ':');

		if (!end || !colon || colon > end || colon == at)
			return false;
		*end = *colon = '\0';
		for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++)
			if (strcasecmp(at, known[i].name) == 0)
				header_set(out, known[i].to, colon + 1);
		at = end + 2;
	}
	return true;
}

/* Accepts any port, to allow port forwarding. */
static bool is_this_machine(const char *host)
{
	static const char *const names[] = {"127.0.0.1", "localhost", "[::1]"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		size_t len = strlen(names[i]);

		if (strncasecmp(host, names[i], len) == 0 && (!host[len] || host[len] == ':'))
			return true;
	}
	return false;
}

static bool may_ask(const struct headers *h)
{
	static const char http[] = "http://";

	if (h->twice || !h->host || !is_this_machine(h->host))
		return false;
	if (h->site && strcmp(h->site, "same-origin") != 0 && strcmp(h->site, "none") != 0)
		return false;
	return !h->origin || (strncmp(h->origin, http, sizeof(http) - 1) == 0 &&
			      strcasecmp(h->origin + sizeof(http) - 1, h->host) == 0);
}

/* ---- request line ---- */

static int digit(char c)
{
	static const char all[] = "0123456789abcdef";
	const char *at = c ? strchr(all, c >= 'A' && c <= 'F' ? c + ('a' - 'A') : c) : NULL;

	return at ? (int)(at - all) : -1;
}

static bool decode(char *s)
{
	char *to = s;

	for (; *s; s++) {
		if (*s != '%') {
			*to++ = *s;
			continue;
		}
		int high = digit(s[1]), low = high < 0 ? -1 : digit(s[2]);

		if (low < 0 || (high == 0 && low == 0))
			return false;
		*to++ = (char)(high * 16 + low);
		s += 2;
	}
	*to = '\0';
	return true;
}

static int target_read(char *target, const char *secret, struct page_request *out)
{
	char *query = strchr(target, '?'), *slash;

	if (query)
		*query++ = '\0';
	slash = *target == '/' ? strchr(target + 1, '/') : NULL;
	if (!slash || !is_secret(target + 1, (size_t)(slash - target - 1), secret))
		return 403;
	if (query && !decode(query))
		return 400;
	*out = (struct page_request){slash + 1, query ? query : ""};
	return 200;
}

int page_request_parse(const char *head, size_t len, const char *secret, struct arena *a,
		       struct page_request *out)
{
	const char *end = memmem(head, len, "\r\n\r\n", 4);
	struct headers h;

	if (!end)
		return len < PAGE_HEAD_MAX ? 0 : 431;
	len = (size_t)(end - head) + 2;
	if (memchr(head, '\0', len))
		return 400;
	char *copy = arena_calloc(a, len + 1, 1);

	memcpy(copy, head, len);
	char *line_end = strstr(copy, "\r\n"), *target = strchr(copy, ' ');
	char *version = target && target < line_end ? strchr(target + 1, ' ') : NULL;

	if (!version || version > line_end || strncmp(version, " HTTP/1.", 8) != 0)
		return 400;
	*target++ = *version = '\0';
	if (!headers_read(line_end + 2, &h))
		return 400;
	if (!may_ask(&h))
		return 403;
	if (strcmp(copy, "GET") != 0)
		return 405;
	return target_read(target, secret, out);
}
