# SPDX-License-Identifier: Apache-2.0
# Compiles all resources into one validated, immutable configuration. No I/O.
add_library(config STATIC backend.c bfds.c bgpadvs.c build.c communities.c copy.c equal.c history.c
  label_index.c l2advs.c localpref.c lookup.c nodes.c overlap.c passwords.c peer_check.c peer_node.c
  peer_pairs.c peers.c pools.c ranges.c report.c revision.c route_attrs.c selectors.c unsupported.c)
target_link_libraries(config PUBLIC api base)

# The configuration file of the speaker's static mode. No I/O.
add_library(static_config STATIC static_config.c)
target_link_libraries(static_config PUBLIC config PRIVATE yaml)
