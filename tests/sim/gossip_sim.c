/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deterministic simulation of SWIM membership with partitions, packet loss, crashes, leaves and
 * rejoins. Every view must converge within the protocol's bounds.
 *
 * A second scenario rotates the gossip key. Nodes receive the new key up to two minutes apart, some
 * restart or join meanwhile, and some are MetalLB speakers, which read the key only at startup. No
 * running member may be declared dead, and the new key must end up in use.
 *
 * Usage: gossip_sim [--nodes N] [--seeds N] [--first SEED] [--loss PERCENT]
 */
#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/swim.h"

struct rng {
	uint64_t s;
};

static uint64_t rng_next(struct rng *r)
{
	r->s ^= r->s << 13;
	r->s ^= r->s >> 7;
	r->s ^= r->s << 17;
	return r->s * 0x2545f4914f6cdd1du;
}

static void rng_fill(void *user, void *buf, size_t n)
{
	uint8_t *p = buf;

	for (size_t i = 0; i < n; i++)
		p[i] = (uint8_t)(rng_next(user) >> 32);
}

enum message_type { PACKET, REQUEST, RESPONSE };

/* A datagram, TCP request or TCP response in flight. */
struct message {
	usec_t at;
	uint64_t order;
	enum message_type type;
	unsigned from, to;
	uint32_t id;
	struct buf data;
};

struct node {
	struct swim *swim;
	bool up;
	unsigned partition;
	bool metallb;   /* A MetalLB speaker, which reads its key only at startup. */
	usec_t new_key; /* when the kubelet mounts the new key */
	bool has_new_key;
};

struct sim {
	struct rng rng;
	struct random_source random;
	struct node *nodes;
	unsigned n, loss;
	struct message *heap;
	size_t n_heap, cap_heap;
	uint64_t order, packets, events;
	usec_t now, slowest; /* `slowest` is the time that the nodes took to detect a partition. */
	bool encrypted, key_changed;
	uint64_t n_old_key, n_false_deaths;
	/*
	 * Tournament tree for finding the earliest deadline. winner[1] is the node that is due
	 * first; the tree's leaves start at index `leaves`.
	 */
	unsigned *winner, leaves;
	usec_t *due;
};

static bool earlier(const struct message *a, const struct message *b)
{
	return a->at != b->at ? a->at < b->at : a->order < b->order;
}

static void heap_swap(struct sim *s, size_t i, size_t j)
{
	struct message f = s->heap[i];

	s->heap[i] = s->heap[j];
	s->heap[j] = f;
}

static void heap_push(struct sim *s, struct message f)
{
	f.order = s->order++;
	ARRAY_GROW(s->heap, s->n_heap, s->cap_heap);
	size_t i = s->n_heap++;

	s->heap[i] = f;
	for (; i > 0 && earlier(&s->heap[i], &s->heap[(i - 1) / 2]); i = (i - 1) / 2)
		heap_swap(s, i, (i - 1) / 2);
}

static struct message heap_pop(struct sim *s)
{
	struct message top = s->heap[0];

	s->heap[0] = s->heap[--s->n_heap];
	for (size_t i = 0;;) {
		size_t best = i;

		for (size_t c = 2 * i + 1; c <= 2 * i + 2 && c < s->n_heap; c++)
			if (earlier(&s->heap[c], &s->heap[best]))
				best = c;
		if (best == i)
			return top;
		heap_swap(s, i, best);
		i = best;
	}
}

static struct ip addr_of(unsigned i)
{
	uint8_t b[4] = {10, 0, (uint8_t)(i >> 8), (uint8_t)i};

	return ip_from_v4(b);
}

static unsigned index_of(const struct ip *ip)
{
	return (unsigned)ip->b[2] << 8 | ip->b[3];
}

static bool reaches(struct sim *s, unsigned a, unsigned b)
{
	return s->nodes[a].up && s->nodes[b].up && s->nodes[a].partition == s->nodes[b].partition;
}

static usec_t latency(struct sim *s)
{
	return 200 + (usec_t)(rng_next(&s->rng) % 3000);
}

/* Updates node i's deadline in the tournament tree. */
static void update_deadline(struct sim *s, unsigned i)
{
	s->due[i] = s->nodes[i].up ? swim_deadline(s->nodes[i].swim) : USEC_NEVER;
	for (unsigned m = (s->leaves + i) / 2; m > 0; m /= 2) {
		unsigned a = s->winner[2 * m], b = s->winner[2 * m + 1];

		s->winner[m] = s->due[b] < s->due[a] ? b : a;
	}
}

static void make_tournament(struct sim *s)
{
	for (s->leaves = 1; s->leaves < s->n;)
		s->leaves *= 2;
	s->winner = xcalloc(2 * (size_t)s->leaves, sizeof(*s->winner));
	s->due = xcalloc(s->leaves, sizeof(*s->due));
	for (unsigned i = 0; i < s->leaves; i++) {
		s->winner[s->leaves + i] = i;
		s->due[i] = USEC_NEVER;
	}
}

/* Returns a node's mounted keys. After a rotation, metallb-c speakers also get the previous key. */
static struct gsp_keyring keys_of(const struct sim *s, unsigned i, bool changed)
{
	struct gsp_keyring ring = {0};

	if (s->encrypted && changed)
		assert(!gsp_keyring_add(&ring, "the second key!!", 16));
	if (s->encrypted && (!changed || !s->nodes[i].metallb))
		assert(!gsp_keyring_add(&ring, "the first key!!!", 16));
	return ring;
}

static void count_old_key(struct sim *s, const struct message *f)
{
	struct gsp_keyring second = {.keys = {{"the second key!!", 16}}, .n = 1};
	struct buf plain = {0};

	if (s->key_changed && !s->nodes[f->from].metallb && !s->nodes[f->to].metallb &&
	    f->type == PACKET)
		s->n_old_key +=
			gsp_open(&second, f->data.data, f->data.len, "", 0, &plain, NULL) != NULL;
	buf_fini(&plain);
}

static void on_event(struct sim *s, unsigned i, const struct swim_output *o)
{
	unsigned node = (unsigned)strtoul(o->name + strlen("node-"), NULL, 10);

	s->events++;
	if (!s->encrypted || o->type != SWIM_OUT_LEAVE || !s->nodes[node].up)
		return;
	if (s->n_false_deaths++ == 0)
		printf("at %.1f s node-%u falsely declared %s dead\n", (double)s->now / 1e6, i,
		       o->name);
}

static void drain_outputs(struct sim *s, unsigned i)
{
	struct swim_output o;

	while (swim_next_output(s->nodes[i].swim, &o)) {
		struct message f = {.from = i, .data = o.data, .at = s->now + latency(s)};

		if (o.type != SWIM_OUT_PACKET && o.type != SWIM_OUT_DIAL) {
			on_event(s, i, &o);
			buf_fini(&o.data);
			continue;
		}
		f.to = index_of(&o.addr);
		f.id = o.id;
		f.type = o.type == SWIM_OUT_PACKET ? PACKET : REQUEST;
		s->packets++;
		count_old_key(s, &f);
		if (f.type == PACKET && rng_next(&s->rng) % 100 < s->loss)
			buf_fini(&f.data);
		else
			heap_push(s, f);
	}
	update_deadline(s, i);
}

static void deliver_request(struct sim *s, struct message *f)
{
	struct message response = {.from = f->to, .to = f->from, .id = f->id, .type = RESPONSE};

	if (reaches(s, f->from, f->to)) {
		swim_stream_accepted(s->nodes[f->to].swim, s->now, &(struct gsp_framing){0},
				     f->data.data, f->data.len, 0, &response.data);
		drain_outputs(s, f->to);
	}
	response.at = s->now + latency(s);
	heap_push(s, response);
}

static void deliver(struct sim *s, struct message *f)
{
	struct ip from = addr_of(f->from);

	switch (f->type) {
	case PACKET:
		if (reaches(s, f->from, f->to))
			swim_recv_packet(s->nodes[f->to].swim, s->now, &from, 7946, f->data.data,
					 f->data.len);
		break;
	case REQUEST:
		deliver_request(s, f);
		break;
	case RESPONSE:
		if (s->nodes[f->to].up)
			swim_stream_response(s->nodes[f->to].swim, s->now, f->id, f->data.data,
					     reaches(s, f->from, f->to) ? f->data.len : 0, true);
		break;
	}
	if (s->nodes[f->to].swim)
		drain_outputs(s, f->to);
	buf_fini(&f->data);
}

/* Processes events until `end`. */
static void sim_run(struct sim *s, usec_t end)
{
	while (s->now < end) {
		unsigned node = s->winner[1];
		usec_t due = s->due[node] < end ? s->due[node] : end;

		if (s->n_heap && s->heap[0].at <= due) {
			struct message f = heap_pop(s);

			s->now = f.at;
			deliver(s, &f);
			continue;
		}
		if (due > s->now)
			s->now = due;
		if (s->due[node] <= s->now && s->now < end) {
			swim_tick(s->nodes[node].swim, s->now);
			drain_outputs(s, node);
		}
	}
}

static void start(struct sim *s, unsigned i)
{
	struct swim_config cfg = swim_config_lan();
	struct ip seed = addr_of(i ? 0 : 1 % s->n);

	snprintf(cfg.name, sizeof(cfg.name), "node-%u", i);
	cfg.addr = addr_of(i);
	/* Without compression, the simulation runs ten times faster and behaves the same. */
	cfg.compression = false;
	cfg.keyring = keys_of(s, i, s->key_changed);
	s->nodes[i].has_new_key = s->key_changed;
	s->nodes[i].swim = swim_new(&cfg, &s->random, s->now);
	s->nodes[i].up = true;
	swim_join(s->nodes[i].swim, s->now, &seed, 7946);
	drain_outputs(s, i);
}

static void stop(struct sim *s, unsigned i)
{
	s->nodes[i].up = false;
	s->nodes[i].swim = swim_free(s->nodes[i].swim);
	update_deadline(s, i);
}

/*
 * Each running node must consider exactly the reachable nodes usable. Returns the number of wrong
 * entries and prints the first unless `when` is NULL.
 */
static unsigned wrong_views(struct sim *s, const char *when)
{
	unsigned wrong = 0;
	char name[32];

	for (unsigned i = 0; i < s->n; i++) {
		if (!s->nodes[i].up)
			continue;
		for (unsigned j = 0; j < s->n; j++) {
			snprintf(name, sizeof(name), "node-%u", j);
			bool want = reaches(s, i, j);
			bool usable = swim_member_is_usable(s->nodes[i].swim, name);

			if (want == usable)
				continue;
			if (wrong++ == 0 && when)
				printf("%s: node-%u %s node-%u\n", when, i,
				       usable ? "still lists" : "has lost", j);
		}
	}
	return wrong;
}

/* Time to detect a crash: a probe round, the maximum suspicion timeout, and dissemination. */
static usec_t crash_bound(const struct sim *s)
{
	usec_t min = swim_suspicion_min(4, s->n, USEC_PER_SEC);

	return 10 * USEC_PER_SEC + 6 * min + 10 * USEC_PER_SEC;
}

/*
 * Time to detect the loss of half the members. Failed probes worsen a node's health score and slow
 * it to one probe in 8 s. If n/2 nodes pick one of n members at that rate, all have been probed
 * after 16 ln(n 10^6) seconds with probability 1 - 10^-6, and with certainty after one full pass
 * through a member list.
 */
static usec_t partition_bound(const struct sim *s)
{
	double list = 8. * s->n, chance = 16. * log(s->n * 1e6);

	return crash_bound(s) + (usec_t)(fmin(list, chance) * USEC_PER_SEC);
}

/*
 * Returns the time allowed for the next push/pull (full state) exchange. Each node gossips an
 * update to only about 4 log10(n) random members, so some members learn of the update only in that
 * exchange.
 */
static usec_t push_pull_bound(const struct sim *s)
{
	return 30 * USEC_PER_SEC * (usec_t)swim_push_pull_scale(s->n) + 10 * USEC_PER_SEC;
}

/* Runs until all views converge or the timeout expires. Returns the number of wrong entries. */
static unsigned settle(struct sim *s, usec_t timeout, const char *when)
{
	usec_t start = s->now;

	do {
		sim_run(s, s->now + 10 * USEC_PER_SEC);
	} while (s->now - start < timeout && wrong_views(s, NULL) > 0);
	return wrong_views(s, when);
}

static unsigned scenario(struct sim *s)
{
	unsigned wrong = 0, k = s->n / 10 + 1;
	usec_t partitioned_at;

	for (unsigned i = 0; i < s->n; i++) {
		start(s, i);
		sim_run(s, s->now + 20000);
	}
	wrong += settle(s, 90 * USEC_PER_SEC + push_pull_bound(s), "after start");

	for (unsigned i = 0; i < k; i++) /* Crash some nodes. */
		if (s->nodes[1 + i * 7 % (s->n - 1)].up)
			stop(s, 1 + i * 7 % (s->n - 1));
	wrong += settle(s, crash_bound(s) + push_pull_bound(s), "after crashes");

	for (unsigned i = 0; i < s->n; i++) /* Restart the crashed nodes with the same IPs. */
		if (!s->nodes[i].up)
			start(s, i);
	wrong += settle(s, 60 * USEC_PER_SEC + push_pull_bound(s), "after restarts");

	unsigned leaver = 2 % s->n;
	swim_leave(s->nodes[leaver].swim, s->now);
	drain_outputs(s, leaver);
	sim_run(s, s->now + 5 * USEC_PER_SEC);
	stop(s, leaver);
	wrong += settle(s, 30 * USEC_PER_SEC + push_pull_bound(s), "after a leave");

	/* Partition the network. The periodic join later merges the two sides. */
	for (unsigned i = 0; i < s->n; i++)
		s->nodes[i].partition = i % 2;
	partitioned_at = s->now;
	wrong += settle(s, partition_bound(s) + push_pull_bound(s), "in a partition");
	s->slowest = s->now - partitioned_at;
	for (unsigned i = 0; i < s->n; i++)
		s->nodes[i].partition = 0;
	for (int round = 0; round < 3 && wrong_views(s, NULL) > 0; round++) {
		for (unsigned i = 0; i < s->n; i += 3) {
			struct ip other = addr_of((i + 1) % s->n);

			if (s->nodes[i].up) {
				swim_join(s->nodes[i].swim, s->now, &other, 7946);
				drain_outputs(s, i);
			}
		}
		settle(s, 60 * USEC_PER_SEC, NULL);
	}
	wrong += wrong_views(s, "after healing");
	return wrong;
}

/* Runs for one second, in which kubelets mount keys and speakers join missing members. */
static void rotation_step(struct sim *s)
{
	char name[32];

	for (unsigned i = 0; i < s->n; i++) {
		struct node *n = &s->nodes[i];

		if (!n->up || n->metallb)
			continue;
		if (s->key_changed && !n->has_new_key && n->new_key <= s->now) {
			struct gsp_keyring ring = keys_of(s, i, true);

			n->has_new_key = true;
			swim_set_keyring(n->swim, &ring);
		}
		for (unsigned j = 0; j < s->n; j++) {
			struct ip other = addr_of(j);

			snprintf(name, sizeof(name), "node-%u", j);
			if (s->nodes[j].up && !swim_member_is_usable(n->swim, name))
				swim_join(n->swim, s->now, &other, 7946);
		}
		drain_outputs(s, i);
	}
	sim_run(s, s->now + USEC_PER_SEC);
}

static void restart(struct sim *s, unsigned i)
{
	if (!s->nodes[i].up)
		return;
	stop(s, i);
	start(s, i);
}

static unsigned key_scenario(struct sim *s)
{
	unsigned wrong = 0, late = s->n - 1;
	uint64_t packets;

	s->encrypted = true;
	for (unsigned i = 0; i < s->n; i++) {
		s->nodes[i].metallb = i % 4 == 3 && i != late;
		if (i != late)
			start(s, i);
	}
	for (int i = 0; i < 60; i++)
		rotation_step(s);
	wrong += wrong_views(s, "before the key changes");

	s->key_changed = true;
	for (unsigned i = 0; i < s->n; i++)
		s->nodes[i].new_key = s->now + (usec_t)(rng_next(&s->rng) % 120) * USEC_PER_SEC;
	for (unsigned i = 0; i < 180; i++) {
		rotation_step(s);
		if (i == 40)
			start(s, late);
		/*
		 * A restarted MetalLB speaker has only the new key, so wait until its peers have
		 * it.
		 */
		else if (i % 10 == 5 && (i > 120 || !s->nodes[i % s->n].metallb))
			restart(s, i % s->n);
	}
	for (int i = 0; i < 60; i++)
		rotation_step(s);
	wrong += wrong_views(s, "after the key has changed");
	s->n_old_key = 0;
	packets = s->packets;
	for (int i = 0; i < 60; i++)
		rotation_step(s);
	if (s->n_old_key * 20 > s->packets - packets) {
		printf("the old key is still in use\n");
		wrong++;
	}
	return wrong + (unsigned)s->n_false_deaths;
}

static unsigned run_seed(unsigned nodes, uint64_t seed, unsigned loss,
			 unsigned (*run_scenario)(struct sim *), usec_t *slowest)
{
	struct sim s = {.rng = {seed * 0x9e3779b97f4a7c15u + 1}, .n = nodes, .loss = loss};

	s.random = (struct random_source){rng_fill, &s.rng};
	s.nodes = xcalloc(nodes, sizeof(*s.nodes));
	s.now = USEC_PER_SEC;
	make_tournament(&s);
	unsigned wrong = run_scenario(&s);

	if (s.slowest > *slowest)
		*slowest = s.slowest;
	if (wrong)
		printf("seed %llu: %u wrong views\n", (unsigned long long)seed, wrong);
	for (unsigned i = 0; i < nodes; i++)
		if (s.nodes[i].swim)
			stop(&s, i);
	while (s.n_heap)
		buf_fini(&s.heap[--s.n_heap].data);
	free(s.heap);
	free(s.nodes);
	free(s.winner);
	free(s.due);
	return wrong;
}

int main(int argc, char **argv)
{
	bool soak = getenv("METALLB_SOAK");
	unsigned nodes = soak ? 100 : 24, seeds = soak ? 100 : 4, first = 1, loss = 1, bad = 0;

	for (int i = 1; i + 1 < argc; i += 2) {
		unsigned v = (unsigned)strtoul(argv[i + 1], NULL, 10);

		if (strcmp(argv[i], "--nodes") == 0)
			nodes = v;
		else if (strcmp(argv[i], "--seeds") == 0)
			seeds = v;
		else if (strcmp(argv[i], "--first") == 0)
			first = v;
		else if (strcmp(argv[i], "--loss") == 0)
			loss = v;
	}
	assert(nodes > 2 && nodes < 65536);
	usec_t slowest = 0;

	for (unsigned i = 0; i < seeds; i++) {
		bool good = run_seed(nodes, first + i, loss, scenario, &slowest) == 0;

		/* Rotate the key in small clusters, where few nodes can relay indirect probes. */
		for (unsigned n = 3; n <= 12; n += 3)
			good &= run_seed(n, first + i, loss, key_scenario, &slowest) == 0;
		bad += !good;
	}
	printf("%u nodes, %u %% loss: %u seeds passed, %u failed; partition detected within "
	       "%lld s\n",
	       nodes, loss, seeds - bad, bad, (long long)(slowest / USEC_PER_SEC));
	return bad != 0;
}
