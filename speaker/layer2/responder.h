/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The ARP and NDP responder. Tracks this node's VIPs and their interfaces, replies to ARP requests
 * and neighbor solicitations, and sends gratuitous ARP and unsolicited neighbor advertisements.
 *
 * No I/O. The inputs are frames and monotonic times, and the outputs are frames, multicast group
 * changes and a deadline.
 */
#ifndef METALLB_LAYER2_RESPONDER_H
#define METALLB_LAYER2_RESPONDER_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/api.h"
#include "metallb/clock.h"
#include "metallb/ip.h"
#include "speaker/net/frame.h"
#include "speaker/net/links.h"

struct outbox;
struct responder;

#define RESPONDER_ROUNDS          5 /* rounds of announcements per burst */
#define RESPONDER_INTERVAL        (1100 * USEC_PER_MSEC)
#define RESPONDER_BATCH           (100 * USEC_PER_MSEC) /* Rounds repeat at multiples of this. */
#define RESPONDER_REFRESH         (180 * USEC_PER_SEC)  /* default; jitter takes off up to 25% */
#define RESPONDER_CLAIMS_MAX      64
#define RESPONDER_DEFEND_INTERVAL (10 * USEC_PER_SEC)
#define RESPONDER_PEER_DELAY      (200 * USEC_PER_MSEC)

#define RESPONDER_REQUESTS_MAX 512

struct responder_options {
	usec_t refresh_interval; /* interval of periodic announcements; 0 disables them */
	const struct random_source *random;
};

/* Creates an ARP and NDP responder without links or VIPs. */
struct responder *responder_new(const struct responder_options *opt);
struct responder *responder_free(struct responder *r);

/* Adds or updates a link, and reannounces its VIPs if neighbors may have stale entries. */
void responder_link_set(struct responder *r, const struct usable_link *link, usec_t now);
/*
 * Stops replying and announcing on an interface. Reannounces its VIPs on their other interfaces,
 * because neighbors may have learned this one's MAC address.
 */
void responder_link_del(struct responder *r, unsigned ifindex);

/* A VIP that this node replies for. */
struct responder_entry {
	struct ip ip;
	bool all_interfaces;
	struct strs interfaces;
	/*
	 * A proxy replies with another node's MAC address, on the links where that MAC address is
	 * known.
	 */
	bool proxy;
	const struct link_peer *proxy_macs;
	size_t n_proxy_macs;
	/*
	 * An IPv4 cluster IP of the VIP's Service, or IP_NONE. kube-proxy in IPVS mode binds it
	 * together with the VIP, so a machine that replies for both is a node.
	 */
	struct ip cluster_ip;
};

/*
 * Adds or replaces a VIP's entry (copied). Unless `proxy` is set, starts a burst of announcements
 * if the VIP was not being announced or its interfaces have changed.
 */
void responder_set(struct responder *r, const struct responder_entry *entry, usec_t now);
/* Keeps replying for the VIP, but sends no more unsolicited announcements. */
void responder_stop_announcing(struct responder *r, const struct ip *ip);
/* Stops replying for the VIP and cancels its announcements. */
void responder_remove(struct responder *r, const struct ip *ip);
/* Reannounces every owned VIP, each after a random delay of up to `jitter` (at most 60 s). */
void responder_burst_all(struct responder *r, usec_t now, usec_t jitter);
/* Reannounces one VIP if this node owns it. */
void responder_burst(struct responder *r, const struct ip *ip, usec_t now);

enum responder_result {
	RESPONDER_REPLY,
	RESPONDER_MALFORMED,
	RESPONDER_NOT_A_REQUEST,
	RESPONDER_OTHER_DESTINATION,
	RESPONDER_OTHER_IP,
	RESPONDER_OTHER_INTERFACE,
	RESPONDER_NO_SENDER, /* a solicitation without a source link-layer address option */
	RESPONDER_OWN,       /* sent by this node */
	RESPONDER_CLAIM,     /* Another host claims one of this node's VIPs. */
	RESPONDER_MUTED,     /* See responder_is_muted(). */
	RESPONDER_RESULT_COUNT
};

/* Handles a received ARP frame. If the result is RESPONDER_REPLY, the caller sends *reply. */
enum responder_result responder_recv_arp(struct responder *r, unsigned ifindex, const void *frame,
					 size_t len, usec_t now, struct l2_frame *reply);
/* Handles a received NDP frame. If the result is RESPONDER_REPLY, the caller sends *reply. */
enum responder_result responder_recv_ndp(struct responder *r, unsigned ifindex, const void *frame,
					 size_t len, usec_t now, struct l2_frame *reply);
/* Returns the drop reason as a metric label, such as "malformed", or "" for RESPONDER_REPLY. */
const char *responder_result_text(enum responder_result v);
/* Returns how many received frames have had the result `v`. */
uint64_t responder_result_count(const struct responder *r, enum responder_result v);

/* Builds the next announcement, probe or request to send. Returns false if none is due. */
bool responder_output(struct responder *r, usec_t now, struct l2_frame *out);
/* Returns when to call responder_output() next, or USEC_NEVER. */
usec_t responder_deadline(const struct responder *r);

/* A solicited-node multicast group to join or leave. */
struct responder_group {
	unsigned ifindex;
	struct ip group;
	bool join;
};
/* Dequeues a membership change. Returns false if there is none. */
bool responder_group_next(struct responder *r, struct responder_group *out);

/* An ARP or NDP frame in which another host claimed one of this node's VIPs. */
struct address_claim {
	struct ip ip;
	struct mac mac;
	unsigned ifindex;
	usec_t when;
};
/* Dequeues a claim, or returns false. Claims beyond RESPONDER_CLAIMS_MAX are dropped. */
bool responder_next_address_claim(struct responder *r, struct address_claim *out);
/*
 * Defends a VIP with one announcement, at most once per RESPONDER_DEFEND_INTERVAL (RFC 5227,
 * section 2.4). Does nothing if the claim is from a cluster node, or the VIP is proxied or being
 * released.
 */
void responder_defend(struct responder *r, const struct address_claim *claim);
/*
 * Defends a VIP against a peer's announcement with a burst, which outlasts the peer's own. The
 * burst starts after RESPONDER_PEER_DELAY and not while the peer is busy, so that the caller can
 * remove the VIP first if the peer's takeover is valid. Limited like responder_defend().
 */
void responder_defend_against_peer(struct responder *r, const struct address_claim *claim);

/* What the responder needs to know about the other speakers. */
struct responder_peers {
	bool lost;      /* No peer replies. */
	bool one_way;   /* Messages of lost peers still arrive, so they do not hear this node. */
	usec_t timeout; /* the failure detection timeout */
	/* Reports whether a MAC address belongs to a peer. */
	bool (*is_peer)(const void *user, const struct mac *mac);
	/* Finds an IPv4 address of the peer's interface with this MAC address. */
	bool (*find_ipv4)(const void *user, const struct mac *mac, struct ip *out);
	/*
	 * Reports whether the peers may own VIPs that the responder still has. Meanwhile, no VIP is
	 * announced and no link is unmuted. Call responder_output() when this ends. May be NULL.
	 */
	bool (*is_resyncing)(const void *user, usec_t now);
	/*
	 * Reports whether claims of the live peer with this MAC address are outstanding. May be
	 * NULL.
	 */
	bool (*is_busy)(const void *user, const struct mac *mac);
	const void *user;   /* borrowed for as long as the responder gets input */
	struct outbox *log; /* for changes of `lost` and of muting; borrowed like `user` */
};

/* Updates the state of the peers (copied). Losing them mutes the links; see reception.h. */
void responder_set_peers(struct responder *r, const struct responder_peers *peers, usec_t now);
/* Reports whether announcements and replies on the link are suspended. */
bool responder_is_muted(const struct responder *r, unsigned ifindex);
/* Reports whether this node has lost all its peers, and has shown since that its links work. */
bool responder_receives_alone(const struct responder *r);
/*
 * Probes the hosts that were last seen on the link. Returns false if no host has replied since the
 * previous call. A link on which only the peers are known cannot be tested, and passes.
 */
bool responder_test_link(struct responder *r, unsigned ifindex);
/*
 * Iterates over the owners for which the network has recently been found to drop this node's proxy
 * replies; see inspection.h. Set *pos to 0 first. Returns NULL at the end.
 */
const struct link_peer *responder_blocked_next(const struct responder *r, size_t *pos, usec_t now);

/*
 * Starts a conflict probe for a VIP on the entry's interfaces. responder_probe_next() returns the
 * result within a second.
 */
void responder_probe(struct responder *r, const struct responder_entry *entry, usec_t now);
/*
 * Schedules a probe of an announced VIP for the time `at`, unless the VIP has a probe already.
 * Unlike responder_probe(), it changes no host's neighbor cache, and any claim until then counts as
 * a reply. responder_probe() and responder_remove() cancel it.
 */
void responder_recheck(struct responder *r, const struct ip *ip, usec_t at);
/* Sets the cluster's node IPs (copied). A reply from a node is not a conflict. */
void responder_set_nodes(struct responder *r, const struct ip *nodes, size_t n);
/* Reports whether the MAC address was the last one seen for any of those node IPs. */
bool responder_is_node_mac(const struct responder *r, const struct mac *mac);
struct responder_probe {
	struct ip ip;
	bool is_recheck; /* requested by responder_recheck() */
	bool sent;       /* A link was able to send the requests. */
	bool replied;    /* by any host, including nodes, proxy ARP routers and caches */
	bool in_use;
	bool ambiguous; /* The conflicting host may be a proxy for a few IPs, or a node. */
	bool on_node;   /* A node replied that is no proxy, and does not reply for cluster IPs. */
	struct mac mac; /* the conflicting host if `in_use` is set, or else that node */
	unsigned ifindex;
};
/* Dequeues the result of a conflict probe. Returns false if there is none. */
bool responder_probe_next(struct responder *r, struct responder_probe *out);

/* An ARP request or neighbor solicitation for `to`, with the source IP `from`. */
struct responder_request {
	unsigned ifindex;
	struct ip from, to;
};
/* Queues a request. Requests beyond RESPONDER_REQUESTS_MAX are dropped. */
void responder_send_request(struct responder *r, const struct responder_request *q);

/* Reports whether any VIP of the family is announced on the link. */
bool responder_announces_on(const struct responder *r, const struct usable_link *link,
			    enum ip_family family);

/* The counters of a VIP, which end when the VIP is removed. The sender of a frame counts it. */
struct responder_counts {
	struct ip ip;
	uint64_t requests, responses, gratuitous;
};
/* Iterates over the counters. Set *pos to 0 first. Returns NULL at the end. */
const struct responder_counts *responder_counts_next(const struct responder *r, size_t *pos);

#endif
