/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/admission.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/settings.h"
#include "operator/cli/model/workloads.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

#define CAPABILITY "NET_ADMIN"

static json_object *speaker_container(json_object *daemonset)
{
	json_object *containers = workload_containers(daemonset);

	return json_find(containers, "name", RENDER_SPEAKER) ?: json_item(containers, 0);
}

static json_object *added_capabilities(json_object *container)
{
	return kube_json_get(json_at(container, "securityContext", "capabilities"), "add");
}

static bool is_net_admin(json_object *capability)
{
	return capability && strcmp(json_object_get_string(capability), CAPABILITY) == 0;
}

static bool needs_net_admin(json_object *daemonset)
{
	json_for_each (added_capabilities(speaker_container(daemonset)), capability)
		if (is_net_admin(capability))
			return true;
	return false;
}

static json_object *find_resource(const struct facts *f)
{
	return json_find_named(f->results[FACT_METALLBS].value, RENDER_NAME);
}

static bool blocks_operator(const struct facts *f)
{
	return facts_operator_manages_speakers(f) &&
	       json_is(json_true_condition(find_resource(f), "Degraded"), "reason",
		       INSTALL_SYNC_FAILED);
}

/* The DaemonSet controller may write no status before it has created a pod. */
static bool lacks_pods(json_object *daemonset)
{
	int64_t desired = json_int_at(daemonset, "status", "desiredNumberScheduled");

	return desired > 0 ? json_int_at(daemonset, "status", "currentNumberScheduled") < desired
			   : !daemonset_selects_no_node(daemonset);
}

bool admission_is_suspected(const struct facts *f, json_object *workload)
{
	return workload == workload_find_ours(f, FACT_DAEMONSETS) && needs_net_admin(workload) &&
	       lacks_pods(workload) && admission_result(f) != ADMISSION_DENIES_ANYWAY;
}

/* Approximates the DaemonSet that the operator has not been able to create. */
static json_object *default_daemonset(const struct facts *f)
{
	json_object *operator_deployment = workload_find_ours(f, FACT_DEPLOYMENTS);
	json_object *o = render_manifest("speaker.yaml");
	const char *account = workload_env(operator_deployment, "METALLB_SPEAKER_SERVICE_ACCOUNT");
	const char *image;

	workload_classify(operator_deployment, &image);
	json_set(speaker_container(o), "{'image':%s}", image);
	json_set(kube_json_get(json_at(o, "spec", "template"), "spec"), "{'serviceAccountName':%s}",
		 *account ? account : "node-speaker");
	return o;
}

json_object *admission_subject(const struct facts *f)
{
	json_object *ours = workload_find_ours(f, FACT_DAEMONSETS);
	json_object *theirs = workload_find_metallb(f, FACT_DAEMONSETS);

	if (admission_is_suspected(f, ours))
		return json_object_get(ours);
	if (blocks_operator(f) && !settings_disable_data_plane(f) &&
	    workload_find_ours(f, FACT_DEPLOYMENTS))
		return ours ? json_object_get(ours) : default_daemonset(f);
	/* The policies admit MetalLB's image and ServiceAccount, and ours may not exist yet. */
	return f->sets & FACTS_DOCTOR && !ours ? json_object_get(theirs) : NULL;
}

/* Returns a copy of the DaemonSet's pod template. Sidecars such as FRR have their own needs. */
static json_object *test_template(json_object *daemonset, bool net_admin)
{
	json_object *source = speaker_container(daemonset), *template = NULL, *container = NULL;
	json_object *added = net_admin ? json_new("[%s]", CAPABILITY) : json_new("[]");

	json_for_each (added_capabilities(source), capability)
		if (!is_net_admin(capability))
			json_append(added, "%p", json_object_get(capability));
	if (json_object_deep_copy(json_at(daemonset, "spec", "template"), &template, NULL) < 0 ||
	    json_object_deep_copy(source, &container, NULL) < 0)
		abort(); /* out of memory */
	json_set(json_child(json_child(container, "securityContext", "{}"), "capabilities", "{}"),
		 "{'add':%p}", added);
	json_set(kube_json_get(template, "spec"), "{'containers':[%p], 'initContainers':[]}",
		 container);
	return template;
}

json_object *admission_test_object(json_object *daemonset, const struct kube_resource *resource,
				   bool net_admin)
{
	const char *name = kube_meta_str(daemonset, "name"), *uid = kube_meta_str(daemonset, "uid");
	json_object *template = test_template(daemonset, net_admin);
	json_object *meta = json_child(template, "metadata", "{}");
	_cleanup_free_ char *prefix = xasprintf("%s-", name);

	/* A policy may select its objects by name, by label or by owner. */
	if (resource == &kube_daemonsets)
		return json_new("{'apiVersion':'apps/v1', 'kind':'DaemonSet', "
				"'metadata':{'name':%s, 'labels'?:%p}, "
				"'spec':{'selector':%p, 'template':%p}}",
				name, json_object_get(json_at(daemonset, "metadata", "labels")),
				json_object_get(json_at(daemonset, "spec", "selector")), template);
	json_set(template, "{'apiVersion':'v1', 'kind':'Pod'}");
	json_set(meta, "{'generateName':%s}", prefix);
	if (*uid)
		json_set(meta,
			 "{'ownerReferences':[{'apiVersion':'apps/v1', 'kind':'DaemonSet', "
			 "'name':%s, 'uid':%s, 'controller':true}]}",
			 name, uid);
	return template;
}

enum admission_result admission_result(const struct facts *f)
{
	json_object *test = f->results[FACT_ADMISSION].value;

	if (!test)
		return ADMISSION_UNTESTED;
	if (!*kube_json_str(test, "kind"))
		return ADMISSION_ALLOWS;
	return json_flag(test, "admittedWithout") ? ADMISSION_DENIES_NET_ADMIN
						  : ADMISSION_DENIES_ANYWAY;
}

void admission_suggest_patch(const struct facts *f, struct fix *fix)
{
	fix_suggest(fix, f->kubectl_flags,
		    "kubectl -n %s patch metallb metallb --type merge -p '%s'", f->ns,
		    "{\"spec\":{\"dataPlane\":{\"enabled\":false}}}");
}

void admission_suggest(const struct facts *f, struct fix *fix)
{
	bool managed = facts_operator_manages_speakers(f);

	buf_printf(&fix->text,
		   "an admission policy denies the capability " CAPABILITY
		   "; allow it for the speakers, or set dataPlane.enabled: false in the %s",
		   managed ? "MetalLB resource" : "Helm values");
	if (managed)
		admission_suggest_patch(f, fix);
}
