/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/cache/continuity.h"

#include <stdint.h>
#include <string.h>

void kube_continuity_break(struct kube_continuity *c, enum kube_gap gap)
{
	if (gap > c->gap)
		c->gap = gap;
}

static usec_t jitter(const struct random_source *random, size_t replicas, usec_t per_replica)
{
	uint32_t max_ms = (uint32_t)(replicas * (size_t)(per_replica / USEC_PER_MSEC));

	return max_ms > 0 ? (usec_t)random_below(random, max_ms) * USEC_PER_MSEC : 0;
}

void kube_continuity_resume(struct kube_continuity *c, usec_t now, size_t replicas,
			    const struct random_source *random)
{
	usec_t due = now;

	if (c->gap == KUBE_GAP_NONE)
		return;
	if (c->gap == KUBE_GAP_OUTAGE)
		due += jitter(random, replicas, KUBE_OUTAGE_JITTER);
	else
		due += KUBE_INTERRUPTION_DELAY + jitter(random, replicas, KUBE_INTERRUPTION_JITTER);
	/*
	 * Only an outage advances a scheduled relist. Otherwise, a proxy that cuts the watch every
	 * minute would keep drawing delays until one is short.
	 */
	if (c->relist_at == USEC_NEVER || (c->gap == KUBE_GAP_OUTAGE && due < c->relist_at))
		c->relist_at = due;
	c->check_at = now + KUBE_VERSION_CHECK_DELAY;
	c->gap = KUBE_GAP_NONE;
}

bool kube_continuity_reset(struct kube_continuity *c)
{
	bool had_gap = c->gap != KUBE_GAP_NONE || c->relist_at != USEC_NEVER;

	*c = KUBE_CONTINUITY_INIT;
	return had_gap;
}

static bool is_decimal(const char *text)
{
	return text[0] && text[0] != '0' && !text[strspn(text, "0123456789")];
}

bool kube_version_is_rewound(const char *current, const char *reached)
{
	size_t a = strlen(current), b = strlen(reached);

	return is_decimal(current) && is_decimal(reached) &&
	       (a != b ? a < b : strcmp(current, reached) < 0);
}
