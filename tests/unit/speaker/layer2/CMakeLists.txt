# SPDX-License-Identifier: Apache-2.0
unit_test(layer2_test layer2_core)
unit_test(layer2_inspection_test layer2_core)
unit_test(layer2_memberships_test layer2_io)
unit_test(layer2_probe_test layer2_core)
unit_test(layer2_reception_test layer2_core)
unit_test(layer2_io_test netns layer2_io netlink)
target_link_options(layer2_io_test PRIVATE -Wl,--wrap=socket,--wrap=log_write)
