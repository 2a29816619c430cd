# SPDX-License-Identifier: Apache-2.0
foreach(dir bgp bfd frrk8s layer2 gossip health owner net plan status dataplane static helper
  privileged canary)
  add_subdirectory(${dir})
endforeach()

add_library(speaker_options STATIC options/options.c)
target_link_libraries(speaker_options PUBLIC base_shell config)

# Everything except main().
add_library(speaker_program STATIC status/bfd_metrics.c status/bgp_metrics.c frrk8s/frrk8s.c
  restart_note_io.c members_io.c ports.c serving_io.c status/print_status.c status/report.c servers.c
  speaker.c state_reports.c status/speaker_metrics.c status/publisher.c status/tcp_probe.c)
target_link_libraries(speaker_program PUBLIC bfd bgp exclude frrk8s_core gossip_shell kube health_io
  helper_client layer2_io netlink netlink_request plan_core serve serve_metrics speaker_options
  dataplane version cache down_reporter_core health_status_core PkgConfig::MNL ev)
add_executable(speaker main.c)
target_link_libraries(speaker PRIVATE speaker_program static_io warnings)

# The speaker runs this program from its own directory. It is the only one that links libnftnl.
add_executable(metallb-helper privileged/main.c)
target_link_libraries(metallb-helper PRIVATE dataplane_server helper_server version ev warnings)
target_link_options(metallb-helper PRIVATE -Wl,--as-needed)
add_dependencies(speaker metallb-helper)
