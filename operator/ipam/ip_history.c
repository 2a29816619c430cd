#include "operator/ipam/ip_history.h"

#include <string.h>

bool ip_history_parse(const char *text, struct ip_history *out)
{
	struct ip_history h = {0};
	struct alloc_ips ips = {0};

	out->n = 0;
	do {
		text += strspn(text, " ");
		size_t len = strcspn(text, ",;");

		if (ips.n == ALLOC_IPS_MAX || !ip_parse_n(text, len, &ips.ip[ips.n++]) ||
		    (ips.n == 2 && ips.ip[0].family == ips.ip[1].family))
			return false;
		text += len;
		if (*text != ',') {
			ip_history_add(&h, &ips);
			ips.n = 0;
		}
	} while (*text++);
	*out = h;
	return true;
}

void ip_history_format(const struct ip_history *h, struct buf *out)
{
	for (size_t i = 0; i < h->n; i++) {
		buf_add_str(out, i ? "; " : "");
		alloc_ips_format(&h->entries[i], out);
	}
}

size_t ip_history_find(const struct ip_history *h, const struct alloc_ips *ips)
{
	size_t i = 0;

	while (i < h->n && !alloc_ips_equal(&h->entries[i], ips))
		i++;
	return i;
}

void ip_history_add(struct ip_history *h, const struct alloc_ips *ips)
{
	if (ips->n == 0 || ip_history_find(h, ips) < h->n)
		return;
	if (h->n == IP_HISTORY_MAX)
		ip_history_remove(h, IP_HISTORY_MAX / 2);
	h->entries[h->n++] = *ips;
}

void ip_history_remove(struct ip_history *h, size_t i)
{
	if (i == h->n)
		return;
	h->n--;
	memmove(&h->entries[i], &h->entries[i + 1], (h->n - i) * sizeof(*h->entries));
}

void ip_history_promote(struct ip_history *h, size_t from, size_t to)
{
	if (from == h->n || from <= to)
		return;
	struct alloc_ips ips = h->entries[from];

	memmove(&h->entries[to + 1], &h->entries[to], (from - to) * sizeof(*h->entries));
	h->entries[to] = ips;
}
