/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The allocation history of a Service that lost its IPs to a change of the pools or of its own
 * request: every set of IPs that the Service has had, in order of preference. Because the Service
 * uses the first set that is allowed, undoing a change restores the allocation.
 *
 * An entry without a tenure is unverified: it comes from an annotation, which survives a backup but
 * which a tenant can forge. Such an entry reserves nothing and takes precedence over no Service.
 *
 * In the text form, each verified set but the current one is followed by its tenure:
 * "IPs in order of preference: 192.0.2.1, 2001:db8::1 (from 2026-01-01T00:00:00Z to
 * 2026-02-01T00:00:00Z); 192.0.2.9". After a tenure, " in pool NAME" can follow. No I/O.
 */
#ifndef OPERATOR_IP_HISTORY_H
#define OPERATOR_IP_HISTORY_H

#include "operator/ipam/allocator.h"

#define IP_HISTORY_MAX      8
#define IP_HISTORY_POOL_MAX 254 /* bytes of a pool name, including the NUL */

/* When a Service had an IP: wall clock, in whole seconds. All zero if unknown. */
struct ip_tenure {
	usec_t since, until;
};

static inline bool ip_tenure_is_known(struct ip_tenure t)
{
	return t.until != 0;
}

struct ip_history {
	struct alloc_ips entries[IP_HISTORY_MAX];
	struct ip_tenure tenures[IP_HISTORY_MAX]; /* parallel to entries */
	/* The pool with autoAssign: false whose edit took each entry away, or "". */
	char pools[IP_HISTORY_MAX][IP_HISTORY_POOL_MAX];
	size_t n;
};

/*
 * Parses untrusted text, which a later version may have written. Skips entries that do not start
 * with IPs, and ignores further text in an entry. Returns false if the history is empty.
 */
bool ip_history_parse(const char *text, struct ip_history *out);
/* Appends the text form to out. */
void ip_history_format(const struct ip_history *h, struct buf *out);
/* Returns the index of the entry with exactly these IPs, or h->n. */
size_t ip_history_find(const struct ip_history *h, const struct alloc_ips *ips);
/*
 * Sets when the Service had `ips`, adding an entry if the set is new and not empty. Clears the
 * entry's pool. A full history drops its middle entry.
 */
void ip_history_set(struct ip_history *h, const struct alloc_ips *ips, struct ip_tenure tenure);
/* Sets the pool of the entry with these IPs, if there is one, to the `len` bytes at `name`. */
void ip_history_set_pool(struct ip_history *h, const struct alloc_ips *ips, const char *name,
			 size_t len);
/*
 * Returns the most recent period in which the Service had ip, or all zeros if unknown. h may be
 * NULL.
 */
struct ip_tenure ip_history_tenure(const struct ip_history *h, const struct ip *ip);
/* Removes entry i; does nothing if i is h->n. */
void ip_history_remove(struct ip_history *h, size_t i);
/* Moves entry `from` forward to index `to`; does nothing if `from` is h->n or not after `to`. */
void ip_history_promote(struct ip_history *h, size_t from, size_t to);

#endif
