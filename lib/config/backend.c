/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses the BGP backend names used in METALLB_BGP_TYPE and the MetalLB resource.
 */
#include <string.h>

#include "metallb/config.h"
#include "metallb/xalloc.h"

bool config_parse_backend(const char *text, enum bgp_backend *out)
{
	static const struct {
		const char *name;
		enum bgp_backend backend;
	} names[] = {
		{"", BACKEND_NATIVE},
		{"native", BACKEND_NATIVE},
		{"frr", BACKEND_FRR},
		{"frr-k8s", BACKEND_FRR_K8S},
		{"frr-k8s-external", BACKEND_FRR_K8S},
	};

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(text, names[i].name) != 0)
			continue;
		*out = names[i].backend;
		return true;
	}
	return false;
}
