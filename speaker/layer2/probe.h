/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects whether another host uses a VIP, with ARP probes (RFC 5227, section 2.1.1) or IPv6
 * duplicate address detection (RFC 4862, section 5.4). No I/O.
 *
 * Replies from proxy ARP routers and cluster nodes are not from a host. A reply therefore triggers
 * further requests that classify the sender: a router also replies for unused IPs, and a node also
 * replies for its node IP or for a cluster IP. A proxy for only a few IPs is hard to distinguish
 * from a host that has them all, so such a result is marked as ambiguous.
 *
 * A switch with ARP or NDP suppression replies from its cache, also for a host that has released
 * the IP, but it forwards unicast requests (RFC 9161). A host therefore counts only if it also
 * replies to one of those, or uses the IP unprompted.
 */
#ifndef METALLB_LAYER2_PROBE_H
#define METALLB_LAYER2_PROBE_H

#include "speaker/layer2/responder.h"

#define PROBE_ROUNDS         3
#define PROBE_INTERVAL       (200 * USEC_PER_MSEC)
#define PROBE_REPLY_TIMEOUT  (700 * USEC_PER_MSEC) /* reply timeout, from the first probe */
#define PROBE_CLASSIFY_TIME  (300 * USEC_PER_MSEC) /* time to classify a host that replies */
#define PROBE_CONFIRM_ROUNDS 8 /* unicast requests until a host counts as absent */

#define PROBE_NEIGHBOR_TTL (60 * USEC_PER_SEC) /* lifetime of a classification */
#define PROBE_NODES_MAX    1024                /* maximum number of node IPs */

struct probes;

/* Creates an empty set of address conflict probes. */
struct probes *probes_new(const struct random_source *random);
struct probes *probes_free(struct probes *p);

/*
 * Starts probing a VIP on the interfaces (copied), unless a probe for it is in progress. Replaces a
 * recheck.
 */
void probes_start(struct probes *p, const struct responder_entry *vip, const unsigned *ifindexes,
		  size_t n, usec_t now);
/* Like probes_start(), for responder_recheck(). The first request is sent at the time `at`. */
void probes_recheck(struct probes *p, const struct responder_entry *vip, const unsigned *ifindexes,
		    size_t n, usec_t at);
/* Reports whether a recheck of the VIP has sent a request and has no result yet. */
bool probes_is_rechecking(const struct probes *p, const struct ip *ip);
/* Cancels the VIP's recheck, if any, without a result. */
void probes_cancel_recheck(struct probes *p, const struct ip *ip);
/* Sets the cluster's node IPs. Copies at most PROBE_NODES_MAX. */
void probes_set_nodes(struct probes *p, const struct ip *nodes, size_t n);
/* Reports whether the MAC address was the last one seen for any node IP. */
bool probes_is_node_mac(const struct probes *p, const struct mac *mac);
/* Reports whether `ip` is one of those node IPs. */
bool probes_is_node_ip(const struct probes *p, const struct ip *ip);

enum probe_frame {
	PROBE_OVERHEARD,  /* may be a reply to another host */
	PROBE_REPLY,      /* to this node */
	PROBE_UNPROMPTED, /* a request or a gratuitous ARP, which no cache sends */
};

/* Handles an IP-to-MAC binding seen in an ARP or NDP frame. */
void probes_observe(struct probes *p, const struct ip *ip, const struct mac *mac, unsigned ifindex,
		    enum probe_frame frame, usec_t now);
/* Notes, after probes_observe(), that the frame's flags mark its sender as a proxy. */
void probes_observe_proxy(struct probes *p, const struct mac *mac, unsigned ifindex);

/* Builds the next frame to send. Returns false if none is due. */
bool probes_output(struct probes *p, const struct usable_link *links, size_t n_links, usec_t now,
		   struct l2_frame *out);
/* Returns when to call probes_output() next, or USEC_NEVER. */
usec_t probes_deadline(const struct probes *p);
/* Dequeues a probe result. Returns false if there is none. */
bool probes_next(struct probes *p, struct responder_probe *out);

#endif
