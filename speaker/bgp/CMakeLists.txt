# SPDX-License-Identifier: Apache-2.0
add_library(bgp_core STATIC config.c conflict.c explain.c fsm.c message.c open.c peer.c ra.c rib.c
  router.c session.c unnumbered.c update.c update_check.c)
target_link_libraries(bgp_core PUBLIC base config)

add_library(bgp STATIC conflict_io.c diag.c discover.c io.c sock.c sockopt.c)
target_link_libraries(bgp PUBLIC bgp_core base_shell links_core ev PRIVATE helper_client
  PkgConfig::MNL)
