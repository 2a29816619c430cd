/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manages the life of the static plan: loads and reloads its files, logs its problems, and decides
 * when the process may exit. No I/O.
 */
#ifndef SPEAKER_STATIC_SUPERVISOR_H
#define SPEAKER_STATIC_SUPERVISOR_H

#include "speaker/static/plan.h"

#define STATIC_RELOAD_INTERVAL (1 * USEC_PER_SEC)
#define STATIC_STOP_TIMEOUT    (500 * USEC_PER_MSEC) /* for peers to learn of the restart */

struct static_files {
	struct buf text; /* the content of the configuration file */
	struct static_keys keys;
};

/* Set the first group of fields, whose pointers are borrowed, and zero the rest. */
struct static_supervisor {
	const char *path; /* of the configuration file */
	/* Replaces `out` with a file's content. Returns false and sets `err` on failure. */
	bool (*read)(const char *path, struct buf *out, struct err *err);

	struct static_plan *plan; /* NULL before static_supervisor_start() */
	struct table problems;    /* see static_problems() */
	struct static_files applied, pending;
	struct err config_error;
	usec_t reload_at;     /* Set it to 0 to read the files in the next run. */
	usec_t forward_until; /* 0 if no forwarding rules exist */
	usec_t stop_at;
};

/* Reads both files. Returns the configuration, which the caller owns, or NULL and an error. */
struct static_config *static_supervisor_load(struct static_supervisor *s, struct err *err);
/*
 * Returns this node's name, borrowed from `cfg`: the member `name` or, if `name` is "", the first
 * member whose address is local. Returns NULL and an error if there is no such member.
 */
const char *static_self_find(const struct static_config *cfg, const char *name,
			     const struct static_host *host, struct err *err);
/* Creates the plan. Takes ownership of `cfg`, the result of static_supervisor_load(). */
void static_supervisor_start(struct static_supervisor *s, const struct static_engines *engines,
			     const char *name, struct static_config *cfg, usec_t now);
/* Frees the plan and everything else that the supervisor owns. */
void static_supervisor_fini(struct static_supervisor *s);

/*
 * Reloads the files if that is due, runs the plan, and adds changes of `problems` to the plan's
 * log. Returns the next deadline.
 */
usec_t static_supervisor_run(struct static_supervisor *s, usec_t now);
/* Notes that forwarding rules were installed, and are needed until the time `until`. */
void static_supervisor_forwarding(struct static_supervisor *s, usec_t until);
/* Returns true once when all forwarding rules have expired, and the caller should delete them. */
bool static_supervisor_forwarding_ended(struct static_supervisor *s, usec_t now);
/* Begins to stop. Returns false, and does nothing, if the supervisor is already stopping. */
bool static_supervisor_stop(struct static_supervisor *s, usec_t now);
/* Reports whether the process may exit: the peers know of the stop, or the wait has timed out. */
bool static_supervisor_is_done(const struct static_supervisor *s, usec_t now);

/* Reports whether two reads of the files have the same content. */
bool static_files_equal(const struct static_files *a, const struct static_files *b);

#endif
