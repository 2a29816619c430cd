# SPDX-License-Identifier: Apache-2.0
# The requests of the speaker to metallb-helper. No I/O.
add_library(helper_core STATIC request.c)
target_link_libraries(helper_core PUBLIC base)

add_library(helper_io STATIC channel.c sockets.c)
target_link_libraries(helper_io PUBLIC helper_core base_shell)

add_library(helper_client STATIC client.c)
target_link_libraries(helper_client PUBLIC helper_io PRIVATE ev)
