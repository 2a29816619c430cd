/*
 * Failover scenarios, evaluated by what a client can reach. system_failover.c builds the cluster
 * and checks expectations; system_scenarios.c injects the faults. Sets of nodes are bit sets.
 *
 * A VIP is served if a new ARP request and the client's ARP cache lead to the same working node,
 * and all BGP next hops work. Every VIP is pinned to its owner until a scenario releases it. Every
 * node must keep its BGP routes, except for a victim whose VIPs have been released.
 */
#ifndef SIM_SYSTEM_FAILOVER_H
#define SIM_SYSTEM_FAILOVER_H

#include "tests/sim/system.h"

/* SVC_OTHER and SVC_TENANT are on network 0, the rest on the last network. */
enum { SVC_MAIN, SVC_OTHER, SVC_LOCAL, SVC_SHARED_A, SVC_SHARED_B, SVC_TENANT, SVC_COUNT };

struct trial_service {
	const char *ns;
	struct ip vip;
	unsigned port;
	bool local;
	unsigned pods;       /* Nodes with a pod. */
	unsigned generation; /* Part of the pod IPs. */
	bool unservable;     /* No choice of owner can serve the client. */
	unsigned pinned;     /* The only permitted owner, as a set; 0: any. */
	unsigned next_hops;  /* Before the fault. */
	usec_t replied_at;   /* Time of the last ARP reply. */
};

struct trial {
	struct sim s;
	struct trial_service services[SVC_COUNT];
	unsigned victim;       /* Initially the owner of SVC_MAIN. */
	unsigned may_withdraw; /* Nodes that may withdraw BGP routes. */
	unsigned forbidden;    /* Nodes that must attract no traffic at all. */
};

struct failover_scenario {
	const char *name;
	void (*run)(struct trial *t);
	unsigned networks;   /* 0: one or two, by the seed. */
	unsigned min_nodes;  /* 0: two. */
	unsigned every;      /* An expensive scenario runs for one of this many seeds; 0: all. */
	bool strict_arp;     /* false: by the seed. */
	bool no_health_port; /* of kube-proxy */
	bool off_subnet;     /* No node has an address in the subnet of the VIPs. */
	bool hash_owners;    /* false: odd seeds start with owners that are not the hash winners. */
};

/* Terminated by an entry without a name. */
extern const struct failover_scenario failover_scenarios[];

/* Writes Service k. annotations and spec are "" or extra JSON members, each with a leading comma.
 */
void trial_put_service(struct trial *t, unsigned k, const char *annotations, const char *spec);
void trial_put_endpoints(struct trial *t, unsigned k);
/* Returns the owner of the VIP of Service k. Fails unless there is exactly one. */
unsigned trial_owner(struct trial *t, unsigned k);
/* Pins every VIP to its current owner, or releases all VIPs. */
void trial_pin(struct trial *t);
void trial_unpin(struct trial *t);
/* Moves the VIPs off the owner of SVC_MAIN with a temporary exclude label. Releases all VIPs. */
void trial_displace(struct trial *t);
/* Runs the simulation and checks only the pinned VIPs, the BGP routes and the forbidden nodes. */
void trial_observe(struct trial *t, usec_t time);
/* Also requires that all VIPs are served now, and for all but 1 s of the given time. */
void expect_served(struct trial *t, usec_t time);
/* Releases the victim's VIPs and routes. All VIPs must be served after `goal`, for `time`. */
void expect_recovery(struct trial *t, usec_t goal, usec_t time);

#endif
