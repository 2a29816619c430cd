/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The messages, timers and callbacks of one health engine, whose peers are scripted.
 */
#include "metallb/xalloc.h"
#include "speaker/health/health.h"
#include "speaker/health/link_state.h"
#include "speaker/health/private.h"
#include "speaker/layer2/responder.h"
#include "speaker/net/timers.h"
#include "tests/unit/support/helpers.h"

#define MS          USEC_PER_MSEC
#define SEC         USEC_PER_SEC
#define TIMEOUT     (600 * MS)
#define GRACE       (2020 * MS)
#define CRASH_GRACE (1010 * MS)
#define PEERS_MAX   80

enum path { DIRECT, ETHERNET, RELAYED };

/* What the engine has sent to one peer. */
struct tally {
	unsigned direct, relayed, frames, broadcasts, echoes, pings, indirect_pings;
};

struct fake {
	char name[8];
	struct ip addr;
	bool replies, echoes, acks; /* to heartbeats, ICMP echo requests and gossip pings */
	enum path path;
	unsigned flags;
	uint64_t association, counter, head;
	struct heartbeat last;      /* the last message to this peer, without its records */
	size_t last_records;        /* their size in bytes */
	struct link_peer last_link; /* the destination of the last frame */
	struct tally sent;
	bool heartbeat_due, echo_due, ack_due;
};

static struct rig {
	struct health *h;
	struct fake peers[PEERS_MAX]; /* in ring order */
	struct health_member members[PEERS_MAX];
	size_t n;
	usec_t now;
	uint32_t seed, next_seed; /* of this engine and of the next one */
	unsigned drops, connectivity, added, removed;
	const char *dropped;
	char last_key[RECORD_MAX + 1]; /* of the last record that the observer got */
} rig;

static const struct gsp_keyring keys = {{{"0123456789abcdef", 16}}, 1};
static const struct random_source rng = {random_fill, &rig.seed};
static const struct ip own = {IP_V4, {10, 0, 1, 0}};
static struct fake *const A = &rig.peers[0], *const B = &rig.peers[1], *const C = &rig.peers[2];

static const struct health_node *node(const struct fake *f)
{
	return health_find(rig.h, f->name);
}

static void message_note(const struct health_output *o)
{
	_cleanup_(buf_fini) struct buf plain = {0};
	struct wire_record r;
	struct heartbeat m;
	struct fake *f = rig.peers;

	assert_null(heartbeat_decrypt(o->data.data, o->data.len, &keys, &plain, &(size_t){0}));
	assert_true(heartbeat_decode(plain.data, plain.len, &m));
	while (strcmp(f->name, m.to) != 0)
		f++;
	for (f->last_records = 0; heartbeat_next_record(&m.records, &r);)
		f->last_records += rd_left(&r.value);
	f->last = m;
	f->last_link = o->type == HEALTH_OUT_FRAME ? o->link : f->last_link;
	f->heartbeat_due |= f->replies;
	if (o->type == HEALTH_OUT_FRAME)
		++*(o->link.ifindex ? &f->sent.frames : &f->sent.broadcasts);
	else
		++*(o->indirect ? &f->sent.relayed : &f->sent.direct);
}

static void drain(void)
{
	for (struct health_output o; health_next_output(rig.h, &o); buf_fini(&o.data)) {
		struct fake *f = &rig.peers[o.addr.b[3]];

		if (o.type == HEALTH_OUT_DROP) {
			rig.drops++;
			rig.dropped = o.reason;
		} else if (o.type == HEALTH_OUT_ECHO) {
			f->sent.echoes++;
			f->echo_due = f->echoes;
		} else if (o.type == HEALTH_OUT_PING) {
			++*(o.indirect ? &f->sent.indirect_pings : &f->sent.pings);
			f->ack_due = f->acks;
		} else {
			message_note(&o);
		}
	}
}

/* Returns the peer's next message, which acknowledges what it has received. */
static struct heartbeat message_of(struct fake *f)
{
	struct heartbeat m = {
		.flags = (uint8_t)f->flags,
		.association = f->association,
		.counter = ++f->counter,
		.challenge = 77,
		.response = f->last.challenge,
		.ack_association = f->last.association,
		.ack = f->last.last,
		.base = f->head,
		.last = f->head,
		.head = f->head,
		.to = "self",
		.from_ip = f->addr,
		.to_ip = own,
	};

	memcpy(m.from, f->name, sizeof(f->name));
	return m;
}

static void deliver(const struct fake *f, const struct heartbeat *m)
{
	struct health_source from = {f->path == RELAYED ? rig.peers[f == A].addr : f->addr};
	_cleanup_(buf_fini) struct buf data = {0};

	if (f->path == ETHERNET)
		from = (struct health_source){.link = {1, {{2, 0, 0, 0, 0, f->addr.b[3]}}}};
	assert_true(heartbeat_encode(m, keys.keys, &rng, &data));
	assert_true(health_recv(rig.h, data.data, data.len, &from, rig.now));
	drain();
}

static void speak(struct fake *f)
{
	struct heartbeat m = message_of(f);

	deliver(f, &m);
}

static void publish(struct fake *f, uint8_t type, const char *key, const void *value, size_t len)
{
	struct heartbeat m = message_of(f);
	uint8_t records[RECORD_MAX + 6];
	struct wr w = wr_init(records, sizeof(records));

	assert_true(heartbeat_put_record(&w, type, key, rd_init(value, len)));
	m.records = rd_init(records, wr_len(&w));
	m.last = m.head = ++f->head;
	deliver(f, &m);
}

static void status_publish(struct fake *f, enum node_phase phase, uint8_t faults, uint8_t flags)
{
	publish(f, RECORD_STATUS, "", (uint8_t[]){(uint8_t)phase, 0, faults, 0, flags}, 5);
}

static void replies_deliver(struct fake *f)
{
	bool heartbeat = f->heartbeat_due, echo = f->echo_due, ack = f->ack_due;

	f->heartbeat_due = f->echo_due = f->ack_due = false;
	if (heartbeat && f->replies)
		speak(f);
	if (echo)
		health_echo_reply(rig.h, &f->addr, rig.now);
	if (ack)
		health_gossip_ack(rig.h, f->name, rig.now);
}

/* Advances the clock. The last step runs at the final time, and replies take no time. */
static void run(usec_t duration)
{
	for (usec_t end = rig.now + duration; rig.now < end;) {
		rig.now += MS;
		for (int i = 0; health_deadline(rig.h) <= rig.now; i++) {
			assert_true(i < 10);
			health_tick(rig.h, rig.now);
			drain();
			for (size_t k = 0; k < rig.n; k++)
				replies_deliver(&rig.peers[k]);
		}
	}
}

static void tallies_reset(void)
{
	for (size_t i = 0; i < rig.n; i++)
		rig.peers[i].sent = (struct tally){0};
	rig.drops = rig.connectivity = rig.added = rig.removed = 0;
}

#define assert_sent(f, ...) tally_check(&(f)->sent, &(struct tally){__VA_ARGS__}, __LINE__)

static void tally_check(const struct tally *t, const struct tally *want, int line)
{
	if (memcmp(t, want, sizeof(*t)) != 0)
		fail_msg("line %d: %u direct, %u relayed, %u frames, %u broadcasts, %u echoes, "
			 "%u pings, %u indirect pings",
			 line, t->direct, t->relayed, t->frames, t->broadcasts, t->echoes, t->pings,
			 t->indirect_pings);
	tallies_reset();
}

/* Checks that `condition` becomes true after exactly `duration`. */
#define assert_after(duration, condition)                                                          \
	do {                                                                                       \
		run((duration)-MS);                                                                \
		assert_false(condition);                                                           \
		run(MS);                                                                           \
		assert_true(condition);                                                            \
	} while (0)

static void on_transition(void *user, const struct health_node *n, enum node_state from, usec_t now)
{
	(void)user;
	assert_true(n->state != from && n->since == now);
}

static void on_record(void *user, const struct health_node *n, enum record_type type,
		      const char *key, struct rd value)
{
	(void)user, (void)type;
	snprintf(rig.last_key, sizeof(rig.last_key), "%s", key);
	if (n != health_self(rig.h))
		++*(rd_left(&value) ? &rig.added : &rig.removed);
}

static void on_connectivity(void *user)
{
	(void)user;
	rig.connectivity++;
}

static void members_set(void)
{
	health_set_members(rig.h, rig.members, rig.n, rig.now);
}

/* Creates the engine with `n` peers that have not been contacted. */
static void rig_create(size_t n)
{
	char names[PEERS_MAX][8];
	const struct health_node *peer;

	health_free(rig.h);
	rig = (struct rig){.n = n, .now = 100 * SEC, .seed = rig.next_seed};
	rig.h = health_new(&(struct health_config){"self",
						   TIMEOUT,
						   GRACE,
						   &rng,
						   {on_transition, on_record, on_connectivity},
						   CRASH_GRACE});
	for (uint8_t i = 0; i < n; i++) {
		snprintf(names[i], sizeof(names[i]), "p%u", i);
		rig.members[i] = (struct health_member){names[i]};
	}
	members_set();
	for (size_t pos = 0, i = 0; (peer = health_next_peer(rig.h, &pos)); i++) {
		struct fake *f = &rig.peers[i];

		*f = (struct fake){.addr = {IP_V4, {10, 0, 0, (uint8_t)i}}, .association = 1};
		snprintf(f->name, sizeof(f->name), "%s", peer->name);
		rig.members[i] = (struct health_member){f->name, f->addr, GOSSIP_ALIVE};
	}
	health_start(rig.h, &own, &keys, rig.now);
	members_set();
	health_set_status(rig.h, (struct node_status){PHASE_READY}, rig.now);
}

/* Creates the engine with `n` peers that are Up, and stops right after a round of heartbeats. */
static void rig_start(size_t n)
{
	rig_create(n);
	run(MS);
	for (size_t i = 0; i < n; i++) {
		rig.peers[i].replies = true;
		status_publish(&rig.peers[i], PHASE_READY, 0, 0);
	}
	run(SEC);
	assert_int_equal(health_state_count(rig.h, NODE_UP), n);
	tallies_reset();
}

static int teardown(void **state)
{
	(void)state;
	rig.h = health_free(rig.h);
	return 0;
}

/* ---- failure detection ---- */

static void test_idle_heartbeats(void **state)
{
	(void)state;
	rig_start(6);
	run(SEC);
	assert_int_equal(rig.connectivity + rig.drops, 0);
	for (size_t i = 0; i < 6; i++) {
		assert_int_equal(node(&rig.peers[i])->watched, i < 2 || i >= 4);
		assert_int_equal(rig.peers[i].sent.direct, i < 2 || i >= 4 ? 5 : 0);
		assert_false(node(&rig.peers[i])->udp_blocked ||
			     node(&rig.peers[i])->gossip_blocked);
	}
	assert_true(A->last.flags == HEARTBEAT_HAS_IP && A->last.response == 77);
	assert_true(A->last_records == 0);
	assert_sent(A, .direct = 5);
	/* A message shortly before the next heartbeat advances that heartbeat. */
	run(150 * MS);
	speak(B);
	assert_int_equal(health_deadline(rig.h), rig.now + 50 * MS);
	run(MS);
	speak(B);
	assert_int_equal(health_deadline(rig.h), rig.now);
}

static void test_poll_escalates(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	run(299 * MS);
	assert_sent(A, .direct = 1);
	run(MS);
	assert_int_equal(A->last.flags, HEARTBEAT_REPLY | HEARTBEAT_HAS_IP);
	assert_sent(A, .direct = 1);
	run(50 * MS);
	assert_int_equal(A->last.flags, HEARTBEAT_REPLY | HEARTBEAT_HAS_IP | HEARTBEAT_FALLBACK |
						HEARTBEAT_UNHEARD);
	assert_sent(A, .direct = 1, .relayed = 1, .broadcasts = 1, .echoes = 1,
		    .indirect_pings = 1);
	assert_after(100 * MS, node(A)->state == NODE_SUSPECT);
	assert_int_equal(*health_record(health_self(rig.h), RECORD_VOTE, A->name).p, 1);
	assert_false(B->last.flags & (HEARTBEAT_HAS_IP | HEARTBEAT_UNHEARD));
	assert_after(150 * MS, node(A)->state == NODE_DOWN);
	assert_int_equal(*health_record(health_self(rig.h), RECORD_VOTE, A->name).p, 2);
	assert_false(health_is_cut_off(rig.h));
	/* A Down peer gets no records, and only every eighth request is escalated. */
	run(300 * MS);
	tallies_reset();
	run(16 * 300 * MS);
	assert_int_equal(A->last_records, 0);
	assert_sent(A, .direct = 16, .relayed = 2, .broadcasts = 2, .pings = 14,
		    .indirect_pings = 2);
}

static void test_cut_off(void **state)
{
	(void)state;
	rig_start(1);
	A->replies = false;
	assert_after(450 * MS, health_is_cut_off(rig.h));
	assert_int_equal(health_timeout(rig.h), TIMEOUT);
	/* A peer that does not hear this node gets a reply, but is not alive. */
	A->flags = HEARTBEAT_UNHEARD;
	run(SEC);
	tallies_reset();
	speak(A);
	assert_true(health_is_cut_off(rig.h) && health_is_unheard(rig.h));
	assert_true(node(A)->state == NODE_DOWN && !(A->last.flags & HEARTBEAT_UNHEARD));
	assert_sent(A, .direct = 1);
	rig.members[0].no_heartbeats = true;
	members_set();
	assert_false(health_is_cut_off(rig.h));
}

static void assert_cut_off_at_timeout_of(const struct fake *f)
{
	while (node(f)->state != NODE_DOWN)
		run(MS);
	assert_true(health_is_cut_off(rig.h));
	assert_int_equal(health_quorum(rig.h), QUORUM_MINORITY);
}

/* B's speaker is stalled, and its kernel replies to one ping before this node loses its link. */
static void test_old_echo_reply_is_no_contact(void **state)
{
	(void)state;
	rig_start(2);
	B->replies = false;
	B->echoes = true;
	run(360 * MS);
	A->replies = B->echoes = false;
	assert_cut_off_at_timeout_of(A);
}

/* This node stalls, loses its link, and then reads B's last heartbeat. A is Up or Restarting. */
static void test_queued_heartbeat_is_no_contact(void **state)
{
	(void)state;
	for (int restarting = 0; restarting <= 1; restarting++) {
		for (usec_t stall = 0; stall < 2 * TIMEOUT; stall += 40 * MS) {
			rig_start(2);
			status_publish(A, restarting ? PHASE_NOT_READY : PHASE_READY, 0, 0);
			run(MS);
			A->replies = B->replies = false;
			rig.now += stall;
			speak(B);
			assert_cut_off_at_timeout_of(A);
		}
	}
}

/* This node cannot send, and B is too slow to have noticed. */
static void test_heartbeat_without_acknowledgment_is_no_contact(void **state)
{
	(void)state;
	rig_start(2);
	struct heartbeat m = message_of(B);

	A->replies = B->replies = false;
	run(TIMEOUT - 80 * MS);
	deliver(B, &m);
	assert_cut_off_at_timeout_of(A);
}

/* The same, but B's heartbeat arrives just before or after the request that makes A Suspect. */
static void test_heartbeat_before_the_vote_is_no_contact(void **state)
{
	(void)state;
	for (int after = 0; after <= 1; after++) {
		rig_start(2);
		A->replies = false;
		run(449 * MS);
		struct heartbeat m = message_of(B);

		B->replies = false;
		rig.now += MS;
		if (after)
			health_tick(rig.h, rig.now++);
		deliver(B, &m);
		health_tick(rig.h, rig.now);
		assert_int_equal(node(A)->state, NODE_SUSPECT);
		assert_cut_off_at_timeout_of(A);
	}
}

/* B's speaker stalls, or ICMP is blocked, while A dies. */
static void test_either_reply_of_a_survivor_is_contact(void **state)
{
	(void)state;
	for (int stalls = 0; stalls <= 1; stalls++) {
		rig_start(2);
		A->replies = false;
		run(TIMEOUT / 2);
		speak(B);
		B->replies = !stalls;
		B->echoes = stalls;
		assert_after(TIMEOUT / 2, node(A)->state == NODE_DOWN);
		assert_int_equal(health_quorum(rig.h), QUORUM_MAJORITY);
	}
}

/* After an outage, the kernel resolves B at once, and A only at its next attempt or never. */
static void test_resync_outlasts_neighbor_resolution(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = B->replies = false;
	run(2 * SEC);
	B->replies = true;
	speak(B);
	run(SEC + TIMEOUT / 2);
	assert_true(health_is_rejoining(rig.h));
	run(TIMEOUT / 2);
	assert_false(health_is_resyncing(rig.h, rig.now));
}

static void test_poll_outlasts_neighbor_resolution(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	health_link_returned(rig.h, rig.now);
	assert_after(SEC + POLL_INTERVAL(TIMEOUT), node(A)->state == NODE_DOWN);
}

static void test_quorum_drops_before_the_timeout(void **state)
{
	(void)state;
	rig_create(2);
	assert_int_equal(health_quorum(rig.h), QUORUM_MINORITY);
	rig_start(3);
	A->replies = B->replies = C->replies = false;
	C->echoes = true;
	assert_after(400 * MS, health_quorum(rig.h) != QUORUM_MAJORITY);
	assert_int_equal(health_quorum(rig.h), QUORUM_HALF);
}

/* Replaces the peer's speaker with one that replies and is not ready. */
static void successor_start(struct fake *f)
{
	f->association++;
	f->counter = f->head = 0;
	f->replies = true;
	status_publish(f, PHASE_NOT_READY, 0, 0);
}

static void test_announced_restart_gets_the_full_grace_period(void **state)
{
	(void)state;
	for (int successor_crashes = 0; successor_crashes < 2; successor_crashes++) {
		rig_start(2);
		status_publish(A, PHASE_NOT_READY, 0, 0);
		if (successor_crashes)
			successor_start(A);
		A->replies = false;
		A->echoes = true;
		assert_after(GRACE, node(A)->state == NODE_STOPPED);
	}
}

static void test_successor_extends_the_grace_period_while_it_replies(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	A->echoes = true;
	run(TIMEOUT + CRASH_GRACE - MS);
	successor_start(A);
	assert_after(GRACE - CRASH_GRACE + MS, node(A)->state == NODE_STARTING);

	rig_start(2);
	successor_start(A);
	run(MS);
	A->replies = false;
	A->echoes = true;
	assert_after(TIMEOUT + CRASH_GRACE, node(A)->state == NODE_STOPPED);
}

/* The successor's heartbeats may be waiting in the socket. */
static void test_crash_grace_does_not_end_during_an_own_pause(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	A->echoes = true;
	run(TIMEOUT);
	rig.now += CRASH_GRACE;
	assert_after(TIMEOUT - POLL_INTERVAL(TIMEOUT) + MS, node(A)->state == NODE_STOPPED);
}

static void test_crash_grace(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	A->echoes = true;
	assert_after(TIMEOUT, node(A)->state == NODE_RESTARTING);
	assert_int_equal(health_count(rig.h, RECORD_VOTE, A->name), 1);
	assert_after(CRASH_GRACE, node(A)->state == NODE_STOPPED);
	tallies_reset();
	run(900 * MS);
	assert_sent(A, .direct = 3, .echoes = 3, .pings = 3);
	assert_int_equal(health_count(rig.h, RECORD_VOTE, A->name), 1);
}

static void test_unknown_peer_times_out(void **state)
{
	(void)state;
	rig_create(7);
	run(MS);
	assert_int_equal(health_count(rig.h, RECORD_VOTE, A->name), 0);
	assert_after(TIMEOUT, health_state_count(rig.h, NODE_UNKNOWN) == 0);
	assert_int_equal(health_state_count(rig.h, NODE_DOWN), 7);
}

static void test_large_cluster_limits_its_bursts(void **state)
{
	unsigned direct = 0, broadcasts = 0;

	(void)state;
	rig_create(80);
	health_tick(rig.h, rig.now);
	drain();
	for (size_t i = 0; i < rig.n; i++)
		direct += rig.peers[i].sent.direct;
	assert_int_equal(direct, 64);
	run(399 * MS);
	for (size_t i = 0; i < rig.n; i++)
		broadcasts += rig.peers[i].sent.broadcasts;
	assert_int_equal(broadcasts, 16);
	run(SEC);
	tallies_reset();
	run(4 * 80 * POLL_SPACING);
	assert_int_equal(A->sent.direct, 4);
}

static void test_minority_keeps_polling_while_it_announces(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = B->replies = false;
	run(SEC);
	tallies_reset();
	run(3 * POLL_INTERVAL(TIMEOUT));
	assert_int_equal(A->sent.direct, 3);
	run(RESPONDER_ROUNDS * RESPONDER_INTERVAL);
	tallies_reset();
	run(3 * POLL_AFTER(TIMEOUT));
	assert_int_equal(A->sent.direct, 3);
}

/* This node's own link was down, so the time without replies does not count against B. */
static void test_first_contact_after_an_outage_restarts_the_other_polls(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = B->replies = false;
	while (!health_is_cut_off(rig.h))
		run(MS);
	run(TIMEOUT / 6);
	A->replies = true;
	speak(A);
	assert_after(POLL_AFTER(TIMEOUT) + MS, node(B)->state == NODE_DOWN);
}

static void test_split_pair(void **state)
{
	(void)state;
	for (size_t n = 1; n <= 2; n++) {
		rig.h = health_free(rig.h);
		rig_start(n);
		rig.members[0].gossip = GOSSIP_SUSPECT;
		health_set_members(rig.h, rig.members, n, rig.now);
		run(SEC);
		assert_false(health_is_split_pair(rig.h));
		A->path = ETHERNET;
		run(SEC);
		assert_int_equal(health_is_split_pair(rig.h), n == 1);
		status_publish(A, PHASE_READY, FAULT_ISOLATED, 0);
		assert_int_equal(health_is_split_pair(rig.h), n == 1);
		A->path = DIRECT;
		A->flags = HEARTBEAT_FALLBACK; /* The peer does not hear this node over IP. */
		run(SEC);
		assert_int_equal(health_is_split_pair(rig.h), n == 1);
		rig.members[0].gossip = GOSSIP_ALIVE;
		health_set_members(rig.h, rig.members, n, rig.now);
		assert_false(health_is_split_pair(rig.h));
	}
}

static void test_distant_peer(void **state)
{
	struct fake *far = &rig.peers[3];

	(void)state;
	rig_start(7);
	health_poll(rig.h, "nobody", rig.now);
	speak(far);
	run(49 * MS);
	health_poll(rig.h, far->name, rig.now);
	run(MS);
	assert_sent(far, 0);
	far->replies = false;
	health_poll(rig.h, far->name, rig.now);
	run(MS);
	assert_false(far->last.flags & HEARTBEAT_FALLBACK);
	assert_after(50 * MS, far->last.flags & HEARTBEAT_FALLBACK);
	run(2 * SEC);
	assert_int_equal(node(far)->state, NODE_SUSPECT);
	assert_int_equal(health_count(rig.h, RECORD_VOTE, far->name), 0);
	/* A vote restarts the expired poll, which only the ring neighbors escalate. */
	tallies_reset();
	publish(A, RECORD_VOTE, far->name, "\1", 1);
	assert_after(151 * MS, node(far)->state == NODE_DOWN);
	assert_sent(far, .direct = 4, .relayed = 3, .echoes = 3, .pings = 4);
}

/* by how much NEIGHBOR_RETRY, in whole polls, delays GossipOnly for a speaker that was ready */
#define RESOLUTION_WAIT (1500 * MS)

static void test_gossip_only_peer(void **state)
{
	(void)state;
	rig_start(2);
	for (int i = 0; i < 9; i++)
		health_gossip_ack(rig.h, A->name, rig.now); /* unsolicited */
	A->replies = false;
	run(440 * MS);
	A->acks = true; /* three acks before the timeout */
	assert_after(160 * MS, node(A)->state == NODE_RESTARTING);
	/* The next poll gets the fourth ack, and a later poll times out. */
	assert_after(RESOLUTION_WAIT, node(A)->state == NODE_GOSSIP_ONLY);
	tallies_reset();
	run(900 * MS);
	assert_sent(A, .direct = 3, .echoes = 3, .pings = 3);
	assert_after(FAULT_DELAY - 800 * MS, node(A)->udp_blocked);
	/* A MetalLB speaker is left to gossip. */
	rig.members[0].no_heartbeats = true;
	members_set();
	run(SEC);
	tallies_reset();
	run(SEC);
	assert_sent(A, 0);
	assert_false(node(A)->udp_blocked);
	rig.members[0].gossip = GOSSIP_LEFT;
	members_set();
	run(2 * SEC);
	assert_int_equal(node(A)->state, NODE_STOPPED);
}

/* Replies to the next gossip ping, and reports whether the peer then becomes GossipOnly. */
static bool ack_suffices(struct fake *f)
{
	tallies_reset();
	for (usec_t end = rig.now + SEC; f->sent.pings + f->sent.indirect_pings == 0; run(MS))
		assert_true(rig.now < end);
	health_gossip_ack(rig.h, f->name, rig.now);
	for (usec_t end = rig.now + TIMEOUT; rig.now < end && node(f)->state != NODE_GOSSIP_ONLY;)
		run(MS);
	return node(f)->state == NODE_GOSSIP_ONLY;
}

/* Returns how many gossip acks it takes until the peer is GossipOnly. */
static unsigned acks_needed(struct fake *f)
{
	unsigned acks = 1;

	while (!ack_suffices(f) && acks < 10)
		acks++;
	return acks;
}

static void test_four_gossip_acks_before_the_timeout_suffice(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	run(390 * MS);
	A->acks = true;
	assert_after(210 * MS + RESOLUTION_WAIT,
		     node(A)->state != NODE_SUSPECT && node(A)->state != NODE_UP);
	assert_int_equal(node(A)->state, NODE_GOSSIP_ONLY);
}

static void test_peer_that_resolves_this_node_late_stays_active(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	A->acks = true;
	run(TIMEOUT + NEIGHBOR_RETRY);
	assert_int_equal(node(A)->state, NODE_SUSPECT);
	/* If the node dies meanwhile, the next poll without any reply shows that. */
	A->acks = A->echoes = false;
	assert_after(500 * MS, node(A)->state == NODE_DOWN);
}

/* With packet loss, a few gossip acks without a heartbeat are chance. */
static void test_lost_heartbeats_of_a_starting_speaker_are_retried(void **state)
{
	(void)state;
	rig_start(2);
	A->echoes = A->acks = true;
	status_publish(A, PHASE_NOT_READY, 0, 0);
	A->replies = false;
	tallies_reset();
	while (A->sent.pings + A->sent.indirect_pings <= GOSSIP_ACKS_MIN)
		run(MS);
	A->replies = true;
	run(TIMEOUT / 2);
	assert_int_equal(node(A)->state, NODE_RESTARTING);
}

/* Gossip acks show a speaker without heartbeats only if they all come from the same process. */
static void test_gossip_acks_are_counted_again_after_a_failure(void **state)
{
	enum { NODE_FAILS, SPEAKER_FAILS, SPEAKER_LEAVES, HEARTBEAT_ARRIVES, CASES };

	(void)state;
	for (int i = 0; i < CASES; i++) {
		rig_start(2);
		A->replies = false;
		run(SEC);
		assert_int_equal(acks_needed(A), 4);
		A->echoes = i != NODE_FAILS;
		if (i == HEARTBEAT_ARRIVES)
			speak(A);
		rig.members[0].gossip = i == SPEAKER_LEAVES ? GOSSIP_LEFT : GOSSIP_ALIVE;
		members_set();
		run(3 * SEC);
		assert_int_equal(node(A)->state, i == NODE_FAILS ? NODE_DOWN : NODE_STOPPED);
		rig.members[0].gossip = GOSSIP_ALIVE;
		members_set();
		assert_int_equal(acks_needed(A), 4);
	}
}

static void test_gossip_acks_are_forgotten_when_the_node_goes_down(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	run(440 * MS);
	A->acks = true;
	run(160 * MS);
	assert_int_equal(node(A)->state, NODE_RESTARTING);
	A->acks = false;
	run(SEC);
	assert_int_equal(node(A)->state, NODE_DOWN);
	assert_int_equal(acks_needed(A), 4);
}

static void test_interruption_is_reported_once(void **state)
{
	struct fake *far = &rig.peers[3];
	const usec_t limit = TIMEOUT - HEARTBEAT_INTERVAL(TIMEOUT);

	(void)state;
	rig_start(7);
	speak(A);
	rig.now += limit - 1;
	speak(A);
	assert_false(health_take_interruption(rig.h));
	rig.now += limit;
	speak(far);
	assert_false(health_take_interruption(rig.h));
	tallies_reset();
	speak(A);
	assert_true(rig.connectivity == 1 && health_take_interruption(rig.h));
	assert_false(health_take_interruption(rig.h));
}

static void test_own_pause_is_an_interruption_if_there_is_a_peer(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		bool has_peer = i & 1, is_long = i & 2;

		rig_start(has_peer);
		rig.now = health_deadline(rig.h) + POLL_AFTER(TIMEOUT) - !is_long;
		health_tick(rig.h, rig.now);
		assert_int_equal(health_take_interruption(rig.h), has_peer && is_long);
	}
}

static void test_reply_to_an_active_peer_that_hears_nothing_is_broadcast(void **state)
{
	(void)state;
	rig_start(1);
	A->flags = HEARTBEAT_UNHEARD;
	speak(A);
	assert_true(A->last.flags & HEARTBEAT_REPLY);
	assert_sent(A, .direct = 1, .broadcasts = 1);
}

static void test_return_of_a_failed_or_new_neighbor_is_no_interruption(void **state)
{
	(void)state;
	rig_start(7);
	A->replies = C->replies = false;
	run(TIMEOUT + MS);
	assert_true(node(A)->state == NODE_DOWN && node(C)->watched);
	speak(C);
	speak(A);
	assert_false(health_take_interruption(rig.h));
}

static void test_speaker_without_heartbeats(void **state)
{
	(void)state;
	rig_create(2);
	rig.members[0] = (struct health_member){A->name, A->addr, GOSSIP_SUSPECT, false, true};
	members_set();
	A->acks = true;
	assert_after(351 * MS, node(A)->state == NODE_GOSSIP_ONLY);
	assert_sent(A, .echoes = 1, .indirect_pings = 1);
	rig.members[0].gossip_tcp_only = true;
	members_set();
	run(300 * MS);
	assert_sent(A, .echoes = 1, .indirect_pings = 1);
	A->acks = false;
	A->echoes = true;
	run(5 * SEC);
	assert_int_equal(node(A)->state, NODE_GOSSIP_ONLY);
	rig.members[0].gossip = GOSSIP_DEAD;
	members_set();
	assert_after(151 * MS, node(A)->state == NODE_STOPPED);
	health_start(rig.h, &own, &(struct gsp_keyring){0}, rig.now);
	tallies_reset();
	run(SEC);
	assert_true(!health_sends_heartbeats(rig.h) && B->sent.direct == 0);
}

static void test_former_ip_in_gossip_is_no_blocked_port(void **state)
{
	(void)state;
	rig_start(2);
	rig.members[0].gossip = GOSSIP_DEAD;
	rig.members[0].gossip_addr = (struct ip){IP_V4, {203, 0, 113, 9}};
	members_set();
	run(2 * FAULT_DELAY);
	assert_false(node(A)->gossip_blocked);
	rig.members[0].gossip_addr = A->addr;
	members_set();
	run(FAULT_DELAY - SEC);
	assert_false(node(A)->gossip_blocked);
	run(2 * SEC);
	assert_true(node(A)->gossip_blocked);
}

static void test_blocked_gossip_port(void **state)
{
	(void)state;
	rig_start(2);
	rig.members[0].gossip = GOSSIP_SUSPECT;
	rig.members[1].gossip_tcp_only = true;
	members_set();
	assert_after(FAULT_DELAY - SEC, node(B)->gossip_blocked);
	rig.members[0].gossip = GOSSIP_DEAD;
	members_set();
	assert_after(SEC, node(A)->gossip_blocked);
	assert_int_equal(rig.connectivity, 2);
	status_publish(A, PHASE_READY, FAULT_ISOLATED, 0);
	run(FAULT_DELAY + SEC);
	assert_true(!node(A)->gossip_blocked && node(B)->gossip_blocked);
	health_set_status(rig.h, (struct node_status){PHASE_READY, FAULT_NODE_IP}, rig.now);
	run(200 * MS);
	assert_false(node(B)->gossip_blocked);
}

static void test_ethernet_only_peer(void **state)
{
	(void)state;
	rig_start(2);
	A->path = ETHERNET;
	run(200 * MS);
	assert_sent(A, .direct = 1);
	run(200 * MS);
	assert_true(A->last.flags & HEARTBEAT_FALLBACK && !(B->last.flags & HEARTBEAT_HAS_IP));
	assert_sent(A, .direct = 1, .relayed = 1, .frames = 1, .echoes = 1);
	assert_after(24 * 200 * MS, node(A)->udp_blocked);
	A->echoes = true;
	run(400 * MS);
	assert_true(node(A)->udp_blocked);
	/* The peer asks for copies although its own datagrams arrive. */
	A->path = DIRECT;
	A->flags = HEARTBEAT_FALLBACK;
	run(200 * MS);
	tallies_reset();
	run(200 * MS);
	assert_sent(A, .direct = 1, .relayed = 1, .frames = 1);
}

/* A restarting peer is silent without becoming Suspect, which shows nothing about IP. */
static void test_silent_peer_is_no_third_node(void **state)
{
	(void)state;
	rig_start(2);
	A->path = ETHERNET;
	B->replies = false;
	run(POLL_AFTER(TIMEOUT));
	health_echo_reply(rig.h, &B->addr, rig.now);
	run(POLL_AFTER(TIMEOUT) + 200 * MS);
	assert_int_equal(node(B)->state, NODE_RESTARTING);
	assert_false(A->last.flags & HEARTBEAT_HAS_IP);
}

static void test_isolation(void **state)
{
	(void)state;
	rig_start(2);
	A->path = B->path = ETHERNET;
	A->flags = HEARTBEAT_HAS_IP;
	assert_after(800 * MS, health_is_isolated(rig.h));
	A->flags = 0;
	run(SEC);
	assert_true(health_is_isolated(rig.h));
	B->path = DIRECT;
	assert_after(400 * MS, !health_is_isolated(rig.h));
}

static void test_isolation_needs_a_ready_peer(void **state)
{
	(void)state;
	rig_start(2);
	status_publish(A, PHASE_NOT_READY, 0, 0);
	status_publish(B, PHASE_NOT_READY, 0, 0);
	A->path = B->path = ETHERNET;
	A->flags = B->flags = HEARTBEAT_HAS_IP;
	for (int i = 0; i < 20; i++) {
		run(100 * MS);
		assert_false(health_is_isolated(rig.h));
	}
}

static void test_echo_reply_counts_only_during_a_poll(void **state)
{
	(void)state;
	for (int polled = 0; polled <= 1; polled++) {
		rig_start(2);
		A->replies = false;
		run(POLL_AFTER(TIMEOUT) - (polled ? 0 : MS));
		health_echo_reply(rig.h, &A->addr, rig.now);
		run(POLL_AFTER(TIMEOUT) + MS);
		assert_int_equal(node(A)->state, polled ? NODE_RESTARTING : NODE_DOWN);
	}
}

/* A Degraded or Suspect peer still counts as a relay or a sign of isolation. */
static void test_impaired_peers_still_count(void **state)
{
	(void)state;
	rig_start(2);
	status_publish(B, PHASE_READY, FAULT_LINK, 0);
	A->replies = false;
	run(450 * MS);
	assert_true(node(A)->state == NODE_SUSPECT && A->sent.relayed > 0);
	B->path = ETHERNET;
	B->flags = HEARTBEAT_HAS_IP;
	run(2 * SEC);
	assert_true(health_is_isolated(rig.h));
	/* A peer that this node does not reach directly is no relay. */
	tallies_reset();
	run(3 * SEC);
	assert_int_equal(A->sent.relayed + B->sent.relayed, 0);
}

static void test_vote_triggers_a_poll(void **state)
{
	static const uint8_t types[] = {RECORD_VOTE, RECORD_BGP};
	struct fake *far = &rig.peers[3];

	(void)state;
	rig_start(7);
	for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
		publish(A, types[i], far->name, "\1", 1);
		run(MS);
		assert_sent(far, .direct = types[i] != RECORD_BGP);
	}
}

static void test_longest_pause(void **state)
{
	(void)state;
	for (usec_t pause = 10 * SEC; pause <= 10 * SEC + MS; pause += MS) {
		rig_start(2);
		publish(A, RECORD_CLAIM, "vip", "\1", 1);
		A->replies = false;
		run(pause);
		speak(A);
		assert_int_equal(node(A)->longest_pause, pause == 10 * SEC ? pause : 0);
	}
}

static void test_pause_expires(void **state)
{
	(void)state;
	rig_start(2);
	publish(A, RECORD_CLAIM, "vip", "\1", 1);
	A->replies = false;
	run(2 * SEC);
	A->replies = true;
	speak(A);
	rig.now += PAUSE_TTL - 2 * SEC;
	run(SEC);
	assert_int_equal(node(A)->longest_pause, 2 * SEC);
	tallies_reset();
	run(2 * SEC);
	assert_int_equal(node(A)->longest_pause, 0);
	assert_int_equal(rig.connectivity, 1);
}

/* A poll that ends with a reply from the kernel or from gossip sends nothing more. */
static void test_confirmed_timeout_ends_the_poll(void **state)
{
	(void)state;
	for (int acks = 0; acks <= 1; acks++) {
		rig_start(2);
		A->replies = false;
		A->echoes = true;
		A->acks = acks;
		assert_after(TIMEOUT + acks * RESOLUTION_WAIT,
			     node(A)->state == (acks ? NODE_GOSSIP_ONLY : NODE_RESTARTING));
		/* Deleting the vote takes one more. */
		assert_int_equal(A->sent.echoes,
				 5 + acks * (RESOLUTION_WAIT / POLL_INTERVAL(TIMEOUT) + 1));
		assert_int_equal(node(A)->last_reply, rig.now);
	}
}

/* ---- associations ---- */

static void test_new_association_must_echo_the_challenge(void **state)
{
	(void)state;
	for (enum path path = DIRECT; path <= RELAYED; path++) {
		rig_start(2);
		publish(A, RECORD_BGP, "old", "\1", 1);
		A->path = path;
		A->association = 2;
		A->head = A->counter = 0;
		A->last = (struct heartbeat){0};
		speak(A);
		assert_true(A->last.ack_association == 1 && A->last.flags & HEARTBEAT_REPLY);
		assert_int_equal(!(A->last.flags & HEARTBEAT_FALLBACK), path == DIRECT);
		assert_sent(A, .direct = 1, .relayed = path == RELAYED, .frames = path == ETHERNET);
		assert_int_equal(health_count(rig.h, RECORD_BGP, "old"), 1);
		status_publish(A, PHASE_READY, 0, 0);
		assert_true(A->last.ack_association == 2 && A->last.ack == 1 &&
			    A->last_records > 0);
		assert_int_equal(health_count(rig.h, RECORD_BGP, "old"), 0);
	}
}

/* Starts a new association of A. Returns the message that echoes the challenge. */
static struct heartbeat peer_restart(void)
{
	A->association++;
	A->head = A->counter = 0;
	A->last = (struct heartbeat){0};
	speak(A);
	struct heartbeat echo = message_of(A);

	deliver(A, &echo);
	status_publish(A, PHASE_READY, 0, 0);
	return echo;
}

static void test_replay_after_the_peer_restarts(void **state)
{
	(void)state;
	for (enum path path = DIRECT; path <= RELAYED; path++) {
		rig_start(2);
		struct heartbeat recorded[] = {peer_restart(), message_of(A)};

		peer_restart();
		publish(A, RECORD_BGP, "new", "\1", 1);
		A->path = path;
		for (size_t i = 0; i < ARRAY_SIZE(recorded); i++) {
			recorded[i].challenge = 99;
			deliver(A, &recorded[i]);
			assert_true(A->last.ack_association == A->association);
			assert_int_equal(health_count(rig.h, RECORD_BGP, "new"), 1);
			/* The current association still gets the response to its own challenge. */
			A->replies = false;
			run(TIMEOUT / 2);
			assert_int_equal(A->last.response, 77);
			speak(A);
		}
	}
}

/* Replaces the engine with a new process. A and its association remain. */
static void self_restart(void)
{
	const struct fake before = *A;

	rig.next_seed = rig.seed;
	rig_create(rig.n);
	*A = before;
}

static void test_replay_after_this_node_restarts(void **state)
{
	(void)state;
	for (enum path path = DIRECT; path <= RELAYED; path++) {
		rig_create(2);
		run(MS);
		struct heartbeat recorded[2] = {message_of(A)};

		deliver(A, &recorded[0]);
		assert_true(node(A)->last_reply == rig.now);
		recorded[1] = message_of(A);
		self_restart();
		A->path = path;
		for (size_t i = 0; i < ARRAY_SIZE(recorded); i++) {
			deliver(A, &recorded[i]);
			assert_true(A->last.ack_association == 0 && node(A)->last_reply != rig.now);
		}
		speak(A);
		assert_true(node(A)->last_reply == rig.now);
	}
}

static void test_acknowledgment_for_the_previous_process_does_not_count(void **state)
{
	(void)state;
	rig_start(1);
	const struct heartbeat before = A->last;

	self_restart();
	A->replies = false;
	A->flags = HEARTBEAT_REPLY;
	run(MS);
	assert_true(A->last.association != before.association);
	struct heartbeat m = message_of(A);

	m.ack_association = before.association;
	m.ack = A->last.head;
	deliver(A, &m);
	assert_true(A->last.base == 0 && A->last_records > 0);
}

/* Returns whether the engine accepts the message as a sign of life of A. */
static bool is_accepted(struct heartbeat m, struct health_source from)
{
	_cleanup_(buf_fini) struct buf data = {0};

	rig.now++;
	assert_true(heartbeat_encode(&m, keys.keys, &rng, &data));
	assert_true(health_recv(rig.h, data.data, data.len, &from, rig.now));
	drain();
	return node(A)->last_reply == rig.now;
}

static void test_sender_and_recipient_must_match(void **state)
{
	const struct ip outsider = {IP_V4, {10, 0, 2, 0}};

	(void)state;
	rig_start(2);
	assert_true(is_accepted(message_of(A), (struct health_source){A->addr}));
	assert_true(is_accepted(message_of(A), (struct health_source){B->addr}));
	assert_false(is_accepted(message_of(A), (struct health_source){outsider}));
	struct heartbeat m = message_of(A);

	m.from_ip = outsider;
	assert_false(is_accepted(m, (struct health_source){outsider}));
	m.from_ip = B->addr;
	assert_false(is_accepted(m, (struct health_source){B->addr}));
	m = message_of(A);
	m.to_ip = B->addr;
	assert_false(is_accepted(m, (struct health_source){A->addr}));
	m = message_of(A);
	m.to[0] = 'x';
	assert_false(is_accepted(m, (struct health_source){A->addr}));
}

static void test_new_association_over_ethernet_needs_a_published_mac(void **state)
{
	(void)state;
	for (uint8_t mac = 1; mac <= 3; mac++) {
		const struct health_source from = {.link = {1, {{2, 0, 0, 0, 0, mac}}}};

		rig_start(2);
		publish(A, RECORD_LINK, "eth0", (uint8_t[]){2, 0, 0, 0, 0, 1, LINK_UP}, 7);
		publish(A, RECORD_LINK, "eth1", (uint8_t[]){2, 0, 0, 0, 0, 2, LINK_UP}, 7);
		assert_true(is_accepted(message_of(A), from));
		A->association++;
		assert_int_equal(is_accepted(message_of(A), from), mac <= 2);
	}
}

static void test_records_are_repeated_only_by_timer(void **state)
{
	(void)state;
	rig_start(1);
	A->replies = false;
	struct heartbeat late = message_of(A);

	health_publish_key(rig.h, RECORD_BGP, "new", true);
	run(MS);
	assert_true(A->last_records > 0);
	assert_sent(A, .direct = 1);
	for (int i = 0; i < 10; i++) {
		late.counter = ++A->counter;
		deliver(A, &late);
	}
	assert_sent(A, 0);
	late.counter = ++A->counter;
	late.flags = HEARTBEAT_REPLY;
	deliver(A, &late);
	assert_true(A->last_records == 0 && !(A->last.flags & HEARTBEAT_REPLY));
	assert_after(POLL_INTERVAL(TIMEOUT), A->last_records > 0);
}

static void test_resync_waits_for_all_records(void **state)
{
	(void)state;
	rig_start(2);
	B->replies = false;
	struct heartbeat queued = message_of(B);

	health_resync(rig.h);
	run(MS);
	deliver(B, &queued);
	for (int i = 0; i < 100; i++) {
		struct heartbeat m = message_of(B);

		assert_true(health_is_resyncing(rig.h, rig.now));
		m.last = ++B->head;
		m.head = m.last + 1;
		deliver(B, &m);
		assert_true(node(B)->busy);
		run(100 * MS);
	}
	speak(B);
	assert_false(health_is_resyncing(rig.h, rig.now) || node(B)->busy);
}

/* Small messages pass, but those with records are lost in one direction. */
static void test_resync_skips_a_peer_without_progress(void **state)
{
	static const struct {
		bool loses_own;  /* this node's records instead of the peer's */
		bool publishes;  /* Small records keep passing in the other direction. */
		usec_t interval; /* between the peer's messages */
	} cases[] = {
		{false, false, 100 * MS}, {false, false, 10 * MS}, {false, true, 10 * MS},
		{true, false, 100 * MS},  {true, false, 10 * MS},  {true, true, 10 * MS},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		rig_start(2);
		B->replies = false;
		uint64_t acked = message_of(B).ack;
		usec_t start = rig.now;

		health_resync(rig.h);
		while (health_is_resyncing(rig.h, rig.now) && rig.now - start < 2 * TIMEOUT) {
			struct heartbeat m = message_of(B);

			if (cases[i].loses_own)
				m.ack = acked;
			else
				m.head++;
			if (cases[i].publishes && cases[i].loses_own)
				m.last = m.head = ++B->head;
			deliver(B, &m);
			if (cases[i].publishes && !cases[i].loses_own)
				health_publish(rig.h, RECORD_SERVING, "key", &rig.now,
					       sizeof(rig.now));
			run(cases[i].interval);
		}
		assert_in_range(rig.now - start, 3 * TIMEOUT / 4, 3 * TIMEOUT / 2);
	}
}

static void test_new_peer_stays_unknown_only_while_its_records_arrive(void **state)
{
	(void)state;
	for (int advances = 0; advances < 2; advances++) {
		rig_create(2);
		run(MS);
		for (int i = 0; i < 20; i++) {
			struct heartbeat m = message_of(A);

			m.last = A->head += (uint64_t)advances;
			m.head = m.last + 1;
			deliver(A, &m);
			run(100 * MS);
		}
		assert_int_equal(node(A)->state == NODE_UNKNOWN, advances);
	}
}

static void test_resync_skips_a_silent_peer(void **state)
{
	(void)state;
	for (int kernel_replies = 0; kernel_replies < 2; kernel_replies++) {
		rig_start(2);
		B->replies = false;
		B->echoes = kernel_replies;
		health_resync(rig.h);
		run(TIMEOUT / 2);
		assert_true(health_is_resyncing(rig.h, rig.now));
		run(TIMEOUT / 2);
		assert_false(health_is_resyncing(rig.h, rig.now));
	}
}

static void test_pause_starts_a_resync(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	rig.now += TIMEOUT;
	assert_true(health_is_resyncing(rig.h, rig.now));
	run(MS);
	assert_true(health_is_resyncing(rig.h, rig.now));
	A->replies = true;
	run(2 * POLL_INTERVAL(TIMEOUT));
	assert_false(health_is_resyncing(rig.h, rig.now));
}

/* The peer has more records to send, but only its small messages arrive. */
static void test_peer_is_busy_only_while_its_records_arrive(void **state)
{
	static const struct {
		bool advances;
		usec_t interval, duration;
		bool busy;
	} cases[] = {
		{true, 100 * MS, 3 * TIMEOUT, true},
		{false, 100 * MS, 3 * TIMEOUT, false},
		{false, MS, 2 * TIMEOUT, false},
		{false, MS, TIMEOUT / 2, true}, /* A retransmission may yet arrive. */
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		rig_start(2);
		run(10 * SEC);
		A->replies = false;
		for (usec_t end = rig.now + cases[i].duration; rig.now < end;) {
			struct heartbeat m = message_of(A);

			m.last = A->head += cases[i].advances;
			m.head = m.last + 1;
			deliver(A, &m);
			run(cases[i].interval);
		}
		assert_int_equal(node(A)->state, NODE_UP);
		assert_int_equal(node(A)->busy, cases[i].busy);
	}
}

static void test_busy_peer_is_polled_until_it_is_idle(void **state)
{
	(void)state;
	rig_start(6);
	assert_false(node(C)->watched);
	C->flags = HEARTBEAT_BUSY;
	speak(C);
	run(SEC);
	assert_true(node(C)->busy);
	C->flags = 0;
	run(SEC);
	assert_false(node(C)->busy);
	tallies_reset();
	health_set_busy(rig.h, true);
	run(SEC);
	assert_true(A->last.flags & HEARTBEAT_BUSY);
	assert_sent(C, 0);
}

static void test_counters_and_acknowledgments(void **state)
{
	(void)state;
	rig_start(1);
	A->flags = HEARTBEAT_REPLY;
	struct heartbeat m = message_of(A);

	deliver(A, &m);
	deliver(A, &m);
	assert_true(rig.drops == 0 && A->last_records == 0);
	assert_sent(A, .direct = 1);
	m.counter--;
	deliver(A, &m);
	assert_string_equal(rig.dropped, "replayed or reordered");
	assert_sent(A, 0);
	/* An impossible acknowledgment counts as none. */
	m = message_of(A);
	m.ack++;
	deliver(A, &m);
	assert_true(A->last.base == 0 && A->last_records > 0 && !health_is_flushed(rig.h));
	/* Records after a gap are not applied. */
	A->head++;
	publish(A, RECORD_BGP, "gap", "\1", 1);
	assert_true(health_count(rig.h, RECORD_BGP, "gap") == 0 && A->last.ack == 1);
	m = message_of(A);
	m.base = m.head + 1;
	deliver(A, &m);
	assert_string_equal(rig.dropped, "malformed");
	m = message_of(A);
	m.from[0] = 'x';
	deliver(A, &m);
	assert_string_equal(rig.dropped, "unknown sender");
	assert_false(health_recv(rig.h, "junk", 4, &(struct health_source){A->addr}, rig.now));
}

/* Delivers a frame that peer A has broadcast for peer B, from a MAC address that ends in `mac`. */
static void overhear(uint64_t association, uint64_t counter, uint8_t mac)
{
	struct heartbeat m = {.association = association,
			      .counter = counter,
			      .from_ip = A->addr,
			      .to_ip = B->addr};
	_cleanup_(buf_fini) struct buf data = {0};

	memcpy(m.from, A->name, sizeof(A->name));
	memcpy(m.to, B->name, sizeof(B->name));
	assert_true(heartbeat_encode(&m, keys.keys, &rng, &data));
	assert_true(health_recv(rig.h, data.data, data.len,
				&(struct health_source){.link = {1, {{2, 0, 0, 0, 0, mac}}}},
				rig.now));
}

static void test_replayed_broadcast_does_not_redirect_frames(void **state)
{
	static const struct {
		uint64_t association, counter_offset;
		uint8_t mac, used;
	} frames[] = {{9, 0, 11, 11}, {1, 1, 12, 12}, {1, 0, 13, 12}, {9, 1, 14, 12}};

	(void)state;
	rig_start(2);
	A->flags = HEARTBEAT_REPLY | HEARTBEAT_FALLBACK;
	for (size_t i = 0; i < ARRAY_SIZE(frames); i++) {
		overhear(frames[i].association, A->counter + frames[i].counter_offset,
			 frames[i].mac);
		speak(A);
		assert_int_equal(A->last_link.mac.b[5], frames[i].used);
	}
}

static void test_relay(void **state)
{
	(void)state;
	rig_start(3);
	struct heartbeat m = message_of(A);

	memcpy(m.to, B->name, sizeof(B->name));
	m.to_ip = B->addr;
	deliver(A, &m);
	assert_sent(B, .direct = 1);
	deliver(C, &m); /* already relayed */
	m.to_ip = C->addr;
	deliver(A, &m);
	memcpy(m.to, A->name, sizeof(A->name));
	m.to_ip = A->addr;
	deliver(A, &m);
	snprintf(m.to, sizeof(m.to), "self");
	deliver(A, &m);
	assert_int_equal(rig.drops, 4);
	assert_sent(B, 0);
	/* A broadcast to another node is not relayed, but reveals the sender's MAC address. */
	A->path = ETHERNET;
	deliver(A, &m);
	assert_int_equal(rig.drops, 0);
	A->path = DIRECT;
	A->flags = HEARTBEAT_REPLY | HEARTBEAT_FALLBACK;
	speak(A);
	assert_sent(A, .direct = 1, .relayed = 1, .frames = 1);
}

/* ---- records ---- */

static void test_observer_sees_the_records_of_active_peers(void **state)
{
	(void)state;
	rig_start(1);
	publish(A, RECORD_BGP, "a", "\1", 1);
	publish(A, RECORD_BGP, "a", "\1", 1);
	publish(A, RECORD_BGP, "a", "\2", 1);
	publish(A, RECORD_BGP, "none", "", 0); /* created and deleted between two messages */
	publish(A, RECORD_SUBNET, "a", "\1", 1);
	assert_int_equal(health_count(rig.h, RECORD_BGP, "none"), 0);
	assert_true(rig.added == 3 && rig.removed == 0 &&
		    health_count(rig.h, RECORD_BGP, "a") == 1);
	tallies_reset();
	status_publish(A, PHASE_READY, 0, FLAG_NO_NETWORK);
	status_publish(A, PHASE_READY, FAULT_LINK, FLAG_NO_NETWORK);
	assert_int_equal(rig.added, 4); /* again once the status is decoded */
	status_publish(A, PHASE_NOT_READY, FAULT_LINK, FLAG_NO_NETWORK);
	assert_true(rig.removed == 3 && health_count(rig.h, RECORD_BGP, "a") == 0);
	tallies_reset();
	publish(A, RECORD_BGP, "b", "\1", 1);
	assert_int_equal(rig.added, 0);
	publish(A, RECORD_SUBNET, "a", "\2", 1); /* A restarting peer's links still count. */
	assert_int_equal(rig.added, 1);
	tallies_reset();
	status_publish(A, PHASE_READY, FAULT_LINK, FLAG_NO_NETWORK);
	/* The new status, and then all four records. */
	assert_true(rig.added == 1 + 4 && health_count(rig.h, RECORD_BGP, "b") == 1);
}

static void test_link_is_deleted_between_two_speakers(void **state)
{
	(void)state;
	rig_start(1);
	publish(A, RECORD_LINK, "veth1", "\1", 1);
	status_publish(A, PHASE_NOT_READY, 0, 0);
	run(SEC);
	tallies_reset();
	A->association++;
	A->head = 0;
	status_publish(A, PHASE_NOT_READY, 0, 0);
	assert_int_equal(rig.removed, 1);
	assert_string_equal(rig.last_key, "veth1");
}

/* A restarting owner would lose its VIPs if a link seemed to be missing during the transfer. */
static void test_old_links_remain_until_all_new_records_have_arrived(void **state)
{
	(void)state;
	rig_start(1);
	publish(A, RECORD_LINK, "eth1", "\1", 1);
	status_publish(A, PHASE_NOT_READY, 0, 0);
	A->association++;
	A->head = 0;
	struct heartbeat first_part = message_of(A);

	first_part.head = 1;
	first_part.flags = HEARTBEAT_REPLY;
	deliver(A, &first_part);
	assert_int_equal(A->last.ack_association, A->association);
	assert_int_equal(health_record(node(A), RECORD_LINK, "eth1").p[0], 1);
}

static void test_own_records(void **state)
{
	char key[RECORD_MAX + 2] = {0};

	(void)state;
	rig_start(1);
	const struct health_node *self = health_self(rig.h);
	uint64_t association = A->last.association;

	memset(key, 'k', RECORD_MAX - 1);
	health_publish_key(rig.h, RECORD_BGP, key, true);
	assert_int_equal(health_deadline(rig.h), 0);
	assert_int_equal(*health_record(self, RECORD_BGP, key).p, 1);
	memset(key, 'k', RECORD_MAX + 1);
	assert_int_equal(rd_left((struct rd[]){health_record(self, RECORD_BGP, key)}), 0);
	health_replace_begin(rig.h, RECORD_BGP);
	health_replace_begin(rig.h, RECORD_CLAIM);
	health_replace_end(rig.h, RECORD_CLAIM);
	assert_non_null(health_next_record(self, RECORD_BGP, &(size_t){0}, &(struct rd){0}));
	health_replace_end(rig.h, RECORD_BGP);
	assert_null(health_next_record(self, RECORD_BGP, &(size_t){0}, &(struct rd){0}));
	/* The 4,096th deletion marker starts a new association without the markers. */
	for (unsigned i = 2; i <= 4096; i++) {
		snprintf(key, sizeof(key), "%u", i);
		health_publish_key(rig.h, RECORD_BGP, "again", i % 2 == 0);
		health_publish_key(rig.h, RECORD_BGP, key, true);
		if (i == 4096) {
			run(MS);
			assert_true(A->last.association == association);
		}
		health_publish_key(rig.h, RECORD_BGP, key, false);
	}
	run(MS);
	assert_true(A->last.association != association && A->last.base == 0 &&
		    A->last.last == A->last.head);
	assert_int_equal(health_count(rig.h, RECORD_BGP, "again"), 1);
	assert_int_equal(*health_record(self, RECORD_BGP, "again").p, 1);
}

static void test_records_are_retransmitted_until_the_timeout(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	run(400 * MS);
	health_publish_key(rig.h, RECORD_BGP, "a", true);
	run(199 * MS);
	assert_true(A->last_records > 0);
	run(MS);
	assert_true(node(A)->state == NODE_DOWN && A->last_records == 0);
}

/* A speaker that shuts down replies for its VIPs until the successors' claims have arrived. */
static void test_echo_reply_does_not_delay_records_for_a_stopping_speaker(void **state)
{
	(void)state;
	rig_start(2);
	A->echoes = true;
	status_publish(A, PHASE_SHUTDOWN, 0, 0);
	A->replies = false;
	health_publish_key(rig.h, RECORD_CLAIM, "192.0.2.1", true);
	run(MS);
	for (int lost = 1; lost <= 3; lost++) {
		tallies_reset();
		run(POLL_INTERVAL(TIMEOUT));
		assert_true(A->sent.direct == 1 && A->last_records > 0);
	}
	/* After the timeout, the speaker has exited. */
	run(TIMEOUT);
	tallies_reset();
	run(3 * POLL_AFTER(TIMEOUT));
	assert_sent(A, .direct = 3, .echoes = 3, .pings = 3);
}

static void test_compaction_sends_all_records_to_every_peer_at_once(void **state)
{
	char key[8];

	(void)state;
	rig_start(3);
	for (unsigned i = 0; i < 4096; i++) {
		snprintf(key, sizeof(key), "%u", i);
		health_publish_key(rig.h, RECORD_BGP, key, true);
		health_publish_key(rig.h, RECORD_BGP, key, false);
	}
	health_tick(rig.h, rig.now);
	drain();
	for (struct fake *f = A; f <= C; f++)
		assert_true(f->last.base == 0 && f->last_records > 0);
}

/* Speakers of all versions must agree on the ring, or a node could be left without monitors. */
static void test_ring_order_is_fixed(void **state)
{
	_cleanup_(buf_fini) struct buf order = {0};

	(void)state;
	rig_create(12);
	for (size_t i = 0; i < rig.n; i++)
		buf_printf(&order, " %s", rig.peers[i].name);
	assert_string_equal(buf_str(&order), " p8 p10 p3 p9 p0 p1 p2 p4 p11 p7 p5 p6");
}

static void test_history_of_a_peer(void **state)
{
	(void)state;
	rig_start(2);
	status_publish(B, PHASE_READY, FAULT_LINK, 0);
	assert_true(node(B)->verified && !node(B)->returning);
	status_publish(B, PHASE_READY, FAULT_DATA_PATH_V4, 0);
	status_publish(B, PHASE_NOT_READY, 0, 0);
	assert_false(node(B)->verified);
	B->replies = false;
	run(SEC);
	status_publish(B, PHASE_NOT_READY, 0, 0);
	status_publish(B, PHASE_READY, FAULT_LINK, 0);
	assert_true(node(B)->returning);
	status_publish(B, PHASE_READY, 0, 0);
	assert_false(node(B)->returning);
}

static void test_members_come_and_go(void **state)
{
	char name[NODE_NAME_MAX + 2] = {0};

	(void)state;
	rig_start(6);
	struct fake *far = &rig.peers[2];

	/* The ring reaches past a stopped neighbor, and shrinks again when that node is removed. */
	status_publish(A, PHASE_SHUTDOWN, 0, 0);
	run(MS);
	assert_true(node(far)->watched && !node(&rig.peers[3])->watched && far->sent.direct > 0);
	assert_int_equal(health_count(rig.h, RECORD_VOTE, A->name), 1);
	memset(name, 'n', NODE_NAME_MAX + 1);
	rig.members[0].name = name;
	members_set();
	assert_true(!node(A) && health_peer_count(rig.h) == 5 && health_deadline(rig.h) == 0);
	assert_int_equal(health_count(rig.h, RECORD_VOTE, A->name), 0);
	assert_int_equal(health_state_count(rig.h, NODE_STOPPED), 0);
	rig.members[0].name = "self";
	members_set();
	for (size_t pos = 0, i = 1; i < 6; i++)
		assert_ptr_equal(health_next_peer(rig.h, &pos), node(&rig.peers[i]));
	run(MS);
	assert_false(health_admits(rig.h, A->name, &A->addr));
	assert_int_equal(health_peer_count(rig.h), 5);
}

#define TEST(name) cmocka_unit_test_teardown(name, teardown)

static void test_broadcast_limit_is_per_interval(void **state)
{
	(void)state;
	rig_start(1);
	for (int i = 0; i < 20; i++) {
		A->flags = HEARTBEAT_UNHEARD;
		speak(A);
		A->flags = 0;
		run(TIMEOUT / 3);
	}
	assert_int_equal(A->sent.broadcasts, 20);
}

static void test_time_of_leaving_gossip(void **state)
{
	(void)state;
	rig_start(1);
	assert_int_equal(node(A)->left_at, 0);
	rig.members[0].gossip = GOSSIP_LEFT;
	members_set();
	run(MS);
	members_set();
	health_gossip_ack(rig.h, "removed", rig.now);
	assert_int_equal(node(A)->left_at, rig.now - MS);
}

/* The acks came from the speaker that has left, so they do not show that a speaker runs. */
static void test_gossip_acks_end_with_the_membership(void **state)
{
	(void)state;
	rig_start(2);
	A->replies = false;
	A->acks = true;
	run(TIMEOUT - MS);
	A->acks = false;
	rig.members[0].gossip = GOSSIP_LEFT;
	members_set();
	run(MS);
	assert_int_equal(node(A)->state, NODE_RESTARTING);
}

static void test_flush_waits_for_degraded_but_not_for_dead_peers(void **state)
{
	(void)state;
	rig_start(2);
	status_publish(A, PHASE_READY, FAULT_LINK, 0);
	A->replies = false;
	health_publish_key(rig.h, RECORD_CLAIM, "vip", true);
	run(10 * MS);
	assert_false(health_is_flushed(rig.h));
	run(TIMEOUT);
	assert_true(health_is_flushed(rig.h));
}

static void test_late_polls_share_one_solicitation(void **state)
{
	(void)state;
	rig_start(3);
	A->replies = B->replies = false;
	run(349 * MS);
	C->replies = false;
	run(MS);
	assert_int_equal(C->sent.echoes, 1);
}

static void test_minority_polls_only_its_neighbors_urgently(void **state)
{
	(void)state;
	rig_start(10);
	for (size_t i = 2; i < 8; i++) {
		rig.peers[i].replies = false;
		rig.members[i].gossip = GOSSIP_SUSPECT;
	}
	members_set();
	run(SEC);
	assert_true(node(C)->state == NODE_DOWN && health_quorum(rig.h) == QUORUM_MINORITY);
	tallies_reset();
	run(TIMEOUT);
	assert_int_equal(C->sent.direct, 2);
}

static void test_output_queue_does_not_grow(void **state)
{
	(void)state;
	rig_start(2);
	size_t capacity = rig.h->cap_outputs;

	run(10 * SEC);
	assert_int_equal(rig.h->cap_outputs, capacity);
}

/* Only the ring neighbors are polled, so most peers still appear to be up. */
static void test_cut_off_node_has_no_quorum(void **state)
{
	(void)state;
	rig_start(20);
	assert_int_equal(health_quorum(rig.h), QUORUM_MAJORITY);
	for (size_t i = 0; i < rig.n; i++)
		rig.peers[i].replies = false;
	assert_after(SUSPECT_AFTER(TIMEOUT), health_is_cut_off(rig.h));
	assert_true(2 * health_state_count(rig.h, NODE_UP) > rig.n);
	assert_int_equal(health_quorum(rig.h), QUORUM_MINORITY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_idle_heartbeats),
		TEST(test_poll_escalates),
		TEST(test_cut_off),
		TEST(test_old_echo_reply_is_no_contact),
		TEST(test_queued_heartbeat_is_no_contact),
		TEST(test_heartbeat_without_acknowledgment_is_no_contact),
		TEST(test_heartbeat_before_the_vote_is_no_contact),
		TEST(test_either_reply_of_a_survivor_is_contact),
		TEST(test_resync_outlasts_neighbor_resolution),
		TEST(test_poll_outlasts_neighbor_resolution),
		TEST(test_quorum_drops_before_the_timeout),
		TEST(test_announced_restart_gets_the_full_grace_period),
		TEST(test_successor_extends_the_grace_period_while_it_replies),
		TEST(test_crash_grace_does_not_end_during_an_own_pause),
		TEST(test_crash_grace),
		TEST(test_unknown_peer_times_out),
		TEST(test_large_cluster_limits_its_bursts),
		TEST(test_minority_keeps_polling_while_it_announces),
		TEST(test_first_contact_after_an_outage_restarts_the_other_polls),
		TEST(test_split_pair),
		TEST(test_distant_peer),
		TEST(test_gossip_only_peer),
		TEST(test_peer_that_resolves_this_node_late_stays_active),
		TEST(test_four_gossip_acks_before_the_timeout_suffice),
		TEST(test_lost_heartbeats_of_a_starting_speaker_are_retried),
		TEST(test_gossip_acks_are_counted_again_after_a_failure),
		TEST(test_gossip_acks_are_forgotten_when_the_node_goes_down),
		TEST(test_interruption_is_reported_once),
		TEST(test_own_pause_is_an_interruption_if_there_is_a_peer),
		TEST(test_reply_to_an_active_peer_that_hears_nothing_is_broadcast),
		TEST(test_return_of_a_failed_or_new_neighbor_is_no_interruption),
		TEST(test_speaker_without_heartbeats),
		TEST(test_former_ip_in_gossip_is_no_blocked_port),
		TEST(test_blocked_gossip_port),
		TEST(test_ethernet_only_peer),
		TEST(test_silent_peer_is_no_third_node),
		TEST(test_isolation),
		TEST(test_isolation_needs_a_ready_peer),
		TEST(test_echo_reply_counts_only_during_a_poll),
		TEST(test_impaired_peers_still_count),
		TEST(test_vote_triggers_a_poll),
		TEST(test_longest_pause),
		TEST(test_pause_expires),
		TEST(test_confirmed_timeout_ends_the_poll),
		TEST(test_new_association_must_echo_the_challenge),
		TEST(test_replay_after_the_peer_restarts),
		TEST(test_replay_after_this_node_restarts),
		TEST(test_acknowledgment_for_the_previous_process_does_not_count),
		TEST(test_sender_and_recipient_must_match),
		TEST(test_new_association_over_ethernet_needs_a_published_mac),
		TEST(test_records_are_repeated_only_by_timer),
		TEST(test_resync_waits_for_all_records),
		TEST(test_resync_skips_a_peer_without_progress),
		TEST(test_new_peer_stays_unknown_only_while_its_records_arrive),
		TEST(test_resync_skips_a_silent_peer),
		TEST(test_pause_starts_a_resync),
		TEST(test_peer_is_busy_only_while_its_records_arrive),
		TEST(test_busy_peer_is_polled_until_it_is_idle),
		TEST(test_counters_and_acknowledgments),
		TEST(test_replayed_broadcast_does_not_redirect_frames),
		TEST(test_relay),
		TEST(test_observer_sees_the_records_of_active_peers),
		TEST(test_link_is_deleted_between_two_speakers),
		TEST(test_old_links_remain_until_all_new_records_have_arrived),
		TEST(test_own_records),
		TEST(test_records_are_retransmitted_until_the_timeout),
		TEST(test_echo_reply_does_not_delay_records_for_a_stopping_speaker),
		TEST(test_compaction_sends_all_records_to_every_peer_at_once),
		TEST(test_ring_order_is_fixed),
		TEST(test_history_of_a_peer),
		TEST(test_members_come_and_go),
		TEST(test_broadcast_limit_is_per_interval),
		TEST(test_time_of_leaving_gossip),
		TEST(test_gossip_acks_end_with_the_membership),
		TEST(test_flush_waits_for_degraded_but_not_for_dead_peers),
		TEST(test_late_polls_share_one_solicitation),
		TEST(test_minority_polls_only_its_neighbors_urgently),
		TEST(test_output_queue_does_not_grow),
		TEST(test_cut_off_node_has_no_quorum),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
