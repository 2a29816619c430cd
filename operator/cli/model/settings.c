/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/settings.h"

#include <stdlib.h>
#include <string.h>

#include "operator/cli/model/workloads.h"
#include "operator/install/render.h"

/* Returns the MetalLB resource that the operator acts on, or NULL. The last copy wins. */
static const struct doc *find_resource(const struct facts *f, const struct docs *docs)
{
	for (size_t i = facts_operator_manages_speakers(f) ? docs->n : 0; i-- > 0;) {
		const struct doc *doc = &docs->items[i];

		if (doc->known && doc->kind == API_METALLB && strcmp(doc->name, RENDER_NAME) == 0 &&
		    (doc->stored || strcmp(doc->ns, docs->ns) == 0))
			return doc;
	}
	return NULL;
}

/* Returns a boolean: `field` of the MetalLB resource if it is set, or else the workload's flag. */
static bool is_set(json_object *field, json_object *workload, const char *flag)
{
	return field ? json_object_get_boolean(field) : workload_flag(workload, flag, false);
}

static const char *or_else(const char *value, const char *fallback)
{
	return value && *value ? value : fallback;
}

static int port_of(const char *text, int fallback)
{
	return *text ? (int)strtol(text, NULL, 10) : fallback;
}

static bool has_canary(const struct facts *f)
{
	json_for_each (f->results[FACT_DAEMONSETS].value, o)
		if (workload_is_canary(f, o))
			return true;
	return false;
}

bool settings_disable_data_plane(const struct facts *f)
{
	json_object *resource = json_find_named(f->results[FACT_METALLBS].value, RENDER_NAME);
	json_object *enabled = kube_json_get(json_at(resource, "spec", "dataPlane"), "enabled");
	json_object *speaker = workload_find_ours(f, FACT_DAEMONSETS);

	if (facts_operator_manages_speakers(f))
		return enabled && !json_object_get_boolean(enabled);
	return speaker && !workload_flag(speaker, "data-plane", false) &&
	       !workload_flag(speaker, "default-bypass", false);
}

struct cluster_settings cluster_settings_read(const struct facts *f, const struct docs *docs,
					      const struct cli_options *opt)
{
	json_object *controller = workload_find_ours(f, FACT_DEPLOYMENTS);
	json_object *ours = workload_find_ours(f, FACT_DAEMONSETS);
	const struct doc *resource = find_resource(f, docs);
	json_object *spec = resource ? kube_json_get(resource->json, "spec") : NULL;
	/* The operator's settings follow the resource at once, the speakers' only in a rollout. */
	json_object *running = resource && !resource->stored ? NULL : ours;
	json_object *pending = running ? NULL : spec;
	json_object *speaker = ours ? running : workload_find_metallb(f, FACT_DAEMONSETS);
	const char *class = workload_arg(
		controller ? controller : workload_find_metallb(f, FACT_DEPLOYMENTS), "lb-class");
	const char *backend = running ? workload_env(running, "METALLB_BGP_TYPE")
				      : or_else(kube_json_str(spec, "bgpBackend"),
						workload_env(controller, "METALLB_BGP_TYPE"));
	const struct speaker_setting *heartbeat = &speaker_settings[SETTING_HEARTBEAT_PORT];
	struct cluster_settings s = {
		.lb_class = or_else(opt ? opt->lb_class : NULL,
				    or_else(kube_json_str(spec, "loadBalancerClass"), class)),
		.frr_k8s_namespace = workload_frr_k8s_namespace(f, speaker),
		.ignore_exclude_lb = is_set(json_at(pending, "speakerConfig", "ignoreExcludeLB"),
					    speaker, "ignore-exclude-lb"),
		.secret_passthrough = is_set(json_at(pending, "frrk8sConfig", "secretPassthrough"),
					     speaker, "frrk8s-secret-passthrough"),
		.mark_pods_not_ready = is_set(kube_json_get(pending, "markPodsNotReady"), speaker,
					      "mark-pods-not-ready"),
		.node_checks = resource ? json_flag(kube_json_get(spec, "nodeChecks"), "enabled")
					: has_canary(f),
		.gossip_port =
			port_of(workload_env(ours, "METALLB_ML_BIND_PORT"), GOSSIP_DEFAULT_PORT),
		.withdraw = *render_annotation(ours, ANNOTATION_WITHDRAW) != '\0',
		.allocation_only = workload_is_allocation_only(controller) &&
				   f->results[FACT_DAEMONSETS].value && !speaker,
	};

	s.heartbeat_port =
		speaker_heartbeat_port(port_of(or_else(workload_arg(ours, heartbeat->flag),
						       workload_env(ours, heartbeat->env)),
					       HEARTBEAT_DEFAULT_PORT),
				       s.gossip_port);
	s.lb_class_is_known = *s.lb_class || !(f->results[FACT_DEPLOYMENTS].error ||
					       f->results[FACT_METALLBS].error);
	if (!config_parse_backend(or_else(opt ? opt->backend : NULL, backend), &s.backend))
		s.backend = BACKEND_NATIVE;
	s.migration_backend = s.backend;
	s.speaker_only = facts_have_only_metallb(f) && facts_count_replaced_speakers(f) > 0;
	if (s.speaker_only && !(opt && opt->backend) &&
	    !config_parse_backend(workload_env(speaker, "METALLB_BGP_TYPE"), &s.backend))
		s.backend = BACKEND_NATIVE;
	return s;
}
