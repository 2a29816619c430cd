/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the YAML, kubeconfig and NO_PROXY parsers. Parsed values must be serializable. An accepted
 * kubeconfig must have a server, a namespace and at most one source for each certificate.
 */
#include <json-c/json.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "lib/kube/client/kubeconfig.h"
#include "lib/kube/client/proxy.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"

static bool on_document(void *user, struct json_object *value, size_t line, struct err *err)
{
	size_t *last = user;

	(void)err;
	if (line < *last || !value || !json_object_to_json_string(value))
		__builtin_trap();
	*last = line;
	return true;
}

static char *variable; /* the value of every environment variable */

static const char *get_variable(const char *name)
{
	(void)name;
	return variable;
}

static void fuzz_proxy(const uint8_t *data, size_t len)
{
	variable = xstrndup(len ? (const char *)data : "", len);
	const char *const servers[] = {variable, "https://a.example:1", "http://[fd00::1]"};

	for (size_t i = 0; i < ARRAY_SIZE(servers); i++) {
		const char *proxy = proxy_select(servers[i], get_variable);

		if (proxy && (proxy != variable || !*proxy))
			__builtin_trap();
	}
	free(variable);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct err err = {0};
	size_t line = 0;
	struct json_object *o = yaml_parse_one((const char *)data, len, &err);
	struct kube_config *c;

	if (!o && !err.msg[0])
		__builtin_trap();
	if (!yaml_parse_stream((const char *)data, len, on_document, &line, &err) && o)
		__builtin_trap();
	err.msg[0] = '\0';
	c = kubeconfig_build(o, "dir/config", NULL, &err);
	if (!c && !err.msg[0])
		__builtin_trap();
	if (c && (!c->server || !c->ns || (c->ca_file && c->ca_data) ||
		  (c->cert_file && c->cert_data) || (c->key_file && c->key_data)))
		__builtin_trap();
	if (c && c->token && strpbrk(c->token, "\r\n"))
		__builtin_trap();
	kube_config_free(c);
	json_object_put(o);
	fuzz_proxy(data, len);
	return 0;
}
