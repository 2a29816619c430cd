/*
 * The webhook table and its registration (admissionregistration.k8s.io/v1,
 * apiextensions.k8s.io/v1). Names and paths match MetalLB's, so this configuration replaces an
 * existing MetalLB one.
 *
 * DELETE has separate webhooks that fail open, so an unavailable server does not block cleanup.
 */
#include "operator/webhook/webhook_rules.h"

#include <json-c/json.h>
#include <openssl/evp.h>
#include <string.h>

#include "metallb/base64.h"
#include "metallb/xalloc.h"
#include "operator/webhook/admission/review.h"
#include "operator/webhook/certs.h"

#define WRITE_TIMEOUT_S  10
#define DELETE_TIMEOUT_S 2

#define POOL "/validate-metallb-io-v1beta1-ipaddresspool"
#define BFD  "/validate-metallb-io-v1beta1-bfdprofile"

const struct webhook_rule webhook_rules[] = {
	{"bgppeersvalidationwebhook", "/validate-metallb-io-v1beta2-bgppeer", API_BGPPEER,
	 "v1beta2", "bgppeers", "\"CREATE\",\"UPDATE\"", false},
	{"ipaddresspoolvalidationwebhook", POOL, API_IPADDRESSPOOL, "v1beta1", "ipaddresspools",
	 "\"CREATE\",\"UPDATE\"", false},
	{"bgpadvertisementvalidationwebhook", "/validate-metallb-io-v1beta1-bgpadvertisement",
	 API_BGPADVERTISEMENT, "v1beta1", "bgpadvertisements", "\"CREATE\",\"UPDATE\"", false},
	{"l2advertisementvalidationwebhook", "/validate-metallb-io-v1beta1-l2advertisement",
	 API_L2ADVERTISEMENT, "v1beta1", "l2advertisements", "\"CREATE\",\"UPDATE\"", false},
	{"communityvalidationwebhook", "/validate-metallb-io-v1beta1-community", API_COMMUNITY,
	 "v1beta1", "communities", "\"CREATE\",\"UPDATE\"", false},
	{"bfdprofilevalidationwebhook", BFD, API_BFDPROFILE, "v1beta1", "bfdprofiles",
	 "\"CREATE\",\"UPDATE\"", false},
	{"metallbvalidationwebhook", "/validate-metallb-io-v1beta1-metallb", API_METALLB, "v1beta1",
	 "metallbs", "\"CREATE\",\"UPDATE\"", false},
	{"bfdprofiledeletionwebhook", BFD, API_BFDPROFILE, "v1beta1", "bfdprofiles", "\"DELETE\"",
	 true},
	{"ipaddresspooldeletionwebhook", POOL, API_IPADDRESSPOOL, "v1beta1", "ipaddresspools",
	 "\"DELETE\"", true},
};
const size_t webhook_n_rules = ARRAY_SIZE(webhook_rules);

static void add_client(const struct webhook_target *t, const char *path, struct buf *out)
{
	buf_json(out, "'clientConfig':{'service':{'namespace':%s,'name':%s,'path':%s,'port':%d}",
		 t->ns, t->service, path, WEBHOOK_SERVICE_PORT);
	if (*t->ca_bundle) {
		buf_add_str(out, ",\"caBundle\":\"");
		base64_encode(out, t->ca_bundle, strlen(t->ca_bundle));
		buf_add_char(out, '"');
	}
	buf_add_char(out, '}');
}

static void add_rule(const struct webhook_target *t, const struct webhook_rule *r, struct buf *out)
{
	buf_printf(out, "{\"name\":\"%s.metallb.io\",", r->name);
	add_client(t, r->path, out);
	buf_printf(out,
		   ",\"rules\":[{\"apiGroups\":[\"metallb.io\"],\"apiVersions\":[\"%s\"],"
		   "\"operations\":[%s],\"resources\":[\"%s\"],\"scope\":\"Namespaced\"}],"
		   "\"failurePolicy\":\"%s\",\"matchPolicy\":\"Equivalent\","
		   "\"sideEffects\":\"None\",\"timeoutSeconds\":%d,"
		   "\"admissionReviewVersions\":[\"v1\",\"v1beta1\"]}",
		   r->version, r->operations, r->plural,
		   t->fail_closed && !r->is_delete ? "Fail" : "Ignore",
		   r->is_delete ? DELETE_TIMEOUT_S : WRITE_TIMEOUT_S);
}

void webhook_rules_format(const struct webhook_target *t, struct buf *out)
{
	buf_json(out, "{'apiVersion':'admissionregistration.k8s.io/v1',"
		      "'kind':'ValidatingWebhookConfiguration',"
		      "'metadata':{'name':'" WEBHOOK_CONFIGURATION "','labels':{'app':'metallb'}");
	buf_json(out, ",'ownerReferences':[{'apiVersion':%s,'kind':%s,'name':%s,'uid':%s}]",
		 t->owner_version, t->owner_kind, t->owner_name, t->owner_uid);
	buf_add_str(out, "},\"webhooks\":[");
	for (size_t i = 0; i < webhook_n_rules; i++) {
		if (i)
			buf_add_char(out, ',');
		add_rule(t, &webhook_rules[i], out);
	}
	buf_add_str(out, "]}");
}

/* In CEL. admit.c applies the same rule, for API servers without matchConditions. */
static const char changes_configuration[] =
	"request.operation != 'UPDATE' || "
	"(has(object.spec) ? object.spec : {}) != (has(oldObject.spec) ? oldObject.spec : {}) || "
	"(has(object.metadata.labels) ? object.metadata.labels : {}) != "
	"(has(oldObject.metadata.labels) ? oldObject.metadata.labels : {})";

static bool has_condition(struct json_object *webhook)
{
	struct json_object *list = review_get(webhook, "matchConditions", json_type_array);

	return list && json_object_array_length(list) == 1 &&
	       strcmp(review_str(json_object_array_get_idx(list, 0), "expression"),
		      changes_configuration) == 0;
}

bool webhook_conditions_patch(struct json_object *live, struct buf *out)
{
	struct json_object *list = review_get(live, "webhooks", json_type_array);
	struct json_object *meta = review_get(live, "metadata", json_type_object);
	bool missing = false;

	buf_json(out, "[{'op':'test','path':'/metadata/resourceVersion','value':%s}",
		 review_str(meta, "resourceVersion"));
	for (size_t i = 0; list && i < json_object_array_length(list); i++) {
		_cleanup_free_ char *path = xasprintf("/webhooks/%zu/matchConditions", i);

		missing |= !has_condition(json_object_array_get_idx(list, i));
		buf_json(out,
			 ",{'op':'add','path':%s,"
			 "'value':[{'name':'changes-configuration','expression':%s}]}",
			 path, changes_configuration);
	}
	buf_add_char(out, ']');
	return missing;
}

void webhook_conversion_format(const struct webhook_target *t, struct buf *out)
{
	buf_json(out, "{'spec':{'conversion':{'strategy':'Webhook','webhook':{");
	add_client(t, WEBHOOK_CONVERT_PATH, out);
	buf_json(out, ",'conversionReviewVersions':['v1','v1beta1']}}}}");
}

const char webhook_conversion_none[] =
	"{\"spec\":{\"conversion\":{\"strategy\":\"None\",\"webhook\":null}}}";

/* Returns the entry for webhook_rules[0], a CREATE and UPDATE webhook, or NULL. */
static struct json_object *first_webhook(struct json_object *configuration)
{
	struct json_object *list = review_get(configuration, "webhooks", json_type_array);
	_cleanup_free_ char *name = xasprintf("%s.metallb.io", webhook_rules[0].name);

	for (size_t i = 0; list && i < json_object_array_length(list); i++) {
		struct json_object *w = json_object_array_get_idx(list, i);

		if (strcmp(review_str(w, "name"), name) == 0)
			return w;
	}
	return NULL;
}

const char *webhook_json_policy(struct json_object *configuration)
{
	return review_str(first_webhook(configuration), "failurePolicy");
}

static char *bundle_of(struct json_object *parent)
{
	struct json_object *client = review_get(parent, "clientConfig", json_type_object);
	const char *text = review_str(client, "caBundle");
	size_t n = strlen(text), len;

	if (n == 0 || n > 2 * CERTS_PEM_MAX)
		return NULL;
	char *out = xmalloc(BASE64_DECODED_SIZE(n));

	if (base64_decode(text, "", out, &len))
		return out;
	free(out);
	return NULL;
}

char *webhook_json_bundle(struct json_object *configuration)
{
	return bundle_of(first_webhook(configuration));
}

char *webhook_json_conversion_bundle(struct json_object *crd)
{
	struct json_object *spec = review_get(crd, "spec", json_type_object);
	struct json_object *conversion = review_get(spec, "conversion", json_type_object);

	return bundle_of(review_get(conversion, "webhook", json_type_object));
}
