# SPDX-License-Identifier: Apache-2.0
# HTTP servers; nothing else links libwebsockets. Its libev plugin (package libwebsockets-evlib-ev)
# is loaded at run time.
add_library(serve_scheduler STATIC scheduler.c)
target_link_libraries(serve_scheduler PUBLIC base)

add_library(serve STATIC https.c poll.c request.c tls.c)
target_link_libraries(serve PUBLIC serve_scheduler base_shell PRIVATE PkgConfig::LWS PkgConfig::SSL
  PkgConfig::CRYPTO ev)

add_library(x509 STATIC x509.c)
target_link_libraries(x509 PUBLIC base PkgConfig::CRYPTO)

# Access control for /metrics. No I/O.
add_library(metrics_auth_core STATIC authcache.c metrics_auth.c)
target_link_libraries(metrics_auth_core PUBLIC kube_core PkgConfig::CRYPTO)

add_library(serve_metrics STATIC metrics.c certdir.c)
target_link_libraries(serve_metrics PUBLIC serve metrics_auth_core x509 kube PRIVATE
  PkgConfig::JSONC ev)
