/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Opens TCP connections from this machine to a Service. It sends no data.
 */
#ifndef CLI_WHY_PROBE_H
#define CLI_WHY_PROBE_H

#include "operator/cli/model/cluster.h"

/*
 * Opens 20 connections to each TCP port of each VIP, or fewer if there are many ports. After a
 * failure, also connects to the announcing nodes. Blocks for about 7 s at most. Returns FACT_PROBE,
 * owned by the caller:
 *
 *   {service, ports: [{TARGET, protocol, nodePort, nodePorts: [{TARGET, node}]}],
 *    kubelets: [{TARGET, node}]}
 *
 * TARGET is "address, port, connected, reset, failed, result, source". `connected` counts the
 * connections whose FIN was acknowledged or that were reset after the handshake, `reset` those of
 * them that got only the reset, and `failed` all others. A count of 0 is absent. The result is
 * "connected" if none failed, and otherwise the first error: "refused", "no reply", "no reply after
 * the handshake" or another text. It is absent if no socket could be opened. `source` is the local
 * IP. A failed port has `redirect` if this machine has cached a next hop; see why/redirect.h.
 */
json_object *probe_service(const struct cluster *cl, const struct cluster_service *service);

#endif
