/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The clients whose segments flow forwarding has forwarded or held, and when each gets a tickle ACK
 * (docs/design/dataplane.md). No I/O.
 */
#ifndef SPEAKER_DATAPLANE_RULES_CLIENTS_H
#define SPEAKER_DATAPLANE_RULES_CLIENTS_H

#include "metallb/table.h"
#include "speaker/dataplane/rules/ruleset.h"
#include "speaker/health/tcp.h"

/* Maps a connection to the sequence and acknowledgment numbers of a recent segment. */
#define SET_CLIENTS "clients"
#define CLIENTS_MAX 65536 /* per IP family */

struct nlmsghdr;

/* Zero-initialize. */
struct clients {
	struct table tickles; /* of struct tcp_segment, by the key of SET_CLIENTS */
	size_t pos;
	unsigned round; /* Each client gets one tickle per round. */
};
void clients_fini(struct clients *c);

/* A netlink_message_fn that adds dumped elements of SET_CLIENTS, and returns to the first round. */
int clients_add_dumped(const struct nlmsghdr *head, void *clients);
/*
 * Returns the next tickle ACK, or NULL at the end of a round. The last round removes all clients.
 */
const struct tcp_segment *clients_next(struct clients *c);

#endif
