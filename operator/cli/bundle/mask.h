/*
 * Anonymizes addresses in text, always mapping an address to the same replacement: IPv4 to
 * 240.0.0.0/4 (including the dashed form in hostnames), IPv6 to 100::/64, and MAC addresses to
 * 02:00:00:xx:xx:xx. Loopback and unspecified addresses are unchanged. No I/O.
 */
#ifndef CLI_BUNDLE_MASK_H
#define CLI_BUNDLE_MASK_H

#include "metallb/buf.h"
#include "metallb/table.h"

struct mask {
	struct table known; /* address -> sequence number */
	size_t n;
};

void mask_init(struct mask *m);
void mask_fini(struct mask *m);
/* Appends `len` bytes of text to `out`, with the addresses replaced. */
void mask_text(struct mask *m, const char *text, size_t len, struct buf *out);

#endif
