/*
 * A deterministic simulation of a cluster in one process. The speakers and operators run their real
 * logic. The API server is reduced to objects, delayed watches and merge patches. Kubelets mount
 * Secrets and report readiness with a delay. Each network port can fail in either direction.
 */
#ifndef SIM_SYSTEM_H
#define SIM_SYSTEM_H

#include <json-c/json.h>
#include <stdbool.h>

#include "metallb/list.h"
#include "metallb/writer.h"
#include "speaker/plan/plan.h"
#include "speaker/plan/record.h"
#include "tests/sim/system_network.h"

#define OPERATORS 2 /* In sim.nodes, the operators' hosts come after the speakers' nodes. */
#define HOSTS     (NODES_MAX + OPERATORS)
#define NS        "metallb-system"
#define LINES_MAX 80 /* Log lines printed on failure. */

#define MS (USEC_PER_MSEC)
#define S  (USEC_PER_SEC)

#define NODE_GRACE_PERIOD (50 * S) /* The default of kube-controller-manager. */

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
	unsigned ifindex, ethertype; /* of a frame in `data` */
	/* Fields for events from the API server: */
	unsigned term; /* host.term of the target operator */
	enum api_kind kind;
	/*
	 * After this event, the cache is complete up to this resourceVersion. 0 for an item of a
	 * list.
	 */
	unsigned version;
	char *key;
	struct json_object *json;
	struct call *call;
};

/* A speaker's process. */
struct speaker_sim {
	struct sim *sim;
	struct cache *cache;
	struct links *links;
	struct responder *responder;
	struct bgp_router router;
	struct swim *swim;
	const struct host *host;
	usec_t kube_proxy_at; /* time of the next kube-proxy health check */
	struct plan *plan;
	struct writer_fsm *status_writer;
	usec_t keys_at;       /* the next poll of the mounted keys */
	usec_t exit_deadline; /* 0: not terminating */
	usec_t due;
	bool full_nodes; /* watches full Nodes instead of table rows */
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
	struct options opt;
	char *args[2];
	struct speaker_sim *speaker; /* NULL: not running */
	struct operator_sim *op;     /* on operator hosts only */
	unsigned incarnation;        /* incremented for each new process */
	unsigned term;               /* incremented when an operator gains or loses leadership */
	unsigned watch;              /* incremented when the watches restart */
	bool off;                    /* no power */
	usec_t off_since;
	unsigned partition; /* Nodes in other partitions are unreachable. */
	bool api_unreachable;
	usec_t started;
	usec_t stalled_until;
	bool terminating, deleted;
	bool switch_version; /* The next speaker toggles heartbeat support. */
	struct buf snapshot; /* the speaker's snapshot file */
	usec_t start_at;     /* the next restart; USEC_NEVER: running */
	/* kubelet state */
	struct gsp_keyring mounted;
	usec_t mount_at;
	bool ready;
	usec_t ready_at; /* when the kubelet detects a readiness change; 0: none pending */
	usec_t last_event_at[API_KIND_COUNT]; /* arrival of the last watch event */
	/* The resourceVersion of the last watch event or complete list; 0: none yet. */
	unsigned delivered[API_KIND_COUNT];
	bool kubelet_dead;
	bool not_ready; /* The Node's Ready condition is not True. */
	usec_t lease_renewed;
	/* data path state */
	enum nic_state nics[NETWORKS_MAX];
	bool ip_lost;
	enum pod_network pod_network;
	struct sim_proxy proxy;
	struct work work;
};

struct sim {
	uint64_t rng;
	struct random_source random;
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
	struct gsp_keyring secret; /* the current gossip Secret */
	struct table objects;      /* "kind key" -> struct json_object */
	struct json_object *lease;
	unsigned version;
	unsigned n_networks;
	bool strict_arp;
	bool api_down;            /* The API server is down, so no Kubernetes controller runs. */
	bool labels_throttled;    /* Node lists with a label selector get status 429. */
	struct proxy_rules rules; /* Derived from `objects` on demand. */
	bool rules_valid;
	struct application apps[256]; /* Indexed by the last octet of the VIP. */
	struct client_entry client[VIPS_MAX];
	size_t n_client;
	char arguments[64]; /* Extra command line arguments that replay this run. */
	/* Updates the endpoints after `not_ready` has changed. NULL: Nodes are always Ready. */
	void (*on_node_readiness)(struct sim *s, unsigned node);
	char *lines[LINES_MAX];
	size_t n_lines;
	void (*check)(struct sim *s); /* Called after every event to check the invariants. */
	/* Called when a speaker emits an Event. */
	void (*on_event)(struct sim *s, unsigned node, const struct outbox_item *item);
	/* Called before an object changes. `now` is NULL for a deletion. */
	void (*on_object_change)(struct sim *s, enum api_kind kind, struct json_object *old,
				 struct json_object *now);
};

void sim_init(struct sim *s, unsigned seed, unsigned n);
void sim_fini(struct sim *s);
unsigned rand_below(struct sim *s, unsigned n);
usec_t rand_between(struct sim *s, usec_t min, usec_t max);
void sim_run(struct sim *s, usec_t time);
/* Returns a random member of a nonempty bit set. */
unsigned rand_member(struct sim *s, unsigned set);
/*
 * Runs until no speaker has planned a Service, sent an API request or exceeded its packet and
 * wakeup budgets for 5 s. Fails if that takes more than 20 s.
 */
void expect_idle(struct sim *s);
/* Appends a line to the log that is printed on failure. */
void sim_log(struct sim *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void fail(struct sim *s, const char *fmt, ...) __attribute__((format(printf, 2, 3), noreturn));

/* Schedules an event for the caller to fill in. The simulation owns it. */
struct event *event_add(struct sim *s, usec_t at, void (*handler)(struct sim *, struct event *));
/* Adds an event for the current speaker of node `to`. Returns NULL if there is none. */
struct event *packet_add(struct sim *s, unsigned from, unsigned to, usec_t after,
			 void (*handler)(struct sim *, struct event *));

/* ---- the API server (system_api.c) ---- */

/* Creates or replaces an object. Takes ownership of json. */
void api_put(struct sim *s, enum api_kind kind, struct json_object *json);
void api_putf(struct sim *s, enum api_kind kind, const char *fmt, ...)
	__attribute__((format(printf, 3, 4))); /* formats the object like buf_json() */
void api_del(struct sim *s, enum api_kind kind, const char *key);
struct json_object *api_get(const struct sim *s, enum api_kind kind, const char *key);
/* Sends the initial list of every kind to a new process. */
void api_list(struct sim *s, unsigned node);
/* Lists all objects again after a process has reconnected. */
void api_relist(struct sim *s, unsigned node);
void api_relist_nodes(struct sim *s, unsigned node);
/* Disconnects a node from the API server, or reconnects it. */
void api_set_unreachable(struct sim *s, unsigned node, bool cut);
/* Returns a random latency for a watch event. */
usec_t watch_delay(struct sim *s);
/* Applies a merge patch on behalf of a user. */
void api_mergef(struct sim *s, enum api_kind kind, const char *key, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
/*
 * An etcd backup. Restored objects keep their resourceVersions, and a restore does not reset the
 * API server's resourceVersion counter.
 */
struct backup {
	struct table objects;
	struct json_object *lease;
};
void api_backup(struct sim *s, struct backup *b);
void api_restore(struct sim *s, struct backup *b); /* empties b */
void backup_fini(struct backup *b);
/* Sends a request from one of a process's writers and schedules the response. */
void api_call(struct sim *s, unsigned host_index, unsigned writer, const char *key,
	      const struct write_request *step);
void call_free(struct call *c);

/* ---- Node watches by label key (system_labels.c) ---- */

/* Starts and stops watches so that the speaker of node i has one for each key. */
void label_watches_set(struct sim *s, unsigned i, const struct strs *keys);
/* Schedules the delivery of the current Node labels to the speaker of node i. */
void label_watches_notify(struct sim *s, unsigned i);

/* ---- kubelets and controllers (system_kubelet.c) ---- */

/* Writes the Node object of node i. `labels` is "" or extra labels as ",'name':'value'". */
void node_put(struct sim *s, unsigned i, const char *labels, bool has_network);
void node_power(struct sim *s, unsigned i, bool on);
void nodes_tick(struct sim *s); /* Runs the work that is due on each node. */
usec_t nodes_deadline(const struct sim *s);
/* Makes each kubelet mount the changed gossip Secret at a random time within `spread`. */
void secret_change(struct sim *s, usec_t spread);
void speaker_pod_put(struct sim *s, unsigned i);
/*
 * Writes the EndpointSlice of Service "s<k>", with one pod on each node in the bitmask `nodes`.
 * `generation` is the third octet of the pod IPs, so changing it simulates replaced pods.
 */
void slice_put(struct sim *s, const char *ns, unsigned k, unsigned nodes, unsigned generation);
/* Stops or starts the kubelet of node i. A dead kubelet reports no status and starts no speaker. */
void kubelet_set_dead(struct sim *s, unsigned i, bool dead);
/* Restores power, links, the API connection, the kubelet, kube-proxy and the pod network. */
void node_repair(struct sim *s, unsigned i);

/* ---- nodes (system_node.c) ---- */

void node_init(struct sim *s, unsigned i, bool heartbeats);
void node_start(struct sim *s, unsigned i); /* Starts the speaker of node i. */
void node_crash(struct sim *s, unsigned i);
void process_stall(struct sim *s, unsigned i, usec_t at_most);
/* Sends SIGTERM to the speaker of node i. If `deleted` is set, also deletes its Pod. */
void node_terminate(struct sim *s, unsigned i, bool deleted);
bool node_is_running(const struct sim *s, unsigned i);
void node_wake(struct sim *s, unsigned i); /* Runs the speaker's event loop until idle. */
struct ip node_ip(unsigned i);
/* Event handlers that pass a received frame or a netlink link change to a speaker. */
void node_frame_arrives(struct sim *s, struct event *e);
void node_links_changed(struct sim *s, struct event *e);
/* Passes an ARP frame to a running speaker. Returns true if it has filled in a reply. */
bool node_recv_arp(const struct sim *s, unsigned i, unsigned ifindex, const void *frame, size_t len,
		   struct l2_frame *reply);
/* Returns whether a running speaker's plan has a BGP route for the VIP. */
bool node_has_route(const struct sim *s, unsigned i, const struct ip *vip);
/* Returns whether the speaker runs, is not terminating, and has planned every Service once. */
bool node_has_planned(const struct sim *s, unsigned i);

/*
 * Resolves the VIP 192.0.2.(k+1) with ARP in network partition `side`. Returns a bitmask of the
 * nodes whose MAC addresses appear in the replies.
 */
unsigned vip_owners(const struct sim *s, unsigned side, unsigned k);

/* ---- operators (system_operator.c); i is the host index ---- */

void operator_start(struct sim *s, unsigned i);
/* Kills the operator. The kubelet restarts it. */
void operator_crash(struct sim *s, unsigned i);
void operator_terminate(struct sim *s, unsigned i); /* Sends SIGTERM to the operator. */
bool operator_is_leader(const struct sim *s, unsigned i);
void operator_wake(struct sim *s, unsigned i);
void operators_tick(struct sim *s);
usec_t operators_deadline(const struct sim *s);
/* Both return NULL unless the operator is the leader. */
struct cache *operator_cache(struct operator_sim *op);
struct writer_fsm *operator_writer(struct operator_sim *op, unsigned writer);

/* Simulates IP allocation across leader changes (system_addresses.c). */
void addresses_run(unsigned seed, bool trace);
/* Runs hostile Services and random pool edits against the operators (system_tenants.c). */
void tenants_run(unsigned seed, bool trace);
/* Runs a failover scenario or "all"; "list" prints the names. Returns false for an unknown name. */
bool failover_run(const char *name, unsigned first, unsigned seeds, bool trace);

#endif
