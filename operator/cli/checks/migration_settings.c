/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the settings of MetalLB's workloads that a migration with manifests would lose. Everything
 * that MetalLB's own manifests do not contain is reported, unless the MetalLB resource already has
 * the same setting. If the resource has a field for the setting, the fix is a command that sets the
 * field. No I/O.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/output/words.h"
#include "operator/coexist/workload.h"
#include "operator/install/install_plan.h"
#include "operator/install/render.h"

#define CONTROL_PLANE   "node-role.kubernetes.io/control-plane"
#define MASTER          "node-role.kubernetes.io/master"
#define FIX_ALL_AT_ONCE "delete MetalLB's speaker pods before you install; see the migration guide"

/* One of MetalLB's workloads. All members are borrowed. */
struct source {
	struct checker *ck;
	const char *name; /* for messages */
	/* The fields of the MetalLB resource that configure this workload's successor. */
	const char *config, *selector, *tolerations;
	bool is_speaker;
	json_object *workload, *template, *pod;
};

static bool contains(json_object *list, json_object *value)
{
	json_for_each (list, item)
		if (json_object_equal(item, value))
			return true;
	return false;
}

static bool is_object(json_object *o)
{
	return json_object_is_type(o, json_type_object) && json_object_object_length(o) > 0;
}

/* ---- the MetalLB resource ---- */

/* Returns the resource's field at `path`, which is relative to spec and has at most one dot. */
static json_object *current(const struct source *s, const char *path)
{
	json_object *resource =
		json_find_named(s->ck->f->results[FACT_METALLBS].value, RENDER_NAME);
	_cleanup_free_ char *outer = xstrndup(path, strcspn(path, "."));
	json_object *value = json_at(resource, "spec", outer);

	return strchr(path, '.') ? kube_json_get(value, strchr(path, '.') + 1) : value;
}

/* Adds the command that sets a field of the resource to the last finding. */
static void suggest_patch(const struct source *s, const char *path, json_object *value)
{
	_cleanup_free_ char *outer = xstrndup(path, strcspn(path, "."));
	_cleanup_(json_putp) json_object *patch =
		json_new("{'spec':{%s:%p}}", outer,
			 strchr(path, '.') ? json_new("{%s:%p}", strchr(path, '.') + 1,
						      json_object_get(value))
					   : json_object_get(value));

	check_suggest(s->ck, "kubectl -n %s patch metallb metallb --type merge -p '%s'",
		      s->ck->f->ns, render_text(patch));
}

/* Reports that the setting `what` would be lost unless the field at `path` is set to `value`. */
static void require(const struct source *s, enum severity severity, const char *what,
		    const char *path, json_object *value)
{
	/* Each sync would restore the manifest's values, and the operator would override them. */
	if (strstr(path, "controller") == path && check_gitops_tool(s->workload)) {
		check_report(
			s->ck, severity,
			"patch the Deployments controller and webhook-server of metallb-c.yaml "
			"in your repository, not the MetalLB resource",
			"%s: %s would be lost", s->name, what);
		return;
	}
	if (json_object_equal(current(s, path), value))
		return;
	check_report(s->ck, severity, NULL, "%s: %s would be lost without spec.%s", s->name, what,
		     path);
	suggest_patch(s, path, value);
}

static void report_no_field(const struct source *s, const char *kind, const char *name)
{
	check_report(s->ck, WARN, NULL, "%s: %s %s would be lost", s->name, kind, name);
}

/* ---- scheduling ---- */

/* VIPs depend on where the speakers run. A misplaced operator only delays the migration. */
static enum severity scheduling_severity(const struct source *s)
{
	return s->is_speaker ? BAD : WARN;
}

static void check_tolerations(const struct source *s)
{
	_cleanup_(json_putp) json_object *all = json_new("[]");
	_cleanup_(buf_fini) struct buf lost = {0};

	json_for_each (current(s, s->tolerations), t)
		json_append(all, "%p", json_object_get(t));
	json_for_each (kube_json_get(s->pod, "tolerations"), t) {
		const char *key = kube_json_str(t, "key");

		if (contains(all, t) || (words_contain(CONTROL_PLANE " " MASTER, key) &&
					 json_is(t, "effect", "NoSchedule")))
			continue;
		json_append(all, "%p", json_object_get(t));
		buf_printf(&lost, "%s%s", lost.len ? ", " : "the toleration of ",
			   *key ? key : "all taints");
	}
	if (lost.len > 0)
		require(s, scheduling_severity(s), buf_str(&lost), s->tolerations, all);
}

/* Our speakers always tolerate the control plane taints, so only a selector can keep them out. */
static void check_control_plane_nodes(const struct source *s)
{
	json_for_each (kube_json_get(s->pod, "tolerations"), t)
		if (json_is(t, "key", "") ||
		    words_contain(CONTROL_PLANE " " MASTER, kube_json_str(t, "key")))
			return;
	if (current(s, s->selector) || current(s, "speakerConfig.affinity"))
		return;
	json_for_each (s->ck->f->results[FACT_NODES].value, node) {
		json_object *labels = json_at(node, "metadata", "labels");

		if (!kube_json_get(labels, CONTROL_PLANE) && !kube_json_get(labels, MASTER))
			continue;
		check_report(s->ck, WARN,
			     "exclude these nodes with spec.speakerConfig.affinity of the MetalLB "
			     "resource",
			     "%s does not tolerate the taints of control plane nodes, but the new "
			     "speakers would",
			     s->name);
		return;
	}
}

/* Requires the field at `path` to have every entry of `map` whose key is not in `ignored`. */
static void check_map(const struct source *s, enum severity severity, const char *kind,
		      json_object *map, const char *ignored, const char *path)
{
	_cleanup_(json_putp) json_object *missing = json_new("{}");
	_cleanup_(buf_fini) struct buf lost = {0};

	if (!is_object(map))
		return;
	json_object_object_foreach(map, key, value)
	{
		if (words_contain(ignored, key) ||
		    json_object_equal(kube_json_get(current(s, path), key), value))
			continue;
		json_set(missing, "{%s:%p}", key, json_object_get(value));
		buf_printf(&lost, "%s%s", lost.len ? ", " : kind, key);
	}
	if (lost.len > 0)
		require(s, severity, buf_str(&lost), path, missing);
}

/* Requires speakerConfig or controllerConfig to have the same member `name` as `parent`. */
static void check_config_field(const struct source *s, enum severity severity, json_object *parent,
			       const char *name)
{
	_cleanup_free_ char *path = xasprintf("%s.%s", s->config, name);

	if (is_object(kube_json_get(parent, name)) || *kube_json_str(parent, name))
		require(s, severity, name, path, kube_json_get(parent, name));
}

/* ---- flags and environment variables ---- */

enum value_type { VALUE_TEXT, VALUE_BOOL, VALUE_SECONDS };

/* A flag or variable of MetalLB. Without `field` and `effect`, a nondefault value is just named. */
static const struct option {
	const char *names;    /* separated by spaces */
	const char *defaults; /* values that need no action; NULL for all values */
	const char *field;    /* the equivalent field of the MetalLB resource */
	enum value_type type;
	enum severity severity;
	const char *effect, *fix;
} options[] = {
	{"--lb-class", "", "loadBalancerClass", VALUE_TEXT, BAD},
	{"--log-level", "info", "logLevel", VALUE_TEXT, WARN},
	{"--ignore-exclude-lb", "false", "speakerConfig.ignoreExcludeLB", VALUE_BOOL, BAD},
	{"--ml-wan-config", "false", "speakerConfig.wanConfig", VALUE_BOOL, WARN},
	{"--gratuitous-arp-interval", "0", "speakerGratuitousARPInterval", VALUE_SECONDS, WARN},
	{"--frrk8s-namespace FRRK8S_NAMESPACE", "", "frrk8sConfig.namespace", VALUE_TEXT, BAD},
	{"--frrk8s-secret-passthrough", "false", "frrk8sConfig.secretPassthrough", VALUE_BOOL, BAD},
	{"--port", "9120", .effect = "metrics would be served with HTTPS on port 9120",
	 .fix = "update the scrape configuration"},
	{"--ml-bindport METALLB_ML_BIND_PORT", "7946",
	 .effect = "the new speakers would gossip on port 7946, apart from MetalLB's",
	 .fix = "set MEMBER_LIST_BIND_PORT in the Deployment controller of metallb-c.yaml"},
	{"--ml-secret-name METALLB_ML_SECRET_NAME", "memberlist",
	 .effect = "the new speakers would use the gossip key in Secret memberlist",
	 .fix = "copy the key to that Secret"},
	{"--health-probe-port", "17472"},
	{"--webhook-mode", "enabled"},
	/* These describe the installation itself, or are checked elsewhere. */
	{"--config METALLB_BGP_TYPE METALLB_DEPLOYMENT METALLB_HOST METALLB_ML_LABELS "
	 "METALLB_ML_NAMESPACE METALLB_ML_SECRET_KEY METALLB_ML_SECRET_KEY_PATH METALLB_NAMESPACE "
	 "METALLB_NODE_NAME METALLB_POD_NAME METALLB_POD_UID FRR_CONFIG_FILE "
	 "FRR_RELOADER_PID_FILE"},
	{"METALLB_ML_BIND_ADDR", "status.podIP status.hostIP"},
};

static json_object *option_value(const struct option *o, const char *text)
{
	_cleanup_free_ char *seconds = xasprintf("%ss", text);

	if (o->type == VALUE_BOOL)
		return json_boolean(true);
	return json_new("%s", o->type == VALUE_SECONDS ? seconds : text);
}

/* Checks a flag ("--name") or variable. Omits unknown values, because they may be secret. */
static void check_option(const struct source *s, const char *name, const char *value)
{
	const struct option *o = options;

	while (o < options + ARRAY_SIZE(options) && !words_contain(o->names, name))
		o++;
	bool known = o < options + ARRAY_SIZE(options);
	_cleanup_free_ char *what = xasprintf("%s=%s", name, value);

	if (known && (!o->defaults || !*value || words_contain(o->defaults, value)))
		return;
	/*
	 * The MetalLB Operator always sets these two options. They need no finding, because
	 * "Migrate from the MetalLB Operator" in the migration guide covers them.
	 */
	if (workload_is_from_operator(s->workload) &&
	    words_contain("--webhook-mode METALLB_ML_SECRET_NAME", name))
		return;
	if (known && o->field) {
		_cleanup_(json_putp) json_object *wanted = option_value(o, value);

		require(s, o->severity, what, o->field, wanted);
	} else if (known && o->effect) {
		check_report(s->ck, WARN, o->fix, "%s: %s would be lost; %s", s->name, what,
			     o->effect);
	} else {
		report_no_field(s, *name == '-' ? "flag" : "variable", name);
	}
}

static void check_args(const struct source *s, json_object *args)
{
	const char *flag, *value;

	for (size_t pos = 0; (flag = args_next(args, &pos, &value));) {
		_cleanup_free_ char *name = xasprintf("--%.*s", (int)strcspn(flag, "="), flag);

		check_option(s, name, value);
	}
}

/* ---- pods ---- */

static void check_container(const struct source *s, json_object *container)
{
	_cleanup_(json_putp) json_object *alone =
		json_new("{'spec':{'containers':[%p]}}", json_object_get(container));
	const char *name = kube_json_str(container, "name");

	if (workload_kind_of(alone) == WORKLOAD_UNRELATED) {
		/* The speaker's own BGP implementation replaces FRR's containers. */
		if (!words_contain("frr frr-metrics reloader cp-frr-files cp-metrics cp-reloader",
				   name))
			report_no_field(s, "container", name);
		return;
	}
	check_config_field(s, WARN, container, "resources");
	check_args(s, kube_json_get(container, "command"));
	check_args(s, kube_json_get(container, "args"));
	json_for_each (kube_json_get(container, "env"), var) {
		const char *field =
			json_str_at(kube_json_get(var, "valueFrom"), "fieldRef", "fieldPath");

		check_option(s, kube_json_str(var, "name"),
			     *field ? field : kube_json_str(var, "value"));
	}
	if (json_count(kube_json_get(container, "envFrom")) > 0)
		report_no_field(s, "field", "envFrom");
}

/* Reports the members of `o` that are not in `known`. */
static void check_members(const struct source *s, const char *kind, json_object *o,
			  const char *known)
{
	if (!is_object(o))
		return;
	json_object_object_foreach(o, key, value)
	{
		if (value && !words_contain(known, key))
			report_no_field(s, kind, key);
	}
}

static void check_other_fields(const struct source *s)
{
	check_members(
		s, "field", s->pod,
		"affinity containers dnsPolicy hostNetwork initContainers nodeSelector "
		"priorityClassName restartPolicy runtimeClassName schedulerName securityContext "
		"serviceAccount serviceAccountName shareProcessNamespace "
		"terminationGracePeriodSeconds tolerations volumes");
	if (*kube_json_str(s->pod, "dnsPolicy") && !json_is(s->pod, "dnsPolicy", "ClusterFirst"))
		report_no_field(s, "field", "dnsPolicy");
	if (*kube_json_str(s->pod, "schedulerName") &&
	    !json_is(s->pod, "schedulerName", "default-scheduler"))
		report_no_field(s, "field", "schedulerName");
	check_members(s, "pod label", json_at(s->template, "metadata", "labels"), "app component");
	json_for_each (kube_json_get(s->pod, "volumes"), volume)
		if (!words_contain("cert memberlist memberlist-config metallb-excludel2 frr-conf "
				   "frr-lib frr-log "
				   "frr-sockets frr-startup frr-tmp metrics reloader",
				   kube_json_str(volume, "name")))
			report_no_field(s, "volume", kube_json_str(volume, "name"));
}

static void check_pod(const struct source *s)
{
	_cleanup_free_ char *annotations = xasprintf("%s.annotations", s->config);

	check_tolerations(s);
	check_map(s, scheduling_severity(s), "the node selector ",
		  kube_json_get(s->pod, "nodeSelector"), "kubernetes.io/os beta.kubernetes.io/os",
		  s->selector);
	check_config_field(s, scheduling_severity(s), s->pod, "affinity");
	if (!json_is(s->pod, "priorityClassName",
		     s->is_speaker ? "system-node-critical" : "system-cluster-critical"))
		check_config_field(s, WARN, s->pod, "priorityClassName");
	check_config_field(s, WARN, s->pod, "runtimeClassName");
	check_map(s, WARN, "the pod annotation ", json_at(s->template, "metadata", "annotations"),
		  "prometheus.io/port prometheus.io/scheme prometheus.io/scrape "
		  "kubectl.kubernetes.io/default-container kubectl.kubernetes.io/restartedAt",
		  annotations);
	json_for_each (kube_json_get(s->pod, "containers"), container)
		check_container(s, container);
	json_for_each (kube_json_get(s->pod, "initContainers"), container)
		check_container(s, container);
	check_other_fields(s);
}

/* ---- the speakers ---- */

/* Returns the list of patterns in a ConfigMap metallb-excludel2, or NULL. The caller owns it. */
static json_object *excluded_in(json_object *map)
{
	const char *text = json_str_at(map, "data", "excludel2.yaml");
	_cleanup_(json_putp) json_object *doc =
		yaml_parse_one(text, strlen(text), &(struct err){0});

	return json_object_get(kube_json_get(doc, "announcedInterfacesToExclude"));
}

/* Joins the items of `list` that `other` lacks. The caller frees the result. */
static char *difference(json_object *list, json_object *other)
{
	_cleanup_(json_putp) json_object *missing = json_new("[]");

	json_for_each (list, item)
		if (item && !contains(other, item))
			json_append(missing, "%p", json_object_get(item));
	return json_join(missing);
}

static void check_excluded_interfaces(const struct source *s)
{
	static const char path[] = "speakerConfig.excludeInterfaces";
	json_object *map =
		json_find_named(s->ck->f->results[FACT_CONFIGMAPS].value, INSTALL_EXCLUDE);
	_cleanup_(json_putp) json_object *ours = render_manifest("exclude_l2.yaml");
	_cleanup_(json_putp) json_object *defaults = excluded_in(ours), *before = excluded_in(map);
	json_object *after = json_count(current(s, path)) > 0 ? current(s, path) : defaults;

	/*
	 * Under the MetalLB Operator, there is nothing to carry over: users cannot change its list
	 * of excluded interfaces, and its MetalLB CRD would prune our field for that list.
	 */
	if (!map || workload_is_from_operator(s->workload))
		return;
	if (json_count(before) == 0) { /* An empty field would select the defaults. */
		json_object_put(before);
		before = json_new("[%s]", "^lo$");
	}
	_cleanup_free_ char *lost = difference(before, after), *added = difference(after, before);

	if (*lost)
		check_report(s->ck, BAD, NULL,
			     "ConfigMap " INSTALL_EXCLUDE
			     ": the exclusion of %s would be lost without spec.%s",
			     lost, path);
	else if (*added)
		check_report(s->ck, WARN, NULL,
			     "ConfigMap " INSTALL_EXCLUDE
			     ": interfaces that match %s would also be excluded",
			     added);
	if (*lost || *added)
		suggest_patch(s, path, before);
}

static void check_frr_k8s_backend(const struct source *s)
{
	const char *backend = json_object_get_string(current(s, "bgpBackend"));
	_cleanup_(json_putp) json_object *wanted = json_new("'frr-k8s'");

	if (!strstr(workload_env(s->workload, "METALLB_BGP_TYPE"), "frr-k8s"))
		return;
	if (check_gitops_tool(s->workload))
		check_report(s->ck, WARN, "keep the objects of frr-k8s in your repository",
			     "metallb-c.yaml does not include frr-k8s, and pruning frr-k8s would "
			     "close the BGP sessions of all nodes");
	if (backend && strstr(backend, "frr-k8s"))
		return;
	if (json_count(s->ck->f->results[FACT_PEERS].value) > 0) {
		check_report(s->ck, BAD, NULL,
			     "frr-k8s would keep MetalLB's BGP sessions and routes, and no speaker "
			     "would update them without spec.bgpBackend");
		suggest_patch(s, "bgpBackend", wanted);
	} else {
		check_report(s->ck, WARN,
			     "delete frr-k8s after the migration, unless it has other users",
			     "frr-k8s would keep running, but the new speakers would not use it");
	}
}

/*
 * Returns the image whose tag gives MetalLB's version. Prefers the controller's image, because the
 * speakers may already run our image.
 */
static const char *versioned_image(const struct source *s)
{
	const char *image;

	workload_classify(workload_find_metallb(s->ck->f, FACT_DEPLOYMENTS) ?: s->workload, &image);
	return image;
}

/* Reports whether the image's tag is a version before 0.MINOR.PATCH. */
static bool is_older(const char *image, long minor, long patch)
{
	const char *tag = strstr(image, ":v0.") ? strstr(image, ":v0.") : strstr(image, ":0.");
	char *end;

	if (!tag)
		return false;
	long found = strtol(strchr(tag, '.') + 1, &end, 10);

	return found < minor ||
	       (found == minor && *end == '.' && strtol(end + 1, NULL, 10) < patch);
}

/* Reports speakers that would not agree with ours on the owners of VIPs during the rollout. */
static void check_gossip(const struct source *s)
{
	/* MetalLB 0.14.2 changed the gossip cipher. */
	if (s->workload && is_older(versioned_image(s), 14, 2))
		check_report(s->ck, WARN,
			     check_is_from_chart(s->workload) ? "upgrade MetalLB before you migrate"
							      : FIX_ALL_AT_ONCE,
			     "%s is older than v0.14.2 and cannot gossip with the new speakers",
			     s->name);
}

/* The MetalLB Operator renders MetalLB's chart, so its workloads have Helm's labels too. */
bool check_is_from_chart(json_object *workload)
{
	return json_is(json_at(workload, "metadata", "labels"), "app.kubernetes.io/managed-by",
		       "Helm") &&
	       !workload_is_from_operator(workload);
}

const char *check_gitops_tool(json_object *workload)
{
	static const char instance[] = "app.kubernetes.io/instance";
	json_object *labels = json_at(workload, "metadata", "labels");
	json_object *pod_labels =
		json_at(json_at(workload, "spec", "template"), "metadata", "labels");

	if (kube_json_get(labels, "helm.toolkit.fluxcd.io/name") ||
	    kube_json_get(labels, "kustomize.toolkit.fluxcd.io/name"))
		return "Flux";
	if (*render_annotation(workload, "argocd.argoproj.io/tracking-id") ||
	    kube_json_get(labels, "argocd.argoproj.io/instance"))
		return "Argo CD";
	/* Argo CD 2 only sets the instance label, and renders a chart without a release. */
	bool is_rendered = check_is_from_chart(workload) &&
			   !*render_annotation(workload, "meta.helm.sh/release-name");

	if (kube_json_get(labels, instance) &&
	    (is_rendered || !kube_json_get(pod_labels, instance)))
		return "Argo CD or a similar tool";
	return NULL;
}

static void source_init(struct source *s, enum fact fact)
{
	s->workload = workload_find_metallb(s->ck->f, fact);
	s->template = json_at(s->workload, "spec", "template");
	s->pod = kube_json_get(s->template, "spec");
}

/* Our chart accepts the same values and warns about unused ones, but cannot see old defaults. */
static void check_chart_defaults(const struct source *s)
{
	if (is_older(versioned_image(s), 16, 0))
		check_report(s->ck, WARN,
			     "scrape with a token, as the chart's ServiceMonitors do; see the "
			     "metrics reference",
			     "%s: its metrics would move from HTTP to HTTPS, and from port 7472 to "
			     "9120 unless prometheus.metricsPort is set",
			     s->name);
}

void check_lost_settings(struct checker *ck)
{
	struct source speaker = {
		ck,  "MetalLB's speaker", "speakerConfig", "nodeSelector", "speakerTolerations",
		true};
	struct source controller = {ck, "MetalLB's controller", "controllerConfig",
				    "controllerNodeSelector", "controllerTolerations"};

	source_init(&speaker, FACT_DAEMONSETS);
	source_init(&controller, FACT_DEPLOYMENTS);
	if (check_is_from_chart(speaker.workload)) {
		check_chart_defaults(&speaker);
	} else if (speaker.workload) {
		check_pod(&speaker);
		check_control_plane_nodes(&speaker);
		check_excluded_interfaces(&speaker);
		check_frr_k8s_backend(&speaker);
	}
	check_gossip(&speaker);
	if (check_is_from_chart(controller.workload))
		check_chart_defaults(&controller);
	else if (controller.workload)
		check_pod(&controller);
	if (workload_is_from_operator(speaker.workload))
		return; /* check_migration() reports the MetalLB Operator while it exists. */
	json_for_each (json_at(speaker.workload, "metadata", "ownerReferences"), owner)
		check_report(ck, WARN, "delete that operator's Deployment before you migrate",
			     "%s is owned by %s %s, whose operator would recreate it", speaker.name,
			     kube_json_str(owner, "kind"), kube_json_str(owner, "name"));
}
