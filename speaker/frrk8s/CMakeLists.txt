# SPDX-License-Identifier: Apache-2.0
# Renders and reconciles the FRRConfiguration for frr-k8s. No I/O.
add_library(frrk8s_core STATIC configuration.c rejections.c sync.c)
target_link_libraries(frrk8s_core PUBLIC announce kube_core PkgConfig::JSONC)
