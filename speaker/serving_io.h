/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends the polls of speaker/plan/delivery/serving.h to the service proxy on this node, with HTTP.
 * Only the status code of a reply is used.
 */
#ifndef SPEAKER_SERVING_IO_H
#define SPEAKER_SERVING_IO_H

#include "metallb/err.h"
#include "speaker/plan/delivery/serving.h"

struct ev_loop;

/*
 * Creates the poller, which borrows `serving`. `on_result` is called from the event loop after each
 * serving_poll_finished(). Returns NULL and sets `err` if libcurl fails to initialize.
 */
struct serving_io *serving_io_new(struct ev_loop *loop, struct serving *serving,
				  void (*on_result)(void *user), void *user, struct err *err);
/* Cancels the pending requests. Accepts and returns NULL. */
struct serving_io *serving_io_free(struct serving_io *io);
/* Starts the polls that are due. Call at serving_poll_deadline(). */
void serving_io_flush(struct serving_io *io, usec_t now);

#endif
