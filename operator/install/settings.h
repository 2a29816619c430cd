/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches the MetalLB resources in the operator's namespace. Runs in every replica, because the
 * operator's own settings (log level, load balancer class, BGP backend) apply to webhook servers as
 * well as to the leader.
 */
#ifndef OPERATOR_INSTALL_SETTINGS_H
#define OPERATOR_INSTALL_SETTINGS_H

#include "metallb/api.h"
#include "metallb/config.h"
#include "metallb/kube_client.h"
#include "metallb/kube_store.h"

struct settings;

/* One MetalLB resource. */
struct setting {
	struct metallb *metallb;
	bool has_image; /* The ignored field spec.image is set. */
};

/*
 * Starts the watch. client and ns are borrowed. If `ignored` is set, as it is with Helm, no
 * resource is active, because the speakers would not follow it.
 */
struct settings *settings_new(struct kube_client *client, const char *ns, bool ignored,
			      void (*on_change)(void *user), void *user);
struct settings *settings_free(struct settings *s);
/* Reports whether the initial list has completed. */
bool settings_are_synced(const struct settings *s);
/* Reports whether the initial list keeps failing. */
bool settings_cannot_list(const struct settings *s);
/* Returns the informer's store, whose values are struct setting. */
const struct kube_store *settings_store(const struct settings *s);
/* Returns the active resource, which is named "metallb", or NULL if it does not exist. */
const struct setting *settings_find(const struct settings *s);
/* Returns the decoded active resource, or NULL if it is absent. */
const struct metallb *settings_metallb(const struct settings *s);

/* Parses METALLB_BGP_TYPE or spec.bgpBackend. Returns BACKEND_NATIVE for an unknown value. */
enum bgp_backend settings_backend(const char *text);

#endif
