# SPDX-License-Identifier: Apache-2.0
# The version and commit are read on every build so that they are never stale. A change only relinks
# the targets that use this library.
set(METALLB_RELEASE "" CACHE STRING "Version of a release; empty: a development build")
set(METALLB_COMMIT "" CACHE STRING "Commit that is built; empty: ask git")
set(version_c ${CMAKE_CURRENT_BINARY_DIR}/version.c)
add_custom_target(version_write BYPRODUCTS ${version_c} COMMAND ${CMAKE_COMMAND}
  -DRELEASE=${METALLB_RELEASE} -DCOMMIT=${METALLB_COMMIT} -DNEXT=${PROJECT_VERSION}
  -DSOURCE=${PROJECT_SOURCE_DIR} -DOUT=${version_c} -P ${CMAKE_CURRENT_SOURCE_DIR}/write.cmake
  COMMENT "" VERBATIM)
add_library(version STATIC ${version_c})
add_dependencies(version version_write)
target_link_libraries(version PRIVATE warnings)
