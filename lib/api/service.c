/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Properties of a Service. metallb-helper links this file, so it must not depend on json-c.
 */
#include <string.h>

#include "metallb/api.h"

bool service_is_local(const struct service *svc)
{
	return strcmp(svc->external_traffic_policy, "Local") == 0;
}
