# SPDX-License-Identifier: Apache-2.0
# Decides what this node announces. No I/O.
add_library(plan_core STATIC balance.c bfd_peers.c canary.c changes.c decision.c delivery.c forwarding.c
  termination.c label_keys.c lifecycle.c link_filter.c local_peer.c members.c node_detail.c node_health.c plan.c
  provisional.c restart_note.c return_paths.c service_reports.c services.c serving.c ../status/session_status.c sessions.c
  statuses.c subscriptions.c unannounced.c vip_conflicts.c vip_faults.c vips.c weights.c)
target_link_libraries(plan_core PUBLIC announce bfd_core bgp_core config gossip_core layer2_core
  links_core owner_core cache_core)
