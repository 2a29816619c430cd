/* SPDX-License-Identifier: Apache-2.0 */
/* Interprets the output of kubectl. No I/O. */
#ifndef CLI_CLIENT_KUBECTL_OUTPUT_H
#define CLI_CLIENT_KUBECTL_OUTPUT_H

#include "metallb/json.h"

/* The strings are borrowed, and "" if the kubeconfig has no such value. */
struct kubectl_context {
	const char *name, *server, *ns;
};

/* Looks up a context, or the current one for "", in the output of `kubectl config view`. */
struct kubectl_context kubectl_find_context(json_object *view, const char *name);

enum kubectl_line {
	KUBECTL_LINE_FOR_USER, /* such as a login prompt, or the reason why kubectl exits */
	KUBECTL_LINE_READY,
	KUBECTL_LINE_LOG,
	KUBECTL_LINE_REQUEST_FAILED,
	KUBECTL_LINE_LOGIN_FAILED,
};

/*
 * Classifies a line from the `kubectl proxy` with this PID, or from its credential plugin. For a
 * failure, points *cause into `line`.
 */
enum kubectl_line kubectl_classify_line(const char *line, int pid, const char **cause);

#endif
