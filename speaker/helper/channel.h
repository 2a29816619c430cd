/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Messages on the Unix stream socket between the speaker and a helper. A request is a 32-bit length
 * and a body. A reply is a C value in host format, because both programs come from one build.
 *
 * The functions block. They return false if the other process has closed the channel, or on errors.
 */
#ifndef SPEAKER_HELPER_CHANNEL_H
#define SPEAKER_HELPER_CHANNEL_H

#include "metallb/buf.h"

/* Starts a request in the empty buffer `out`. Append the body, then call channel_request_end(). */
void channel_request_begin(struct buf *out);
void channel_request_end(struct buf *out);

/* Sends `len` bytes, and a copy of the file descriptor `fd` unless it is negative. */
bool channel_send(int channel, const void *data, size_t len, int fd);
/*
 * Receives exactly `len` bytes. If `fd` is not NULL, stores the file descriptor that came with the
 * bytes, which the caller owns, or -1.
 */
bool channel_receive(int channel, void *data, size_t len, int *fd);
/* Appends the body of the next request to `out`. Also fails if the body exceeds `max` bytes. */
bool channel_receive_request(int channel, size_t max, struct buf *out);

#endif
