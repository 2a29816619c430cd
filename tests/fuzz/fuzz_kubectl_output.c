/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the interpretation of kubectl's output. Exactly the failures have a cause, which lies
 * within the line, and a requested context keeps its name.
 */
#include <stdint.h>

#include "metallb/xalloc.h"
#include "operator/cli/client/kubectl_output.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	_cleanup_free_ char *text = xstrndup(len ? (const char *)data : "", len);
	_cleanup_(json_putp) json_object *view = kube_json_parse_full(text);
	struct kubectl_context current = kubectl_find_context(view, "");
	const char *cause = NULL;
	enum kubectl_line type = kubectl_classify_line(text, 42, &cause);
	bool failed = type == KUBECTL_LINE_REQUEST_FAILED || type == KUBECTL_LINE_LOGIN_FAILED;

	if (failed != (cause != NULL) || (cause && (cause < text || cause > text + strlen(text))))
		__builtin_trap();
	if (!current.name || !current.server || !current.ns ||
	    !str_eq(kubectl_find_context(view, "a").name, "a"))
		__builtin_trap();
	return 0;
}
