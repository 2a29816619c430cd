/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's side of privilege separation (docs/design/privilege-separation.md): starts the
 * helper processes and sends them requests. The state is process-wide.
 */
#ifndef SPEAKER_HELPER_CLIENT_H
#define SPEAKER_HELPER_CLIENT_H

#include "metallb/err.h"
#include "speaker/helper/request.h"

struct ev_loop;

/*
 * Runs HELPER_PROGRAM from this program's directory, and waits until it is confined. Call before
 * sandbox_enter(), once for either the sockets or the static role, and at most once for the data
 * plane.
 */
bool helper_start(enum helper_role role, const char *log_level, const char *log_format,
		  struct err *err);
/* Exits like helper_lost() as soon as a helper exits. `loop` must be libev's default loop. */
void helper_watch(struct ev_loop *loop);
/*
 * Closes the channels, and waits until the helpers have finished their requests and exited. Logs
 * an error and returns false if a helper has crashed.
 */
bool helper_stop(struct ev_loop *loop);
/*
 * Handles the failure of `channel`: logs its helper's signal or exit status, and exits. A confined
 * speaker cannot start another helper, so it must be restarted. As after a crash, it withdraws
 * nothing.
 */
[[noreturn]] void helper_lost(int channel);

/* Returns the borrowed channel to the data plane's helper, or -1 if there is none. */
int helper_data_plane_channel(void);

/*
 * Returns a nonblocking socket that the caller owns, or -errno. A program that has not started a
 * helper, such as a test, opens the socket itself.
 */
int helper_open_socket(const struct socket_spec *spec);
/*
 * Like helper_open_socket(), for a TCP or UDP socket with the arguments of socket(2). Only a socket
 * that is bound to a `device` needs the helper; "" stands for none.
 */
int helper_open_ip_socket(int domain, int type, const char *device);

/* Sends a request of the static mode, and blocks like a system call. Returns 0 or -errno. */
int helper_call(const struct helper_request *request);
/* Like helper_call(), but stores up to `max` items of `size` bytes and returns their number. */
int helper_call_list(const struct helper_request *request, void *items, size_t size, size_t max);
/* Sends a request that has no reply. The helper logs errors. */
void helper_post(const struct helper_request *request);

#endif
