/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node checks. A check is a TCP connection to a canary, an echo server that runs in a pod on
 * each node. Each speaker checks its successors in the heartbeat ring and publishes the results. It
 * evaluates its own node from its peers' results. No I/O. See docs/design/node-checks.md.
 */
#ifndef SPEAKER_HEALTH_CHECKS_H
#define SPEAKER_HEALTH_CHECKS_H

#include "speaker/health/health.h"

enum { CHECKS_V4, CHECKS_V6, CHECKS_FAMILIES };

/* Where a node's canary is reached in one IP family. All zeros if the family is not checked. */
struct canary_address {
	uint16_t node_port;
	struct ip node_ip;
	struct ip pod_ip; /* IP_NONE unless the pod is ready */
};

/* The addresses of this node's canary. All zeros if the checks are off. */
struct canary_config {
	struct canary_address families[CHECKS_FAMILIES];
};

/* The destination of one TCP connection. */
struct check_request {
	struct ip ip;
	uint16_t port;
};

struct checks;

/*
 * Creates a checker that publishes its results through `health`, which it borrows. A check must
 * fail for `timeout` before the node has a fault.
 */
struct checks *checks_new(struct health *health, usec_t timeout);
struct checks *checks_free(struct checks *c); /* Accepts and returns NULL. */

/* Sets the canary's addresses (copied). Call before this node becomes ready. */
void checks_configure(struct checks *c, const struct canary_config *cfg);
/* Evaluates the previous round and queues the requests of the next one. Call every CHECK_ROUND. */
void checks_round(struct checks *c);
/*
 * Moves the next request to `out`. Returns false if no request is queued. The caller connects,
 * sends more than one MTU of data, and calls checks_replied() if all of it comes back. Failures
 * need not be reported.
 */
bool checks_next_request(struct checks *c, struct check_request *out);
/* Records a complete reply. `node` is the node name in the canary's reply, and is untrusted. */
void checks_replied(struct checks *c, const struct check_request *request, const char *node);

/* Returns this node's FAULTS_CHECKS bits, as of the last round. */
unsigned checks_faults(const struct checks *c);
/* Reports whether this node's service proxy translates connections to other nodes' NodePorts. */
bool checks_translates(const struct checks *c);
/*
 * Returns "Disabled", "Passing", "Failing" or "Unknown" for this node, and appends the cause of the
 * last two to `message`. A check that does not apply to the cluster does not count; with "Passing",
 * `message` names such checks.
 */
const char *checks_summary(const struct checks *c, struct buf *message);
/*
 * Appends the name, port and reason of the checks that give `node` one of the enum node_fault bits
 * in `faults`.
 */
void checks_explain(const struct health_node *node, unsigned faults, struct buf *out);

/* ---- the decision table ---- */

/* What is known about one check of a node in one IP family. Part of the wire format. */
enum check_observation {
	CHECK_PROXY = 1,
	CHECK_POD = 2,
	CHECK_TRANSLATED = 4,
	CHECK_SKIPPED = 8,
	CHECK_FEW_PASS = 16,
	CHECK_NEW = 32,
	CHECK_OWN_FAILED = 64,
	CHECK_PROVEN = 128,
	CHECK_FAILED = 256,
	CHECK_REPLYING = 512,
	/*
	 * Set when a peer gets replies. The bit stays set until enough peers report misses, or
	 * until CHECK_TRANSLATED holds. Other nodes count this bit to derive CHECK_FEW_PASS.
	 */
	CHECK_PASSES = 1024,
	/* The check has caused a failure, and has not passed for the timeout since. */
	CHECK_UNRECOVERED = 2048,

	CHECK_OBSERVATIONS_KNOWN = 2 * CHECK_UNRECOVERED - 1,
};

struct check_row {
	unsigned guard;     /* enum check_observation bits, all of which must hold */
	unsigned fault;     /* enum node_fault bits, for both IP families */
	const char *reason; /* NULL if the check is passing */
	bool inapplicable;  /* The check cannot work in this cluster, which is not a fault. */
};

/*
 * The first matching row decides. If that row has FAULT_NOT_VERIFIED, the first matching row
 * without FAULT_NOT_VERIFIED can add a second fault. The last row has no guard, so it always
 * matches.
 */
extern const struct check_row check_rows[];

#endif
