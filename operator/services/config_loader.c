/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/services/config_loader.h"

#include "metallb/xalloc.h"

void config_loader_fini(struct config_loader *loader)
{
	config_free(loader->config);
	config_history_fini(&loader->history);
	config_errors_fini(&loader->errors);
}

bool config_loader_changed(const struct api_object *before, const struct api_object *after)
{
	switch ((before ? before : after)->kind) {
	case API_IPADDRESSPOOL:
	case API_COMMUNITY:
		return api_spec_changed(before, after);
	case API_NAMESPACE:
		return !before || !after ||
		       !labels_equal(&before->meta.labels, &after->meta.labels);
	default:
		return false;
	}
}

bool config_loader_build(struct config_loader *loader, const struct cache *cache, usec_t now,
			 struct config **old)
{
	struct config_options opt = {.backend = loader->backend, .history = &loader->history};
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct config_report *report;
	struct config *config;
	struct objects in;

	cache_config_objects(cache, a, &in);
	/*
	 * The cache also holds Nodes and BGPPeers, which IP allocation neither needs nor waits for.
	 */
	in.n_nodes = in.n_peers = 0;
	config_build(&in, &opt, &config, &report);
	config_errors_update(&loader->errors, report, now);
	config_report_free(report);
	bool same = loader->config && config_equal(loader->config, config);

	*old = same ? NULL : loader->config;
	if (same)
		config_free(config);
	else
		loader->config = config;
	return !same;
}
