/*
 * Writes the extra conditions, such as Layer2Degraded (see rollout.h), to the MetalLB resource's
 * status. Used only with --manage-speakers=false; otherwise speakers.c writes the entire status.
 */
#ifndef OPERATOR_INSTALL_CONDITION_WRITER_H
#define OPERATOR_INSTALL_CONDITION_WRITER_H

#include "metallb/kube_client.h"
#include "operator/install/rollout.h"

struct condition_writer;
struct settings;

struct condition_writer_spec {
	struct kube_client *client;
	const char *ns;
	const struct settings *settings;
	bool (*may_write)(void *user);
	/* Collects the current extra conditions. Their strings are borrowed. */
	void (*collect)(void *user, struct install_extra_conditions *out);
	void *user;
};

/* Starts the writer. Everything that spec points to is borrowed. */
struct condition_writer *condition_writer_new(const struct condition_writer_spec *spec);
struct condition_writer *condition_writer_free(struct condition_writer *n);
/* Schedules a status update. Call this when the extra conditions or the resource change. */
void condition_writer_enqueue(struct condition_writer *n);

#endif
