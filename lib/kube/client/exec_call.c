/*
 * Runs a program in a container, through the API server and the kubelet, as kubectl exec does.
 */
#include <json-c/json.h>
#include <string.h>

#include "lib/kube/client/client_impl.h"
#include "lib/kube/client/exec.h"
#include "lib/kube/client/parse.h"
#include "lib/kube/client/status.h"
#include "metallb/http.h"
#include "metallb/kube_client.h"
#include "metallb/xalloc.h"

/* Bytes allowed beyond the output limit, for WebSocket framing and error text. */
#define FRAMES_MAX ((size_t)64 << 10)

struct exec_call {
	struct kube_client *client;
	struct kube_exec exec; /* a shallow copy; only `max` is used */
	char *ns, *pod;
	struct buf data; /* the raw response body */
	int status;
	kube_done_fn done;
	void *user;
};

static void on_head(void *user, const struct http_head *head)
{
	struct exec_call *x = user;

	x->status = head->status;
}

static bool has_ended(const struct exec_call *x)
{
	struct exec_output o = {0};
	bool ended = !exec_parse(x->data.data, x->data.len, &o) || o.status.len > 0;

	exec_fini(&o);
	return ended;
}

/* Stops reading at the exit status, without waiting for the connection to close. */
static bool on_data(void *user, const void *data, size_t len)
{
	struct exec_call *x = user;

	buf_add(&x->data, data, len);
	return x->data.len <= x->exec.max + FRAMES_MAX && (x->status != 101 || !has_ended(x));
}

/* Appends the error message, or nothing if the command succeeded. */
static void format_error(const struct exec_call *x, const struct http_result *end,
			 const struct exec_output *o, struct json_object *status, struct buf *out)
{
	struct kube_failure f = {.verb = "exec",
				 .resource = &kube_pods,
				 .ns = x->ns,
				 .name = x->pod,
				 .status = x->status,
				 .body = status,
				 .text = buf_str(&x->data),
				 .text_len = x->data.len};
	_cleanup_free_ char *reason = NULL;

	if (x->status == 101 && x->data.len > x->exec.max + FRAMES_MAX) {
		reason = xasprintf("more than %zu bytes of output", x->exec.max);
	} else if (x->status == 101 && o->status.len > 0) {
		if (strcmp(kube_json_str(status, "status"), "Success") == 0)
			return;
		reason = xasprintf("%s %.*s", kube_json_str(status, "message"),
				   (int)(o->err.len < KUBE_STATUS_TEXT_MAX ? o->err.len
									   : KUBE_STATUS_TEXT_MAX),
				   buf_str(&o->err));
	} else if (x->status == 101 || x->status == 0) {
		reason = xstrdup(end->error ? end->error
					    : "the connection closed before the command exited");
	}
	f.error = reason;
	kube_failure_format(&f, out);
}

static void on_done(void *user, const struct http_result *end)
{
	struct exec_call *x = user;
	struct exec_output o = {0};
	struct buf message = {0};
	bool framed = x->status == 101;

	if (framed)
		(void)exec_parse(x->data.data, x->data.len,
				 &o); /* An invalid stream shows up as a missing status. */
	struct json_object *status = framed ? kube_json_parse(buf_str(&o.status), o.status.len)
					    : kube_json_parse(buf_str(&x->data), x->data.len);

	kube_client_count_request(x->client, "GET", x->status);
	format_error(x, end, &o, status, &message);
	x->done(x->user, &(struct kube_result){.ok = message.len == 0,
					       .status = x->status,
					       .reason = kube_json_str(status, "reason"),
					       .message = buf_str(&message),
					       .text = buf_str(&o.out),
					       .text_len = o.out.len});
	json_object_put(status);
	buf_fini(&message);
	exec_fini(&o);
	buf_fini(&x->data);
	free(x->ns);
	free(x->pod);
	free(x);
}

void kube_client_exec(struct kube_client *c, const struct kube_exec *exec, kube_done_fn done,
		      void *user)
{
	struct kube_ref ref = {&kube_pods, exec->ns, exec->pod, "exec"};
	_cleanup_(buf_fini) struct buf path = {0};
	struct exec_call *x = xcalloc(1, sizeof(*x));

	x->client = c;
	x->exec = *exec;
	x->ns = xstrdup(exec->ns);
	x->pod = xstrdup(exec->pod);
	x->done = done;
	x->user = user;
	kube_path(&ref, &path);
	kube_path_query(&path, "container", exec->container);
	kube_path_query(&path, "stdout", "true");
	kube_path_query(&path, "stderr", "true");
	for (const char *const *arg = exec->argv; *arg; arg++)
		kube_path_query(&path, "command", *arg);
	_cleanup_free_ char *url = kube_client_url(c, buf_str(&path));

	http_start(kube_client_http(c),
		   &(struct http_request){.method = "GET",
					  .url = url,
					  .accept = "*/*",
					  .websocket = "v4.channel.k8s.io",
					  .total_timeout = KUBE_REQUEST_TIMEOUT,
					  .on_head = on_head,
					  .on_data = on_data,
					  .on_done = on_done,
					  .user = x});
}
