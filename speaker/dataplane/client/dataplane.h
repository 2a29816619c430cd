/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides on the nftables rules of the speaker (docs/design/dataplane.md), and has metallb-helper
 * install them without waiting for it. Without --data-plane and --default-bypass, this module only
 * reports enabled features that need the data plane.
 */
#ifndef SPEAKER_DATAPLANE_CLIENT_DATAPLANE_H
#define SPEAKER_DATAPLANE_CLIENT_DATAPLANE_H

#include "speaker/dataplane/client/features.h"
#include "speaker/plan/plan.h"

struct dataplane;
struct ev_loop;

/* All pointers are borrowed. */
struct dataplane_options {
	const struct speaker_options *opt;
	struct plan *plan;
	const struct links *links;
	void (*on_problem)(void *user); /* the result of dataplane_problems() has changed */
	void *user;
	int channel; /* to a process that runs dataplane_serve(); unused if there is none */
	void (*on_plan_input)(void *user); /* plan_deadline() may have moved forward; may be NULL */
};

struct dataplane *dataplane_new(struct ev_loop *loop, const struct dataplane_options *options);
/*
 * Frees `d` and deletes the nftables rules, unless the DaemonSet shows that the next speaker pod
 * will adopt them. Waits for the helper. Returns NULL.
 */
struct dataplane *dataplane_free(struct dataplane *d);

/* Schedules an update of the nftables rules that depend on `input`. */
void dataplane_changed(struct dataplane *d, enum dataplane_input input);
/* Schedules an update of the nftables rules that depend on objects of `kind`. */
void dataplane_object_changed(struct dataplane *d, enum api_kind kind);

/* Returns a new JSON array of the enabled features that do not work; see config_state.h. */
json_object *dataplane_problems(const struct dataplane *d);
/* Reports whether a request to the helper is in flight. */
bool dataplane_is_busy(const struct dataplane *d);
/* Updates the metrics. Waits up to 20 ms for current counters, unless the helper is busy. */
void dataplane_sync_metrics(struct dataplane *d);

#endif
