# SPDX-License-Identifier: Apache-2.0
# What the speaker and metallb-helper share: the tables' names and the messages. No I/O.
add_library(dataplane_protocol_core STATIC expressions.c protocol.c specs.c tunnel.c)
target_link_libraries(dataplane_protocol_core PUBLIC base api helper_core PRIVATE PkgConfig::MNL
  warnings)

# ---- in the speaker ----

# The inputs of the rules, and the decision when to update them. No I/O.
add_library(dataplane_view_core STATIC features.c members.c pod_ips.c view.c)
target_link_libraries(dataplane_view_core PUBLIC dataplane_protocol_core plan_core PRIVATE warnings)

add_library(dataplane STATIC dataplane.c)
target_link_libraries(dataplane PUBLIC dataplane_view_core helper_client PRIVATE netlink ev warnings)

# ---- in metallb-helper ----

# The desired nftables rules and the netlink messages that install them. No I/O.
add_library(dataplane_core STATIC bypass.c bypass_rules.c clients.c conntrack.c flows.c
  flow_copies.c flow_errors.c flow_rules.c flow_tunnel.c mark.c nft.c buckets.c return.c routes.c
  ruleset.c sources.c spread.c vips.c)
target_link_libraries(dataplane_core PUBLIC dataplane_protocol_core PRIVATE PkgConfig::NFTNL
  PkgConfig::MNL m warnings)

add_library(dataplane_kernel STATIC host.c ifindex.c nfnetlink.c proxy.c reconciler.c routing.c
  selftest.c sweep.c tickle.c vxlan.c)
target_link_libraries(dataplane_kernel PUBLIC dataplane_core base_shell netlink_datagram PRIVATE
  health_core netlink_request PkgConfig::NFTNL PkgConfig::MNL ev warnings)

add_library(dataplane_server STATIC server.c)
target_link_libraries(dataplane_server PUBLIC dataplane_kernel helper_io PRIVATE ev warnings)
