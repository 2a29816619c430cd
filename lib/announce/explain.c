/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats announcement decisions as human-readable text.
 */
#include "metallb/announce.h"

#include <assert.h>
#include <string.h>

#include "metallb/xalloc.h"

static const char *reason_message(enum announce_reason reason)
{
	static const char *const text[ANNOUNCE_REASON_COUNT] = {
		[ANNOUNCE_YES] = "announced",
		[ANNOUNCE_NO_CONFIG] = "no configuration has been loaded yet",
		[ANNOUNCE_OTHER_CLASS] =
			"spec.loadBalancerClass selects another load balancer implementation",
		[ANNOUNCE_NOT_LOADBALANCER] = "the Service type is not LoadBalancer",
		[ANNOUNCE_NO_IP] = "the Service has no IP in status.loadBalancer.ingress",
		[ANNOUNCE_INVALID_IP] = "an entry of status.loadBalancer.ingress has no valid ip",
		[ANNOUNCE_IP_NOT_ALLOWED] = "no IPAddressPool contains the load balancer IP",
		[ANNOUNCE_WITHDRAWN] = "the speakers are being removed",
		[ANNOUNCE_NOT_OWNER] =
			"no advertisement for the pool exists, or none selects this node",
		[ANNOUNCE_NO_ADVERTISEMENT] = "no advertisement selects this Service on this node",
		[ANNOUNCE_CONFLICTING] =
			"BGPAdvertisements set different localPref values for the same prefix",
		[ANNOUNCE_NETWORK_UNAVAILABLE] = "the node's network is unavailable",
		[ANNOUNCE_NODE_EXCLUDED] = ("the node has the label " ANNOUNCE_EXCLUDE_LABEL),
		[ANNOUNCE_NO_LOCAL_ENDPOINTS] =
			"externalTrafficPolicy is Local and this node has no ready endpoints",
		[ANNOUNCE_NO_ENDPOINTS] = "the Service has no ready endpoints",
		[ANNOUNCE_DEFAULT_GATEWAY] = "the VIP is the node's default gateway",
		[ANNOUNCE_OTHER_NODE_IP] = "the VIP is the IP of another node",
		[ANNOUNCE_PROBING_ADDRESS] =
			"the VIP is being probed for address conflicts before first use",
		[ANNOUNCE_ADDRESS_IN_USE] = "the VIP is in use by another host",
		[ANNOUNCE_NODE_UNHEALTHY] =
			"this node is unhealthy and a healthy node is available",
	};

	assert(reason < ANNOUNCE_REASON_COUNT && text[reason]);
	return text[reason];
}

static void format_l2_reason(const struct announce_l2_ip *ip, struct buf *out)
{
	switch (ip->detail) {
	case ANNOUNCE_DETAIL_NONE:
		buf_add_str(out, reason_message(ip->reason));
		return;
	case ANNOUNCE_DETAIL_NO_INTERFACE:
		buf_add_str(out,
			    "elected, but none of the advertised interfaces exists on this node");
		return;
	case ANNOUNCE_DETAIL_NO_ENDPOINTS:
		buf_add_str(out, reason_message(ANNOUNCE_NO_ENDPOINTS));
		return;
	case ANNOUNCE_DETAIL_NO_CANDIDATES:
		buf_add_str(out, ip->ineligible_reason == ANNOUNCE_YES
					 ? "no node with a live speaker is eligible"
					 : reason_message(ip->ineligible_reason));
		return;
	case ANNOUNCE_DETAIL_LOST:
		if (ip->proxied) {
			buf_printf(out,
				   "node %s owns the VIP; this node replies with that node's MAC "
				   "address while its speaker restarts",
				   ip->winner);
			return;
		}
		if (ip->reason != ANNOUNCE_NOT_OWNER)
			buf_add_str(out, reason_message(ip->reason));
		else if (ip->ineligible_reason != ANNOUNCE_YES)
			buf_add_str(out, reason_message(ip->ineligible_reason));
		else
			buf_printf(out, "node %s is elected", ip->winner);
		return;
	}
}

static bool is_announced(const struct announce_decision *d, enum announce_protocol protocol,
			 size_t i)
{
	if (protocol == ANNOUNCE_LAYER2)
		return announce_l2_responds(&d->l2.ips[i]);
	return d->bgp.reasons[i] == ANNOUNCE_YES;
}

static void format_reason(const struct announce_decision *d, enum announce_protocol protocol,
			  size_t i, struct buf *out)
{
	if (protocol == ANNOUNCE_LAYER2)
		format_l2_reason(&d->l2.ips[i], out);
	else
		buf_add_str(out, reason_message(d->bgp.reasons[i]));
}

/* Reports whether the Service's IPs need different explanations. */
static bool reasons_differ(const struct announce_decision *d, enum announce_protocol protocol)
{
	_cleanup_(buf_fini) struct buf first = {0}, other = {0};

	for (size_t i = 1; i < d->n_ips; i++) {
		buf_clear(&first);
		buf_clear(&other);
		format_reason(d, protocol, 0, &first);
		format_reason(d, protocol, i, &other);
		if (strcmp(buf_str(&first), buf_str(&other)) != 0)
			return true;
	}
	return false;
}

static void explain(const struct announce_decision *d, enum announce_protocol protocol,
		    bool missing_only, struct buf *out)
{
	const char *separator = "";

	if (d->gate != ANNOUNCE_YES) {
		buf_add_str(out, reason_message(d->gate));
		return;
	}
	bool per_ip = reasons_differ(d, protocol);

	for (size_t i = 0; i < (per_ip ? d->n_ips : 1); i++) {
		char ip[IP_STR_MAX];

		if (missing_only && is_announced(d, protocol, i))
			continue;
		buf_add_str(out, separator);
		if (per_ip)
			buf_printf(out, "%s: ", ip_format(&d->ips[i], ip));
		format_reason(d, protocol, i, out);
		separator = "; ";
	}
}

void announce_explain(const struct announce_decision *d, enum announce_protocol protocol,
		      struct buf *out)
{
	explain(d, protocol, false, out);
}

void announce_explain_missing(const struct announce_decision *d, enum announce_protocol protocol,
			      struct buf *out)
{
	explain(d, protocol, true, out);
}
