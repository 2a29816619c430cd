/*
 * Writes the additional conditions (see rollout.h) to the MetalLB resource's status while
 * speakers.c, which normally writes the entire status, is not running: on standby or with
 * --manage-speakers=false.
 */
#ifndef OPERATOR_NOTICE_H
#define OPERATOR_NOTICE_H

#include "metallb/kube_client.h"
#include "operator/install/rollout.h"

struct notice;
struct settings;

struct notice_spec {
	struct kube_client *client;
	const char *ns;
	const struct settings *settings;
	bool (*may_write)(void *user);
	/* Collects the current extra conditions. Their strings are borrowed. */
	void (*gather)(void *user, struct install_notices *out);
	void *user;
};

/* Starts the writer. Everything that spec points to is borrowed. */
struct notice *notice_new(const struct notice_spec *spec);
struct notice *notice_free(struct notice *n);
/* Schedules a status update. Call this when the extra conditions or the resource change. */
void notice_touch(struct notice *n);

#endif
