/*
 * The VIP state machine: one instance per VIP on each node. See docs/design/failover.md.
 */
#ifndef SPEAKER_OWNER_FSM_H
#define SPEAKER_OWNER_FSM_H

/* The values are part of the wire format. */
enum vip_state {
	VIP_BACKUP,    /* Not replying to ARP or NDP for the VIP. */
	VIP_PROBING,   /* Elected, and checking that no other host uses the VIP (RFC 5227). */
	VIP_CONFLICT,  /* Elected, but another host uses the VIP. */
	VIP_OWNER,     /* Replying with this node's MAC address. */
	VIP_RELEASING, /* Still replying until the successor confirms the takeover. */
	VIP_PROXY, /* Replying with the MAC address of the owner, whose speaker is restarting. */
	VIP_STATE_COUNT
};

enum vip_event {
	VIP_EV_ELECTED,
	VIP_EV_ELECTED_UNVERIFIED, /* The conflict policy requires a probe first. */
	VIP_EV_ELECTED_IN_USE,     /* The conflict probe found another host that uses the VIP. */
	VIP_EV_RESIGN,             /* Another node should take over. */
	VIP_EV_PROXY_NEEDED,
	VIP_EV_NOT_ELECTED,
	VIP_EVENT_COUNT
};

/* Returns the state after the event, which is `state` if that state ignores the event. */
enum vip_state vip_next_state(enum vip_state state, enum vip_event event);
/* Returns a static string such as "Owner". */
const char *vip_state_name(enum vip_state state);

#endif
