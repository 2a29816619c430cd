/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manifest rendering from the MetalLB resource and the environment, and drift detection.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "operator/install/render.h"
#include "operator/secrets/gossip_keys.h"
#include "tests/unit/support/quotes.h"

#define HEAD                                                                                       \
	"{'apiVersion':'metallb.io/v1beta1','kind':'MetalLB','metadata':{'name':'metallb',"        \
	"'namespace':'ns','uid':'u1'},'spec':"

static const struct render_env default_env = {
	.ns = "ns",
	.version = "1.0",
	.image = "reg/metallb-c:1",
	.account = "node-speaker",
	.pull_secrets = "",
	.ml_secret = "memberlist",
	.log_level = "info",
	.lb_class = "",
	.backend = "",
	.frrk8s_namespace = "",
	.tls_min_version = "",
	.tls_cipher_suites = "",
	.tls_curves = "",
	.metrics_port = 9120,
	.health_port = 17472,
	.ml_port = 7946,
	.network_policy = true,
};

static struct metallb *resource(const char *spec)
{
	_cleanup_free_ char *text = xasprintf(HEAD "%s}", spec);
	json_object *json = json_tokener_parse(text);
	struct err err;
	struct api_object *o = api_decode(API_METALLB, json, &err);

	json_object_put(json);
	if (!o)
		fail_msg("%s", err.msg);
	return (struct metallb *)(void *)o;
}

static void resource_free(struct metallb *m)
{
	if (m)
		arena_free(m->obj.arena);
}

/*
 * Returns the value at a path like "a.b[2].c" as text, or "". [name] selects a list item by name.
 */
static const char *lookup(json_object *o, const char *path)
{
	while (*path && o) {
		size_t n = strcspn(path, "./[");
		_cleanup_free_ char *name = NULL;

		if (*path == '[') {
			n = strcspn(path, "]");
			name = xstrndup(path + 1, n - 1);
			json_object *list = o;

			o = NULL;
			for (size_t i = 0; i < json_object_array_length(list); i++) {
				json_object *item = json_object_array_get_idx(list, i);
				_cleanup_free_ char *index = xasprintf("%zu", i);

				if (strcmp(index, name) == 0 ||
				    strcmp(kube_json_str(item, "name"), name) == 0)
					o = item;
			}
			path += n + 1;
		} else if (*path == '/') { /* the rest of the path is one key */
			o = kube_json_get(o, path + 1);
			break;
		} else {
			name = xstrndup(path, n);
			o = kube_json_get(o, name);
			path += n;
		}
		path += *path == '.';
	}
	if (!o)
		return "";
	return json_object_is_type(o, json_type_string)
		       ? json_object_get_string(o)
		       : json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN |
								   JSON_C_TO_STRING_NOSLASHESCAPE);
}

static bool has_value(json_object *o, const char *path, const char *want)
{
	_cleanup_free_ char *text = double_quoted(want);

	return strcmp(lookup(o, path), text) == 0;
}

#define SPEAKER "spec.template.spec.containers[speaker]"

static void test_ports(void **state)
{
	static const struct {
		int gossip, metrics;
		const char *spec, *path, *want;
	} cases[] = {
		{7946, 9120, "{}", SPEAKER ".ports[heartbeat].containerPort", "7947"},
		{7947, 9120, "{}", SPEAKER ".ports[heartbeat].containerPort", "7949"},
		{7947, 9120, "{}", SPEAKER ".args[5]", "--heartbeat-port=7949"},
		{7947, 9120, "{'speakerConfig':{'heartbeatPort':7947}}",
		 SPEAKER ".ports[heartbeat].containerPort", "7949"},
		{7947, 9120, "{'speakerConfig':{'heartbeatPort':8000}}",
		 SPEAKER ".ports[heartbeat].containerPort", "8000"},
		{7946, 9120, "{'speakerConfig':{'heartbeatPort':0}}", SPEAKER ".ports[heartbeat]",
		 ""},
		{7946, 0, "{}", SPEAKER ".ports[metricshttps]", ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct metallb *m = resource(cases[i].spec);
		struct render_env env = default_env;
		struct rendered_objects r;

		env.ml_port = cases[i].gossip;
		env.metrics_port = cases[i].metrics;
		render_installation(m, &env, &r);
		assert_json_text(lookup(r.items[r.n - 1].json, cases[i].path), cases[i].want);
		rendered_fini(&r);
		resource_free(m);
	}
}

static void test_speaker(void **state)
{
	static const struct {
		const char *spec, *path, *want;
	} cases[] = {
		/* defaults */
		{"{}", "metadata.namespace", "ns"},
		{"{}", "metadata.annotations/metallb.io/version", "1.0"},
		{"{}", "metadata.ownerReferences", ""},
		{"{}", "spec.updateStrategy.rollingUpdate.maxUnavailable", "1"},
		{"{}", "spec.selector.matchLabels", "{'app':'metallb','component':'speaker'}"},
		{"{}", "spec.template.spec.terminationGracePeriodSeconds", "30"},
		{"{}", "spec.template.spec.nodeSelector", "{'kubernetes.io/os':'linux'}"},
		{"{}", "spec.template.spec.affinity", ""},
		{"{}", "spec.template.spec.serviceAccountName", "node-speaker"},
		{"{}", "spec.template.spec.imagePullSecrets", ""},
		{"{}", "spec.template.spec.volumes[memberlist].projected.sources",
		 "[{'secret':{'name':'memberlist','optional':true}},"
		 "{'secret':{'name':'memberlist-keys','optional':true}}]"},
		{"{}", SPEAKER ".image", "reg/metallb-c:1"},
		{"{}", SPEAKER ".args",
		 "['--port=9120','--health-probe-port=17472','--log-level=info',"
		 "'--canary-service=canary','--default-bypass=true']"},
		{"{}", SPEAKER ".securityContext.capabilities",
		 "{'drop':['ALL'],'add':['NET_RAW','NET_ADMIN']}"},
		{"{'dataPlane':{'enabled':null}}", SPEAKER ".args[4]", "--default-bypass=true"},
		{"{'dataPlane':{'keepConnections':false}}", SPEAKER ".args[5]",
		 "--keep-connections=false"},
		{"{'dataPlane':{'enabled':null}}", SPEAKER ".securityContext.capabilities",
		 "{'drop':['ALL'],'add':['NET_RAW','NET_ADMIN']}"},
		{"{'dataPlane':{'keepConnections':true}}", SPEAKER ".args[4]", "--data-plane=true"},
		{"{'dataPlane':{'keepConnections':true}}",
		 "metadata.annotations/metallb.io/data-plane", "true"},
		{"{'dataPlane':{'enabled':false,'keepConnections':true}}", SPEAKER ".args",
		 "['--port=9120','--health-probe-port=17472','--log-level=info',"
		 "'--canary-service=canary']"},
		{"{'dataPlane':{'enabled':false}}", SPEAKER ".securityContext.capabilities",
		 "{'drop':['ALL'],'add':['NET_RAW']}"},
		{"{'dataPlane':{'enabled':false}}", "metadata.annotations/metallb.io/data-plane",
		 ""},
		{"{'speakerConfig':{'bgpListenPort':179}}", SPEAKER ".securityContext.capabilities",
		 "{'drop':['ALL'],'add':['NET_RAW','NET_ADMIN','NET_BIND_SERVICE']}"},
		{"{}", "metadata.annotations/metallb.io/data-plane", ""},
		{"{'dataPlane':{'enabled':true}}", SPEAKER ".securityContext.capabilities",
		 "{'drop':['ALL'],'add':['NET_RAW','NET_ADMIN']}"},
		{"{'dataPlane':{'enabled':true}}", SPEAKER ".args",
		 "['--port=9120','--health-probe-port=17472','--log-level=info',"
		 "'--canary-service=canary','--data-plane=true']"},
		{"{'dataPlane':{'enabled':true}}", "metadata.annotations/metallb.io/data-plane",
		 "true"},
		{"{}", SPEAKER ".env[METALLB_BGP_TYPE]", ""},
		{"{}", SPEAKER ".env[METALLB_ML_BIND_PORT].value", "7946"},
		/* Resource requests make the speaker one of the last pods to be evicted. */
		{"{}", SPEAKER ".resources.requests", "{'cpu':'20m','memory':'32Mi'}"},
		{"{}", "spec.template.spec.priorityClassName", "system-node-critical"},
		/* The MetalLB resource cannot override the image. */
		{"{'image':'other'}", SPEAKER ".image", "reg/metallb-c:1"},
		{"{'nodeSelector':{'zone':'a'}}", "spec.template.spec.nodeSelector",
		 "{'kubernetes.io/os':'linux','zone':'a'}"},
		{"{'nodeSelector':{'kubernetes.io/os':'plan9'}}", "spec.template.spec.nodeSelector",
		 "{'kubernetes.io/os':'plan9'}"},
		{"{'speakerTolerations':[{'operator':'Exists'}]}",
		 "spec.template.spec.tolerations[2]", "{'operator':'Exists'}"},
		{"{'speakerTolerations':[{'operator':'Exists'}]}",
		 "spec.template.spec.tolerations[1].key", "node-role.kubernetes.io/control-plane"},
		{"{'speakerConfig':{'affinity':{'podAffinity':{}}}}", "spec.template.spec.affinity",
		 "{'podAffinity':{}}"},
		{"{'speakerConfig':{'priorityClassName':'high'}}",
		 "spec.template.spec.priorityClassName", "high"},
		{"{'speakerConfig':{'runtimeClassName':'kata'}}",
		 "spec.template.spec.runtimeClassName", "kata"},
		{"{'speakerConfig':{'resources':{'limits':{'cpu':'1'}}}}", SPEAKER ".resources",
		 "{'limits':{'cpu':'1'}}"},
		{"{'speakerConfig':{'annotations':{'a':'b'}}}",
		 "spec.template.metadata.annotations.a", "b"},
		{"{'speakerConfig':{'annotations':{'a':'b'}}}", "metadata.annotations.a", ""},
		/* Controller settings do not affect the speaker. */
		{"{'controllerConfig':{'priorityClassName':'high'}}",
		 "spec.template.spec.priorityClassName", "system-node-critical"},
		{"{'controllerNodeSelector':{'zone':'a'}}", "spec.template.spec.nodeSelector",
		 "{'kubernetes.io/os':'linux'}"},
		{"{'logLevel':'debug'}", SPEAKER ".args[2]", "--log-level=debug"},
		{"{'loadBalancerClass':'x/y'}", SPEAKER ".args[4]", "--lb-class=x/y"},
		{"{'bgpBackend':'native'}", SPEAKER ".env[METALLB_BGP_TYPE]", ""},
		{"{'bgpBackend':'frr'}", SPEAKER ".env[METALLB_BGP_TYPE].value", "frr"},
		{"{'bgpBackend':'frr-k8s'}", SPEAKER ".args[5]", ""},
		{"{'bgpBackend':'frr-k8s-external','frrk8sConfig':{'namespace':'f',"
		 "'secretPassthrough':true}}",
		 SPEAKER ".args[4]", "--frrk8s-namespace=f"},
		{"{'bgpBackend':'frr-k8s-external','frrk8sConfig':{'namespace':'f',"
		 "'secretPassthrough':true}}",
		 SPEAKER ".args[5]", "--frrk8s-secret-passthrough=true"},
		{"{'bgpBackend':'frr','frrk8sConfig':{'namespace':'f'}}", SPEAKER ".args[5]", ""},
		{"{'speakerConfig':{'ignoreExcludeLB':true}}", SPEAKER ".args[5]",
		 "--ignore-exclude-lb=true"},
		/* Explicit settings are passed as flags, even if they equal the default. */
		{"{'speakerConfig':{'wanConfig':true}}", SPEAKER ".args[5]",
		 "--ml-wan-config=true"},
		{"{'speakerConfig':{'heartbeatPort':7000}}", SPEAKER ".args[5]",
		 "--heartbeat-port=7000"},
		{"{'speakerGratuitousARPInterval':'1m'}", SPEAKER ".args[5]",
		 "--gratuitous-arp-interval=1m"},
		{"{}", "spec.template.metadata.annotations/metallb.io/exclude-interfaces", ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct metallb *m = resource(cases[i].spec);
		struct rendered_objects r;

		render_installation(m, &default_env, &r);
		json_object *ds = r.items[r.n - 1].json;

		if (!has_value(ds, cases[i].path, cases[i].want))
			fail_msg("%s: %s is %s, not %s", cases[i].spec, cases[i].path,
				 lookup(ds, cases[i].path), cases[i].want);
		rendered_fini(&r);
		resource_free(m);
	}
}

/* Changing the excluded interfaces changes the pod template, which restarts the speakers. */
static void test_interfaces(void **state)
{
	static const char *const specs[] = {
		"{}", "{'speakerConfig':{'excludeInterfaces':['^wg.*','a\\\\.b']}}",
		"{'speakerConfig':{'excludeInterfaces':['^wg.*']}}"};
	char *checksums[3];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(specs); i++) {
		struct metallb *m = resource(specs[i]);
		struct rendered_objects r;

		render_installation(m, &default_env, &r);
		const char *text = lookup(r.items[0].json, "data/excludel2.yaml");

		assert_int_equal(strstr(text, "^docker.*") != NULL, i == 0);
		if (i == 1)
			assert_json_text(text,
					 "announcedInterfacesToExclude: ['^wg.*', 'a\\\\.b']\n");
		checksums[i] = xstrdup(
			lookup(r.items[r.n - 1].json,
			       "spec.template.metadata.annotations/metallb.io/exclude-interfaces"));
		rendered_fini(&r);
		resource_free(m);
	}
	assert_string_not_equal(checksums[1], checksums[2]);
	for (size_t i = 0; i < ARRAY_SIZE(checksums); i++)
		free(checksums[i]);
}

static void test_environment(void **state)
{
	static const struct {
		const char *path, *want;
	} cases[] = {
		{SPEAKER ".args[0]", "--port=7777"},
		{SPEAKER ".args[1]", "--health-probe-port=7778"},
		{SPEAKER ".args[2]", "--log-level=warn"},
		{SPEAKER ".args[4]", "--lb-class=c"},
		{SPEAKER ".args[6]", "--tls-min-version=VersionTLS12"},
		{SPEAKER ".args[7]", "--tls-cipher-suites=S"},
		{SPEAKER ".args[8]", "--tls-curve-preferences=29"},
		{SPEAKER ".env[METALLB_BGP_TYPE].value", "frr"},
		{SPEAKER ".env[METALLB_ML_BIND_PORT].value", "7779"},
		{SPEAKER ".ports[metricshttps].containerPort", "7777"},
		{SPEAKER ".ports[memberlist-tcp].containerPort", "7779"},
		{SPEAKER ".ports[memberlist-udp].containerPort", "7779"},
		{SPEAKER ".readinessProbe.httpGet.port", "7778"},
		{SPEAKER ".livenessProbe.httpGet.port", "7778"},
		{"spec.template.metadata.annotations/prometheus.io/port", "7777"},
		{"spec.template.spec.imagePullSecrets", "[{'name':'s'}]"},
		{"spec.template.spec.volumes[memberlist].projected.sources",
		 "[{'secret':{'name':'key','optional':true}},{'secret':{'name':'key-keys',"
		 "'optional':true}}]"},
	};
	struct render_env env = default_env;
	struct metallb *m = resource("{}");
	struct rendered_objects r;

	(void)state;
	env.metrics_port = 7777;
	env.health_port = 7778;
	env.ml_port = 7779;
	env.log_level = "warn";
	env.lb_class = "c";
	env.backend = "frr";
	env.pull_secrets = "[{'name':'s'}]";
	env.ml_secret = "key";
	env.tls_min_version = "VersionTLS12";
	env.tls_cipher_suites = "S";
	env.tls_curves = "29";
	render_installation(m, &env, &r);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_json_text(lookup(r.items[r.n - 1].json, cases[i].path), cases[i].want);
	rendered_fini(&r);
	resource_free(m);
}

/* The canary runs wherever the speaker does, and gets its resources. */
static void test_canary(void **state)
{
	static const char *const shared[] = {"affinity",         "imagePullSecrets",
					     "nodeSelector",     "priorityClassName",
					     "runtimeClassName", "tolerations"};
	struct metallb *m =
		resource("{'nodeSelector':{'a':'b'},'speakerTolerations':[{'key':'k'}],"
			 "'nodeChecks':{'enabled':true,'nodePort':30949},"
			 "'speakerConfig':{'affinity':{'nodeAffinity':{}},'runtimeClassName':'r',"
			 "'resources':{'requests':{'memory':'1Gi'}}}}");
	struct render_env env = default_env;
	struct rendered_objects speakers, r;
	json_object *spec, *speaker_spec;

	(void)state;
	env.pull_secrets = "[{'name':'s'}]";
	render_installation(m, &env, &speakers);
	render_canary(m, &env, &r);
	assert_int_equal(r.n, 3);
	spec = json_tokener_parse(lookup(r.items[1].json, "spec.template.spec"));
	speaker_spec = json_tokener_parse(
		lookup(speakers.items[speakers.n - 1].json, "spec.template.spec"));
	for (size_t i = 0; i < ARRAY_SIZE(shared); i++) {
		assert_string_not_equal(lookup(spec, shared[i]), "");
		assert_string_equal(lookup(spec, shared[i]), lookup(speaker_spec, shared[i]));
	}
	assert_string_equal(lookup(spec, "hostNetwork"), "");
	assert_string_equal(lookup(spec, "containers[canary].image"), env.image);
	assert_string_equal(lookup(spec, "containers[canary].resources.requests.memory"), "1Gi");
	assert_string_equal(lookup(r.items[2].json, "spec.externalTrafficPolicy"), "Local");
	assert_non_null(strstr(lookup(r.items[2].json, "spec.ports"), "\"nodePort\":30949"));
	json_object_put(spec);
	json_object_put(speaker_spec);
	rendered_fini(&r);
	rendered_fini(&speakers);
	resource_free(m);

	m = resource("{}");
	render_canary(m, &env, &r);
	assert_int_equal(r.n, 0);
	resource_free(m);
}

static void test_objects(void **state)
{
	static const struct {
		bool policy;
		enum render_monitors monitors;
		const char *names[RENDER_OBJECTS_MAX + 1];
	} cases[] = {
		{false, MONITORS_NONE, {"ConfigMap metallb-excludel2", "DaemonSet speaker"}},
		{true,
		 MONITORS_NONE,
		 {"ConfigMap metallb-excludel2", "NetworkPolicy controller", "DaemonSet speaker"}},
		{false,
		 MONITORS_POD,
		 {"ConfigMap metallb-excludel2", "PodMonitor controller", "PodMonitor speaker",
		  "DaemonSet speaker"}},
		{true,
		 MONITORS_SERVICE,
		 {"ConfigMap metallb-excludel2", "NetworkPolicy controller",
		  "Service controller-monitor-service", "ServiceMonitor controller-monitor",
		  "Service speaker-monitor-service", "ServiceMonitor speaker-monitor",
		  "DaemonSet speaker"}},
	};
	struct metallb *m = resource("{}");

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct render_env env = default_env;
		struct rendered_objects r;

		env.network_policy = cases[i].policy;
		env.monitors = cases[i].monitors;
		render_installation(m, &env, &r);
		for (size_t k = 0; k < r.n; k++) {
			const struct render_object *o = &r.items[k];
			_cleanup_free_ char *name =
				xasprintf("%s %s", kube_json_str(o->json, "kind"), o->name);

			assert_non_null(cases[i].names[k]);
			assert_string_equal(name, cases[i].names[k]);
			assert_string_equal(o->resource->kind, kube_json_str(o->json, "kind"));
			assert_string_equal(lookup(o->json, "metadata.namespace"), "ns");
			assert_string_equal(lookup(o->json, "metadata.labels.app"), "metallb");
			assert_string_equal(render_annotation(o->json, RENDER_CHECKSUM),
					    o->checksum);
			if (o->resource != &kube_daemonsets)
				assert_string_equal(
					lookup(o->json, "metadata.ownerReferences[0].uid"), "u1");
			/* YAML 1.1 has no escaped slash. */
			assert_null(strstr(render_text(o->json), "\\/"));
		}
		assert_null(cases[i].names[r.n]);
		rendered_fini(&r);
	}
	resource_free(m);
}

static json_object *modified_copy(const json_object *from, const char *path, const char *json)
{
	json_object *copy = NULL, *o;
	_cleanup_free_ char *head = xstrdup(path);
	char *key = strrchr(head, '/');

	json_object_deep_copy((json_object *)(uintptr_t)from, &copy, NULL);
	o = copy;
	*key++ = '\0';
	for (char *p = strtok(head, "/"); p; p = strtok(NULL, "/"))
		o = *p >= '0' && *p <= '9' ? json_object_array_get_idx(o, (size_t)atoi(p))
					   : kube_json_get(o, p);
	assert_non_null(o);
	if (strcmp(key, "-") == 0)
		json_object_array_add(o, json_tokener_parse(json));
	else if (!json)
		json_object_object_del(o, key);
	else
		json_object_object_add(o, key, json_tokener_parse(json));
	return copy;
}

enum drift { DRIFT_NONE, DRIFT_FIELDS, DRIFT_EXTRA_ENTRIES };

static enum drift drift_of(const struct render_object *desired, json_object *live)
{
	if (render_has_additions(desired, live))
		return DRIFT_EXTRA_ENTRIES;
	return render_is_applied(desired, live) ? DRIFT_NONE : DRIFT_FIELDS;
}

static void test_drift(void **state)
{
	static const struct {
		const char *path, *json;
		enum drift want;
	} cases[] = {
		{"metadata/uid", "'1'", DRIFT_NONE},
		{"status", "{}", DRIFT_NONE},
		{"kind", NULL, DRIFT_NONE}, /* List items have no kind. */
		{"spec/template/spec/dnsPolicy", "'ClusterFirst'", DRIFT_NONE},
		{"spec/template/spec/containers/0/ports/0/hostPort", "9120", DRIFT_NONE},
		{"spec/template/metadata/annotations/kubectl.kubernetes.io", "'x'", DRIFT_NONE},
		{"spec/template/spec/containers/0/image", "'evil'", DRIFT_FIELDS},
		{"spec/template/spec/hostNetwork", NULL, DRIFT_FIELDS},
		{"spec/template/spec/tolerations/-", "{'operator':'Exists'}", DRIFT_FIELDS},
		{"spec/template/spec/containers/0/args/-", "'--x'", DRIFT_FIELDS},
		{"metadata/annotations", "{}", DRIFT_FIELDS},
		{"spec/template/spec/containers/0/env/-", "{'name':'X','value':'y'}",
		 DRIFT_EXTRA_ENTRIES},
		{"spec/template/spec/containers/-", "{'name':'X','image':'y'}",
		 DRIFT_EXTRA_ENTRIES},
		{"spec/template/spec/volumes/-", "{'name':'X','emptyDir':{}}", DRIFT_EXTRA_ENTRIES},
		{"spec/template/spec/containers/0/resources/limits", "{'memory':'300Mi'}",
		 DRIFT_EXTRA_ENTRIES},
	};
	struct metallb *m = resource("{}");
	struct rendered_objects r;

	(void)state;
	render_installation(m, &default_env, &r);
	const struct render_object *ds = &r.items[r.n - 1];

	assert_int_equal(drift_of(ds, NULL), DRIFT_FIELDS);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *path = xasprintf("/%s", cases[i].path);
		json_object *live = modified_copy(ds->json, path, cases[i].json);

		if (drift_of(ds, live) != cases[i].want)
			fail_msg("%s: %d", cases[i].path, (int)drift_of(ds, live));
		json_object_put(live);
	}
	/* The checksum is deterministic and depends on the MetalLB resource. */
	struct rendered_objects again;
	struct metallb *other = resource("{'logLevel':'debug'}");

	render_installation(m, &default_env, &again);
	assert_string_equal(again.items[again.n - 1].checksum, ds->checksum);
	rendered_fini(&again);
	render_installation(other, &default_env, &again);
	assert_string_not_equal(again.items[again.n - 1].checksum, ds->checksum);
	rendered_fini(&again);
	resource_free(other);
	rendered_fini(&r);
	resource_free(m);
}

static void test_replace(void **state)
{
	struct metallb *m = resource("{}");
	_cleanup_(buf_fini) struct buf text = {0};
	json_object *live = json_tokener_parse("{'metadata':{'resourceVersion':'7'}}");
	json_object *patch;
	struct rendered_objects r;

	(void)state;
	render_installation(m, &default_env, &r);
	render_replace(&r.items[r.n - 1], live, &text);
	patch = json_tokener_parse(buf_str(&text));
	assert_string_equal(lookup(patch, "[0].value"), "7");
	assert_string_equal(lookup(patch, "[1].path"), "/spec/template/spec");
	assert_string_equal(lookup(patch, "[1].value.containers[speaker].image"),
			    default_env.image);
	json_object_put(patch);
	json_object_put(live);
	rendered_fini(&r);
	resource_free(m);
}

static void test_controller(void **state)
{
	static const struct {
		const char *spec;
		const char *live;        /* checksum of the live object */
		const char *path, *want; /* `path` is NULL if nothing must be applied. */
	} cases[] = {
		{"{}", "", NULL, NULL},
		{"{'speakerConfig':{'priorityClassName':'x'}}", "", NULL, NULL},
		/* Previous overrides are removed. */
		{"{}", "123", "spec", ""},
		{"{}", "123", "metadata.annotations", ""},
		{"{'controllerNodeSelector':{'a':'b'}}", "", "spec.template.spec",
		 "{'nodeSelector':{'a':'b'}}"},
		{"{'controllerTolerations':[{'operator':'Exists'}]}", "",
		 "spec.template.spec.tolerations",
		 "[{'key':'node-role.kubernetes.io/master',"
		 "'operator':'Exists','effect':'NoSchedule'},"
		 "{'key':'node-role.kubernetes.io/control-plane',"
		 "'operator':'Exists','effect':'NoSchedule'},"
		 "{'operator':'Exists'}]"},
		{"{'controllerTolerations':[]}", "", NULL, NULL},
		{"{'controllerConfig':{'resources':{'limits':{'cpu':'1'}}}}", "",
		 "spec.template.spec.containers",
		 "[{'name':'controller','resources':{'limits':{'cpu':'1'}}}]"},
		{"{'controllerConfig':{'annotations':{'a':'b'}}}", "",
		 "spec.template.metadata.annotations", "{'a':'b'}"},
		{"{'controllerConfig':{'priorityClassName':'p','runtimeClassName':'r'}}", "",
		 "spec.template.spec", "{'priorityClassName':'p','runtimeClassName':'r'}"},
		{"{'controllerConfig':{'affinity':{'podAffinity':{}}}}", "",
		 "spec.template.spec.affinity", "{'podAffinity':{}}"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct metallb *m = resource(cases[i].spec);
		_cleanup_free_ char *text = xasprintf(
			"{'metadata':{'annotations':{'" RENDER_CHECKSUM "':'%s'}}}", cases[i].live);
		json_object *live = json_tokener_parse(text);
		struct render_deployment d = {"ns", "controller", "controller", "", ""};
		json_object *o = render_deployment(m, &d, live);

		if (!cases[i].path)
			assert_null(o);
		else if (!o || !has_value(o, cases[i].path, cases[i].want))
			fail_msg("%s: %s", cases[i].spec, json_object_to_json_string(o));
		json_object_put(o);
		json_object_put(live);
		resource_free(m);
	}
}

#define PODS(annotation, spec)                                                                     \
	"{'metadata':{'resourceVersion':'7','annotations':{" annotation                            \
	"}},'spec':{'template':{'spec':{'containers':[{'name':'sidecar'},{'name':'controller',"    \
	"'resources':{'requests':{}}}]" spec "}}}}"
#define SAVED(json) "'" RENDER_ORIGINAL_VALUES "':'" json "'"
#define RESOURCES   "{'controllerConfig':{'resources':{'limits':{'cpu':'1'}}}}"

#define LINUX          ",'nodeSelector':{'os':'linux'}"
#define SAVED_SELECTOR "'" RENDER_CHECKSUM "':'1'," SAVED("{\"nodeSelector\":{\"os\":\"linux\"}}")
#define EXTENDED       PODS(SAVED_SELECTOR, ",'nodeSelector':{'os':'linux','a':'b'}")
#define RESTORE_SELECTOR                                                                           \
	",{'op':'add','path':'/spec/template/spec/nodeSelector','value':{'os':'linux'}},"          \
	"{'op':'remove','path':'/metadata/annotations/metallb.io~1original-values'}]"

static void test_node_selector_is_extended(void **state)
{
	static const struct {
		const char *spec, *live, *want;
	} cases[] = {
		{"{'controllerNodeSelector':{'a':''}}", PODS("", LINUX), "{'os':'linux','a':''}"},
		{"{'controllerNodeSelector':{'c':'d'}}", EXTENDED, "{'os':'linux','c':'d'}"},
		{"{'controllerNodeSelector':{'os':'other'}}", EXTENDED, "{'os':'other'}"},
		{"{'controllerNodeSelector':{'a':'b'}}", PODS(SAVED("{\"nodeSelector\":1}"), ""),
		 "{'a':'b'}"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct render_deployment d = {"ns", "controller", "controller", "", ""};
		struct metallb *m = resource(cases[i].spec);
		_cleanup_(json_putp) json_object *live = json_tokener_parse(cases[i].live);
		_cleanup_(json_putp) json_object *o = render_deployment(m, &d, live);

		assert_json_text(lookup(o, "spec.template.spec.nodeSelector"), cases[i].want);
		resource_free(m);
	}
}

/* Overridden values are saved, and restored when the override is removed. */
static void test_original_values_are_restored(void **state)
{
	static const struct {
		/* `patch` is "" if no patch is expected. */
		const char *spec, *live, *saved, *patch;
	} cases[] = {
		{RESOURCES, PODS("", ""), "{'resources':{'requests':{}}}", ""},
		{"{'controllerConfig':{'priorityClassName':'x'}}", PODS("", ""),
		 "{'priorityClassName':null}", ""},
		{"{'controllerNodeSelector':{'a':'b'}}", PODS("", LINUX),
		 "{'nodeSelector':{'os':'linux'}}", ""},
		{"{'controllerTolerations':[{'key':'a'}]}",
		 PODS("", ",'tolerations':[{'key':'b'}]"), "{'tolerations':[{'key':'b'}]}", ""},
		{"{}", EXTENDED, NULL, RESTORE_SELECTOR},
		{"{'controllerNodeSelector':{'os':'linux'}}", EXTENDED, NULL, RESTORE_SELECTOR},
		/* A saved original value is never overwritten. */
		{RESOURCES, PODS("'" RENDER_CHECKSUM "':'1'," SAVED("{\"resources\":1}"), ""),
		 "{'resources':1}", ""},
		{"{}", PODS(SAVED("{\"resources\":{}}"), ""), NULL,
		 ",{'op':'add','path':'/spec/template/spec/containers/1/resources','value':{}},"
		 "{'op':'remove','path':'/metadata/annotations/metallb.io~1original-values'}]"},
		{RESOURCES,
		 PODS(SAVED("{\"priorityClassName\":null,\"resources\":{}}"),
		      ",'priorityClassName':'x'"),
		 "{'resources':{}}",
		 ",{'op':'remove','path':'/spec/template/spec/priorityClassName'},"
		 "{'op':'add','path':'/metadata/annotations/metallb.io~1original-values',"
		 "'value':'{\\'resources\\':{}}'}]"},
	};
	static const char head[] = "[{'op':'test','path':'/metadata/resourceVersion','value':'7'}";

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct render_deployment d = {"ns", "controller", "controller", "", ""};
		struct metallb *m = resource(cases[i].spec);
		json_object *live = json_tokener_parse(cases[i].live);
		json_object *o = render_deployment(m, &d, live);
		_cleanup_(buf_fini) struct buf out = {0};

		assert_non_null(live);
		if (cases[i].saved)
			assert_json_text(render_annotation(o, RENDER_ORIGINAL_VALUES),
					 cases[i].saved);
		assert_int_equal(render_restore_patch(m, &d, live, &out), *cases[i].patch != 0);
		if (*cases[i].patch)
			assert_json_text(buf_str(&out) + sizeof(head) - 1, cases[i].patch);
		json_object_put(o);
		json_object_put(live);
		resource_free(m);
	}
}

/* The webhook Deployment inherits the operator's environment, even without a MetalLB resource. */
static void test_webhooks_follow_the_operator(void **state)
{
	struct render_deployment d = {"ns", "webhook-server", "webhook-server", "frr", ""};
	json_object *live = json_object_new_object(), *o = render_deployment(NULL, &d, live);

	(void)state;
	assert_json_text(lookup(o, "spec.template.spec"),
			 "{'containers':[{'name':'webhook-server',"
			 "'env':[{'name':'METALLB_BGP_TYPE','value':'frr'}]}]}");
	json_object_put(o);
	json_object_put(live);
}

/* ---- gossip keys ---- */

#define KEY_START "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDEy" /* 33 bytes */

static void test_gossip_keys(void **state)
{
	static const struct {
		const char *gossip, *saved;
		bool prune;
		const char *want; /* The expected Secret data, or "" if no write is expected. */
	} cases[] = {
		{"{}", "{}", false, ""},
		{"{}", "{'key1':'QQ=='}", true, ""}, /* The Secret is not recreated yet. */
		{"{'secretkey':''}", "{'key1':'QQ=='}", false, ""},
		{"{'secretkey':'QQ=='}", "{}", false, "{'key1':'QQ=='}"},
		{"{'secretkey':'QQ=='}", "{'key1':'QQ=='}", false, ""},
		{"{'secretkey':'Qg=='}", "{'key1':'QQ=='}", false, "{'key1':'Qg==','key2':'QQ=='}"},
		/* Rollback to the previous key. */
		{"{'secretkey':'QQ=='}", "{'key1':'Qg==','key2':'QQ==','key3':'Qw=='}", false,
		 "{'key1':'QQ==','key2':'Qg==','key3':'Qw=='}"},
		{"{'secretkey':'Qg=='}", "{'key1':'Qg==','key2':'QQ=='}", false, ""},
		{"{'secretkey':'Qg=='}", "{'key1':'Qg==','key2':'QQ=='}", true,
		 "{'key1':'Qg==','key2':null}"},
		{"{'secretkey':'eA=='}",
		 "{'key1':'1','key2':'2','key3':'3','key4':'4','key5':'5','key6':'6','key7':'7'}",
		 false,
		 "{'key1':'eA==','key2':'1','key3':'2','key4':'3','key5':'4','key6':'5','key7':'6'"
		 "}"},
		/* MetalLB hashes the whole key, so keys that differ only at the end both stay. */
		{"{'secretkey':'" KEY_START "Mw=='}", "{'key1':'" KEY_START "NA=='}", false,
		 "{'key1':'" KEY_START "Mw==','key2':'" KEY_START "NA=='}"},
		{"{'secretkey':'" KEY_START "Mw=='}", "{'key1':'" KEY_START "Mw=='}", false, ""},
		/* An earlier version stored only the start of the key. */
		{"{'secretkey':'" KEY_START "Mw=='}", "{'key1':'" KEY_START "'}", false,
		 "{'key1':'" KEY_START "Mw==','key2':'" KEY_START "'}"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *text = xasprintf("{'data':%s}", cases[i].gossip);
		_cleanup_free_ char *saved_json = xasprintf("{'data':%s}", cases[i].saved);
		json_object *gossip = json_tokener_parse(text);
		json_object *secret = json_tokener_parse(saved_json);
		_cleanup_(gossip_keys_fini) struct gossip_keys present =
			gossip_keys_current(gossip);
		_cleanup_(gossip_keys_fini) struct gossip_keys saved = gossip_keys_ring(secret);
		json_object *data = gossip_keys_patch(&saved, &present, cases[i].prune);
		struct buf out = {0};

		assert_int_equal(data != NULL, *cases[i].want != '\0');
		json_write(&out, "%p", data);
		if (*cases[i].want) {
			json_object *got = json_tokener_parse(buf_str(&out));
			json_object *want = json_tokener_parse(cases[i].want);

			if (!json_object_equal(got, want))
				fail_msg("%zu: %s", i, buf_str(&out));
			json_object_put(got);
			json_object_put(want);
		}
		json_object_put(gossip);
		json_object_put(secret);
		buf_fini(&out);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ports),
		cmocka_unit_test(test_speaker),
		cmocka_unit_test(test_interfaces),
		cmocka_unit_test(test_environment),
		cmocka_unit_test(test_canary),
		cmocka_unit_test(test_objects),
		cmocka_unit_test(test_drift),
		cmocka_unit_test(test_replace),
		cmocka_unit_test(test_controller),
		cmocka_unit_test(test_node_selector_is_extended),
		cmocka_unit_test(test_original_values_are_restored),
		cmocka_unit_test(test_webhooks_follow_the_operator),
		cmocka_unit_test(test_gossip_keys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
