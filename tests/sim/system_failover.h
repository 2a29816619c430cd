/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Failover scenarios, evaluated by what a client can reach. system_failover.c builds the cluster
 * and checks expectations; system_scenarios.c, system_no_move.c, system_flaps.c and system_slow.c
 * inject the faults. Sets of nodes are bit sets.
 *
 * A VIP is served if a new ARP request and the client's ARP cache lead to the same working node,
 * and all BGP next hops work. Every VIP is pinned (must stay on its owner) until a scenario unpins
 * it. Every node must keep its BGP routes, except for a victim (the node with the fault) whose VIPs
 * have been unpinned.
 */
#ifndef SIM_SYSTEM_FAILOVER_H
#define SIM_SYSTEM_FAILOVER_H

#include "speaker/dataplane/client/members.h"
#include "tests/sim/system.h"

#define BRIEFLY       (15 * S)
#define PAST_NOTREADY (NODE_GRACE_PERIOD + 10 * S)

/*
 * The test Services. The VIPs of SVC_OTHER and SVC_TENANT are on network 0; the other VIPs are on
 * the last network.
 */
enum { SVC_MAIN, SVC_OTHER, SVC_LOCAL, SVC_SHARED_A, SVC_SHARED_B, SVC_TENANT, SVC_COUNT };

struct trial_service {
	const char *ns;
	struct ip vip;
	unsigned port;
	bool local;
	unsigned pods;       /* Nodes that run a pod of this Service. */
	unsigned generation; /* Third octet of the pod IPs. */
	bool unservable;     /* The client cannot be served, whichever node owns the VIP. */
	unsigned pinned;     /* Bitmask with the only permitted owner; 0 permits any node. */
	unsigned next_hops;  /* The BGP next hops before the fault. */
	usec_t replied_at;   /* Time of the last ARP reply. */
};

struct trial {
	struct sim s;
	struct trial_service services[SVC_COUNT];
	unsigned victim;       /* The node that gets the fault; initially the owner of SVC_MAIN. */
	unsigned may_withdraw; /* Nodes that may withdraw BGP routes. */
	unsigned forbidden;    /* Nodes to which neither ARP nor BGP may direct traffic. */
	struct backup backup;
};

struct failover_scenario {
	const char *name;
	void (*run)(struct trial *t);
	unsigned networks;  /* Number of networks; 0 picks one or two at random. */
	unsigned min_nodes; /* Minimum cluster size; 0 means two nodes. */
	/* A slow scenario runs only every Nth seed; 0 runs all seeds. */
	unsigned every;
	bool strict_arp; /* Forces strictARP on; otherwise it is set at random. */
	bool off_subnet; /* No node has an address in the subnet of the VIPs. */
	bool unnumbered; /* Only node0 has an address in the subnet of the second network. */
	/*
	 * If true, each VIP starts on the node that wins the hash election. Otherwise, runs with an
	 * odd seed first move VIPs with trial_displace().
	 */
	bool hash_owners;
	/* Like hash_owners, and every node owns a VIP. Limits the cluster to five nodes. */
	bool all_nodes_own;
	/* Whether nodeChecks is on. By default, it is on for two seeds out of four. */
	enum { CHECKS_EITHER, CHECKS_ON, CHECKS_OFF } checks;
	bool no_heartbeats; /* The speakers run MetalLB's algorithm. */
};

/* The scenarios of each file. An entry without a name ends the array. */
extern const struct failover_scenario failover_scenarios[], no_move_scenarios[], slow_scenarios[],
	flap_scenarios[];

/* Starts a cluster and runs it until it is idle. Release the result with trial_free(). */
struct trial *trial_start(const struct failover_scenario *scenario, unsigned seed, bool trace);
/* Repairs all faults. All BGP routes must return, and pinned VIPs must not move. */
void trial_repair(struct trial *t);
void trial_free(struct trial *t);
/* Creates a ClusterIP Service with an EndpointSlice, which affects no VIP. */
void trial_change_unrelated(struct trial *t);
/*
 * Writes Service k. annotations and spec are "" or extra JSON members, each with a leading comma.
 */
void trial_put_service(struct trial *t, unsigned k, const char *annotations, const char *spec);
/* Writes the EndpointSlice of Service k from t->services[k]. */
void trial_put_endpoints(struct trial *t, unsigned k);
/* Returns the owner of the VIP of Service k. Fails unless there is exactly one owner. */
unsigned trial_owner(struct trial *t, unsigned k);
/* Pins every VIP: from now on, the test fails if a VIP leaves its current owner. */
void trial_pin(struct trial *t);
/* Allows all VIPs to move to other nodes again. */
void trial_unpin(struct trial *t);
/* Moves the VIPs off the owner of SVC_MAIN with a temporary exclude label. Unpins all VIPs. */
void trial_displace(struct trial *t);
/* Runs the simulation and checks only the pinned VIPs, the BGP routes and the forbidden nodes. */
void trial_observe(struct trial *t, usec_t time);
/*
 * Runs like trial_observe(), and also requires that every VIP is served at the start and is
 * unserved for at most 1 s in total during `time`.
 */
void expect_served(struct trial *t, usec_t time);
/*
 * Allows the victim to give up its VIPs and BGP routes, and runs for the failover time `goal`. All
 * VIPs must then be served for the duration `time`.
 */
void expect_recovery(struct trial *t, usec_t goal, usec_t time);

/* Returns all nodes except the victim. */
unsigned all_but_victim(const struct trial *t);
/* Stops the API server, and with it all Kubernetes controllers. */
void api_server_stop(struct trial *t);
/* Gives every Service a pod on every node, so that each node can deliver on its own. */
void pods_distribute(struct trial *t);
/* Runs until the terminating speaker of node i has exited. Fails after 5 s. */
void speaker_await_exit(struct trial *t, unsigned i);
/* Runs until node i has a Ready speaker other than `old_incarnation`. Fails after 30 s. */
void speaker_await(struct trial *t, unsigned i, unsigned old_incarnation);
/* Replaces the victim's speaker with one that cannot reach the API server, and so is not ready. */
void speaker_replace_unready(struct trial *t);
/* Makes all applications fail, and checks that nothing moves for 30 s. */
void application_down(struct trial *t);
/* Returns the other nodes as the data plane of node i sees them. Node i must have a speaker. */
struct member_list members_of(const struct trial *t, unsigned i, struct arena *a);
/* Returns the nodes whose endpoints the data plane of node i avoids. Node i must have a speaker. */
unsigned bypassed_by(const struct trial *t, unsigned i);
/* Returns the node that wins MetalLB's election for a VIP among all nodes. */
unsigned hash_winner(const struct sim *s, const struct ip *vip);
/* The same among a nonempty set of nodes. */
unsigned hash_winner_among(const struct sim *s, const struct ip *vip, unsigned nodes);

#endif
