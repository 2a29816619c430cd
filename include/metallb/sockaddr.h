/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts between struct ip and struct sockaddr. No I/O.
 */
#ifndef METALLB_SOCKADDR_H
#define METALLB_SOCKADDR_H

#include <sys/socket.h>

#include "metallb/ip.h"

/*
 * Stores the IP and port in `out` and returns the size of the socket address in bytes. `port` is in
 * host byte order.
 */
socklen_t sockaddr_from_ip(const struct ip *ip, uint16_t port, struct sockaddr_storage *out);
/* Sets the scope ID of a link-local IPv6 address. Leaves other addresses unchanged. */
void sockaddr_set_scope(struct sockaddr_storage *ss, unsigned ifindex);
/* Returns the IP of a struct sockaddr; IP_NONE for NULL or other families. `port` may be NULL. */
struct ip sockaddr_to_ip(const void *sockaddr, uint16_t *port);

#endif
