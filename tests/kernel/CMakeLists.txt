# SPDX-License-Identifier: Apache-2.0
# Installs the bypass rules for test_ipvs_bypass.py.
add_executable(bypass_probe bypass_probe.c)
target_link_libraries(bypass_probe PRIVATE dataplane_kernel PkgConfig::JSONC warnings)
