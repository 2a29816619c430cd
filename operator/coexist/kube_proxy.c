/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ConfigMap holds a KubeProxyConfiguration as YAML, of which kube-proxy reads the first
 * document leniently. The YAML is edited as text to preserve comments, then parsed again to verify
 * that nothing else changed.
 */
#include "operator/coexist/kube_proxy.h"

#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"

#define KUBEADM_KEY "config.conf"

/*
 * Returns the first KubeProxyConfiguration in `data`, parsed and owned by the caller, or NULL with
 * the reason in `err`, which may be NULL. Beside kubeadm's key, other keys are unused copies.
 */
static json_object *find_config(json_object *configmap, const char **key, const char **text,
				struct err *err)
{
	json_object *data = kube_json_get(configmap, "data");

	(void)err_set(err, "contains no KubeProxyConfiguration");
	if (!json_object_is_type(data, json_type_object))
		return NULL;
	json_object_object_foreach(data, name, value)
	{
		if (!json_object_is_type(value, json_type_string) ||
		    (kube_json_get(data, KUBEADM_KEY) && strcmp(name, KUBEADM_KEY) != 0))
			continue;
		const char *s = json_object_get_string(value);
		struct err syntax;
		json_object *conf = yaml_parse_lenient(s, strlen(s), &syntax);

		if (!conf)
			(void)err_set(err, "%s: %s", name, syntax.msg);
		if (strcmp(kube_json_str(conf, "kind"), "KubeProxyConfiguration") == 0) {
			*key = name;
			*text = s;
			return conf;
		}
		json_object_put(conf);
	}
	return NULL;
}

static bool is_strict(json_object *conf)
{
	json_object *strict = json_at(conf, "ipvs", "strictARP");

	return json_object_is_type(strict, json_type_boolean) && json_object_get_boolean(strict);
}

enum kube_proxy_arp kube_proxy_check(struct json_object *configmap, struct buf *mode)
{
	const char *key, *text;
	json_object *conf = find_config(configmap, &key, &text, NULL);

	if (!conf)
		return KUBE_PROXY_UNKNOWN;
	const char *name = kube_json_str(conf, "mode");
	bool arp_conflict = strcmp(name, "ipvs") == 0 && !is_strict(conf);

	buf_add_str(mode, name);
	json_object_put(conf);
	return arp_conflict ? KUBE_PROXY_NO_STRICT_ARP : KUBE_PROXY_OK;
}

void kube_proxy_cluster_cidr(struct json_object *configmap, struct buf *out)
{
	const char *key, *text;
	json_object *conf = find_config(configmap, &key, &text, NULL);

	buf_add_str(out, kube_json_str(conf, "clusterCIDR"));
	json_object_put(conf);
}

/* ---- editing ---- */

static const char *line_start(const char *text, size_t line)
{
	while (--line > 0 && *text) {
		text += strcspn(text, "\n");
		if (*text == '\n')
			text++;
	}
	return text;
}

/* Changes the value of strictARP on the given line to true. */
static bool replace_value(const char *text, size_t line, struct buf *out)
{
	const char *start = line_start(text, line);
	const char *at = strstr(start, "strictARP");

	if (!at || at > start + strcspn(start, "\n"))
		return false;
	at += strcspn(at, ":\n");
	if (*at != ':')
		return false;
	at++;
	at += strspn(at, " ");
	buf_add(out, text, (size_t)(at - text));
	buf_add_str(out, "true");
	buf_add_str(out, at + strcspn(at, " ,}\r\n"));
	return true;
}

/* Inserts "strictARP: true" below the "ipvs:" line. */
static void insert_line(const char *text, size_t line, json_object *ipvs, struct buf *out)
{
	const char *start = line_start(text, line), *end = start + strcspn(start, "\n");
	size_t indent = 2;
	bool block =
		json_object_is_type(ipvs, json_type_object) && json_object_object_length(ipvs) > 0;

	if (block) {
		json_object_object_foreach(ipvs, first, value)
		{
			_cleanup_free_ char *path = xasprintf("ipvs.%s", first);
			const char *child =
				line_start(text, yaml_line_of(text, strlen(text), path));

			(void)value;
			indent = strspn(child, " ");
			break;
		}
		buf_add(out, text, (size_t)(end - text));
	} else {
		buf_add(out, text, (size_t)(start - text));
		buf_add_str(out, "ipvs:");
	}
	buf_printf(out, "\n%*sstrictARP: true%s", (int)indent, "", end);
}

static void edit(const char *text, json_object *conf, struct buf *out)
{
	size_t len = strlen(text), line = yaml_line_of(text, len, "ipvs.strictARP");
	json_object *ipvs = kube_json_get(conf, "ipvs");

	if (line > 0) {
		if (!replace_value(text, line, out))
			buf_clear(out);
		return;
	}
	line = yaml_line_of(text, len, "ipvs");
	if (line > 0) {
		insert_line(text, line, ipvs, out);
		return;
	}
	buf_add_str(out, text);
	buf_printf(out, "%sipvs:\n  strictARP: true\n",
		   len > 0 && text[len - 1] != '\n' ? "\n" : "");
}

/* Sets strictARP in the parsed configuration, giving the expected result of the text edit. */
static void set_strict(json_object *conf)
{
	json_set(json_child(conf, "ipvs", "{}"), "{'strictARP':true}");
}

bool kube_proxy_set_strict_arp(struct json_object *configmap, const char **key, struct buf *text,
			       struct err *err)
{
	const char *old;
	_cleanup_(json_putp) json_object *conf = find_config(configmap, key, &old, err);
	struct err parse_error;

	if (!conf)
		return err_wrap(err, "ConfigMap " KUBE_PROXY_NS "/" KUBE_PROXY_CONFIG);
	buf_clear(text);
	edit(old, conf, text);
	set_strict(conf);
	_cleanup_(json_putp) json_object *edited =
		yaml_parse_lenient(buf_str(text), text->len, &parse_error);

	return (edited && json_object_equal(edited, conf)) ||
	       err_set(err,
		       "%s cannot be edited automatically: set ipvs.strictARP to true manually",
		       *key);
}
