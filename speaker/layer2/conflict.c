/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/layer2/conflict.h"

#include "metallb/table.h"

void conflict_claimed(struct conflict *c, struct responder *r, const struct ip *vip, usec_t now)
{
	c->rechecks_left = CONFLICT_RECHECKS;
	responder_recheck(r, vip, now + CONFLICT_FIRST_RECHECK);
}

void conflict_taken_over(struct responder *r, const struct ip *vip, usec_t now)
{
	/* A node can take over thousands of VIPs at once, so stagger their probes. */
	usec_t jitter = (usec_t)(table_hash(vip->b, sizeof(vip->b)) % CONFLICT_INTERVAL);

	responder_recheck(r, vip, now + CONFLICT_INTERVAL / 2 + jitter);
}

void conflict_probed(struct conflict *c, struct responder *r, const struct responder_probe *result,
		     bool foreign, usec_t now)
{
	if (foreign)
		*c = (struct conflict){true, CONFLICT_RECHECKS, {result->ifindex, result->mac}};
	else if (c->rechecks_left > 0)
		c->rechecks_left--;
	if (c->rechecks_left > 0)
		responder_recheck(r, &result->ip, now + CONFLICT_INTERVAL);
	else
		c->active = false;
}
