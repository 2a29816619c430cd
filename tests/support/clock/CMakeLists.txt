# SPDX-License-Identifier: Apache-2.0
# For LD_PRELOAD.
add_library(wrong_clock MODULE wrong_clock.c)
target_link_libraries(wrong_clock PRIVATE warnings)
