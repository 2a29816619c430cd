# SPDX-License-Identifier: Apache-2.0
add_library(owner_core STATIC elect.c epoch.c guards.c fsm.c node.c owner.c)
target_link_libraries(owner_core PUBLIC health_core layer2_core)
