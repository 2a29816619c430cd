# SPDX-License-Identifier: Apache-2.0
# API client state machines and parsers. No I/O.
add_library(kube_core STATIC cache/apply.c cache/continuity.c write/config_state.c write/correlate.c
  write/elect.c cache/frame.c write/writer_fsm.c client/kube.c client/kubeconfig.c
  client/read_batch.c client/page.c client/parse.c client/proxy.c client/protobuf.c write/queue.c
  write/reverts.c client/status.c cache/store.c cache/watch.c cache/watch_request.c)
target_link_libraries(kube_core PUBLIC api base PkgConfig::JSONC)

# API client I/O: sockets, clock and files.
add_library(kube STATIC client/http.c client/http_access.c client/http_pool.c client/client.c
  client/config.c client/credfile.c client/ping.c write/event.c cache/informer.c write/writer.c write/lease.c)
target_link_libraries(kube PUBLIC kube_core base_shell ev PRIVATE version yaml PkgConfig::CURL)

# The cluster cache (no I/O) and the informers that fill it.
add_library(cache_core STATIC write/config_errors.c write/outbox.c cache/node_labels.c
  cache/cache.c)
target_link_libraries(cache_core PUBLIC kube_core api config)
add_library(cache STATIC write/config_errors_metric.c write/outbox_flush.c cache/cache_watch.c)
target_link_libraries(cache PUBLIC cache_core kube)
