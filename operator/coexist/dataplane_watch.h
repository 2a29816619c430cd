/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports the nodes on which an enabled data plane feature does not work, and why. The source is
 * the speakers' ConfigurationStates.
 */
#ifndef OPERATOR_COEXIST_DATAPLANE_WATCH_H
#define OPERATOR_COEXIST_DATAPLANE_WATCH_H

#include "metallb/config_state.h"
#include "metallb/kube_client.h"

#define DATAPLANE_WATCH_REASON "PrerequisitesNotMet"

struct dataplane_watch;

/* Starts the watch. Calls on_change() when a message changes. client and ns are borrowed. */
struct dataplane_watch *dataplane_watch_new(struct kube_client *client, const char *ns,
					    void (*on_change)(void *user), void *user);
/* Returns the affected nodes and reasons (borrowed), or "" if no node reports a problem. */
const char *dataplane_watch_message(const struct dataplane_watch *w,
				    enum dataplane_feature feature);
struct dataplane_watch *dataplane_watch_free(struct dataplane_watch *w);

#endif
