/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Schema tables of the status kinds (ServiceL2Status, ServiceBGPStatus, BGPSession and
 * ConfigurationState), and of metav1.Condition as the CRDs define it.
 */
#include <string.h>

#include "lib/api/metallb_kinds.h"

#define CONDITION(member) offsetof(struct api_condition, member)

static const char *const statuses[] = {"True", "False", "Unknown", NULL};

static const struct field condition_fields[] = {
	{"lastTransitionTime", FT_TIME, FF_REQUIRED | FF_DATETIME, CONDITION(last_transition)},
	{"message", FT_STRING, FF_REQUIRED | FF_MAX, CONDITION(message), .max = 32768},
	{"observedGeneration", FT_INT, FF_INT64 | FF_MIN, CONDITION(observed_generation), .min = 0},
	{"reason", FT_STRING, FF_REQUIRED | FF_MIN | FF_MAX, CONDITION(reason), .min = 1,
	 .max = 1024, .pattern = "^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$"},
	{"status", FT_STRING, FF_REQUIRED, CONDITION(status), .enums = statuses},
	{"type", FT_STRING, FF_REQUIRED | FF_MAX, CONDITION(type), .max = 316,
	 .pattern = "^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?"
		    "(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$"},
};

const struct shape schema_condition = SHAPE(condition_fields, struct api_condition);

/* ---- ServiceL2Status, ServiceBGPStatus ---- */

#define STATUS(member) offsetof(struct service_status, member)

static bool interface_names(struct decoder *d, json_object *value, void *base)
{
	struct service_status *status = base;
	size_t n;

	if (!decode_list_size(d, value, &n))
		return false;
	const char **items = arena_calloc(d->arena, n, sizeof(*items));

	for (size_t i = 0; i < n; i++) {
		json_object *name = kube_json_get(json_object_array_get_idx(value, i), "name");
		size_t mark = decode_enter_index(d, i);

		items[i] = name ? decode_string(d, name) : "";
		if (!items[i])
			return false;
		decode_leave(d, mark);
	}
	status->interfaces = (struct strs){items, n};
	return true;
}

struct interface_entry {
	const char *name;
};

static const struct field interface_fields[] = {
	{"name", FT_STRING, 0, offsetof(struct interface_entry, name)},
};
static const struct shape interface_shape = SHAPE(interface_fields, struct interface_entry);

static const struct field l2_status_fields[] = {
	{"interfaces", FT_LIST, FF_CUSTOM, .shape = &interface_shape, .decode = interface_names},
	{"node", FT_STRING, 0, STATUS(node)},
	{"serviceName", FT_STRING, 0, STATUS(service_name)},
	{"serviceNamespace", FT_STRING, 0, STATUS(service_namespace)},
};
static const struct shape l2_status = SHAPE(l2_status_fields, struct service_status);

static const struct field bgp_status_fields[] = {
	{"node", FT_STRING, 0, STATUS(node)},
	{"peers", FT_STRINGS, 0, STATUS(peers)},
	{"serviceName", FT_STRING, 0, STATUS(service_name)},
	{"serviceNamespace", FT_STRING, 0, STATUS(service_namespace)},
};
static const struct shape bgp_status = SHAPE(bgp_status_fields, struct service_status);

static const struct shape empty_shape = {.n_fields = 0};

static const struct field l2_fields[] = {
	{"spec", FT_OBJECT, FF_SKIP, .shape = &empty_shape},
	{"status", FT_OBJECT, .shape = &l2_status},
};
const struct shape service_l2_shape = SHAPE(l2_fields, struct service_status);

static const struct field bgp_fields[] = {
	{"spec", FT_OBJECT, FF_SKIP, .shape = &empty_shape},
	{"status", FT_OBJECT, .shape = &bgp_status},
};
const struct shape service_bgp_shape = SHAPE(bgp_fields, struct service_status);

/* ---- BGPSession ---- */

#define SESSION(member) offsetof(struct bgp_session_status, member)

static const char *const session_states[] = {BGP_SESSION_ESTABLISHED, BGP_SESSION_CONNECTING,
					     BGP_SESSION_DOWN, BGP_SESSION_UNKNOWN, NULL};

static const struct field session_status_fields[] = {
	{"address", FT_STRING, 0, SESSION(address)},
	{"bfdState", FT_STRING, 0, SESSION(bfd_state)},
	{"duplicateOf", FT_STRING, 0, SESSION(duplicate_of)},
	{"ipv4Error", FT_STRING, 0, SESSION(ipv4_error)},
	{"ipv6Error", FT_STRING, 0, SESSION(ipv6_error)},
	{"lastError", FT_STRING, 0, SESSION(last_error)},
	{"node", FT_STRING, 0, SESSION(node)},
	{"peer", FT_STRING, 0, SESSION(peer)},
	{"reason", FT_STRING, 0, SESSION(reason)},
	{"lastTransitionTime", FT_TIME, FF_DATETIME, SESSION(since)},
	{"state", FT_STRING, 0, SESSION(state), .enums = session_states},
	{"vrf", FT_STRING, 0, SESSION(vrf)},
};
static const struct shape session_status = SHAPE(session_status_fields, struct bgp_session_status);
static const struct field session_fields[] = {
	{"status", FT_OBJECT, .shape = &session_status},
};
const struct shape bgp_session_shape = SHAPE(session_fields, struct bgp_session_status);

/* ---- ConfigurationState ---- */

#define STATE(member) offsetof(struct configuration_state, member)

static const char *const results[] = {"Valid", "Invalid", "Unknown", NULL};

static const struct field fault_fields[] = {
	{"type", FT_STRING, FF_SKIP},
	{"reason", FT_STRING, FF_SKIP},
	{"message", FT_STRING, FF_SKIP},
};
static const struct shape fault_shape = SHAPE(fault_fields, char);

static const struct field watched_peer_fields[] = {
	{"node", FT_STRING, FF_SKIP},
	{"address", FT_STRING, FF_SKIP},
	{"state", FT_STRING, FF_SKIP},
	{"message", FT_STRING, FF_SKIP},
	{"lastTransitionTime", FT_TIME, FF_SKIP | FF_DATETIME},
	{"faults", FT_LIST, FF_SKIP, .shape = &fault_shape},
	{"heartbeatPortBlocked", FT_BOOL, FF_SKIP},
	{"gossipPortBlocked", FT_BOOL, FF_SKIP},
	{"longestPauseMilliseconds", FT_INT, FF_SKIP | FF_INT64},
};
static const struct shape watched_peer_shape = SHAPE(watched_peer_fields, char);

static const struct field rp_filter_fields[] = {
	{"interface", FT_STRING, FF_SKIP}, {"pool", FT_STRING, FF_SKIP},
	{"value", FT_INT, FF_SKIP},        {"reason", FT_STRING, FF_SKIP},
	{"drops", FT_STRING, FF_SKIP},
};
static const struct shape rp_filter_shape = SHAPE(rp_filter_fields, char);

static const struct field pool_address_fields[] = {
	{"address", FT_STRING, FF_SKIP},
	{"prefixLength", FT_INT, FF_SKIP},
	{"interface", FT_STRING, FF_SKIP},
};
static const struct shape pool_address_shape = SHAPE(pool_address_fields, char);

static const struct field link_down_route_fields[] = {
	{"destination", FT_STRING, FF_SKIP},
	{"interface", FT_STRING, FF_SKIP},
	{"alternative", FT_STRING, FF_SKIP},
};
static const struct shape link_down_route_shape = SHAPE(link_down_route_fields, char);

static const struct field vip_fault_fields[] = {
	{"ip", FT_STRING, FF_SKIP},         {"reason", FT_STRING, FF_SKIP},
	{"message", FT_STRING, FF_SKIP},    {"interface", FT_STRING, FF_SKIP},
	{"macAddress", FT_STRING, FF_SKIP},
};
static const struct shape vip_fault_shape = SHAPE(vip_fault_fields, char);

static const struct field imbalance_fields[] = {
	{"vips", FT_INT, FF_SKIP},
	{"fairShare", FT_INT, FF_SKIP},
};
static const struct shape imbalance_shape = SHAPE(imbalance_fields, char);

static const struct field checks_fields[] = {
	{"result", FT_STRING, FF_SKIP},
	{"message", FT_STRING, FF_SKIP},
};
static const struct shape checks_shape = SHAPE(checks_fields, char);

static const struct field health_fields[] = {
	{"node", FT_STRING, 0, STATE(node)},
	{"state", FT_STRING, FF_SKIP},
	{"lastTransitionTime", FT_TIME, FF_SKIP | FF_DATETIME},
	{"faults", FT_LIST, FF_SKIP, .shape = &fault_shape},
	{"checks", FT_OBJECT, FF_SKIP, .shape = &checks_shape},
	{"peers", FT_LIST, FF_SKIP, .shape = &watched_peer_shape},
	{"subnets", FT_STRINGS, 0, STATE(subnets)},
	{"defaultGateways", FT_STRINGS, 0, STATE(gateways)},
	{"announcedVIPs", FT_STRINGS, 0, STATE(announced)},
	{"declinedVIPs", FT_STRINGS, 0, STATE(declined)},
	{"keptIPs", FT_STRINGS, 0, STATE(kept)},
	{"rpFilter", FT_LIST, FF_SKIP, .shape = &rp_filter_shape},
	{"addressesInPools", FT_LIST, FF_SKIP, .shape = &pool_address_shape},
	{"linkDownRoutes", FT_LIST, FF_SKIP, .shape = &link_down_route_shape},
	{"imbalance", FT_OBJECT, FF_SKIP, .shape = &imbalance_shape},
	{"vipFaults", FT_LIST, FF_SKIP, .shape = &vip_fault_shape},
	{"vipFaultsOmitted", FT_INT, FF_SKIP},
};
static const struct shape health_shape = SHAPE(health_fields, struct configuration_state);

static const struct field unavailable_fields[] = {
	{"feature", FT_STRING, FF_SKIP},
	{"ipFamily", FT_STRING, FF_SKIP},
	{"message", FT_STRING, FF_SKIP},
	{"pool", FT_STRING, FF_SKIP},
};
static const struct shape unavailable_shape = SHAPE(unavailable_fields, char);

static const struct field error_fields[] = {
	{"kind", FT_STRING, FF_SKIP},
	{"message", FT_STRING, FF_SKIP},
	{"name", FT_STRING, FF_SKIP},
	{"previousVersionInUse", FT_BOOL, FF_SKIP},
};
static const struct shape error_shape = SHAPE(error_fields, char);

static const struct field state_status_fields[] = {
	{"conditions", FT_LIST, FF_LISTMAP, STATE(conditions), .list_key = "type",
	 .shape = &schema_condition},
	{"errorSummary", FT_STRING, FF_SKIP},
	{"errors", FT_LIST, FF_SKIP, .shape = &error_shape},
	{"health", FT_OBJECT, .shape = &health_shape},
	{"result", FT_STRING, 0, STATE(result), .enums = results},
	{"unavailableFeatures", FT_LIST, FF_SKIP, .shape = &unavailable_shape},
};
static const struct shape state_status = SHAPE(state_status_fields, struct configuration_state);
static const struct field state_fields[] = {
	{"status", FT_OBJECT, .shape = &state_status},
};
const struct shape configuration_state_shape = SHAPE(state_fields, struct configuration_state);

bool bgp_session_is_unresolved(const struct bgp_session_status *s)
{
	return strcmp(s->reason, BGP_REASON_INVALID_NODE_VALUE) == 0;
}
