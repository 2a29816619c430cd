/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/fsm.h"

#include "metallb/xalloc.h"

#define IN(state) (1u << NODE_##state)
#define ACTIVE    (IN(UP) | IN(DEGRADED) | IN(SUSPECT))
#define ANY       (~0u)

/* clang-format off */
static const struct {
	enum node_event event;
	unsigned from;
	enum node_state to;
} transitions[] = {
	{NODE_EV_HEALTHY,         ANY,                                      NODE_UP},
	{NODE_EV_FAULTY,          ANY,                                      NODE_DEGRADED},
	{NODE_EV_NOT_READY,       ACTIVE | IN(UNKNOWN),                     NODE_RESTARTING},
	{NODE_EV_NOT_READY,       IN(STOPPED) | IN(DOWN) | IN(GOSSIP_ONLY), NODE_STARTING},
	{NODE_EV_SHUTDOWN,        ANY,                                      NODE_STOPPED},
	{NODE_EV_OVERDUE,         ACTIVE,                                   NODE_SUSPECT},
	{NODE_EV_SPEAKER_TIMEOUT, ACTIVE | IN(UNKNOWN),                     NODE_RESTARTING},
	{NODE_EV_SPEAKER_TIMEOUT, IN(STARTING) | IN(GOSSIP_ONLY),           NODE_STOPPED},
	{NODE_EV_NODE_TIMEOUT,    ANY,                                      NODE_DOWN},
	{NODE_EV_GRACE_EXPIRED,   IN(RESTARTING),                           NODE_STOPPED},
	{NODE_EV_GOSSIP_ALIVE,    ~(IN(UP) | IN(DEGRADED)),                 NODE_GOSSIP_ONLY},
	{NODE_EV_GOSSIP_LEFT,     IN(GOSSIP_ONLY),                          NODE_STOPPED},
};
/* clang-format on */

enum node_state node_next_state(enum node_state state, enum node_event event)
{
	for (size_t i = 0; i < ARRAY_SIZE(transitions); i++)
		if (transitions[i].event == event && transitions[i].from & 1u << state)
			return transitions[i].to;
	return state;
}

const char *node_event_text(enum node_event event)
{
	static const char *const texts[NODE_EVENT_COUNT] = {
		[NODE_EV_HEALTHY] = "the speaker is ready",
		[NODE_EV_FAULTY] = "the node has a fault",
		[NODE_EV_NOT_READY] = "the speaker is starting or being replaced",
		[NODE_EV_SHUTDOWN] = "the speaker shut down",
		[NODE_EV_OVERDUE] = "heartbeats are overdue",
		[NODE_EV_SPEAKER_TIMEOUT] = "the speaker does not reply, but the kernel does",
		[NODE_EV_NODE_TIMEOUT] = "no reply to heartbeats or ICMP echo requests",
		[NODE_EV_GRACE_EXPIRED] = "the speaker did not restart in time",
		[NODE_EV_GOSSIP_ALIVE] = "the speaker is alive but sends no heartbeats",
		[NODE_EV_GOSSIP_LEFT] = "the speaker left the cluster",
	};

	return texts[event];
}
