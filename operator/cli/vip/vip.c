/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `kubectl metallb vip`: prints the key, the static Pod or the systemd unit of a control plane VIP.
 * Needs no cluster.
 */
#include <string.h>

#include "metallb/base64.h"
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "operator/cli/command/cli.h"
#include "operator/cli/output/terminal.h"
#include "operator/cli/vip/vip_manifest.h"

static void generate_key(struct buf *out)
{
	uint8_t key[STATIC_KEY_LEN];

	random_system.fill(random_system.user, key, sizeof(key));
	base64_encode(out, key, sizeof(key));
	buf_add_char(out, '\n');
}

static bool generate_manifest(const struct cli_options *opt, bool pod, struct buf *out,
			      struct err *err)
{
	const char *path = opt->paths[1];
	_cleanup_(buf_fini) struct buf text = {0};
	int rc = file_read(path, STATIC_FILE_MAX, &text);

	if (rc < 0)
		return err_set(err, "%s: %s", path, strerror(-rc));
	struct static_config *cfg = static_config_parse(buf_str(&text), text.len, err);

	if (!cfg)
		return err_wrap(err, "%s", path);
	bool ok = pod ? vip_manifest_pod(cfg, opt->image, out, err)
		      : vip_manifest_systemd(cfg, out, err);

	static_config_free(cfg);
	return ok;
}

static bool generate(const struct cli_options *opt, struct buf *out, struct err *err)
{
	const char *kind = opt->paths[0];
	bool pod = strcmp(kind, "pod") == 0;

	if (opt->n_paths == 2 && (pod || strcmp(kind, "systemd") == 0))
		return generate_manifest(opt, pod, out, err);
	if (opt->n_paths != 1 || strcmp(kind, "key") != 0)
		return err_set(err,
			       "usage: vip key | vip pod FILE --image IMAGE | vip systemd FILE");
	generate_key(out);
	return true;
}

int cli_vip(const struct cli_options *opt)
{
	_cleanup_(buf_fini) struct buf out = {0};
	struct err err;

	if (!generate(opt, &out, &err))
		return terminal_fail(err.msg);
	terminal_write_trusted(buf_str(&out));
	return 0;
}
