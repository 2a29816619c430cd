/*
 * A whole cluster in one process, under one fake clock and from one seed: speakers with their real
 * plans and engines; an API server reduced to objects, late watches and merge patches; kubelets
 * that deliver Secrets and see readiness in their own time; a wire on which each port and direction
 * can fail alone.
 */
#ifndef SIM_SYSTEM_H
#define SIM_SYSTEM_H

#include <json-c/json.h>
#include <stdbool.h>

#include "metallb/keep.h"
#include "metallb/list.h"
#include "speaker/plan/plan.h"
#include "speaker/plan/record.h"
#include "tests/sim/system_network.h"

#define OPERATORS 2 /* they are the stations behind the nodes */
#define STATIONS  (NODES_MAX + OPERATORS)
#define NS        "metallb-system"
#define LINES_MAX 80 /* of the log that a failure prints */

#define MS (USEC_PER_MSEC)
#define S  (USEC_PER_SEC)

#define NODE_GRACE_PERIOD (50 * S) /* The default of kube-controller-manager. */

/* What a firewall can close by itself. */
enum port { BEATS, GOSSIP, GOSSIP_TCP, PORTS };

struct sim;

/* Something on its way. Of events of one time the older comes first. */
struct event {
	usec_t at;
	uint64_t order;
	void (*happen)(struct sim *s, struct event *e);
	unsigned from, to; /* nodes */
	unsigned life;     /* of the process that it is for; 0: any */
	enum port port;
	uint32_t id;
	bool taken;
	struct buf data;
	unsigned ifindex, ethertype; /* of a frame in `data` */
	/* from the API server */
	unsigned term; /* of the world that it is for */
	enum api_kind kind;
	unsigned version; /* The cache is complete up to this resourceVersion; 0: a list item. */
	char *key;
	struct json_object *json;
	struct call *call;
};

/* A speaker's process. */
struct speaker_sim {
	struct sim *sim;
	struct world *world;
	struct links *links;
	struct responder *responder;
	struct bgp_router router;
	struct swim *swim;
	const struct station *station;
	usec_t kube_proxy_at; /* the next health check */
	struct plan *plan;
	struct keep *statuses;
	usec_t keys_at;  /* looks at the mounted keys then */
	usec_t leave_by; /* 0: it stays */
	usec_t due;
	bool full_nodes; /* reads all of each Node */
	struct {
		struct kube_store *store;
		bool listed;
	} labels[WORLD_LABELS_MAX]; /* Node watches by label key. */
};

/* A speaker's activity since expect_idle() last reset the counters. */
struct work {
	uint64_t plans, requests, packets, wakeups;
};

struct operator_sim;

struct station {
	char name[16];
	struct options opt;
	char *args[2];
	struct speaker_sim *p;   /* NULL: it does not run */
	struct operator_sim *op; /* ... instead of a speaker */
	unsigned life;           /* counts the processes */
	unsigned term;  /* counts the worlds of an operator, which has one while it leads */
	unsigned watch; /* ... and the watches */
	bool off;       /* no power */
	usec_t off_since;
	unsigned side; /* nodes of another side are not reached */
	bool cut;      /* the API server is not reached */
	usec_t started;
	usec_t runs_again; /* stalled until then */
	bool leaving, deleted;
	bool swaps;      /* its next speaker is of the other version */
	struct buf kept; /* the file in which the speaker keeps what it knows */
	usec_t start_at; /* its kubelet starts the speaker again; USEC_NEVER: it runs */
	/* its kubelet */
	struct gsp_keyring mounted;
	usec_t mount_at;
	bool ready;
	usec_t ready_at; /* when the kubelet sees that it has changed; 0: it has not */
	usec_t listed[API_KIND_COUNT]; /* when the last news of a kind arrives there */
	/* The resourceVersion of the last watch event or complete list; 0: none yet. */
	unsigned delivered[API_KIND_COUNT];
	bool kubelet_dead;
	bool not_ready; /* The Node's condition. */
	usec_t lease_renewed;
	/* its data path */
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
	bool prompt;                 /* no request is late, no answer lost */
	usec_t now;
	uint64_t n_events, order;
	struct event **heap;
	size_t n_heap, cap_heap;
	unsigned n;
	struct station nodes[STATIONS];
	bool closed[PORTS][NODES_MAX][NODES_MAX]; /* from, to */
	struct gsp_keyring secret;                /* as it should be mounted */
	struct table objects;                     /* "kind key" -> struct json_object */
	struct json_object *lease;
	unsigned version;
	unsigned n_networks;
	bool strict_arp;
	bool api_down;            /* No controller runs. */
	bool labels_throttled;    /* Node lists with a label selector get status 429. */
	struct proxy_rules rules; /* Derived from `objects` on demand. */
	bool rules_valid;
	struct application apps[256]; /* By the last octet of the VIP. */
	struct client_entry client[VIPS_MAX];
	size_t n_client;
	char arguments[64]; /* Extra command line arguments that replay this run. */
	/* Updates the endpoints after `not_ready` has changed. NULL: Nodes are always Ready. */
	void (*on_node_readiness)(struct sim *s, unsigned node);
	char *lines[LINES_MAX];
	size_t n_lines;
	void (*check)(struct sim *s); /* after every event */
	/* a speaker sends an Event */
	void (*told)(struct sim *s, unsigned node, const struct news_item *item);
	/* before an object changes; now NULL: it goes */
	void (*look)(struct sim *s, enum api_kind kind, struct json_object *was,
		     struct json_object *now);
};

void sim_init(struct sim *s, unsigned seed, unsigned n);
void sim_fini(struct sim *s);
unsigned below(struct sim *s, unsigned n);
usec_t between(struct sim *s, usec_t min, usec_t max);
void run(struct sim *s, usec_t time);
/* Returns a random member of a nonempty bit set. */
unsigned one_of(struct sim *s, unsigned set);
/*
 * Runs until no speaker has planned a Service, sent an API request or exceeded its packet and
 * wakeup budgets for 5 s. Fails if that takes more than 20 s.
 */
void expect_idle(struct sim *s);
/* A line of the log that a failure prints. */
void say(struct sim *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void fail(struct sim *s, const char *fmt, ...) __attribute__((format(printf, 2, 3), noreturn));

/* The caller fills it in; its memory is the simulation's. */
struct event *event_add(struct sim *s, usec_t at, void (*happen)(struct sim *, struct event *));
/* Adds an event for the current speaker of node `to`. Returns NULL if there is none. */
struct event *packet_add(struct sim *s, unsigned from, unsigned to, usec_t after,
			 void (*happen)(struct sim *, struct event *));

/* ---- the API server (system_api.c) ---- */

/* Create or replace; json is taken. */
void api_put(struct sim *s, enum api_kind kind, struct json_object *json);
void api_putf(struct sim *s, enum api_kind kind, const char *fmt, ...)
	__attribute__((format(printf, 3, 4))); /* as buf_json() */
void api_del(struct sim *s, enum api_kind kind, const char *key);
struct json_object *api_get(const struct sim *s, enum api_kind kind, const char *key);
/* A new process wants to know everything. */
void api_list(struct sim *s, unsigned node);
void api_relist(struct sim *s, unsigned node); /* after a cut */
void api_relist_nodes(struct sim *s, unsigned node);
/* Disconnects a node from the API server, or reconnects it. */
void api_set_cut(struct sim *s, unsigned node, bool cut);
/* Returns a random latency for a watch event. */
usec_t watch_delay(struct sim *s);
/* Change some of it, as a person does. */
void api_mergef(struct sim *s, enum api_kind kind, const char *key, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));
/* etcd as it was: objects have the versions of then, and new ones count on. */
struct backup {
	struct table objects;
	struct json_object *lease;
};
void api_backup(struct sim *s, struct backup *b);
void api_restore(struct sim *s, struct backup *b); /* empties b */
void backup_fini(struct backup *b);
/* A request of one of a process's keepers; the answer comes to it later. */
void api_call(struct sim *s, unsigned station, unsigned keeper, const char *key,
	      const struct keep_step *step);
void call_free(struct call *c);

/* ---- Node watches by label key (system_labels.c) ---- */

/* Starts and stops watches so that the speaker of node i has one for each key. */
void label_watches_set(struct sim *s, unsigned i, const struct strs *keys);
/* Schedules the delivery of the current labels. */
void label_watches_notify(struct sim *s, unsigned i);

/* ---- kubelets and controllers (system_kubelet.c) ---- */

/* labels: "" or ",'name':'value'". */
void node_put(struct sim *s, unsigned i, const char *labels, bool has_network);
void node_power(struct sim *s, unsigned i, bool on);
void nodes_tick(struct sim *s); /* kubelets */
usec_t nodes_deadline(const struct sim *s);
/* The gossip Secret changes: kubelets mount it in their own time, within `spread`. */
void secret_change(struct sim *s, usec_t spread);
void speaker_pod_put(struct sim *s, unsigned i);
/* Writes the slice of Service "s<k>", with a pod on each given node. generation selects pod IPs. */
void slice_put(struct sim *s, const char *ns, unsigned k, unsigned nodes, unsigned generation);
/* A dead kubelet reports no status and starts no speaker. */
void kubelet_set_dead(struct sim *s, unsigned i, bool dead);
/* Restores power, links, the API connection, the kubelet, kube-proxy and the pod network. */
void node_repair(struct sim *s, unsigned i);

/* ---- nodes (system_node.c) ---- */

void node_init(struct sim *s, unsigned i, bool heartbeats);
void node_start(struct sim *s, unsigned i); /* its speaker */
void node_crash(struct sim *s, unsigned i);
void station_hang(struct sim *s, unsigned i, usec_t at_most);
void node_leave(struct sim *s, unsigned i, bool deleted); /* SIGTERM; deleted: its Pod is */
bool node_runs(const struct sim *s, unsigned i);
void node_wake(struct sim *s, unsigned i); /* what is due, and all that follows from it */
struct ip node_ip(unsigned i);
/* Event handlers: a frame has arrived; netlink reports a change. */
void node_frame_arrives(struct sim *s, struct event *e);
void node_links_changed(struct sim *s, struct event *e);
/* Passes an ARP frame to a running speaker. Returns true if it has filled in a reply. */
bool node_recv_arp(const struct sim *s, unsigned i, unsigned ifindex, const void *frame, size_t len,
		   struct l2_frame *reply);
/* Returns whether a running speaker's plan has a BGP route for the VIP. */
bool node_has_route(const struct sim *s, unsigned i, const struct ip *vip);
/* Returns whether the speaker runs, is not terminating, and has planned every Service once. */
bool node_has_planned(const struct sim *s, unsigned i);

/* Nodes that clients on that side of the network are led to for 192.0.2.(k+1), as a set of bits. */
unsigned answers(const struct sim *s, unsigned side, unsigned k);

/* ---- operators (system_operator.c); i: the station's number ---- */

void operator_start(struct sim *s, unsigned i);
void operator_crash(struct sim *s, unsigned i); /* its kubelet starts it again */
void operator_leave(struct sim *s, unsigned i); /* SIGTERM */
bool operator_leads(const struct sim *s, unsigned i);
void operator_wake(struct sim *s, unsigned i);
void operators_tick(struct sim *s);
usec_t operators_deadline(const struct sim *s);
/* For system_api.c; NULL: it does not lead. */
struct world *operator_world(struct operator_sim *op);
struct keep *operator_keeper(struct operator_sim *op, unsigned keeper);

/* Addresses that two operators in turn give to Services (system_addresses.c). */
void addresses_run(unsigned seed, bool trace);
/* Runs hostile Services and random pool edits against the operators (system_tenants.c). */
void tenants_run(unsigned seed, bool trace);
/* Runs a failover scenario or "all"; "list" prints the names. Returns false for an unknown name. */
bool failover_run(const char *name, unsigned first, unsigned seeds, bool trace);

#endif
