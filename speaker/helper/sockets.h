/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens the sockets that need NET_RAW or NET_BIND_SERVICE, or that the speaker's sandbox denies.
 */
#ifndef SPEAKER_HELPER_SOCKETS_H
#define SPEAKER_HELPER_SOCKETS_H

#include "speaker/helper/request.h"

/*
 * Returns a nonblocking socket that the caller owns, or -errno. A packet socket is bound, and has a
 * locked filter, so that it receives only its own protocol even if it is bound again.
 */
int sockets_open(const struct socket_spec *spec);
/* Closes a socket after a failed call, and returns that call's -errno. */
int socket_fail(int fd);
/* Sets a socket option of type int. Returns 0 or -errno. */
int socket_set_int(int fd, int level, int option, int value);

#endif
