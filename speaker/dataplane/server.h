/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data plane's side in metallb-helper: turns the requests of protocol.h into nftables tables,
 * the VXLAN interface and conntrack deletions.
 */
#ifndef SPEAKER_DATAPLANE_SERVER_H
#define SPEAKER_DATAPLANE_SERVER_H

/*
 * Executes requests in order until the speaker closes `channel` or sends an oversized request. The
 * kernel keeps the tables afterward. A malformed request fails with -EBADMSG for every table.
 *
 * With `bypass_only`, an update of any other table fails with -EPERM, and the bypass omits the VIPs
 * that are IPs of this node.
 */
void dataplane_serve(int channel, bool bypass_only);

#endif
