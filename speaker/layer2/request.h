/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds ARP requests (RFC 826) and neighbor solicitations (RFC 4861, section 4.3), including
 * conflict probes (RFC 5227, section 2.1.1; RFC 4862, section 5.4.2). No I/O.
 */
#ifndef SPEAKER_LAYER2_REQUEST_H
#define SPEAKER_LAYER2_REQUEST_H

#include "speaker/layer2/responder.h"

/* Returns the link with this ifindex if it supports the IP family of `to`, or NULL. */
const struct usable_link *l2_request_link(const struct usable_link *links, size_t n,
					  unsigned ifindex, const struct ip *to);
/*
 * Builds a request for the MAC address of `to`. `from` is the source IP, which is 0.0.0.0 or :: in
 * a probe. The request is unicast to `owner`. If that is NULL, it is broadcast, or multicast for
 * IPv6.
 */
void l2_request_build(const struct usable_link *link, const struct ip *from, const struct ip *to,
		      const struct mac *owner, struct l2_frame *out);

#endif
