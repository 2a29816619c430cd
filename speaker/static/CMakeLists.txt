# SPDX-License-Identifier: Apache-2.0
# The static mode: a VIP for the API server. static_core does no I/O.
add_library(static_core STATIC api_health.c kernel_rules.c plan.c readyz_check.c status.c
  supervisor.c vip.c)
target_link_libraries(static_core PUBLIC bgp_core layer2_core owner_core static_config cache_core
  PkgConfig::MNL)

add_library(static_io STATIC readyz.c server.c static.c)
target_link_libraries(static_io PUBLIC static_core PRIVATE helper_client speaker_program)

# The part that runs in metallb-helper.
add_library(static_kernel STATIC forward.c kernel.c)
target_link_libraries(static_kernel PRIVATE dataplane_kernel health_core netlink_request
  static_core)
