# SPDX-License-Identifier: Apache-2.0
add_library(health_core STATIC association.c checks.c detect.c fsm.c health.c icmp.c link_state.c
  records.c resync.c report.c tcp.c wire.c)
target_link_libraries(health_core PUBLIC gossip_core layer2_core links_core PkgConfig::JSONC)

add_library(health_io STATIC checks_io.c io.c)
target_link_libraries(health_io PUBLIC health_core base_shell kube ev PRIVATE helper_client)
