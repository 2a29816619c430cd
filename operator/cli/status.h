/*
 * kubectl metallb status: facts of a cluster as one JSON value, and that value as text. Pure.
 *
 *   {complete, problems: [{check, message, fix, since}], notChecked: [{check, message}],
 *    warnings: [{check, message, fix}], history: [{check, message}], forbidden: [FACT],
 *    speakers: {ready, total}, leader, version,
 *    pools: [{name, freeIPv4, freeIPv6, usedIPv4, usedIPv6}],
 *    nodes: [{name, ready, speaker, health: {state, since, cause, failed}}], probesTruncated,
 *    peers: [{name, address, asn, sessions: [{node, up, error}]}],
 *    services: [{namespace, name, addresses, state, probe,
 *                announcedBy: [{node, protocol, since, probe, interfaces, from, why |
 *                               peers, peersDown}]}]}
 *
 * state: announced, unannounced, pending (no address), noReadyPod or unknown. speakers and leader
 * are null when they are not known, leader is "" when there is none. complete: all was
 * read that tells whether Services are announced.
 */
#ifndef CLI_STATUS_H
#define CLI_STATUS_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "operator/cli/doctor.h"

struct moves;

/* moves: looks, too, and its list is "moves"; NULL: none. */
struct json_object *status_model(const struct doctor_facts *f, struct moves *moves);
/*
 * Returns the entry of "services" for a planned Service (plan_model.h), or NULL; the caller owns
 * it. If an IP is not announced, "why" and "fix" explain it. "nodeProblems" lists failed nodes, and
 * "duplicateOwners" describes a split brain. Removes unsent routes and unconfirmed owners from
 * `planned`.
 */
struct json_object *status_service(const struct doctor_facts *f, struct json_object *planned);
/* 0: nothing is wrong, 1: there are problems, 2: too little could be read to say. */
int status_exit(struct json_object *status);

struct status_look {
	usec_t now; /* 0: not known */
	bool all;   /* every pool and every Service */
	bool coloured;
};
/* Appends the result of status_model() as text, with its control characters escaped. */
void status_format(struct json_object *model, const struct status_look *look, struct buf *out);

#endif
