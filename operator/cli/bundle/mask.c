#include "operator/cli/bundle/mask.h"

#include <ctype.h>
#include <string.h>

#include "metallb/ip.h"

void mask_init(struct mask *m)
{
	*m = (struct mask){0};
	table_init(&m->known);
}

void mask_fini(struct mask *m)
{
	table_fini(&m->known);
}

/*
 * Returns the number from which the address's replacement is built. Addresses are numbered from 1
 * in order of first appearance.
 */
static unsigned number_of(struct mask *m, const char *address)
{
	void *known = table_find(&m->known, address);

	if (!known) {
		known = (void *)(uintptr_t)++m->n;
		table_set(&m->known, address, known);
	}
	return (unsigned)(uintptr_t)known;
}

/*
 * Matches four octets separated by `separator` and writes them to `out` in dotted form. Returns the
 * length of the match, or 0.
 */
static size_t match_v4(const char *text, size_t len, char separator, char out[16])
{
	size_t at = 0, to = 0;

	for (int part = 0; part < 4; part++) {
		unsigned value = 0;
		size_t first = at;

		for (; at < len && at - first < 3 && isdigit((unsigned char)text[at]); at++) {
			value = value * 10 + (unsigned)(text[at] - '0');
			out[to++] = text[at];
		}
		if (at == first || value > 255)
			return 0;
		if (part < 3 && (at == len || text[at++] != separator))
			return 0;
		out[to++] = part < 3 ? '.' : '\0';
	}
	return at;
}

static size_t mask_v4(struct mask *m, const char *text, size_t len, struct buf *out)
{
	char address[16], separator = '.';
	size_t n = match_v4(text, len, separator, address);

	if (n == 0)
		n = match_v4(text, len, separator = '-', address);
	if (n == 0 || (n < len && isalnum((unsigned char)text[n])))
		return 0;
	if (strncmp(address, "127.", 4) == 0 || strcmp(address, "0.0.0.0") == 0) {
		buf_add(out, text, n);
		return n;
	}
	unsigned i = number_of(m, address);

	buf_printf(out, "%u%c%u%c%u%c%u", 240 + (i >> 24 & 15), separator, i >> 16 & 255, separator,
		   i >> 8 & 255, separator, i & 255);
	return n;
}

static bool is_mac(const char *text, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if (i % 3 == 2 ? text[i] != ':' : !isxdigit((unsigned char)text[i]))
			return false;
	return len == 17;
}

/* Masks a leading MAC or IPv6 address. Returns the number of bytes consumed, or 0. */
static size_t mask_colons(struct mask *m, const char *text, size_t len, struct buf *out)
{
	char canonical[IP_STR_MAX];
	size_t n = 0, colons = 0;
	struct ip ip;

	for (; n < len && (isxdigit((unsigned char)text[n]) || text[n] == ':' || text[n] == '.');
	     n++)
		colons += text[n] == ':';
	while (n > 0 &&
	       (text[n - 1] == '.' || (text[n - 1] == ':' && (n < 2 || text[n - 2] != ':'))))
		n--; /* exclude punctuation that follows the address */
	if (colons < 2 || (n < len && isalnum((unsigned char)text[n])))
		return 0;
	if (is_mac(text, n)) {
		for (size_t i = 0; i < n; i++)
			canonical[i] = (char)tolower((unsigned char)text[i]);
		canonical[n] = '\0';
		unsigned i = number_of(m, canonical);

		buf_printf(out, "02:00:00:%02x:%02x:%02x", i >> 16 & 255, i >> 8 & 255, i & 255);
		return n;
	}
	if (!ip_parse_n(text, n, &ip))
		return 0;
	ip_format(&ip, canonical);
	if (strcmp(canonical, "::") == 0 || strcmp(canonical, "::1") == 0)
		buf_add(out, text, n);
	else
		buf_printf(out, "100::%x", number_of(m, canonical));
	return n;
}

/*
 * Returns whether an address can start at text[i]: at a word boundary or after a JSON escape
 * sequence.
 */
static bool is_word_start(const char *text, size_t i)
{
	return i == 0 || !isalnum((unsigned char)text[i - 1]) ||
	       (i > 1 && text[i - 2] == '\\' && strchr("bfnrt", text[i - 1]));
}

void mask_text(struct mask *m, const char *text, size_t len, struct buf *out)
{
	for (size_t i = 0; i < len;) {
		bool begins = is_word_start(text, i);
		size_t n = begins ? mask_colons(m, text + i, len - i, out) : 0;

		if (n == 0 && begins)
			n = mask_v4(m, text + i, len - i, out);
		if (n == 0)
			buf_add_char(out, text[i++]);
		i += n;
	}
}
