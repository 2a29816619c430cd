/*
 * Fuzzes the speaker DaemonSet in the Helm chart's ConfigMap. Any accepted DaemonSet must render
 * with the overrides of a MetalLB resource applied.
 */
#include <assert.h>
#include <json-c/json.h>

#include "operator/install/render.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char resource[] =
	"{'apiVersion':'metallb.io/v1beta1','kind':'MetalLB',"
	"'metadata':{'name':'metallb','namespace':'ns','uid':'u'},"
	"'spec':{'dataPlane':{'enabled':true},'logLevel':'debug','bgpBackend':'frr',"
	"'nodeSelector':{'a':'b'},'speakerTolerations':[{'operator':'Exists'}],"
	"'speakerConfig':{'annotations':{'a':'b'},'heartbeatPort':7000}}}";

static void render(struct json_object *map)
{
	const struct render_env env = {
		.ns = "ns",
		.version = "1",
		.image = "image",
		.account = "speaker",
		.pull_secrets = "",
		.ml_secret = "memberlist",
		.log_level = "info",
		.lb_class = "",
		.backend = "",
		.frrk8s_namespace = "",
		.tls_min_version = "",
		.tls_cipher_suites = "",
		.tls_curves = "",
		.chart = map,
	};
	struct json_object *json = json_tokener_parse(resource);
	struct err err;
	struct api_object *metallb = api_decode(API_METALLB, json, &err);
	struct rendered out;

	assert(metallb);
	render_installation((const void *)metallb, &env, &out);
	rendered_fini(&out);
	arena_free(metallb->arena);
	json_object_put(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct json_object *map = json_tokener_parse("{'data':{'" RENDER_CHART_KEY "':'{}'}}");
	struct err err;
	char sum[24];

	json_object_object_add(json_object_object_get(map, "data"), RENDER_CHART_SPEAKER,
			       json_object_new_string_len((const char *)data, (int)size));
	struct json_object *accepted = render_chart(map, sum, &err);

	if (accepted)
		render(map);
	json_object_put(accepted);
	json_object_put(map);
	return 0;
}
