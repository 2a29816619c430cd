# SPDX-License-Identifier: Apache-2.0
unit_test(netlink_test links_core)
unit_test(carrier_test netns netlink ev)
unit_test(gateways_test netns netlink ev)
unit_test(overrun_test netns netlink ev)
