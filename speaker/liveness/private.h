/*
 * Inside the detector: its state, shared by liveness.c (inputs, time), session.c (what comes from a
 * peer and goes to it), check.c (peers in doubt), verdict.c (the ring, who is dead), awake.c (who
 * has to be looked at) and ports.c (which ports are closed).
 *
 * Times are the process's own, but for those that are due: session_time() leaves out what it did
 * not run.
 */
#ifndef LIVENESS_PRIVATE_H
#define LIVENESS_PRIVATE_H

#include "metallb/deadlines.h"
#include "metallb/list.h"
#include "metallb/table.h"
#include "speaker/bfd/session.h"
#include "speaker/gossip/peer_keys.h"
#include "speaker/liveness/liveness.h"

#define INTERVAL_MAX   (2 * USEC_PER_SEC) /* of heartbeats, where it is not set */
#define HELLO_INTERVAL (1 * USEC_PER_SEC)
#define HELLO_MIN      (50 * USEC_PER_MSEC) /* between two to one peer */
#define BEAT_MIN       (1 * USEC_PER_MSEC)  /* between two heartbeats of a peer */
#define ASK_INTERVAL   (100 * USEC_PER_MSEC)
#define ASK_TRIES      3
#define ASK_MIN        (5 * USEC_PER_MSEC)   /* between two to one peer */
#define ASK_AGAIN      (200 * USEC_PER_MSEC) /* those in trouble */
#define LOOK_AGAIN     (1 * USEC_PER_SEC)    /* whether any are */
#define ANSWERS_MAX    500                   /* each second */
#define QUESTIONS_MAX  64                    /* about addresses, at once */
#define POKES          3
#define VOTES          2 /* so many miss a node that is dead, where so many can tell */
#define PAUSE_MIN      (10 * USEC_PER_MSEC) /* lateness that counts as not having run */
#define FORGET         (600 * USEC_PER_SEC)
#define MISSED_FOR     (30 * USEC_PER_SEC) /* by then gossip has given it up everywhere */
#define TELLS_WITHIN   (3 * USEC_PER_SEC)  /* of itself, after it was found */
#define FOUND_AGAIN    (5 * USEC_PER_SEC)  /* between two calls to join a node */

/* A peer in doubt. */
struct check {
	usec_t due; /* the next round of questions; USEC_NEVER: it is in none */
	usec_t since;
	unsigned rounds;
	usec_t acked, echoed;       /* the last gossip ping and echo that came back */
	usec_t echo_since, refused; /* the first echo, and refusal, in a row */
	usec_t echo_asked;          /* the first request without an answer; 0: none */
	usec_t gone;                /* when the node itself last did not answer for a while */
	bool taken;                 /* a connection, and nothing came by it */
};

struct peer {
	char name[LIVENESS_NAME_MAX + 1];
	uint64_t order; /* place on the ring */
	struct ip addr;
	bool listed;
	enum liveness_gossip gossip;
	usec_t gossip_since, ready_since, unlisted_since;
	bool suspect, udp_closed, ready, beats; /* as in liveness_member */
	bool usable;                            /* stands on the ring */
	bool near;                              /* a neighbour there */
	size_t place;
	usec_t near_since;
	bool awake;
	struct deadline sleeps; /* until then, when it is not awake */
	bool takes;             /* it counts, and would take an address that another node keeps */
	usec_t found_due;       /* when to call again for joining it */
	struct gsp_peer_keys keys;

	/* The handshake: a token is good for one session, so nothing recorded can begin another. */
	uint64_t issued;           /* what the next session of this peer must carry */
	uint64_t session;          /* the peer's, 0: none */
	uint64_t token_in;         /* what it must carry in this session */
	uint64_t token_out;        /* what we must carry */
	uint64_t offered;          /* by the peer's last greeting */
	uint64_t newest;           /* the highest counter heard in this session */
	uint64_t process, greeted; /* the session that is proven to run; its newest greeting */
	usec_t hello_due, replied; /* the next greeting; the last one that was an answer */
	struct bfd_session bfd;    /* with a session */
	usec_t heard;              /* the last proof that it runs on this port; 0: never */
	usec_t lapsed;             /* the one that was too old when it was called dead or away */
	struct check check;
	bool missed;     /* it answers this node on no way */
	size_t reports;  /* peers that report this node as down */
	size_t n_silent; /* ... and such as miss its node, too */

	struct liveness_state *state; /* NULL: it never said */
	uint32_t generation;
	uint32_t knows;   /* of what this node says of itself: that of the last answer to it */
	bool unanswered;  /* the last questions all were: what it says of itself may be old */
	bool told, stays; /* it has said whether it stays; as it last said */
	bool lost;        /* found dead since: when it is back, it holds nothing */
	bool goes_on;     /* its node does, with or without it, or may yet say so */

	uint64_t nonce; /* of the question it has not answered yet; 0: none */
	unsigned tries;
	usec_t ask_due, ask_last; /* ask_due USEC_NEVER: no question */

	uint64_t spoke; /* the session of the process that said `state` */

	enum liveness_verdict verdict;
	usec_t counts_since;
	usec_t closed[LIVENESS_PORT_COUNT]; /* since then; 0: open, as far as known */
};

/* What was last told of a port. */
struct notice {
	char *names;
	usec_t when;
};

struct question {
	char name[LIVENESS_NAME_MAX + 1];
	struct ip ip;
	uint64_t nonce;
	unsigned tries;
	usec_t due;
};

struct liveness {
	struct liveness_config cfg;
	const struct random_source *random;
	uint64_t session, counter;
	struct liveness_state self;
	uint32_t generation;
	bool leaving;

	struct table names; /* -> struct peer */
	struct peer **ring; /* usable peers in ring order; `own` is this node's place among them */
	size_t n_ring, cap_ring, own;
	bool alone; /* no neighbour is heard, so none can be asked about the others */
	struct peer **awake;
	size_t n_awake, cap_awake;
	struct deadlines asleep;
	size_t n_takers; /* peers that `take` */

	struct question questions[QUESTIONS_MAX];
	size_t n_questions;

	usec_t born;
	usec_t planned; /* when tick was to be called */
	usec_t resumed; /* when this process last ran again after a pause */
	usec_t woke;    /* ... and after one that others may have taken for its end */
	usec_t missed;  /* how long it has not run, all in all */
	size_t n_checked;
	struct notice notices[LIVENESS_PORT_COUNT];
	usec_t notices_due;
	usec_t trouble_due;
	usec_t poke_due;
	unsigned pokes_left;
	usec_t answers_since;
	unsigned n_answers;

	struct liveness_output *outputs;
	size_t n_outputs, cap_outputs, next_output;
};

/* Time as the sessions see it: without what was missed. */
static inline usec_t session_time(const struct liveness *l, usec_t now)
{
	return now - l->missed;
}

struct peer *peer_find(const struct liveness *l, const char *name);
struct liveness_output *output_add(struct liveness *l, enum liveness_output_type type);
struct liveness_output *peer_output(struct liveness *l, enum liveness_output_type type,
				    const struct peer *p);
void drop(struct liveness *l, const char *why);
void changed(struct liveness *l);
/* What this node says of itself is another: poke everybody. */
void self_changed(struct liveness *l, usec_t now);
/* At the beginning and the end of every input. */
void clock_advance(struct liveness *l, usec_t now);
void conclude(struct liveness *l, usec_t now);

/* session.c */
uint64_t random_token(struct liveness *l); /* never 0 */
/*
 * Heartbeats to all neighbours leave together, and soon after one has come: so whole clusters get
 * into step, and a node wakes once for what it sends and hears.
 */
void beats_join(struct liveness *l, usec_t now);
void peer_recv(struct liveness *l, struct peer *p, const struct liveness_message *m, usec_t now);
void peer_ask(struct liveness *l, struct peer *p, usec_t now);
void peer_tick(struct liveness *l, struct peer *p, usec_t now);
usec_t peer_deadline(const struct liveness *l, const struct peer *p);
void peer_poke(struct liveness *l, struct peer *p);
void peer_session_end(struct peer *p);
/* It runs, and gossip does not count it: have it joined. */
void peer_found(struct liveness *l, struct peer *p, usec_t now);
void question_send(struct liveness *l, struct question *q, usec_t now);

/* check.c */
/* Has it proven lately, on the heartbeats' port, that it runs. */
bool peer_is_heard(const struct liveness *l, const struct peer *p, usec_t now);
/* Ask on if it is in doubt. */
void check_update(struct liveness *l, struct peer *p, usec_t now);
void check_reset(struct peer *p);
/* Another process may run: what spoke against the last one does not count. */
void check_renew(struct peer *p);
enum judge_ping check_ping(const struct liveness *l, const struct peer *p, usec_t now);
bool is_awaited(const struct liveness *l, const struct peer *p, usec_t now);
/* As it last said whether its node stays; by its pod, as long as it has said nothing. */
static inline bool peer_stays(const struct peer *p)
{
	return p->told ? p->stays : p->beats;
}

/* Its node may keep what it holds while no speaker runs there. */
bool may_stay(const struct liveness *l, const struct peer *p, usec_t now);
bool check_echo(const struct liveness *l, const struct peer *p, usec_t now);
/* Is its pod Ready, and not only because Kubernetes has not noticed yet that its node was away. */
bool check_ready(const struct liveness *l, const struct peer *p, usec_t now);

/* It counts, and would take an address that another node keeps. */
bool peer_takes(const struct liveness *l, const struct peer *p, usec_t now);

/* awake.c */
/* Look at it from now on: something about it is new. */
void peer_wake(struct liveness *l, struct peer *p);
/* Those that it misses: its word counts, or counts no more. */
void named_wake(struct liveness *l, const struct peer *p);
void peers_wake_due(struct liveness *l, usec_t now);
/* Those about which nothing can change for a while need not be looked at. */
void peers_settle(struct liveness *l, usec_t now);
void peer_forget(struct liveness *l, struct peer *p); /* it is about to be freed */

/* ports.c */
/* For so long that it is no passing fault. */
bool port_is_closed(const struct liveness *l, const struct peer *p, enum liveness_port port,
		    usec_t now);
void ports_update(struct liveness *l, usec_t now);
void ports_fini(struct liveness *l);

/* verdict.c */
void ring_rebuild(struct liveness *l, usec_t now);
void verdicts_update(struct liveness *l, usec_t now);
uint64_t ring_order(const char *name);

#endif
