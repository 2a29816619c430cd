/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internal to admission: the individual checks and the helpers that collect their results.
 */
#ifndef OPERATOR_ADMIT_IMPL_H
#define OPERATOR_ADMIT_IMPL_H

#include "operator/webhook/admission/admit.h"

static inline void config_freep(struct config **c)
{
	*c = config_free(*c);
}

/* Denies the request and appends a reason, separated by "; ". Returns false. */
bool admit_deny(struct admit_result *res, int code, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* Adds an admission warning. Warnings beyond ADMIT_WARNINGS_MAX are dropped. */
void admit_warn(struct admit_result *res, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));

/* Validates the configuration that would result from storing `object`. */
void admit_check_config(const struct admit_snapshot *s, const struct api_object *object,
			struct admit_result *res);
/*
 * Warns about Services that a pool change would leave without their IPs. `object` is NULL for a
 * deletion.
 */
void admit_warn_pool_use(const struct admit_snapshot *s, const struct ipaddresspool *object,
			 const struct ipaddresspool *old, struct admit_result *res);
/*
 * Warns about pools that contain a node IP or a default gateway, and about layer 2 pools outside
 * the nodes' subnets. `cfg` is the configuration that would result from storing `object`.
 */
void admit_warn_network(const struct admit_snapshot *s, const struct api_object *object,
			const struct config *cfg, struct admit_result *res);
/*
 * Denies an update to a Helm revision (revision.h) that moves addresses from a stored pool to
 * another pool, and returns false. The new pool would be denied as an overlap, so shrinking the
 * stored pool or pointing its advertisement at the new one would only take VIPs away.
 */
bool admit_check_revision(const struct admit_snapshot *s, const struct api_object *object,
			  const struct api_object *old, struct admit_result *res);
/* Denies the deletion of a BFDProfile that a BGPPeer references. */
void admit_check_bfd_use(const struct admit_snapshot *s, const struct bfdprofile *old,
			 struct admit_result *res);
/*
 * Denies the removal of a community alias that a BGPAdvertisement uses. `object` is NULL for a
 * deletion.
 */
void admit_check_alias_use(const struct admit_snapshot *s, const struct community *object,
			   const struct community *old, struct admit_result *res);

#endif
