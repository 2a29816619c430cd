# SPDX-License-Identifier: Apache-2.0
# The ARP and NDP responder. No I/O.
add_library(layer2_core STATIC reply.c arp.c burst.c conflict.c groups.c inspection.c ndp.c probe.c
  reception.c request.c responder.c)
target_link_libraries(layer2_core PUBLIC base api cache_core)
add_library(layer2_io STATIC io.c memberships.c)
target_link_libraries(layer2_io PUBLIC layer2_core links_core base_shell ev PRIVATE helper_client)
