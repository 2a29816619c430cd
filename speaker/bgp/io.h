/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the BGP I/O layer, shared by io.c and the files named below.
 */
#ifndef BGP_IO_H
#define BGP_IO_H

#include <ev.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "metallb/list.h"
#include "metallb/log.h"
#include "metallb/sockaddr.h"
#include "metallb/table.h"
#include "speaker/bgp/ra.h"
#include "speaker/bgp/router.h"
#include "speaker/net/links.h"

#define BGP_READ_BUDGET  16384 /* bytes per connection and loop iteration */
#define BGP_WRITE_BUDGET 262144
#define BGP_ACCEPTS      16 /* connections accepted per listener and loop iteration */
#define BGP_ACCEPT_PAUSE .1 /* seconds to back off after accept() fails */
#define BGP_LINGER_MAX   64 /* sockets waiting for the peer's FIN */
#define BGP_LINGER_TIME  2.0
#define BGP_BACKLOG      128
#define BGP_LISTEN_RETRY (5 * USEC_PER_SEC)

/*
 * A TCP connection to a peer. `peer` is NULL while the socket is lingering, that is,
 * waiting for the peer's FIN.
 */
struct bgp_sock {
	struct list link; /* in bgp.lingering once closing */
	struct bgp *bgp;
	struct bgp_peer *peer;
	size_t conn;
	int fd;
	uint64_t cookie; /* SO_COOKIE, which tells our sockets from those of other processes */
	bool connecting;
	ev_io io;
	ev_timer timer;    /* linger timeout */
	struct buf unsent; /* while lingering: the output up to the final NOTIFICATION */
};

/* The listening socket for one address family in one VRF. */
struct bgp_listener {
	struct list link;
	struct bgp *bgp;
	char *vrf;
	unsigned vrf_index; /* the VRF device to which the socket is bound, or 0 */
	int family, fd;
	struct table keys; /* peer addresses (struct ip) with an MD5 key on this socket */
	ev_io io;
	ev_timer pause;
};

/* Router advertisement state that discovers the unnumbered BGP neighbor on one interface. */
struct bgp_discovery {
	struct list link;
	struct bgp *bgp;
	char *interface;
	unsigned ifindex;
	int fd; /* -1 until the socket can be opened on the interface */
	bool used;
	ev_io io;
	ev_timer timer;
	struct bgp_neighbor neighbor;
};

struct bgp {
	struct ev_loop *loop;
	const struct links *links;
	struct bgp_router router;
	unsigned generation; /* router.generation at the last bgp_flush() */
	bgp_event_fn *on_event;
	void *user;
	ev_timer timer;
	uint16_t listen_port;
	struct err listen_error; /* "" if all listeners are open */
	usec_t listen_retry_at;
	struct list listeners, discoveries, lingering;
	size_t n_lingering;
	struct log_limit rejected_log, accept_log, diag_log;
};

/* Opens, flushes and closes connections as the router requests, and rearms the timer. */
void bgp_io_sync(struct bgp *b);

/* ---- sock.c ---- */
/* Starts a nonblocking connect. Failures are reported through bgp_peer_disconnected(). */
void bgp_sock_connect(struct bgp *b, struct bgp_peer *p, size_t conn);
/* Writes the transmit buffer until the socket is full or BGP_WRITE_BUDGET is spent. */
void bgp_sock_flush(struct bgp_sock *s);
void bgp_sock_close(struct bgp_sock *s);   /* Flushes, then waits for the peer's FIN. */
void bgp_sock_destroy(struct bgp_sock *s); /* Closes and frees the socket immediately. */
/* Opens missing listeners and synchronizes their MD5 keys with the peers. Logs failures. */
void bgp_listeners_update(struct bgp *b);
/* Closes and frees all listening sockets. */
void bgp_listeners_free(struct bgp *b);
/* Closes the listeners whose VRF was deleted or replaced. Returns whether there were any. */
bool bgp_listeners_close_stale(struct bgp *b);

/* ---- conflict_io.c ---- */
/* Checks the peers that are due or about to connect. Returns when the next check is due. */
usec_t bgp_conflicts_check(struct bgp *b);

/* ---- discover.c ---- */
/*
 * Starts discovery on interfaces that have an unnumbered peer, and stops it on the others. Call it
 * after the peers or the interfaces have changed.
 */
void bgp_discoveries_update(struct bgp *b);
/* Stops unnumbered peer discovery on all interfaces. */
void bgp_discoveries_free(struct bgp *b);

/* ---- sockopt.c: an int result is 0 or -errno ---- */
/*
 * Sets TCP_NODELAY, the send hold time, the DSCP and both TTL limits. `family` is AF_INET or
 * AF_INET6.
 */
int bgp_sockopt_set(int fd, const struct bgp_peer_config *cfg, int family);
/* Prepares a listener for TTL security: handshakes use TTL 255, and each SYN is saved. */
int bgp_sockopt_set_listener(int fd, int family);
/* Checks the TTL of the SYN that opened an accepted connection. Fails with -EPERM if too low. */
int bgp_sockopt_check_syn(int fd, int family, uint8_t min_ttl);
/* Sets the TCP MD5 key for a peer (RFC 2385). An empty password deletes the key. */
int bgp_sockopt_set_md5(int fd, const struct ip *peer, const char *password);
/* Gets the local address of a connected socket and the addresses of its interface. */
int bgp_sock_local(const struct links *links, int fd, const struct bgp_peer *p,
		   struct bgp_local *out);
/*
 * Sets local->v4 and local->v6 from the peer's interface or, if it names none, from the interface
 * that has local->addr. Changes nothing if there is no such interface. For a directly connected
 * IPv4 peer, local->v6 falls back to the link-local address.
 */
void bgp_local_update(const struct links *links, const struct bgp_peer *p, struct bgp_local *local);

#endif
