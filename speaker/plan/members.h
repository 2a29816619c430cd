/*
 * Which nodes have a live speaker: by gossip and heartbeats where they are configured, else by the
 * readiness of the speaker pods. Ties the two engines together: what one finds out is fed to the
 * other. Pure; the shell sends what the engines put out.
 */
#ifndef SPEAKER_PLAN_MEMBERS_H
#define SPEAKER_PLAN_MEMBERS_H

#include "metallb/announce.h"
#include "metallb/news.h"
#include "metallb/world.h"
#include "speaker/gossip/swim.h"
#include "speaker/liveness/liveness.h"
#include "speaker/net/links.h"
#include "speaker/options.h"

struct json_object;
struct losses;
struct members;

struct members_answer {
	const char *node;
	struct ip ip;
	bool answered, announces;
	uint64_t claim; /* with `announces` */
	usec_t now;
};

struct members_callbacks {
	void (*on_change)(void *user); /* the list may be another now */
	/* Another speaker announces the address, does not, or does not answer. */
	void (*on_answer)(void *user, const struct members_answer *answer);
	/* It asks about an address, which it has itself or not. */
	void (*on_asked)(void *user, const char *node, const struct ip *ip, bool announces,
			 usec_t now);
	/* This node's claim to the address; 0: it does not announce it. */
	uint64_t (*claim)(void *user, const struct ip *ip, usec_t now);
	/* This process did not run: others may have taken over. */
	void (*on_paused)(void *user, usec_t now);
	void *user;
};

/* All is borrowed. Without gossip at first: the pods' readiness counts. waits: nothing is to be
 * decided before gossip knows its members. */
struct members *members_new(const struct options *opt, bool waits, struct news *news,
			    const struct members_callbacks *cb);
struct members *members_free(struct members *m);

/* ---- inputs ---- */

/* Gossip begins; both engines are borrowed and outlive this. own, port: where it is heard. */
void members_begin(struct members *m, struct swim *swim, struct liveness *liveness,
		   const struct ip *own, uint16_t port, usec_t now);
/* The keys in the mounted Secret; those in use stay readable for a while. false: they are as
 * before. */
bool members_set_keys(struct members *m, const struct gsp_keyring *keys);
/* Heartbeats are sent from now on. */
void members_speak(struct members *m, usec_t now);
/* Outputs of the engines that no packet is made of. */
void members_gossiped(struct members *m, const struct swim_output *o, usec_t now);
void members_detected(struct members *m, const struct liveness_output *o, usec_t now);
/* Pods are known, or have changed: join those that are no members yet. */
void members_set_pods(struct members *m, const struct world *w, usec_t now);
/* This node's interfaces changed; able: it would announce now what it is elected for. */
void members_set_self(struct members *m, const struct links *links, bool able, usec_t now);
/* By this node's Node object. The others are told. */
void members_set_network(struct members *m, bool available, usec_t now);
/* This node has the rules for strays (stray/rules.h), or has them no more. */
void members_set_strays(struct members *m, bool there, usec_t now);
void members_tick(struct members *m, usec_t now); /* at members_deadline() */
usec_t members_deadline(const struct members *m);
/* When this process last ran again after a pause; 0: never. What it holds of them is of before. */
usec_t members_woke(const struct members *m, usec_t now);
/* Say goodbye to the others; true once they can have heard it. stays: this node keeps its addresses
 * without a speaker. */
void members_leave(struct members *m, bool stays, usec_t now);
bool members_has_left(const struct members *m);

/* ---- answers ---- */

/*
 * The list can be trusted: with gossip, once a first exchange worked, there is nobody to exchange
 * with, or that took too long. Deciding before would claim every address for the only node known.
 */
bool members_is_settled(const struct members *m);
/* Without nodes whose speaker says that they have no network. */
struct strs members_list(const struct members *m, const struct world *w, struct arena *a);
/* A node that counts and does not say whether it has one; NULL: all do. */
const char *members_untold(const struct members *m);
/*
 * Nodes without a speaker that go on and keep what they answer for. None as long as any member
 * would not let them: MetalLB's speakers take over at once, and all have to come to the same
 * result.
 */
struct strs members_away(const struct members *m, struct arena *a, usec_t now);
bool members_leave_addresses(const struct members *m,
			     usec_t now); /* ... and there is no such member */
/* How members were lost, and for how long this process did not run. */
const struct losses *members_losses(const struct members *m);
/* No speaker takes an address that another node keeps: see holders.h. */
bool members_keep_addresses(const struct members *m);
/* For liveness_config.claim, with the members as its user. */
uint64_t members_claim(void *members, const struct ip *ip, usec_t now);
/* When a member was last found dead or gone; 0: never, or taken before. */
usec_t members_take_loss(struct members *m);
/* Interfaces without carrier, of all nodes. In `a`. */
const struct announce_lost *members_lost(const struct members *m, const struct links *links,
					 struct arena *a, size_t *n);
/* The speaker with this hardware address; NULL when none said so. */
const char *members_node_of_mac(const struct members *m, const struct mac *mac);
/* The next other node; NULL at the end. state: NULL until the speaker that runs there has told it.
 */
const char *members_next(const struct members *m, size_t *pos, enum liveness_verdict *verdict,
			 const struct liveness_state **state);
/* All speakers have told it. */
bool members_are_told(const struct members *m);
/* Ask it about an address. true: a question goes from own to other, the first in a while. */
bool members_ask(struct members *m, const char *node, const struct ip *ip, struct ip *own,
		 struct ip *other, usec_t now);
/* Where the speakers gossip; 0 without. */
uint16_t members_port(const struct members *m);
/* The keys of gossip; empty without any. */
const struct gsp_keyring *members_keyring(const struct members *m);
/* What is held of the other speakers, into `to` as "speakers". */
void members_report(const struct members *m, struct json_object *to);

#endif
