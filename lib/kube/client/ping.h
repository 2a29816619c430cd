/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks a connection with HTTP/2 PINGs (RFC 9113, section 6.7). Unlike TCP keepalives, PINGs
 * detect a server that hangs while its kernel still replies, and they reset the idle timer of a TCP
 * proxy. Private to http_pool.c.
 *
 * libcurl does not report the replies to PINGs, so any data that the socket receives counts as a
 * reply. Silence is measured by counting calls of ping_has_timed_out(), not with the clock, so a
 * pause of this process counts as one interval at most.
 */
#ifndef LIB_KUBE_CLIENT_PING_H
#define LIB_KUBE_CLIENT_PING_H

#include <curl/curl.h>
#include <stdint.h>

/* A server has 15 s to reply, as with client-go. A hang is thus detected after 15 to 20 s. */
#define PING_INTERVAL_S 5.
#define PING_MISSES_MAX 3

/* Initialize to zero. */
struct ping_check {
	uint64_t received; /* the bytes that the socket had received at the previous check */
	unsigned misses;   /* consecutive checks without new data */
};

/*
 * Queues a PING on each HTTP/2 connection of `multi`. libcurl sends it at the socket's next event.
 * Must not be called from a libcurl callback.
 */
void ping_queue(CURLM *multi);
/*
 * Returns whether the TCP socket `fd` has received nothing for PING_MISSES_MAX intervals. Call it
 * once per interval, before the next PING. Returns false if the kernel gives no statistics.
 */
bool ping_has_timed_out(struct ping_check *check, int fd);

#endif
