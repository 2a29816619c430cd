#include <string.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/bundle/contents.h"
#include "operator/cli/bundle/tar.h"

static bool parse_metadata(json_object *metadata, struct facts *f, struct err *err)
{
	const char *ns = kube_json_str(metadata, "namespace");
	usec_t now;

	if (json_flag(metadata, "masked"))
		return err_set(
			err,
			"the bundle is masked and cannot be evaluated; see its status.txt instead");
	if (!*ns || !clock_parse_rfc3339(kube_json_str(metadata, "time"), &now))
		return err_set(err, "bundle.json has no namespace or time");
	free(f->ns_storage);
	f->ns = f->ns_storage = xstrdup(ns);
	f->now = now;
	for (size_t i = 0; i < FACT_COUNT; i++) {
		_cleanup_free_ char *file = bundle_file((enum fact)i);
		const char *why = kube_json_str(kube_json_get(metadata, "missing"), file);

		if (*why && !f->results[i].error)
			f->results[i].error = xstrdup(why);
	}
	return true;
}

static void store_fact(const char *name, json_object *v, struct facts *f)
{
	for (size_t i = 0; i < FACT_COUNT; i++) {
		_cleanup_free_ char *file = bundle_file((enum fact)i);

		if (strcmp(file, name) == 0 && !f->results[i].value)
			f->results[i].value = json_object_get(v);
	}
}

static bool parse_file(const struct tar_file *file, struct facts *f, struct err *err)
{
	const char *dot = strrchr(file->name, '.');

	if (!dot || strcmp(dot, ".json") != 0)
		return true;
	_cleanup_free_ char *text = xstrndup(file->data, file->len);
	json_object *v = json_tokener_parse(text);
	bool ok = json_object_is_type(v, json_type_object) ||
		  err_set(err, "%s is not a JSON object", file->name);

	if (ok && strcmp(file->name, "bundle.json") == 0)
		ok = parse_metadata(v, f, err);
	else if (ok)
		store_fact(file->name, v, f);
	json_object_put(v);
	return ok;
}

bool bundle_parse(const char *data, size_t len, struct facts *f, struct err *err)
{
	struct tar_file file;
	size_t pos = 0;
	int more;

	while ((more = tar_next(data, len, &pos, &file)) > 0)
		if (!parse_file(&file, f, err))
			return false;
	return (more == 0 && f->ns) || err_set(err, "not a support bundle");
}
