/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/provisional.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/plan/layer2/vips.h"
#include "speaker/plan/services.h"

#define LISTED_MAX 250

enum result : uint8_t { RESULT_NONE, RESULT_ANNOUNCED, RESULT_DECLINED };

/* By IP family. */
struct results {
	struct ip ip[2];
	enum result result[2];
};

static enum result result_of(const struct plan_context *ctx, const struct announce_decision *d,
			     size_t i)
{
	const struct vip *vip = vips_find(ctx->vips, &d->ips[i]);

	if (vip && vip->state == VIP_OWNER && !vip_faults_find_blocking(&ctx->vip_faults, &vip->ip))
		return RESULT_ANNOUNCED;
	if (vip && vip->state == VIP_CONFLICT)
		return vips_always_yields(ctx->vips, &vip->ip) ? RESULT_NONE : RESULT_DECLINED;
	/* A route is no evidence while a conflict probe may still come. */
	if (i < d->l2.n_ips && d->l2.ips[i].n_advs > 0)
		return RESULT_NONE;
	return services_is_effective(ctx, d, ANNOUNCE_BGP, i) ? RESULT_ANNOUNCED : RESULT_NONE;
}

void provisional_update(struct plan_context *ctx, const char *key, const struct service *svc,
			const struct announce_decision *d)
{
	const struct results none = {}, *old = table_find(&ctx->provisional, key) ?: &none;
	struct results new = {};

	for (size_t i = 0; svc && d->gate == ANNOUNCE_YES && i < d->n_ips; i++) {
		size_t family = ip_family_index(d->ips[i].family);

		if (service_is_provisional(svc, &d->ips[i]) &&
		    (new.result[family] = result_of(ctx, d, i)))
			new.ip[family] = d->ips[i];
	}
	if (memcmp(old, &new, sizeof(new)) == 0)
		return;
	ctx->changes |= PLAN_FAULTS;
	if (memcmp(&none, &new, sizeof(new)) == 0)
		table_del(&ctx->provisional, key);
	else
		*(struct results *)table_ensure(&ctx->provisional, key, sizeof(new)) = new;
}

void provisional_report(const struct plan_context *ctx, json_object *health)
{
	static const char *const members[] = {
		[RESULT_ANNOUNCED] = "announcedVIPs", [RESULT_DECLINED] = "declinedVIPs"};
	size_t n[ARRAY_SIZE(members)] = {};
	char ip[IP_STR_MAX];

	json_set(health, "{'announcedVIPs':null, 'declinedVIPs':null}");
	table_for_each (&ctx->provisional, e) {
		const struct results *r = e->value;

		for (size_t i = 0; i < ARRAY_SIZE(r->ip); i++)
			if (r->result[i] && n[r->result[i]]++ < LISTED_MAX)
				json_append(json_child(health, members[r->result[i]], "[]"), "%s",
					    ip_format(&r->ip[i], ip));
	}
}
