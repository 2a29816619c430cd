# The content and timing of the published health report. No I/O.
add_library(health_status_core STATIC health_status.c rp_filter.c)
target_link_libraries(health_status_core PUBLIC config kube_core links_core PkgConfig::JSONC)
