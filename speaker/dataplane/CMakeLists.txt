# SPDX-License-Identifier: Apache-2.0
# What the speaker and metallb-helper share: the tables' names and the messages. No I/O.
add_library(dataplane_protocol_core STATIC protocol/expressions.c protocol/protocol.c
  protocol/specs.c protocol/tunnel.c)
target_link_libraries(dataplane_protocol_core PUBLIC base api helper_core PRIVATE PkgConfig::MNL
  warnings)

# ---- in the speaker ----

# The inputs of the rules, and the decision when to update them. No I/O.
add_library(dataplane_view_core STATIC client/features.c client/members.c client/pod_ips.c
  client/view_build.c)
target_link_libraries(dataplane_view_core PUBLIC dataplane_protocol_core plan_core PRIVATE warnings)

add_library(dataplane STATIC client/dataplane.c)
target_link_libraries(dataplane PUBLIC dataplane_view_core helper_client PRIVATE netlink ev warnings)

# ---- in metallb-helper ----

# The desired nftables rules and the netlink messages that install them. No I/O.
add_library(dataplane_core STATIC rules/buckets.c rules/bypass.c rules/bypass_rules.c
  rules/clients.c rules/conntrack.c rules/flow_copies.c rules/flow_errors.c rules/flow_rules.c
  rules/flow_tunnel.c rules/flows.c rules/mark.c rules/nft.c rules/return.c rules/routes.c
  rules/ruleset.c rules/sources.c rules/spread.c rules/vips.c)
target_link_libraries(dataplane_core PUBLIC dataplane_protocol_core PRIVATE PkgConfig::NFTNL
  PkgConfig::MNL m warnings)

add_library(dataplane_kernel STATIC kernel/host.c kernel/ifindex.c kernel/nfnetlink.c kernel/proxy.c
  kernel/reconciler.c kernel/routing.c kernel/selftest.c kernel/sweep.c kernel/tickle.c
  kernel/vxlan.c)
target_link_libraries(dataplane_kernel PUBLIC dataplane_core base_shell netlink_datagram PRIVATE
  health_core netlink_request PkgConfig::NFTNL PkgConfig::MNL ev warnings)

add_library(dataplane_server STATIC kernel/server.c)
target_link_libraries(dataplane_server PUBLIC dataplane_kernel helper_io PRIVATE ev warnings)
