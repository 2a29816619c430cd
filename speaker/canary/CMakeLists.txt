# SPDX-License-Identifier: Apache-2.0
# The target of the speakers' node checks. It shares no code with the speaker.
add_library(canary STATIC server.c)
target_link_libraries(canary PUBLIC base ev)
add_executable(metallb-canary main.c)
target_link_libraries(metallb-canary PRIVATE canary base_shell version warnings)
target_link_options(metallb-canary PRIVATE -Wl,--as-needed)
