# SPDX-License-Identifier: Apache-2.0
# Installs the flow forwarding rules for tests/e2e/data_plane/test_flow_properties.py.
add_executable(flows_probe flows_probe.c)
target_link_libraries(flows_probe PRIVATE dataplane_kernel PkgConfig::JSONC warnings)
