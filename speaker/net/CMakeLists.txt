# SPDX-License-Identifier: Apache-2.0
# The interface table and its netlink parser. No I/O.
add_library(links_core STATIC links.c links_routes.c netlink_parse.c return_gateway.c)
target_link_libraries(links_core PUBLIC base api)

add_library(netlink STATIC netlink.c sysctl.c)
target_link_libraries(netlink PUBLIC links_core base_shell ev PRIVATE PkgConfig::MNL)

add_library(netlink_datagram STATIC netlink_datagram.c)
target_link_libraries(netlink_datagram PRIVATE PkgConfig::MNL warnings)

add_library(netlink_request STATIC netlink_request.c)
target_link_libraries(netlink_request PUBLIC links_core netlink_datagram PRIVATE PkgConfig::MNL)

# Interfaces excluded by name; the only user of PCRE2.
add_library(exclude STATIC exclude.c)
target_link_libraries(exclude PUBLIC base_shell PRIVATE yaml PkgConfig::PCRE2)
