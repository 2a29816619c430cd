/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb convert`: converts the ConfigMap of MetalLB v0.9 to v0.12 to custom resources.
 * Reads every input ConfigMap that has a `config` key. Writes manifests to stdout and notes to
 * stderr.
 */
#include <stdio.h>
#include <string.h>

#include "operator/cli/command/cli.h"
#include "operator/cli/convert/legacy_config.h"
#include "operator/cli/input/load.h"
#include "operator/cli/output/terminal.h"

struct convert {
	const struct cli_options *opt;
	json_object *items, *notes;
	size_t n_found;
};

/* Detects a legacy configuration that is not wrapped in a ConfigMap. */
static bool is_bare(const struct doc *doc)
{
	return !*doc->kind_name && (json_object_object_get_ex(doc->json, "address-pools", NULL) ||
				    json_object_object_get_ex(doc->json, "peers", NULL));
}

static bool convert_doc(struct convert *c, const struct doc *doc, struct err *err)
{
	json_object *text = json_at(doc->json, "data", "config");

	if (is_bare(doc))
		return err_set(err,
			       "%s:%zu: the configuration is not wrapped in a ConfigMap; put it "
			       "under the key config of a ConfigMap",
			       doc->file, doc->line);
	if (strcmp(doc->kind_name, "ConfigMap") != 0 ||
	    !json_object_is_type(text, json_type_string))
		return true;
	c->n_found++;
	return legacy_config_convert(json_object_get_string(text),
				     (size_t)json_object_get_string_len(text), c->opt->ns, c->items,
				     c->notes, err) ||
	       err_wrap(err, "%s:%zu: ConfigMap %s: key config", doc->file, doc->line, doc->name);
}

static void print(const struct convert *c)
{
	size_t n = json_count(c->items);

	json_for_each (c->notes, item)
		terminal_printf(stderr, "note: %s\n", json_object_get_string(item));
	if (c->opt->output == OUTPUT_JSON) {
		json_object *list = json_new("{'apiVersion':'v1', 'kind':'List', 'items':%p}",
					     json_object_get(c->items));

		cli_print(list, OUTPUT_JSON);
		json_object_put(list);
		return;
	}
	for (size_t i = 0; i < n; i++) {
		if (i > 0)
			terminal_printf(stdout, "---\n");
		cli_print(json_item(c->items, i), OUTPUT_YAML);
	}
}

int cli_convert(const struct cli_options *opt)
{
	struct convert c = {.opt = opt, .items = json_new("[]"), .notes = json_new("[]")};
	struct docs docs;
	struct err err;

	docs_init(&docs, &(struct facts){.ns = opt->ns});
	bool read = docs_load(&docs, opt->paths, opt->n_paths, &err), ok = true;

	for (size_t i = 0; read && i < docs.n && ok; i++)
		ok = convert_doc(&c, &docs.items[i], &err);
	if (read && ok && c.n_found == 0)
		read = err_set(&err, "no ConfigMap with the key config was found");
	if (read && ok)
		print(&c);
	else
		terminal_fail(err.msg);
	docs_fini(&docs);
	json_object_put(c.items);
	json_object_put(c.notes);
	return !read ? 2 : !ok;
}
