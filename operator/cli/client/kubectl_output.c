/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/client/kubectl_output.h"

#include <stdio.h>

#define REQUEST_FAILED "] Error while proxying request: "

static json_object *find_entry(json_object *view, const char *list, const char *member,
			       const char *name)
{
	return kube_json_get(json_find(kube_json_get(view, list), "name", name), member);
}

struct kubectl_context kubectl_find_context(json_object *view, const char *name)
{
	if (!*name)
		name = kube_json_str(view, "current-context");
	json_object *context = find_entry(view, "contexts", "context", name);
	json_object *cluster =
		find_entry(view, "clusters", "cluster", kube_json_str(context, "cluster"));

	return (struct kubectl_context){name, kube_json_str(cluster, "server"),
					kube_json_str(context, "namespace")};
}

enum kubectl_line kubectl_classify_line(const char *line, int pid, const char **cause)
{
	const char *failure = strstr(line, REQUEST_FAILED);
	char writer[16], proxy[16];

	if (failure) {
		*cause = failure + strlen(REQUEST_FAILED);
		return strstr(*cause, "getting credentials: ") ? KUBECTL_LINE_LOGIN_FAILED
							       : KUBECTL_LINE_REQUEST_FAILED;
	}
	if (strstr(line, "Starting to serve on "))
		return KUBECTL_LINE_READY;
	/* klog starts a line with "Lmmdd hh:mm:ss.uuuuuu PID". Credential plugins use it too. */
	snprintf(proxy, sizeof(proxy), "%d", pid);
	if (sscanf(line, "%*1[IWE]%*4[0-9] %*[0-9:.] %15s", writer) != 1 || !str_eq(writer, proxy))
		return strstr(line, " httputil: ReverseProxy ") ? KUBECTL_LINE_LOG
								: KUBECTL_LINE_FOR_USER;
	*cause = strstr(line, "refreshing credentials"); /* the login that follows a 401 */
	return *cause ? KUBECTL_LINE_LOGIN_FAILED : KUBECTL_LINE_LOG;
}
