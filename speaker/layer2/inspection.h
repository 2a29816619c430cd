/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests whether proxy ARP works on a link. A proxy's reply carries the owner's MAC address in a
 * frame from this node, and switches that inspect ARP drop such frames.
 *
 * When this node has replied for an owner, it sends two ARP probes for the owner's own IP, to which
 * the owner's kernel replies. The control probe is ordinary. The test probe has a foreign sender
 * MAC address, like a proxy's reply: the broadcast address, so that the kernel's reply reaches this
 * node. Proxy ARP is blocked if only control probes get replies. No I/O.
 */
#ifndef SPEAKER_LAYER2_INSPECTION_H
#define SPEAKER_LAYER2_INSPECTION_H

#include "speaker/layer2/arp.h"
#include "speaker/layer2/responder.h"

#define INSPECTION_TESTS_MAX 8

/* Initialize with zeros. */
struct inspection_test {
	struct link_peer owner;
	struct ip ip; /* the owner's IP on the link */
	bool running, blocked;
	unsigned sent, control_replies;
	/* while running, the time of the next step; afterward, when the result expires */
	usec_t due;
};

/* Starts a test for this owner, unless one is running or has a valid result. */
void inspection_start(struct responder *r, const struct link_peer *owner, usec_t now);
/* Handles a received ARP frame, which may be the reply to a probe. */
void inspection_observe(struct responder *r, unsigned ifindex, const struct arp_packet *arp,
			usec_t now);
/* Builds the next probe. Returns false if none is due. */
bool inspection_output(struct responder *r, usec_t now, struct l2_frame *out);
/* Returns when to call inspection_output(), or USEC_NEVER. */
usec_t inspection_deadline(const struct responder *r);

#endif
