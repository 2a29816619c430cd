/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/ipam/ip_history.h"

#include <stdio.h>
#include <string.h>

#define INTRODUCTION "IPs in order of preference: "
#define IN_POOL      " in pool "

/* Consumes `word` if the text starts with it. */
static bool skip(const char **text, const char *word)
{
	if (strncmp(*text, word, strlen(word)) != 0)
		return false;
	*text += strlen(word);
	return true;
}

/* Consumes a time, exactly as ip_history_format() writes it. */
static bool parse_time(const char **text, usec_t *out)
{
	size_t len = strcspn(*text, " ,;)");
	char given[32] = "", canonical[32];

	if (len >= sizeof(given))
		return false;
	memcpy(given, *text, len);
	*text += len;
	return clock_parse_rfc3339(given, out) && *out >= 0 &&
	       strcmp(clock_format_rfc3339(*out, canonical), given) == 0;
}

/* Consumes " (from TIME to TIME". Returns an unknown tenure if the text starts otherwise. */
static struct ip_tenure parse_tenure(const char **text)
{
	struct ip_tenure tenure;

	if (skip(text, " (from ") && parse_time(text, &tenure.since) && skip(text, " to ") &&
	    parse_time(text, &tenure.until))
		return tenure;
	return (struct ip_tenure){0};
}

/* Adds the entry at the start of `text` to h, unless its IPs are malformed. */
static void parse_entry(const char *text, struct ip_history *h)
{
	struct alloc_ips ips = {0};

	do {
		text += strspn(text, " ");
		size_t len = strcspn(text, ",; ");

		if (ips.n == ALLOC_IPS_MAX || !ip_parse_n(text, len, &ips.ip[ips.n]))
			return;
		ips.n++;
		text += len;
	} while (skip(&text, ","));
	if (ips.n == 2 && ips.ip[0].family == ips.ip[1].family)
		return;
	struct ip_tenure tenure = parse_tenure(&text);

	ip_history_set(h, &ips, tenure);
	if (ip_tenure_is_known(tenure) && skip(&text, ")" IN_POOL))
		ip_history_set_pool(h, &ips, text, strcspn(text, " ,;"));
}

bool ip_history_parse(const char *text, struct ip_history *out)
{
	*out = (struct ip_history){0};
	skip(&text, INTRODUCTION);
	do {
		parse_entry(text, out);
		text += strcspn(text, ";");
	} while (skip(&text, ";"));
	return out->n > 0;
}

void ip_history_format(const struct ip_history *h, struct buf *out)
{
	for (size_t i = 0; i < h->n; i++) {
		const struct ip_tenure *t = &h->tenures[i];
		char since[32], until[32];

		buf_add_str(out, i ? "; " : INTRODUCTION);
		alloc_ips_format(&h->entries[i], out);
		if (t->since || t->until)
			buf_printf(out, " (from %s to %s)", clock_format_rfc3339(t->since, since),
				   clock_format_rfc3339(t->until, until));
		if (h->pools[i][0])
			buf_printf(out, IN_POOL "%s", h->pools[i]);
	}
}

size_t ip_history_find(const struct ip_history *h, const struct alloc_ips *ips)
{
	size_t i = 0;

	while (i < h->n && !alloc_ips_equal(&h->entries[i], ips))
		i++;
	return i;
}

void ip_history_set(struct ip_history *h, const struct alloc_ips *ips, struct ip_tenure tenure)
{
	if (ips->n == 0)
		return;
	if (ip_history_find(h, ips) == h->n) {
		if (h->n == IP_HISTORY_MAX)
			ip_history_remove(h, IP_HISTORY_MAX / 2);
		h->entries[h->n++] = *ips;
	}
	size_t i = ip_history_find(h, ips);

	h->tenures[i] = tenure;
	h->pools[i][0] = '\0';
}

void ip_history_set_pool(struct ip_history *h, const struct alloc_ips *ips, const char *name,
			 size_t len)
{
	size_t i = ip_history_find(h, ips);

	if (i < h->n && len < sizeof(h->pools[i]))
		snprintf(h->pools[i], sizeof(h->pools[i]), "%.*s", (int)len, name);
}

struct ip_tenure ip_history_tenure(const struct ip_history *h, const struct ip *ip)
{
	struct ip_tenure latest = {0};

	for (size_t i = 0; h && i < h->n; i++)
		if (alloc_ips_contain(&h->entries[i], ip) && h->tenures[i].until > latest.until)
			latest = h->tenures[i];
	return latest;
}

void ip_history_remove(struct ip_history *h, size_t i)
{
	if (i == h->n)
		return;
	h->n--;
	memmove(&h->entries[i], &h->entries[i + 1], (h->n - i) * sizeof(*h->entries));
	memmove(&h->tenures[i], &h->tenures[i + 1], (h->n - i) * sizeof(*h->tenures));
	memmove(&h->pools[i], &h->pools[i + 1], (h->n - i) * sizeof(*h->pools));
}

void ip_history_promote(struct ip_history *h, size_t from, size_t to)
{
	if (from == h->n || from <= to)
		return;
	struct alloc_ips ips = h->entries[from];
	struct ip_tenure tenure = h->tenures[from];
	char pool[IP_HISTORY_POOL_MAX];

	memcpy(pool, h->pools[from], sizeof(pool));
	memmove(&h->entries[to + 1], &h->entries[to], (from - to) * sizeof(*h->entries));
	memmove(&h->tenures[to + 1], &h->tenures[to], (from - to) * sizeof(*h->tenures));
	memmove(&h->pools[to + 1], &h->pools[to], (from - to) * sizeof(*h->pools));
	memcpy(h->pools[to], pool, sizeof(pool));
	h->entries[to] = ips;
	h->tenures[to] = tenure;
}
