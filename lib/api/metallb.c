/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Schema tables of the metallb.io configuration kinds. A test checks that the tables match the CRDs
 * in crds/.
 */
#include <string.h>

#include "lib/api/metallb_kinds.h"
#include "lib/api/schema.h"

/* ---- label selectors ---- */

static const struct field expr_fields[] = {
	{"key", FT_STRING, FF_REQUIRED, offsetof(struct selector_expr, key)},
	{"operator", FT_STRING, FF_REQUIRED, offsetof(struct selector_expr, op_text)},
	{"values", FT_STRINGS, FF_ATOMIC, offsetof(struct selector_expr, values)},
};

static bool expr_finish(struct decoder *d, void *base)
{
	struct selector_expr *e = base;

	e->op = selector_op_parse(e->op_text);
	/* For any other object, selector_check() reports the operator. */
	if (e->op == SEL_INVALID && d->stored) {
		decode_fail(d, "unknown operator \"%.100s\"", e->op_text);
		decode_add_unsupported(d, NULL);
	}
	return true;
}

static const struct shape expr_shape =
	SHAPE(expr_fields, struct selector_expr, .finish = expr_finish);

static const struct field selector_fields[] = {
	{"matchLabels", FT_MAP, 0, offsetof(struct selector, match_labels)},
	{"matchExpressions", FT_LIST, FF_ATOMIC, offsetof(struct selector, exprs),
	 .shape = &expr_shape},
};

const struct shape schema_selector = SHAPE(selector_fields, struct selector);

/* The v1beta1 BGPPeer has its own selector types, in which `values` is required. */
static const struct field v1beta1_expr_fields[] = {
	{"key", FT_STRING, FF_REQUIRED, offsetof(struct selector_expr, key)},
	{"operator", FT_STRING, FF_REQUIRED, offsetof(struct selector_expr, op_text)},
	{"values", FT_STRINGS, FF_REQUIRED | FF_MIN_ONE, offsetof(struct selector_expr, values)},
};
static const struct shape v1beta1_expr_shape =
	SHAPE(v1beta1_expr_fields, struct selector_expr, .finish = expr_finish);
static const struct field v1beta1_selector_fields[] = {
	{"matchLabels", FT_MAP, 0, offsetof(struct selector, match_labels)},
	{"matchExpressions", FT_LIST, 0, offsetof(struct selector, exprs),
	 .shape = &v1beta1_expr_shape},
};
static const struct shape v1beta1_selector = SHAPE(v1beta1_selector_fields, struct selector);

#define SELECTORS(name_, type_, member_)                                                           \
	{                                                                                          \
		name_, FT_LIST, 0, offsetof(type_, member_), .shape = &schema_selector             \
	}

/* ---- IPAddressPool ---- */

#define POOL(member) offsetof(struct ipaddresspool, member)

static const struct field allocation_fields[] = {
	{"priority", FT_INT, 0, POOL(priority)},
	{"namespaces", FT_STRINGS, 0, POOL(namespaces)},
	SELECTORS("namespaceSelectors", struct ipaddresspool, namespace_selectors),
	SELECTORS("serviceSelectors", struct ipaddresspool, service_selectors),
};
static const struct shape allocation_shape = SHAPE(allocation_fields, struct ipaddresspool);

static const struct field pool_spec_fields[] = {
	{"addresses", FT_STRINGS, FF_REQUIRED, POOL(addresses)},
	{"avoidAddresses", FT_STRINGS, 0, POOL(avoid_addresses)},
	{"returnGateways", FT_STRINGS, 0, POOL(return_gateways)},
	{"autoAssign", FT_BOOL, FF_DEFAULT, POOL(auto_assign), .def = 1},
	{"avoidBuggyIPs", FT_BOOL, FF_DEFAULT, POOL(avoid_buggy_ips), .def = 0},
	{"serviceAllocation", FT_OBJECT, .shape = &allocation_shape,
	 .present = POOL(has_allocation)},
};
static const struct shape pool_spec = SHAPE(pool_spec_fields, struct ipaddresspool);

static const struct field pool_status_fields[] = {
	{"assignedIPv4", FT_INT, FF_REQUIRED | FF_INT64, POOL(assigned_v4)},
	{"assignedIPv6", FT_INT, FF_REQUIRED | FF_INT64, POOL(assigned_v6)},
	{"availableIPv4", FT_INT, FF_REQUIRED | FF_INT64, POOL(available_v4)},
	{"availableIPv6", FT_INT, FF_REQUIRED | FF_INT64, POOL(available_v6)},
};
static const struct shape pool_status = SHAPE(pool_status_fields, struct ipaddresspool);

static const struct field pool_fields[] = {
	{"spec", FT_OBJECT, FF_REQUIRED, .shape = &pool_spec},
	{"status", FT_OBJECT, .shape = &pool_status, .present = POOL(has_status)},
};
static const struct shape pool_shape = SHAPE(pool_fields, struct ipaddresspool);

/* ---- L2Advertisement ---- */

#define L2(member) offsetof(struct l2advertisement, member)

static const struct field preferred_fields[] = {
	{"weight", FT_INT, FF_REQUIRED | FF_INT32 | FF_MIN | FF_MAX,
	 offsetof(struct preferred_node, weight), .min = 1, .max = 100},
	{"preference", FT_OBJECT, FF_REQUIRED, offsetof(struct preferred_node, preference),
	 .shape = &schema_selector},
};
static const struct shape preferred_shape = SHAPE(preferred_fields, struct preferred_node);

static const char *const conflict_policies[] = {"Warn", "Yield", NULL};

static const struct field l2_spec_fields[] = {
	{"ipAddressPools", FT_STRINGS, 0, L2(pools)},
	SELECTORS("ipAddressPoolSelectors", struct l2advertisement, pool_selectors),
	SELECTORS("nodeSelectors", struct l2advertisement, node_selectors),
	SELECTORS("serviceSelectors", struct l2advertisement, service_selectors),
	{"interfaces", FT_STRINGS, 0, L2(interfaces)},
	{"preferredNodeSelectors", FT_LIST, 0, L2(preferred), .shape = &preferred_shape},
	{"conflictPolicy", FT_STRING, FF_FALLBACK, L2(conflict_policy), .enums = conflict_policies},
	{"spreadConnections", FT_BOOL, 0, L2(spread_connections)},
};
static const struct shape l2_spec = SHAPE(l2_spec_fields, struct l2advertisement);

/* The schema of a status that has no fields. */
static const struct shape empty_shape = {.n_fields = 0};

static const struct field l2_fields[] = {
	{"spec", FT_OBJECT, .shape = &l2_spec},
	{"status", FT_OBJECT, FF_SKIP, .shape = &empty_shape},
};
static const struct shape l2_shape = SHAPE(l2_fields, struct l2advertisement);

/* ---- BGPAdvertisement ---- */

#define ADV(member) offsetof(struct bgpadvertisement, member)

static const char *const link_bandwidths[] = {"ReadyPods", NULL};

static const struct field adv_spec_fields[] = {
	{"aggregationLength", FT_INT, FF_DEFAULT | FF_INT32 | FF_MIN, ADV(aggregation_length),
	 .min = 1, .def = 32},
	{"aggregationLengthV6", FT_INT, FF_DEFAULT | FF_INT32, ADV(aggregation_length_v6),
	 .def = 128},
	{"localPref", FT_INT, FF_INT32 | FF_UINT32, ADV(local_pref)},
	{"asPathPrepend", FT_INT, FF_INT32 | FF_MIN | FF_MAX | FF_FALLBACK, ADV(as_path_prepend),
	 .min = 0, .max = 10},
	{"linkBandwidth", FT_STRING, FF_FALLBACK, ADV(link_bandwidth), .enums = link_bandwidths},
	{"communities", FT_STRINGS, 0, ADV(communities)},
	{"ipAddressPools", FT_STRINGS, 0, ADV(pools)},
	SELECTORS("ipAddressPoolSelectors", struct bgpadvertisement, pool_selectors),
	SELECTORS("nodeSelectors", struct bgpadvertisement, node_selectors),
	SELECTORS("serviceSelectors", struct bgpadvertisement, service_selectors),
	{"peers", FT_STRINGS, 0, ADV(peers)},
};
static const struct shape adv_spec = SHAPE(adv_spec_fields, struct bgpadvertisement);
static const struct field adv_fields[] = {
	{"spec", FT_OBJECT, .shape = &adv_spec},
	{"status", FT_OBJECT, FF_SKIP, .shape = &empty_shape},
};
static const struct shape adv_shape = SHAPE(adv_fields, struct bgpadvertisement);

/* ---- BGPPeer ---- */

#define PEER(member) offsetof(struct bgppeer, member)

static const char *const dynamic_asns[] = {"internal", "external", NULL};

static const struct field peer_secret_fields[] = {
	{"name", FT_STRING, 0, PEER(password_secret_name)},
	{"namespace", FT_STRING, 0, PEER(password_secret_namespace)},
};
static const struct shape peer_secret = SHAPE(peer_secret_fields, struct bgppeer);

#define SOURCE(member) offsetof(struct peer_value_source, member)

static const char *const gateway_families[] = {"IPv4", "IPv6", NULL};

static const struct field value_source_fields[] = {
	{"nodeLabel", FT_STRING, 0, SOURCE(label)},
	{"nodeAnnotation", FT_STRING, 0, SOURCE(annotation)},
};
static const struct shape value_source = SHAPE(value_source_fields, struct peer_value_source);
static const struct field address_source_fields[] = {
	{"nodeLabel", FT_STRING, 0, SOURCE(label)},
	{"nodeAnnotation", FT_STRING, 0, SOURCE(annotation)},
	{"defaultGateway", FT_STRING, 0, SOURCE(default_gateway), .enums = gateway_families},
};
static const struct shape address_source = SHAPE(address_source_fields, struct peer_value_source);

#define FROM(name, value, source)                                                                  \
	{                                                                                          \
		name, FT_OBJECT, 0, PEER(from[value]), .shape = &(source),                         \
						       .present = PEER(from[value].present)        \
	}

static const struct field peer_spec_fields[] = {
	{"myASN", FT_INT, FF_INT64 | FF_MIN | FF_MAX, PEER(my_asn), .min = 0, .max = UINT32_MAX},
	{"peerASN", FT_INT, FF_INT64 | FF_MIN | FF_MAX, PEER(peer_asn), .min = 0,
	 .max = UINT32_MAX},
	{"localASN", FT_INT, FF_INT64 | FF_MIN | FF_MAX, PEER(local_asn), .min = 1,
	 .max = UINT32_MAX},
	{"dynamicASN", FT_STRING, 0, PEER(dynamic_asn), .enums = dynamic_asns},
	{"peerAddress", FT_STRING, 0, PEER(peer_address)},
	{"interface", FT_STRING, 0, PEER(interface)},
	{"sourceAddress", FT_STRING, 0, PEER(source_address)},
	{"peerPort", FT_INT, FF_DEFAULT | FF_MIN | FF_MAX, PEER(peer_port), .min = 1, .max = 16384,
	 .def = 179},
	{"holdTime", FT_DURATION, 0, PEER(hold_ns), .def = DURATION_UNSET},
	{"keepaliveTime", FT_DURATION, 0, PEER(keepalive_ns), .def = DURATION_UNSET},
	{"connectTime", FT_DURATION, 0, PEER(connect_ns), .def = DURATION_UNSET},
	{"routerID", FT_STRING, 0, PEER(router_id)},
	SELECTORS("nodeSelectors", struct bgppeer, node_selectors),
	{"password", FT_STRING, 0, PEER(password)},
	{"passwordSecret", FT_OBJECT, .shape = &peer_secret},
	{"bfdProfile", FT_STRING, 0, PEER(bfd_profile)},
	{"enableGracefulRestart", FT_BOOL, 0, PEER(graceful_restart),
	 .present = PEER(has_graceful_restart)},
	{"ebgpMultiHop", FT_BOOL, 0, PEER(ebgp_multihop)},
	{"ttlSecurityHops", FT_INT, FF_INT32 | FF_MIN | FF_MAX, PEER(ttl_security_hops), .min = 1,
	 .max = 254},
	{"vrf", FT_STRING, 0, PEER(vrf)},
	{"disableMP", FT_BOOL, FF_DEFAULT, PEER(disable_mp)},
	{"dualStackAddressFamily", FT_BOOL, FF_DEFAULT, PEER(dual_stack)},
	FROM("peerAddressFrom", PEER_ADDRESS, address_source),
	FROM("sourceAddressFrom", PEER_SOURCE, value_source),
	FROM("myASNFrom", PEER_MY_ASN, value_source),
	FROM("peerASNFrom", PEER_PEER_ASN, value_source),
};
static const struct shape peer_spec = SHAPE(peer_spec_fields, struct bgppeer);
static const struct field node_error_fields[] = {
	{"node", FT_STRING, 0, offsetof(struct peer_node_error, node)},
	{"reason", FT_STRING, 0, offsetof(struct peer_node_error, reason)},
	{"message", FT_STRING, 0, offsetof(struct peer_node_error, message)},
};
static const struct shape node_error = SHAPE(node_error_fields, struct peer_node_error);
static const struct field peer_status_fields[] = {
	{"establishedSessions", FT_INT, FF_INT32, PEER(established_sessions)},
	{"totalSessions", FT_INT, FF_INT32, PEER(total_sessions)},
	{"nodeErrors", FT_LIST, FF_ATOMIC, PEER(node_errors), .shape = &node_error},
};
static const struct shape peer_status = SHAPE(peer_status_fields, struct bgppeer);
static const struct field peer_fields[] = {
	{"spec", FT_OBJECT, .shape = &peer_spec},
	{"status", FT_OBJECT, .shape = &peer_status},
};
static const struct shape peer_shape = SHAPE(peer_fields, struct bgppeer);

/*
 * The API server stores a v1beta1 BGPPeer as v1beta2 without changing any field. An absent field
 * therefore gets the default of v1beta2, although the schema of v1beta1 has none.
 */
static const struct field v1beta1_peer_spec_fields[] = {
	{"myASN", FT_INT, FF_REQUIRED | FF_INT64 | FF_MIN | FF_MAX, PEER(my_asn), .min = 0,
	 .max = UINT32_MAX},
	{"peerASN", FT_INT, FF_REQUIRED | FF_INT64 | FF_MIN | FF_MAX, PEER(peer_asn), .min = 0,
	 .max = UINT32_MAX},
	{"peerAddress", FT_STRING, FF_REQUIRED, PEER(peer_address)},
	{"sourceAddress", FT_STRING, 0, PEER(source_address)},
	{"peerPort", FT_INT, FF_MIN | FF_MAX, PEER(peer_port), .min = 0, .max = 16384, .def = 179},
	{"holdTime", FT_DURATION, 0, PEER(hold_ns), .def = DURATION_UNSET},
	{"keepaliveTime", FT_DURATION, 0, PEER(keepalive_ns), .def = DURATION_UNSET},
	{"routerID", FT_STRING, 0, PEER(router_id)},
	{"nodeSelectors", FT_LIST, 0, PEER(node_selectors), .shape = &v1beta1_selector},
	{"password", FT_STRING, 0, PEER(password)},
	{"bfdProfile", FT_STRING, 0, PEER(bfd_profile)},
	{"ebgpMultiHop", FT_BOOL, 0, PEER(ebgp_multihop)},
	/* MetalLB has the following fields only in v1beta2; see the CRD. */
	{"localASN", FT_INT, FF_INT64 | FF_MIN | FF_MAX, PEER(local_asn), .min = 1,
	 .max = UINT32_MAX},
	{"dynamicASN", FT_STRING, 0, PEER(dynamic_asn), .enums = dynamic_asns},
	{"interface", FT_STRING, 0, PEER(interface)},
	{"connectTime", FT_DURATION, 0, PEER(connect_ns), .def = DURATION_UNSET},
	{"passwordSecret", FT_OBJECT, .shape = &peer_secret},
	{"enableGracefulRestart", FT_BOOL, 0, PEER(graceful_restart),
	 .present = PEER(has_graceful_restart)},
	{"ttlSecurityHops", FT_INT, FF_INT32 | FF_MIN | FF_MAX, PEER(ttl_security_hops), .min = 1,
	 .max = 254},
	{"vrf", FT_STRING, 0, PEER(vrf)},
	{"disableMP", FT_BOOL, 0, PEER(disable_mp)},
	{"dualStackAddressFamily", FT_BOOL, 0, PEER(dual_stack)},
	FROM("peerAddressFrom", PEER_ADDRESS, address_source),
	FROM("sourceAddressFrom", PEER_SOURCE, value_source),
	FROM("myASNFrom", PEER_MY_ASN, value_source),
	FROM("peerASNFrom", PEER_PEER_ASN, value_source),
};

/*
 * Rejects port 0. The schema of v1beta1 allows that port, but the admission webhook receives the
 * object as v1beta2, which does not allow it.
 */
static bool v1beta1_peer_finish(struct decoder *d, void *base)
{
	const struct bgppeer *peer = base;

	return peer->peer_port != 0 ||
	       decode_fail(d, "spec.peerPort: 0 is not a port; omit the field to use port 179");
}

static const struct shape v1beta1_peer_spec = SHAPE(v1beta1_peer_spec_fields, struct bgppeer);
static const struct field v1beta1_peer_fields[] = {
	{"spec", FT_OBJECT, .shape = &v1beta1_peer_spec},
	{"status", FT_OBJECT, .shape = &peer_status},
};
static const struct shape v1beta1_peer_shape =
	SHAPE(v1beta1_peer_fields, struct bgppeer, .finish = v1beta1_peer_finish);

/* ---- BFDProfile ---- */

#define BFD(member) offsetof(struct bfdprofile, member)
#define BFD_RANGE   FF_INT32 | FF_MIN | FF_MAX

static const struct field bfd_spec_fields[] = {
	{"receiveInterval", FT_INT, BFD_RANGE, BFD(receive_interval), 10, 60000, BFD_UNSET},
	{"transmitInterval", FT_INT, BFD_RANGE, BFD(transmit_interval), 10, 60000, BFD_UNSET},
	{"detectMultiplier", FT_INT, BFD_RANGE, BFD(detect_multiplier), 2, 255, BFD_UNSET},
	{"echoInterval", FT_INT, BFD_RANGE, BFD(echo_interval), 10, 60000, BFD_UNSET},
	{"echoMode", FT_BOOL, 0, BFD(echo_mode)},
	{"passiveMode", FT_BOOL, 0, BFD(passive_mode)},
	{"minimumTtl", FT_INT, BFD_RANGE, BFD(minimum_ttl), 1, 254, BFD_UNSET},
};
static const struct shape bfd_spec = SHAPE(bfd_spec_fields, struct bfdprofile);
static const struct field bfd_fields[] = {
	{"spec", FT_OBJECT, .shape = &bfd_spec},
	{"status", FT_OBJECT, FF_SKIP, .shape = &empty_shape},
};
static const struct shape bfd_shape = SHAPE(bfd_fields, struct bfdprofile);

/* ---- Community ---- */

static const struct field alias_fields[] = {
	{"name", FT_STRING, 0, offsetof(struct community_alias, name)},
	{"value", FT_STRING, 0, offsetof(struct community_alias, value)},
};
static const struct shape alias_shape = SHAPE(alias_fields, struct community_alias);
static const struct field community_spec_fields[] = {
	{"communities", FT_LIST, 0, offsetof(struct community, aliases), .shape = &alias_shape},
};
static const struct shape community_spec = SHAPE(community_spec_fields, struct community);
static const struct field community_fields[] = {
	{"spec", FT_OBJECT, .shape = &community_spec},
	{"status", FT_OBJECT, FF_SKIP, .shape = &empty_shape},
};
static const struct shape community_shape = SHAPE(community_fields, struct community);

const struct shape *schema_metallb_shape(enum api_kind kind, const char *api_version)
{
	switch (kind) {
	case API_IPADDRESSPOOL:
		return &pool_shape;
	case API_L2ADVERTISEMENT:
		return &l2_shape;
	case API_BGPADVERTISEMENT:
		return &adv_shape;
	case API_BGPPEER:
		return strcmp(api_version, "metallb.io/v1beta1") == 0 ? &v1beta1_peer_shape
								      : &peer_shape;
	case API_BFDPROFILE:
		return &bfd_shape;
	case API_COMMUNITY:
		return &community_shape;
	case API_SERVICEL2STATUS:
		return &service_l2_shape;
	case API_SERVICEBGPSTATUS:
		return &service_bgp_shape;
	case API_CONFIGURATIONSTATE:
		return &configuration_state_shape;
	case API_BGPSESSION:
		return &bgp_session_shape;
	default:
		return &metallb_shape;
	}
}
