/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs gossip and heartbeats on their sockets, loads their settings and keys from mounted files,
 * and exports their metrics. The membership logic is in plan/membership/members.c.
 */
#ifndef SPEAKER_MEMBERS_IO_H
#define SPEAKER_MEMBERS_IO_H

#include "metallb/err.h"
#include "speaker/plan/plan.h"

#define KEY_RELOAD_INTERVAL_S 15 /* seconds between reads of the mounted Secret */

struct ev_loop;
struct members_io;

/* Reports whether gossip is configured and its key, if one is required, is available. */
bool members_io_can_start(const struct speaker_options *opt);

struct members_io_options {
	const struct speaker_options *opt;
	struct plan *plan;
	const struct links *links;
	void (*on_output)(void *user); /* The plan received input and may have output to flush. */
	void *user;
};
/*
 * Starts gossip if it is configured, or as soon as a missing key appears. Returns false and sets
 * `err` on failure. The caller frees *out in either case.
 */
bool members_io_new(struct ev_loop *loop, const struct members_io_options *options,
		    struct members_io **out, struct err *err);
/* Stops gossip and heartbeats. Call before plan_free(). Accepts and returns NULL. */
struct members_io *members_io_free(struct members_io *io);
/* Returns why the heartbeat port is not open (borrowed), or "". */
const char *members_io_heartbeat_error(const struct members_io *io);
/* Sends pending gossip and health packets. Call it after any input to the plan. */
void members_io_flush(struct members_io *io);
/* Updates the gossip and heartbeat metrics. Call before each scrape. */
void members_io_sync_metrics(const struct members_io *io);

#endif
