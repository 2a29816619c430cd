/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's HTTP servers: health and metrics.
 */
#ifndef SPEAKER_SERVERS_H
#define SPEAKER_SERVERS_H

#include "metallb/err.h"
#include "metallb/kube_client.h"
#include "speaker/options/options.h"
#include "speaker/speaker.h"

struct ev_loop;
struct servers;

/* Starts the servers, which borrow all arguments. Returns false and sets `err` on failure. */
bool servers_new(struct ev_loop *loop, struct kube_client *client,
		 const struct speaker_options *opt, struct speaker *speaker, struct servers **out,
		 struct err *err);
struct servers *servers_free(struct servers *s);

#endif
