/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/reconciler.h"

#include "metallb/log.h"
#include "metallb/xalloc.h"

#define RENEWALS_PER_LEASE 5

void reconciler_read(struct reconciler *r)
{
	const struct table_spec *spec = r->spec;
	uint64_t packets[TABLE_COUNTERS_MAX];
	struct nfnetlink_totals totals = {spec->counters, spec->n_counters, packets};

	/*
	 * Another program's transaction can interrupt the counter dump. The next dump catches up.
	 */
	if (!r->installed || !r->synced || nfnetlink_counters(r->netlink, spec->name, &totals) < 0)
		return;
	if (totals.found < spec->n_counters * ruleset_family_count(r->installed)) {
		log_warn("nftables table was deleted by another program", "table", spec->name,
			 NULL);
		r->synced = false;
		return;
	}
	for (size_t i = 0; i < spec->n_counters; i++) {
		uint64_t before = packets[i] < r->counters[i] ? 0 : r->counters[i];

		r->totals[i] += packets[i] - before;
		r->counters[i] = packets[i];
	}
}

static void delete_leftovers(const struct reconciler *r, struct buf *batch)
{
	static const uint8_t families[] = {NFPROTO_IPV4, NFPROTO_IPV6, NFPROTO_NETDEV};

	for (size_t i = 0; i < ARRAY_SIZE(families); i++)
		if (nfnetlink_exists(r->netlink, families[i], r->spec->name, NULL))
			nft_clear_table(&(struct nft){batch, r->spec->name, families[i]});
}

/*
 * Sends one transaction, which replaces the table unless `incremental` is set. A rejected
 * transaction changes nothing, neither in the kernel nor in `r`.
 */
static int transact(struct reconciler *r, const struct ruleset *rules, bool incremental, usec_t now)
{
	_cleanup_(buf_fini) struct buf batch = {0};

	nft_batch_begin(&batch);
	size_t empty = batch.len;

	if (!incremental)
		delete_leftovers(r, &batch);
	bool replaces =
		ruleset_diff(incremental ? r->installed : NULL, rules, &batch) || !incremental;
	bool renews = replaces || now >= r->renew_at;

	if (replaces)
		reconciler_read(r);
	if (renews)
		ruleset_renew(rules, &batch);
	if (batch.len > empty) {
		nft_batch_end(&batch);
		int result = nfnetlink_send(r->netlink, &batch);

		if (result < 0)
			return result;
	}
	if (replaces)
		memset(r->counters, 0, sizeof(r->counters));
	if (renews)
		r->renew_at = now + r->spec->lease / RENEWALS_PER_LEASE;
	r->synced = true;
	return replaces;
}

int reconciler_apply(struct reconciler *r, struct ruleset *rules, usec_t now)
{
	bool incremental = r->synced;
	int result = transact(r, rules, incremental, now);

	/* An incremental update fails if another program edited the table, so replace it. */
	if (result < 0 && incremental && r->installed)
		result = transact(r, rules, false, now);
	if (result < 0) {
		ruleset_free(rules);
		return result;
	}
	ruleset_free(r->installed);
	r->installed = rules;
	return result;
}

void reconciler_invalidate(struct reconciler *r)
{
	r->synced = false;
}

void reconciler_renew(struct reconciler *r, usec_t now)
{
	int result = r->synced && now >= r->renew_at ? transact(r, r->installed, true, now) : 0;

	if (result >= 0)
		return;
	r->synced = false;
	log_warn("failed to renew nftables table", "table", r->spec->name, "error",
		 strerror(-result), NULL);
}

void reconciler_init(struct reconciler *r, const struct table_spec *spec, struct nfnetlink *netlink)
{
	*r = (struct reconciler){spec, netlink};
}

void reconciler_fini(struct reconciler *r)
{
	r->installed = ruleset_free(r->installed);
}
