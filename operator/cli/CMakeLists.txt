# What MetalLB's configuration of v0.9 to v0.12 means today. Pure.
add_library(old_config_core STATIC old_config.c old_walk.c)
target_link_libraries(old_config_core PUBLIC config yaml base PkgConfig::JSONC)

# What facts about a cluster mean. Pure.
add_library(doctor_core STATIC doctor_around.c doctor_checks.c doctor_crds.c doctor_served.c doctor_workloads.c
  escape.c evenness.c moves.c rights.c served.c served_claims.c
  served_explain.c served_moves.c served_routes.c served_sessions.c status_model.c status_network.c status_text.c
  doctor_health.c node_health.c served_owners.c)
target_link_libraries(doctor_core PUBLIC operator_core surroundings_core announce config api yaml kube_core base version
  PkgConfig::JSONC)

# The rights that the doctor asks for; the CRDs come with render_core.
file(GLOB rbac CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/config/rbac/*.yaml)
embed(embedded_rbac ${rbac})

# The dashboard's page, and who may ask for it. Pure.
file(GLOB page CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/page/*)
embed(embedded_page ${page})
add_library(page_core STATIC page_request.c)
target_link_libraries(page_core PUBLIC base)

# A bundle's format, and what is left out of it. Pure.
add_library(bundle_core STATIC bundle_facts.c bundle_parse.c mask.c tar.c)
target_link_libraries(bundle_core PUBLIC doctor_core base)

# kubectl-metallb: works alone and as `kubectl metallb`.
# The command line as a table. Pure.
add_library(cli_options_core STATIC options.c)
target_link_libraries(cli_options_core PUBLIC version base)

add_executable(kubectl-metallb archive.c bundle.c calls.c cluster.c completion.c convert.c credentials.c dashboard.c doctor.c doctor_gather.c even_out.c explain.c fact_sources.c input.c locate.c main.c migration.c notes.c plan.c
  page_server.c plan_announce.c plan_model.c plan_owners.c plan_text.c print.c remove.c status.c terminal.c validate.c wait.c watched.c why.c ${CMAKE_CURRENT_BINARY_DIR}/embedded_page.c ${CMAKE_CURRENT_BINARY_DIR}/embedded_rbac.c)
target_link_libraries(kubectl-metallb PRIVATE bundle_core page_core cli_options_core doctor_core old_config_core render_core webhook_rules admit_core operator_core
  announce config api yaml kube PkgConfig::JSONC PkgConfig::ZLIB ev)
if(METALLB_STATIC)
  target_sources(kubectl-metallb PRIVATE static_resolver.c)
  target_link_options(kubectl-metallb PRIVATE -static-pie -Wl,-Map=${PROJECT_BINARY_DIR}/kubectl-metallb.map)
endif()
