/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/health_report.h"

#include <assert.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

static const char *const state_names[NODE_STATE_COUNT] = {
	[NODE_UNKNOWN] = "Unknown",
	[NODE_STARTING] = "Starting",
	[NODE_UP] = "Up",
	[NODE_DEGRADED] = "Degraded",
	[NODE_SUSPECT] = "Suspect",
	[NODE_RESTARTING] = "Restarting",
	[NODE_STOPPED] = "Stopped",
	[NODE_DOWN] = "Down",
	[NODE_GOSSIP_ONLY] = "GossipOnly",
};

static const struct {
	unsigned bits;
	const char *name;
} fault_names[] = {
	{FAULT_NODE_IP, "NodeIPLost"},
	{FAULT_ISOLATED, "Isolated"},
	{FAULT_LINK, "LinkDown"},
	{FAULT_API, "APIUnreachable"},
	{FAULT_NOT_VERIFIED, "NotVerified"},
	{FAULTS_POD_NETWORK, "PodNetworkUnreachable"},
	{FAULTS_DATA_PATH, "DataPathFailed"},
};

const char *node_state_name(enum node_state state)
{
	assert(state < NODE_STATE_COUNT);
	return state_names[state];
}

const char *node_fault_name(unsigned fault)
{
	for (size_t i = 0; i < ARRAY_SIZE(fault_names); i++)
		if (fault_names[i].bits & fault)
			return fault_names[i].name;
	return "Unknown";
}

static enum node_state state_parse(const char *name)
{
	for (enum node_state state = 0; state < NODE_STATE_COUNT; state++)
		if (strcmp(state_names[state], name) == 0)
			return state;
	return NODE_UNRECOGNIZED;
}

static unsigned fault_parse(const char *name)
{
	for (size_t i = 0; i < ARRAY_SIZE(fault_names); i++)
		if (strcmp(fault_names[i].name, name) == 0)
			return fault_names[i].bits;
	return FAULTS_UNRECOGNIZED;
}

struct health_entry health_entry_decode(json_object *entry)
{
	struct health_entry out = {state_parse(kube_json_str(entry, "state"))};

	json_for_each (kube_json_get(entry, "faults"), fault)
		out.faults |= fault_parse(kube_json_str(fault, "type"));
	return out;
}
