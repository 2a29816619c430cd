/*
 * Records the IPs of deleted Services for 24 hours, so that a Service re-created with the same name
 * gets them back if they are still free. The IPs are not reserved. At the size limit, the oldest
 * entry is evicted.
 *
 * Keys are "namespace/name", and `wall` is wall-clock time. No I/O; services/released_store.h
 * persists the entries in a ConfigMap.
 */
#ifndef OPERATOR_MEMORY_H
#define OPERATOR_MEMORY_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "operator/ipam/allocator.h"

#define MEMORY_ENTRIES_MAX 10000u
#define MEMORY_TEXT_MAX    ((size_t)900 << 10) /* a ConfigMap holds 1 MiB */
#define MEMORY_AGE_MAX     (24 * 3600 * USEC_PER_SEC)

struct memory;

struct memory *memory_new(void);
struct memory *memory_free(struct memory *m);
/* Records the IPs of a deleted Service, replacing any entry for the key. ips must not be empty. */
void memory_add(struct memory *m, const char *key, const struct alloc_ips *ips, usec_t wall);
/* Looks up a Service's previous IPs. Returns false if the entry is absent or has expired. */
bool memory_find(const struct memory *m, const char *key, usec_t wall, struct alloc_ips *out);
void memory_del(struct memory *m, const char *key);
size_t memory_count(const struct memory *m);
/* Drops expired entries and appends the rest, oldest first, as lines of "SECONDS KEY IP[ IP]". */
void memory_format(struct memory *m, usec_t wall, struct buf *out);
/* Merges text from memory_format(); the newer entry wins. Returns the number of invalid lines. */
size_t memory_parse(struct memory *m, const char *text, usec_t wall);

#endif
