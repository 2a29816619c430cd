/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the plan (the speaker's decision logic, plan/plan.h) to the API server, the kernel and
 * the other speakers. While the API server is unreachable, the speaker continues from its cache.
 */
#ifndef METALLB_SPEAKER_SPEAKER_H
#define METALLB_SPEAKER_SPEAKER_H

#include "metallb/buf.h"
#include "metallb/kube_client.h"
#include "speaker/net/exclude.h"
#include "speaker/options/options.h"

struct speaker;

/* Starts the speaker, which borrows all arguments. Returns false and sets `err` on failure. */
bool speaker_new(struct ev_loop *loop, struct kube_client *client,
		 const struct speaker_options *opt, const struct exclude *exclude,
		 struct speaker **out, struct err *err);
struct speaker *speaker_free(struct speaker *s);
/* Starts a graceful shutdown. The node keeps announcing during the handover. */
void speaker_shutdown(struct speaker *s);
/* Reports whether the handover is complete or has timed out, so that the process can exit. */
bool speaker_can_exit(const struct speaker *s);
/* Reports whether the initial announcements have been applied. Once true, it stays true. */
bool speaker_is_ready(const struct speaker *s);
/* Appends the JSON response for /status to `out`. */
void speaker_report(const struct speaker *s, struct buf *out);
/* Collects the metrics from all components. Call it before each scrape. */
void speaker_sync_metrics(const struct speaker *s);

#endif
