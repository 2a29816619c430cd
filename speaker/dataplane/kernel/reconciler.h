/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps one nftables table equal to a ruleset: applies changes atomically, renews the lease,
 * restores a deleted table and reads the counters. A table of an earlier speaker stays untouched
 * until the first reconciler_apply().
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_RECONCILER_H
#define SPEAKER_DATAPLANE_KERNEL_RECONCILER_H

#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/rules/ruleset.h"

/* Callers only read the fields. */
struct reconciler {
	const struct table_spec *spec;
	struct nfnetlink *netlink;
	struct ruleset *installed;
	bool synced; /* the kernel is known to hold exactly `installed` */
	usec_t renew_at;
	uint64_t counters[TABLE_COUNTERS_MAX]; /* packets since the table was created */
	uint64_t totals[TABLE_COUNTERS_MAX];   /* packets since reconciler_init() */
};

/* Borrows `spec` and `netlink`. */
void reconciler_init(struct reconciler *r, const struct table_spec *spec,
		     struct nfnetlink *netlink);
/* Frees the memory. The kernel keeps the table. */
void reconciler_fini(struct reconciler *r);

/*
 * Takes ownership of `rules` and installs them; NULL deletes the table. Returns 1 if the table was
 * created, replaced or deleted, otherwise 0, or -errno if the kernel rejected the transaction.
 * After an error, the previous rules stay installed.
 */
int reconciler_apply(struct reconciler *r, struct ruleset *rules, usec_t now);
/* Clears `synced`, which also stops the renewal of the lease. */
void reconciler_invalidate(struct reconciler *r);
/* Reads the counters. Clears `synced` if the table is missing. */
void reconciler_read(struct reconciler *r);
/*
 * Renews the table's lease (the timeout after which its rules stop matching) when due. Clears
 * `synced` if the renewal fails.
 */
void reconciler_renew(struct reconciler *r, usec_t now);

#endif
