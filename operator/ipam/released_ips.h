/*
 * Records the IPs of deleted Services for 24 hours, so that a Service re-created with the same name
 * gets them back if they are still free. The IPs are not reserved. At the size limit, the oldest
 * entry is evicted.
 *
 * Keys are "namespace/name", and `wall` is wall-clock time. No I/O; services/released_store.h
 * persists the entries in a ConfigMap.
 */
#ifndef OPERATOR_IPAM_RELEASED_IPS_H
#define OPERATOR_IPAM_RELEASED_IPS_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "operator/ipam/allocator.h"

#define RELEASED_IPS_ENTRIES_MAX 10000u
#define RELEASED_IPS_TEXT_MAX    ((size_t)900 << 10) /* a ConfigMap holds 1 MiB */
#define RELEASED_IPS_AGE_MAX     (24 * 3600 * USEC_PER_SEC)

struct released_ips;

struct released_ips *released_ips_new(void);
struct released_ips *released_ips_free(struct released_ips *m);
/* Records the IPs of a deleted Service, replacing any entry for the key. ips must not be empty. */
void released_ips_add(struct released_ips *m, const char *key, const struct alloc_ips *ips,
		      usec_t wall);
/* Looks up a Service's previous IPs. Returns false if the entry is absent or has expired. */
bool released_ips_find(const struct released_ips *m, const char *key, usec_t wall,
		       struct alloc_ips *out);
/* Removes the entry of the Service `key`, if any. */
void released_ips_del(struct released_ips *m, const char *key);
/* Returns the number of entries, including expired entries that have not been dropped yet. */
size_t released_ips_count(const struct released_ips *m);
/* Drops expired entries and appends the rest, oldest first, as lines of "SECONDS KEY IP[ IP]". */
void released_ips_format(struct released_ips *m, usec_t wall, struct buf *out);
/*
 * Adds the entries in `text`, as written by released_ips_format(). If a Service already has an
 * entry, the newer entry is kept. Returns the number of invalid lines.
 */
size_t released_ips_parse(struct released_ips *m, const char *text, usec_t wall);

#endif
