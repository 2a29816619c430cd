/*
 * The allocation history of a Service that lost its IPs to a configuration change: every set of IPs
 * that the Service has had, in order of preference. Because the Service uses the first set that the
 * configuration allows, undoing a change restores the allocation.
 *
 * The text form is "192.0.2.1, 2001:db8::1; 192.0.2.9, 2001:db8::9". No I/O, no allocation.
 */
#ifndef OPERATOR_IP_HISTORY_H
#define OPERATOR_IP_HISTORY_H

#include "operator/ipam/allocator.h"

#define IP_HISTORY_MAX 8

struct ip_history {
	struct alloc_ips entries[IP_HISTORY_MAX];
	size_t n;
};

/* Parses untrusted text. Returns false and an empty history if the text is malformed. */
bool ip_history_parse(const char *text, struct ip_history *out);
/* Appends the text form to out. */
void ip_history_format(const struct ip_history *h, struct buf *out);
/* Returns the index of the entry with exactly these IPs, or h->n. */
size_t ip_history_find(const struct ip_history *h, const struct alloc_ips *ips);
/* Appends ips unless empty or present. A full history drops its middle entry. */
void ip_history_add(struct ip_history *h, const struct alloc_ips *ips);
/* Removes entry i; does nothing if i is h->n. */
void ip_history_remove(struct ip_history *h, size_t i);
/* Moves entry `from` forward to index `to`; does nothing if `from` is h->n or not behind `to`. */
void ip_history_promote(struct ip_history *h, size_t from, size_t to);

#endif
