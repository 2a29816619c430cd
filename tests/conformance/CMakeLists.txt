# SPDX-License-Identifier: Apache-2.0
# Replays cases recorded from MetalLB, in every preset: conformance PART FILE.jsonl
add_executable(conformance main.c compare.c config.c config_json.c store.c)
target_link_libraries(conformance PRIVATE admit_core config api warnings)
target_compile_definitions(conformance PRIVATE CONFORMANCE_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
# A part is built only if its library is.
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/allocate.c)
  target_sources(conformance PRIVATE allocate.c)
  target_link_libraries(conformance PRIVATE operator_core)
  target_compile_definitions(conformance PRIVATE HAVE_ALLOCATE)
endif()
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/announce.c)
  target_sources(conformance PRIVATE announce.c)
  target_link_libraries(conformance PRIVATE announce frrk8s_core)
  target_compile_definitions(conformance PRIVATE HAVE_ANNOUNCE)
endif()
