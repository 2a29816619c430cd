/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renders a node's peers and routes as an FRRConfiguration (frrk8s.metallb.io/v1beta1). Fields,
 * grouping and order match MetalLB, so either implementation can adopt the other's object
 * unchanged. No I/O.
 */
#ifndef METALLB_SPEAKER_FRRK8S_CONFIGURATION_H
#define METALLB_SPEAKER_FRRK8S_CONFIGURATION_H

#include "metallb/announce.h"

struct json_object;

struct frr_input {
	const struct config *cfg;
	const struct config_peer *const *peers; /* the peers that apply to this node */
	size_t n_peers;
	const struct announce_route *const *routes; /* all routes that this node advertises */
	size_t n_routes;
	const char *node;
	bool pass_secrets; /* Reference password Secrets instead of inlining the passwords. */
	const struct labels *node_labels; /* NULL if unknown */
};

/* Builds the spec, or returns NULL if there are no peers. Release it with json_object_put(). */
struct json_object *frr_configuration_spec(const struct frr_input *in);
/* Returns the name of a node's FRRConfiguration. The caller frees it. */
char *frr_configuration_name(const char *node);
/* Returns a copy with passwords redacted, for logging. Release it with json_object_put(). */
struct json_object *frr_configuration_redacted(struct json_object *spec);

#endif
