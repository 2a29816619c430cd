/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates a BGP peer's session parameters. The admission webhook, config_build() and the BGP
 * engine share this check so that they accept the same peers.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "metallb/config.h"

#define SEC_NS      INT64_C(1000000000)
#define HOLD_MAX_NS (INT64_C(65535) * SEC_NS) /* RFC 4271 4.2: two octets of seconds */

static bool is_set(const char *s)
{
	return s && *s;
}

/* Sets an error that MetalLB also reports. Returns false. */
static bool reject(struct config_peer_error *fault, const char *field, const char *message)
{
	*fault = (struct config_peer_error){.field = field, .metallb = true};
	snprintf(fault->message, sizeof(fault->message), "%s", message);
	return false;
}

static bool __attribute__((format(printf, 3, 4)))
reject_strict(struct config_peer_error *fault, const char *field, const char *fmt, ...)
{
	va_list ap;

	*fault = (struct config_peer_error){.field = field};
	va_start(ap, fmt);
	vsnprintf(fault->message, sizeof(fault->message), fmt, ap);
	va_end(ap);
	return false;
}

static bool check_asns(const struct config_peer *p, struct config_peer_error *fault)
{
	bool dynamic = is_set(p->dynamic_asn);

	if (p->my_asn == 0 && !p->from[PEER_MY_ASN].key)
		return reject(fault, "spec.myASN", "must not be 0");
	if (p->from[PEER_PEER_ASN].key && dynamic)
		return reject_strict(fault, "spec.peerASNFrom",
				     "cannot be used with spec.dynamicASN");
	if (p->peer_asn == 0 && !p->from[PEER_PEER_ASN].key && !dynamic)
		return reject(fault, "spec.peerASN", "peerASN or dynamicASN is required");
	if (p->peer_asn != 0 && dynamic)
		return reject(fault, "spec.dynamicASN",
			      "peerASN and dynamicASN are mutually exclusive");
	if (dynamic && strcmp(p->dynamic_asn, "internal") != 0 &&
	    strcmp(p->dynamic_asn, "external") != 0)
		return reject(fault, "spec.dynamicASN", "must be internal or external");
	if (p->peer_asn != 0 && p->peer_asn == p->my_asn && p->ebgp_multihop)
		return reject(fault, "spec.ebgpMultiHop",
			      "cannot be used with iBGP (peerASN equals myASN)");
	return true;
}

static bool check_addresses(const struct config_peer *p, struct config_peer_error *fault)
{
	char peer[IP_STR_MAX], source[IP_STR_MAX];
	bool from_node = p->from[PEER_ADDRESS].key || p->gateway_family != IP_NONE;

	ip_format(&p->address, peer);
	if (!*peer && !from_node && !is_set(p->interface))
		return reject(fault, "spec.peerAddress", "peerAddress or interface is required");
	if (*peer && !from_node && is_set(p->interface))
		return reject(fault, "spec.interface",
			      "peerAddress and interface are mutually exclusive");
	if (p->address.family == IP_V6 && ip_is_link_local(&p->address) && !is_set(p->interface))
		return reject_strict(fault, "spec.peerAddress",
				     "%s is link-local; use spec.interface instead", peer);
	if (p->source_address.family != IP_NONE && *peer &&
	    p->source_address.family != p->address.family)
		return reject_strict(fault, "spec.sourceAddress",
				     "%s is not in the same address family as peerAddress %s",
				     ip_format(&p->source_address, source), peer);
	if (p->source_address.family != IP_NONE && p->gateway_family != IP_NONE &&
	    p->source_address.family != p->gateway_family)
		return reject_strict(fault, "spec.sourceAddress",
				     "%s is not in the address family of the default gateway",
				     ip_format(&p->source_address, source));
	if (p->router_id.family == IP_V6)
		return reject_strict(fault, "spec.routerID", "must be an IPv4 address, not %s",
				     ip_format(&p->router_id, source));
	return true;
}

static bool check_timers(const struct config_peer *p, struct config_peer_error *fault)
{
	int64_t hold_s = p->hold_ns / SEC_NS;

	if (p->connect_ns != DURATION_UNSET &&
	    (p->connect_ns < SEC_NS || p->connect_ns > HOLD_MAX_NS || p->connect_ns % SEC_NS != 0))
		return reject_strict(fault, "spec.connectTime",
				     "must be a whole number of seconds from 1s to 65535s");
	if (p->hold_ns == DURATION_UNSET)
		return true;
	if (hold_s != 0 && hold_s < 3)
		return reject(fault, "spec.holdTime", "must be 0s or at least 3s");
	if (p->keepalive_ns > p->hold_ns)
		return reject(fault, "spec.keepaliveTime", "exceeds the hold time");
	if (p->hold_ns > HOLD_MAX_NS)
		return reject_strict(fault, "spec.holdTime", "must be at most 65535s");
	if (p->hold_ns < 0 || p->keepalive_ns < 0)
		return reject_strict(fault, p->hold_ns < 0 ? "spec.holdTime" : "spec.keepaliveTime",
				     "must not be negative");
	return true;
}

static bool check_password(const struct config_peer *p, struct config_peer_error *fault)
{
	if (!p->password || strlen(p->password) <= CONFIG_PASSWORD_MAX)
		return true;
	if (p->password_from_secret)
		return reject_strict(
			fault, "spec.passwordSecret",
			"the password in Secret %s exceeds the TCP MD5 limit of %d bytes",
			p->secret_name, CONFIG_PASSWORD_MAX);
	return reject_strict(fault, "spec.password", "exceeds the TCP MD5 limit of %d bytes",
			     CONFIG_PASSWORD_MAX);
}

bool config_peer_check(const struct config_peer *p, struct config_peer_error *fault)
{
	return check_asns(p, fault) && check_addresses(p, fault) && check_timers(p, fault) &&
	       check_password(p, fault);
}
