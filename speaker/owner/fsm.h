/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The VIP state machine: one instance per VIP on each node. The first row of the table that matches
 * the situation and the guards decides. docs/design/failover.md has the same table.
 */
#ifndef SPEAKER_OWNER_FSM_H
#define SPEAKER_OWNER_FSM_H

#include "speaker/owner/elect.h"

/* The values are part of the wire format. */
enum vip_state {
	VIP_BACKUP = 0,    /* Not replying to ARP or NDP for the VIP. */
	VIP_PROBING = 1,   /* Elected, and checking that no other host uses the VIP (RFC 5227). */
	VIP_CONFLICT = 2,  /* Elected, but another host uses the VIP. */
	VIP_OWNER = 3,     /* Replying with this node's MAC address. */
	VIP_RELEASING = 4, /* Still replying until the successor confirms the takeover. */
	VIP_PROXY =
		5, /* Replying with the MAC address of the owner, whose speaker is restarting. */
	VIP_STATE_COUNT,
	/* Not a state: the decision continues at once with the rows for SITUATION_ELECTED. */
	VIP_ELECTED = VIP_STATE_COUNT,
};

/* Who has the strongest claim to the VIP. */
enum vip_situation {
	SITUATION_UNCLAIMED,      /* no node, except perhaps a proxy */
	SITUATION_PEER_OWNS,      /* a peer in Probing, Conflict or Owner */
	SITUATION_PEER_RELEASING, /* a peer in Releasing */
	SITUATION_PROBING,        /* this node, in Probing or Conflict */
	SITUATION_OWNER,          /* this node, in Owner */
	SITUATION_RELEASING,      /* this node, in Releasing */
	SITUATION_ELECTED,        /* A row has just given the VIP to this node. */
};

/* The guards of the table are sets of these bits. */
enum vip_guard {
	GUARD_NO_CANDIDATE = 1 << 0,      /* The election chose no node. */
	GUARD_CHOSEN = 1 << 1,            /* The election chose this node. */
	GUARD_CHOSEN_SILENT = 1 << 2,     /* The chosen peer's claims do not arrive here. */
	GUARD_CHOSEN_RESTARTING = 1 << 3, /* The chosen owner's speaker is restarting. */
	GUARD_MAY_MOVE = 1 << 4,          /* The backoff does not delay the move. */
	GUARD_CURRENT = 1 << 5,           /* This node's candidates are not known to be outdated. */
	GUARD_STARTING = 1 << 6,          /* No owner is known; the speaker or VIP is new. */
	GUARD_SUCCESSOR = 1 << 7,         /* The releasing peer names this node. */
	GUARD_OWNER_OFF_NETWORK = 1 << 8, /* The owner did not reply on the VIP's network. */
	GUARD_OVERDUE = 1 << 9,           /* The chosen node has not claimed the VIP in time. */
	GUARD_BEST_PROXY = 1 << 10,       /* This is the healthiest node that could be the proxy. */
	GUARD_PROXYING = 1 << 11,         /* This node is already the proxy for the chosen node. */
	GUARD_PEER_PROXYING = 1 << 12,    /* A peer is a proxy. */
	GUARD_VERIFIED = 1 << 13,         /* No other host uses the VIP, or a node has owned it. */
	GUARD_IN_USE = 1 << 14,           /* The conflict probe found a host outside the cluster. */
	GUARD_YIELDS = 1 << 15,     /* conflictPolicy is Yield, or a new VIP awaits its probe. */
	GUARD_OWNER_DOWN = 1 << 16, /* This node considers the last owner down. */
	GUARD_NEW = 1 << 17,        /* See vip_input.is_new; no node has served the VIP. */
};

struct vip_row {
	enum vip_situation situation;
	unsigned guard; /* All of these enum vip_guard bits must be set. */
	enum vip_state next;
	/* MOVE_NONE keeps the reason of the election, or of the peer that releases the VIP. */
	enum move_reason reason;
};

/* Returns the first matching row (static). The last row of each situation always matches. */
const struct vip_row *vip_row_find(enum vip_situation situation, unsigned guards);
/* Returns the row with index `i` (static), or NULL after the last row. */
const struct vip_row *vip_row_at(size_t i);
/* Returns a static string such as "Owner". */
const char *vip_state_name(enum vip_state state);

#endif
