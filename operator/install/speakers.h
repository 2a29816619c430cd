/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The controller for the MetalLB resource. It applies the speaker DaemonSet and related objects,
 * reverts drift, handles rollouts and removal, and writes the resource's status. Runs
 * only in the leader.
 */
#ifndef OPERATOR_SPEAKERS_H
#define OPERATOR_SPEAKERS_H

#include "metallb/kube_client.h"
#include "metallb/kube_event.h"
#include "operator/install/rollout.h"
#include "operator/options/options.h"

struct crds;
struct password_sync;
struct settings;
struct speakers;

struct speakers_spec {
	struct kube_client *client;
	struct kube_recorder *recorder;
	const struct operator_options *options;
	const char *ns;
	const struct settings *settings;
	const struct password_sync *passwords; /* must sync before speakers are deployed */
	const struct crds *crds;               /* must be installed before speakers are deployed */
	bool (*may_write)(void *user);         /* checked before each write */
	/* Collects additional conditions for the status. */
	void (*extra_conditions)(void *user, struct install_extra_conditions *out);
	void *user;
};

/* Starts the controller. Everything that spec points to is borrowed. */
struct speakers *speakers_new(const struct speakers_spec *spec);
/* Cancels in-flight requests, which the API server may still apply. Accepts and returns NULL. */
struct speakers *speakers_free(struct speakers *s);
/* Schedules a reconciliation. Call this when the settings, CRDs or extra conditions change. */
void speakers_enqueue(struct speakers *s);
/* Reports whether a failed list keeps the controller from installing or updating the speakers. */
bool speakers_cannot_list(const struct speakers *s);

#endif
