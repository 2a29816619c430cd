# SPDX-License-Identifier: Apache-2.0
# The *_core libraries do no I/O, so unit tests and fuzz targets can link them.

# Converts the ConfigMap of MetalLB v0.9 to v0.12.
add_library(legacy_config_core STATIC convert/legacy_config.c convert/legacy_reader.c)
target_link_libraries(legacy_config_core PUBLIC kube_core config yaml base PkgConfig::JSONC)

# The cluster model, the checks, the status, and the prediction of allocations and announcements.
add_library(cli_model_core STATIC checks/admission.c checks/aggregates.c
  checks/announced.c checks/checks.c checks/control_plane.c
  checks/crds.c checks/data_plane.c checks/environment.c checks/hosts.c checks/findings.c
  checks/frr_k8s.c checks/installation.c checks/migration.c checks/migration_settings.c
  checks/nodes.c checks/pod_readiness.c checks/probe.c checks/revisions.c checks/services.c
  checks/pod_range.c checks/speaker_only.c checks/split_brain.c checks/static_pod_image.c model/admission.c
  model/docs.c model/cluster.c model/control_plane.c model/decide.c model/facts.c model/foreign.c model/invalid.c
  model/last_move.c model/reported_health.c model/owners.c model/permissions.c model/retained.c
  model/rollouts.c model/routes.c model/sessions.c model/settings.c model/unannounced.c
  model/workloads.c output/escape.c output/fix.c output/words.c plan/announce.c plan/predict.c
  plan/allocate.c plan/prediction.c plan/reported.c
  rebalance/rebalance_plan.c status/history.c status/summary.c status/text.c plan/notes.c)
target_link_libraries(cli_model_core PUBLIC legacy_config_core operator_core coexist_core
  render_core announce config api yaml kube_core base version PkgConfig::JSONC)

# Predicts which manifests the cluster would reject.
add_library(cli_apply_core STATIC input/apply.c)
target_link_libraries(cli_apply_core PUBLIC cli_model_core admit_core)

# Interprets the output of kubectl.
add_library(kubectl_output_core STATIC client/kubectl_output.c)
target_link_libraries(kubectl_output_core PUBLIC base PkgConfig::JSONC)

# Writes text, JSON and YAML to the terminal.
add_library(cli_output STATIC output/print.c output/terminal.c)
target_link_libraries(cli_output PUBLIC cli_model_core PRIVATE PkgConfig::YAML)

# The RBAC permissions that the doctor verifies; the CRDs come with render_core.
file(GLOB rbac CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/config/rbac/*.yaml)
list(FILTER rbac EXCLUDE REGEX "control_plane_vips|viewer.yaml") # optional
embed(embedded_rbac ${rbac})

# The dashboard's static files and access control.
file(GLOB page CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/dashboard/page/*)
embed(embedded_page ${page})
add_library(dashboard_access STATIC dashboard/access.c)
target_link_libraries(dashboard_access PUBLIC serve PRIVATE PkgConfig::CRYPTO)

add_executable(kubectl-metallb client/connection.c client/kubectl.c client/namespace.c client/request.c
  completion/completion.c convert/convert.c dashboard/dashboard.c doctor/doctor.c input/load.c
  main.c model/fetch.c model/fetch_admission.c model/fetch_service.c model/watch.c command/options.c
  plan/plan.c plan/text.c rebalance/rebalance.c remove/remove.c status/status.c
  validate/validate.c wait/wait.c why/explain.c why/probe.c why/redirect.c why/why.c
  ${CMAKE_CURRENT_BINARY_DIR}/embedded_page.c ${CMAKE_CURRENT_BINARY_DIR}/embedded_rbac.c)
target_link_libraries(kubectl-metallb PRIVATE cli_vip_core dashboard_access cli_output cli_model_core
  legacy_config_core render_core registration_core cli_apply_core operator_core announce config api yaml
  kubectl_output_core kube PkgConfig::JSONC ev)
if(METALLB_STATIC)
  target_sources(kubectl-metallb PRIVATE static_resolver.c)
  target_link_options(kubectl-metallb PRIVATE -static-pie)
endif()
add_subdirectory(vip)
