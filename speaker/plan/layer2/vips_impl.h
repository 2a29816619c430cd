/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of VIPs, shared by vips.c and vip_conflicts.c.
 */
#ifndef SPEAKER_PLAN_LAYER2_VIPS_IMPL_H
#define SPEAKER_PLAN_LAYER2_VIPS_IMPL_H

#include "speaker/layer2/conflict.h"
#include "speaker/plan/layer2/vips.h"

struct vip_entry {
	struct vip vip;
	/* Service keys (owned), in the order in which the Services got the VIP */
	const char **services;
	usec_t *assigned;
	size_t n_services;
	char *moved_from, *move_cause;
	char down_link[LINK_NAME_MAX];
	bool reelect, reannounce;
	bool always_yields; /* conflictPolicy is Yield. */
	bool is_new;        /* See struct vip_input. */
	bool found_host;    /* The last probe before the announcement found `host`. */
	struct link_peer host;
	struct conflict conflict;
	unsigned n_conflicts;
	usec_t report_at; /* when to repeat the report of a conflict, or 0 */
};

struct vips {
	struct plan_context *ctx;
	struct table entries;    /* struct ip -> struct vip_entry */
	struct table checks;     /* struct ip -> see vips_check() */
	struct table down_links; /* name of a failed interface -> number of VIPs */
};

static inline struct vip_entry *entry_find(const struct vips *vips, const struct ip *ip)
{
	return table_find_n(&vips->entries, ip, sizeof(*ip));
}

static inline bool fault_set(struct vips *vips, const struct ip *ip, const struct vip_fault *fault)
{
	if (!vip_faults_set(&vips->ctx->vip_faults, ip, fault))
		return false;
	vips->ctx->changes |= PLAN_FAULTS;
	return true;
}

static inline bool fault_clear(struct vips *vips, const struct ip *ip, enum vip_fault_reason reason)
{
	if (!vip_faults_clear(&vips->ctx->vip_faults, ip, reason))
		return false;
	vips->ctx->changes |= PLAN_FAULTS;
	return true;
}

/*
 * Reports the other host as a fault of the VIP, and with an Event if the fault is new or old
 * enough.
 */
void vips_conflict_report(struct vips *vips, struct vip_entry *e, const struct link_peer *host,
			  usec_t now);
void vips_conflict_forget(struct vips *vips, struct vip_entry *e);
void vips_checks_fini(struct vips *vips);
/* Returns the IP and the interfaces on which this node would announce it. */
struct responder_entry vips_responder_entry(const struct service_vip *v);

#endif
