/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads manifests of up to YAML_TEXT_MAX bytes per file. A syntax error aborts loading, because the
 * rest of the stream cannot be parsed reliably.
 */
#include "operator/cli/input/load.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/input/apply.h"
#include "operator/cli/model/fetch.h"
#include "operator/cli/output/terminal.h"

struct source {
	struct docs *docs;
	const char *file;
	struct buf duplicates; /* keys repeated in the current document */
	struct yaml_input input;
};

static void on_duplicate(void *user, const char *key, size_t line)
{
	struct source *s = user;

	if (s->duplicates.len < ERR_MAX)
		buf_printf(&s->duplicates, "%s\"%.100s\" on line %zu",
			   s->duplicates.len ? ", " : "", key, line);
}

static bool on_document(void *user, json_object *value, size_t line, struct err *err)
{
	struct source *s = user;
	size_t first = s->docs->n;

	(void)err;
	docs_add(s->docs, json_object_get(value), s->file, line);
	if (s->duplicates.len > 0 && first < s->docs->n)
		s->docs->items[first].duplicate_keys = buf_steal(&s->duplicates);
	buf_clear(&s->duplicates);
	return true;
}

static bool read_all(FILE *f, struct buf *out, const char *file, struct err *err)
{
	char chunk[16384];

	for (size_t n; (n = fread(chunk, 1, sizeof(chunk), f)) > 0;) {
		buf_add(out, chunk, n);
		if (out->len > YAML_TEXT_MAX)
			return err_set(err, "%s: more than %zu bytes", file, YAML_TEXT_MAX);
	}
	if (ferror(f))
		return err_set(err, "%s: %s", file, strerror(errno));
	return true;
}

static bool load_stream(struct source *s, FILE *f, const char *file, struct err *err)
{
	_cleanup_(buf_fini) struct buf content = {0};

	s->file = file;
	return read_all(f, &content, file, err) &&
	       (yaml_parse_manifests(&s->input, &content, err) || err_wrap(err, "%s", file));
}

static bool load_file(struct source *s, const char *path, struct err *err)
{
	FILE *f = fopen(path, "r");

	if (!f)
		return err_set(err, "%s: %s", path, strerror(errno));
	bool ok = load_stream(s, f, path, err);

	fclose(f);
	return ok;
}

static int is_manifest(const struct dirent *e)
{
	const char *dot = strrchr(e->d_name, '.');

	/* A kustomization is not a Kubernetes object. */
	return dot && e->d_type != DT_DIR && strncmp(e->d_name, "kustomization.", 14) != 0 &&
	       (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0 || strcmp(dot, ".json") == 0);
}

static bool load_dir(struct source *s, const char *path, struct err *err)
{
	struct dirent **list = NULL;
	int n = scandir(path, &list, is_manifest, alphasort);

	if (n < 0)
		return err_set(err, "%s: %s", path, strerror(errno));
	bool ok = n > 0 || err_set(err,
				   "%s: contains no manifest (.yaml, .yml or .json); "
				   "subdirectories and kustomizations are not read",
				   path);

	for (int i = 0; i < n; i++) {
		_cleanup_free_ char *file = xasprintf("%s/%s", path, list[i]->d_name);

		ok = ok && load_file(s, file, err);
		free(list[i]);
	}
	free(list);
	return ok;
}

bool docs_load(struct docs *d, char *const *paths, size_t n, struct err *err)
{
	struct source s = {.docs = d, .input = {on_document, on_duplicate, &s}};
	bool ok = true;
	struct stat st;

	for (size_t i = 0; i < n && ok; i++)
		if (strcmp(paths[i], "-") == 0)
			ok = load_stream(&s, stdin, "-", err);
		else if (stat(paths[i], &st) == 0 && S_ISDIR(st.st_mode))
			ok = load_dir(&s, paths[i], err);
		else
			ok = load_file(&s, paths[i], err);
	buf_fini(&s.duplicates);
	return ok;
}

bool docs_load_and_apply(struct docs *d, const struct facts *f, const struct cli_options *opt,
			 char *const *paths, size_t n, struct err *err)
{
	size_t n_stored = d->n;

	if (n == 0)
		return true;
	if (!docs_load(d, paths, n, err))
		return false;
	if (d->n == n_stored)
		return err_set(err, "no objects in %s%s",
			       strcmp(paths[0], "-") == 0 ? "standard input" : paths[0],
			       n > 1 ? " or the other inputs" : "");
	docs_apply(d, f, opt);
	return true;
}

bool facts_load_for_plan(const struct cli_options *opt, unsigned sets, struct facts *f,
			 struct err *err)
{
	const unsigned needed = FACTS_PLAN | (sets & FACTS_SECRETS);

	if (!facts_load(opt, sets | needed, f, err))
		return false;
	for (size_t i = 0; i < FACT_COUNT; i++) {
		const struct fact_source *source = &fact_sources[i];
		const char *error = f->results[i].error;
		bool optional = source->ns || i == FACT_DEPLOYMENTS || i == FACT_DAEMONSETS;

		if (!(source->sets & needed) || f->results[i].value)
			continue;
		if (error && (!optional || !f->results[i].forbidden))
			return err_set(err, "%s", error);
		terminal_printf(stderr, "kubectl-metallb: skipping %s: %s\n",
				source->resource->plural,
				error ? error : "the CRD is not installed");
	}
	return true;
}
