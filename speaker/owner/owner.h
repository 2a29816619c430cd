/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the state machine of one VIP: combines the election with the claims that peers publish. It
 * does no I/O and uses no Kubernetes types. See docs/design/failover.md.
 *
 * Call vip_update() whenever an input changes and at vip.deadline. Then publish the claim and
 * configure the responder according to the state.
 */
#ifndef SPEAKER_OWNER_OWNER_H
#define SPEAKER_OWNER_OWNER_H

#include "speaker/health/health.h"
#include "speaker/owner/elect.h"
#include "speaker/owner/fsm.h"

#define VIP_CLAIM_MAX (1 + 8 + 1 + NODE_NAME_MAX + 1) /* bytes of an encoded claim */

/*
 * A peer's claim. A later version may send a state or a reason that the enums lack, so neither
 * value may index a table. A claim with an unknown state ranks like an owner's claim.
 */
struct vip_claim {
	char *node;
	enum vip_state state;
	uint64_t epoch; /* The claim with the higher epoch wins; see epoch.c. */
	char *subject;  /* the successor when releasing, the owner when proxying, otherwise "" */
	enum move_reason reason; /* why the node is releasing the VIP */
};

/* Whether a host outside the cluster uses the VIP. */
enum vip_usage { USAGE_UNKNOWN, USAGE_FREE, USAGE_TAKEN, USAGE_AMBIGUOUS };

/* Whether an owner without an IP in the VIP's subnet replies on that network. */
enum vip_reach { REACH_UNKNOWN, REACH_REPLIES, REACH_SILENT };

enum vip_probe_result {
	VIP_PROBE_NOT_SENT, /* No link could send the probe. */
	VIP_PROBE_NO_REPLY,
	VIP_PROBE_REPLY,  /* Only cluster nodes or proxy ARP routers replied. */
	VIP_PROBE_IN_USE, /* A host outside the cluster replied. */
	/* The same, but the host may be a proxy or a node. Only yield_on_conflict yields to it. */
	VIP_PROBE_AMBIGUOUS,
};

/* Initialize with zeros and the IP. Callers only read the fields. */
struct vip {
	struct ip ip;
	enum vip_state state;
	enum move_reason reason; /* of the last transition */
	usec_t since, deadline;
	char *owner;    /* the last known owner, or NULL */
	char *previous; /* the node from which this node took the VIP, or NULL */
	char *elected;  /* the node that owns the VIP or is about to; NULL if there is none */
	uint64_t epoch;
	/*
	 * This node took the VIP while it reached exactly half of the nodes, and the takeover is
	 * not confirmed yet.
	 */
	bool provisional;
	int link_weight; /* the weight that epoch_revise() has added for the links' current state */

	struct vip_claim *claims;
	size_t n_claims;
	bool announced; /* Another node or host has announced the VIP since the last transition. */

	bool served; /* A node has replied for the VIP, or may have under MetalLB's election. */
	enum vip_usage usage;
	enum vip_reach reach;
	usec_t probe_at; /* USEC_NEVER while a probe is running */

	usec_t unclaimed_since;  /* since when `elected` has been expected to claim the VIP, or 0 */
	usec_t release_end;      /* when a releasing node stops waiting for its successor */
	usec_t preemption_until; /* until when this node yields to a better-ranked node */
	usec_t preferred_since;  /* since when this node is due to take over as preferred, or 0 */
	bool hash_only;          /* The previous update used MetalLB's election. */
	bool is_candidate;       /* This node is among the candidates. */

	uint64_t inputs; /* a hash of the candidates */
	unsigned moves;  /* recent changes of the owner while the candidates stayed the same */
	usec_t backoff_until;
};

struct vip_input {
	const char *self;
	struct election election;
	/*
	 * A speaker in the cluster is MetalLB's, or has heartbeats turned off. All nodes then use
	 * MetalLB's election, in which the first candidate wins regardless of health.
	 */
	bool hash_only;
	bool reelect; /* Disregard the current owner once. */
	bool stale;   /* This node's candidates are outdated. */
	/* Do not reply before the conflict probe has found the VIP unused. */
	bool yield_on_conflict;
	/*
	 * The VIP is provisional. Until a node has served it, the chosen node probes it, beginning
	 * in the wait for first_announcement, and yields if it finds another host.
	 */
	bool is_new;
	/* If the owner is restarting, this node is the best choice to reply on its behalf. */
	bool is_proxy;
	/*
	 * The other speakers may still be starting. This node takes a VIP without an owner, but
	 * hands it over if a better-ranked node joins within PREEMPTION_PERIOD.
	 */
	bool cold_start;
	bool just_booted; /* This speaker started within BOOT_PERIOD of its node. */
	enum quorum quorum;
	bool receives_alone; /* See responder_receives_alone(). */
	/*
	 * This node has a ServiceL2Status for the VIP, or similar outside confirmation of
	 * ownership.
	 */
	bool confirmed;
	const char *last_owner; /* the owner before this process started, or NULL */
	usec_t ready_since;     /* when this speaker became ready */
	/* A VIP without a known owner waits until then for the service proxies' rules. */
	usec_t first_announcement;
	/* how long this node waits before it takes the VIP; see move_awaits_forwarding() */
	usec_t preferred_wait;
	/* health_node.resumed_at of vip.previous, or 0 if a move back would reset connections */
	usec_t previous_resumed_at;
};

/*
 * Advances the state machine. Returns true if the caller must probe the VIP and then call
 * vip_probe_finished().
 */
bool vip_update(struct vip *v, const struct vip_input *in, usec_t now);
/*
 * Reports whether the probe that vip_update() has just requested tests the owner instead of looking
 * for another host. Such a probe must use only the link in the VIP's subnet.
 */
bool vip_probes_owner(const struct vip *v);

/*
 * Stores a peer's RECORD_CLAIM; an empty or malformed value removes it. Returns true if the peer
 * has stopped being a duplicate owner, so that this node must announce the VIP again.
 */
bool vip_set_claim(struct vip *v, const char *node, struct rd value);
/*
 * Reports whether a peer's claim outranks the claim of this node, `self`. Needs none of the
 * election's inputs, so the caller can stop replying as soon as a claim arrives, even if the VIP's
 * vip_update() is still far back in its queue.
 */
bool vip_is_outranked(const struct vip *v, const char *self);
/* Encodes this node's claim. Returns its length, or 0 if there is none. */
size_t vip_encode_claim(const struct vip *v, uint8_t out[VIP_CLAIM_MAX]);

/* Returns what is known about other hosts after a probe for them. */
enum vip_usage vip_usage_after(enum vip_usage before, enum vip_probe_result result);
/* Stores the result of the probe that vip_update() requested. Call vip_update() afterwards. */
void vip_probe_finished(struct vip *v, enum vip_probe_result result, usec_t now);
/* Notes an ARP or NDP announcement of the VIP, by which a MetalLB speaker confirms a takeover. */
void vip_announcement_heard(struct vip *v);
/* Resets the VIP's state machine, keeping only the IP and the peers' claims. */
void vip_reset(struct vip *v);
void vip_fini(struct vip *v);

#endif
