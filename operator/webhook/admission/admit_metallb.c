/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validation rules for the MetalLB resource that its CRD schema cannot express.
 */
#include <inttypes.h>
#include <json-c/json.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/webhook/admission/admit_impl.h"
#include "operator/webhook/admission/review.h"

#define NAME      "metallb"
#define PREFERRED "preferredDuringSchedulingIgnoredDuringExecution"

static bool reject(struct admit_result *res, const struct metallb *m, const char *field,
		   const char *message)
{
	return admit_deny(res, 403, "MetalLB %s/%s: %s: %s", m->obj.meta.namespace,
			  m->obj.meta.name, field, message);
}

static void check_tolerations(const struct metallb *m, const char *field, const char *text,
			      struct admit_result *res)
{
	_cleanup_(json_putp) struct json_object *list = *text ? json_tokener_parse(text) : NULL;

	for (size_t i = 0; i < json_length(list); i++) {
		struct json_object *t = json_object_array_get_idx(list, i);
		struct json_object *seconds = review_get(t, "tolerationSeconds", json_type_int);
		_cleanup_free_ char *field_path = NULL;

		if (!seconds || json_object_get_int64(seconds) <= 0 ||
		    strcmp(kube_json_str(t, "effect"), "NoExecute") == 0)
			continue;
		field_path = xasprintf("spec.%s[%zu].tolerationSeconds", field, i);
		reject(res, m, field_path, "requires effect NoExecute");
	}
}

static void check_weights(const struct metallb *m, const char *config, const char *kind,
			  struct json_object *affinity, struct admit_result *res)
{
	struct json_object *list = review_get(review_get(affinity, kind, json_type_object),
					      PREFERRED, json_type_array);

	for (size_t i = 0; list && i < json_object_array_length(list); i++) {
		struct json_object *w =
			review_get(json_object_array_get_idx(list, i), "weight", json_type_int);
		int64_t weight = json_object_get_int64(w);
		_cleanup_free_ char *field_path = NULL;

		if (!w || (weight >= 1 && weight <= 100))
			continue;
		field_path =
			xasprintf("spec.%s.affinity.%s." PREFERRED "[%zu].weight", config, kind, i);
		_cleanup_free_ char *message = xasprintf("%" PRId64 " is not in 1..100", weight);

		reject(res, m, field_path, message);
	}
}

static void check_affinity(const struct metallb *m, const char *config, const char *text,
			   struct admit_result *res)
{
	static const char *const kinds[] = {"nodeAffinity", "podAffinity", "podAntiAffinity"};
	_cleanup_(json_putp) struct json_object *affinity = *text ? json_tokener_parse(text) : NULL;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		check_weights(m, config, kinds[i], affinity, res);
}

static void check_backend(const struct admit_snapshot *s, const struct metallb *m,
			  struct admit_result *res)
{
	enum bgp_backend backend;

	if (!config_parse_backend(m->bgp_backend, &backend)) {
		_cleanup_free_ char *message =
			xasprintf("\"%.100s\" is not one of " CONFIG_BACKENDS, m->bgp_backend);

		reject(res, m, "spec.bgpBackend", message);
	}
	if (strcmp(m->bgp_backend, "frr-k8s-external") == 0 && !*m->frrk8s_namespace &&
	    !s->frrk8s_namespace_known)
		reject(res, m, "spec.frrk8sConfig.namespace",
		       "is required for the backend frr-k8s-external");
}

static void check_always_block(const struct metallb *m, struct admit_result *res)
{
	for (size_t i = 0; i < m->always_block.n; i++) {
		const char *text = m->always_block.items[i];
		size_t n;
		struct prefix p;

		text += strspn(text, " \t");
		for (n = strlen(text); n > 0 && strchr(" \t", text[n - 1]); n--)
			;
		if (prefix_parse_n(text, n, &p))
			continue;
		_cleanup_free_ char *field_path =
			xasprintf("spec.frrk8sConfig.alwaysBlock[%zu]", i);
		_cleanup_free_ char *message = xasprintf("\"%.100s\" is not a valid CIDR", text);

		reject(res, m, field_path, message);
	}
}

/* Runs the speaker's own validation, because a speaker with an invalid setting fails to start. */
static void check_settings(const struct metallb *m, struct admit_result *res)
{
	struct err err = {0};

	for (unsigned i = 0; i < SPEAKER_SETTINGS_N; i++) {
		const struct speaker_setting *s = &speaker_settings[i];
		_cleanup_free_ char *field = xasprintf("spec.%s", s->field);
		_cleanup_free_ char *text =
			speaker_setting_text(*m->settings[i] ? m->settings[i] : s->default_value);

		if (!speaker_setting_parse(s, text, &(int64_t){0}, &err))
			reject(res, m, field, err.msg);
	}
	for (size_t i = 0; i < m->exclude_interfaces.n; i++)
		if (!api_pattern_check(m->exclude_interfaces.items[i], &err))
			reject(res, m, "spec.speakerConfig.excludeInterfaces", err.msg);
}

void admit_check_metallb(const struct admit_snapshot *s, const struct metallb *m, bool create,
			 struct admit_result *res)
{
	if (create && strcmp(m->obj.meta.name, NAME) != 0)
		reject(res, m, "metadata.name", "the MetalLB resource must be named " NAME);
	if (s->ignores_metallb)
		admit_warn(res, "the MetalLB resource is ignored, because the operator does not "
				"manage the speakers; set Helm values instead");
	for (const struct api_unsupported *u = m->obj.unsupported; u; u = u->next)
		reject(res, m, u->field, u->detail);
	check_tolerations(m, "controllerTolerations", m->controller_tolerations, res);
	check_tolerations(m, "speakerTolerations", m->speaker_tolerations, res);
	check_affinity(m, "controllerConfig", m->controller.affinity, res);
	check_affinity(m, "speakerConfig", m->speaker.affinity, res);
	check_backend(s, m, res);
	check_always_block(m, res);
	check_settings(m, res);
}
