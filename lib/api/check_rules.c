/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validation rules that a field's schema cannot express. MetalLB's CRDs use CEL for these rules.
 * Our CRDs avoid CEL to support older API servers, so the admission webhook enforces such rules.
 */
#include <stdio.h>
#include <string.h>

#include "lib/api/check.h"
#include "metallb/duration.h"

#define SEC_NS INT64_C(1000000000)

static int64_t int_or(json_object *v, int64_t absent)
{
	int64_t n;

	return v && json_integer(v, &n) ? n : absent;
}

static void check_bgpadvertisement(struct check *c, json_object *json)
{
	json_object *services = json_at(json, "spec", "serviceSelectors");
	int64_t v4 = int_or(json_at(json, "spec", "aggregationLength"), 32);
	int64_t v6 = int_or(json_at(json, "spec", "aggregationLengthV6"), 128);

	if (services && json_object_array_length(services) > 0 && (v4 != 32 || v6 != 128))
		check_add_at(c, "spec", SCHEMA_INVALID,
			     "serviceSelectors cannot be used with an aggregationLength other than "
			     "32 or an aggregationLengthV6 other than 128");
}

static void check_connect_time(struct check *c, json_object *json)
{
	json_object *v = json_at(json, "spec", "connectTime");
	int64_t ns;

	if (!v)
		return;
	if (!duration_parse(json_object_get_string(v), &ns) || ns < SEC_NS || ns > 65535 * SEC_NS ||
	    ns % SEC_NS != 0)
		check_add_at(c, "spec.connectTime", SCHEMA_INVALID,
			     "\"%.100s\" must be a whole number of seconds from 1s to 65535s",
			     json_object_get_string(v));
}

/*
 * Records an error if an update changes the field `outer`.`name`. Like a CEL transition rule, the
 * check applies only if both the old and the new object have the field.
 */
static void check_immutable(struct check *c, json_object *json, json_object *old, const char *outer,
			    const char *name)
{
	json_object *after = json_at(json, outer, name), *before = json_at(old, outer, name);
	char path[64];

	if (!after || !before || json_object_equal(after, before))
		return;
	snprintf(path, sizeof(path), "%s.%s", outer, name);
	check_add_at(c, path, SCHEMA_INVALID, "cannot be changed");
}

static void check_one_of(struct check *c, const char *field, json_object *value,
			 const char *const allowed[])
{
	const char *text = json_object_get_string(value) ?: "";

	while (*allowed && strcmp(*allowed, text) != 0)
		allowed++;
	if (*text && !*allowed)
		check_add_at(c, field, SCHEMA_UNSUPPORTED, "unknown value \"%.100s\"", text);
}

#define ONE_OF(...) ((const char *const[]){__VA_ARGS__, NULL})

/*
 * Rejects only the values that the allocator would silently misread. The other rules of the API
 * server differ between its versions.
 */
static void check_service(struct check *c, json_object *spec)
{
	check_one_of(c, "spec.type", kube_json_get(spec, "type"),
		     ONE_OF("ClusterIP", "NodePort", "LoadBalancer", "ExternalName"));
	if (!json_is(spec, "type", "LoadBalancer"))
		return;
	check_one_of(c, "spec.externalTrafficPolicy", kube_json_get(spec, "externalTrafficPolicy"),
		     ONE_OF("Cluster", "Local"));
	check_one_of(c, "spec.ipFamilyPolicy", kube_json_get(spec, "ipFamilyPolicy"),
		     ONE_OF("SingleStack", "PreferDualStack", "RequireDualStack"));
	json_for_each (kube_json_get(spec, "ipFamilies"), family)
		check_one_of(c, "spec.ipFamilies", family, ONE_OF("IPv4", "IPv6"));
}

void check_rules(struct check *c, enum api_kind kind, const char *api_version, json_object *json,
		 json_object *old)
{
	switch (kind) {
	case API_BGPADVERTISEMENT:
		check_bgpadvertisement(c, json);
		break;
	case API_BGPPEER:
		if (strcmp(api_version, "metallb.io/v1beta1") == 0)
			break;
		if (kube_json_get(json, "spec") && !json_at(json, "spec", "myASN") &&
		    !json_at(json, "spec", "myASNFrom")) /* anyOf in the CRD */
			check_add_at(c, "spec.myASN", SCHEMA_REQUIRED, "is required");
		check_connect_time(c, json);
		check_immutable(c, json, old, "spec", "enableGracefulRestart");
		break;
	case API_SERVICEL2STATUS:
	case API_SERVICEBGPSTATUS:
		check_immutable(c, json, old, "status", "node");
		check_immutable(c, json, old, "status", "serviceName");
		check_immutable(c, json, old, "status", "serviceNamespace");
		break;
	case API_SERVICE:
		check_service(c, kube_json_get(json, "spec"));
		break;
	default:
		break;
	}
}
