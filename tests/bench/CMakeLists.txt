# SPDX-License-Identifier: Apache-2.0
# hack/bench runs this program, which prints one JSON object per metric.
add_executable(admit_bench admit_bench.c)
target_link_libraries(admit_bench PRIVATE admit_core warnings)
