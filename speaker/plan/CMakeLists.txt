# SPDX-License-Identifier: Apache-2.0
# Decides what this node announces. No I/O.
add_library(plan_core STATIC canary.c changes.c lifecycle.c plan.c provisional.c rehash.c
  service_reports.c services.c subscriptions.c successor.c termination.c ../status/session_status.c
  bgp/bfd_peers.c bgp/local_peer.c bgp/restart_note.c bgp/sessions.c bgp/weights.c
  delivery/delivery.c delivery/return_paths.c delivery/serving.c layer2/forwarding.c
  layer2/node_addresses.c layer2/vip_conflicts.c layer2/vips.c membership/link_filter.c
  membership/members.c membership/node_health.c reports/balance.c reports/statuses.c
  reports/unannounced.c state/decision.c state/label_keys.c state/node_detail.c state/vip_faults.c)
target_link_libraries(plan_core PUBLIC announce bfd_core bgp_core config gossip_core layer2_core
  links_core owner_core cache_core)
