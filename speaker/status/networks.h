/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports the node's subnets and default gateways, against which admission checks pools. No I/O.
 */
#ifndef SPEAKER_STATUS_NETWORKS_H
#define SPEAKER_STATUS_NETWORKS_H

#include <json-c/json.h>

#include "speaker/net/links.h"

/*
 * Sets the arrays `subnets` and `defaultGateways` in `report`. Host addresses (/32 and /128) are
 * not subnets, so kube-proxy's IPVS addresses cause no API writes.
 */
void networks_report(const struct links *links, json_object *report);

#endif
