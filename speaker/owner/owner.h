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

#define VIP_CLAIM_MAX (1 + 8 + 1 + NODE_NAME_MAX) /* bytes of an encoded claim */

struct vip_claim {
	char *node;
	enum vip_state state;
	uint64_t epoch; /* Of two owners, the one with the higher epoch stays. */
	char *subject;  /* the successor when releasing, the owner when proxying, otherwise "" */
};

/* Whether a host outside the cluster uses the VIP. */
enum vip_usage { USAGE_UNKNOWN, USAGE_FREE, USAGE_TAKEN };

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

	struct vip_claim *claims;
	size_t n_claims;
	usec_t unclaimed_since, foreign_announcement;

	enum vip_usage usage;
	usec_t probe_at; /* USEC_NEVER while a conflict probe is running */

	uint64_t inputs;   /* a hash of the candidates */
	unsigned contests; /* moves forced on this node since the candidates last changed */
	usec_t hold_until;
};

struct vip_input {
	const char *self;
	struct election election;
	/* With MetalLB speakers in the cluster, the first candidate wins regardless of health. */
	bool hash_only;
	bool reelect;           /* Disregard the current owner once. */
	bool stale;             /* This node's candidates are outdated. */
	bool yield_on_conflict; /* Do not reply before the conflict probe has found the VIP unused.
				 */
	bool is_proxy;          /* This node replies for a restarting owner. */
	enum quorum quorum;
	/*
	 * This node has a ServiceL2Status for the VIP, or similar outside confirmation of
	 * ownership.
	 */
	bool confirmed;
	const char *last_owner; /* the owner before this process started, or NULL */
	usec_t ready_since;     /* when this speaker became ready */
};

/* Advances the state machine. Returns true if the caller must start a conflict probe. */
bool vip_update(struct vip *v, const struct vip_input *in, usec_t now);

/*
 * Stores a peer's RECORD_CLAIM; an empty or malformed value removes it. Returns true if the peer
 * has stopped being a duplicate owner, so that this node must announce the VIP again.
 */
bool vip_set_claim(struct vip *v, const char *node, struct rd value);
/* Encodes this node's claim. Returns its length, or 0 if there is none. */
size_t vip_encode_claim(const struct vip *v, uint8_t out[VIP_CLAIM_MAX]);

void vip_probe_finished(struct vip *v, bool in_use, usec_t now);
/* Notes another host's ARP or NDP announcement, by which a MetalLB speaker confirms a takeover. */
void vip_announcement_heard(struct vip *v, usec_t now);
/* Resets the VIP's state machine, keeping only the IP and the peers' claims. */
void vip_reset(struct vip *v);
void vip_fini(struct vip *v);

#endif
