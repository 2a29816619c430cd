/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A deterministic simulation of a cluster in one process. The speakers and operators run their real
 * logic. The API server is reduced to objects, delayed watches and merge patches. Kubelets mount
 * Secrets and report readiness with a delay. Each network port can fail in either direction.
 */
#ifndef SIM_SYSTEM_H
#define SIM_SYSTEM_H

#include <json-c/json.h>

#include "metallb/list.h"
#include "metallb/writer.h"
#include "speaker/net/timers.h"
#include "speaker/plan/plan.h"
#include "speaker/plan/state/decision.h"
#include "speaker/plan/subscriptions.h"
#include "tests/sim/system_network.h"

#define OPERATORS 2 /* In sim.nodes, the operators' hosts come after the speakers' nodes. */
#define HOSTS     (NODES_MAX + OPERATORS)
#define NS        "metallb-system"
#define LINES_MAX 80 /* Log lines printed on failure. */

#define MS (USEC_PER_MSEC)
#define S  (USEC_PER_SEC)

#define NODE_GRACE_PERIOD (50 * S) /* The default of kube-controller-manager. */

/* How long after becoming ready a speaker may leave a VIP to an owner that it has never heard. */
#define OWNER_WAIT_MAX (START_WAIT + S)
/* How long a planned move of a VIP may take. */
#define HANDOVER_MAX (120 * MS)

/*
 * The longest pause of a node that must not move a VIP. Peers have heard nothing for up to a
 * heartbeat interval before the pause, and poll the node again within a poll interval after it.
 */
#define SHORT_PAUSE (300 * MS)

#define WATCH_DELAY_MAX (400 * MS) /* without sim.api_latency */
#define PROXY_SYNC_MAX  (900 * MS) /* until a sync is due; it runs up to 100 ms later */
#define PROXY_LAG_MAX   (10 * S)   /* after proxies_slow_down() */

/* Ports that a firewall can block independently. */
enum port { HEARTBEAT_UDP, GOSSIP_UDP, GOSSIP_TCP, PORTS };

struct sim;

/* A scheduled event. Simultaneous events run in the order of creation. */
struct event {
	usec_t at;
	uint64_t order;
	void (*handler)(struct sim *s, struct event *e);
	unsigned from, to; /* node indexes */
	/* The target process must have this host.incarnation; 0 matches any process. */
	unsigned incarnation;
	enum port port;
	uint32_t id;
	bool delayed;
	struct buf data;
	/* The interface and EtherType, if `data` holds an Ethernet frame. */
	unsigned ifindex, ethertype;
	struct check_request check; /* The destination of a check that has succeeded. */
	unsigned replier;           /* The node whose canary has replied. */
	/* Fields for events from the API server: */
	unsigned term; /* host.term of the target operator */
	enum api_kind kind;
	char *key;
	struct json_object *json;
	struct call *call;
};

/* A speaker's process. */
struct speaker_sim {
	struct sim *sim;
	struct subscriptions watched;
	struct cache *cache, *canary_cache;
	struct links *links;
	struct responder *responder;
	struct bgp_router router;
	struct swim *swim;
	const struct host *host;
	struct plan *plan;
	struct writer_fsm *status_writer;
	usec_t keys_at; /* when the speaker next reads the mounted gossip keys */
	usec_t due;
	usec_t planned_at;    /* when the speaker last reconciled a Service */
	unsigned rest_checks; /* calls of expect_no_lost_wakeup() since then */
	usec_t cpu_time;      /* spent in the current event loop iteration */
	/*
	 * The speaker watches full Node objects instead of rows in the API server's Table format.
	 */
	bool full_nodes;
	struct {
		struct kube_store *store;
		bool listed;
	} labels[CACHE_LABELS_MAX]; /* Node watches by label key. */
};

/* A speaker's activity since expect_idle() last reset the counters. */
struct work {
	uint64_t plans, requests, packets, wakeups;
};

struct operator_sim;

struct host {
	char name[16];
	struct speaker_options opt;
	char *args[2];
	struct speaker_sim *speaker; /* NULL while no speaker is running */
	struct operator_sim *op;     /* The operator process; set only on operator hosts. */
	unsigned incarnation;        /* incremented for each new process */
	unsigned term;               /* incremented when an operator gains or loses leadership */
	unsigned watch;              /* incremented when the watches restart */
	bool off;                    /* no power */
	usec_t off_since;
	unsigned partition; /* Nodes in other partitions are unreachable. */
	bool api_unreachable;
	usec_t api_lost_at, api_restored_at; /* when api_unreachable last changed */
	usec_t started;
	usec_t stalled_until; /* The process does not run before this time. */
	usec_t paused_until;  /* The kernel does not run before this time either. */
	/*
	 * The speaker gets 1/slowdown of a core, so it stalls after each event loop iteration for
	 * that multiple of the iteration's CPU time. With 0, its work takes no time.
	 */
	unsigned slowdown;
	bool terminating, deleted;
	usec_t present_at; /* when a speaker last ran that its peers can have heard */
	unsigned met;      /* bit i: this speaker has run at the same time as one of node i */
	usec_t booted_at;  /* 0 if the node booted long before the simulation began */
	usec_t crashed_at; /* when a speaker last exited without a SIGTERM */
	/*
	 * No speaker ran for more than START_WAIT without an announced restart, and none has been
	 * ready since. The node may therefore lose its layer 2 VIPs.
	 */
	bool lapsed;
	/* At the next speaker start, turn heartbeats on if they were off, and vice versa. */
	bool switch_version;
	usec_t start_at; /* When the process restarts; USEC_NEVER while it is running. */
	/* kubelet state */
	struct gsp_keyring mounted;
	usec_t mount_at;
	bool ready;
	/* When the kubelet will detect a readiness change; 0 if no change is pending. */
	usec_t ready_at;
	usec_t last_event_at[API_KIND_COUNT]; /* arrival of the last watch event */
	bool kubelet_dead;
	bool not_ready; /* The Node's Ready condition is not True. */
	bool draining;  /* slice_put() lists the node's pods as terminating but serving. */
	usec_t lease_renewed;
	/* data path state */
	enum nic_state nics[NETWORKS_MAX];
	struct spare_link spare;
	/* For eth0 and eth1: when the switch port starts to forward, or 0 if it is not waiting. */
	usec_t forwards_at[2];
	usec_t failed_at; /* when eth0 last stopped working */
	/* When the kernel can next send an ARP request for each peer; 0 if the peer is resolved. */
	usec_t resolves_at[NODES_MAX];
	bool ip_lost;
	enum pod_network pod_network;
	struct sim_proxy proxy;
	struct sim_canary canary;
	bool node_ports_filtered; /* A host firewall drops other nodes' packets to NodePorts. */
	bool egress_filtered;     /* The node's own connections to canaries are dropped. */
	struct work work;
};

struct sim {
	uint64_t rng;
	struct random_source random;
	/* Like Cilium, each node sends its own connections to a NodePort to any of the pods. */
	bool translates_node_ports;
	unsigned seed, loss;
	bool trace;
	bool drops_heartbeat_frames; /* The network passes only IP and ARP. */
	bool reliable_api;           /* no delayed requests or lost responses */
	usec_t now;
	uint64_t n_events, order;
	struct event **heap;
	size_t n_heap, cap_heap;
	unsigned n;
	struct host nodes[HOSTS];
	/* Blocked ports, indexed by port, source node and destination node. */
	bool closed[PORTS][NODES_MAX][NODES_MAX];
	/* No frame passes from the first node to the second on any network. */
	bool cut[NODES_MAX][NODES_MAX];
	struct gsp_keyring secret; /* the current gossip Secret */
	/* The API server's objects: maps "<kind> <key>" to a struct json_object. */
	struct table objects;
	struct json_object *lease;
	unsigned version;
	unsigned n_networks;
	unsigned unnumbered; /* Nodes that have no subnet on any network but network 0. */
	/* How long a switch port stays blocked after its carrier returns, as with STP or LACP. */
	usec_t forward_delay;
	unsigned stalling; /* Nodes whose speakers often stall for up to SHORT_PAUSE. */
	bool links_vary;   /* Each speaker starts with a new spare link. */
	bool strict_arp;
	bool arp_inspection;   /* The switches validate the sender MAC address of ARP packets. */
	usec_t api_latency;    /* Added to the speakers' watch events, lists and reads. */
	bool api_down;         /* The API server is down, so no Kubernetes controller runs. */
	bool labels_throttled; /* Node lists with a label selector get status 429. */
	/* The up-to-date kube-proxy rules, derived from `objects` on demand. */
	struct proxy_rules rules;
	bool rules_valid;
	struct application apps[256]; /* Indexed by the last octet of the VIP. */
	struct client_entry client[VIPS_MAX];
	size_t n_client;
	char arguments[64]; /* Extra command line arguments that replay this run. */
	/*
	 * Called to update the endpoints after host.not_ready has changed. If the callback is NULL,
	 * Nodes are always Ready.
	 */
	void (*on_node_readiness)(struct sim *s, unsigned node);
	char *lines[LINES_MAX];
	size_t n_lines;
	void (*check)(struct sim *s); /* Called after every event to check the invariants. */
	/* Called when a speaker emits an Event. */
	void (*on_event)(struct sim *s, unsigned node, const struct outbox_item *item);
	/* Called when a gratuitous ARP of a node reaches the client. */
	void (*on_announcement)(struct sim *s, unsigned node, const struct ip *vip);
	/* Called before an object changes. `now` is NULL for a deletion. */
	void (*on_object_change)(struct sim *s, enum api_kind kind, struct json_object *old,
				 struct json_object *now);
};

/* Initializes a simulation of `n` nodes on one network. `seed` determines all random choices. */
void sim_init(struct sim *s, unsigned seed, unsigned n);
void sim_fini(struct sim *s);
/* Restarts the random numbers at a sequence that depends only on s->seed and `stream`. */
void sim_reseed(struct sim *s, unsigned stream);
/* Returns a random number from 0 to n - 1. */
unsigned rand_below(struct sim *s, unsigned n);
/* Returns a random time from `min` to `max`, inclusive. */
usec_t rand_between(struct sim *s, usec_t min, usec_t max);
/* Runs the simulation for `time` microseconds, calling s->check after every event. */
void sim_run(struct sim *s, usec_t time);
/* Returns a random member of a nonempty bit set. */
unsigned rand_member(struct sim *s, unsigned set);
/*
 * Runs until the cluster has been idle for 5 s: no speaker has reconciled a Service, sent an API
 * request or exceeded its packet and wakeup budgets. Fails if the cluster is not idle within 20 s.
 */
void expect_idle(struct sim *s);
/* Appends a line to the log that is printed on failure. */
void sim_log(struct sim *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/*
 * Prints the recent log, the message and the command that replays the run, then exits with status
 * 1.
 */
void fail(struct sim *s, const char *fmt, ...) __attribute__((format(printf, 2, 3), noreturn));

/*
 * Schedules an event at time `at` and returns it for the caller to fill in. The simulation owns the
 * event.
 */
struct event *event_add(struct sim *s, usec_t at, void (*handler)(struct sim *, struct event *));
/*
 * Schedules an event for the current speaker of node `to`, `after` microseconds from now. Returns
 * NULL if that node has no speaker.
 */
struct event *packet_add(struct sim *s, unsigned from, unsigned to, usec_t after,
			 void (*handler)(struct sim *, struct event *));

/* ---- the API server (system_api.c) ---- */

/* Creates or replaces an object. Takes ownership of json. */
void api_put(struct sim *s, enum api_kind kind, struct json_object *json);
/* Creates or replaces an object, given as a printf format for JSON with single quotes. */
void api_putf(struct sim *s, enum api_kind kind, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* Deletes an object, if it exists, and notifies the watches. */
void api_del(struct sim *s, enum api_kind kind, const char *key);
/* Returns a borrowed reference to a stored object, or NULL if the object does not exist. */
struct json_object *api_get(const struct sim *s, enum api_kind kind, const char *key);
/* Reports whether a subscription of the cache selects and keeps the object. */
bool api_is_watched(const struct cache *cache, enum api_kind kind, struct json_object *json);
/* Sends the initial list of every kind to a new process. */
void api_list(struct sim *s, unsigned node);
/* Lists all objects again after a process has reconnected. */
void api_relist(struct sim *s, unsigned node);
/* Sends the list of Nodes to a node's speaker again, unless the API server is unreachable. */
void api_relist_nodes(struct sim *s, unsigned node);
/* Disconnects a node from the API server if `cut` is true; otherwise reconnects the node. */
void api_set_unreachable(struct sim *s, unsigned node, bool cut);
/* Returns a random latency for a watch event. */
usec_t watch_delay(struct sim *s);
/* Applies a merge patch on behalf of a user. */
void api_mergef(struct sim *s, enum api_kind kind, const char *key, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
/* An etcd backup. Restored objects keep their resourceVersions. */
struct backup {
	struct table objects;
	struct json_object *lease;
	unsigned version;
};
/* Saves all objects and the Lease in `b`. Release `b` with backup_fini() or api_restore(). */
void api_backup(struct sim *s, struct backup *b);
/*
 * Replaces all objects and the Lease with the backup, empties `b`, and makes connected processes
 * relist. The resourceVersion counter goes back too, unless `bump_revision` is set, like the etcd
 * flag of that name.
 */
void api_restore(struct sim *s, struct backup *b, bool bump_revision);
void backup_fini(struct backup *b);
/* Sends a request from one of a process's writers and schedules the response. */
void api_call(struct sim *s, unsigned host_index, unsigned writer, const char *key,
	      const struct write_request *step);
void call_free(struct call *c);

/* ---- Node watches by label key (system_labels.c) ---- */

/*
 * Starts and stops Node watches so that the speaker of node i has one watch for each label key in
 * `keys`.
 */
void label_watches_set(struct sim *s, unsigned i, const struct strs *keys);
/* Schedules the delivery of the current Node labels to the speaker of node i. */
void label_watches_notify(struct sim *s, unsigned i);

/* ---- kubelets and controllers (system_kubelet.c) ---- */

/* Writes the Node object of node i. `labels` is "" or extra labels as ",'name':'value'". */
void node_put(struct sim *s, unsigned i, const char *labels, bool has_network);
/* Powers node i on or off. Powering off kills the speaker and deletes the kube-proxy rules. */
void node_power(struct sim *s, unsigned i, bool on);
void nodes_tick(struct sim *s); /* Runs the work that is due on each node. */
/* Returns the time at which nodes_tick() must next run. */
usec_t nodes_deadline(const struct sim *s);
/*
 * Reports whether no peer's speaker has ever run at the same time as one of node i, although one
 * has waited for START_WAIT. The node's VIPs then have a cold start, unless it announced a restart.
 */
bool node_is_forgotten(const struct sim *s, unsigned i);
/* Makes each kubelet mount the changed gossip Secret at a random time within `jitter`. */
void secret_change(struct sim *s, usec_t jitter);
/* Writes the Pod object of the speaker on node i. */
void speaker_pod_put(struct sim *s, unsigned i);
/*
 * Writes the EndpointSlice of Service "s<k>", with one pod on each node in the bitmask `nodes`.
 * `generation` is the third octet of the pod IPs, so changing it simulates replaced pods.
 */
void slice_put(struct sim *s, const char *ns, unsigned k, unsigned nodes, unsigned generation);
/*
 * Stops the kubelet of node i if `dead` is true; otherwise starts the kubelet. A dead kubelet
 * reports no status and starts no speaker.
 */
void kubelet_set_dead(struct sim *s, unsigned i, bool dead);
/*
 * Kills the kubelet and all containers of node i and deletes its kube-proxy rules, as
 * k3s-killall.sh does. The kernel keeps running.
 */
void node_kill_containers(struct sim *s, unsigned i);
/*
 * Restores an etcd backup without bumping the revision, and empties `b`. The kubelets and
 * controllers then report the current state of the nodes again. Requires s->on_node_readiness.
 */
void cluster_restore(struct sim *s, struct backup *b);
/*
 * Restores power, links, the API connection, the kubelet, kube-proxy, the pod network and the
 * canary on node i.
 */
void node_repair(struct sim *s, unsigned i);

/* ---- nodes (system_node.c) ---- */

/*
 * Sets the speaker's options and creates the Node and Pod objects of node i. Does not start the
 * speaker.
 */
void node_init(struct sim *s, unsigned i, bool heartbeats);
void node_start(struct sim *s, unsigned i); /* Starts the speaker of node i. */
/* Kills the speaker of node i, if one exists, and schedules a restart in 0.3 to 5 s. */
void node_crash(struct sim *s, unsigned i);
/* Pauses the speaker or operator on host i for a random time between 50 ms and `at_most`. */
void process_stall(struct sim *s, unsigned i, usec_t at_most);
/* Pauses node i like a virtual machine: for `time`, nothing runs and all frames are lost. */
void node_pause(struct sim *s, unsigned i, usec_t time);
/* Sends SIGTERM to the speaker of node i. If `deleted` is set, also deletes its Pod. */
void node_terminate(struct sim *s, unsigned i, bool deleted);
/* Returns whether node i is powered on and has a speaker that is not stalled. */
bool node_is_running(const struct sim *s, unsigned i);
/* Runs the speaker's event loop until idle, or for one iteration if the host has a slowdown. */
void node_wake(struct sim *s, unsigned i);
/* Lets the speaker of node i react to an event that it has just received. */
void node_received(struct sim *s, unsigned i);
/* Returns the node IP of node i: 10.0.0.(i+1). */
struct ip node_ip(unsigned i);
/* Event handler that passes a received Ethernet frame to the speaker of node e->to. */
void node_frame_arrives(struct sim *s, struct event *e);
/* Event handler that reports changed interfaces to the speaker of node e->to. */
void node_links_changed(struct sim *s, struct event *e);
/* The same, for a carrier loss on eth0 (e->id is 0) or on all other interfaces (1). */
void node_carrier_lost(struct sim *s, struct event *e);
/* Passes an ARP frame to a running speaker. Returns true if the speaker has filled in `reply`. */
bool node_recv_arp(const struct sim *s, unsigned i, unsigned ifindex, const void *frame, size_t len,
		   struct l2_frame *reply);
/*
 * Returns whether the speaker of node i is running and has decided to advertise the VIP over BGP.
 */
bool node_has_route(const struct sim *s, unsigned i, const struct ip *vip);
/*
 * Returns whether the speaker of node i is running, is not terminating, and has reconciled every
 * Service once.
 */
bool node_has_planned(const struct sim *s, unsigned i);

/*
 * Resolves the VIP 192.0.2.(k+1) with ARP in network partition `side`. Returns a bitmask of the
 * nodes whose MAC addresses appear in the replies.
 */
unsigned vip_owners(const struct sim *s, unsigned side, unsigned k);

/*
 * Reconciles every Service on node i without new input, and fails if that changes a decision or
 * starts a timer (system_wakeups.c). The speaker must have no work that is due.
 */
void expect_no_lost_wakeup(struct sim *s, unsigned i);

/* ---- operators (system_operator.c); i is the host index ---- */

/* Starts a new operator process on host i. */
void operator_start(struct sim *s, unsigned i);
/* Kills the operator on host i. The kubelet later restarts the operator. */
void operator_crash(struct sim *s, unsigned i);
void operator_terminate(struct sim *s, unsigned i); /* Sends SIGTERM to the operator. */
/* Returns whether the operator on host i holds the Lease and has started reconciling. */
bool operator_is_leader(const struct sim *s, unsigned i);
/*
 * Returns whether a leader has seen the current version of every Service and pool, and has no
 * Service left to reconcile or write.
 */
bool operators_are_idle(const struct sim *s);
/* Runs one event loop iteration of the operator on host i, unless it is stopped or stalled. */
void operator_wake(struct sim *s, unsigned i);
/* Wakes each operator that has work due, and restarts exited operators whose restart is due. */
void operators_tick(struct sim *s);
/* Returns the time at which operators_tick() must next run, or USEC_NEVER. */
usec_t operators_deadline(const struct sim *s);
/* Returns the operator's object cache, or NULL unless the operator is the leader. */
struct cache *operator_cache(struct operator_sim *op);
/* Returns the API writer with index `writer`, or NULL unless the operator is the leader. */
struct writer_fsm *operator_writer(struct operator_sim *op, unsigned writer);

/* Simulates IP allocation across leader changes (system_addresses.c). */
void addresses_run(unsigned seed, bool trace);
/* Runs hostile Services and random pool edits against the operators (system_tenants.c). */
void tenants_run(unsigned seed, bool trace);
/* Makes and repairs random mistakes in a working configuration (system_mistakes.c). */
void mistakes_run(unsigned seed, bool trace);
/*
 * Compares the default settings with MetalLB's algorithm under random faults (system_baseline.c).
 */
void baseline_run(unsigned first, unsigned seeds, bool trace);
/* Runs the scenario "link-flaps" with one seed (system_flaps.c). */
void flaps_run(unsigned seed, bool trace);
/*
 * Runs the failover scenario `name` with `seeds` seeds, starting at seed `first`. The name "all"
 * runs every scenario, and "list" prints the scenario names. Returns false for an unknown name.
 */
bool failover_run(const char *name, unsigned first, unsigned seeds, bool trace);

#endif
