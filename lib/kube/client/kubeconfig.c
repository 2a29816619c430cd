/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Resolves the cluster, user and context of one kubeconfig (v1 Config). The user can have a client
 * certificate or a token. No I/O; referenced files are not opened.
 */
#include "lib/kube/client/kubeconfig.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/base64.h"
#include "metallb/buf.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

#define DATA_MAX ((size_t)1 << 20) /* maximum bytes of a decoded certificate or key */

/* A cluster, user or context entry, or the whole kubeconfig. */
struct entry {
	struct json_object *value; /* NULL: none */
	const char *path;          /* path of the kubeconfig file */
	const char *list;          /* "clusters", "users" or "contexts" */
	const char *name;
};

static bool find_entry(const struct entry *file, const char *list, const char *member,
		       const char *name, struct entry *out, struct err *err)
{
	struct json_object *all = kube_json_get(file->value, list);
	struct json_object *found = kube_json_get(json_find(all, "name", name), member);

	*out = (struct entry){.value = found, .path = file->path, .list = list, .name = name};
	if (all && !json_object_is_type(all, json_type_array))
		return err_set(err, "%s is not a list", list);
	return json_object_is_type(found, json_type_object) ||
	       err_set(err, "no entry \"%s\" in %s", name, list);
}

static bool entry_err(struct err *err, const struct entry *e, const char *field, const char *reason)
{
	return err_set(err, "%s \"%s\": %s: %s", e->list, e->name, field, reason);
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
	bool has_extra = json_object_is_type(extra, json_type_object) &&
			 json_object_object_length(extra) > 0;

	if (!user && (*kube_json_str(e->value, "as-uid") || json_length(groups) > 0 || has_extra))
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

/* ---- users and contexts ---- */

static bool read_certificate(struct kube_config *c, const struct entry *e, struct err *err)
{
	if (!get_pem(e, "client-certificate", "client-certificate-data", &c->cert_file,
		     &c->cert_data, err))
		return false;
	if (!c->cert_file && !c->cert_data) /* ServiceAccount templates often have a stray key. */
		return true;
	return get_pem(e, "client-key", "client-key-data", &c->key_file, &c->key_data, err) &&
	       (c->key_file || c->key_data || entry_err(err, e, "client-key", "missing"));
}

static bool read_user(struct kube_config *c, const struct entry *e, struct err *err)
{
	static const char *const unsupported[] = {"exec", "auth-provider", "username", "password"};

	for (size_t i = 0; i < ARRAY_SIZE(unsupported); i++)
		if (kube_json_get(e->value, unsupported[i]))
			return entry_err(err, e, unsupported[i],
					 "not supported; use a token or a certificate");
	if (!get_str(e, "token", &c->token, err))
		return false;
	if (c->token && strpbrk(c->token, "\r\n"))
		return entry_err(err, e, "token", "contains a line break");
	return get_path(e, "tokenFile", &c->token_file, err) && read_certificate(c, e, err) &&
	       read_impersonation(c, e, err);
}

static bool read_context(struct kube_config *c, const struct entry *file, struct err *err)
{
	_cleanup_free_ char *cluster_name = NULL, *user_name = NULL;
	struct entry e = {0}, cluster = {0}, user = {0};

	if (!find_entry(file, "contexts", "context", c->context, &e, err) ||
	    !get_str(&e, "cluster", &cluster_name, err) || !get_str(&e, "user", &user_name, err) ||
	    !get_str(&e, "namespace", &c->ns, err))
		return false;
	if (!cluster_name)
		return entry_err(err, &e, "cluster", "missing");
	if (!find_entry(file, "clusters", "cluster", cluster_name, &cluster, err) ||
	    !read_cluster(c, &cluster, err))
		return false;
	if (!user_name)
		return true;
	return find_entry(file, "users", "user", user_name, &user, err) && read_user(c, &user, err);
}

struct kube_config *kube_config_free(struct kube_config *c)
{
	if (!c)
		return NULL;
	char *const non_secret[] = {c->server,     c->tls_server_name, c->proxy_url, c->ca_file,
				    c->ca_data,    c->cert_file,       c->cert_data, c->key_file,
				    c->token_file, c->socket,          c->ns,        c->source,
				    c->headers,    c->context};
	for (size_t i = 0; i < ARRAY_SIZE(non_secret); i++)
		free(non_secret[i]);
	free_secret(c->key_data);
	free_secret(c->token);
	free(c);
	return NULL;
}

struct kube_config *kubeconfig_build(struct json_object *file, const char *path,
				     const char *context, struct err *err)
{
	struct kube_config *c;

	if (!json_object_is_type(file, json_type_object)) {
		(void)err_set(err, "not a kubeconfig");
		return NULL;
	}
	if (!context || !context[0])
		context = kube_json_str(file, "current-context");
	if (!context[0]) {
		(void)err_set(err, "no current-context is set and no context was specified");
		return NULL;
	}
	c = xcalloc(1, sizeof(*c));
	c->context = xstrdup(context);
	c->source = xstrdup(path);
	if (!read_context(c, &(struct entry){.value = file, .path = path}, err))
		return kube_config_free(c);
	if (!c->ns)
		c->ns = xstrdup("default");
	return c;
}
