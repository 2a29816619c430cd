/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/checks.h"

#include "metallb/xalloc.h"
#include "speaker/canary/protocol.h"
#include "speaker/net/timers.h"

#define TARGETS_MAX (2 * HEALTH_NEIGHBORS)

enum check_kind { KIND_PROXY, KIND_POD, KINDS };

/* A peer's result for one check, in a RECORD_CHECK. */
enum check_result {
	RESULT_NONE = 0,
	RESULT_PASSED = 1,
	RESULT_MISSED = 2,
	RESULT_SKIPPED = 3,
	RESULT_TRANSLATED = 4,
	RESULT_COUNT
};

/* The first byte of a RECORD_CHECK. */
enum target_flag {
	/*
	 * The checked node's speaker is restarting, and the node had no check fault before. The
	 * next speaker learns from this flag that its node may still have connections, and so does
	 * not treat the node as new (CHECK_NEW).
	 */
	TARGET_ADMITTED = 1,
};

const struct check_row check_rows[] = {
	{CHECK_TRANSLATED, 0, "the peers' service proxy translates NodePorts before sending",
	 .inapplicable = true},
	{CHECK_SKIPPED, 0, "the peers lack this IP family", .inapplicable = true},
	{CHECK_FEW_PASS, 0, "fewer than half of the other nodes pass"},
	{CHECK_NEW | CHECK_UNRECOVERED, FAULT_NOT_VERIFIED, "no peer has had a reply yet"},
	{CHECK_NEW | CHECK_OWN_FAILED, FAULT_NOT_VERIFIED, "the canary has not started to reply"},
	{CHECK_NEW, FAULT_NOT_VERIFIED, "no peer has had a reply yet"},
	{CHECK_PROXY | CHECK_UNRECOVERED, FAULTS_DATA_PATH, "the peers get no reply"},
	{CHECK_POD | CHECK_UNRECOVERED, FAULTS_POD_NETWORK, "the peers get no reply"},
	{CHECK_OWN_FAILED, 0, "the canary is starting, missing or overloaded"},
	{CHECK_PROXY | CHECK_PROVEN | CHECK_FAILED, FAULTS_DATA_PATH, "the peers get no reply"},
	{CHECK_POD | CHECK_FAILED, FAULTS_POD_NETWORK, "the peers get no reply"},
	{CHECK_PROVEN | CHECK_REPLYING, 0, NULL},
	{0, 0, "no peer has had steady replies from this canary"},
};

/* A series of connections to one destination. */
struct running_check {
	struct check_request to; /* IP_NONE if the canary has no such address */
	unsigned sent, replies;  /* in the current round */
	unsigned passed, failed; /* consecutive rounds; both are 0 before the first one */
};

/* A peer that this node checks. */
struct target {
	char *name;
	struct running_check checks[CHECKS_FAMILIES][KINDS];
};

/* One check of this node, as its peers see it. */
struct evaluation {
	unsigned results[RESULT_COUNT]; /* the number of peers that report each result */
	unsigned passed, failed;        /* consecutive rounds */
	unsigned observations;          /* enum check_observation bits */
	bool has_passed, proven;
};

/* The content of a RECORD_CANARY. */
struct canary {
	struct canary_address address;
	unsigned observations[KINDS];
};

struct checks {
	struct health *health;
	unsigned timeout_rounds;
	struct canary_config cfg;

	struct target targets[TARGETS_MAX];
	size_t n_targets;
	bool translates; /* This node's connections to a peer's NodePort do not reach that peer. */

	struct running_check own[CHECKS_FAMILIES];
	struct evaluation evaluations[CHECKS_FAMILIES][KINDS];
	/* This node has attracted traffic and may have connections, so CHECK_NEW does not apply. */
	bool admitted;
	unsigned faults;

	struct check_request *requests;
	size_t n_requests, cap_requests;
};

static const char *const family_keys[CHECKS_FAMILIES] = {"4", "6"};

/* ---- the decision table ---- */

static bool row_matches(const struct check_row *row, unsigned observations)
{
	return (observations & row->guard) == row->guard;
}

/* Returns the first row that matches. */
static const struct check_row *row_find(unsigned observations)
{
	const struct check_row *row = check_rows;

	while (!row_matches(row, observations))
		row++;
	return row;
}

/*
 * Returns the row that decides whether the check has failed: the first matching row whose fault is
 * not FAULT_NOT_VERIFIED.
 */
static const struct check_row *failure_row_find(unsigned observations)
{
	const struct check_row *row = check_rows;

	while (!row_matches(row, observations) || row->fault == FAULT_NOT_VERIFIED)
		row++;
	return row;
}

/*
 * Returns the faults that a check gives a node. One check can cause both FAULT_NOT_VERIFIED and a
 * data path or pod network fault.
 */
static unsigned faults_of(unsigned observations, size_t family)
{
	static const unsigned family_faults[CHECKS_FAMILIES] = {
		[CHECKS_V4] = FAULT_NOT_VERIFIED | FAULT_DATA_PATH_V4 | FAULT_POD_NETWORK_V4,
		[CHECKS_V6] = FAULT_NOT_VERIFIED | FAULT_DATA_PATH_V6 | FAULT_POD_NETWORK_V6,
	};

	return (row_find(observations)->fault | failure_row_find(observations)->fault) &
	       family_faults[family];
}

static bool is_enabled(const struct checks *c)
{
	return c->cfg.families[CHECKS_V4].node_port || c->cfg.families[CHECKS_V6].node_port;
}

/* ---- records ---- */

/* Returns what a node has published about its canary, or all zeros. */
static struct canary canary_of(const struct health_node *node, size_t family)
{
	struct rd r = health_record(node, RECORD_CANARY, family_keys[family]);
	enum ip_family ip_family = family == CHECKS_V4 ? IP_V4 : IP_V6;
	struct canary canary;

	for (size_t k = 0; k < KINDS; k++)
		canary.observations[k] = rd_u16(&r) & CHECK_OBSERVATIONS_KNOWN;
	canary.address.node_port = rd_u16(&r);
	canary.address.node_ip = wire_read_ip(&r, ip_family);
	canary.address.pod_ip = wire_read_ip(&r, ip_family);
	return canary.address.node_ip.family ? canary : (struct canary){0};
}

static void canary_publish(struct checks *c, size_t family)
{
	const struct canary_address *own = &c->cfg.families[family];
	uint8_t value[2 * KINDS + 2 + 2 * sizeof(own->node_ip.b)];
	struct wr w = wr_init(value, sizeof(value));

	if (own->node_port) {
		for (size_t k = 0; k < KINDS; k++)
			wr_u16(&w, (uint16_t)c->evaluations[family][k].observations);
		wr_u16(&w, own->node_port);
		wire_put_ip(&w, &own->node_ip);
		if (own->pod_ip.family)
			wire_put_ip(&w, &own->pod_ip);
	}
	health_publish(c->health, RECORD_CANARY, family_keys[family], value, wr_len(&w));
}

/* ---- connections ---- */

static bool same_destination(const struct check_request *a, const struct check_request *b)
{
	return a->port == b->port && ip_eq(&a->ip, &b->ip);
}

/* Ends a round, which has passed if every connection got a reply. */
static void check_finish(struct running_check *rc)
{
	bool passed = rc->replies >= rc->sent;

	if (rc->sent == 0)
		return;
	rc->passed = passed ? rc->passed + 1 : 0;
	rc->failed = passed ? 0 : rc->failed + 1;
	rc->sent = rc->replies = 0;
}

/* Starts a round of `count` connections. Discards the results for a previous destination. */
static void check_start(struct checks *c, struct running_check *rc, struct check_request to,
			unsigned count)
{
	if (!same_destination(&rc->to, &to))
		*rc = (struct running_check){.to = to};
	rc->sent = count;
	for (unsigned i = 0; to.ip.family && i < count; i++) {
		ARRAY_GROW(c->requests, c->n_requests, c->cap_requests);
		c->requests[c->n_requests++] = to;
	}
}

bool checks_next_request(struct checks *c, struct check_request *out)
{
	if (c->n_requests == 0)
		return false;
	*out = c->requests[--c->n_requests];
	return true;
}

void checks_replied(struct checks *c, const struct check_request *request, const char *node)
{
	size_t family = request->ip.family == IP_V4 ? CHECKS_V4 : CHECKS_V6;

	if (same_destination(request, &c->own[family].to)) {
		if (strcmp(node, health_self(c->health)->name) == 0)
			c->own[family].replies++;
	}
	for (struct target *t = c->targets; t < c->targets + c->n_targets; t++)
		for (size_t k = 0; k < KINDS; k++) {
			if (!same_destination(request, &t->checks[family][k].to))
				continue;
			if (strcmp(node, t->name) == 0)
				t->checks[family][k].replies++;
			else if (k == KIND_PROXY && health_find(c->health, node))
				c->translates = true;
		}
}

/* ---- checking the peers ---- */

/* Moves the state for a node out of the list of targets, or creates the state. */
static struct target target_take(struct checks *c, const char *name)
{
	for (struct target *t = c->targets; t < c->targets + c->n_targets; t++) {
		struct target taken = *t;

		if (!t->name || strcmp(t->name, name) != 0)
			continue;
		t->name = NULL;
		return taken;
	}
	return (struct target){.name = xstrdup(name)};
}

/* Starts the next round of one check of a peer, and returns the result so far. */
static enum check_result peer_check(struct checks *c, struct running_check *rc,
				    const struct health_node *node, size_t family,
				    enum check_kind kind)
{
	struct canary_address to = canary_of(node, family).address;

	if (!c->cfg.families[family].node_port)
		return RESULT_SKIPPED;
	if (kind == KIND_PROXY && c->translates)
		return RESULT_TRANSLATED;
	check_finish(rc);
	check_start(c, rc,
		    kind == KIND_PROXY ? (struct check_request){to.node_ip, to.node_port}
				       : (struct check_request){to.pod_ip, CANARY_PORT},
		    to.node_port != 0);
	if (rc->failed >= CHECK_MISSES)
		return RESULT_MISSED;
	return rc->passed > 0 ? RESULT_PASSED : RESULT_NONE;
}

/* Checks a peer and publishes the results. Returns false if the peer misses a check. */
static bool target_round(struct checks *c, struct target *t, const struct health_node *node)
{
	uint8_t value[1 + CHECKS_FAMILIES * KINDS], *result = value + 1;

	value[0] = node->state == NODE_RESTARTING && node->verified ? TARGET_ADMITTED : 0;
	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		for (enum check_kind k = 0; k < KINDS; k++)
			*result++ = (uint8_t)peer_check(c, &t->checks[f][k], node, f, k);
	health_publish(c->health, RECORD_CHECK, t->name, value, sizeof(value));
	return !memchr(value + 1, RESULT_MISSED, sizeof(value) - 1);
}

/*
 * Checks this node's successors in the ring, up to the second successor that is active and passes
 * its checks. Failing successors do not count toward the two, so a node whose direct predecessors
 * are broken is still checked by working nodes.
 */
static void targets_round(struct checks *c)
{
	struct target selected[TARGETS_MAX] = {0};
	const struct health_node *node;
	size_t n = 0, working = 0;

	for (size_t pos = 0; is_enabled(c) && working < HEALTH_NEIGHBORS && n < TARGETS_MAX &&
			     (node = health_next_peer(c->health, &pos));) {
		bool active = node_is_active(node->state);

		if (!active && node->state != NODE_RESTARTING && node->state != NODE_STARTING)
			continue;
		selected[n] = target_take(c, node->name);
		if (target_round(c, &selected[n++], node) && active)
			working++;
	}
	for (struct target *t = c->targets; t < c->targets + c->n_targets; t++) {
		if (t->name)
			health_publish_key(c->health, RECORD_CHECK, t->name, false);
		free(t->name);
	}
	memcpy(c->targets, selected, n * sizeof(*selected));
	c->n_targets = n;
}

/* ---- evaluating this node ---- */

/* Reads a check result. An unknown value, from a later version, becomes RESULT_NONE. */
static enum check_result result_read(struct rd *r)
{
	unsigned result = rd_u8(r);

	return result < RESULT_COUNT ? result : RESULT_NONE;
}

/* Counts the active peers' results for this node. */
static void results_collect(struct checks *c)
{
	const struct health_node *peer;

	for (size_t f = 0; f < CHECKS_FAMILIES; f++)
		for (size_t k = 0; k < KINDS; k++)
			memset(c->evaluations[f][k].results, 0, RESULT_COUNT * sizeof(unsigned));
	for (size_t pos = 0; is_enabled(c) && (peer = health_next_peer(c->health, &pos));) {
		struct rd r = health_record(peer, RECORD_CHECK, health_self(c->health)->name);

		if (!node_is_active(peer->state))
			continue;
		c->admitted |= (rd_u8(&r) & TARGET_ADMITTED) != 0;
		for (size_t f = 0; f < CHECKS_FAMILIES; f++)
			for (size_t k = 0; k < KINDS; k++)
				c->evaluations[f][k].results[result_read(&r)]++;
	}
}

/* Reports whether fewer than half of the other nodes pass a check. New nodes do not count. */
static bool few_pass(const struct health *h, size_t family, enum check_kind kind)
{
	const struct health_node *peer;
	size_t total = 0, passing = 0;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));) {
		unsigned observations = canary_of(peer, family).observations[kind];

		if (!node_is_active(peer->state) || !observations || observations & CHECK_NEW)
			continue;
		total++;
		if ((observations & CHECK_PASSES) != 0)
			passing++;
	}
	return passing == 0 || 2 * passing < total;
}

/* Returns how many peers must miss a check: two, or one if only one peer is alive. */
static unsigned witnesses_needed(const struct health *h)
{
	size_t live = health_state_count(h, NODE_UP) + health_state_count(h, NODE_DEGRADED) +
		      health_state_count(h, NODE_SUSPECT) + health_state_count(h, NODE_RESTARTING);

	return live > 1 ? 2 : 1;
}

/* What the peers have reported about one check of this node in the current round. */
struct observation {
	bool passed;              /* A peer gets replies. */
	bool missed;              /* Enough peers get no reply, and no peer gets one. */
	bool translated, skipped; /* No peer makes the check, for this reason. */
	bool few_pass;
};

static struct observation observe(const struct checks *c, size_t family, enum check_kind kind)
{
	const unsigned *results = c->evaluations[family][kind].results;
	bool passed = results[RESULT_PASSED] > 0;
	bool tried = passed || results[RESULT_MISSED] > 0;

	return (struct observation){
		.passed = passed,
		.missed = !passed && results[RESULT_MISSED] >= witnesses_needed(c->health),
		.translated = !tried && results[RESULT_TRANSLATED] > 0,
		.skipped = !tried && results[RESULT_SKIPPED] > 0,
		.few_pass = few_pass(c->health, family, kind),
	};
}

/* Returns the rounds for which the peers must report the same result to change a fault. */
static unsigned steady_rounds(const struct checks *c)
{
	/* A peer reports a miss only after CHECK_MISSES rounds, which count toward the timeout. */
	return c->timeout_rounds - (CHECK_MISSES - 1);
}

static void history_add(struct evaluation *e, const struct observation *o, unsigned steady)
{
	e->passed = o->passed ? e->passed + 1 : 0;
	e->failed = o->missed && !o->few_pass ? e->failed + 1 : 0;
	/*
	 * A peer reports a miss only after CHECK_MISSES rounds. Until then, the peer may still
	 * report a pass from before this node rebooted. So a pass counts only after more than
	 * CHECK_MISSES consecutive rounds.
	 */
	e->has_passed |= e->passed > CHECK_MISSES;
	e->proven |= e->passed >= steady;
}

static unsigned observation_if(bool holds, enum check_observation observation)
{
	return holds ? observation : 0;
}

/*
 * Returns the observations of this round. Reads the previous round's observations from the
 * evaluation, so call it before storing the result there.
 */
static unsigned observations_of(const struct checks *c, size_t family, enum check_kind kind,
				const struct observation *o)
{
	const struct evaluation *e = &c->evaluations[family][kind];
	bool had_failed = failure_row_find(e->observations)->fault != 0;
	bool still_passes = e->observations & CHECK_PASSES && !o->missed && !o->translated;
	unsigned observations = kind == KIND_PROXY ? CHECK_PROXY : CHECK_POD;

	observations |= observation_if(o->translated, CHECK_TRANSLATED);
	observations |= observation_if(o->skipped, CHECK_SKIPPED);
	observations |= observation_if(o->few_pass, CHECK_FEW_PASS);
	observations |= observation_if(!c->admitted && !e->has_passed, CHECK_NEW);
	observations |= observation_if(c->own[family].passed < c->timeout_rounds, CHECK_OWN_FAILED);
	observations |= observation_if(e->proven, CHECK_PROVEN);
	observations |= observation_if(e->failed >= steady_rounds(c), CHECK_FAILED);
	observations |= observation_if(o->passed, CHECK_REPLYING);
	observations |= observation_if(o->passed || still_passes, CHECK_PASSES);
	observations |=
		observation_if(had_failed && e->passed < steady_rounds(c), CHECK_UNRECOVERED);
	return observations;
}

/* Updates the observations about one check of this node. */
static void evaluate(struct checks *c, size_t family, enum check_kind kind)
{
	struct evaluation *e = &c->evaluations[family][kind];
	struct observation o = observe(c, family, kind);

	history_add(e, &o, steady_rounds(c));
	e->observations = observations_of(c, family, kind, &o);
}

static void family_round(struct checks *c, size_t family)
{
	struct check_request own = {c->cfg.families[family].pod_ip, CANARY_PORT};
	bool suspected = false;

	check_finish(&c->own[family]);
	for (enum check_kind k = 0; k < KINDS; k++) {
		evaluate(c, family, k);
		c->faults |= faults_of(c->evaluations[family][k].observations, family);
		suspected |= c->evaluations[family][k].failed > 0;
	}
	/*
	 * The peers' misses count against this node only while its own check of the canary passes;
	 * otherwise the canary itself may be at fault. An overloaded canary drops some connections,
	 * but could reply to a single connection by chance. So while the peers report misses, open
	 * several connections, all of which must succeed.
	 */
	check_start(c, &c->own[family], own, suspected ? CHECK_OWN_CONNECTIONS : 1);
}

/* Reports whether this node has been attracting traffic since the previous round. */
static bool is_in_service(const struct checks *c)
{
	if (health_self(c->health)->status.phase != PHASE_READY || c->faults & FAULT_NOT_VERIFIED)
		return false;
	/*
	 * A new node gets no fault while too few other nodes pass (CHECK_FEW_PASS). If this node
	 * reaches only a minority, the other nodes may well pass, and their results may just not
	 * have arrived. The absence of a fault then proves nothing, so the node stays new.
	 */
	return !is_enabled(c) || health_quorum(c->health) != QUORUM_MINORITY;
}

void checks_round(struct checks *c)
{
	c->admitted |= is_in_service(c);
	c->n_requests = c->faults = 0;
	if (!health_sends_heartbeats(c->health))
		return;
	targets_round(c);
	results_collect(c);
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		if (c->cfg.families[f].node_port)
			family_round(c, f);
		canary_publish(c, f);
	}
}

void checks_configure(struct checks *c, const struct canary_config *cfg)
{
	for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
		const struct canary_address *old = &c->cfg.families[f], *new = &cfg->families[f];

		if (old->node_port == new->node_port && ip_eq(&old->pod_ip, &new->pod_ip))
			continue;
		/*
		 * The canary's address has changed. A slow or stopped service proxy has no rules
		 * for the new address, although it still forwards other traffic. Clear the history,
		 * so that the proxy check must pass again (CHECK_PROVEN) before its failure gives
		 * the node a fault.
		 */
		for (struct evaluation *e = c->evaluations[f]; e < c->evaluations[f] + KINDS; e++)
			*e = (struct evaluation){.observations =
							 new->node_port ? e->observations : 0};
	}
	c->cfg = *cfg;
	c->translates &= is_enabled(c);
}

/* ---- queries and lifecycle ---- */

bool checks_translates(const struct checks *c)
{
	return c->translates;
}

unsigned checks_faults(const struct checks *c)
{
	return c->faults;
}

/* Appends one check of a node: its name, its port and the reason in `row`. */
static void check_describe(const struct canary *canary, size_t family, enum check_kind kind,
			   const struct check_row *row, struct buf *out)
{
	buf_printf(out, "%sIPv%s %s check, port %d: %s", out->len > 0 ? "; " : "",
		   family_keys[family], kind == KIND_PROXY ? "proxy" : "pod",
		   kind == KIND_PROXY ? canary->address.node_port : CANARY_PORT, row->reason);
}

void checks_explain(const struct health_node *node, unsigned faults, struct buf *out)
{
	_cleanup_(buf_fini) struct buf text = {0};

	for (enum check_kind k = 0; k < KINDS; k++)
		for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
			struct canary canary = canary_of(node, f);
			const struct check_row *row =
				faults == FAULT_NOT_VERIFIED
					? row_find(canary.observations[k])
					: failure_row_find(canary.observations[k]);

			if (row->fault & faults) {
				check_describe(&canary, f, k, row, &text);
				break; /* The other IP family usually has the same cause. */
			}
		}
	buf_add_str(out, buf_str(&text));
}

/*
 * Describes this node's checks that are not passing, in `problems` or, if they do not apply to the
 * cluster, in `inapplicable`. Returns whether any check passes.
 */
static bool own_checks_describe(const struct checks *c, struct buf *problems,
				struct buf *inapplicable)
{
	bool any_passes = false;

	for (enum check_kind k = 0; k < KINDS; k++) {
		size_t problems_len = problems->len, inapplicable_len = inapplicable->len;

		for (size_t f = 0; f < CHECKS_FAMILIES; f++) {
			struct canary canary = canary_of(health_self(c->health), f);
			const struct check_row *row = row_find(canary.observations[k]);

			/*
			 * Each list names a kind of check only once, for the first IP family that
			 * belongs in that list.
			 */
			if (!canary.observations[k])
				continue;
			if (!row->reason)
				any_passes = true;
			else if (!row->inapplicable && problems->len == problems_len)
				check_describe(&canary, f, k, row, problems);
			else if (row->inapplicable && inapplicable->len == inapplicable_len)
				check_describe(&canary, f, k, row, inapplicable);
		}
	}
	return any_passes;
}

const char *checks_summary(const struct checks *c, struct buf *message)
{
	_cleanup_(buf_fini) struct buf problems = {0}, inapplicable = {0};

	if (!is_enabled(c))
		return "Disabled";
	if (!health_sends_heartbeats(c->health)) {
		buf_add_str(message, "the checks need heartbeats, which are turned off");
		return "Unknown";
	}
	bool any_passes = own_checks_describe(c, &problems, &inapplicable);

	if (problems.len > 0) {
		buf_add_str(message, buf_str(&problems));
		return c->faults & ~(unsigned)FAULT_NOT_VERIFIED ? "Failing" : "Unknown";
	}
	if (!any_passes && inapplicable.len == 0)
		buf_add_str(message, "the checks are starting");
	buf_add_str(message, buf_str(&inapplicable));
	return any_passes ? "Passing" : "Unknown";
}

struct checks *checks_new(struct health *health, usec_t timeout)
{
	struct checks *c = xcalloc(1, sizeof(*c));

	c->health = health;
	c->timeout_rounds = (unsigned)((timeout + CHECK_ROUND - 1) / CHECK_ROUND);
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
