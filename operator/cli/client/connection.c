/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/client/connection.h"

#include <errno.h>
#include <ev.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "operator/cli/client/kubectl.h"
#include "operator/cli/client/kubectl_output.h"
#include "operator/cli/output/fix.h"
#include "operator/cli/output/terminal.h"

#define FIRST_TIMEOUT_S (KUBE_REQUEST_TIMEOUT / USEC_PER_SEC)
#define RENEW_TIMEOUT_S 1 /* long enough for a login to start; the event loop stalls meanwhile */
#define A_KUBECTL       "kubectl on the PATH or in KUBECTL_PATH"

struct connection {
	const struct cli_options *opt;
	char copy[48];               /* path of the copy of a piped kubeconfig, or empty */
	struct kube_config *config;  /* NULL until the cluster is selected */
	struct kubectl_proxy *proxy; /* NULL without kubectl */
	struct err first_request;    /* empty if the server has accepted it */
	struct err error;            /* see connection_error() */
};

/* ---- flags ---- */

static bool selects_context(const struct cli_kubectl_flag *flag)
{
	return str_eq(flag->name, "kubeconfig") || str_eq(flag->name, "context");
}

/* Returns the last value of a connection flag, or "". */
static const char *flag_value(const struct cli_options *opt, const char *name)
{
	for (size_t i = opt->n_kubectl_flags; i-- > 0;)
		if (str_eq(opt->kubectl_flags[i].name, name))
			return opt->kubectl_flags[i].value;
	return "";
}

/* Returns the context that was selected at the start, or else the requested one, or "". */
static const char *context_of(const struct connection *c)
{
	return c->config && c->config->context ? c->config->context : flag_value(c->opt, "context");
}

/* Returns the kubeconfig that the user selected, or "". No flag can express a list of files. */
static const char *selected_file(const struct cli_options *opt)
{
	const char *flag = flag_value(opt, "kubeconfig"), *list = getenv("KUBECONFIG");

	return !*flag && list && !strchr(list, ':') ? list : flag;
}

/* A pipe, as in `--kubeconfig <(sops -d FILE)`, can be read only once. The copy is never freed. */
static bool copy_piped_file(struct connection *c, struct err *err)
{
	const char *path = selected_file(c->opt);
	_cleanup_(buf_fini_secret) struct buf text = {0};
	struct stat st;

	if (stat(path, &st) < 0) /* As in kubectl, only the flag's file must exist. */
		return !*flag_value(c->opt, "kubeconfig") ||
		       err_set(err, "%s: %s", path, strerror(errno));
	if (!S_ISFIFO(st.st_mode) && !str_eq(path, "/dev/stdin"))
		return true;
	int e = file_read(path, KUBECTL_CONFIG_MAX, &text);
	int fd = memfd_create("kubeconfig", MFD_CLOEXEC);

	if (e < 0 || fd < 0 || write(fd, buf_str(&text), text.len) != (ssize_t)text.len)
		return err_set(err, "%s: %s", path, strerror(e < 0 ? -e : errno));
	snprintf(c->copy, sizeof(c->copy), "/proc/%d/fd/%d", getpid(), fd);
	return true;
}

static void add_fix_flag(const struct cli_kubectl_flag *flag, struct buf *out)
{
	bool is_relative = str_eq(flag->type, CLI_VALUE_FILE) && *flag->value != '/';
	_cleanup_free_ char *cwd = is_relative ? getcwd(NULL, 0) : NULL;
	_cleanup_free_ char *path = cwd ? xasprintf("%s/%s", cwd, flag->value) : NULL;

	if (!*flag->value || str_eq(flag->type, CLI_VALUE_SECRET) ||
	    (str_eq(flag->name, "proxy-url") && strchr(flag->value, '@')))
		return;
	buf_printf(out, " --%s%c", flag->name, flag->type ? ' ' : '=');
	fix_quote(path ? path : flag->value, out);
}

/* Always names the context, because the current context may change before a command is pasted. */
static char *format_fix_flags(const struct connection *c)
{
	const struct cli_options *opt = c->opt;
	struct buf out = {0};

	add_fix_flag(&(struct cli_kubectl_flag){"kubeconfig", selected_file(opt), CLI_VALUE_FILE},
		     &out);
	for (size_t i = 0; i < opt->n_kubectl_flags; i++)
		if (!selects_context(&opt->kubectl_flags[i]))
			add_fix_flag(&opt->kubectl_flags[i], &out);
	add_fix_flag(&(struct cli_kubectl_flag){"context", context_of(c), "NAME"}, &out);
	return buf_steal(&out);
}

/* ---- without kubectl ---- */

/*
 * Selects the system's CA bundle if the kubeconfig specifies no CA. The path of the CA bundle
 * varies by distribution, and libcurl has only one path compiled in.
 */
static void find_ca_bundle(struct kube_config *c)
{
	const char *const paths[] = {
		getenv("SSL_CERT_FILE"),
		"/etc/ssl/certs/ca-certificates.crt", /* Debian, Arch, Alpine */
		"/etc/pki/tls/certs/ca-bundle.crt",   /* Fedora, RHEL */
		"/etc/ssl/ca-bundle.pem",             /* SUSE */
		"/etc/ssl/cert.pem",
	};

	for (size_t i = 0; i < ARRAY_SIZE(paths) && !c->ca_file && !c->ca_data; i++)
		if (paths[i] && access(paths[i], R_OK) == 0)
			c->ca_file = xstrdup(paths[i]);
}

static struct kube_config *load_without_kubectl(const struct connection *c, struct err *err)
{
	const char *file = *c->copy ? c->copy : flag_value(c->opt, "kubeconfig");
	struct kube_config_options options = {file, context_of(c), .prefer_home = true};

	for (size_t i = 0; i < c->opt->n_kubectl_flags; i++) {
		if (selects_context(&c->opt->kubectl_flags[i]))
			continue;
		(void)err_set(err, "--%s needs " A_KUBECTL, c->opt->kubectl_flags[i].name);
		return NULL;
	}
	struct kube_config *config = kube_config_load(&options, err);

	if (config)
		find_ca_bundle(config);
	else
		(void)err_wrap(err, "provide " A_KUBECTL ", or correct the configuration");
	return config;
}

/* ---- with kubectl ---- */

/*
 * Returns the context, server and namespace that kubectl uses. It has no command that shows how it
 * fills in the last two in a pod.
 */
static struct kube_config *load_from_view(const struct connection *c, json_object *view,
					  struct err *err)
{
	struct kubectl_context context = kubectl_find_context(view, context_of(c));
	const char *server = flag_value(c->opt, "server"), *pod_ns = getenv("POD_NAMESPACE");
	struct kube_config *pod = kube_config_load_in_cluster(err), *config = NULL;

	if (!*server)
		server = pod && !*context.name ? pod->server : context.server;
	if (!*context.ns)
		context.ns = !pod ? "default" : pod_ns && *pod_ns ? pod_ns : pod->ns;
	if (*server) {
		config = xcalloc(1, sizeof(*config));
		config->server = xasprintf("%s%s", strstr(server, "://") ? "" : "http://", server);
		config->context = *context.name ? xstrdup(context.name) : NULL;
		config->ns = xstrdup(context.ns);
	} else if (*context.name) {
		(void)err_set(err, "context \"%s\" does not exist, or has no cluster with a server",
			      context.name);
	} else if (json_length(kube_json_get(view, "contexts")) > 0) {
		(void)err_set(err, "no current-context is set; select a context with --context");
	}
	kube_config_free(pod);
	return config;
}

static void on_proxy_end(void *user, const char *cause)
{
	struct connection *c = user;

	(void)err_set(&c->error, "%s: %s", c->config->server, cause);
	if (!c->opt->watch)
		exit(terminal_fail(c->error.msg));
}

/* Replaces the proxy with one for `config`, and sets config->socket. */
static bool start_proxy(struct connection *c, struct kube_config *config, struct arena *arena,
			const struct strs *user_flags, struct err *err)
{
	const char **flags = arena_calloc(arena, user_flags->n + 3, sizeof(*flags));
	const char *host = strstr(config->server, "://") + 3, *path = strchr(host, '/');
	size_t n = user_flags->n;

	memcpy(flags, user_flags->items, n * sizeof(*flags));
	if (config->context)
		flags[n++] = arena_printf(arena, "--context=%s", config->context);
	/* Unlike the other commands, `kubectl proxy` fails on a server without a scheme. */
	if (strncmp(config->server, "http://", 7) == 0)
		flags[n++] = arena_printf(arena, "--server=%s", config->server);
	if (path && path[1]) /* Debian 12 has kubectl 1.20, which lacks this flag. */
		flags[n++] = "--append-server-path";
	struct kubectl_proxy *proxy = kubectl_proxy_new(
		&(struct strs){flags, n}, c->config ? RENEW_TIMEOUT_S : FIRST_TIMEOUT_S,
		on_proxy_end, c, err);

	if (*err->msg)
		(void)err_wrap(err, "%s", config->server);
	if (!proxy)
		return false;
	kubectl_proxy_free(c->proxy);
	c->proxy = proxy;
	c->first_request = *err;
	config->socket = xstrdup(kubectl_proxy_socket(proxy));
	return true;
}

/* ---- the connection ---- */

/* Sets or replaces the configuration and the proxy. Keeps both on failure. */
static bool connection_load(struct connection *c, struct err *err)
{
	const struct cli_kubectl_flag *given = c->opt->kubectl_flags;
	_cleanup_(arena_freep) struct arena *arena = arena_new();
	const char **items = arena_calloc(arena, c->opt->n_kubectl_flags + 1, sizeof(*items));
	struct strs flags = {items, c->opt->n_kubectl_flags};
	struct kube_config *config = NULL;
	bool lacks_kubectl = false;

	for (size_t i = 0; i < flags.n; i++)
		items[i] = arena_printf(arena, "--%s=%s", given[i].name, given[i].value);
	if (*c->copy)
		items[flags.n++] = arena_printf(arena, "--kubeconfig=%s", c->copy);
	_cleanup_(json_putp) json_object *view = kubectl_view_config(&flags, &lacks_kubectl, err);

	if (view || lacks_kubectl)
		config = view ? load_from_view(c, view, err) : load_without_kubectl(c, err);
	bool ok = config != NULL;

	if (ok && c->config && !str_eq(config->server, c->config->server))
		ok = err_set(err,
			     "the kubeconfig now selects %s instead of %s; restart the command",
			     config->server, c->config->server);
	ok = ok && (!view || start_proxy(c, config, arena, &flags, err));
	kube_config_free(ok ? c->config : config);
	if (ok)
		c->config = config;
	return ok;
}

struct connection *connection_new(const struct cli_options *opt, struct err *err)
{
	struct connection *c = xcalloc(1, sizeof(*c));

	c->opt = opt;
	return copy_piped_file(c, err) && connection_load(c, err) ? c : connection_free(c);
}

struct connection *connection_free(struct connection *c)
{
	if (!c)
		return NULL;
	kubectl_proxy_free(c->proxy);
	kube_config_free(c->config);
	free(c);
	return NULL;
}

bool connection_renew(struct connection *c)
{
	if ((c->proxy && kubectl_proxy_is_logging_in(c->proxy)) || !connection_load(c, &c->error))
		return false;
	c->error = (struct err){0};
	return true;
}

const char *connection_error(const struct connection *c)
{
	return *c->error.msg ? c->error.msg : NULL;
}

const char *connection_server(const struct connection *c)
{
	return c->config->server;
}

const char *connection_namespace(const struct connection *c)
{
	return c->config->ns;
}

struct kube_client *cli_connect(const struct cli_options *opt, char **kubectl_flags,
				struct err *err)
{
	const struct connection *c = opt->connection;

	if (*c->first_request.msg && !opt->retries) {
		*err = c->first_request;
		return NULL;
	}
	struct kube_client *client =
		kube_client_new(ev_default_loop(0), c->config, "kubectl-metallb", err);

	if (client) {
		kube_client_honor_retry_after(client);
		free(*kubectl_flags);
		*kubectl_flags = format_fix_flags(c);
	}
	return client;
}
