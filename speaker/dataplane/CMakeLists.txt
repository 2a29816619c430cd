# The desired nftables rules and the netlink messages that install them. No I/O.
add_library(dataplane_core STATIC bypass.c conntrack.c flows.c mark.c nft.c buckets.c ruleset.c spread.c tunnel.c vips.c)
target_link_libraries(dataplane_core PUBLIC base api PRIVATE PkgConfig::NFTNL PkgConfig::MNL m warnings)

# The inputs of the rules, and the decision when to update them. No I/O.
add_library(dataplane_view_core STATIC features.c members.c view.c)
target_link_libraries(dataplane_view_core PUBLIC dataplane_core plan_core PRIVATE warnings)

add_library(dataplane_kernel STATIC ifindex.c nfnetlink.c proxy.c reconciler.c selftest.c sweep.c vxlan.c)
target_link_libraries(dataplane_kernel PUBLIC dataplane_core base_shell PRIVATE PkgConfig::NFTNL PkgConfig::MNL ev warnings)

add_library(dataplane STATIC dataplane.c)
target_link_libraries(dataplane PUBLIC dataplane_kernel dataplane_view_core PRIVATE ev warnings)
