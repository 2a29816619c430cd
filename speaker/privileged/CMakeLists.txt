# SPDX-License-Identifier: Apache-2.0
# The part of metallb-helper that serves the speaker's requests.
add_library(helper_server STATIC server.c)
target_link_libraries(helper_server PUBLIC helper_io PRIVATE static_kernel)
