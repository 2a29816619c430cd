/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the BFD I/O layer, shared by io.c, sock.c, echo_io.c and neighbor.c. Functions of
 * type int return 0 or -errno.
 */
#ifndef BFD_IO_H
#define BFD_IO_H

#include <ev.h>

#include "metallb/log.h"
#include "metallb/table.h"
#include "speaker/bfd/engine.h"
#include "speaker/net/links.h"

#define BFD_PORT          3784
#define BFD_PORT_MULTIHOP 4784
#define BFD_READ_BUDGET   512 /* packets per socket and loop iteration: a full receive buffer */

enum { BFD_RX_V4, BFD_RX_V6, BFD_RX_V4_MULTIHOP, BFD_RX_V6_MULTIHOP, BFD_RX_COUNT };

struct bfd_rx {
	struct bfd_net *net;
	int fd; /* -1: could not be opened */
	uint16_t port;
	ev_io io;
};

/* The sockets of one VRF; "" is the default VRF. */
struct bfd_net {
	struct list link;
	struct bfd *bfd;
	char vrf[BFD_VRF_MAX];
	unsigned vrf_index; /* ifindex of the VRF device when the sockets were bound */
	bool used;
	bool retrying; /* The last bfd_net_open() failed, and has logged why. */
	int tx[2];     /* IPv4, IPv6 */
	struct bfd_rx rx[BFD_RX_COUNT];
};

struct mnl_socket;

/* The MAC addresses of the peers that echo packets are sent to. */
struct bfd_neighbors {
	struct mnl_socket *events; /* NULL until the first lookup */
	ev_io io;
	struct table entries;
};

struct bfd {
	struct ev_loop *loop;
	const struct links *links;
	struct bfd_neighbors neighbors;
	struct bfd_engine engine;
	bfd_event_fn *on_event;
	void *user;
	ev_timer timer, retry;
	struct list nets;
	struct log_limit drop_log, send_log;
	struct bfd_echo_socket {
		struct bfd *bfd;
		int fd; /* -1 unless a session uses echo mode */
		ev_io io;
	} echo[2]; /* IPv4, IPv6 */
};

/* Sends pending packets and rearms the timer. Call it after any input to the engine. */
void bfd_io_flush(struct bfd *b);

/*
 * Returns the ifindex of the route to the peer, or BFD_NO_ROUTE. Returns 0 if no reverse path check
 * applies: the path is multihop, or is already restricted to an interface or VRF.
 */
unsigned bfd_rpf_ifindex(const struct bfd_path *path);

/* ---- neighbor.c ---- */
/*
 * Looks up a MAC address in the kernel's neighbor table. Only the first lookup of a peer can block.
 */
int bfd_neighbor(struct bfd *b, const struct ip *ip, unsigned ifindex, uint8_t mac[6]);
/* Forgets all MAC addresses and stops watching the neighbor table. */
void bfd_neighbors_close(struct bfd *b);

/* ---- echo_io.c ---- */
/* Opens the packet socket for a family, unless it is already open. */
int bfd_echo_open(struct bfd *b, enum ip_family family);
/* Closes the echo packet socket of an IP family, if open. */
void bfd_echo_close(struct bfd *b, enum ip_family family);
/* Passes queued echo packets to the engine, up to BFD_READ_BUDGET per socket. */
void bfd_echo_read(struct bfd *b, usec_t now);
/* Sends an echo packet to the peer's MAC address. */
int bfd_echo_send(struct bfd *b, const struct bfd_send *out);

/* ---- sock.c ---- */
/* Adds a VRF to b->nets without opening its sockets. */
struct bfd_net *bfd_net_new(struct bfd *b, const char *vrf);
/* Closes a VRF's sockets, then unlinks and frees `n`. */
void bfd_net_free(struct bfd_net *n);
/* Opens the missing sockets. Returns false if any of them failed to open. */
bool bfd_net_open(struct bfd_net *n);
/* Reports whether the VRF device's ifindex has changed since the sockets were bound. */
bool bfd_net_is_stale(const struct bfd_net *n);
/* Passes queued control packets to the engine, up to BFD_READ_BUDGET per socket. */
void bfd_net_read(struct bfd_net *n, usec_t now);
/* Sends a control packet. */
int bfd_net_send(const struct bfd_net *n, const struct bfd_send *out);

#endif
