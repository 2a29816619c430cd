/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates the manifest of a Service as the API server of Kubernetes 1.34 does: the names, types
 * and allowed values of all fields of the spec, and the rules for its list of ports. The tables are
 * not used for decoding, which reads only some fields and tolerates new ones (core.c).
 */
#include <string.h>

#include "lib/api/check.h"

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
	json_for_each (kube_json_get(spec, "ipFamilies"), family) {
		const char *name = json_object_get_string(family);

		if (strcmp(name, "IPv4") != 0 && strcmp(name, "IPv6") != 0)
			check_add_at(c, "spec.ipFamilies", SCHEMA_UNSUPPORTED,
				     "unknown value \"%.100s\"", name);
	}
}
