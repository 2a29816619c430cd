/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node state machine: one instance per peer. See docs/design/failover.md.
 */
#ifndef SPEAKER_HEALTH_FSM_H
#define SPEAKER_HEALTH_FSM_H

#include "metallb/health_report.h"

enum node_event {
	NODE_EV_HEALTHY,
	NODE_EV_FAULTY,
	NODE_EV_NOT_READY,
	NODE_EV_SHUTDOWN,
	NODE_EV_OVERDUE,
	NODE_EV_SPEAKER_TIMEOUT,
	NODE_EV_NODE_TIMEOUT,
	NODE_EV_GRACE_EXPIRED,
	NODE_EV_GOSSIP_ALIVE,
	NODE_EV_GOSSIP_LEFT,
	NODE_EVENT_COUNT
};

/*
 * Returns the state that a node in `state` enters on `event`. Returns `state` if the event causes
 * no transition.
 */
enum node_state node_next_state(enum node_state state, enum node_event event);

/* Describes the event with a static string, such as "heartbeats are overdue". */
const char *node_event_text(enum node_event event);

/*
 * Reports whether a node in `state` is active: its speaker is ready and sends heartbeats, so the
 * data that the speaker has published is current.
 */
static inline bool node_is_active(enum node_state state)
{
	return state == NODE_UP || state == NODE_DEGRADED || state == NODE_SUSPECT;
}

#endif
