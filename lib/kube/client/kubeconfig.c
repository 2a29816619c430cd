/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves clusters, users and contexts across kubeconfig files (v1 Config) as kubectl does. No
 * I/O; referenced files are not opened.
 *
 * Of the legacy auth providers, only oidc is supported, using the token that kubectl has stored.
 * Exec credential plugins are recorded but not run.
 */
#include "lib/kube/client/kubeconfig.h"

#include <assert.h>
#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/base64.h"
#include "metallb/buf.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

#define DATA_MAX ((size_t)1 << 20) /* maximum bytes of a decoded certificate or key */

/* A cluster, user or context entry, and the kubeconfig file that defines it. */
struct entry {
	struct json_object *value; /* NULL: none */
	const char *path;          /* path of the kubeconfig file */
	const char *list;          /* "clusters", "users" or "contexts" */
	const char *name;
};

static bool find_entry(const struct kubeconfig_file *files, size_t n, const char *list,
		       const char *member, const char *name, struct entry *out, struct err *err)
{
	for (size_t i = 0; i < n; i++) {
		struct json_object *all = kube_json_get(files[i].object, list);
		struct json_object *found = kube_json_get(json_find(all, "name", name), member);

		if (all && !json_object_is_type(all, json_type_array))
			return err_set(err, "%s: %s is not a list", files[i].path, list);
		if (!json_object_is_type(found, json_type_object))
			continue;
		*out = (struct entry){
			.value = found, .path = files[i].path, .list = list, .name = name};
		return true;
	}
	return err_set(err, "no entry \"%s\" in %s", name, list);
}

static bool entry_err(struct err *err, const struct entry *e, const char *field, const char *reason)
{
	return err_set(err, "%s: %s \"%s\": %s: %s", e->path, e->list, e->name, field, reason);
}

/* Copies a string field. Sets *out to NULL if the field is absent, null or empty. */
static bool get_str(const struct entry *e, const char *field, char **out, struct err *err)
{
	struct json_object *value = kube_json_get(e->value, field);

	*out = NULL;
	if (!value)
		return true;
	if (!json_object_is_type(value, json_type_string))
		return entry_err(err, e, field, "not a string");
	if (strlen(json_object_get_string(value)) != (size_t)json_object_get_string_len(value))
		return entry_err(err, e, field, "contains a NUL character");
	if (json_object_get_string_len(value) > 0)
		*out = xstrdup(json_object_get_string(value));
	return true;
}

static bool get_bool(const struct entry *e, const char *field, bool *out, struct err *err)
{
	struct json_object *value = kube_json_get(e->value, field);

	*out = json_object_get_boolean(value);
	return !value || json_object_is_type(value, json_type_boolean) ||
	       entry_err(err, e, field, "not a boolean");
}

/* Reads a path and resolves it against the kubeconfig's directory. */
static bool get_path(const struct entry *e, const char *field, char **out, struct err *err)
{
	const char *slash;
	char *name;

	assert(e->path);
	slash = strrchr(e->path, '/');
	if (!get_str(e, field, &name, err))
		return false;
	if (name && name[0] != '/' && slash) {
		*out = xasprintf("%.*s/%s", (int)(slash - e->path), e->path, name);
		free(name);
	} else {
		*out = name;
	}
	return true;
}

/*
 * Decodes base64-encoded PEM data. Returns NULL if the text is not base64, or the result is too
 * large or contains a NUL.
 */
static char *decode_pem(const char *text)
{
	_cleanup_free_ char *out = xmalloc(BASE64_DECODED_SIZE(strlen(text)));
	size_t len;

	if (!base64_decode(text, "\r\n", out, &len) || len > DATA_MAX || strlen(out) != len)
		return NULL;
	return xstrdup(out);
}

static bool get_data(const struct entry *e, const char *field, char **out, struct err *err)
{
	_cleanup_free_ char *text = NULL;

	if (!get_str(e, field, &text, err))
		return false;
	*out = text ? decode_pem(text) : NULL;
	return !text || *out || entry_err(err, e, field, "not base64-encoded PEM data");
}

/* Reads a field and its "-data" variant. Inline data takes precedence, as in kubectl. */
static bool get_pem(const struct entry *e, const char *field, const char *data_field, char **file,
		    char **data, struct err *err)
{
	if (!get_data(e, data_field, data, err) || !get_path(e, field, file, err))
		return false;
	if (*data && *file) {
		free(*file);
		*file = NULL;
	}
	return true;
}

/* Reads a cluster's server URL. The scheme defaults to http, and trailing slashes are removed. */
static bool get_server(const struct entry *e, char **out, struct err *err)
{
	_cleanup_free_ char *text = NULL;
	size_t len;

	if (!get_str(e, "server", &text, err))
		return false;
	if (!text)
		return entry_err(err, e, "server", "missing");
	if (strncmp(text, "https://", 8) != 0 && strncmp(text, "http://", 7) != 0) {
		if (strstr(text, "://"))
			return entry_err(err, e, "server", "must begin with https:// or http://");
		*out = xasprintf("http://%s", text);
	} else {
		*out = xstrdup(text);
	}
	for (len = strlen(*out); len > 0 && (*out)[len - 1] == '/'; len--)
		(*out)[len - 1] = '\0';
	return true;
}

static bool read_cluster(struct kube_config *c, const struct entry *e, struct err *err)
{
	return get_server(e, &c->server, err) &&
	       get_str(e, "tls-server-name", &c->tls_server_name, err) &&
	       get_str(e, "proxy-url", &c->proxy_url, err) &&
	       get_bool(e, "insecure-skip-tls-verify", &c->insecure, err) &&
	       get_pem(e, "certificate-authority", "certificate-authority-data", &c->ca_file,
		       &c->ca_data, err);
}

static bool check_user(const struct kube_config *c, const struct entry *e, struct err *err)
{
	if ((c->cert_file || c->cert_data) != (c->key_file || c->key_data))
		return entry_err(err, e, "client-certificate",
				 "the certificate and key must be set together");
	if (c->password && !c->username)
		return entry_err(err, e, "password", "needs a username");
	return true;
}

/*
 * Reads the user's exec credential plugin. A command with a slash is resolved against the
 * kubeconfig's directory; others use PATH.
 */
static bool read_plugin(struct kube_config *c, const struct entry *e, struct err *err)
{
	struct entry exec = *e;

	exec.value = kube_json_get(e->value, "exec");
	if (!exec.value)
		return true;
	if (!json_object_is_type(exec.value, json_type_object) ||
	    !*kube_json_str(exec.value, "command"))
		return entry_err(err, e, "exec", "command is required");
	c->plugin_spec = xstrdup(json_object_to_json_string(exec.value));
	return strchr(kube_json_str(exec.value, "command"), '/')
		       ? get_path(&exec, "command", &c->plugin, err)
		       : get_str(&exec, "command", &c->plugin, err);
}

/* Uses the stored OIDC token, which kubectl refreshes in the kubeconfig. */
static bool read_provider(struct kube_config *c, const struct entry *e, struct err *err)
{
	struct entry config = *e;
	struct json_object *provider = kube_json_get(e->value, "auth-provider");

	if (!provider || c->token)
		return true;
	config.value = kube_json_get(provider, "config");
	if (strcmp(kube_json_str(provider, "name"), "oidc") != 0)
		return entry_err(err, e, "auth-provider",
				 "not supported; use a token or a certificate");
	return get_str(&config, "id-token", &c->token, err) &&
	       (c->token || entry_err(err, e, "auth-provider",
				      "no id-token: kubectl stores one when it logs in"));
}

/* ---- impersonation ---- */

/* Appends a header line. `suffix` is percent-encoded and appended to the name. */
static bool add_header(struct buf *out, const struct entry *e, const char *field, const char *name,
		       const char *suffix, struct json_object *value, struct err *err)
{
	static const char plain[] = "!#$&'*+-.^_`|~0123456789"
				    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

	if (!json_object_is_type(value, json_type_string))
		return entry_err(err, e, field, "not a string");
	buf_add_str(out, name);
	for (const char *s = suffix; *s; s++)
		if (strchr(plain, *s))
			buf_add_char(out, *s);
		else
			buf_printf(out, "%%%02X", (unsigned char)*s);
	buf_add_str(out, ": ");
	for (int i = 0; i < json_object_get_string_len(value); i++) {
		unsigned char c = (unsigned char)json_object_get_string(value)[i];

		if (c < ' ' || c == 0x7f)
			return entry_err(err, e, field, "contains a control character");
		buf_add_char(out, (char)c);
	}
	buf_add_char(out, '\n');
	return true;
}

static bool add_headers(struct buf *out, const struct entry *e, const char *field, const char *name,
			const char *suffix, struct json_object *values, struct err *err)
{
	if (!json_object_is_type(values, json_type_array))
		return entry_err(err, e, field, "not a list");
	for (size_t i = 0; i < json_object_array_length(values); i++)
		if (!add_header(out, e, field, name, suffix, json_object_array_get_idx(values, i),
				err))
			return false;
	return true;
}

static bool build_impersonation(struct buf *out, const struct entry *e, struct err *err)
{
	struct json_object *user = kube_json_get(e->value, "as"),
			   *uid = kube_json_get(e->value, "as-uid"),
			   *groups = kube_json_get(e->value, "as-groups"),
			   *extra = kube_json_get(e->value, "as-user-extra");

	if (!user && (uid || groups || extra))
		return entry_err(err, e, "as",
				 "required to impersonate a group, UID or extra field");
	if ((user && !add_header(out, e, "as", "Impersonate-User", "", user, err)) ||
	    (uid && !add_header(out, e, "as-uid", "Impersonate-Uid", "", uid, err)) ||
	    (groups && !add_headers(out, e, "as-groups", "Impersonate-Group", "", groups, err)))
		return false;
	if (!extra)
		return true;
	if (!json_object_is_type(extra, json_type_object))
		return entry_err(err, e, "as-user-extra", "not an object");
	json_object_object_foreach(extra, key, values)
	{
		if (!add_headers(out, e, "as-user-extra", "Impersonate-Extra-", key, values, err))
			return false;
	}
	return true;
}

static bool read_impersonation(struct kube_config *c, const struct entry *e, struct err *err)
{
	struct buf out = {0};
	bool ok = build_impersonation(&out, e, err);

	if (ok && out.len > 0)
		c->headers = buf_steal(&out);
	buf_fini(&out);
	return ok;
}

static bool read_user(struct kube_config *c, const struct entry *e, struct err *err)
{
	if (!read_plugin(c, e, err) || !get_str(e, "token", &c->token, err) ||
	    !read_provider(c, e, err) || !read_impersonation(c, e, err) ||
	    !get_path(e, "tokenFile", &c->token_file, err) ||
	    !get_str(e, "username", &c->username, err) ||
	    !get_str(e, "password", &c->password, err) ||
	    !get_pem(e, "client-certificate", "client-certificate-data", &c->cert_file,
		     &c->cert_data, err) ||
	    !get_pem(e, "client-key", "client-key-data", &c->key_file, &c->key_data, err))
		return false;
	return check_user(c, e, err);
}

static const char *current_context(const struct kubeconfig_file *files, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		const char *name = kube_json_str(files[i].object, "current-context");

		if (name[0])
			return name;
	}
	return NULL;
}

static bool read_context(struct kube_config *c, const struct kubeconfig_file *files, size_t n,
			 const char *context, struct err *err)
{
	_cleanup_free_ char *cluster_name = NULL, *user_name = NULL;
	struct entry e = {0}, cluster = {0}, user = {0};

	if (!find_entry(files, n, "contexts", "context", context, &e, err) ||
	    !get_str(&e, "cluster", &cluster_name, err) || !get_str(&e, "user", &user_name, err) ||
	    !get_str(&e, "namespace", &c->ns, err))
		return false;
	if (!cluster_name)
		return entry_err(err, &e, "cluster", "missing");
	if (!find_entry(files, n, "clusters", "cluster", cluster_name, &cluster, err) ||
	    !read_cluster(c, &cluster, err))
		return false;
	if (!user_name)
		return true;
	return find_entry(files, n, "users", "user", user_name, &user, err) &&
	       read_user(c, &user, err);
}

struct kube_config *kube_config_free(struct kube_config *c)
{
	if (!c)
		return NULL;
	char *const non_secret[] = {c->server,     c->tls_server_name, c->proxy_url, c->ca_file,
				    c->ca_data,    c->cert_file,       c->cert_data, c->key_file,
				    c->token_file, c->username,        c->ns,        c->source,
				    c->plugin,     c->plugin_spec,     c->headers,   c->context};
	for (size_t i = 0; i < ARRAY_SIZE(non_secret); i++)
		free(non_secret[i]);
	free_secret(c->key_data);
	free_secret(c->token);
	free_secret(c->password);
	free(c);
	return NULL;
}

struct kube_config *kubeconfig_build(const struct kubeconfig_file *files, size_t n,
				     const char *context, struct err *err)
{
	struct kube_config *c;

	for (size_t i = 0; i < n; i++)
		if (!json_object_is_type(files[i].object, json_type_object)) {
			(void)err_set(err, "%s: not a kubeconfig", files[i].path);
			return NULL;
		}
	if (!context || !context[0])
		context = current_context(files, n);
	if (!context) {
		(void)err_set(err, "no current-context is set and no context was specified");
		return NULL;
	}
	c = xcalloc(1, sizeof(*c));
	c->context = xstrdup(context);
	if (!read_context(c, files, n, context, err))
		return kube_config_free(c);
	if (!c->ns)
		c->ns = xstrdup("default");
	return c;
}
