/*
 * Reports the nodes on which an enabled data plane feature does not work, and why. The source is
 * the speakers' ConfigurationStates.
 */
#ifndef OPERATOR_KEEP_WATCH_H
#define OPERATOR_KEEP_WATCH_H

#include "metallb/kube_client.h"

#define KEEP_WATCH_REASON "PrerequisitesNotMet"

enum keep_watch_what {
	KEEP_WATCH_DATA_PLANE,
	KEEP_WATCH_KEPT,
	KEEP_WATCH_SPREAD,
	KEEP_WATCH_COUNT
};

struct keep_watch;

/* Starts the watch. Calls on_change() when a message changes. client and ns are borrowed. */
struct keep_watch *keep_watch_new(struct kube_client *client, const char *ns,
				  void (*on_change)(void *user), void *user);
/* Returns the affected nodes and reasons (borrowed), or "" if no node reports a problem. */
const char *keep_watch_message(const struct keep_watch *w, enum keep_watch_what what);
struct keep_watch *keep_watch_free(struct keep_watch *w);

#endif
