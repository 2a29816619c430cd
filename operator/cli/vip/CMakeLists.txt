# SPDX-License-Identifier: Apache-2.0
# The control plane VIP's manifests. No I/O.
add_library(cli_vip_core STATIC vip_manifest.c)
target_link_libraries(cli_vip_core PUBLIC static_config kube_core base PkgConfig::JSONC)
target_sources(kubectl-metallb PRIVATE vip.c vip_poller.c)
