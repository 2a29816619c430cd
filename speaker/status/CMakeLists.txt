# SPDX-License-Identifier: Apache-2.0
# The content and timing of the published health report. No I/O.
add_library(health_status_core STATIC health_status.c link_down_routes.c networks.c pool_addresses.c
  rp_filter.c)
target_link_libraries(health_status_core PUBLIC config kube_core links_core PkgConfig::JSONC)
# The report of dead nodes for the operator. No I/O.
add_library(down_reporter_core STATIC down_reporter.c)
target_link_libraries(down_reporter_core PUBLIC cache_core health_core)
