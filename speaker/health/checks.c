/*
 * A failed check shows only that something between the checker and the canary is broken. Before a
 * checker reports a node, it therefore rules out the other explanations:
 *
 *   the node's canary       The node does not forward connections to other canaries either.
 *   a filter on NodePorts   The pod check, the node's own check or clients' connections fail too.
 *   a filter on all checks  The node replies to no client.
 *   the checker itself      The checker reaches another node.
 *   all canaries            At least half of the other nodes pass their checks.
 */
#include "speaker/health/checks.h"

#include "metallb/xalloc.h"
#include "speaker/health/timers.h"

#define TARGETS_MAX (2 * HEALTH_NEIGHBORS)

/* Numbers of consecutive failures. */
#define FAILURES_DOUBTFUL   2  /* The check no longer counts as passing. */
#define FAILURES_CONCLUSIVE 5  /* The failure can be reported. */
#define FAILURES_EXPIRED    20 /* A failure that could not be reported is no longer evidence. */

/*
 * Connections per round to the NodePort with policy Cluster. Even if only one canary in three
 * works, those of the four rounds before a report all fail with a probability below 10^-8.
 */
#define CONTROL_CONNECTIONS 12

/*
 * Consecutive rounds in which this node must fail to reach a canary that another node reaches. The
 * nodes' rounds are not synchronized, so one of them notices a change up to three rounds later.
 */
#define CUT_OFF_ROUNDS 4

/* Rounds for which an established connection counts: those of two checks, and a late reply. */
#define CONNECTED_ROUNDS 4

/* Rounds until the peers have reacted to a change of this node's canary. */
#define PROPAGATION_ROUNDS 3

/* Numbers of consecutive successes. */
#define RECOVERY_MIN   2  /* to withdraw a report; doubles with each relapse */
#define RECOVERY_MAX   16 /* the limit of that doubling */
#define RECOVERY_RESET 60 /* to forget earlier relapses */

/* Rounds for which a reply to a client counts: the first one, and any that confirms it. */
#define REPLY_ROUNDS     8
#define CONFIRMED_ROUNDS 32
#define CONFIRM_AFTER    2 /* rounds, so that a moment of recovery is no confirmation */
/* Consecutive rounds with connection attempts and no reply that show clients to be failing. */
#define UNANSWERED_ROUNDS 3

/* The bits of a RECORD_CHECK. */
enum check_result {
	ENTRY_PASSED = 1,
	POD_PASSED = 2,
	POD_FAILED = 4,
	ADMITTED = 8, /* The node has passed a check or carried traffic since it last booted. */
	CONTROL_FAILED = 16, /* and the path is armed, so that a report may follow */
	ARMED = 64,          /* See path.armed. */
};

/* The first byte of a RECORD_CANARY has these bits, and the peers' ENTRY_PASSED and POD_PASSED. */
enum own_result {
	SELF_PASSED = 16,
	SELF_FAILED = 32,
	UNANSWERED = 64, /* See struct clients. */
	SERVING = 128,
};

/* What a node has seen of its clients in one IP family since its checks began to fail. */
struct clients {
	bool attempted;      /* in the current round */
	unsigned unanswered; /* rounds; stays at UNANSWERED_ROUNDS after the traffic has left */
	unsigned serving;    /* rounds for which the last reply still counts */
};

struct check {
	struct check_request to; /* IP_NONE if there is nothing to check */
	bool sent, replied;      /* in the current round */
	bool worked;             /* A check that has never succeeded is no evidence. */
	unsigned failures, successes;
};

/* The checks of one peer in one IP family. */
struct path {
	struct check entry;   /* to the peer's canary, through the NodePort with policy Local */
	struct check control; /* to any canary, through either NodePort of the peer */
	struct check pod;     /* to the pod IP of the peer's canary */
	/* The entry check has reached the current canary, so that a failure is evidence. */
	bool armed;
	/* The speaker died unannounced. If its canary is dead too, so are the other pods. */
	bool crashed;
	/* Connections through the NodePorts are established, whether or not data passes. */
	unsigned rounds_connected; /* counts down from the last such connection */
	bool reported;             /* This node publishes that the peer cannot deliver traffic. */
	unsigned recovery;         /* successes needed to withdraw the report */
};

struct target {
	char *name;
	bool admitted;
	struct path paths[CHECKS_FAMILIES];
};

/* What a node publishes about its own canary in one IP family. */
struct canary {
	unsigned results; /* enum own_result */
	struct ip node_ip, pod_ip;
};

struct checks {
	struct health *health;
	struct canary_config cfg;
	struct target targets[TARGETS_MAX];
	size_t n_targets;
	struct check self[CHECKS_FAMILIES];
	unsigned round;
	bool knows_history; /* A round has run since this speaker became ready. */

	/* The peers' results for this node, combined. */
	unsigned seen[CHECKS_FAMILIES];
	unsigned rounds_cut_off[CHECKS_FAMILIES]; /* consecutive rounds of reaches_no_pods() */
	/*
	 * Nonzero from a change of this node's canary until a peer has reached the new one. Counts
	 * down to 1 first, because the peers' results may still describe the old canary.
	 */
	unsigned unconfirmed[CHECKS_FAMILIES];
	struct clients clients[CHECKS_FAMILIES];
	bool admitted;

	struct check_request *requests;
	size_t n_requests, cap_requests;
};

static const char *const family_keys[CHECKS_FAMILIES] = {"4", "6"};
static const enum record_type report_types[CHECKS_FAMILIES] = {RECORD_FAILED_V4, RECORD_FAILED_V6};

/* ---- one check ---- */

static bool same_destination(const struct check_request *a, const struct check_request *b)
{
	return a->port == b->port && ip_eq(&a->ip, &b->ip);
}

/* Sets the check's destination. Results for a previous destination are discarded. */
static void check_aim(struct check *k, struct ip ip, uint16_t port)
{
	struct check_request to = {ip, port};

	if (!same_destination(&k->to, &to))
		*k = (struct check){.to = to};
}

static void check_evaluate(struct check *k)
{
	if (k->replied) {
		k->worked = true;
		k->successes++;
		k->failures = 0;
	} else if (k->sent) {
		k->successes = 0;
		k->failures++;
	}
	k->sent = k->replied = false;
}

static bool is_passing(const struct check *k)
{
	return k->worked && k->failures < FAILURES_DOUBTFUL;
}

/* Reports whether a check that used to work has failed at least `times` times in a row. */
static bool has_failed(const struct check *k, unsigned times)
{
	return k->worked && k->failures >= times;
}

static void request_add(struct checks *c, struct check_request to, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		ARRAY_GROW(c->requests, c->n_requests, c->cap_requests);
		c->requests[c->n_requests++] = to;
	}
}

/* Reports whether a check is due: in every other round, or in every round while it is in doubt. */
static bool is_due(const struct checks *c, const struct check *k)
{
	return k->to.ip.family &&
	       (c->round % 2 == 0 || (k->failures > 0 && k->failures < FAILURES_CONCLUSIVE));
}

/* Reports whether this node reaches the canary of any other node by its pod IP. */
static bool reaches_any_pod(const struct checks *c, size_t family)
{
	for (size_t i = 0; i < c->n_targets; i++)
		if (is_passing(&c->targets[i].paths[family].pod))
			return true;
	return false;
}

/*
 * Reports whether the pod network is to blame for a failing pod check. An overloaded canary loses
 * entry checks too, so those must pass, unless they cannot work at all.
 */
static bool only_pod_fails(const struct path *p, unsigned times)
{
	return p->pod.failures >= times && (!p->armed || p->entry.successes >= FAILURES_CONCLUSIVE);
}

/* ---- records ---- */

static struct canary canary_of(const struct health_node *node, size_t family)
{
	struct rd r = health_record(node, RECORD_CANARY, family_keys[family]);
	struct canary canary = {.results = rd_u8(&r)};
	int expected = family == CHECKS_V4 ? IP_V4 : IP_V6;

	canary.node_ip = wire_take_ip(rd_sub(&r, rd_u8(&r)));
	canary.pod_ip = wire_take_ip(r);
	if (canary.node_ip.family != expected)
		return (struct canary){0};
	if (canary.pod_ip.family != expected)
		canary.pod_ip = (struct ip){0};
	return canary;
}

/* A firewall that blocks the checks in one IP family explains their failure in the other one too.
 */
static unsigned clients_results(const struct checks *c, size_t family)
{
	if (c->clients[family].unanswered == UNANSWERED_ROUNDS)
		return UNANSWERED;
	return c->clients[CHECKS_V4].serving || c->clients[CHECKS_V6].serving ? SERVING : 0;
}

static void canary_publish(struct checks *c, size_t family)
{
	const struct canary_family *own = &c->cfg.families[family];
	const struct check *self = &c->self[family];
	/* If the pod IPs fail too, an egress filter explains why the cluster IP fails. */
	bool no_rules = !c->unconfirmed[family] && has_failed(self, FAILURES_DOUBTFUL) &&
			reaches_any_pod(c, family);
	/* The record outlives this speaker, and must not vouch for the node afterward. */
	bool stopping = c->knows_history && health_self(c->health)->status.phase != PHASE_READY;
	uint8_t value[2 + 2 * sizeof(own->node_ip.b)];
	struct wr w = wr_init(value, sizeof(value));

	if (own->node_ip.family) {
		wr_u8(&w, (uint8_t)((c->seen[family] & (ENTRY_PASSED | POD_PASSED)) |
				    (is_passing(self) && !stopping ? SELF_PASSED : 0) |
				    (no_rules ? SELF_FAILED : 0) | clients_results(c, family)));
		wr_u8(&w, (uint8_t)(IP_BITS(own->node_ip.family) / 8));
		wire_put_ip(&w, &own->node_ip);
		if (own->pod_ip.family)
			wire_put_ip(&w, &own->pod_ip);
	}
	health_publish(c->health, RECORD_CANARY, family_keys[family], value, wr_len(&w));
}

/* Publishes the results for a target, or deletes them unless `present` is set. */
static void target_publish(struct checks *c, const struct target *t, bool present)
{
	uint8_t results[CHECKS_FAMILIES];

	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		const struct path *p = &t->paths[f];
		bool pod_failed = p->pod.worked && only_pod_fails(p, FAILURES_CONCLUSIVE) &&
				  reaches_any_pod(c, f);

		results[f] = (is_passing(&p->entry) ? ENTRY_PASSED : 0) |
			     (is_passing(&p->pod) ? POD_PASSED : 0) |
			     (pod_failed ? POD_FAILED : 0) | (t->admitted ? ADMITTED : 0) |
			     (p->armed && p->control.failures >= FAILURES_DOUBTFUL ? CONTROL_FAILED
										   : 0) |
			     (p->armed ? ARMED : 0);
		health_publish_key(c->health, report_types[f], t->name, present && p->reported);
	}
	health_publish(c->health, RECORD_CHECK, t->name, results, present ? sizeof(results) : 0);
}

/* ---- choosing the nodes to check ---- */

static struct target *target_find(struct checks *c, const char *name)
{
	for (size_t i = 0; i < c->n_targets; i++)
		if (c->targets[i].name && strcmp(c->targets[i].name, name) == 0)
			return &c->targets[i];
	return NULL;
}

/* Moves the state for `node` out of the list of targets, or creates the state. */
static struct target target_take(struct checks *c, const struct health_node *node)
{
	struct target *known = target_find(c, node->name), t = {0};

	if (known) {
		t = *known;
		known->name = NULL;
		return t;
	}
	t.name = xstrdup(node->name);
	/* If both speakers restart together, neither knows the node's history. Assume that it
	 * worked. */
	t.admitted = node->state == NODE_RESTARTING && !c->knows_history;
	return t;
}

static bool is_failing(const struct target *t)
{
	return t->paths[CHECKS_V4].entry.failures >= FAILURES_DOUBTFUL ||
	       t->paths[CHECKS_V6].entry.failures >= FAILURES_DOUBTFUL;
}

/*
 * Selects this node's successors in the ring, up to the second one that is active and passes its
 * checks. Every node thus has two active checkers, and a checker has a working node for comparison.
 */
static void targets_select(struct checks *c)
{
	struct target selected[TARGETS_MAX] = {0};
	const struct health_node *node;
	size_t n = 0, working = 0;

	for (size_t pos = 0; c->cfg.local_node_port && working < HEALTH_NEIGHBORS &&
			     n < TARGETS_MAX && (node = health_next_peer(c->health, &pos));) {
		bool active = node_is_active(node->state);

		if (!active && node->state != NODE_RESTARTING && node->state != NODE_STARTING)
			continue;
		selected[n] = target_take(c, node);
		working += active && !is_failing(&selected[n]);
		n++;
	}
	for (size_t i = 0; i < c->n_targets; i++) {
		if (c->targets[i].name)
			target_publish(c, &c->targets[i], false);
		free(c->targets[i].name);
	}
	memcpy(c->targets, selected, n * sizeof(*selected));
	c->n_targets = n;
}

/* Points the checks at the addresses that the node has published. */
static void path_aim(struct checks *c, struct target *t, const struct health_node *node,
		     size_t family)
{
	struct canary canary = canary_of(node, family);
	struct path *p = &t->paths[family];

	if (canary.node_ip.family || node_is_active(node->state)) {
		/* A slow proxy selects the old canaries long after they were replaced. */
		p->armed &= ip_eq(&p->pod.to.ip, &canary.pod_ip);
		check_aim(&p->entry, canary.node_ip, c->cfg.local_node_port);
		check_aim(&p->pod, canary.pod_ip, c->cfg.pod_port);
		p->armed &= p->entry.worked;
	} else if (!p->entry.to.ip.family && t->admitted &&
		   node->addr.family == c->cfg.families[family].node_ip.family) {
		/* The speaker stopped before this one started, so it has published nothing. */
		check_aim(&p->entry, node->addr, c->cfg.local_node_port);
		p->armed = true;
	}
	/* A crash leaves the last status in place until the next speaker replaces it. */
	bool crashed = node->state == NODE_RESTARTING && node->reason == NODE_EV_SPEAKER_TIMEOUT &&
		       (node->status.phase == PHASE_READY || !canary.node_ip.family);

	/* The control check has been suspended, so its first success refutes the report. */
	if (p->crashed && !crashed)
		p->recovery = 0;
	p->crashed = crashed;
	check_aim(&p->control, p->entry.to.ip, c->cfg.cluster_node_port);
	/* The node's own check stands in for the history that this speaker may have missed. */
	p->armed |= (canary.results & SELF_FAILED) != 0;
	p->reported &= p->entry.to.ip.family != IP_NONE;
}

/* ---- deciding whether to report a node ---- */

/*
 * Reports whether this node reaches a node other than `t`, or has no other node to try. Nodes that
 * are known to have failed are no test.
 */
static bool reaches_another(const struct checks *c, const struct target *t, size_t family)
{
	unsigned fault = family == CHECKS_V4 ? FAULT_DATA_PATH_V4 : FAULT_DATA_PATH_V6;
	bool tried = false;

	for (const struct target *other = c->targets; other < c->targets + c->n_targets; other++) {
		if (other == t)
			continue;
		if (is_passing(&other->paths[family].entry))
			return true;
		tried |= !(health_faults(c->health, health_find(c->health, other->name)) & fault);
	}
	return !tried;
}

/* Reports whether at least half of the active nodes other than `except` pass their checks. */
static bool most_nodes_pass(const struct checks *c, const struct health_node *except, size_t family)
{
	const struct health_node *node;
	size_t total = 1;
	/* Without a third node, only this node's own check remains if the peer has no speaker. */
	size_t passing = c->seen[family] & ENTRY_PASSED ||
			 (!node_is_active(except->state) && is_passing(&c->self[family]));

	for (size_t pos = 0; (node = health_next_peer(c->health, &pos));) {
		if (node == except || !node_is_active(node->state))
			continue;
		total++;
		passing += (canary_of(node, family).results & ENTRY_PASSED) != 0;
	}
	return 2 * passing >= total;
}

static bool should_report(const struct checks *c, const struct target *t,
			  const struct health_node *node, size_t family)
{
	const struct path *p = &t->paths[family];
	unsigned results = canary_of(node, family).results;
	bool has_speaker = node_is_active(node->state);
	bool is_current = has_speaker || node->status.phase == PHASE_NOT_READY;

	if (p->control.failures < FAILURES_CONCLUSIVE)
		return p->reported && p->control.successes < p->recovery;
	if (!most_nodes_pass(c, node, family) ||
	    (is_current && (results & (SELF_PASSED | UNANSWERED)) == SELF_PASSED &&
	     is_passing(&p->pod)))
		return false;
	/* Only the checks are filtered. A node that loses large packets would accept them too. */
	if (has_speaker && results & SERVING && !(results & SELF_FAILED) && !p->rounds_connected)
		return false;
	/* Confirm an existing report, which keeps it in place when a checker restarts. */
	if (health_count(c->health, report_types[family], t->name) > 0)
		return true;
	return p->armed && reaches_another(c, t, family) &&
	       (!has_speaker || results & (SELF_FAILED | UNANSWERED) ||
		has_failed(&p->pod, FAILURES_DOUBTFUL));
}

static void path_evaluate(struct path *p)
{
	p->armed |= p->entry.replied && p->pod.to.ip.family;
	p->rounds_connected -= p->rounds_connected > 0;
	check_evaluate(&p->entry);
	check_evaluate(&p->control);
	check_evaluate(&p->pod);
}

static void path_decide(struct checks *c, struct target *t, const struct health_node *node,
			size_t family)
{
	struct path *p = &t->paths[family];
	bool off_network = health_self(c->health)->status.faults & FAULTS_CLUSTER_NETWORK;

	/* These failures must not count after this node has recovered either. */
	if (off_network)
		p->control.failures = 0;
	bool report = !off_network && should_report(c, t, node, family);

	if (!report && p->control.failures >= FAILURES_EXPIRED)
		p->armed = false;
	if (p->control.successes >= RECOVERY_RESET)
		p->recovery = 0;
	if (report && !p->reported && p->recovery < RECOVERY_MAX)
		p->recovery = p->recovery ? 2 * p->recovery : RECOVERY_MIN;
	p->reported = report;
}

static void path_start(struct checks *c, struct target *t, size_t family)
{
	struct path *p = &t->paths[family];
	bool relevant = p->armed || health_count(c->health, report_types[family], t->name) > 0;

	p->entry.sent = p->control.sent = is_due(c, &p->control);
	p->pod.sent = is_due(c, &p->pod);
	request_add(c, p->entry.to, p->entry.sent);
	request_add(c, p->pod.to, p->pod.sent);
	if (p->control.sent && p->entry.failures > 0 && relevant && !p->crashed)
		request_add(c, p->control.to, CONTROL_CONNECTIONS);
}

static void target_round(struct checks *c, struct target *t)
{
	const struct health_node *node = health_find(c->health, t->name);

	t->admitted |= node_is_active(node->state) && !(node->status.faults & FAULT_NOT_VERIFIED);
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		path_aim(c, t, node, f);
		path_decide(c, t, node, f);
		path_start(c, t, f);
		t->admitted |= is_passing(&t->paths[f].entry);
	}
	target_publish(c, t, true);
}

/* ---- this node's own state ---- */

/* Reports whether this node reaches no other node's canary, although other nodes do. */
static bool reaches_no_pods(const struct checks *c, size_t family)
{
	for (const struct target *t = c->targets; t < c->targets + c->n_targets; t++)
		if (only_pod_fails(&t->paths[family], 1) &&
		    canary_of(health_find(c->health, t->name), family).results & POD_PASSED)
			return !reaches_any_pod(c, family);
	return false;
}

/*
 * Reports whether the pod network fails in both directions between this node and its peers. An
 * established fault does not lapse with the third node that has witnessed it.
 */
static bool is_cut_off(const struct checks *c, size_t family)
{
	unsigned fault = family == CHECKS_V4 ? FAULT_POD_NETWORK_V4 : FAULT_POD_NETWORK_V6;

	if (c->seen[family] & POD_PASSED || reaches_any_pod(c, family))
		return false;
	if (!(health_self(c->health)->status.faults & fault))
		return c->rounds_cut_off[family] >= CUT_OFF_ROUNDS && c->seen[family] & POD_FAILED;
	for (const struct target *t = c->targets; t < c->targets + c->n_targets; t++)
		if (only_pod_fails(&t->paths[family], 1))
			return true;
	return false;
}

/*
 * Adds this node's own report to those of its peers once they have established a fault, so that the
 * fault does not lapse while one of them restarts.
 */
static void fault_confirm(struct checks *c, size_t family)
{
	const struct health_node *self = health_self(c->health);
	struct rd own = health_record(self, report_types[family], self->name);
	size_t reports = health_count(c->health, report_types[family], self->name);
	unsigned fault = family == CHECKS_V4 ? FAULT_DATA_PATH_V4 : FAULT_DATA_PATH_V6;

	health_publish_key(c->health, report_types[family], self->name,
			   health_faults(c->health, self) & fault &&
				   reports > (rd_left(&own) > 0) &&
				   !(c->seen[family] & ENTRY_PASSED));
}

static void clients_round(struct clients *k)
{
	if (k->unanswered < UNANSWERED_ROUNDS)
		k->unanswered = k->attempted && !k->serving ? k->unanswered + 1 : 0;
	k->serving -= k->serving > 0;
	k->attempted = false;
}

/* Checks this node's proxy rules through the cluster IP, which selects a canary at random. */
static void self_round(struct checks *c, size_t family)
{
	struct check *self = &c->self[family];

	if (c->unconfirmed[family] > 1 || (c->unconfirmed[family] && c->seen[family] & ARMED))
		c->unconfirmed[family]--;
	self->sent = is_due(c, self);
	if (self->sent)
		request_add(c, self->to,
			    self->failures > 0 && self->failures < FAILURES_EXPIRED
				    ? CONTROL_CONNECTIONS
				    : 1);
	c->rounds_cut_off[family] = reaches_no_pods(c, family) ? c->rounds_cut_off[family] + 1 : 0;
	canary_publish(c, family);
}

void checks_round(struct checks *c)
{
	if (!health_sends_heartbeats(c->health))
		return;
	c->round++;
	c->n_requests = 0;
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		check_evaluate(&c->self[f]);
		clients_round(&c->clients[f]);
		for (size_t i = 0; i < c->n_targets; i++)
			path_evaluate(&c->targets[i].paths[f]);
	}
	targets_select(c);
	c->knows_history |= health_self(c->health)->status.phase == PHASE_READY;
	for (size_t i = 0; i < c->n_targets; i++)
		target_round(c, &c->targets[i]);
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		self_round(c, f);
}

void checks_collect(struct checks *c)
{
	const char *self = health_self(c->health)->name;
	const struct health_node *node;

	memset(c->seen, 0, sizeof(c->seen));
	for (size_t pos = 0; (node = health_next_peer(c->health, &pos));) {
		struct rd record = health_record(node, RECORD_CHECK, self);

		for (size_t f = 0; node_is_active(node->state) && f < CHECKS_FAMILIES; f++)
			c->seen[f] |= rd_u8(&record);
	}
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		if (!(c->seen[f] & CONTROL_FAILED))
			c->clients[f] = (struct clients){0};
		fault_confirm(c, f);
	}
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		canary_publish(c, f);
}

/* Reports whether a node that has just started may attract traffic. */
static bool may_attract_traffic(const struct checks *c, usec_t waited)
{
	bool self_passes = is_passing(&c->self[CHECKS_V4]) || is_passing(&c->self[CHECKS_V6]);
	bool alternative = false, checks_work = false;
	const struct health_node *node;

	if (!c->cfg.has_pods || c->seen[CHECKS_V4] & ADMITTED)
		return true;
	for (size_t pos = 0; (node = health_next_peer(c->health, &pos));) {
		if (!node_is_active(node->state) || node->status.faults & FAULT_NOT_VERIFIED)
			continue;
		alternative = true;
		for (size_t f = 0; f < CHECKS_FAMILIES; f++)
			checks_work |= (canary_of(node, f).results & ENTRY_PASSED) != 0;
	}
	if (!alternative)
		return true;
	/*
	 * A node that fails even its own check while other nodes pass theirs has no proxy rules, so
	 * it keeps waiting.
	 */
	return checks_work ? self_passes && waited >= VERIFY_WAIT
			   : self_passes || waited >= VERIFY_WAIT;
}

unsigned checks_faults(struct checks *c, usec_t started, usec_t now)
{
	if (started && !c->admitted)
		c->admitted = may_attract_traffic(c, now - started);
	return (started && !c->admitted ? FAULT_NOT_VERIFIED : 0) |
	       (is_cut_off(c, CHECKS_V4) ? FAULT_POD_NETWORK_V4 : 0) |
	       (is_cut_off(c, CHECKS_V6) ? FAULT_POD_NETWORK_V6 : 0);
}

const char *checks_summary(const struct checks *c)
{
	if (!c->cfg.local_node_port || !health_sends_heartbeats(c->health))
		return "off";
	if (health_faults(c->health, health_self(c->health)) &
	    (FAULTS_DATA_PATH | FAULTS_POD_NETWORK))
		return "failing";
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		if (c->cfg.families[f].node_ip.family && !(c->seen[f] & ENTRY_PASSED))
			return "unavailable";
	return (c->seen[CHECKS_V4] | c->seen[CHECKS_V6]) & ENTRY_PASSED ? "passing" : "unavailable";
}

bool checks_pods_unreachable(const struct health *h, const struct health_node *node)
{
	unsigned faults = health_faults(h, node);

	return faults & FAULTS_POD_NETWORK ||
	       (faults & FAULT_DATA_PATH_V4 &&
		!(canary_of(node, CHECKS_V4).results & POD_PASSED)) ||
	       (faults & FAULT_DATA_PATH_V6 && !(canary_of(node, CHECKS_V6).results & POD_PASSED));
}

/* ---- requests and lifecycle ---- */

bool checks_next_request(struct checks *c, struct check_request *out)
{
	if (c->n_requests == 0)
		return false;
	*out = c->requests[--c->n_requests];
	return true;
}

static size_t family_of(const struct ip *ip)
{
	return ip->family == IP_V4 ? CHECKS_V4 : CHECKS_V6;
}

void checks_connected(struct checks *c, const struct check_request *request)
{
	for (size_t i = 0; i < c->n_targets; i++) {
		struct path *p = &c->targets[i].paths[family_of(&request->ip)];

		if (same_destination(request, &p->entry.to) ||
		    same_destination(request, &p->control.to))
			p->rounds_connected = CONNECTED_ROUNDS;
	}
}

bool checks_awaits_client(const struct checks *c, size_t family)
{
	return c->seen[family] & CONTROL_FAILED &&
	       c->clients[family].serving <= REPLY_ROUNDS - CONFIRM_AFTER;
}

void checks_client_seen(struct checks *c, const struct ip *vip, bool is_reply)
{
	size_t family = family_of(vip);
	struct clients *k = &c->clients[family];

	if (!checks_awaits_client(c, family))
		return;
	k->attempted = true;
	if (!is_reply)
		return;
	*k = (struct clients){.serving = k->serving ? CONFIRMED_ROUNDS : REPLY_ROUNDS};
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		canary_publish(c, f);
}

void checks_passed(struct checks *c, const struct check_request *request)
{
	size_t family = family_of(&request->ip);

	c->self[family].replied |= same_destination(request, &c->self[family].to);
	for (size_t i = 0; i < c->n_targets; i++) {
		struct path *p = &c->targets[i].paths[family];

		p->entry.replied |= same_destination(request, &p->entry.to);
		p->pod.replied |= same_destination(request, &p->pod.to);
		p->control.replied |= p->entry.replied || same_destination(request, &p->control.to);
	}
}

void checks_configure(struct checks *c, const struct canary_config *cfg)
{
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		if (!ip_eq(&c->cfg.families[f].pod_ip, &cfg->families[f].pod_ip))
			c->unconfirmed[f] = c->cfg.local_node_port ? PROPAGATION_ROUNDS : 1;
	c->cfg = *cfg;
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		check_aim(&c->self[f], cfg->families[f].cluster_ip, cfg->service_port);
		canary_publish(c, f);
	}
}

struct checks *checks_new(struct health *health)
{
	struct checks *c = xcalloc(1, sizeof(*c));

	c->health = health;
	return c;
}

struct checks *checks_free(struct checks *c)
{
	if (!c)
		return NULL;
	for (size_t i = 0; i < c->n_targets; i++)
		free(c->targets[i].name);
	free(c->requests);
	free(c);
	return NULL;
}
