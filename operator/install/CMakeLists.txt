# SPDX-License-Identifier: Apache-2.0
# Renders the speaker DaemonSet and related objects from the MetalLB resource and embedded
# manifests.
function(embed symbol)
  set(out ${CMAKE_CURRENT_BINARY_DIR}/${symbol}.c)
  add_custom_command(OUTPUT ${out}
    COMMAND ${CMAKE_COMMAND} -DOUT=${out} -DNAME=${symbol} "-DFILES=${ARGN}"
      -P ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/manifests/embed.cmake
    DEPENDS ${ARGN} ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/manifests/embed.cmake VERBATIM)
endfunction()
file(GLOB manifests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/manifests/*.yaml)
file(GLOB crds CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/crds/metallb.io_*.yaml)
embed(embedded_manifests ${manifests})
embed(embedded_crds ${crds})

add_library(render_core STATIC ../secrets/gossip_keys.c render.c render_deployment.c render_live.c
  rollout.c crd_plan.c install_plan.c install_cleanup.c
  ${CMAKE_CURRENT_BINARY_DIR}/embedded_manifests.c ${CMAKE_CURRENT_BINARY_DIR}/embedded_crds.c)
target_link_libraries(render_core PUBLIC admit_core coexist_core kube_core api yaml base PkgConfig::JSONC)
