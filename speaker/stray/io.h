/*
 * The rules for strays in this node's kernel: made when the plan is, renewed, taken away at the
 * end. NULL is fine everywhere and does nothing.
 */
#ifndef SPEAKER_STRAY_IO_H
#define SPEAKER_STRAY_IO_H

#include "speaker/stray/gather.h"

struct ev_loop;
struct stray_io;

struct stray_io_options {
	const struct options *opt;
	struct plan *plan;
	const struct links *links;
	void (*on_problem)(void *user); /* stray_io_problem() is another */
	void *user;
};

/* NULL without --keep-connections. */
struct stray_io *stray_io_new(struct ev_loop *loop, const struct stray_io_options *options);
/*
 * The rules stay for the next speaker of this node when there will be one that wants them: they
 * work on for five minutes.
 */
struct stray_io *stray_io_free(struct stray_io *io);
/* Returns CONFIG_STATE_NOT_KEPT followed by the reason, or "" if there is no problem. */
const char *stray_io_problem(const struct stray_io *io);
/* The rules are there: other nodes can be sent connections of this one. Not known at first. */
enum stray_io_state { STRAY_IO_STARTING, STRAY_IO_ON, STRAY_IO_OFF };
enum stray_io_state stray_io_state(const struct stray_io *io);
const struct stray_nodes *stray_io_nodes(const struct stray_io *io);
/* Rules stay in the kernel when this speaker ends: the next one wants them, too. */
bool stray_io_leaves_rules(const struct stray_io *io);
void stray_io_sync_metrics(struct stray_io *io);

#endif
