# SPDX-License-Identifier: Apache-2.0
# Decides which node announces each Service, and explains why. No I/O.
add_library(announce STATIC causes.c counts.c decide.c elect.c explain.c l2.c reserved.c routes.c)
target_link_libraries(announce PUBLIC base api config PRIVATE PkgConfig::CRYPTO)
