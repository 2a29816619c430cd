/*
 * Tests whether other nodes forward traffic for a VIP. A probe is a TCP SYN for the VIP, sent to
 * the node's MAC address. After a lost probe, the prober runs a comparison: it probes the VIP
 * through both that node and a different node (the control node), to distinguish a broken node from
 * a broken application or a packet filter. Results are published to peers. No I/O. See
 * docs/design/failover.md.
 */
#ifndef SPEAKER_HEALTH_PROBER_H
#define SPEAKER_HEALTH_PROBER_H

#include "metallb/api.h"
#include "speaker/health/health.h"

#define PROBER_PORT_MIN     61000 /* source ports are above Linux's ephemeral range */
#define PROBER_ROUTINE_MAX  2     /* maximum SYNs per round while all probes succeed */
#define PROBER_ROUND_MAX    512   /* hard limit on SYNs per round */
#define PROBER_CONTROLS_MAX 6
#define PROBER_PORTS_MAX    4

enum path_result { PATH_UNKNOWN, PATH_REACHABLE, PATH_INCONCLUSIVE, PATH_FAILED };

/* A path is a VIP reached through one node. */
struct path_spec {
	struct ip vip, source;
	uint16_t ports[PROBER_PORTS_MAX]; /* TCP ports, tried in turn until one replies */
	size_t n_ports;
	unsigned ifindex;
	struct mac source_mac, node_mac, controls[PROBER_CONTROLS_MAX];
	size_t n_controls;
	usec_t changed_at; /* when the Service's endpoints last changed; 0 if unknown */
	/*
	 * The node receives the VIP's traffic. If false, probing continues only for a suspect or
	 * failed path, or at the node's request.
	 */
	bool in_use;
};

struct prober;

/* Creates a prober that publishes its results through `health`. Borrows both arguments. */
struct prober *prober_new(struct health *health, const struct random_source *random);
struct prober *prober_free(struct prober *p); /* Accepts and returns NULL. */

/* Sets the nodes to probe (copied), and stops probing through all other nodes. */
void prober_set_targets(struct prober *p, const struct strs *nodes);

/* Returns the names of the nodes to probe, borrowed until the next prober_set_targets(). */
struct strs prober_targets(const struct prober *p);
/*
 * Adds or updates the probing of a VIP through `node`. `tenant` is the Service's namespace (at most
 * 63 bytes); failed probes never affect the VIPs of other tenants.
 */
void prober_set_path(struct prober *p, const char *node, const char *tenant,
		     const struct path_spec *spec);
/* Stops probing the VIP through `node`. */
void prober_remove(struct prober *p, const char *node, const struct ip *vip);

/*
 * Handles a received Ethernet frame. If the frame is the SYN-ACK for a probe, records the reply and
 * queues a TCP RST.
 */
void prober_recv(struct prober *p, const void *frame, size_t len);
/*
 * Evaluates the previous round of probes and queues the next round. Call every PROBE_ROUND. Returns
 * whether any path's result has changed since the last call.
 */
bool prober_round(struct prober *p, usec_t now);

/* Moves the next Ethernet frame to send to `out`. Returns false if no frame is queued. */
bool prober_next_frame(struct prober *p, struct l2_frame *out);

/* Iterates over the paths through a node. Returns the borrowed VIP, or NULL at the end. */
const struct ip *prober_next_result(const struct prober *p, const char *node, size_t *pos,
				    enum path_result *result);
/* Reports whether any node's prober has found that `node` cannot forward the VIP's traffic. */
bool path_has_failed(const struct health *h, const char *node, const char *tenant,
		     const struct ip *vip);

#endif
