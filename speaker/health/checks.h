/*
 * Checks whether nodes can deliver Service traffic. A check is a TCP connection to a canary, an
 * echo server that runs in a pod on each node. Each node checks its successors in the heartbeat
 * ring and itself, separately for each IP family, and publishes the results as records. No I/O. See
 * docs/design/failover.md.
 */
#ifndef SPEAKER_HEALTH_CHECKS_H
#define SPEAKER_HEALTH_CHECKS_H

#include "speaker/health/health.h"

enum { CHECKS_V4, CHECKS_V6, CHECKS_FAMILIES };

/* Where the canary is reached in one IP family. All zeros if the family is not checked. */
struct canary_family {
	struct ip node_ip;    /* this node's IP */
	struct ip pod_ip;     /* the IP of this node's canary; IP_NONE unless the pod is ready */
	struct ip cluster_ip; /* of the Service with policy Cluster */
};

/* The canary's Services and pods. All zeros if checks are off. */
struct canary_config {
	uint16_t local_node_port;   /* of the Service with policy Local */
	uint16_t cluster_node_port; /* of the Service with policy Cluster */
	uint16_t service_port, pod_port;
	bool has_pods; /* A canary is ready on at least one node. */
	struct canary_family families[CHECKS_FAMILIES];
};

/* The destination of one TCP connection. */
struct check_request {
	struct ip ip;
	uint16_t port;
};

struct checks;

/* Creates a checker that publishes its results through `health`, which it borrows. */
struct checks *checks_new(struct health *health);
struct checks *checks_free(struct checks *c); /* Accepts and returns NULL. */

/* Sets the canary's addresses (copied). Call before this node becomes ready. */
void checks_configure(struct checks *c, const struct canary_config *cfg);
/*
 * Evaluates the previous round of checks and queues the requests of the next round. Call every
 * CHECK_ROUND.
 */
void checks_round(struct checks *c);
/*
 * Moves the next request to `out`. Returns false if no request is queued. The caller connects,
 * sends more than one MTU of data, and calls checks_passed() if all of it comes back. Failures need
 * not be reported.
 */
bool checks_next_request(struct checks *c, struct check_request *out);
/* Records that the connection of a request is established. */
void checks_connected(struct checks *c, const struct check_request *request);
/* Records that a request has succeeded. Ignores a destination that is no longer checked. */
void checks_passed(struct checks *c, const struct check_request *request);

/*
 * Reports whether the peers' checks of this node are failing in `family` (CHECKS_V4 or CHECKS_V6),
 * so that the caller must watch whether the node still accepts connections to its VIPs.
 */
bool checks_awaits_client(const struct checks *c, size_t family);
/* Records a client's attempt to connect to `vip` or, if `is_reply` is set, a reply to a client. */
void checks_client_seen(struct checks *c, const struct ip *vip, bool is_reply);

/*
 * Reads the peers' results for this node. Call when a check record about this node has changed.
 */
void checks_collect(struct checks *c);
/*
 * Returns this node's FAULT_NOT_VERIFIED and FAULTS_POD_NETWORK bits. `started` is when this
 * speaker learned the state of its peers, or 0 if it has not yet.
 */
unsigned checks_faults(struct checks *c, usec_t started, usec_t now);
/* Describes the peers' checks of this node: "passing", "failing", "unavailable" or "off". */
const char *checks_summary(const struct checks *c);
/* Reports whether the checks show that other nodes cannot reach the pods on `node`. */
bool checks_pods_unreachable(const struct health *h, const struct health_node *node);

#endif
