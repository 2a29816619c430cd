/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the path from a file to the findings of `kubectl metallb validate`. An unreadable file
 * must be reported with a line, and a rejected document with an error. Also reads the input as
 * kube-proxy's configuration, whose edit must enable strictARP or fail.
 */
#include <stdint.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/input/apply.h"
#include "operator/cli/model/cluster.h"
#include "operator/cli/plan/notes.h"
#include "operator/coexist/kube_proxy.h"

static bool on_document(void *user, json_object *value, size_t line, struct err *err)
{
	struct docs *docs = user;

	(void)err;
	if (!value || (docs->n > 0 && line < docs->items[docs->n - 1].line))
		__builtin_trap();
	docs_add(docs, json_object_get(value), "-", line);
	return true;
}

static void fuzz_kube_proxy(const char *config)
{
	_cleanup_(json_putp) json_object *map = json_new("{'data':{'config.conf':%s}}", config);
	_cleanup_(buf_fini) struct buf edited = {0}, mode = {0};
	const char *key;

	if (!kube_proxy_set_strict_arp(map, &key, &edited, NULL))
		return;
	json_set(map, "{'data':{'config.conf':%s}}", buf_str(&edited));
	if (kube_proxy_check(map, &mode) != KUBE_PROXY_OK)
		__builtin_trap();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const struct facts none = {.ns = "metallb-system"};
	_cleanup_(docs_fini) struct docs docs = {0};
	_cleanup_(buf_fini) struct buf text = {0};
	struct err err;

	buf_add(&text, data, len);
	fuzz_kube_proxy(buf_str(&text));
	docs_init(&docs, &none);
	if (!yaml_parse_manifests(&(struct yaml_input){.on_document = on_document, .user = &docs},
				  &text, &err) &&
	    strncmp(err.msg, "line ", 5) != 0)
		__builtin_trap();
	if (docs.n == 0)
		return 0;
	docs_apply(&docs, &none, NULL);
	for (size_t i = 0; i < docs.n; i++)
		if (docs.items[i].rejected && !json_find(docs.findings, "severity", "error"))
			__builtin_trap();
	struct cluster *cl = cluster_build(&none, &docs, NULL);

	notes_find(cl);
	cluster_free(cl);
	return 0;
}
