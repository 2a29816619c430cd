/*
 * A fixed-size table of (VIP, MAC address) pairs with LRU eviction, so that a flood of spoofed
 * claims cannot exhaust memory.
 */
#include "speaker/layer2/conflict.h"

#include "metallb/xalloc.h"

struct pair {
	struct ip ip;
	struct mac mac;
	usec_t first, last; /* times of the first and last claim in the current series */
	usec_t reported_at; /* when the conflict was last reported, or 0 */
};

struct conflicts {
	struct pair pairs[CONFLICTS_MAX];
	size_t n;
};

struct conflicts *conflicts_new(void)
{
	return xcalloc(1, sizeof(struct conflicts));
}

struct conflicts *conflicts_free(struct conflicts *c)
{
	free(c);
	return NULL;
}

/* Finds or creates the entry for a claim. */
static struct pair *pair_get(struct conflicts *c, const struct responder_claim *claim)
{
	struct pair *oldest = &c->pairs[0];

	for (size_t i = 0; i < c->n; i++) {
		struct pair *p = &c->pairs[i];

		if (mac_eq(&p->mac, &claim->mac) && ip_eq(&p->ip, &claim->ip))
			return p;
		if (p->last < oldest->last)
			oldest = p;
	}
	if (c->n < CONFLICTS_MAX)
		oldest = &c->pairs[c->n++];
	*oldest = (struct pair){claim->ip, claim->mac, claim->when, claim->when, 0};
	return oldest;
}

bool conflicts_add(struct conflicts *c, const struct responder_claim *claim)
{
	struct pair *p = pair_get(c, claim);

	if (claim->when - p->last > CONFLICT_EXPIRY)
		p->first = claim->when;
	p->last = claim->when;
	if (p->last - p->first < CONFLICT_CONFIRM)
		return false;
	if (p->reported_at && p->last - p->reported_at < CONFLICT_REPORT_INTERVAL)
		return false;
	p->reported_at = p->last;
	return true;
}

void conflicts_clear(struct conflicts *c, const struct ip *ip)
{
	for (size_t i = 0; i < c->n;) {
		if (ip_eq(&c->pairs[i].ip, ip))
			c->pairs[i] = c->pairs[--c->n];
		else
			i++;
	}
}
