# SPDX-License-Identifier: Apache-2.0
# Replays cases recorded from MetalLB, in every preset: conformance PART FILE.jsonl
add_executable(conformance main.c allocate.c announce.c compare.c config.c config_json.c store.c)
target_link_libraries(conformance PRIVATE admit_core announce frrk8s_core operator_core config api
  warnings)
target_compile_definitions(conformance PRIVATE CONFORMANCE_DIR="${CMAKE_CURRENT_SOURCE_DIR}")
