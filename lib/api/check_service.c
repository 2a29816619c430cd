/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates the manifest of a Service as the API server of Kubernetes 1.36 does: the names, types
 * and allowed values of all fields of the spec, and the rules for its ports, IPs and type. The
 * tables are not used for decoding, which reads only some fields and tolerates new ones (core.c).
 */
#include <string.h>

#include "lib/api/check.h"
#include "metallb/ip.h"
#include "metallb/table.h"
#include "metallb/utf8.h"
#include "metallb/xalloc.h"

#define SOURCE_RANGES "service.beta.kubernetes.io/load-balancer-source-ranges"

/* Where it is listed, an empty string selects the default. */
#define ONE_OF(...)                                                                                \
	.enums = (const char *const[])                                                             \
	{                                                                                          \
		__VA_ARGS__, NULL                                                                  \
	}

static const struct field port_fields[] = {
	{"name", FT_STRING, FF_MAX, .max = 63, .pattern = "^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$"},
	{"protocol", FT_STRING, ONE_OF("TCP", "UDP", "SCTP", "")},
	{"appProtocol", FT_STRING},
	{"port", FT_INT, FF_REQUIRED | FF_MIN | FF_MAX, .min = 1, .max = UINT16_MAX},
	{"targetPort", FT_CUSTOM},
	{"nodePort", FT_INT, FF_MIN | FF_MAX, .max = UINT16_MAX},
};
static const struct shape port_shape = SHAPE(port_fields, struct service_port);

static const struct field spec_fields[] = {
	{"allocateLoadBalancerNodePorts", FT_BOOL},
	{"clusterIP", FT_STRING},
	{"clusterIPs", FT_STRINGS},
	{"externalIPs", FT_STRINGS},
	{"externalName", FT_STRING},
	{"externalTrafficPolicy", FT_STRING, ONE_OF("Cluster", "Local", "")},
	{"healthCheckNodePort", FT_INT},
	{"internalTrafficPolicy", FT_STRING, ONE_OF("Cluster", "Local")},
	{"ipFamilies", FT_STRINGS},
	{"ipFamilyPolicy", FT_STRING, ONE_OF("SingleStack", "PreferDualStack", "RequireDualStack")},
	{"loadBalancerClass", FT_STRING},
	{"loadBalancerIP", FT_STRING},
	{"loadBalancerSourceRanges", FT_STRINGS},
	{"ports", FT_LIST, FF_LISTMAP, .list_key = "name", .shape = &port_shape},
	{"publishNotReadyAddresses", FT_BOOL},
	{"selector", FT_MAP},
	{"sessionAffinity", FT_STRING, ONE_OF("None", "ClientIP", "")},
	{"sessionAffinityConfig", FT_CUSTOM},
	{"trafficDistribution", FT_STRING},
	{"type", FT_STRING, ONE_OF("ClusterIP", "NodePort", "LoadBalancer", "ExternalName", "")},
};
static const struct shape spec_shape = SHAPE(spec_fields, struct service);

static const struct field fields[] = {
	{"spec", FT_OBJECT, .shape = &spec_shape},
	{"status", FT_CUSTOM},
};
const struct shape check_service_shape = SHAPE(fields, struct service);

/* The name of a container port: an IANA service name (RFC 6335, section 5.1). */
static bool is_port_name(const char *s)
{
	size_t len = strlen(s);

	return len <= 15 && strspn(s, "abcdefghijklmnopqrstuvwxyz0123456789-") == len &&
	       strspn(s, "0123456789-") < len && s[0] != '-' && s[len - 1] != '-' &&
	       !strstr(s, "--");
}

static void check_ports(struct check *c, json_object *ports)
{
	_cleanup_(table_fini) struct table seen = {0};

	json_for_each (ports, port) {
		json_object *target = kube_json_get(port, "targetPort");
		const char *name = kube_json_str(port, "targetPort");
		const char *protocol = kube_json_str(port, "protocol");
		_cleanup_free_ char *key =
			xasprintf("%d/%s", json_object_get_int(kube_json_get(port, "port")),
				  *protocol ? protocol : "TCP");
		int64_t number = *name ? 0 : json_object_get_int64(target);

		if (table_set(&seen, key, c))
			check_add_at(c, "spec.ports", SCHEMA_INVALID, "port %s is repeated", key);
		if ((*name && !is_port_name(name)) || number < 0 || number > UINT16_MAX)
			check_add_at(
				c, "spec.ports", SCHEMA_INVALID,
				"targetPort %.100s is neither a port number without quotes nor "
				"a port name",
				json_object_get_string(target));
	}
}

/* Applies the API server's StrictIPCIDRValidation, which tolerates spaces around a CIDR. */
static void check_ip(struct check *c, const char *field, const char *text, bool is_cidr)
{
	size_t len = is_cidr ? utf8_trim(&text, strlen(text)) : strlen(text);
	struct prefix prefix;
	struct ip ip;

	if (!ip_parse_n(text, is_cidr ? strcspn(text, "/") : len, &ip) ||
	    (ip.family == IP_V4 && strchr(text, ':')) ||
	    (is_cidr && !prefix_parse_n(text, len, &prefix)))
		check_add_at(c, field, SCHEMA_INVALID,
			     "\"%.100s\" is not %s, or has leading zeros or is IPv4-mapped", text,
			     is_cidr ? "a CIDR" : "an IP address");
	else if (is_cidr && !ip_eq(&ip, &prefix.ip))
		check_add_at(c, field, SCHEMA_INVALID, "\"%.100s\" has host bits set; use %s", text,
			     prefix_format(&prefix, (char[PREFIX_STR_MAX]){0}));
}

/* An update may keep the values that the stored Service has. */
static void check_ips(struct check *c, json_object *json, json_object *old, const char *field)
{
	const char *name = field + strlen("spec.");
	_cleanup_(table_fini) struct table accepted = {0};

	if (str_eq(name, "clusterIPs"))
		table_set(&accepted, "None", c);
	json_for_each (json_at(old, "spec", name), item)
		table_set(&accepted, json_object_get_string(item) ?: "", c);
	json_for_each (json_at(json, "spec", name), item)
		if (!table_find(&accepted, json_object_get_string(item) ?: ""))
			check_ip(c, field, json_object_get_string(item) ?: "",
				 str_eq(name, "loadBalancerSourceRanges"));
}

static void check_addresses(struct check *c, json_object *json, json_object *old)
{
	const char *cluster_ip = json_str_at(json, "spec", "clusterIP");
	_cleanup_free_ char *ranges =
		xstrdup(kube_json_str(json_at(json, "metadata", "annotations"), SOURCE_RANGES));

	check_ips(c, json, old, "spec.clusterIPs");
	check_ips(c, json, old, "spec.externalIPs");
	check_ips(c, json, old, "spec.loadBalancerSourceRanges");
	if (!old && *cluster_ip && !str_eq(cluster_ip, "None"))
		check_ip(c, "spec.clusterIP", cluster_ip, false);
	/* The field overrides the annotation. */
	if (json_length(json_at(json, "spec", "loadBalancerSourceRanges")) > 0 ||
	    !ranges[strspn(ranges, " \t\n")] ||
	    json_is(json_at(old, "metadata", "annotations"), SOURCE_RANGES, ranges))
		return;
	for (char *rest = ranges; rest;)
		check_ip(c, "metadata.annotations[" SOURCE_RANGES "]", strsep(&rest, ","), true);
}

/* Reports the fields of a new Service that its type forbids. */
static void check_type(struct check *c, json_object *spec)
{
	bool is_balancer = json_is(spec, "type", "LoadBalancer");
	bool has_node_ports = is_balancer || json_is(spec, "type", "NodePort");
	bool has_node_port = false;

	json_for_each (kube_json_get(spec, "ports"), port)
		has_node_port |= json_object_get_int(kube_json_get(port, "nodePort")) != 0;
	const struct {
		const char *field;
		bool is_forbidden;
	} rules[] = {
		{"spec.clusterIP: None", has_node_ports && json_is(spec, "clusterIP", "None")},
		{"a nodePort",
		 has_node_port && !has_node_ports && !json_is(spec, "type", "ExternalName")},
		{"spec.externalTrafficPolicy",
		 *kube_json_str(spec, "externalTrafficPolicy") && !has_node_ports &&
			 json_length(kube_json_get(spec, "externalIPs")) == 0},
		{"spec.loadBalancerClass",
		 !is_balancer && kube_json_get(spec, "loadBalancerClass")},
		{"spec.loadBalancerSourceRanges",
		 !is_balancer && json_length(kube_json_get(spec, "loadBalancerSourceRanges")) > 0},
		{"spec.allocateLoadBalancerNodePorts",
		 !is_balancer && kube_json_get(spec, "allocateLoadBalancerNodePorts")},
	};

	for (size_t i = 0; i < ARRAY_SIZE(rules); i++)
		if (rules[i].is_forbidden)
			check_add_at(c, "spec.type", SCHEMA_INVALID, "does not allow %s",
				     rules[i].field);
}

void check_service(struct check *c, json_object *json, json_object *old)
{
	json_object *spec = kube_json_get(json, "spec"), *ports = kube_json_get(spec, "ports");

	/* An update can omit the fields that it does not change. */
	if (!old && json_length(ports) == 0 && !json_is(spec, "type", "ExternalName") &&
	    !json_is(spec, "clusterIP", "None"))
		check_add_at(c, "spec.ports", SCHEMA_REQUIRED, "is required");
	if (json_length(ports) > 1 && json_find(ports, "name", ""))
		check_add_at(c, "spec.ports", SCHEMA_REQUIRED,
			     "each of several ports needs a name");
	if (!old && json_length(kube_json_get(spec, "ipFamilies")) > 1 &&
	    !strstr(kube_json_str(spec, "ipFamilyPolicy"), "DualStack") &&
	    json_is(spec, "type", "LoadBalancer"))
		check_add_at(c, "spec.ipFamilyPolicy", SCHEMA_INVALID,
			     "must be PreferDualStack or RequireDualStack for two ipFamilies");
	if (!old)
		check_type(c, spec);
	if (kube_json_get(spec, "loadBalancerClass") && !*kube_json_str(spec, "loadBalancerClass"))
		check_add_at(c, "spec.loadBalancerClass", SCHEMA_INVALID, "must not be empty");
	check_ports(c, ports);
	check_addresses(c, json, old);
	json_for_each (kube_json_get(spec, "ipFamilies"), family) {
		const char *name = json_object_get_string(family);

		if (strcmp(name, "IPv4") != 0 && strcmp(name, "IPv6") != 0)
			check_add_at(c, "spec.ipFamilies", SCHEMA_UNSUPPORTED,
				     "unknown value \"%.100s\"", name);
	}
}
