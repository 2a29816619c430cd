/*
 * Packets from the middle of connections that this node does not know (strays): after an address
 * has moved, the node that knows the connection gets them. Rules in the kernel do it:
 *
 *	this node		a stray is copied to all peers, marked "whose?", and dropped
 *	the one that knows it	takes the mark off, goes on with the packet, and sends a copy back,
 *				marked "mine"
 *	this node		copies what follows to that peer alone, marked "yours"
 *	the others		drop what is marked and unknown to them
 *
 * A connection that no node claims within ASK_MS is reset. A segment that carries a mark (mark.h)
 * is never copied again. The rules expire unless the speaker renews them.
 *
 * Here: what is wanted and what the kernel has, to the messages that make them equal. Pure.
 */
#ifndef SPEAKER_STRAY_RULES_H
#define SPEAKER_STRAY_RULES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/ip.h"
#include "speaker/layer2/frame.h"

#define STRAY_TABLE     "metallb"
#define STRAY_PEERS_MAX 250
#define STRAY_MACS_MAX  16

/* Counters in the kernel, one of each family. */
enum stray_counter {
	STRAY_ASKED,     /* packets for which all peers were asked */
	STRAY_FORWARDED, /* copied to the peer that knows their connection */
	STRAY_TAKEN,     /* of a peer, and known here */
	STRAY_UNKNOWN,   /* of a peer, and not known here */
	STRAY_RESET,     /* no node knew the connection */
	STRAY_LIMITED,   /* dropped: too many */
	STRAY_UNTRACKED, /* to a Service, and kept from connection tracking: nothing can work */
	STRAY_COUNTERS
};
extern const char *const stray_counter_names[STRAY_COUNTERS];

/* A TCP port of a Service's address. */
struct stray_port {
	struct ip ip;
	uint16_t port;
};

/* Another node. IP_NONE: it is not reached in that family. */
struct stray_peer {
	struct ip v4, v6;        /* its own addresses, or in the tunnel */
	struct ip local, remote; /* the ends of the tunnel; IP_NONE: it is reached without */
	struct mac macs[STRAY_MACS_MAX]; /* with `remote`, the first is for the tunnel */
	size_t n_macs;
};

struct stray_rules;

struct stray_rules *stray_rules_new(void);
struct stray_rules *stray_rules_free(struct stray_rules *r);

/* Both are copied; any order, twice the same is fine. */
void stray_rules_set_ports(struct stray_rules *r, const struct stray_port *ports, size_t n);
void stray_rules_set_peers(struct stray_rules *r, const struct stray_peer *peers, size_t n);

/* The next transaction; false: nothing is due. Answer with stray_rules_done(). */
bool stray_rules_output(struct stray_rules *r, usec_t now, struct buf *out);
/* ok: the kernel has it. Else all is made anew: at once where rules were there, later otherwise. */
void stray_rules_done(struct stray_rules *r, bool ok, usec_t now);
/* The kernel has rules by what it last answered. */
bool stray_rules_are_made(const struct stray_rules *r);
/* Something else has removed them (nft flush ruleset). */
void stray_rules_lost(struct stray_rules *r);
usec_t stray_rules_deadline(const struct stray_rules *r);

/* The transaction after which nothing is left, whatever there was. */
void stray_rules_remove(struct buf *out);

#endif
