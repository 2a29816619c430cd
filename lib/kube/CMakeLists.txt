# API client state machines and parsers. No I/O.
add_library(kube_core STATIC
  apply.c config_state.c correlate.c elect.c exec.c frame.c keep.c kube.c kubeconfig.c pace.c page.c parse.c protobuf.c queue.c status.c store.c watch.c)
target_link_libraries(kube_core PUBLIC base PkgConfig::JSONC)

# API client I/O: sockets, clock and files.
add_library(kube STATIC http.c client.c config.c credfile.c event.c exec_call.c informer.c keeper.c lease.c)
target_link_libraries(kube PUBLIC kube_core base_shell ev PRIVATE version yaml PkgConfig::CURL)

# The cluster cache (no I/O) and the informers that fill it.
add_library(cache_core STATIC news.c node_labels.c world.c)
target_link_libraries(cache_core PUBLIC kube_core api config)
add_library(cache STATIC tell.c world_watch.c)
target_link_libraries(cache PUBLIC cache_core kube)
