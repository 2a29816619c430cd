/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data plane's side in metallb-helper: turns the requests of protocol.h into nftables tables,
 * the VXLAN interface and conntrack deletions.
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_SERVER_H
#define SPEAKER_DATAPLANE_KERNEL_SERVER_H

/*
 * Executes requests in order until the speaker closes `channel` or sends an oversized request. The
 * kernel keeps the tables afterward. A malformed request fails with -EBADMSG for every table.
 *
 * With `defaults_only`, only the bypass and flow forwarding on demand can be updated; other tables
 * fail with -EPERM. Those two then omit the VIPs that are IPs of this node, as the latter always
 * does.
 */
void dataplane_serve(int channel, bool defaults_only);

#endif
