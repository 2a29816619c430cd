/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Asks this machine's kernel whether it has cached another next hop for an IP.
 */
#ifndef CLI_WHY_REDIRECT_H
#define CLI_WHY_REDIRECT_H

#include "metallb/ip.h"

/*
 * Returns the next hop that an ICMP redirect has set for `to`. The family is IP_NONE if there is
 * none, or if the lookup fails. For IPv6, the kernel does not tell this from a cached path MTU.
 */
struct ip redirect_find(const struct ip *to);

#endif
