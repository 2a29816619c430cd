/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Marks the pods of dead nodes as not ready (markPodsNotReady). Runs in every operator replica,
 * because the leader may be on the dead node. Each write is conditional on the pod's
 * resourceVersion, so only one replica's write succeeds.
 */
#ifndef OPERATOR_READINESS_CONTROLLER_H
#define OPERATOR_READINESS_CONTROLLER_H

#include "metallb/kube_client.h"

struct readiness_controller;

/*
 * Starts the watches. The speakers are the pods in namespace `ns` that run as the ServiceAccount
 * `speaker_account`. `client` and `ns` are borrowed.
 */
struct readiness_controller *readiness_controller_new(struct kube_client *client, const char *ns,
						      const char *speaker_account);
/* Cancels all requests. Accepts and returns NULL. */
struct readiness_controller *readiness_controller_free(struct readiness_controller *c);

#endif
