/*
 * Gossip and heartbeats on their sockets, with the settings and keys from the mounted files, and
 * their metrics. Who counts is decided in plan/members.c.
 */
#ifndef SPEAKER_MEMBERS_IO_H
#define SPEAKER_MEMBERS_IO_H

#include "metallb/err.h"
#include "speaker/plan/plan.h"

struct ev_loop;
struct members_io;

/* Gossip is configured, and its key is there if it needs one. */
bool members_io_can_begin(const struct options *opt);

struct members_io_options {
	const struct options *opt;
	struct plan *plan;
	const struct links *links;
	void (*on_output)(void *user); /* the members have been told something */
	void (*on_keys)(void *user);   /* ... and have other keys */
	void *user;
};
/* false with the reason when gossip cannot be started. A key that is missing is waited for. */
bool members_io_new(struct ev_loop *loop, const struct members_io_options *options,
		    struct members_io **out, struct err *err);
/* Before the members. */
struct members_io *members_io_free(struct members_io *io);
/* After any input to the members: send what the engines want sent. */
void members_io_flush(struct members_io *io);
void members_io_sync_metrics(const struct members_io *io);

#endif
