/*
 * Fuzzes support bundles. Each file must lie within the archive, the status must be printable, and
 * masking must not change text without IPs. Input that starts with '{' is packed into an archive
 * first.
 */
#include <json-c/json.h>
#include <stdint.h>
#include <string.h>

#include "metallb/kube.h"
#include "operator/cli/bundle/contents.h"
#include "operator/cli/bundle/mask.h"
#include "operator/cli/bundle/tar.h"
#include "operator/cli/status/status.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_files(const char *data, size_t len)
{
	struct tar_file f;
	size_t pos = 0;

	while (tar_next(data, len, &pos, &f) > 0)
		if (f.data < data || f.len > len || f.data + f.len > data + len)
			__builtin_trap();
}

/*
 * Packs the JSON object {"bundle": {...}, "nodes": {...}, ...} into a tar archive. The fuzzer
 * mutates JSON because a mutated archive rarely has valid checksums.
 */
static void pack(const char *text, size_t len, struct buf *out)
{
	struct buf copy = {0};

	buf_add(&copy, text, len);
	json_object *all = json_tokener_parse(buf_str(&copy));

	if (json_object_is_type(all, json_type_object)) {
		json_object_object_foreach(all, key, value)
		{
			const char *part = json_object_to_json_string(value);
			struct buf name = {0};

			buf_printf(&name, "%s%s.json", strcmp(key, "bundle") ? "resources/" : "",
				   key);
			tar_add(out, buf_str(&name), part, strlen(part), 0);
			buf_fini(&name);
		}
	}
	tar_end(out);
	json_object_put(all);
	buf_fini(&copy);
}

static void check_status(const char *data, size_t len)
{
	struct facts facts = {0};
	struct err err = {.msg = ""};

	if (bundle_parse(data, len, &facts, &err)) {
		struct status_style options = {.now = facts.now, .all = true};
		json_object *status = status_build(&facts, NULL);
		struct buf text = {0};

		status_format(status, &options, &text);
		if (text.len == 0)
			__builtin_trap();
		buf_fini(&text);
		json_object_put(status);
	} else if (!err.msg[0]) {
		__builtin_trap();
	}
	facts_fini(&facts);
}

static void check_mask(const char *data, size_t len)
{
	struct buf out = {0};
	struct mask m;

	mask_init(&m);
	mask_text(&m, data, len, &out);
	if (m.n == 0 && (out.len != len || (len && memcmp(out.data, data, len) != 0)))
		__builtin_trap();
	mask_fini(&m);
	buf_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const char *text = (const char *)data;
	struct buf packed = {0};

	if (len > 0 && text[0] == '{') {
		pack(text, len, &packed);
		check_status(packed.data, packed.len);
	} else {
		check_files(text, len);
		check_status(text, len);
		check_mask(text, len);
	}
	buf_fini(&packed);
	return 0;
}
