# SPDX-License-Identifier: Apache-2.0
add_library(bfd_core STATIC config.c echo.c engine.c packet.c session.c)
target_link_libraries(bfd_core PUBLIC base config)

add_library(bfd STATIC echo_io.c io.c neighbor.c sock.c)
target_link_libraries(bfd PUBLIC bfd_core base_shell links_core ev PRIVATE helper_client
  netlink_request PkgConfig::MNL)
