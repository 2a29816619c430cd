/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renders the speaker DaemonSet and related objects: starts from the defaults in manifests/ and
 * applies the MetalLB resource and the operator's options. As in the MetalLB Operator, node
 * selectors are merged, tolerations are appended, and affinity and resources are replaced. No I/O.
 */
#include "operator/install/render.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/install/manifests/embed.h"
#include "operator/install/render_impl.h"
#include "operator/secrets/gossip_keys.h"

struct json_object *render_at(struct json_object *o, const char *path)
{
	while (*path) {
		size_t n = strcspn(path, ".");
		_cleanup_free_ char *name = xstrndup(path, n);

		o = json_child(o, name, "{}");
		path += n;
		if (*path == '.')
			path++;
	}
	return o;
}

/* Parses JSON that the API server has already validated. Returns NULL for "". */
static struct json_object *parsed(const char *text)
{
	return *text ? json_tokener_parse(text) : NULL;
}

static void set_parsed(struct json_object *o, const char *name, const char *text)
{
	struct json_object *value = parsed(text);

	if (value)
		json_set(o, "{%s:%p}", name, value);
}

struct json_object *render_manifest(const char *file)
{
	struct err err;

	for (size_t i = 0; i < embedded_manifests_n; i++) {
		const struct embedded_file *e = &embedded_manifests[i];

		if (strcmp(e->name, file) == 0)
			return yaml_parse_one(e->text, e->len, &err);
	}
	return NULL;
}

const char *render_text(struct json_object *o)
{
	return json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN |
							 JSON_C_TO_STRING_NOSLASHESCAPE);
}

static void checksum(const char *text, char out[24])
{
	snprintf(out, 24, "%016" PRIx64, hash_text(HASH_START, text));
}

/* ---- effective settings ---- */

const char *render_log_level(const struct metallb *m, const char *fallback)
{
	return m && *m->log_level ? m->log_level : fallback;
}

const char *render_lb_class(const struct metallb *m, const char *fallback)
{
	return m && *m->load_balancer_class ? m->load_balancer_class : fallback;
}

const char *render_backend(const struct metallb *m, const char *fallback)
{
	return m && *m->bgp_backend ? m->bgp_backend : fallback;
}

/* ---- pods ---- */

static void add_labels(struct json_object *o, const struct labels *labels)
{
	for (size_t i = 0; i < labels->n; i++)
		json_set(o, "{%s:%s}", labels->items[i].key, labels->items[i].value);
}

void render_pods(struct json_object *template, const char *container,
		 const struct metallb_pods *pods, const struct labels *node_selector,
		 const char *tolerations)
{
	struct json_object *spec = render_at(template, "spec");
	struct json_object *extra = parsed(tolerations);
	struct json_object *container_spec =
		json_find(kube_json_get(spec, "containers"), "name", container);

	if (node_selector->n > 0)
		add_labels(render_at(spec, "nodeSelector"), node_selector);
	for (size_t i = 0; i < json_length(extra); i++)
		json_append(json_child(spec, "tolerations", "[]"), "%p",
			    json_object_get(json_object_array_get_idx(extra, i)));
	json_object_put(extra);
	set_parsed(spec, "affinity", pods->affinity);
	json_set(spec, "{'priorityClassName'?:%s}", pods->priority_class_name);
	json_set(spec, "{'runtimeClassName'?:%s}", pods->runtime_class_name);
	if (pods->annotations.n > 0)
		add_labels(render_at(template, "metadata.annotations"), &pods->annotations);
	if (container_spec)
		set_parsed(container_spec, "resources", pods->resources);
}

/* Sets a flag, replacing an earlier value. An empty value changes nothing. */
static void add_arg(struct json_object *args, const char *flag, const char *value)
{
	_cleanup_free_ char *text = xasprintf("--%s=%s", flag, value);
	size_t i, prefix = strlen(text) - strlen(value);

	if (!*value)
		return;
	for (i = 0; i < json_object_array_length(args); i++) {
		const char *arg = json_object_get_string(json_object_array_get_idx(args, i));

		if (arg && strncmp(arg, text, prefix) == 0)
			break;
	}
	json_object_array_put_idx(args, i, json_new("%s", text));
}

static void add_port_arg(struct json_object *args, const char *flag, int64_t port)
{
	_cleanup_free_ char *text = xasprintf("%" PRId64, port);

	add_arg(args, flag, text);
}

static bool is_frrk8s(const char *backend)
{
	return strncmp(backend, "frr-k8s", strlen("frr-k8s")) == 0;
}

static void add_settings(struct json_object *args, const struct metallb *m)
{
	for (size_t i = 0; i < SPEAKER_SETTINGS_N; i++) {
		_cleanup_free_ char *text = speaker_setting_text(m->settings[i]);

		add_arg(args, speaker_settings[i].flag, text);
	}
}

static bool has_data_plane(const struct metallb *m)
{
	return m->data_plane || !m->has_data_plane;
}

/* keepConnections: true implies an unset dataPlane.enabled. */
static bool has_full_data_plane(const struct metallb *m)
{
	return m->has_data_plane ? m->data_plane : m->keep_connections;
}

static void add_resource_args(struct json_object *args, const struct metallb *m,
			      const struct render_env *env)
{
	const char *frr_ns = *m->frrk8s_namespace ? m->frrk8s_namespace : env->frrk8s_namespace;

	add_arg(args, "log-level", m->log_level);
	add_arg(args, "lb-class", render_lb_class(m, env->lb_class));
	if (is_frrk8s(render_backend(m, env->backend)) && *frr_ns) {
		add_arg(args, "frrk8s-namespace", frr_ns);
		if (m->secret_passthrough)
			add_arg(args, "frrk8s-secret-passthrough", "true");
	}
	if (has_full_data_plane(m))
		add_arg(args, "data-plane", "true");
	else if (has_data_plane(m))
		add_arg(args, "default-bypass", "true");
	if (m->has_keep_connections && has_data_plane(m))
		add_arg(args, "keep-connections", m->keep_connections ? "true" : "false");
	add_settings(args, m);
	add_arg(args, "tls-min-version", env->tls_min_version);
	add_arg(args, "tls-cipher-suites", env->tls_cipher_suites);
	add_arg(args, "tls-curve-preferences", env->tls_curves);
}

void render_env_var(struct json_object *container_spec, const char *name, const char *value)
{
	if (*value)
		json_append(json_child(container_spec, "env", "[]"), "{'name':%s, 'value':%s}",
			    name, value);
}

static void remove_named(struct json_object *list, const char *name)
{
	for (size_t i = json_object_array_length(list); i-- > 0;)
		if (strcmp(kube_json_str(json_object_array_get_idx(list, i), "name"), name) == 0)
			json_object_array_del_idx(list, i, 1);
}

/*
 * Sets the named container port, or removes it if `port` is 0. Port 0 disables a listener and is
 * not a valid containerPort.
 */
static void set_port(struct json_object *ports, const char *name, int64_t port)
{
	if (!json_find(ports, "name", name))
		return;
	if (port)
		json_set(json_find(ports, "name", name), "{'containerPort':%jd}", port);
	else
		remove_named(ports, name);
}

/* The pod must declare the port that the speaker will use: the API server rejects a duplicate. */
static void set_heartbeat_port(struct json_object *container_spec, const struct metallb *m,
			       int64_t gossip)
{
	const struct speaker_setting *setting = &speaker_settings[SETTING_HEARTBEAT_PORT];
	_cleanup_free_ char *text = speaker_setting_text(m->settings[SETTING_HEARTBEAT_PORT]);
	int given = (int)strtol(*text ? text : setting->default_value, NULL, 10);
	int port = speaker_heartbeat_port(given, (int)gossip);

	if (port != given)
		add_port_arg(kube_json_get(container_spec, "args"), setting->flag, port);
	set_port(kube_json_get(container_spec, "ports"), "heartbeat", port);
}

static void set_ports(struct json_object *template, struct json_object *container_spec,
		      const struct render_env *env)
{
	struct json_object *ports = kube_json_get(container_spec, "ports");
	_cleanup_free_ char *metrics = xasprintf("%" PRId64, env->metrics_port);
	_cleanup_free_ char *gossip = xasprintf("%" PRId64, env->ml_port);

	set_port(ports, "metricshttps", env->metrics_port);
	set_port(ports, "memberlist-tcp", env->ml_port);
	set_port(ports, "memberlist-udp", env->ml_port);
	json_set(render_at(container_spec, "livenessProbe.httpGet"), "{'port':%jd}",
		 env->health_port);
	json_set(render_at(container_spec, "readinessProbe.httpGet"), "{'port':%jd}",
		 env->health_port);
	json_set(render_at(template, "metadata.annotations"), "{'prometheus.io/port':%s}", metrics);
	render_env_var(container_spec, "METALLB_ML_BIND_PORT", gossip);
}

static void set_gossip_secret(struct json_object *spec, const char *name)
{
	struct json_object *volume =
		json_find(kube_json_get(spec, "volumes"), "name", "memberlist");
	struct json_object *sources = kube_json_get(render_at(volume, "projected"), "sources");
	_cleanup_free_ char *keys = xasprintf("%s" GOSSIP_KEYS_SUFFIX, name);

	json_set(render_at(json_object_array_get_idx(sources, 0), "secret"), "{'name':%s}", name);
	json_set(render_at(json_object_array_get_idx(sources, 1), "secret"), "{'name':%s}", keys);
}

/* Renders the ConfigMap of excluded interfaces, which speakers read only at startup. */
static struct json_object *exclude_l2(const struct metallb *m)
{
	struct json_object *o = render_manifest("exclude_l2.yaml");
	_cleanup_(buf_fini) struct buf text = {0};

	for (size_t i = 0; i < m->exclude_interfaces.n; i++) {
		buf_add_str(&text, i ? ", " : "announcedInterfacesToExclude: [");
		json_write(&text, "%s", m->exclude_interfaces.items[i]);
	}
	if (text.len > 0) {
		buf_add_str(&text, "]\n");
		json_set(render_at(o, "data"), "{'excludel2.yaml':%s}", buf_str(&text));
	}
	return o;
}

static void restart_for_interfaces(const struct metallb *m, struct json_object *template)
{
	struct json_object *o;
	char list_checksum[24];

	if (m->exclude_interfaces.n == 0)
		return;
	o = exclude_l2(m);
	checksum(render_text(o), list_checksum);
	json_object_put(o);
	json_set(render_at(template, "metadata.annotations"), "{%s:%s}", RENDER_EXCLUDE,
		 list_checksum);
}

static void add_capability(struct json_object *container_spec, const char *name)
{
	struct json_object *caps = render_at(container_spec, "securityContext.capabilities");

	json_append(json_child(caps, "add", "[]"), "%s", name);
}

/* The DaemonSet before the fields of the MetalLB resource are applied. */
static struct json_object *speaker_base(const struct render_env *env)
{
	struct json_object *o = render_manifest("speaker.yaml");
	struct json_object *template = render_at(o, "spec.template");
	struct json_object *spec = render_at(template, "spec"), *args = json_new("[]");
	struct json_object *container_spec =
		json_find(kube_json_get(spec, "containers"), "name", RENDER_SPEAKER);

	json_set(spec, "{'serviceAccountName':%s}", env->account);
	json_set(container_spec, "{'image':%s, 'args':%p}", env->image, args);
	add_port_arg(args, "port", env->metrics_port);
	add_port_arg(args, "health-probe-port", env->health_port);
	add_arg(args, "log-level", env->log_level);
	/* Without this Service, nodes are not checked. Enabling them thus needs no rollout. */
	add_arg(args, "canary-service", RENDER_CANARY);
	set_ports(template, container_spec, env);
	set_parsed(spec, "imagePullSecrets", env->pull_secrets);
	if (*env->ml_secret)
		set_gossip_secret(spec, env->ml_secret);
	return o;
}

static struct json_object *speaker(const struct metallb *m, const struct render_env *env)
{
	struct json_object *o = speaker_base(env);
	struct json_object *template = render_at(o, "spec.template");
	struct json_object *spec = render_at(template, "spec");
	struct json_object *container_spec =
		json_find(kube_json_get(spec, "containers"), "name", RENDER_SPEAKER);
	const char *backend = render_backend(m, env->backend);

	add_resource_args(kube_json_get(container_spec, "args"), m, env);
	set_heartbeat_port(container_spec, m, env->ml_port);
	if (*backend && strcmp(backend, "native") != 0)
		render_env_var(container_spec, "METALLB_BGP_TYPE", backend);
	json_set(render_at(o, "metadata.annotations"), "{%s:%s}", RENDER_VERSION, env->version);
	json_set(render_at(o, "metadata.annotations"), "{%s:%s}", RENDER_IMAGE, env->image);
	restart_for_interfaces(m, template);
	if (has_data_plane(m))
		add_capability(container_spec, "NET_ADMIN");
	/* This tells a terminating speaker that the next pod will adopt its data plane rules. */
	if (has_full_data_plane(m))
		json_set(render_at(o, "metadata.annotations"), "{%s:%s}", ANNOTATION_DATA_PLANE,
			 "true");
	if (strtol(m->settings[SETTING_BGP_PORT], NULL, 10) == PORT_BGP)
		add_capability(container_spec, "NET_BIND_SERVICE");
	render_pods(template, RENDER_SPEAKER, &m->speaker, &m->node_selector,
		    m->speaker_tolerations);
	return o;
}

/* ---- the canary ---- */

static struct json_object *canary_daemonset(const struct metallb *m, const struct render_env *env)
{
	/* The fields that make the canary run on the same nodes as the speaker. */
	static const char *const shared[] = {"affinity",         "imagePullSecrets",
					     "nodeSelector",     "priorityClassName",
					     "runtimeClassName", "tolerations"};
	struct json_object *o = render_manifest("canary.yaml"), *speakers = speaker(m, env);
	struct json_object *spec = render_at(o, "spec.template.spec");
	struct json_object *container_spec =
		json_find(kube_json_get(spec, "containers"), "name", RENDER_CANARY);

	for (size_t i = 0; i < ARRAY_SIZE(shared); i++) {
		struct json_object *value =
			kube_json_get(render_at(speakers, "spec.template.spec"), shared[i]);

		if (value)
			json_set(spec, "{%s:%p}", shared[i], json_object_get(value));
	}
	json_object_put(speakers);
	json_set(container_spec, "{'image':%s}", env->image);
	json_set(render_at(o, "metadata.annotations"), "{%s:%s}", RENDER_IMAGE, env->image);
	set_parsed(container_spec, "resources", m->speaker.resources);
	return o;
}

static struct json_object *canary_service(const struct metallb *m)
{
	struct json_object *o = render_manifest("canary_service.yaml");
	struct json_object *ports = kube_json_get(render_at(o, "spec"), "ports");

	if (m->node_check_port)
		json_set(json_object_array_get_idx(ports, 0), "{'nodePort':%jd}",
			 m->node_check_port);
	return o;
}

/* ---- the complete installation ---- */

const struct kube_resource render_pod_monitors = {"monitoring.coreos.com", "v1", "podmonitors",
						  "PodMonitor", true};
const struct kube_resource render_service_monitors = {"monitoring.coreos.com", "v1",
						      "servicemonitors", "ServiceMonitor", true};

void render_set_checksum(struct json_object *o, char out[24])
{
	checksum(render_text(o), out);
	json_set(render_at(o, "metadata.annotations"), "{%s:%s}", RENDER_CHECKSUM, out);
}

static void set_owner(struct json_object *o, const struct meta *metallb)
{
	json_set(render_at(o, "metadata"),
		 "{'ownerReferences':[{'apiVersion':'metallb.io/v1beta1', 'kind':'MetalLB',"
		 " 'name':%s, 'uid':%s, 'controller':true}]}",
		 metallb->name, metallb->uid);
}

/*
 * Adds a rendered object to `out`. `owner` is NULL for the speakers: the garbage collector would
 * otherwise delete them before they have withdrawn their announcements.
 */
static void add(struct rendered_objects *out, const struct kube_resource *resource, const char *ns,
		const struct meta *owner, struct json_object *json)
{
	struct render_object *item = &out->items[out->n++];

	json_set(render_at(json, "metadata"), "{'namespace':%s}", ns);
	if (owner && *owner->uid)
		set_owner(json, owner);
	item->resource = resource;
	item->json = json;
	render_set_checksum(json, item->checksum);
	item->name = kube_meta_str(json, "name");
}

static void add_monitors(struct rendered_objects *out, enum render_monitors which, const char *ns,
			 const struct meta *owner, int64_t port)
{
	static const char *const names[] = {"controller", "speaker"};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		_cleanup_free_ char *pods = xasprintf("pod_monitor_%s.yaml", names[i]);
		_cleanup_free_ char *monitor = xasprintf("service_monitor_%s.yaml", names[i]);
		_cleanup_free_ char *service = xasprintf("monitor_service_%s.yaml", names[i]);

		if (which == MONITORS_POD) {
			add(out, &render_pod_monitors, ns, owner, render_manifest(pods));
		} else if (which == MONITORS_SERVICE) {
			struct json_object *s = render_manifest(service);
			struct json_object *ports = json_at(s, "spec", "ports");

			if (strcmp(names[i], RENDER_SPEAKER) == 0)
				json_set(json_object_array_get_idx(ports, 0), "{'port':%jd}", port);
			add(out, &kube_services, ns, owner, s);
			add(out, &render_service_monitors, ns, owner, render_manifest(monitor));
		}
	}
}

void render_installation(const struct metallb *m, const struct render_env *env,
			 struct rendered_objects *out)
{
	const struct meta *owner = &m->obj.meta;

	out->n = 0;
	add(out, &kube_configmaps, env->ns, owner, exclude_l2(m));
	if (env->network_policy)
		add(out, &kube_networkpolicies, env->ns, owner,
		    render_manifest("network_policy.yaml"));
	add_monitors(out, env->monitors, env->ns, owner, env->metrics_port);
	if (env->monitors == MONITORS_SERVICE && env->webhook_pods)
		add(out, &kube_services, env->ns, owner,
		    render_manifest("monitor_service_webhook.yaml"));
	add(out, &kube_daemonsets, env->ns, NULL, speaker(m, env));
}

void render_canary(const struct metallb *m, const struct render_env *env,
		   struct rendered_objects *out)
{
	const struct meta *owner = &m->obj.meta;

	out->n = 0;
	if (!m->node_checks)
		return;
	if (env->network_policy)
		add(out, &kube_networkpolicies, env->ns, owner,
		    render_manifest("canary_network_policy.yaml"));
	add(out, &kube_daemonsets, env->ns, owner, canary_daemonset(m, env));
	add(out, &kube_services, env->ns, owner, canary_service(m));
}

void render_webhook_policy(struct json_object *source, const char *ns, struct rendered_objects *out)
{
	struct json_object *o = render_manifest("webhook_network_policy.yaml");
	struct json_object *egress = json_at(source, "spec", "egress");

	/* The API server also stores egress rules that policyTypes leaves without effect. */
	json_for_each (json_at(source, "spec", "policyTypes"), type)
		if (egress && type && strcmp(json_object_get_string(type), "Egress") == 0)
			json_set(render_at(o, "spec"),
				 "{'policyTypes':['Ingress', 'Egress'], 'egress':%p}",
				 json_object_get(egress));
	kube_set_owner(render_at(o, "metadata"), &kube_networkpolicies,
		       kube_meta_str(source, "name"), kube_meta_str(source, "uid"));
	out->n = 0;
	add(out, &kube_networkpolicies, ns, NULL, o);
}

void rendered_fini(struct rendered_objects *r)
{
	while (r->n > 0)
		json_object_put(r->items[--r->n].json);
}

void render_default(const char *ns, struct buf *out)
{
	json_write(out,
		   "{'apiVersion':'metallb.io/v1beta1', 'kind':'MetalLB',"
		   " 'metadata':{'name':%s, 'namespace':%s}, 'spec':{}}",
		   RENDER_NAME, ns);
}
