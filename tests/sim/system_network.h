/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data path of the system simulation: Ethernet segments, node kernels, kube-proxy, pods and a
 * client. IPv4 only. Sets of nodes are bit sets. Nothing here calls a speaker's engines.
 *
 * Network 0 (eth0, 10.0.0.0/24) carries the node IPs, the pod network, BGP and the API connection.
 * Network 1 is eth1, 192.0.2.0/23. Network k > 1 is the VLAN eth1.k, 10.0.k.0/24.
 * A node can also have a spare link, on which no frame reaches another node or the client.
 */
#ifndef SIM_SYSTEM_NETWORK_H
#define SIM_SYSTEM_NETWORK_H

#include "metallb/clock.h"
#include "metallb/ip.h"
#include "speaker/health/checks.h"
#include "speaker/net/frame.h"

#define NODES_MAX     6
#define NETWORKS_MAX  102
#define FIRST_IFINDEX 2 /* ifindex of the interface on network 0 */
#define VIPS_MAX      16
#define HEALTH_PORTS  32000 /* plus k: the healthCheckNodePort of Service s<k> */

#define SPARE_GATEWAY "172.16.0.254" /* in the subnet 0 of the spare links */

struct sim;
struct nl_event;

/* ---- networks (system_network.c) ---- */

enum nic_state {
	NIC_UP,
	NIC_NO_CARRIER,
	NIC_BLACK_HOLE, /* The carrier is up, but the switch drops all frames. */
	NIC_DEAF,       /* The interface sends frames, but receives none. */
	NIC_MUTE,       /* The interface receives frames, but sends none. */
	NIC_ABSENT,     /* The node has no interface on the network. */
};

struct spare_link {
	unsigned number; /* The link is named spare<number>. With 0, the node has none. */
	unsigned subnet; /* 172.16.<subnet>.0/24 */
};

/*
 * An entry of the client's ARP cache. The entry is updated by gratuitous ARP and never expires. The
 * client keeps a connection to the VIP open. Only the node in the entry has the connection's NAT
 * state, so every change of the entry breaks the connection, and the client reconnects.
 */
struct client_entry {
	struct ip vip;
	unsigned node;
	unsigned history; /* All nodes that the entry has pointed to. */
	unsigned broken;  /* All nodes whose connections were broken by a change of the entry. */
};

/* Returns the IP with the given last octet in a network's subnet. */
struct ip network_ip(unsigned network, unsigned host);
/* Returns the network whose subnet contains the IP, or 0 if there is none. */
unsigned network_of(const struct sim *s, const struct ip *ip);
/* Fills in the netlink messages that describe an interface of node i. */
void nic_describe(const struct sim *s, unsigned i, unsigned network, struct nl_event *link,
		  struct nl_event *address);
/* Like nic_describe(), for the spare link. Returns false if node i has none. */
bool spare_link_describe(const struct sim *s, unsigned i, struct nl_event *link,
			 struct nl_event *address);
/* Gives node i a random spare link, or none. Call only while the node has no speaker. */
void spare_link_replace(struct sim *s, unsigned i);
/* Returns whether node i has a link in the subnet of SPARE_GATEWAY. */
bool node_has_gateway(const struct sim *s, unsigned i);
/* Sets the state of eth0 on node i. The API server is reachable only while eth0 is up. */
void cluster_nic_set(struct sim *s, unsigned i, enum nic_state state);
/* Sets the state of eth1 and all its VLANs on node i. */
void second_nic_set(struct sim *s, unsigned i, enum nic_state state);
/*
 * Replaces the IP of eth0 on node i if `lost` is true; otherwise restores the IP. The Node and the
 * speaker's sockets keep the original IP.
 */
void node_set_ip_lost(struct sim *s, unsigned i, bool lost);
/* Returns whether the kernel reports a carrier for an interface in this state. */
bool nic_has_carrier(enum nic_state state);
/* Returns whether the interface of node i on `network` both sends and receives frames. */
bool nic_works(const struct sim *s, unsigned i, unsigned network);
/* Returns whether IP packets pass from one node IP to another. */
bool packets_pass(const struct sim *s, unsigned from, unsigned to);
/* Returns whether IP packets pass between the node IPs of a and b in both directions. */
bool nodes_connected(const struct sim *s, unsigned a, unsigned b);
/*
 * Reports whether the kernel of node `from` knows the MAC address of node `to`. If it does not, it
 * sends an ARP request, but at most one per NEIGHBOR_RETRY.
 */
bool neighbor_resolve(struct sim *s, unsigned from, unsigned to);
/*
 * Sends a copy of an Ethernet frame of any EtherType, header included, subject to packet loss.
 * Kernels reply to ARP; speakers receive every frame in node_frame_arrives().
 */
void frame_send(struct sim *s, unsigned from, unsigned ifindex, const void *data, size_t len);
/*
 * Sends an ARP request for `vip` to the speakers in network partition `side`. Returns a bitmask of
 * the nodes whose MAC addresses appear in the replies.
 */
unsigned vip_resolve(const struct sim *s, unsigned side, const struct ip *vip);
/*
 * Broadcasts an ARP request for `vip`. Unlike that of vip_resolve(), it waits for a stalled
 * speaker.
 */
void client_broadcast(struct sim *s, const struct ip *vip);
/*
 * Returns the client's ARP cache entry for a VIP, creating it if needed. The client is in network
 * partition 0.
 */
struct client_entry *client_entry(struct sim *s, const struct ip *vip);
/*
 * Returns a bitmask of the nodes that can reach the router and have decided to advertise the VIP
 * over BGP.
 */
unsigned vip_next_hops(const struct sim *s, const struct ip *vip);

/* ---- kube-proxy and pods (system_proxy.c) ---- */

enum pod_network {
	PODS_REACHABLE,
	PODS_LOCAL_ONLY, /* The node and its pods are cut off from the other nodes' pods. */
	/*
	 * The node forwards nothing, or no large packets, so only its own processes reach pods
	 * through it.
	 */
	PODS_NOT_FORWARDED,
};

struct proxy_rule {
	struct ip vip;
	unsigned port;
	bool local;                /* externalTrafficPolicy: Local */
	struct ip pods[NODES_MAX]; /* At most one pod per node. */
	unsigned ready;            /* Nodes with a ready endpoint. */
	unsigned terminating;      /* Nodes with a terminating endpoint that still serves. */
	unsigned health_port;      /* healthCheckNodePort, or 0 */
};

struct proxy_rules {
	struct proxy_rule items[VIPS_MAX];
	size_t n;
	struct proxy_rule canary; /* Only `pods` and `ready` are set. */
};

struct sim_proxy {
	bool stopped;
	bool health_ports_filtered; /* Requests to healthCheckNodePorts get no reply. */
	usec_t extra_lag;           /* Added to the delay of each sync. */
	usec_t sync_at; /* Time of the next sync; USEC_NEVER if the rules are up to date. */
	struct proxy_rules rules;
};

/* The behavior of the pods behind a VIP. */
struct application {
	bool down;           /* Resets connections, although the endpoints are ready. */
	unsigned drops_from; /* Drops traffic that enters the cluster through these nodes. */
};

/*
 * Schedules a kube-proxy sync on each node within 1 s plus its extra_lag. Called after a Service or
 * EndpointSlice has changed.
 */
void proxies_notify(struct sim *s);
/* Gives each kube-proxy a random extra_lag, so that a sync takes from 0 to PROXY_LAG_MAX. */
void proxies_slow_down(struct sim *s);
/*
 * Syncs the rules of node i if a sync is due and its kube-proxy is running and can reach the API
 * server.
 */
void proxy_tick(struct sim *s, unsigned i);
/* Starts kube-proxy on node i. kube-proxy writes its rules after `delay` microseconds. */
void proxy_start(struct sim *s, unsigned i, usec_t delay);
/* Stops kube-proxy on node i, leaving its rules in place. */
void proxy_stop(struct sim *s, unsigned i);
/*
 * Deletes the kube-proxy rules of node i. A running kube-proxy stays healthy and restores the rules
 * after 30 s.
 */
void proxy_flush(struct sim *s, unsigned i);
/* Returns the HTTP status of a healthCheckNodePort of node i, or 0 if the port is closed. */
int proxy_health_status(const struct sim *s, unsigned i, unsigned port);
/*
 * Reports whether packets pass between node `from` and the pods of node `to`. `forwarded` is set if
 * they come from another host.
 */
bool pods_are_reachable(const struct sim *s, unsigned from, unsigned to, bool forwarded);
/* Returns the nodes through which a client's request reaches at least one endpoint. */
unsigned vip_working_nodes(struct sim *s, const struct ip *vip, unsigned port);
/*
 * Returns the nodes that reach more than half as many endpoints of the VIP as the node that reaches
 * the most. A node whose own pod network has failed must reach more than half of all its endpoints.
 */
unsigned vip_delivering_nodes(struct sim *s, const struct ip *vip, unsigned port);

/* ---- the canary (system_canary.c) ---- */

/* The canary pod of one node. All zeros describes a pod that is running and ready. */
struct sim_canary {
	usec_t starts_at;    /* The pod does not run before this time. */
	unsigned generation; /* Third octet of the pod IP. */
	bool blocked;        /* A NetworkPolicy denies connections from other nodes. */
	unsigned drops;      /* The percentage of connections that a flooded pod drops. */
	/* What the kubelet has reported, and when it reports a pending change (0 if none). */
	unsigned listed_generation;
	bool unready;
	usec_t report_at;
};

/* Creates the canary's Service and its EndpointSlice. Call after node_init() for all nodes. */
void canary_install(struct sim *s);
/* Deletes the canary's Service, which turns the checks off. */
void canary_uninstall(struct sim *s);
/* Writes the canary's EndpointSlice from what the kubelets have reported. */
void canary_slice_put(struct sim *s);
/* Stops the canary of node i. A pod with a new IP starts after `downtime`, or USEC_NEVER. */
void canary_replace(struct sim *s, unsigned i, usec_t downtime);
/* Runs the readiness probe of the canary on node i. Call only while the kubelet reports. */
void canary_tick(struct sim *s, unsigned i);
/*
 * Reports whether a check that the speaker of node `from` starts now gets a reply, and sets
 * *replier to the node whose canary replies.
 */
bool canary_connect(struct sim *s, unsigned from, const struct check_request *request,
		    unsigned *replier);

#endif
