# SPDX-License-Identifier: Apache-2.0
# The name of msgpack-c varies between Debian releases.
find_library(MSGPACK_LIBRARY NAMES msgpackc msgpack-c REQUIRED)
find_path(MSGPACK_INCLUDE msgpack.h REQUIRED)

add_library(gossip_core STATIC framing.c lzw.c msgpack.c message.c peer_keys.c seal.c settings.c
  swim.c swim_keys.c swim_probe.c swim_queue.c swim_state.c swim_stream.c)
target_include_directories(gossip_core SYSTEM PRIVATE ${MSGPACK_INCLUDE})
target_link_libraries(gossip_core PUBLIC base PRIVATE ${MSGPACK_LIBRARY} PkgConfig::CRYPTO
  PkgConfig::JSONC m)

add_library(gossip_shell STATIC io.c)
target_link_libraries(gossip_shell PUBLIC gossip_core base_shell ev)
