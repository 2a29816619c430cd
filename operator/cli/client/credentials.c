/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An exec credential plugin (client.authentication.k8s.io) prints a token or a client certificate.
 * The plugin runs once per cli_connect(); long-running commands reconnect to renew credentials.
 */
#include "operator/cli/client/credentials.h"

#include <errno.h>
#include <ev.h>
#include <fcntl.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "metallb/buf.h"
#include "metallb/json.h"
#include "metallb/kube_config.h"
#include "metallb/xalloc.h"
#include "operator/cli/output/fix.h"

#define OUTPUT_MAX ((size_t)1 << 20)

/* Returns the value of KUBERNETES_EXEC_INFO for the plugin. The caller frees the string. */
static char *request_text(const struct kube_config *c, json_object *exec)
{
	json_object *cluster = NULL;
	struct buf out = {0};

	if (json_flag(exec, "provideClusterInfo"))
		cluster =
			json_new("{'server':%s, 'tls-server-name'?:%s, 'proxy-url'?:%s, "
				 "'certificate-authority-data'?:%p, 'insecure-skip-tls-verify':%p}",
				 c->server, c->tls_server_name, c->proxy_url,
				 c->ca_data ? json_base64(c->ca_data, strlen(c->ca_data)) : NULL,
				 json_boolean(c->insecure));
	json_write(&out,
		   "{'apiVersion':%s, 'kind':'ExecCredential', 'spec':{'interactive':%p, "
		   "'cluster'?:%p}}",
		   kube_json_str(exec, "apiVersion"), json_boolean(isatty(STDIN_FILENO)), cluster);
	return buf_steal(&out);
}

static void set_environment(const struct kube_config *c, json_object *exec)
{
	_cleanup_free_ char *request = request_text(c, exec);

	json_for_each (kube_json_get(exec, "env"), variable) {
		if (*kube_json_str(variable, "name"))
			setenv(kube_json_str(variable, "name"), kube_json_str(variable, "value"),
			       1);
	}
	setenv("KUBERNETES_EXEC_INFO", request, 1);
}

/* Spawns the plugin and sets *output to a pipe from its stdout. Returns the PID or -errno. */
static int spawn_plugin(const char *command, json_object *args, int *output)
{
	size_t n = json_count(args);
	_cleanup_free_ char **argv = xcalloc(n + 2, sizeof(*argv));
	posix_spawn_file_actions_t actions;
	int fds[2];
	pid_t pid;

	argv[0] = xstrdup(command);
	for (size_t i = 0; i < n; i++)
		argv[i + 1] = xstrdup(json_object_get_string(json_item(args, i)));
	if (pipe2(fds, O_CLOEXEC) < 0)
		return -errno;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, fds[1], STDOUT_FILENO);
	int e = posix_spawnp(&pid, command, &actions, NULL, argv, environ);

	posix_spawn_file_actions_destroy(&actions);
	close(fds[1]);
	for (size_t i = 0; i <= n; i++)
		free(argv[i]);
	*output = fds[0];
	if (e == 0)
		return pid;
	close(fds[0]);
	return -e;
}

/*
 * Reads the plugin's output into `response`. Returns the plugin's exit status, or 255 if the plugin
 * did not exit normally.
 */
static int read_output(pid_t pid, int output, struct buf *response)
{
	char part[4096];
	int status;

	for (ssize_t n; (n = read(output, part, sizeof(part))) != 0;) {
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 || response->len > OUTPUT_MAX)
			break;
		buf_add(response, part, (size_t)n);
	}
	close(output);
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return 255;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 255;
}

static char *field(json_object *status, const char *name)
{
	const char *text = kube_json_str(status, name);

	return *text ? xstrdup(text) : NULL;
}

static bool parse_credential(struct kube_config *c, const char *text, struct err *err)
{
	json_object *response = json_tokener_parse(text);
	json_object *status = kube_json_get(response, "status");
	char *token = field(status, "token"), *cert = field(status, "clientCertificateData"),
	     *key = field(status, "clientKeyData");

	json_object_put(response);
	if (token) {
		free(c->token);
		c->token = token;
	}
	if (cert && key) {
		free(c->cert_file);
		free(c->key_file);
		free(c->cert_data);
		free(c->key_data);
		c->cert_file = c->key_file = NULL;
		c->cert_data = cert;
		c->key_data = key;
		return true;
	}
	free(cert);
	free(key);
	return token || err_set(err,
				"credential plugin %s: the output has neither status.token nor a "
				"certificate",
				c->plugin);
}

static bool run_plugin(struct kube_config *c, struct err *err)
{
	json_object *exec = json_tokener_parse(c->plugin_spec);
	const char *hint = kube_json_str(exec, "installHint");
	struct buf response = {0};
	int output = -1;
	bool ok = false;

	set_environment(c, exec);
	int pid = spawn_plugin(c->plugin, kube_json_get(exec, "args"), &output);

	if (pid < 0) {
		(void)err_set(err, "credential plugin %s: %s%s%s", c->plugin, strerror(-pid),
			      *hint ? ". " : "", hint);
	} else {
		int status = read_output(pid, output, &response);

		ok = status == 0 ? parse_credential(c, buf_str(&response), err)
				 : err_set(err, "credential plugin %s: exit status %d", c->plugin,
					   status);
	}
	if (response.data)
		explicit_bzero(response.data, response.len);
	buf_fini(&response);
	json_object_put(exec);
	free(c->plugin);
	c->plugin = NULL;
	return ok;
}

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

static struct kube_config *load_config(const struct cli_options *opt, struct err *err)
{
	struct kube_config_options options = {.kubeconfig = opt->kubeconfig,
					      .context = opt->context};

	return kube_config_load(&options, err);
}

/* Returns the kubeconfig that the user selected, or NULL. No flag can express a list of files. */
static const char *selected_file(const struct cli_options *opt)
{
	const char *list = getenv("KUBECONFIG");

	if (opt->kubeconfig && *opt->kubeconfig)
		return opt->kubeconfig;
	return list && *list && !strchr(list, ':') ? list : NULL;
}

/* Always names the context, because the current context may change before a command is pasted. */
static char *format_kubectl_flags(const struct cli_options *opt, const struct kube_config *config)
{
	const char *file = selected_file(opt);
	struct buf flags = {0};

	if (file) {
		_cleanup_free_ char *cwd = *file == '/' ? NULL : getcwd(NULL, 0);
		_cleanup_free_ char *path = cwd ? xasprintf("%s/%s", cwd, file) : xstrdup(file);

		buf_add_str(&flags, " --kubeconfig ");
		fix_quote(path, &flags);
	}
	if (config->context) {
		buf_add_str(&flags, " --context ");
		fix_quote(config->context, &flags);
	}
	return buf_steal(&flags);
}

struct kube_client *cli_connect(const struct cli_options *opt, char **kubectl_flags,
				struct err *err)
{
	struct kube_config *config = load_config(opt, err);
	struct kube_client *client = NULL;

	if (config && (!config->plugin || run_plugin(config, err))) {
		find_ca_bundle(config);
		client = kube_client_new(ev_default_loop(0), config, "kubectl-metallb", err);
	}
	if (client) {
		kube_client_honor_retry_after(client);
		free(*kubectl_flags);
		*kubectl_flags = format_kubectl_flags(opt, config);
	}
	kube_config_free(config);
	return client;
}

char *cli_context_namespace(const struct cli_options *opt, struct err *err)
{
	struct kube_config *config = load_config(opt, err);
	char *ns = config ? xstrdup(config->ns) : NULL;

	kube_config_free(config);
	return ns;
}
