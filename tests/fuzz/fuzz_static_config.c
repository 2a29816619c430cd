/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the parsers for the static mode's configuration file and key file. */
#include "metallb/static_config.h"
#include "metallb/xalloc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct config_peer_error fault;
	struct static_keys keys;
	struct err err = {0};
	struct static_config *cfg = static_config_parse((const char *)data, len, &err);

	if (cfg ? cfg->n_vips == 0 || cfg->n_members == 0 : strncmp(err.msg, "line ", 5) != 0)
		abort();
	for (size_t i = 0; cfg && i < cfg->n_bgp_peers; i++)
		if (!config_peer_check(&cfg->bgp_peers[i], &fault))
			abort();
	static_config_free(cfg);
	if (static_keys_parse((const char *)data, len, &keys, &err) && keys.n == 0)
		abort();
	return 0;
}
