/* SPDX-License-Identifier: Apache-2.0 */
/* Locates and reads the client configuration. */
#include <errno.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/kube/client/credfile.h"
#include "lib/kube/client/kubeconfig.h"
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"

#define ACCOUNT_DIR "/var/run/secrets/kubernetes.io/serviceaccount"

static struct kube_config *load_file(const char *path, const char *context, struct err *err)
{
	_cleanup_(buf_fini_secret) struct buf text = {0};
	int e = file_read(path, CREDFILE_MAX, &text);

	if (e < 0) {
		(void)err_set(err, "%s: %s", path, strerror(-e));
		return NULL;
	}
	struct json_object *object = yaml_parse_one(buf_str(&text), text.len, err);
	struct kube_config *c = object ? kubeconfig_build(object, path, context, err) : NULL;

	if (!c)
		(void)err_wrap(err, "%s", path);
	json_object_put(object);
	return c;
}

/* Loads the only entry of $KUBECONFIG that is not empty. */
static struct kube_config *load_list(const char *list, const char *context, struct err *err)
{
	const char *first = list + strspn(list, ":"), *rest = first + strcspn(first, ":");
	_cleanup_free_ char *path = xstrndup(first, (size_t)(rest - first));

	if (*path && !rest[strspn(rest, ":")])
		return load_file(path, context, err);
	(void)err_set(err, "KUBECONFIG \"%s\" must name exactly one file", list);
	return NULL;
}

static bool is_set(const char *text)
{
	return text && *text;
}

struct kube_config *kube_config_load_in_cluster(struct err *err)
{
	const char *host = getenv("KUBERNETES_SERVICE_HOST");
	const char *port = getenv("KUBERNETES_SERVICE_PORT");
	struct kube_config *c;
	struct buf ns = {0};

	if (!is_set(host) || !is_set(port)) {
		(void)err_set(err, "no cluster is configured: pass --kubeconfig, set KUBECONFIG, "
				   "create ~/.kube/config, or run in a pod");
		return NULL;
	}
	if (access(ACCOUNT_DIR "/token", R_OK) < 0) {
		(void)err_set(err, "in-cluster: %s: %s", ACCOUNT_DIR "/token", strerror(errno));
		return NULL;
	}
	c = xcalloc(1, sizeof(*c));
	c->server = xasprintf(strchr(host, ':') ? "https://[%s]:%s" : "https://%s:%s", host, port);
	c->token_file = xstrdup(ACCOUNT_DIR "/token");
	c->ca_file = xstrdup(ACCOUNT_DIR "/ca.crt");
	if (file_read(ACCOUNT_DIR "/namespace", CREDFILE_MAX, &ns) == 0)
		c->ns = xstrndup(buf_str(&ns), strcspn(buf_str(&ns), " \t\r\n"));
	if (!c->ns || !c->ns[0]) {
		free(c->ns);
		c->ns = xstrdup("default");
	}
	buf_fini(&ns);
	c->source = xstrdup("in-cluster");
	return c;
}

struct kube_config *kube_config_load(const struct kube_config_options *o, struct err *err)
{
	const char *list = getenv("KUBECONFIG"), *home = getenv("HOME");
	_cleanup_free_ char *path = xasprintf("%s/.kube/config", home ? home : "");
	bool skips_home = !o->prefer_home && is_set(getenv("KUBERNETES_SERVICE_HOST"));

	if (is_set(o->kubeconfig))
		return load_file(o->kubeconfig, o->context, err);
	if (is_set(list))
		return load_list(list, o->context, err);
	if (is_set(o->context) || (!skips_home && access(path, F_OK) == 0))
		return load_file(path, o->context, err);
	return kube_config_load_in_cluster(err);
}
